// What the gateway has understood of a file, or why it refuses the file.

import { el } from "./dom.js";
import { inFieldWords, LABELS } from "./energy-import-fields.js";
import { fixed, number } from "./format.js";

/** The floors of one file whose days are shown. */
const FLOORS_MAX = 10;

/** A box with a message; `kind` is good, warn, bad or empty. */
export function note(kind, ...children) {
    return el("div", { class: `import-note ${kind}` }, ...children);
}

/** The gateway's messages begin in lower case. */
export function sentence(text) {
    return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Drawn energy, and exported energy where there is any. */
export function energyText({ kwh, exported_kwh: exported }) {
    return `${number(kwh, 2)} kWh${exported > 0 ? `, ${number(exported, 2)} kWh exported` : ""}`;
}

function bullets(lines) {
    return el("ul", {}, ...lines.map((line) => el("li", {}, sentence(inFieldWords(line)))));
}

function dayTable(floor) {
    const highest = floor.days.reduce((most, day) => Math.max(most, day.kwh ?? 0), 0);
    const hasExport = floor.exported_kwh > 0;
    const rows = floor.days.map((day) => {
        const bar = el("div", { class: "import-bar" });
        bar.style.width = `${highest > 0 ? 100 * (day.kwh ?? 0) / highest : 0}%`;
        return el(
            "tr",
            {},
            el("td", {}, day.date),
            el("td", { class: "n" }, fixed(day.missing ? null : day.kwh, 2)),
            hasExport ? el("td", { class: "n" }, fixed(day.exported_kwh, 2)) : null,
            el("td", {}, bar),
        );
    });
    const head = el(
        "tr",
        {},
        el("th", {}, "Day"),
        el("th", { class: "n" }, "kWh"),
        hasExport ? el("th", { class: "n" }, "Exported") : null,
        el("th", {}),
    );
    return el(
        "div",
        { class: "import-days", tabindex: 0, role: "group", "aria-label": `Days of floor ${floor.floor}` },
        el("table", {}, el("thead", {}, head), el("tbody", {}, ...rows)),
    );
}

function choiceButtons(choices, choose) {
    return el(
        "div",
        { class: "import-choices" },
        ...choices.map((choice) =>
            el(
                "button",
                { type: "button", on: { click: () => choose(choice) } },
                [choice.value === "true" ? LABELS[choice.option] : choice.value, choice.meaning].filter(Boolean).join(": "),
            )
        ),
    );
}

/** The nodes that show the response of `POST /imports/preview`. Each unused column gets a button, which calls `choose`. */
export function previewNodes(summary, choose) {
    const further = summary.floors.length - FLOORS_MAX;
    return [
        el("h3", {}, "How the file was read"),
        bullets(summary.understood),
        summary.warnings.length > 0 ? note("warn", bullets(summary.warnings)) : null,
        summary.unused?.length > 0
            ? note("", el("p", {}, "Take the consumption from another column:"), choiceButtons(summary.unused, choose))
            : null,
        ...summary.floors.slice(0, FLOORS_MAX).flatMap((floor) => [
            el("h3", {}, `Floor ${floor.floor}: ${energyText(floor)} in ${number(floor.readings)} readings`),
            dayTable(floor),
        ]),
        further > 0 ? el("p", { class: "muted" }, `The file has ${number(further)} more floors.`) : null,
    ].filter(Boolean);
}

/** The node that shows a failed request. An ambiguous file gets a button for each way to read it, which calls `choose`. */
export function refusalNode(problem, choose) {
    const choices = problem.document?.choices ?? [];
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    const ownZone = choices[0]?.option === "time-zone" && !choices.some(({ value }) => value === zone)
        ? [{ option: "time-zone", value: zone, meaning: "the zone of this computer" }]
        : [];
    return note(
        choices.length > 0 ? "warn question" : "bad",
        el("p", {}, sentence(inFieldWords(problem.message))),
        choices.length > 0 ? choiceButtons([...ownZone, ...choices], choose) : null,
    );
}
