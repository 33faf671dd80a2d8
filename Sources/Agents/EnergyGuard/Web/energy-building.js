// The building view: today and this month at a glance, and any range with its chart, its meters and its cost.

import { byId, el, onThemeChange, setData, setText } from "./dom.js";
import { send, session } from "./api.js";
import { poll } from "./poll.js";
import { reviewSection } from "./energy-review.js";
import { EnergyBars } from "./energy-bars.js";
import {
    addDays,
    dateName,
    dateOf,
    following,
    lastDay,
    monthStart,
    rangeAround,
    rangeName,
    simplified,
    unitOf,
    widened,
} from "./energy-dates.js";
import {
    amount,
    buildingAddress,
    changeChip,
    costTable,
    daysWithData,
    gapNotes,
    getBuilding,
    headline,
    incompleteChip,
    keyFigures,
    meterTable,
    money,
    nodeName,
} from "./energy-figures.js";
import { loadReport } from "./energy-reports.js";
import { currentView } from "./energy-tabs.js";
import { chosen, go, link, navigation, remember } from "./energy-view.js";
import { showWaste } from "./energy-waste.js";

/** The view is loaded again after this long (ms), and not before this many times as long as loading took. */
const EVERY_MS = 15_000;
const PAUSE_FACTOR = 20;
/** The longest range that the gateway reports on, in days. */
const DAYS_MAX = 3_650;
/** The days of the first chart: whole weeks, so that the period before has the same weekdays. */
const RECENT_DAYS = 28;
const DEFAULT_RANGE = { from: null, to: null, by: null };

/** The query that selects the meter or group of the address. */
export function selectedPart() {
    return { floor: chosen("meter"), group: chosen("group") };
}

/** Returns `GET /building`, with the path from the root to the selected node and the days on which that part has data. */
export async function loadOutline() {
    const { floor, group } = selectedPart();
    const outline = await getBuilding("").catch((problem) => {
        // A part of a very large building can still be shown.
        if (problem.code !== "too_many_meters" || (floor ?? group) === null) throw problem;
        return getBuilding("", selectedPart());
    });
    const { nodes } = outline;
    const index = Math.max(0, nodes.findIndex((node) => String(node.floor) === floor || node.group === group));
    const end = nodes.findIndex((node, place) => place > index && node.depth <= nodes[index].depth);
    const path = Array.from(
        { length: nodes[index].depth + 1 },
        (_, depth) => nodes.slice(0, index + 1).findLast((node) => node.depth === depth),
    );
    const days = daysWithData([nodes[index]]) ?? daysWithData(nodes.slice(index, end < 0 ? undefined : end));
    return { ...outline, path, days, today: dateOf(outline.now) };
}

export class Building {
    #Chart = null;
    #bars = null;
    #outline = null;
    #report = null;
    #staleAt = 0;
    #poll;

