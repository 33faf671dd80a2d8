// The monthly report: one sheet for paper or PDF.

import { byId, el, setData } from "./dom.js";
import { report as reportProblem, resolved } from "./problems.js";
import { session } from "./api.js";
import { reviewSection } from "./energy-review.js";
import { EnergyBars } from "./energy-bars.js";
import { loadOutline, selectedPart } from "./energy-building.js";
import { dateName, monthStart, rangeAround, rangeName, timeName } from "./energy-dates.js";
import { costTable, gapNotes, keyFigures, meterTable, nodeName } from "./energy-figures.js";
import { loadReport } from "./energy-reports.js";
import { currentView } from "./energy-tabs.js";
import { chosen, go, navigates, navigation } from "./energy-view.js";
import { showWaste } from "./energy-waste.js";

export class MonthlyReport {
    #Chart;
    #bars = null;

    /** `Chart` is Chart.js, or null if the library is missing. */
    constructor(Chart) {
        this.#Chart = Chart;
        navigates(byId("report-back"), { view: "building", month: null });
        byId("report-month").addEventListener("change", ({ target }) => go({ month: target.value }));
        byId("report-print").addEventListener("click", () => print());
        for (const source of [navigation, session]) source.addEventListener("change", () => this.#refresh());
        this.#refresh();
    }

    async #refresh() {
        if (currentView() !== "report") return;
        const address = location.search;
        try {
            const outline = await loadOutline();
            const months = monthsOf(outline);
            const ended = months.find((first) => first < monthStart(outline.today));
            const month = chosen("month") ?? (ended ?? months[0]).slice(0, 7);
            const report = await loadReport(selectedPart(), { from: `${month}-01`, by: "day" });
            if (address !== location.search) return;
            byId("report-month").replaceChildren(
                ...months.map((first) => el("option", { value: first.slice(0, 7) }, dateName(first, "month"))),
            );
            byId("report-month").value = month;
            this.#render(outline, report);
            resolved("monthly report");
        } catch (problem) {
            reportProblem("monthly report", problem);
        }
    }

    #render(outline, report) {
        const names = [outline.name ?? "Building", ...outline.path.slice(1).map(nodeName)];
        const chart = el("div", { class: "bars-chart", hidden: !this.#Chart });
        const notes = [...(report.ongoing ? ["The month has not ended."] : []), ...gapNotes(report)];
        this.#bars?.close();
        byId("report-sheet").replaceChildren(
            el("header", {}, el("h1", {}, `Energy report, ${rangeName(report)}`), el("p", {}, names.join(" › "))),
            el("p", { class: "notes", hidden: notes.length === 0 }, notes.join(" ")),
            el("div", { class: "figures" }, ...keyFigures(report)),
            reviewSection(report, { isPaper: true }),
            el("section", {}, el("h2", {}, "Energy per day"), chart),
            el("section", {}, el("h2", {}, "Meters"), ...meterTable(report, nodeName)),
            el("section", { hidden: !report.currency }, el("h2", {}, "Cost"), costTable(report)),
            el("section", {}, el("h2", {}, "Wasted energy"), el("div", { id: "report-waste" })),
            el(
                "p",
                { class: "footnote" },
                `The previous period is ${rangeName(report.previous)}. Times are in ${report.time_zone}. Created ${timeName(outline.now)}.`,
            ),
        );
        this.#bars = this.#Chart && new EnergyBars(this.#Chart, chart);
        this.#bars?.show(report);
        showWaste(byId("report-waste"), report, selectedPart(), outline);
        setData(document.body, "report", report.from.slice(0, 7));
    }
}

/** The first days of the months with data, newest first; without any, that of the present month. */
function monthsOf({ days, today }) {
    const months = [];
    for (let first = monthStart(days?.first ?? today); first <= (days?.last ?? today); first = rangeAround(first, "month").to) {
        months.unshift(first);
    }
    return months;
}
