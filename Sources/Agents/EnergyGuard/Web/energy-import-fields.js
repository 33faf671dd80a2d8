// The fields of the import's form, by the names of the command's flags.

/** The options that are worked out from the file unless they are given: name, label and an example. */
export const OPTIONS = [
    ["time", "Time column", "Date+Time"],
    ["energy", "Register column", "Total:Wh"],
    ["usage", "Energy per interval", "Usage:kWh"],
    ["mean-power", "Mean power per interval", "Demand:kW"],
    ["power", "Power column", "P:W"],
    ["export", "Export column", ""],
    ["current", "Current column", ""],
    ["voltage", "Voltage column", ""],
    ["nominal-voltage", "Nominal voltage", "230"],
    ["floor-column", "Floor column", ""],
    ["unit", "Unit", "kWh"],
    ["every", "Interval length", "15m"],
    ["stamps", "Times mark the", "start or end"],
    ["decimal", "Decimal mark", "point or comma"],
    ["same-time", "Rows of one time", "add or skip"],
    ["select", "Only the rows of", ""],
    ["sheet", "Sheet", ""],
    ["member", "File in the archive", ""],
];

/** The options that are on or off, with a name for messages and a label. */
export const SWITCHES = {
    override: ["Replace the consumption", " that the floor has for this time, also that of live readings"],
    "net-phases": ["Offset import against export", ", for a meter that counts each phase apart"],
    "day-first": ["Day first", ": 04/12/2026 is in December"],
    "month-first": ["Month first", ": 04/12/2026 is in April"],
};

export const LABELS = {
    floor: "Floor",
    "time-zone": "Time zone of the file",
    encoding: "Encoding",
    ...Object.fromEntries(OPTIONS),
    ...Object.fromEntries(Object.entries(SWITCHES).map(([name, [label]]) => [name, label])),
};

/** Names the form's fields where a message of the gateway names flags. What it quotes from the file stays. */
export function inFieldWords(message) {
    const flags = /"[^"]*"|(give |leave out )?--([a-z]+(?:-[a-z]+)*)( point| comma| none| \(override=true\))?/g;
    return message.replace(flags, (whole, verb, name, value) => {
        if (!Object.hasOwn(LABELS, name ?? "")) return whole;
        const field = `“${LABELS[name]}”`;
        if (verb === "leave out ") return `clear ${field}`;
        if (!verb) return field;
        if (name in SWITCHES) return `tick ${field}`;
        return value ? `set ${field} to${value}` : `fill in ${field}`;
    });
}
