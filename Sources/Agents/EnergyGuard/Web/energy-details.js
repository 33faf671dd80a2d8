// A floor in detail: its power with what is usual, its consumption, its week, and its name.

import { byId, el, onThemeChange, setText } from "./dom.js";
import { qualityName } from "./energy-figures.js";
import { fixed, localTime, number } from "./format.js";
import { call, get, serverNow, session } from "./api.js";
import { PowerChart } from "./energy-chart.js";
import { lastDay } from "./energy-dates.js";
import { factorAt, scaled, thresholdsOf } from "./energy-rules.js";

/** Periods shown, by the name that the gateway knows them by. */
const periods = { hour: "hours", day: "days", week: "weeks", month: "months" };
const weekdays = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
/** Standard deviations on either side of the mean that count as usual in the chart. */
const USUAL_DEVIATIONS = 3;
/** Times that the chart can show, in hours up to the newest reading. */
const chartHours = { 1: "1 hour", 6: "6 hours", 24: "1 day", 168: "1 week" };
/** Readings in one answer, and answers for one chart. */
const READINGS_MAX = 1_000;
const PAGES_MAX = 5;
/** For how long a floor can be silenced here. */
const silenceHours = { 1: "1 hour", 4: "4 hours", 12: "12 hours", 72: "3 days" };

export const NO_HISTORY = "Earlier readings of this floor are not kept (energy.kept-floors).";

let chart = null;
/** Draws the chart of the open dialog again; null while none is open. */
let draw = null;
onThemeChange(() => draw?.());
/** The building's time zone, as the last answer names it. */
let zone = "UTC";

/** Opens the dialog for a floor, whose card has its name. */
export async function openDetails(Chart, floor, { name, isHidden, hasHistory, newestMs, importedUntil, scale }, thresholds, silences) {
    const dialog = byId("floor-details");
    const power = el("div", { class: "chart" });
    const span = select("Time shown", chartHours);
    span.value = "24";
    const legend = el("span", { class: "muted" });
    const notes = hasHistory ? [] : [el("p", { class: "muted" }, NO_HISTORY)];
    const use = el("section", { class: "consumption" }, el("h3", {}, "Consumption"));
    const week = el("section", {}, el("h3", {}, "Usual power through the week"));
    const close = el("button", { type: "button" }, "Close");
    close.addEventListener("click", () => dialog.close());
    dialog.replaceChildren(
        el("header", {}, el("h2", { id: "details-title" }, name ? `${name} (floor ${floor})` : `Floor ${floor}`), close),
        el("section", {}, el("h3", {}, "Power, with what is usual and the alerts"), el("div", { class: "line" }, span, legend), ...notes, power),
        use, week,
        ...(session.mayOperate ? [silenceForm(dialog, floor, silences), nameForm(dialog, floor, name, isHidden)] : []));
    dialog.onclose = () => {
        chart?.close();
        chart = draw = null;
    };
    dialog.showModal();
    const [baseline, alerts] = await Promise.all([
        get(`/floors/${floor}/baseline`).catch(() => null),
        get(`/notifications?limit=200&piano=${floor}`).catch(() => ({ items: [] })),
    ]);
    if (!dialog.open) return;
    // The baseline is learned in the meter's own scale.
    const factor = factorAt(scale, new Date(newestMs || serverNow()).toISOString());
    for (const { metrics: { kw } } of baseline?.buckets ?? []) {
        if (kw && factor !== 1) [kw.mean, kw.sd] = [kw.mean * factor, kw.sd * factor];
    }
    const showPower = async () => {
        const hours = span.value;
        const { items, note } = await readingsSince(floor, (newestMs || serverNow()) - Number(hours) * 3_600_000);
        if (!power.isConnected || !dialog.open || hours !== span.value) return;
        setText(legend, `Green is usual at that time of the week, triangles are alerts. ${note}`);
        draw = () => {
            chart?.close();
            chart = new PowerChart(Chart, power);
            chart.show(items.map((item) => scaled(item, scale)), thresholdsOf(floor, thresholds).kw, {
                usual: baseline ? usualPower(baseline) : null,
                alerts: alerts.items.filter(({ metric }) => metric === "kw"),
            });
        };
        draw();
    };
    if (Chart) {
        span.addEventListener("change", showPower);
        showPower();
    }
    week.append(baseline ? heatMap(baseline) : el("p", { class: "muted" }, "Nothing has been learned yet."));
    showConsumption(use, floor, name, "day", importedUntil ? lastDay({ to: importedUntil }) : "");
}

