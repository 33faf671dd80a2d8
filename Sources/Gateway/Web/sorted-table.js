// A paged table that loads its whole list, and then filters it by name and sorts it as the page's address says.

import { PAGE_ITEMS, PagedTable } from "./paged-table.js";
import { el, setText } from "./dom.js";
import { fieldOf, navigate, parameter, query } from "./console.js";
import { getAll } from "./api.js";
import { number } from "./format.js";

/** Pages of 1,000 topics or queues that are loaded. */
export const LIST_PAGES_MAX = 20;
/** A list is kept for this multiple of the time that it took to load, so that an open page does not burden a large cluster. */
const KEPT_FACTOR = 10;
const KEPT_MS_MAX = 30_000;

export const named = (items, text) => items.filter(({ name }) => name.toLowerCase().includes(text.trim().toLowerCase()));

export class SortedTable extends PagedTable {
    #orders;
    #count = el("span", { class: "muted", role: "status" });
    #followers;
    /** The loaded `items`, the time until which they are kept, and the `view` of them that was shown last. */
    #list = null;

    /** `orders` maps each name to a function of an item. Higher results come first, and the first order is the default. */
    constructor(section, columns, emptyText, orders) {
        super(section, columns, emptyText);
        this.#orders = new Map(Object.entries(orders));
        const names = Object.keys(orders);
        const filter = el("input", {
            name: "filter",
            type: "search",
            maxlength: 255,
            placeholder: "Filter by name",
            "aria-label": "Filter by name",
        });
        const sort = el(
            "select",
            { name: "sort", "aria-label": "Order" },
            ...names.map((name) => el("option", { value: name }, `Sort by ${name}`)),
        );
        const input = () => navigate(query({ filter: filter.value, sort: sort.value !== names[0] && sort.value }), { replace: true });
        section.querySelector("header").append(this.#count, el("div", { class: "bar", on: { input } }, filter, sort));
        this.#followers = [fieldOf(filter, () => parameter("filter") ?? ""), fieldOf(sort, () => this.#order)];
    }

    get #order() {
        return this.#orders.has(parameter("sort")) ? parameter("sort") : this.#orders.keys().next().value;
    }

    load(path) {
        if (path === null) this.#list = null;
        for (const follow of this.#followers) follow();
        return super.load(path && path + location.search);
    }

    async fetchPage(path, start = 0) {
        const view = `${path} ${start}`;
        // A new filter, order or page never waits for the cluster.
        if (this.#list === null || this.#list.view === view && performance.now() > this.#list.untilMs) {
            const startMs = performance.now();
            const items = await getAll(path.split("?")[0], LIST_PAGES_MAX);
            this.#list = { items, untilMs: startMs + Math.min(KEPT_MS_MAX, KEPT_FACTOR * (performance.now() - startMs)) };
        }
        this.#list.view = view;
        const [all, rank, end] = [this.#list.items, this.#orders.get(this.#order), start + PAGE_ITEMS];
        const items = named(all, parameter("filter") ?? "").sort((a, b) => rank(b) - rank(a));
        const total = `${all.length >= LIST_PAGES_MAX * 1_000 ? "the first " : ""}${number(all.length)}`;
        setText(this.#count, items.length < all.length ? `${number(items.length)} of ${total}` : total);
        return { items: items.slice(start, end), next_cursor: end < items.length ? end : null };
    }
}
