// The figures and tables of a report that `loadReport` returns, for the screen and for paper.

import { el } from "./dom.js";
import { fixed, nothing, number } from "./format.js";
import { call } from "./api.js";
import { clockOf, dateName, dateOf, lastDay, rangeName, timeName } from "./energy-dates.js";

/** A report on years of many meters takes longer than other requests (ms). */
const REPORT_TIMEOUT_MS = 120_000;
/** The most meters that a note names. */
const NAMED_MAX = 5;
const UNKNOWN = "unknown";

/** Requests a path under `/building`, without the parameters that are null. */
export async function getBuilding(path, parameters = {}) {
    return (await call("GET", buildingAddress(path, parameters), { timeoutMs: REPORT_TIMEOUT_MS })).body;
}

export function buildingAddress(path, parameters) {
    return `/building${path}?${new URLSearchParams(Object.entries(parameters).filter(([, value]) => (value ?? null) !== null))}`;
}

export function nodeName({ name, floor }) {
    return name ?? (floor === undefined ? "Building" : `Floor ${floor}`);
}

/** The names of the first few nodes, and the number of the others. */
export function nodeNames(nodes) {
    return nodes.slice(0, NAMED_MAX).map(nodeName).join(", ") +
        (nodes.length > NAMED_MAX ? ` and ${number(nodes.length - NAMED_MAX)} more` : "");
}

/** What a meter draws is its consumption, unless it also exports: then some consumption is covered by generation. */
export function drawnName(node) {
    return node.exported_kwh === undefined ? "Consumption" : "Imported";
}

/** A quantity with about four significant digits. */
export function amount(value, unit = "") {
    if (typeof value !== "number") return UNKNOWN;
    const size = Math.abs(value);
    return `${fixed(value, size >= 1_000 || size === 0 ? 0 : size >= 100 ? 1 : 2)} ${unit}`.trim();
}

export function money(value, currency, options = {}) {
    return typeof value === "number" ? value.toLocaleString(undefined, { style: "currency", currency, ...options }) : UNKNOWN;
}

/** A large number with a small unit, or the word for a missing one. */
export function headline(value, unit) {
    if (typeof value !== "number") return el("p", { class: "value unknown" }, UNKNOWN);
    return el("p", { class: "value" }, amount(value), el("small", {}, ` ${unit}`));
}

function percent(share, options = {}) {
    return share.toLocaleString(undefined, { style: "percent", maximumFractionDigits: 0, ...options });
}

/** The change against the previous period; null if the two cannot be compared. */
export function changeChip(report, { change }) {
    if (change === null) return null;
    const { previous, ongoing } = report;
    const title = `Compared with ${rangeName(previous)}${ongoing ? `, up to ${timeName(previous.compared_until)}` : ""}`;
    const tone = change <= -0.005 ? "good" : change >= 0.005 ? "warn" : "";
    return el("span", { class: `chip ${tone}`, title }, percent(change, { signDisplay: "exceptZero" }));
}

const hasData = (figures) => figures.kwh !== null || figures.exported_kwh !== undefined;

const qualityNotes = {
    missing: "some of the time has no data",
    estimated: "some of the energy is estimated",
    disputed: "a meter's register contradicts other evidence",
};
const qualityNote = ({ quality }) => qualityNotes[quality] ?? qualityNotes.missing;

/** The word for a total that is not complete. */
export function qualityName({ quality }) {
    return quality === "estimated" || quality === "disputed" ? quality : "incomplete";
}

export function incompleteChip(figures) {
    return hasData(figures) && !figures.complete ? el("span", { class: "chip", title: qualityNote(figures) }, qualityName(figures)) : null;
}

/**
 * The energy that a change compares with the previous period; null if the node's total shows the same change. They differ
 * early in a range, because the change leaves out the last hour, which a meter may not have reported yet.
 */
function comparedKwh({ kwh, change, compared }) {
    if (typeof change !== "number" || !(compared?.kwh > 0)) return null;
    return Math.round(100 * (kwh / compared.kwh - 1)) === Math.round(100 * change) ? null : compared.kwh * (1 + change);
}