/** A drop-down list of `options`, which has each value's text. */
function select(label, options) {
    return el("select", { "aria-label": label }, ...Object.entries(options).map(([value, text]) => el("option", { value }, text)));
}

/** A floor's readings from a moment on, newest first, and a note for people when those are not all. */
async function readingsSince(floor, sinceMs) {
    const query = new URLSearchParams({ limit: READINGS_MAX, since: new Date(sinceMs).toISOString() });
    const items = [];
    try {
        for (let page = 0; page < PAGES_MAX; page += 1) {
            const found = (await get(`/floors/${floor}/readings?${query}`)).items;
            items.push(...found);
            if (found.length < READINGS_MAX) return { items, note: "" };
            query.set("until", new Date(Date.parse(found.at(-1).timestamp) - 1).toISOString());
        }
        return { items, note: `Only the newest ${number(items.length)} readings are shown.` };
    } catch (problem) {
        return { items, note: `Readings are missing: ${problem.title}.` };
    }
}

/** What is usual at a moment, from the means and deviations of its half hour of the week. */
function usualPower(baseline) {
    const buckets = new Map(baseline.buckets.map((bucket) => [bucket.weekday * 48 + bucket.slot, bucket.metrics.kw]));
    const zone = baseline.timezone.startsWith("UTC") ? "UTC" : baseline.timezone;
    const clock = new Intl.DateTimeFormat("en-GB", {
        timeZone: zone, weekday: "short", hour: "2-digit", minute: "2-digit", hourCycle: "h23",
    });
    return (ms) => {
        const parts = Object.fromEntries(clock.formatToParts(ms).map(({ type, value }) => [type, value]));
        const slot = Number(parts.hour) * 2 + (Number(parts.minute) >= 30 ? 1 : 0);
        const usual = buckets.get(weekdays.indexOf(parts.weekday) * 48 + slot);
        if (!usual || usual.count < 2) return {};
        // Only a floor that feeds power back goes below zero.
        const least = usual.mean < 0 ? -Infinity : 0;
        return { low: Math.max(least, usual.mean - USUAL_DEVIATIONS * usual.sd), high: usual.mean + USUAL_DEVIATIONS * usual.sd };
    };
}

function heatMap(baseline) {
    const means = new Map(baseline.buckets.map(({ weekday, slot, metrics }) => [weekday * 48 + slot, metrics.kw?.mean]));
    const most = Math.max(...[...means.values()].filter(Number.isFinite), 0.001);
    const map = el("div", { class: "heat", role: "img", "aria-label": "Usual power by weekday and half hour" });
    weekdays.forEach((day, weekday) => {
        map.append(el("span", {}, day));
        for (let slot = 0; slot < 48; slot += 1) {
            const mean = means.get(weekday * 48 + slot);
            const time = `${String(slot >> 1).padStart(2, "0")}:${slot % 2 ? "30" : "00"}`;
            const cell = el("i", { title: `${day} ${time}: ${Number.isFinite(mean) ? `${fixed(mean, 2)} kW` : "unknown"}` });
            if (Number.isFinite(mean)) {
                const share = Math.round(8 + 92 * Math.max(0, mean) / most);
                cell.style.background = `color-mix(in srgb, var(--accent) ${share}%, var(--surface))`;
            }
            map.append(cell);
        }
    });
    map.append(el("span"));
    for (let hour = 0; hour < 24; hour += 3) map.append(el("span", { class: "hour" }, `${hour}:00`));
    map.append(el("span", { class: "legend" }, `Faint is 0 kW, full colour ${fixed(most, 2)} kW, grey unknown. Times in ${baseline.timezone}.`));
    return map;
}

