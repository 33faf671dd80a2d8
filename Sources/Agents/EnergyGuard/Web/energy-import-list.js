// The list of imports, with their progress and the buttons that replace and undo them.

import { get, send } from "./api.js";
import { el } from "./dom.js";
import { number } from "./format.js";
import { poll } from "./poll.js";
import { energyText, sentence } from "./energy-import-preview.js";

const PAGE = 20;
/** The longest page that the gateway returns. */
const SHOWN_MAX = 1_000;
const RENEW_MS = 2_000;

/** The date and time of the building's clocks, as the gateway has written them. */
function clockNode(time) {
    return el("time", { datetime: time }, time.slice(0, 16).replace("T", " "));
}

/** A link to a floor's consumption. */
export function floorLink(floor, text) {
    return el("a", { href: `/dashboard/energy?view=building&meter=${floor}` }, text);
}

/** Tells the other panels that the consumption of an import's floors has changed. */
export function announceChange(item) {
    document.dispatchEvent(new CustomEvent("energy-data-changed", { detail: { floor: item.floors[0].floor } }));
}

function stateNode(item) {
    const share = `${Math.floor(100 * item.published / item.readings)} %`;
    switch (item.state) {
        case "publishing":
            return el("span", { class: "chip info" }, `adding to the history, ${share}`);
        case "interrupted":
            return el(
                "p",
                {},
                el("span", { class: "chip warn" }, `interrupted at ${share}`),
                el("span", { class: "muted" }, " The whole file counts. Import it again to complete its history."),
            );
        case "undoing":
            return el("span", { class: "chip warn" }, "being undone");
        default:
            return null;
    }
}

/**
 * Returns `{ node, renew }`. `onPage` receives every response of `GET /imports`, and `onReplace` the import whose button
 * "Replace" was pressed.
 */
export function importList({ onPage, onReplace }) {
    const rows = el("tbody");
    const titles = ["File", "Floor", "Period", "Energy", "Imported"].map((title) => el("th", {}, title));
    const table = el("table", { hidden: true }, el("thead", {}, el("tr", {}, ...titles, el("th", {}))), rows);
    const empty = el("p", { class: "muted", hidden: true }, "No file has been imported yet.");
    const error = el("p", { class: "form-error", role: "alert", hidden: true });
    const more = el("button", { type: "button", class: "link", hidden: true }, "Show older imports");
    const node = el("div", { class: "import-list" }, el("h3", {}, "Imports"), error, empty, table, more);
    let limit = PAGE;
    let shown = null;

    async function undo(item, button) {
        if (!confirm(`Undo the import of ${item.name}? Live readings and other imports stay.`)) return;
        button.disabled = true;
        error.hidden = true;
        try {
            await send(`/imports/${item.id}`, { method: "DELETE" });
        } catch (problem) {
            error.textContent = sentence(problem.message);
            error.hidden = button.disabled = false;
        }
        announceChange(item);
        polling.now();
    }

    function row(item) {
        const { floors } = item;
        const sum = (name) => floors.reduce((total, floor) => total + (floor[name] ?? 0), 0);
        const [from, to] = [floors.map((floor) => floor.from).sort()[0], floors.map((floor) => floor.to).sort().at(-1)];
        const cell = (label, content) => el("td", { data: { label } }, content);
        const button = (text, click) => el("button", { type: "button", "aria-label": `${text} ${item.name}`, on: { click } }, text);
        return el(
            "tr",
            { data: { import: item.id } },
            el("td", {}, `${item.name} `, item.override ? el("span", { class: "chip" }, "overrides") : null, stateNode(item)),
            cell("Floor", floors.length === 1 ? floorLink(floors[0].floor, `${floors[0].floor}`) : `${number(floors.length)} floors`),
            cell("Period", el("span", {}, clockNode(from), " to ", clockNode(to))),
            cell("Energy", energyText({ kwh: sum("kwh"), exported_kwh: sum("exported_kwh") })),
            cell("Imported", clockNode(item.imported_at)),
            el(
                "td",
                {},
                el(
                    "div",
                    { class: "import-actions" },
                    item.state === "undoing" ? null : button("Replace", () => onReplace(item)),
                    button("Undo", (event) => undo(item, event.currentTarget)),
                ),
            ),
        );
    }

    const polling = poll("Imports", RENEW_MS, async () => {
        if (shown !== null && !node.checkVisibility()) return;
        const page = await get(`/imports?limit=${limit}`);
        onPage(page);
        more.hidden = !page.next_cursor || limit >= SHOWN_MAX;
        // Rows that have not changed keep the keyboard's focus.
        const text = JSON.stringify(page.items);
        if (text === shown) return;
        shown = text;
        rows.replaceChildren(...page.items.map(row));
        table.hidden = page.items.length === 0;
        empty.hidden = !table.hidden;
    });
    more.addEventListener("click", () => {
        limit = Math.min(SHOWN_MAX, limit * 4);
        polling.now();
    });
    return { node, renew: () => polling.now() };
}
