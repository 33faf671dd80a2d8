// A table that draws only the beginning of a long list, with a filter by name for the rest.

import { byId, el } from "./dom.js";
import { number } from "./format.js";

/** The page draws its tables again every two seconds, which must stay cheap with thousands of items. */
const ROWS_MAX = 100;

export class ShortList {
    #body;
    #filter;
    #items = [];
    #makeRow;
    #emptyText = "";

    /** `id` names the body of a table in a panel, and `noun` its items in the plural. */
    constructor(id, noun) {
        this.#body = byId(id);
        const label = `Filter ${noun} by name`;
        this.#filter = el("input", { type: "search", class: "filter", placeholder: label, "aria-label": label, hidden: true });
        this.#filter.addEventListener("input", () => this.#draw());
        this.#body.closest(".scroll").before(this.#filter);
    }

    /** Shows items that have a `name`. The caller puts the most urgent ones first. */
    show(items, makeRow, emptyText) {
        [this.#items, this.#makeRow, this.#emptyText] = [items, makeRow, emptyText];
        this.#filter.hidden = items.length <= ROWS_MAX && this.#filter.value === "";
        this.#draw();
    }

    #draw() {
        const wanted = this.#filter.value.trim().toLowerCase();
        const matching = this.#items.filter(({ name }) => name.toLowerCase().includes(wanted));
        const rows = matching.slice(0, ROWS_MAX).map(this.#makeRow);
        if (matching.length > ROWS_MAX) rows.push(this.#note(`${number(matching.length - ROWS_MAX)} more: filter by name.`));
        if (matching.length === 0) rows.push(this.#note(this.#items.length > 0 ? "No name matches." : this.#emptyText));
        this.#body.replaceChildren(...rows);
    }

    #note(text) {
        const colspan = this.#body.closest("table").rows[0].cells.length;
        return el("tr", {}, el("td", { colspan, class: "muted" }, text));
    }
}
