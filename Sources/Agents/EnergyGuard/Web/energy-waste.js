// The findings of `GET /building/waste`, for the screen and for paper.

import { el } from "./dom.js";
import { dateName, lastDay, rangeName } from "./energy-dates.js";
import { amount, getBuilding, money, nodeName, nodeNames } from "./energy-figures.js";
import { generatorsOf } from "./energy-reports.js";

const SHOWN_MAX = 10;
/** A search reads half a year of each meter, and findings change only by the hour, so a result is used this long (ms). */
const FRESH_MS = 300_000;
const DAY_MS = 86_400_000;
/** The detector learns a meter's usual nights for this long before its first finding (ms). */
const LEARNING_MS = 14 * DAY_MS;
const kinds = { night: "Raised at night", weekend: "Raised on a weekend", drift: "Base load creeping up" };

/** The last search of each element. */
const searches = new Map();
document.addEventListener("energy-data-changed", () => searches.clear());

/** Fills an element with the waste in the range and the part of a report. `outline` is the response of `GET /building`. */
export async function showWaste(element, report, part, outline) {
    const query = { ...part, from: report.from, to: report.to };
    const address = JSON.stringify(query);
    // The energy of a range that has ended changes only through an import or a correction.
    const kwh = report.ongoing ? null : report.nodes[0].kwh;
    const last = searches.get(element.id);
    const isShown = last?.address === address && element.hasChildNodes();
    if (isShown && last.kwh === kwh && performance.now() < last.staleAt) return;
    const search = { address, kwh, staleAt: performance.now() + FRESH_MS };
    searches.set(element.id, search);
    if (!isShown) element.replaceChildren(el("p", { class: "empty" }, "Looking for wasted energy…"));
    const content = await getBuilding("/waste", query).then((found) => wasteTable(found, report, outline), (problem) => {
        search.staleAt = 0;
        return [el("p", { class: "empty" }, `The wasted energy is unknown: ${problem.detail ?? problem.message}`)];
    });
    if ((searches.get(element.id) ?? search) === search) element.replaceChildren(...content);
}

/** Whether a meter's history is too short, or its readings too far apart, for any finding in a report's range. */
function lacksData({ floor, kwh, base_load_kw: baseKw, previous }, { from, to }, outline) {
    const data = outline.nodes.find((node) => node.floor === floor)?.data;
    if (!data || Math.min(Date.parse(to), Date.parse(data.to)) - Date.parse(data.from) < LEARNING_MS) return true;
    // A base load needs hourly readings too, and a range that includes a night.
    const hasNight = Date.parse(to) - Date.parse(from) > DAY_MS / 24 * 22;
    return hasNight && previous.kwh !== null && kwh !== null && baseKw === null && previous.base_load_kw === null;
}

function wasteTable({ count, items, unexamined }, report, outline) {
    const { nodes, currency } = report;
    const generators = generatorsOf(report);
    const meters = nodes.filter((node) => node.floor !== undefined && !generators.includes(node));
    const lacking = meters.filter((node) => !items.some(({ floor }) => floor === node.floor) && lacksData(node, report, outline));
    const rows = items.slice(0, SHOWN_MAX).map((waste) => {
        const meter = nodeName(nodes.find(({ floor }) => floor === waste.floor) ?? waste);
        const time = waste.kind === "drift" ? `${dateName(waste.from, "date")} – ${dateName(lastDay(waste), "date")}` : rangeName(waste);
        const details = el("small", {}, `${time} · ${amount(waste.kw, "kW")} instead of ${amount(waste.usual_kw, "kW")}`);
        const figures = [amount(waste.kwh, "kWh"), ...(currency ? [money(waste.cost, currency)] : [])];
        return el(
            "tr",
            {},
            el("th", { scope: "row" }, `${meter}: ${kinds[waste.kind]}`, details),
            ...figures.map((figure) => el("td", { class: "n" }, figure)),
        );
    });
    const notes = [
        count > SHOWN_MAX &&
        `These are the ${SHOWN_MAX} largest of ${count} findings. Choose a meter or a shorter range to see the others.`,
        new Set(items.map(({ floor }) => floor)).size > 1 && "A meter and its sub-meter may show the same waste.",
        unexamined.length > 0 && `${unexamined.length} of the meters were not examined. Choose one to see its findings.`,
        lacking.length > 0 && `Too little data from ${nodeNames(lacking)}. A meter needs two weeks of at least hourly readings first.`,
    ];
    return [
        rows.length > 0 ? el("table", { class: "bill" }, el("tbody", {}, ...rows)) : el("p", { class: "empty" }, "No waste was found."),
        el("p", { class: "footnote" }, notes.filter(Boolean).join(" ")),
    ];
}