/** The key figures of a report's first node, each with that of the previous period. */
export function keyFigures(report) {
    const [node] = report.nodes;
    const { previous, peak, cost } = node;
    const figure = (title, value, ...notes) =>
        el("div", { class: "figure" }, el("h3", {}, title), value, ...notes.map((note) => el("p", { class: "muted" }, note)));
    const period = report.previous.from === report.preceding.from ? "Previous period" : "Period last year";
    const before = (text, isComplete = true) =>
        `${report.ongoing ? `Whole ${period.toLowerCase()}` : period}: ${text}${isComplete || text === UNKNOWN ? "" : " (incomplete)"}`;
    const drawn = headline(node.kwh, "kWh");
    const change = changeChip(report, node);
    if (report.ongoing) change?.append(" so far");
    drawn.append(" ", change ?? incompleteChip(node) ?? "");
    const { compared } = node;
    const drawnBefore = report.ongoing && change && compared
        ? `${period} so far: ${amount(compared.kwh, "kWh")}` +
            (comparedKwh(node) === null
                ? ""
                : `, against ${amount(comparedKwh(node), "kWh")} until ${clockOf(report.previous.compared_until)}`)
        : before(amount(previous.kwh, "kWh"), previous.complete);
    const price = el("p", { class: `value ${cost ? "" : "unknown"}` }, report.currency ? money(cost?.total, report.currency) : "no tariff");
    if (cost && !cost.complete) price.append(" ", el("span", { class: "chip" }, "incomplete"));
    const highest = headline(peak?.kw, "kW");
    if (peak && !peak.complete) {
        highest.prepend(el("small", { title: "Readings are missing, or more than a quarter of an hour apart" }, "at least "));
    }
    return [
        figure(drawnName(node), drawn, drawnBefore),
        node.exported_kwh === undefined
            ? figure("Exported", el("p", { class: "value unknown" }, "not measured"))
            : figure("Exported", headline(node.exported_kwh, "kWh"), before(amount(previous.exported_kwh, "kWh"), previous.complete)),
        figure("Base load", headline(node.base_load_kw, "kW"), before(amount(previous.base_load_kw, "kW"))),
        figure("Highest quarter hour", highest, ...(peak ? [timeName(peak.at)] : [])),
        figure("Cost", price, ...(report.currency ? [before(money(previous.cost?.total, report.currency), previous.cost?.complete)] : [])),
        ...solarFigures(report, before),
    ];
}

/** What became of the generated energy. `before(text, isComplete)` describes a figure of the previous period. */
function solarFigures({ nodes, currency }, before) {
    const [{ solar, previous, cost }] = nodes;
    if (!solar || nodes.length === 1) return [];
    const figure = (title, value, note) =>
        el("div", { class: "figure solar" }, el("h3", {}, title), value, el("p", { class: "muted" }, note));
    const energy = (title, name) =>
        figure(title, headline(solar[name], "kWh"), before(amount(previous.solar[name], "kWh"), previous.solar.complete));
    const text = (value) => el("p", { class: `value ${value === UNKNOWN ? "unknown" : ""}` }, value);
    const share = (kwh) => (kwh > 0 ? percent(solar.self_consumed_kwh / kwh) : UNKNOWN);
    const generated = energy(solar.complete ? "Generated" : "Generated (incomplete)", "generated_kwh");
    if (solar.self_consumed_kwh === null) {
        return [
            generated,
            figure("Self-consumed", text(UNKNOWN), "This needs the export of a main meter, and a meter on every generator."),
        ];
    }
    const credit = cost?.lines.filter(({ kind }) => kind === "export").reduce((sum, line) => sum - line.amount, 0);
    return [
        generated,
        energy("Self-consumed", "self_consumed_kwh"),
        energy("Real consumption", "consumption_kwh"),
        figure("Covered by solar", text(share(solar.consumption_kwh)), `${share(solar.generated_kwh)} of the generation was used here`),
        figure(
            "Solar saving",
            text(money(solar.saving, currency)),
            currency ? `And ${money(credit, currency)} for export` : "There is no tariff.",
        ),
    ];
}

