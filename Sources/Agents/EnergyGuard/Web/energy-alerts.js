// The alerts: newest first, live, with what has been read.

import { byId, el, setData, setText, throttled, timeElement } from "./dom.js";
import { localTime, number } from "./format.js";
import { call, get, session } from "./api.js";
import { report, resolved } from "./problems.js";
import { alertType } from "./energy-rules.js";

/** Alerts listed: at first and with each press of "more", and at most (one page of the list). */
const ALERTS_STEP = 60;
const ALERTS_MAX = 1_000;
/** Alerts marked by one press of "mark all" (what the gateway keeps). */
const MARKED_MAX = 1_000;
/** Firing alerts that are read to mark and order the cards: one page of the list. */
const FIRING_MAX = 1_000;
/** How long the page's button silences. */
const SILENCE_MS = 3_600_000;
/** News are read out at most this often, in milliseconds. */
const ANNOUNCE_EVERY_MS = 5_000;

const tones = { info: "info", warning: "warn", critical: "bad" };

/**
 * The list and its count of unread. `onStale()` asks for both to be read again soon, `nameOf(floor)` gives a floor's name, and
 * `onFind(floor)` asks for a floor to be shown.
 */
export class Alerts {
    /** Whether a floor without a known alert about its values has none. */
    knowsAllFiring = false;
    /** Whether a floor without a known alert about its silence has none. */
    knowsAllSilent = false;
    #alerts = new Map();
    #wanted = ALERTS_STEP;
    #hasMore = false;
    /** The floor whose alerts are listed; null for all. */
    #floor = null;
    #firing = new Map();
    #fresh = new Set();
    #announced = 0;
    #isLoaded = false;
    #list = byId("alerts");
    #unreadOnly = byId("unread-only");
    #onStale;
    #silences;
    #nameOf;
    #render = throttled(250, () => this.#draw());
    #announce = throttled(ANNOUNCE_EVERY_MS, () => this.#speak());

    constructor({ silences, nameOf, onStale, onFind }) {
        this.#onStale = onStale;
        this.#silences = silences;
        this.#nameOf = nameOf;
        this.#unreadOnly.addEventListener("change", () => this.#startOver());
        byId("more-alerts").addEventListener("click", () => {
            this.#wanted = Math.min(ALERTS_MAX, this.#wanted + ALERTS_STEP);
            onStale();
        });
        byId("mark-all").addEventListener("click", () => this.#markAll());
        // Delegated: the rows are drawn again with every alert.
        this.#list.addEventListener("click", (event) => {
            const { mark, acknowledge, silence, find } = event.target.closest("button")?.dataset ?? {};
            if (find) onFind(find);
            if (mark) this.#mark([mark]);
            if (acknowledge) this.#act("acknowledging", `/notifications/${encodeURIComponent(acknowledge)}/acknowledge`);
            const silenced = this.#alerts.get(silence);
            if (silenced) this.#silences.add(silenced.piano, silenced.type, SILENCE_MS);
        });
        session.addEventListener("change", () => this.#render());
    }