/** The last second of a day by the building's clocks. */
function endOfDay(day) {
    const clock = new Intl.DateTimeFormat("en-GB", {
        timeZone: zone, year: "numeric", month: "2-digit", day: "2-digit", hour: "2-digit", minute: "2-digit", second: "2-digit",
        hourCycle: "h23",
    });
    const inUTC = Date.parse(`${day}T23:59:59Z`);
    const shown = Object.fromEntries(clock.formatToParts(inUTC).map(({ type, value }) => [type, Number(value)]));
    const offset = Date.UTC(shown.year, shown.month - 1, shown.day, shown.hour, shown.minute, shown.second) - inUTC;
    return new Date(inUTC - offset).toISOString();
}

async function showConsumption(place, floor, name, by, until = "") {
    const path = `/floors/${floor}/consumption?by=${by}${until ? `&to=${endOfDay(until)}` : ""}`;
    const choice = select("Summed up by", periods);
    choice.value = by;
    const end = el("input", { type: "date", value: until, "aria-label": "Up to this day" });
    for (const field of [choice, end]) {
        field.addEventListener("change", () => showConsumption(place, floor, name, choice.value, end.value));
    }
    const csv = el("button", { type: "button", class: "link" }, "Save as CSV");
    const summary = el("span", { class: "muted" }, "Loading…");
    const bars = el("div", { class: "bars" });
    const ends = el("p", { class: "ends" });
    const numbers = el("tbody");
    const table = el(
        "details", {}, el("summary", {}, "Numbers"),
        el("div", { class: "numbers" }, el("table", {}, numbers)));
    const title = el("h3", {}, "Consumption");
    place.replaceChildren(title, el("div", { class: "line" }, choice, el("label", {}, "up to ", end), summary, csv), bars, ends, table);
    try {
        const { items: all, time_zone: timeZone } = await get(path);
        zone = timeZone.startsWith("UTC") ? "UTC" : timeZone;
        setText(title, `Consumption (times in ${zone})`);
        // Nothing was known before the floor's first reading.
        const items = all.slice(Math.max(0, Math.min(all.length - 1, all.findIndex(({ kwh }) => typeof kwh === "number"))));
        csv.addEventListener("click", () => saveTable(floor, name, by, items));
        const most = Math.max(...items.map(({ kwh }) => kwh ?? 0), 0.001);
        bars.replaceChildren(...items.map(({ from, kwh, complete, quality }) => {
            const known = typeof kwh === "number";
            const text = known ? `${number(kwh, 2)} kWh${complete ? "" : `, ${qualityName({ quality })}`}` : "unknown";
            const bar = el("div", {
                class: known ? (complete ? "" : "partial") : "unknown", title: `${periodName(from, by)}: ${text}`,
            });
            if (known) bar.style.height = `${Math.max(1, 100 * kwh / most)}%`;
            return bar;
        }));
        ends.replaceChildren(
            el("span", {}, periodName(items[0].from, by)), el("span", {}, items.some(({ kwh }) => typeof kwh === "number") ? `highest ${number(most, most < 10 ? 2 : 1)} kWh` : "nothing known"),
            el("span", {}, periodName(items.at(-1).from, by)));
        numbers.replaceChildren(...items.toReversed().map(({ from, kwh, complete, quality }) => el(
            "tr", {}, el("td", {}, periodName(from, by)),
            el("td", { class: "n" }, typeof kwh === "number" ? `${fixed(kwh, 2)} kWh` : "unknown"),
            el("td", { class: "muted" }, complete || typeof kwh !== "number" ? "" : qualityName({ quality })))));
        const [now, before] = items.toReversed();
        const shown = (item) => (
            typeof item?.kwh === "number" ? `${number(item.kwh, 1)} kWh${item.complete ? "" : ` (${qualityName(item)})`}` : "unknown");
        if (until) {
            setText(summary, `The last ${by} ${shown(now)}, the one before ${shown(before)}`);
            return;
        }
        const whole = `This ${by} so far ${shown({ ...now, complete: true })}, the one before ${shown(before)}`;
        setText(summary, whole);
        if (by === "hour" || typeof before?.kwh !== "number") return;
        const then = await usedUntil(floor, before, serverNow() - Date.parse(now.from));
        setText(summary, `${whole}, of which ${then === null ? "unknown" : `${number(then, 1)} kWh`} by the same time`);
    } catch (problem) {
        setText(summary, problem.title ?? "Not available.");
    }
}

