// Readings against thresholds: pure functions.

/** The measures of a reading: the name of its field, of its threshold, its unit and decimals. */
export const measures = {
    kw: { field: "sensore2_kw", label: "Power", unit: "kW", digits: 2 },
    amp: { field: "sensore3_corrente", label: "Current", unit: "A", digits: 1 },
    volt: { field: "sensore3_tensione", label: "Voltage", unit: "V", digits: 1 },
    kwh: { field: "sensore1_kwh", label: "Meter", unit: "kWh", digits: 2 },
    dkwh: { field: null, label: "Energy", heading: "kWh / reading", unit: "kWh", digits: 3 },
};

/** A chart ends at a longer time without readings (ms). */
const GAP_MAX_MS = 12 * 3_600_000;

/** The limits in the order of the form. The table has a column for each that is not optional. */
export const thresholdFields = [
    { name: "kw", label: "Power, at most", unit: "kW", measure: "kw", side: "over" },
    { name: "kw_min", label: "Power, at least", unit: "kW", measure: "kw", side: "under", isOptional: true },
    { name: "amp", label: "Current, at most", unit: "A", measure: "amp", side: "over" },
    { name: "amp_min", label: "Current, at least", unit: "A", measure: "amp", side: "under", isOptional: true },
    { name: "volt_min", label: "Voltage, at least", unit: "V", measure: "volt", side: "under" },
    { name: "volt_max", label: "Voltage, at most", unit: "V", measure: "volt", side: "over" },
    { name: "dkwh", label: "Energy between readings, at most", unit: "kWh", measure: "dkwh", side: "over" },
];

export const phaseNames = ["L1", "L2", "L3"];

/** The names of the measures in a reading's `phases`. */
const phaseFields = { kw: "kw", amp: "amps", volt: "volts" };

/** The thresholds in force on a floor: the default with the floor's own on top; empty while none are known. */
export function thresholdsOf(floor, thresholds) {
    return merged(thresholds?.default, thresholds?.per_floor?.[String(floor)]);
}

function merged(base = {}, own = {}) {
    const entries = Object.entries(own).map(([name, value]) => [name, typeof value === "object" ? merged(base[name], value) : value]);
    return { ...base, ...Object.fromEntries(entries) };
}

/** The transformer ratio of a floor of `GET /floors` at a time. It is 1 up to the end of its files, which may have true values. */
export function factorAt({ factors = [], imported }, timestamp) {
    const ms = Date.parse(timestamp);
    if (ms <= Date.parse(imported?.to)) return 1;
    return factors.findLast((step) => !step.valid_from || Date.parse(step.valid_from) <= ms)?.factor ?? 1;
}

/** A reading with its `factor` applied to power and current. Registers stay as the meter shows them. */
export function scaled(reading, floor) {
    const factor = reading ? factorAt(floor, reading.timestamp) : 1;
    if (factor === 1) return reading;
    const times = (values, names) => Object.fromEntries(Object.entries(values).map(([name, value]) => (
        [name, names.includes(name) && Number.isFinite(value) ? Math.round(value * factor * 1e6) / 1e6 : value])));
    const phases = reading.phases?.map((phase) => times(phase, [phaseFields.kw, phaseFields.amp]));
    return { ...times(reading, [measures.kw.field, measures.amp.field]), phases, factor };
}

/** The energy between a reading and the one before it, or NaN: the register went back, or further than the floor can have drawn. */
export function energyStep(reading, before) {
    if (!before || before[measures.kwh.field] < 0) return NaN;
    const step = (reading[measures.kwh.field] - before[measures.kwh.field]) * (reading.factor ?? 1);
    const mostKw = Math.max(300, ...[reading, before].map((one) => 10 * Math.abs(one[measures.kw.field] ?? 0)));
    return step >= 0 && step <= mostKw * Math.max(30_000, pause(reading, before)) / 3_600_000 ? step : NaN;
}

const pause = (reading, before) => Date.parse(reading.timestamp) - Date.parse(before?.timestamp);

/** The energy limit between two readings, as the detector has it: it grows over more than a minute, and with missing readings. */
function energyLimit(elapsed, usual, limits) {
    const byReadings = Math.min(limits.dkwh * Math.round(elapsed / usual), limits.kw * elapsed / 3_600_000);
    return Math.max(limits.dkwh * Math.max(1, elapsed / 60_000 || 1), byReadings || 0);
}

