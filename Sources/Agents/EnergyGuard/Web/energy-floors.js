// The floors' cards: latest readings, what is out of bounds, and a chart. Only cards on the screen read their history
// and hold a chart, so a building of hundreds of floors costs no more than what one looks at.

import { byId, el, setData, setText, setTime } from "./dom.js";
import { age, fixed, nothing, number } from "./format.js";
import { get, serverNow } from "./api.js";
import { report, resolved } from "./problems.js";
import { PowerChart } from "./energy-chart.js";
import { NO_HISTORY, openDetails } from "./energy-details.js";
import { LIMIT_URGENCY, floorsByNumber, orders, urgencyOf } from "./energy-ranking.js";
import { alertType, breaches, energyStep, joinReadings, measures, scaled, thresholdsOf, usualPause, withoutPast } from "./energy-rules.js";
import { link } from "./energy-view.js";

/** Readings kept of a floor on the screen: the chart's length. */
const HISTORY_MAX = 240;
/** Readings asked for when a new one is known to be there. */
const REFRESH_COUNT = 12;
/** Histories read at the same time. */
const CALLS_MAX = 4;
/** A floor is silent after this many of its usual pauses without a reading, and not before this long (ms). */
const SILENT_PAUSES = 3;
const SILENT_MIN_MS = 60_000;
/** Cards that are ordered by what changes are put in order again this often (ms): seldom enough to read them. */
const ARRANGE_EVERY_MS = 15_000;
/** While the usual pause is not known, it is taken for silent after this long (ms): three of the longest pauses that meters have. */
const UNREAD_SILENT_MS = 3 * 3_600_000;
/** A reading that just came counts as a present one up to this age (ms). */
const NEW_MAX_MS = 3_600_000;

const columns = ["kw", "amp", "volt", "kwh", "dkwh"];

