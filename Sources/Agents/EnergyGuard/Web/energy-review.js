// The times in which a meter's energy is in doubt, with the buttons that settle them.

import { el } from "./dom.js";
import { call, session } from "./api.js";
import { rangeName } from "./energy-dates.js";
import { action, statusLine } from "./energy-editor.js";
import { amount, nodeName } from "./energy-figures.js";
import { number } from "./format.js";

const SHOWN_MAX = 50;
const causes = {
    gap: "Readings are lacking.",
    fall: "The register fell, as after a reset or a change of meter.",
    jump: "The register rose by more than the load explains.",
    stall: "The register stood still.",
    scale: "The register and the power disagreed for hours.",
};

function energy({ kwh, exported_kwh: exported }) {
    return amount(kwh, "kWh") + (exported === undefined ? "" : ` and ${amount(exported, "kWh")} exported`);
}

const atStake = ({ accept, reject }) => Math.abs(accept.kwh - (reject?.kwh ?? 0));

async function settle(floor, correction, comment) {
    await call("POST", `/floors/${floor}/corrections`, { body: { ...correction, comment } });
    document.dispatchEvent(new CustomEvent("energy-data-changed", { detail: {} }));
    return "Corrected.";
}

function row(node, item, hasButtons) {
    const [message, run] = statusLine();
    const button = (text, correction) =>
        correction && action(text, () => run(() => settle(node.floor, correction, `${text}ed in review: ${item.cause}`)));
    const figures = `Counted: ${energy(item.accept)}.${item.reject ? ` If rejected: ${energy(item.reject)}.` : ""}`;
    return el(
        "li",
        {},
        el(
            "div",
            {},
            `${nodeName(node)}, ${rangeName(item)} `,
            el("span", { class: "chip warn" }, item.quality),
            el("p", { class: "muted" }, `${causes[item.cause]} ${figures}`),
            message,
        ),
        hasButtons ? el("div", { class: "decision" }, button("Accept", item.accept), button("Reject", item.reject)) : null,
    );
}

/** A section with the doubts of all meters of a report, hidden if there are none. On paper it has no buttons. */
export function reviewSection({ nodes }, { isPaper = false } = {}) {
    const shown = nodes.flatMap((node) => (node.review ?? []).map((item) => [node, item])).sort(([, a], [, b]) => atStake(b) - atStake(a))
        .slice(0, SHOWN_MAX);
    const more = nodes.reduce((sum, node) => sum + (node.review_count ?? 0), 0) - shown.length;
    const notes = [
        more > 0 && `There are ${number(more)} more: choose a meter or a shorter range.`,
        !isPaper &&
        (session.mayOperate
            ? "A decision is a correction. Undo it, or enter the true energy, in the tab Setup."
            : "Sign in as an operator to accept or reject."),
    ];
    const title = el("h2", {}, "Data to review");
    return el(
        "section",
        { class: isPaper ? "review" : "review panel", hidden: shown.length === 0 },
        isPaper ? title : el("header", {}, title),
        el("ul", { class: "history" }, ...shown.map(([node, item]) => row(node, item, !isPaper && session.mayOperate))),
        el("p", { class: "footnote" }, notes.filter(Boolean).join(" ")),
    );
}