/**
 * Which measures of a reading are out of bounds: a list of `{measure, value, limit, side, phase}`, side "over" or "under". As in the
 * detector, the limits of current and voltage apply to each phase of a reading that has phases. Durations are left to the detector.
 */
export function breaches(reading, before, limits, usual) {
    return thresholdFields.flatMap(({ name, measure, side }) => {
        const isPerConductor = measure === "amp" || measure === "volt";
        const phases = (reading.phases ?? []).map((values, index) => ({
            phase: phaseNames[index],
            value: values[phaseFields[measure]],
            limit: limits.phases?.[phaseNames[index]]?.[name] ?? (isPerConductor ? limits[name] : NaN),
        })).filter(({ value }) => Number.isFinite(value));
        const total = measure === "dkwh"
            ? { value: energyStep(reading, before), limit: energyLimit(pause(reading, before), usual, limits) }
            : { value: reading[measures[measure].field], limit: limits[name] };
        const beyond = (isPerConductor && phases.length > 0 ? phases : [total, ...phases])
            .map((one) => (measure === "amp" ? { ...one, value: Math.abs(one.value ?? NaN) } : one))
            .filter(({ value, limit }) => Number.isFinite(value) && (side === "over" ? value > limit : value < limit))
            .sort((a, b) => Math.abs(b.value - b.limit) - Math.abs(a.value - a.limit));
        return beyond.slice(0, 1).map((worst) => ({ measure, side, ...worst }));
    });
}

/** The usual time between readings in ms (the median), or NaN for fewer than two. Newest first. */
export function usualPause(readings) {
    const pauses = readings.slice(0, 12).map((reading, index, list) => pause(reading, list[index + 1]));
    const known = pauses.filter((ms) => ms > 0).sort((a, b) => a - b);
    return known.length === 0 ? NaN : known[Math.floor(known.length / 2)];
}

/** The newest readings, newest first, up to a time without any: somebody may have brought in those of other years. */
export function withoutPast(readings) {
    const longest = Math.max(GAP_MAX_MS, 20 * (usualPause(readings) || 0));
    const end = readings.findIndex((reading, index) => (
        index > 0 && Date.parse(readings[index - 1].timestamp) - Date.parse(reading.timestamp) > longest));
    return end < 0 ? readings : readings.slice(0, end);
}

/** Joins newly read readings to known ones: newest first, each time once, at most `max`. Null when there is a gap. */
export function joinReadings(known, fresh, max) {
    if (known.length > 0 && fresh.length > 0 && fresh.at(-1).timestamp > known[0].timestamp) return null;
    const byTime = new Map();
    for (const reading of [...known, ...fresh]) byTime.set(reading.timestamp, reading);
    const newestFirst = (a, b) => (a.timestamp < b.timestamp ? 1 : a.timestamp > b.timestamp ? -1 : 0);
    return [...byTime.values()].sort(newestFirst).slice(0, max);
}

const alertTypes = {
    kw_over: { text: "Power over the threshold", unit: "kW" },
    kw_under: { text: "Power under the threshold", unit: "kW" },
    amp_under: { text: "Current under the threshold", unit: "A" },
    amp_over: { text: "Current over the threshold", unit: "A" },
    volt_over: { text: "Voltage over the threshold", unit: "V" },
    volt_under: { text: "Voltage under the threshold", unit: "V" },
    dkwh_over: { text: "Energy since the last reading over the threshold", unit: "kWh" },
    pattern_outlier_kw: { text: "Unusual power", unit: "kW" },
    pattern_outlier_amp: { text: "Unusual current", unit: "A" },
    pattern_outlier_volt: { text: "Unusual voltage", unit: "V" },
    pattern_outlier_dkwh: { text: "Unusual energy", unit: "kWh" },
    no_data: { text: "No data", unit: "s" },
    waste: { text: "Wasted energy", unit: "kW" },
    idle_day: { text: "Idle on a working day", unit: "kW" },
};

/** An alert's type in words, with its unit; a type not known here keeps its name. */
export function alertType(type) {
    return alertTypes[type] ?? { text: String(type ?? "alert").replaceAll("_", " "), unit: "" };
}