/** All cards, in the order of their floors. */
export class Floors {
    count = 5;
    thresholds = null;
    Chart = null;
    #cards = new Map();
    /** Names of floors that have alerts and no card. */
    #names = new Map();
    /** The meter tree: its main meter, and its entries by floor number or group name. */
    #main;
    #entries = new Map();
    #queue = new Set();
    #calls = 0;
    #isLoaded = false;
    #order = "number";
    #showsHidden = false;
    #isSearch = false;
    /** Whether the building has floors behind those that are shown. */
    #isPart = false;
    #arrangedAt = 0;
    #silences;
    #place = byId("floors");
    #observer = new IntersectionObserver((entries) => {
        for (const { target, isIntersecting } of entries) {
            this.#cards.get(Number(target.dataset.floor))?.setVisible(isIntersecting);
        }
    }, { rootMargin: "150px" });

    /** `alerts` knows which floors have firing alerts. */
    constructor(silences, alerts) {
        this.alerts = alerts;
        this.#silences = silences;
    }

    /** What people call a floor. */
    nameOf(floor) {
        const name = (this.#cards.get(Number(floor)) ?? this.#names.get(Number(floor)))?.name;
        return name ? `${name} (${floor})` : `Floor ${floor}`;
    }

    /** Reads the names of those of some floors that have no card. */
    async loadNames(numbers) {
        const items = await floorsByNumber(numbers.filter((floor) => !this.#cards.has(floor)));
        this.#names = new Map(items.map((item) => [item.piano, item]));
    }

    /** Takes in the document of `GET /admin/meters`. */
    useTree({ main, nodes }) {
        this.#main = main;
        this.#entries = new Map(nodes.map((entry) => [entry.floor ?? entry.group, entry]));
    }

    /** A card's part of the total power: none if the power of a visible meter above it includes it already. */
    #ownPower(card) {
        const above = (id) => (id === this.#main ? undefined : this.#entries.get(id)?.parent ?? this.#main);
        for (let id = above(card.piano); id !== undefined; id = above(id)) {
            if (this.#cards.get(id)?.node.hidden === false && this.#cards.get(id).hasPower) return 0;
        }
        return this.#entries.get(card.piano)?.reversed ? -card.power : card.power;
    }

    /** The numbers of the floors that have a card. */
    get numbers() {
        return [...this.#cards.keys()];
    }

    /** Takes in the floors with their latest readings, as `GET /floors` has them. A search also shows hidden floors. */
    show(items, { isSearch, hasMore }) {
        this.#isLoaded = true;
        [this.#isSearch, this.#isPart] = [isSearch, hasMore && !isSearch];
        const isGrown = items.some(({ piano }) => !this.#cards.has(piano));
        for (const { piano, latest, name, hidden, history, imported, factors } of items) {
            const card = this.card(piano);
            card.setScale(factors ? { factors, imported } : {});
            card.setLatest(scaled(latest ?? null, card.scale));
            card.setName(name, hidden === true);
            card.hasHistory = history !== false;
            card.importedUntil = imported?.newest ? imported.to : null;
            this.#applyHidden(card);
        }
        // Others were removed, or are not what is looked for.
        const listed = new Set(items.map(({ piano }) => piano));
        for (const [floor, card] of this.#cards) if (!listed.has(floor)) this.#remove(floor, card);
        const hidden = items.filter(({ hidden }) => hidden).length;
        if (this.#order !== "number" && (isGrown || Date.now() - this.#arrangedAt > ARRANGE_EVERY_MS)) this.arrange(this.#order);
        byId("hidden-floors").hidden = hidden === 0 || isSearch;
        setText(byId("hidden-floors").querySelector("span"), `${number(hidden)} hidden`);
        this.render();
    }

    /** Shows hidden floors too, or not. */
    showHidden(isShown) {
        this.#showsHidden = isShown;
        for (const card of this.#cards.values()) this.#applyHidden(card);
    }

    #applyHidden(card) {
        card.node.hidden = card.isHidden && !this.#showsHidden && !this.#isSearch;
    }

    /** Puts the cards in order as they are now; new ones come by number. */
    arrange(order) {
        this.#order = order;
        this.#arrangedAt = Date.now();
        this.render();
        this.#place.replaceChildren(...[...this.#cards.values()].sort(orders[order]).map((card) => card.node));
    }

    /** The card of a floor; a new one takes its place by number. */
    card(floor) {
        let card = this.#cards.get(floor);
        if (card) return card;
        card = new FloorCard(floor, this, this.#silences);
        this.#cards.set(floor, card);
        const after = this.#order === "number"
            ? [...this.#place.children].find((node) => Number(node.dataset.floor) > floor) : null;
        this.#place.insertBefore(card.node, after ?? null);
        this.#observer.observe(card.node);
        return card;
    }

    #remove(floor, card) {
        card.dropChart();
        this.#observer.unobserve(card.node);
        card.node.remove();
        this.#cards.delete(floor);
    }

    /** Draws all cards on the screen again, and the totals. */
    render() {
        let [rows, breached, silent, power] = [0, 0, 0, 0];
        let shown = 0;
        for (const card of this.#cards.values()) {
            card.render();
            if (card.node.hidden) continue;
            shown += 1;
            rows += card.rows;
            if (card.isSilent) silent += 1;
            else power += this.#ownPower(card);
            if (card.isBreached) breached += 1;
        }
        // Of floors without a card, the alerts say what is wrong.
        for (const floor of this.#isPart ? this.alerts.firingFloors : []) {
            const types = this.#cards.has(floor) ? [] : this.alerts.firingOn(floor);
            if (types.includes("no_data")) silent += 1;
            if (urgencyOf(types) === LIMIT_URGENCY) breached += 1;
        }
        const counted = (count, isAll) => (this.#isLoaded ? `${number(count)}${this.#isPart && !isAll ? "+" : ""}` : "–");
        byId("floors-all").hidden = !this.#isPart;
        byId("floors-empty").hidden = this.#cards.size > 0;
        // Before the first list nothing is known, which is not the same as none.
        setText(byId("floor-count"), this.#isLoaded ? number(shown) : "–");
        setText(byId("floors-breached"), counted(breached, this.alerts.knowsAllFiring));
        setData(byId("floors-breached"), "some", breached > 0);
        setText(byId("floors-silent"), counted(silent, this.alerts.knowsAllSilent));
        setData(byId("floors-silent"), "some", silent > 0);
        setText(byId("floors-power"), this.#isLoaded ? `${fixed(power, 1)} kW` : "–");
        setData(document.body, "floors", this.#cards.size);
        setData(document.body, "readings", rows);
        setData(document.body, "breached", breached);
    }

    /** Makes the charts again, after a change of colours or when the library has come. */
    redrawCharts() {
        for (const card of this.#cards.values()) card.dropChart();
        this.render();
    }

    /** Reads a floor's history as soon as a call is free. */
    request(card) {
        this.#queue.add(card);
        this.#work();
    }

    async #work() {
        while (this.#calls < CALLS_MAX && this.#queue.size > 0) {
            const [card] = this.#queue;
            this.#queue.delete(card);
            this.#calls += 1;
            card.read().then(() => resolved("readings"), (problem) => report("readings", problem)).finally(() => {
                this.#calls -= 1;
                this.render();
                this.#work();
            });
        }
    }
}

class FloorCard {
    rows = 0;
    isBreached = false;
    isSilent = false;
    isHidden = false;
    /** False when the cluster keeps only its newest reading. */
    hasHistory = true;
    /** The end of its data if its newest reading comes from a file: no further one is expected then. Otherwise null. */
    importedUntil = null;
    /** What people call the floor; null for its number. */
    name = null;
    /** The argument of `scaled` for its readings. */
    scale = {};
    #floors;
    #floor;
    #latest = null;
    /** When a new reading came while the page was open; a replay's readings are old and come all the same. */
    #changedAt = 0;
    #readings = [];
    #isVisible = false;
    #chart = null;
    #drawn = null;
    #parts;

    constructor(floor, floors, silences) {
        this.#floor = floor;
        this.#floors = floors;
        this.#parts = {
            title: el("button", { type: "button", class: "link" }, `Floor ${floor}`),
            state: el("span", { class: "chip" }),
            power: el("span", { class: "power numeric" }),
            when: el("time"),
            ago: el("span", { class: "muted" }),
            chart: el("div", { class: "chart" }),
            phases: el("p", { class: "phases" }),
            rows: el("tbody"),
        };
        const { title, state, power, when, ago, chart, phases, rows } = this.#parts;
        title.title = "Consumption, usual days, name";
        title.addEventListener("click", () => openDetails(this.#floors.Chart, floor, this, this.#floors.thresholds, silences));
        const head = el("tr", {}, el("th", { scope: "col" }, "Time"), ...columns.map((name) => {
            const { label, heading, unit } = measures[name];
            return el("th", { scope: "col", class: "n", title: label }, heading ?? unit);
        }));
        this.node = el(
            "article", { class: "panel floor", data: { floor }, "aria-label": `Floor ${floor}`, tabindex: "-1" },
            el("header", {}, el("h3", {}, title), state, el("span", { class: "end" }, power)),
            chart,
            el("p", { class: "latest" }, "Last reading ", when, " ", ago, " · ", link({ view: "building", meter: floor, group: null, from: null, to: null, by: null }, "Energy and cost")),
            phases,
            el("div", { class: "readings" }, el("table", {}, el("thead", {}, head), rows)));
    }

    /** Discards the readings when their factor changes. */
    setScale(scale) {
        if (JSON.stringify(scale) === JSON.stringify(this.scale)) return;
        [this.scale, this.#readings, this.#latest, this.#drawn] = [scale, [], null, null];
    }

    setLatest(latest) {
        if (latest?.timestamp === this.#latest?.timestamp) return;
        this.#changedAt = this.#latest ? Date.now() : 0;
        this.#latest = latest;
        if (this.#isVisible) this.#floors.request(this);
    }

    setName(name, isHidden) {
        this.name = name ?? null;
        this.isHidden = isHidden;
        setText(this.#parts.title, `${name ? `${name} (${this.#floor})` : `Floor ${this.#floor}`}${isHidden ? ", hidden" : ""}`);
    }

    /** The floor's number. */
    get piano() {
        return this.#floor;
    }

    /** The time of the latest reading, ms since 1970; NaN when there is none. */
    get newestMs() {
        return Date.parse(this.#latest?.timestamp);
    }

    /** Whether the present power is known. */
    get hasPower() {
        return !this.isSilent && !this.importedUntil && Number.isFinite(this.#latest?.[measures.kw.field]);
    }

    /** The present power, kW; 0 if it is not known. */
    get power() {
        return this.hasPower ? this.#latest[measures.kw.field] : 0;
    }

    /** The more somebody should look at it, the higher. */
    get urgency() {
        return Math.max(this.isBreached ? LIMIT_URGENCY : this.isSilent ? 2 : 0, urgencyOf(this.#floors.alerts.firingOn(this.#floor)));
    }

    setVisible(isVisible) {
        this.#isVisible = isVisible;
        if (!isVisible) return this.dropChart();
        if (this.#isBehind) this.#floors.request(this);
        this.render();
    }

    dropChart() {
        this.#chart?.close();
        this.#chart = null;
        this.#drawn = null;
    }

    get #isBehind() {
        return this.#readings.length === 0 || this.#readings[0].timestamp < (this.#latest?.timestamp ?? "");
    }

    /** Reads the history, or only its newest part when that joins what is known. */
    async read() {
        const newest = async (limit) => (await get(`/floors/${this.#floor}/readings?limit=${limit}`)).items.map((item) => scaled(item, this.scale));
        if (this.#readings.length > 0) {
            const items = await newest(REFRESH_COUNT);
            // Without a history there is only the newest reading: the card collects them.
            const joined = this.hasHistory
                ? joinReadings(this.#readings, items, HISTORY_MAX) : joinReadings([], [...this.#readings, ...items], HISTORY_MAX);
            if (joined) {
                this.#readings = joined;
                return;
            }
        }
        this.#readings = joinReadings([], await newest(HISTORY_MAX), HISTORY_MAX);
    }

    render() {
        const limits = thresholdsOf(this.#floor, this.#floors.thresholds);
        // The history of a card that has left the screen is not kept up.
        const lacksLatest = this.#latest && this.#isBehind && (!this.#isVisible || this.#readings.length === 0);
        const readings = lacksLatest ? [this.#latest, ...this.#readings] : this.#readings;
        const newest = readings[0];
        const found = newest && !this.importedUntil ? breaches(newest, readings[1], limits, usualPause(readings)) : [];
        // One reading does not show too much energy, and the alert does.
        this.isBreached = found.length > 0 || (readings.length === 1 && this.#floors.alerts.firingOn(this.#floor).includes("dkwh_over"));
        this.#renderState(newest, found, readings);
        if (!this.#isVisible) {
            this.rows = newest ? 1 : 0;
            return;
        }
        // The table and the chart change only with a reading, the thresholds or the chosen number of rows.
        const drawn = JSON.stringify([newest?.timestamp, readings.length, this.importedUntil, limits, this.#floors.count]);
        if (drawn === this.#drawn) return;
        this.#drawn = drawn;
        this.#renderPhases(newest, found);
        this.#renderRows(readings, limits);
        this.#renderChart(readings, limits);
    }

    #renderState(newest, found, readings) {
        const { state, power, when, ago } = this.#parts;
        const kw = newest?.[measures.kw.field];
        setText(power, Number.isFinite(kw) ? `${fixed(kw, 2)} kW` : newest ? "power unknown" : nothing);
        power.classList.toggle("muted", !Number.isFinite(kw) || this.importedUntil !== null);
        setTime(when, newest?.timestamp);
        const sinceReading = serverNow() - Date.parse(newest?.timestamp);
        setText(ago, newest ? `(${age(sinceReading)} ago)` : "");
        const patience = Math.max(SILENT_MIN_MS, SILENT_PAUSES * (usualPause(readings) || 0));
        // Somebody may bring in old readings; those of a clock that is a little behind count as new.
        const isNew = Date.now() - this.#changedAt <= patience && sinceReading < NEW_MAX_MS;
        const isSilent = newest !== undefined && !this.importedUntil && sinceReading > patience && !isNew;
        const firing = this.#floors.alerts.firingOn(this.#floor);
        const other = firing.find((type) => type !== "no_data");
        this.isSilent = isSilent && (usualPause(readings) > 0 || firing.includes("no_data") || sinceReading > UNREAD_SILENT_MS);
        let [text, tone] = ["normal", "good"];
        if (!newest) [text, tone] = ["no readings yet", ""];
        else if (this.importedUntil) [text, tone] = ["imported", "info"];
        else if (isSilent) [text, tone] = this.isSilent ? ["silent", "warn"] : [`${age(sinceReading)} ago`, ""];
        else if (found.length > 0) {
            text = [...new Set(found.map(({ measure, side }) => `${measures[measure].label.toLowerCase()} ${side}`))].join(", ");
            tone = "bad";
        } else if (this.isBreached) [text, tone] = [`${measures.dkwh.label.toLowerCase()} over`, "bad"];
        else if (other) [text, tone] = [other.startsWith("pattern_") ? alertType(other).text.toLowerCase() : "alert lasts", "warn"];
        else if (!this.#floors.thresholds) [text, tone] = ["thresholds unknown", ""];
        else if (!this.#floors.alerts.knowsAllFiring) [text, tone] = ["within limits", ""];
        setText(state, text);
        state.className = `chip ${tone}`;
        power.classList.toggle("over", found.some(({ measure }) => measure === "kw"));
        this.node.classList.toggle("silent", isSilent);
    }

    /** Shows what the table has no column for: the newest reading's phases and its export register. */
    #renderPhases(newest, found) {
        const phases = (newest?.phases ?? []).map(({ kw, amps, volts }, index) => {
            const name = `L${index + 1}`;
            const values = [[kw, measures.kw], [amps, measures.amp], [volts, measures.volt]].filter(([value]) => Number.isFinite(value));
            const text = values.map(([value, { digits, unit }]) => `${fixed(value, digits)} ${unit}`).join(", ") || "unknown";
            return el("span", { class: found.some(({ phase }) => phase === name) ? "over" : null }, el("b", {}, name), ` ${text}`);
        });
        const exported = Number.isFinite(newest?.exported_kwh) ? [el("span", {}, el("b", {}, "Exported"), ` ${fixed(newest.exported_kwh, 2)} kWh`)] : [];
        const factor = newest?.factor ? [el("span", {}, el("b", {}, "Factor"), ` ${newest.factor}, applied to all but volts and registers`)] : [];
        this.#parts.phases.replaceChildren(...phases, ...exported, ...factor);
    }

    #renderRows(readings, limits) {
        const shown = readings.slice(0, this.#floors.count);
        this.rows = shown.length;
        this.#parts.rows.replaceChildren(...shown.map((reading, index) => {
            const before = readings[index + 1];
            const found = breaches(reading, before, limits, usualPause(readings));
            const time = el("time");
            setTime(time, reading.timestamp);
            return el("tr", {}, el("td", {}, time), ...columns.map((name) => {
                const { field, digits, unit } = measures[name];
                const value = field ? reading[field] : energyStep(reading, before);
                const breach = found.find(({ measure }) => measure === name);
                if (field && !breach && !Number.isFinite(value)) return el("td", { class: "n muted" }, "unknown");
                if (name === "kwh" && value < 0) return el("td", { class: "n", title: `error code ${value}` }, nothing);
                if (!breach) return el("td", { class: "n" }, fixed(value, digits));
                return el(
                    "td", { class: "n over", title: `${breach.side} the threshold of ${breach.limit} ${unit}` },
                    el("span", { "aria-hidden": "true" }, breach.side === "over" ? "▲ " : "▼ "),
                    breach.phase ? `${breach.phase} ${fixed(breach.value, digits)}` : fixed(value, digits),
                    el("span", { class: "visually-hidden" }, ` ${breach.side} the threshold`));
            }));
        }));
        if (shown.length === 0) {
            const none = el("td", { colspan: String(columns.length + 1), class: "muted" }, "No readings yet.");
            this.#parts.rows.append(el("tr", {}, none));
        } else if (!this.hasHistory && shown.length < this.#floors.count) {
            const why = el("td", { colspan: String(columns.length + 1), class: "muted note" }, NO_HISTORY);
            this.#parts.rows.append(el("tr", {}, why));
        }
    }

    #renderChart(readings, limits) {
        const { Chart } = this.#floors;
        this.#parts.chart.hidden = !Chart || (readings.length > 0 && !readings.some((reading) => Number.isFinite(reading[measures.kw.field])));
        if (this.#parts.chart.hidden) return;
        this.#chart ??= new PowerChart(Chart, this.#parts.chart);
        // A backfill has its readings further apart, and would leave no room for those of the present.
        const fromMs = Date.parse(readings[0]?.timestamp) - HISTORY_MAX * usualPause(readings);
        this.#chart.show(withoutPast(readings).filter(({ timestamp }) => !(Date.parse(timestamp) < fromMs)), limits.kw);
    }
}
