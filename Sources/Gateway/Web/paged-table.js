// A table that shows one page of a list of the gateway, and updates it in place.

import { el, setText } from "./dom.js";
import { get } from "./api.js";
import { refresh } from "./console.js";

export const PAGE_ITEMS = 20;

export class PagedTable {
    #section;
    #columns;
    #emptyText;
    #table;
    #rows = el("tbody");
    #note = el("p", { class: "empty" }, "Loading…");
    #previous = el("button", { type: "button" }, "Previous");
    #next = el("button", { type: "button" }, "Next");
    #pager = el("div", { class: "pager", hidden: true }, this.#previous, this.#next);
    #path = null;
    /** The cursors of the pages up to the shown one. Navigation replaces the array, which outdates the requests in flight. */
    #cursors = [];
    #shownCursors = null;
    #nextCursor = null;
    /** The markup with which each cell was created. A cell stays while that is the same, and so keeps its focus and selection. */
    #markup = new WeakMap();

    /** `columns` are `{ title, kind, show(item) }`, where `kind` is a class. */
    constructor(section, columns, emptyText) {
        this.#section = section;
        this.#columns = columns;
        this.#emptyText = emptyText;
        const titles = columns.map(({ title, kind }) => el("th", { scope: "col", class: kind }, title));
        this.#table = el("table", { hidden: true }, el("thead", {}, el("tr", {}, ...titles)), this.#rows);
        section.append(this.#table, this.#note, this.#pager);
        const turn = (cursors) => {
            this.#cursors = cursors;
            this.#next.disabled = true;
            if (section.getBoundingClientRect().top < 0) section.scrollIntoView();
            refresh();
        };
        this.#previous.addEventListener("click", () => turn(this.#cursors.slice(0, -1)));
        this.#next.addEventListener("click", () => turn([...this.#cursors, this.#nextCursor]));
    }

    /** Resolves to `{ items, next_cursor }`. */
    fetchPage(path, cursor) {
        return get(`${path}${path.includes("?") ? "&" : "?"}${new URLSearchParams({ limit: PAGE_ITEMS, ...cursor && { cursor } })}`);
    }

    /** Shows the list at `path`. A null path hides the section. Unless `isLive`, each page is read only once. */
    async load(path, { isLive = true } = {}) {
        this.#section.hidden = path === null;
        if (path !== this.#path) {
            [this.#path, this.#cursors] = [path, []];
            this.#show([], null, "Loading…");
        }
        if (path === null || !isLive && this.#cursors === this.#shownCursors) return;
        const cursors = this.#cursors;
        const page = await this.fetchPage(path, cursors.at(-1));
        if (cursors !== this.#cursors) return;
        this.#shownCursors = cursors;
        if (page.items.length === 0 && !page.next_cursor && cursors.length > 0) {
            this.#cursors = [];
            return this.load(path);
        }
        this.#show(page.items, page.next_cursor, page.next_cursor ? "The list continues on the next page." : this.#emptyText);
        if (page.skipped?.length > 0) {
            this.#note.hidden = false;
            setText(this.#note, page.skipped.map(({ partition, reason }) => `Skipped partition ${partition}: ${reason}.`).join(" "));
        }
    }

    /** Shows a whole list that the caller has loaded. Null hides the section. */
    show(items, emptyText = this.#emptyText) {
        this.#section.hidden = items === null;
        [this.#path, this.#cursors] = [null, []];
        this.#show(items ?? [], null, emptyText);
    }

    #show(items, nextCursor, note) {
        const known = new Map([...this.#rows.children].map((row) => [row.dataset.key, row]));
        const rows = items.map((item) => {
            const key = item.id ?? item.name ?? item.key;
            const row = known.get(key) ?? el("tr", { data: { key } }, ...this.#columns.map(() => el("td")));
            known.delete(key);
            this.#fill(row, item);
            return row;
        });
        rows.forEach((row, index) => {
            while (known.has(this.#rows.children[index]?.dataset.key)) this.#rows.children[index].remove();
            if (this.#rows.children[index] !== row) this.#rows.insertBefore(row, this.#rows.children[index] ?? null);
        });
        while (this.#rows.children.length > rows.length) this.#rows.lastChild.remove();
        this.#table.hidden = items.length === 0;
        this.#note.hidden = items.length > 0;
        setText(this.#note, note);
        this.#nextCursor = nextCursor;
        this.#previous.disabled = this.#cursors.length === 0;
        this.#next.disabled = !nextCursor;
        this.#pager.hidden = this.#previous.disabled && this.#next.disabled;
    }

    #fill(row, item) {
        this.#columns.forEach(({ title, kind, show }, index) => {
            const cell = el("td", { class: kind, data: { label: title } }, ...[show(item)].flat());
            this.#markup.set(cell, cell.innerHTML);
            if (this.#markup.get(row.children[index]) !== this.#markup.get(cell)) row.children[index].replaceWith(cell);
        });
    }
}