    /** The floors of the listed alerts. */
    get floors() {
        return [...new Set(this.#shown().map(({ piano }) => piano))];
    }

    /** The types of a floor's firing alerts, whether they are listed or not. */
    firingOn(floor) {
        return this.#firing.get(floor) ?? [];
    }

    /** The floors that have firing alerts, whether those are listed or not. */
    get firingFloors() {
        return [...this.#firing.keys()];
    }

    /** Lists the alerts of one floor only; null for all. */
    showFloor(floor) {
        if (floor === this.#floor) return;
        this.#floor = floor;
        this.#startOver();
    }

    #startOver() {
        this.#alerts.clear();
        [this.#wanted, this.#hasMore, this.#isLoaded] = [ALERTS_STEP, false, false];
        this.#render();
        this.#onStale();
    }

    /** The query for the alerts that are asked for. */
    #filter(isUnreadOnly = this.#unreadOnly.checked) {
        return `${isUnreadOnly ? "&unread=true" : ""}${this.#floor === null ? "" : `&piano=${this.#floor}`}`;
    }

    #concerns({ piano }) {
        return this.#floor === null || piano === this.#floor;
    }

    /** Draws the list again soon. */
    redraw() {
        this.#render();
    }

    /** Takes in an alert from the stream. */
    apply(alert) {
        if (!this.#concerns(alert)) return;
        const known = this.#alerts.has(alert.id);
        // An alert that has become worse, or still lasts, wants to be read again.
        const isNews = ["began", "escalated", "reminder"].includes(alert.cause);
        const read = isNews ? false : this.#alerts.get(alert.id)?.read ?? alert.read ?? false;
        this.#alerts.set(alert.id, { ...alert, read });
        if (!known) this.#fresh.add(alert.id);
        this.#announce();
        this.#render();
    }

    /** Reads the newest alerts. What the stream brought and the list does not have yet stays. */
    async load() {
        const [filter, wanted] = [this.#filter(), this.#wanted];
        const path = `/notifications?limit=${Math.min(ALERTS_MAX, wanted + 1)}${filter}`;
        // Those that last may have begun long before the newest.
        const [newest, lasting] = await Promise.all([get(path), firingAlerts()]);
        this.knowsAllFiring = lasting.isComplete;
        this.knowsAllSilent = lasting.items.length < FIRING_MAX;
        this.#firing = new Map();
        for (const { piano, type } of lasting.items) this.#firing.set(piano, [...this.firingOn(piano), type]);
        if (filter !== this.#filter()) return;
        for (const alert of [...lasting.items, ...newest.items]) {
            if (this.#concerns(alert) && (!this.#unreadOnly.checked || isUnread(alert))) this.#alerts.set(alert.id, alert);
            else this.#alerts.delete(alert.id);
        }
        this.#hasMore = this.#alerts.size > wanted || newest.items.length === ALERTS_MAX;
        this.#isLoaded = true;
        this.#render();
    }

    /** Reads how many are unread, on all gateways. */
    async loadUnread() {
        const { unread } = await get("/notifications/unread_count");
        setText(byId("unread"), number(unread));
        setData(byId("unread"), "some", unread > 0);
        setText(byId("to-alerts"), unread > 0 ? `Alerts (${number(unread)} unread)` : "Alerts");
        byId("mark-all").disabled = unread === 0;
        setData(document.body, "unread", unread);
        document.title = unread > 0 ? `(${unread}) Energy · Stormo` : "Energy · Stormo";
    }

    #shown() {
        // What lasts and concerns people comes first, and of that what is critical.
        const rank = (alert) => (alert.state !== "firing" || alert.silenced ? 0 : alert.severity === "critical" ? 2 : 1);
        const newest = [...this.#alerts.values()].sort((a, b) => rank(b) - rank(a) || (
            a.timestamp < b.timestamp ? 1 : a.timestamp > b.timestamp ? -1 : a.id < b.id ? 1 : -1));
        for (const alert of newest.splice(this.#wanted)) this.#alerts.delete(alert.id);
        return this.#unreadOnly.checked ? newest.filter(isUnread) : newest;
    }

    #draw() {
        const shown = this.#shown();
        const focused = document.activeElement?.dataset?.mark;
        this.#list.replaceChildren(...shown.map((alert) => alertRow(
            alert, this.#fresh.has(alert.id), this.#nameOf(alert.piano), this.#silences.covering(alert.piano, alert.type))));
        this.#fresh.clear();
        if (focused) this.#list.querySelector(`[data-mark="${CSS.escape(focused)}"]`)?.focus();
        setText(byId("alerts-title"), this.#floor === null ? "Alerts" : `Alerts of ${this.#nameOf(this.#floor)}`);
        byId("unread-of-all").hidden = this.#floor === null;
        setText(byId("mark-all"), this.#floor === null ? "Mark all read" : "Mark this floor's read");
        byId("more-alerts").hidden = !this.#hasMore || this.#wanted >= ALERTS_MAX;
        byId("alerts-cut").hidden = !this.#hasMore || this.#wanted < ALERTS_MAX;
        const empty = byId("alerts-empty");
        empty.hidden = shown.length > 0;
        const none = this.#unreadOnly.checked ? "Nothing unread." : "No alerts yet.";
        setText(empty, this.#isLoaded ? none : "Loading alerts…");
        setData(document.body, "alerts", shown.length);
    }

    /** Notifies listeners of the page how many alerts came. */
    #speak() {
        const all = [...this.#alerts.values()].filter(isUnread).length;
        const more = all - this.#announced;
        this.#announced = all;
        if (more > 0 && this.#isLoaded) setText(byId("announcement"), `${more} new ${more === 1 ? "alert" : "alerts"}`);
    }

    async #mark(ids) {
        if (ids.length === 0) return;
        try {
            await call("POST", "/notifications/mark_read", { body: { ids } });
            resolved("marking as read");
            for (const id of ids) if (this.#alerts.has(id)) this.#alerts.get(id).read = true;
            this.#render();
            this.#onStale();
        } catch (problem) {
            report("marking as read", problem);
        }
    }

    async #act(what, path, body) {
        try {
            await call("POST", path, body ? { body } : {});
            resolved(what);
            this.#onStale();
        } catch (problem) {
            report(what, problem);
        }
    }

    async #markAll() {
        const button = byId("mark-all");
        button.disabled = true;
        try {
            const { items } = await get(`/notifications?limit=${MARKED_MAX}${this.#filter(true)}`);
            await this.#mark(items.map((alert) => alert.id));
        } catch (problem) {
            report("marking as read", problem);
        } finally {
            button.disabled = false;
            this.#onStale();
        }
    }
}

/** The firing alerts. Those of silent meters, which an outage makes by the thousand, must not hide the others. */
async function firingAlerts() {
    const path = `/notifications?limit=${FIRING_MAX}&state=firing`;
    const { items } = await get(path);
    if (items.length < FIRING_MAX) return { items, isComplete: true };
    const others = (await get(`${path}&exclude_type=no_data`)).items;
    return { items: [...others, ...items.filter(({ type }) => type === "no_data")], isComplete: others.length < FIRING_MAX };
}

/** Whether somebody should still read it: nobody was notified of what a silence covers. */
const isUnread = (alert) => !alert.read && !alert.silenced;

function alertRow(alert, isFresh, name, silence) {
    const { text } = alertType(alert.type);
    const by = alert.acknowledged_by;
    const button = (name, text) => el("button", { type: "button", class: "link", data: { [name]: alert.id } }, text);
    const isOver = alert.state === "resolved";
    const canAct = session.mayOperate && !isOver;
    const actions = [
        isUnread(alert) ? button("mark", "Mark as read") : null,
        canAct && !by ? button("acknowledge", "Acknowledge") : null,
        canAct && !silence ? button("silence", "Silence 1 h") : null,
        silence && !isOver ? el("span", { class: "muted" }, `Silenced until ${localTime(Date.parse(silence.until))}`) : null,
    ].filter(Boolean);
    return el(
        "li", { class: [isUnread(alert) ? "unread" : "read", isFresh ? "fresh" : ""].join(" "), data: { id: alert.id } },
        el(
            "div", { class: "line" },
            el("span", { class: `chip ${tones[alert.severity] ?? ""}` }, String(alert.severity ?? "alert")),
            el("button", { type: "button", class: "link name", title: "Show this floor", data: { find: alert.piano } }, name),
            isOver ? el("span", { class: "chip good" }, "resolved") : null,
            alert.silenced ? el("span", { class: "chip", title: "A silence covered it, or it was imported from the past" }, "not notified") : null,
            timeElement(alert.timestamp)),
        el(
            "div", { class: "line" },
            el(
                "p", {}, text, el("span", { class: "muted numeric" }, ` ${measured(alert)}`),
                by ? el("span", { class: "muted" }, `, acknowledged by ${by}`) : null),
            null),
        evidence(alert),
        actions.length > 0 ? el("div", { class: "line actions" }, ...actions) : null);
}

const anomalies = {
    outlier: "unusual for this time of the week",
    jump: "a sudden change",
    level_shift: "a lasting change",
    variability: "varies much more or less than usual",
    flat_line: "does not change (the meter may be stuck)",
    drift: "the day's mean has drifted over weeks",
};

/** The readings behind an alert about a pattern; null where there are none but its own. */
function evidence({ type, readings = [] }) {
    if (readings.length < 2) return null;
    const values = readings.map(({ value }) => number(value, 2)).join(" → ");
    return el("p", { class: "muted numeric" }, `Since ${localTime(Date.parse(readings[0].timestamp))}: ${values} ${alertType(type).unit}`);
}

/** The value with what it was held against. */
function measured({ type, value, threshold, expected, score, anomaly, phases, waste }) {
    const { unit } = alertType(type);
    if (typeof value !== "number") return "";
    if (type === "no_data") return `for ${number(value)} s or longer`;
    if (waste) {
        const cost = waste.cost === undefined ? "" : `, ${waste.cost.toLocaleString(undefined, { style: "currency", currency: waste.currency })}`;
        const when = { night: "at night", weekend: "on the weekend", drift: "of creeping base load" }[waste.kind];
        return `${number(value, 2)} kW ${when} instead of ${number(waste.usual_kw, 2)} kW: ${number(waste.kwh, 2)} kWh${cost}`;
    }
    const parts = [`${number(value, 3)} ${unit}`.trim() + (phases ? ` on ${phases.join(", ")}` : "")];
    if (typeof threshold === "number") parts.push(`limit ${number(threshold, 3)}`);
    if (anomalies[anomaly]) parts.push(anomalies[anomaly]);
    if (anomaly !== "flat_line" && typeof expected?.low === "number" && typeof expected?.high === "number") {
        parts.push(`expected ${number(expected.low, 2)} to ${number(expected.high, 2)}`);
    }
    if (typeof score === "number") parts.push(`score ${number(score, 1)}`);
    return parts.join(", ");
}