/** Sentences about what a report does not know. */
export function gapNotes(report) {
    const [node] = report.nodes;
    const silent = report.nodes.filter((one) => one.floor !== undefined && !hasData(one));
    const names = nodeNames(silent);
    const rests = report.nodes.filter(({ rest, missing }) => typeof rest?.kwh === "number" && missing.length > 0);
    const exceeded = report.nodes.find(({ rest, kwh }) => rest?.complete && rest.kwh < -0.02 * kwh);
    if (!report.nodes.some(hasData)) return ["There is no data in this range."];
    return [
        silent.length > 0 &&
        `No data in this range from ${names}.${rests.length > 0 ? " Any energy used there is part of the unmetered rest." : ""}`,
        hasData(node) && !node.complete && `The totals are incomplete: ${qualityNote(node)}.`,
        exceeded &&
        `The meters under ${nodeName(exceeded)} show more than it does. Either the tree is wrong, or some generation has no meter.`,
    ].filter(Boolean);
}

/** A cell with a number, marked if the number is incomplete. */
function cell(text, isComplete = true, className = "") {
    const mark = isComplete || text === UNKNOWN ? null : el("abbr", { title: "incomplete" }, "*");
    return el("td", { class: `n ${className} ${text === UNKNOWN ? "muted" : ""}` }, text, mark);
}

/** A row's energy. A phone has no room for the column of exports, so the cell repeats it there. */
function energyCell({ kwh, exported_kwh: exported, complete }) {
    const node = cell(amount(kwh), complete);
    if (exported > 0) node.append(el("small", { class: "narrow" }, `${amount(exported)} out`));
    return node;
}

/** The figure of the previous period that a row's change compares. */
function previousCell(row) {
    if (!row.compared) return cell(nothing, true, "muted wide");
    const node = cell(amount(row.compared.kwh), row.compared.complete, "wide");
    if (comparedKwh(row) !== null) node.append(el("small", { class: "compared" }, `against ${amount(comparedKwh(row))}`));
    return node;
}

/** The nodes of a report, each meter's unmetered rest after the last node under it. */
function withRests(nodes) {
    const rows = [];
    const open = [];
    const close = (depth) => {
        while (open.length > 0 && open.at(-1).depth > depth) rows.push(open.pop());
    };
    for (const node of nodes) {
        close(node.depth);
        rows.push(node);
        if (node.rest) {
            open.push({
                ...node.rest,
                isRest: true,
                depth: node.depth + 1,
                compared: node.compared && (node.compared.rest ?? { kwh: null }),
            });
        }
    }
    close(0);
    return rows;
}

