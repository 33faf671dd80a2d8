// Which floors come first in an order other than by number. The page has cards for some floors only, so all of them are read now and then.

import { get, serverNow } from "./api.js";
import { measures, scaled } from "./energy-rules.js";

/** Floors in one page of the list, and in one call that names them. */
const PAGE_MAX = 1_000;
const NAMED_MAX = 200;
/** All floors are read again after this long (ms), and not before this many times as long as it took. */
const SURVEY_EVERY_MS = 15_000;
const SURVEY_PAUSES = 20;
/** With an older reading (ms) a floor counts as silent, and its power does not count. */
const PRESENT_MS = 3 * 3_600_000;

/** Comparisons of floors `{piano, name, power, urgency}`, by the name of the order. */
export const orders = {
    number: (a, b) => a.piano - b.piano,
    power: (a, b) => b.power - a.power || a.piano - b.piano,
    state: (a, b) => b.urgency - a.urgency || orders.power(a, b),
    name: (a, b) => !a.name - !b.name || (a.name ?? "").localeCompare(b.name ?? "") || a.piano - b.piano,
};

/** The urgency of a floor that is beyond a limit. */
export const LIMIT_URGENCY = 3;

/** How urgent firing alerts of these types are: 3 for a limit, 2 for a silent meter, 1 for a pattern, 0 for none. */
export function urgencyOf(types) {
    return Math.max(0, ...types.map((type) => (type.startsWith("pattern_") ? 1 : type === "no_data" ? 2 : LIMIT_URGENCY)));
}

/** Some floors with their latest readings, as `GET /floors` has them. */
export async function floorsByNumber(numbers) {
    const items = [];
    for (let start = 0; start < numbers.length; start += NAMED_MAX) {
        items.push(...(await get(`/floors?limit=${NAMED_MAX}&floors=${numbers.slice(start, start + NAMED_MAX).join()}`)).items);
    }
    return items;
}

/** Finds the first floors of the whole building. `firingOn(floor)` gives the types of a floor's firing alerts. */
export class Ranking {
    #all = [];
    #find = null;
    #staleAt = 0;
    #firingOn;

    constructor(firingOn) {
        this.#firingOn = firingOn;
    }

    /** The first `limit` floors that match `find` ("" for all), and whether there are more. */
    async first(order, find, limit) {
        if (order === "number") {
            const { items, next_cursor: next } = await page(find, limit);
            return { items, hasMore: Boolean(next) };
        }
        if (find !== this.#find || performance.now() >= this.#staleAt) await this.#survey(find);
        for (const floor of this.#all) {
            floor.urgency = urgencyOf([...this.#firingOn(floor.piano), ...(floor.isSilent ? ["no_data"] : [])]);
        }
        const numbers = this.#all.sort(orders[order]).slice(0, limit).map(({ piano }) => piano);
        return { items: await floorsByNumber(numbers), hasMore: this.#all.length > limit };
    }

    async #survey(find) {
        const began = performance.now();
        const all = [];
        let cursor = null;
        do {
            const found = await page(find, PAGE_MAX, cursor);
            for (const { piano, name, latest, imported, factors } of found.items) {
                const isPresent = serverNow() - Date.parse(latest?.timestamp) < PRESENT_MS;
                all.push({ piano, name, isSilent: !isPresent && !imported?.newest, power: isPresent ? scaled(latest, { factors, imported })[measures.kw.field] ?? 0 : 0 });
            }
            cursor = found.next_cursor;
        } while (cursor);
        [this.#all, this.#find] = [all, find];
        this.#staleAt = performance.now() + Math.max(SURVEY_EVERY_MS, SURVEY_PAUSES * (performance.now() - began));
    }
}

function page(find, limit, cursor) {
    return get(`/floors?${new URLSearchParams({ limit, ...(find ? { find } : {}), ...(cursor ? { cursor } : {}) })}`);
}