/** What a floor used in the first part of a period, `ms` long; null when nothing is known of it. */
async function usedUntil(floor, period, ms) {
    const end = Math.min(Date.parse(period.from) + ms, Date.parse(period.to));
    const query = new URLSearchParams({ by: "hour", from: period.from, to: new Date(end).toISOString() });
    const { items } = await get(`/floors/${floor}/consumption?${query}`);
    const known = items.filter(({ kwh }) => typeof kwh === "number");
    if (known.length === 0) return null;
    // Of the hour in which the time lies, its share.
    return known.reduce((sum, { from, to, kwh }) => {
        const [first, last] = [Date.parse(from), Date.parse(to)];
        return sum + kwh * Math.min(1, (end - first) / (last - first));
    }, 0);
}

/** A period's name by the building's clocks, which its beginning is written in: `2026-11`, `2026-11-03`, `2026-11-03 14:00`. */
function periodName(from, by) {
    if (by === "month") return from.slice(0, 7);
    return by === "hour" ? `${from.slice(0, 10)} ${from.slice(11, 16)}` : from.slice(0, 10);
}

function saveTable(floor, name, by, items) {
    // Spreadsheets would run a name that begins like a formula.
    const quoted = `"${(name ?? "").replace(/^[=+\-@\t\r]/, "'$&").replaceAll('"', '""')}"`;
    const lines = ["floor,name,period,from,to,kwh,complete,quality", ...items.map(({ from, to, kwh, complete, quality }) => (
        [floor, quoted, periodName(from, by), from, to, kwh ?? "", complete, quality].join(",")))];
    const link = el("a", {
        href: URL.createObjectURL(new Blob([`${lines.join("\n")}\n`], { type: "text/csv" })), download: `floor-${floor}-${by}.csv`,
    });
    link.click();
    URL.revokeObjectURL(link.href);
}

/** Leaves people alone with a floor, for maintenance. */
function silenceForm(dialog, floor, silences) {
    const hours = select("For how long", silenceHours);
    const form = el("form", {}, "No notifications of this floor for ", hours, el("button", { type: "submit" }, "Silence floor"));
    form.addEventListener("submit", (event) => {
        event.preventDefault();
        silences.add(floor, null, Number(hours.value) * 3_600_000);
        dialog.close();
    });
    return el("section", {}, form);
}

/** Names, hides and removes a floor. */
function nameForm(dialog, floor, name, isHidden) {
    const field = el("input", { value: name ?? "", maxlength: "60", "aria-label": "Name" });
    const message = el("span", { role: "status" });
    const hide = el("button", { type: "button" }, isHidden ? "Show floor again" : "Hide floor");
    const remove = el("button", { type: "button" }, "Remove floor…");
    const form = el("form", {}, el("label", {}, "Name ", field), el("button", { type: "submit", class: "primary" }, "Save"), hide, remove, message);
    const change = async (work) => {
        try {
            await work();
            dialog.close();
        } catch (problem) {
            setText(message, [problem.title, problem.detail].filter(Boolean).join(". "));
        }
    };
    form.addEventListener("submit", (event) => {
        event.preventDefault();
        change(() => call("PUT", `/floors/${floor}`, { body: { name: field.value.trim() || null } }));
    });
    hide.addEventListener("click", () => change(() => call("PUT", `/floors/${floor}`, { body: { hidden: !isHidden } })));
    remove.addEventListener("click", () => {
        const text = `Remove floor ${floor} with all its readings and its consumption, for ever? To keep them, hide it. `
            + "Its own thresholds and its silences stay. It is listed again, empty, if its meter still reports.";
        if (window.confirm(text)) change(() => call("DELETE", `/floors/${floor}`));
    });
    return el("section", {}, form);
}