    constructor() {
        this.#setUpControls();
        this.#poll = poll("building", EVERY_MS, () => this.#refresh());
        for (const source of [navigation, session]) source.addEventListener("change", () => this.#reload());
        document.addEventListener("energy-data-changed", () => this.#reload());
        onThemeChange(() => this.useCharts(this.#Chart));
    }

    /** Draws with Chart.js from now on, or without a chart if the library is missing. */
    useCharts(Chart) {
        this.#Chart = Chart;
        this.#bars?.close();
        byId("range-chart").hidden = !Chart;
        this.#bars = Chart && new EnergyBars(Chart, byId("range-chart"), (range) => showRange(range));
        this.#drawChart();
    }

    #reload() {
        this.#staleAt = 0;
        byId("range").ariaBusy = "true";
        this.#poll.now();
    }

    #setUpControls() {
        const onClick = (id, range) => byId(id).addEventListener("click", () => this.#report && showRange(range(this.#report)));
        onClick("range-previous", ({ preceding }) => preceding);
        onClick("range-next", following);
        onClick("range-wider", widened);
        for (const button of byId("range-units").children) {
            button.addEventListener("click", () => showRange(this.#rangeOf(button.value)));
        }
        byId("range-dates").addEventListener("submit", (event) => {
            event.preventDefault();
            const [first, last] = [byId("range-first").value, byId("range-last").value].sort();
            showRange({ from: first, to: addDays(last, 1) });
        });
        byId("range-by").addEventListener("change", ({ target }) => go({ by: target.value }));
        byId("range-compare").addEventListener("change", ({ target }) => go({ compare: target.value }));
        byId("range-split").checked = chosen("split") !== null;
        byId("range-split").addEventListener("change", ({ target }) => {
            remember("split", target.checked ? "meters" : null);
            this.#drawChart();
        });
        byId("range-csv").addEventListener("click", () => this.#saveTable().catch((problem) => showNotes([explain(problem)])));
    }

    /** The calendar unit around the newest visible day that has data, or the recent or all days with data. */
    #rangeOf(unit) {
        const { first, last } = this.#outline.days;
        if (unit === "all") return latestDays(this.#outline.days, DAYS_MAX);
        if (unit === "recent") return latestDays(this.#outline.days, RECENT_DAYS);
        const visible = this.#report ? lastDay(this.#report) : last;
        return rangeAround(visible < first || visible > last ? last : visible, unit);
    }

    async #refresh() {
        if (currentView() !== "building" || performance.now() < this.#staleAt) return;
        const [began, address] = [performance.now(), location.search];
        try {
            const loaded = await load();
            if (address !== location.search) return;
            this.#render(loaded);
            this.#staleAt = began + PAUSE_FACTOR * (performance.now() - began);
        } catch (problem) {
            if (problem.code !== "too_many_meters" && problem.code !== "meter_not_found") throw problem;
            showEmpty(
                explain(problem),
                problem.status === 404
                    ? link({ meter: null, group: null }, "Show the building")
                    : link({ view: "live" }, "Show live readings"),
            );
        } finally {
            byId("range").ariaBusy = null;
        }
    }

    #render({ outline, day, month, range }) {
        this.#outline = outline;
        const nameOf = (node) => (node.depth === 0 ? outline.name ?? "Building" : nodeName(node));
        byId("building-title").replaceChildren(
            ...outline.path.slice(0, -1).flatMap((node) => [link(addressOf(node.depth === 0 ? {} : node), nameOf(node)), " › "]),
            nameOf(outline.path.at(-1)),
        );
        if (!outline.days) {
            return showEmpty(
                "No meter has data yet.",
                link({ view: "import" }, "Import a file"),
                " or ",
                link({ view: "setup" }, "connect a meter"),
            );
        }
        byId("building-empty").hidden = true;
        byId("building-content").hidden = false;
        const { first, last } = outline.days;
        setText(
            byId("building-span"),
            `Data ${
                last < outline.today ? `from ${dateName(first, "date")} to ${dateName(last, "date")}` : `since ${dateName(first, "date")}`
            } · times in ${outline.time_zone}${outline.time_zone_known ? "" : ", until Setup has a time zone"}`,
        );
        byId("building-actions").replaceChildren(link({ view: "report", month: null }, "Monthly report"));
        byId("glance").replaceChildren(...glance(outline.today, day, month));
        setData(document.body, "building", "shown");
        byId("range-result").hidden = range instanceof Error;
        if (range instanceof Error) return showNotes([explain(range)]);
        this.#renderRange(range);
    }

    #renderRange(report) {
        const isNewRange = report.from !== this.#report?.from || report.to !== this.#report?.to;
        this.#report = report;
        setText(byId("range-title"), rangeName(report));
        if (isNewRange) [byId("range-first").value, byId("range-last").value] = [dateOf(report.from), lastDay(report)];
        const [shown, recent] = [simplified(report), this.#rangeOf("recent")];
        const unit = unitOf(report) ?? (shown.from === recent.from && shown.to === recent.to ? "recent" : null);
        for (const button of byId("range-units").children) button.ariaPressed = String(button.value === unit);
        byId("range-by").value = report.by;
        byId("range-compare").value = chosen("compare") ?? "";
        byId("range-next").disabled = Date.parse(report.to) > Date.parse(this.#outline.now);
        byId("range-review").replaceWith(Object.assign(reviewSection(report), { id: "range-review" }));
        byId("range-figures").replaceChildren(...keyFigures(report));
        const isOutside = dateOf(report.from) > this.#outline.days.last || lastDay(report) < this.#outline.days.first;
        showNotes([...gapNotes(report), ...(isOutside ? [link(DEFAULT_RANGE, "Show the newest data")] : [])]);
        byId("range-meters").replaceChildren(...meterTable(report, (node) => (
            node.depth === 0 ? nodeName(node) : link({ ...addressOf(node), ...(node.kwh === null ? DEFAULT_RANGE : {}) }, nodeName(node))
        )));
        byId("range-cost").replaceChildren(
            report.currency
                ? costTable(report)
                : el("p", { class: "empty" }, link({ view: "setup" }, "Enter the tariff"), " to see what this energy costs."),
        );
        showWaste(byId("range-waste"), report, selectedPart(), this.#outline);
        this.#drawChart();
    }

    #drawChart() {
        if (!this.#report) return;
        const canSplit = this.#report.nodes.slice(1).some(({ periods }) => periods);
        byId("range-split").parentElement.hidden = !canSplit;
        this.#bars?.show(this.#report, canSplit && byId("range-split").checked);
    }

    async #saveTable() {
        const { from, to, by } = this.#report;
        const response = await send(buildingAddress("/consumption.csv", { ...selectedPart(), from, to, by }));
        const anchor = el("a", {
            href: URL.createObjectURL(await response.blob()),
            download: `consumption-${dateOf(from)}-${lastDay({ to })}.csv`,
        });
        anchor.click();
        URL.revokeObjectURL(anchor.href);
    }
}

/** Loads the view of the address. A range that the gateway refuses is returned as its problem, so that the controls stay usable. */
async function load() {
    const outline = await loadOutline();
    const part = selectedPart();
    if (!outline.days) return { outline };
    const last = [outline.days.last, outline.today].sort()[0];
    // Just after midnight, the newest data of a live meter is still yesterday's.
    const usual = latestDays(outline.days, last >= addDays(outline.today, -1) ? RECENT_DAYS : 366);
    const wanted = {
        ...(chosen("from") ? { from: chosen("from"), to: chosen("to") } : usual),
        by: chosen("by"),
        compare: chosen("compare"),
    };
    const month = getBuilding("/report", { ...part, ...rangeAround(last, "month") });
    const range = loadReport(part, wanted).catch((problem) => {
        if (problem.code !== "invalid_parameter") throw problem;
        return problem;
    });
    const reports = await Promise.all([getBuilding("/report", { ...part, ...rangeAround(last, "day"), by: "day" }), month, range]);
    return { outline, day: reports[0], month: reports[1], range: reports[2] };
}

/** The range of the days with data, cut to the newest `most`. */
function latestDays({ first, last }, most) {
    return { from: [first, addDays(last, 1 - most)].sort()[1], to: addDays(last, 1) };
}

/** Three cards: today, this month and the month before; for a meter without current data, the last day and month that have some. */
function glance(today, day, month) {
    const card = (title, range, figures, comparison) => {
        const facts = [
            figures.cost && money(figures.cost.total, month.currency),
            figures.exported_kwh !== undefined && `${amount(figures.exported_kwh, "kWh")} exported`,
            figures.peak && `peak ${figures.peak.complete ? "" : "at least "}${amount(figures.peak.kw, "kW")}`,
        ];
        const anchor = link(
            { ...simplified(range), by: null },
            el("h2", {}, title, el("span", { class: "muted" }, rangeName(range))),
            headline(figures.kwh, "kWh"),
            el("p", { class: "facts" }, facts.filter(Boolean).join(" · ")),
            el("p", { class: "muted" }, incompleteChip(figures), ...comparison),
        );
        anchor.className = "panel";
        return anchor;
    };
    const compared = (report, name) => {
        const [node] = report.nodes;
        const chip = changeChip(report, node);
        return chip ? [chip, ` against ${name}${report.ongoing ? " by this time" : ""}`] : [];
    };
    const [isToday, isThisMonth] = [dateOf(day.from) === today, dateOf(month.from) === monthStart(today)];
    return [
        card(isToday ? "Today" : "Last day with data", day, day.nodes[0], compared(day, isToday ? "yesterday" : "the day before")),
        card(
            isThisMonth ? "This month" : "Last month with data",
            month,
            month.nodes[0],
            compared(month, isThisMonth ? "last month" : "the month before"),
        ),
        card(isThisMonth ? "Last month" : "The month before", month.previous, month.nodes[0].previous, []),
    ];
}

function addressOf(node) {
    return { meter: node.floor, group: node.group };
}

function showRange(range) {
    go({ ...simplified(range), by: null });
}

function explain(problem) {
    return [problem.title, problem.detail].filter(Boolean).join(": ");
}

function showNotes(notes) {
    byId("range-notes").hidden = notes.length === 0;
    byId("range-notes").replaceChildren(...notes.flatMap((note) => [note, " "]));
}

function showEmpty(text, ...actions) {
    byId("building-content").hidden = true;
    byId("building-empty").hidden = false;
    byId("building-empty").replaceChildren(el("p", {}, text), el("p", {}, ...actions));
    setData(document.body, "building", "empty");
}