/** All meters side by side. `title(node)` returns the content of a node's first cell. */
export function meterTable(report, title) {
    const rows = withRests(report.nodes);
    const most = rows.reduce((best, row) => Math.max(best, row.kwh ?? 0, row.exported_kwh ?? 0), 0) || 1;
    const exports = rows.some((row) => row.exported_kwh !== undefined);
    const bar = (kwh, className) => (kwh > 0 ? el("i", { class: className, style: `width: ${100 * kwh / most}%` }) : null);
    const heading = (text, className = "") => el("th", { scope: "col", class: `n ${className}` }, text);
    const blank = (className) => cell(nothing, true, `muted ${className}`);
    const head = el(
        "tr",
        {},
        el("th", { scope: "col" }, "Meter"),
        el("td", { class: "share" }),
        heading("kWh"),
        exports ? heading("Exported", "medium") : null,
        heading("Previous", "wide"),
        heading("Change"),
        heading("Base kW", "wide"),
        heading("Peak kW", "medium"),
        report.currency ? heading("Cost") : null,
    );
    const body = rows.map((row) =>
        el(
            "tr",
            { class: row.isRest ? "rest" : row.depth === 0 ? "total" : null },
            el("th", { scope: "row", style: `--depth: ${row.depth}` }, row.isRest ? "Unmetered rest" : title(row)),
            el("td", { class: "share" }, bar(row.kwh, "drawn"), bar(row.exported_kwh, "exported")),
            energyCell(row),
            !exports ? null : row.exported_kwh === undefined ? blank("medium") : cell(amount(row.exported_kwh), row.complete, "medium"),
            previousCell(row),
            el("td", { class: "n muted" }, (!row.isRest && changeChip(report, row)) || nothing),
            row.isRest ? blank("wide") : cell(amount(row.base_load_kw), true, "wide"),
            row.isRest ? blank("medium") : cell(amount(row.peak?.kw), row.peak?.complete, "medium"),
            !report.currency ? null : row.isRest ? blank("") : cell(money(row.cost?.total, report.currency), row.cost?.complete),
        )
    );
    const table = el("table", { class: "meters" }, el("thead", {}, head), el("tbody", {}, ...body));
    const notes = [
        rows.length > 1 && "A meter includes the meters under it.",
        report.ongoing && report.nodes[0].compared &&
        `The previous period counts up to ${timeName(report.previous.compared_until)}. The change compares the same part of both periods.`,
        report.currency && rows.length > 1 &&
        "Only the whole building has standing and demand charges, and a sub-meter earns no export credit.",
        table.querySelector("abbr") && "* Readings are missing, in doubt or too far apart.",
    ];
    return [el("div", { class: "table" }, table), el("p", { class: "footnote" }, notes.filter(Boolean).join(" "))];
}

/** The title and the unit of a line of the bill. */
function describeLine(line, hasBands) {
    return {
        energy: () => [line.band ?? (hasBands ? "Other times" : "Energy"), "kWh"],
        market: () => ["Market price", "kWh"],
        levy: () => [line.name, "kWh"],
        tax: () => [line.name, ""],
        unpriced: () => ["Without a known price", "kWh"],
        export: () => ["Export credit", "kWh"],
        standing_per_day: () => ["Standing charge", "days"],
        standing_per_month: () => ["Standing charge", "months"],
        demand: () => [`Demand, ${dateName(line.at, "shortDate")} ${clockOf(line.at)}`, "kW"],
    }[line.kind]();
}

/** The cost of a report's first node, line by line. */
export function costTable({ nodes: [{ cost }], currency }) {
    if (!cost) return el("p", { class: "empty" }, "The cost is unknown, because there is no data in this range.");
    const hasBands = cost.lines.some(({ band }) => band);
    const rows = cost.lines.map((line) => {
        const [title, unit] = describeLine(line, hasBands);
        const share = line.share < 1 ? ` × ${percent(line.share, { maximumFractionDigits: 1 })} of the month` : "";
        const rate = money(line.price, currency, { maximumFractionDigits: 5 });
        const product = line.kind === "tax"
            ? `${percent(line.price, { maximumFractionDigits: 3 })} of ${money(line.quantity, currency)}`
            : amount(line.quantity, unit) + (line.kind === "unpriced" ? "" : ` × ${rate}${share}`);
        return el(
            "tr",
            {},
            el("th", { scope: "row" }, title, el("small", {}, product + (line.from ? ` · ${rangeName(line)}` : ""))),
            cell(line.kind === "unpriced" ? UNKNOWN : money(line.amount, currency)),
        );
    });
    const total = el(
        "tr",
        { class: "total" },
        el("th", { scope: "row" }, cost.complete ? "Total" : "Total of what is known"),
        cell(money(cost.total, currency)),
    );
    return el("table", { class: "bill" }, el("tbody", {}, ...rows, total));
}

/** The first and the last day on which any of some nodes of `GET /building` has data; null if none has. */
export function daysWithData(nodes) {
    const ranges = nodes.map(({ data }) => data).filter(Boolean);
    if (ranges.length === 0) return null;
    const first = ranges.map(({ from }) => dateOf(from)).sort()[0];
    return { first, last: [first, ...ranges.map(lastDay)].sort().at(-1) };
}
