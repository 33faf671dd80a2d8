// The meters that MQTT agents have heard, and the floors that they report for.

import { el, setText } from "./dom.js";
import { age, duration, number } from "./format.js";
import { call, get, serverNow, session } from "./api.js";

const REFRESH_MS = 5_000;
/** Rows shown at once. The search finds the others. */
const ROWS_MAX = 50;
/** A reading this far from the time of its arrival points to a wrong clock or time zone. */
const CLOCK_TOLERANCE_MS = 600_000;

const MEASURES = [["kw", "kW", 3], ["kwh", "kWh", 2], ["exported_kwh", "kWh exported", 2], ["volts", "V", 1], ["amps", "A", 2]];

/** The values to which a script's fields can be mapped, with their units. The first unit is the default. */
const TARGETS = [
    ["kwh", "Energy register", ["kWh", "Wh"]],
    ["exported_kwh", "Export register", ["kWh", "Wh"]],
    ["kw", "Power", ["W", "kW"]],
    ["amps", "Current", ["A", "mA"]],
    ["volts", "Voltage", ["V"]],
];

/** A choice among a script's fields for each value of a meter. */
function mappingFields({ fields = {}, mapping = {} }) {
    return TARGETS.map(([name, label, units]) => {
        const options = new Map([
            ["", "none"],
            ...Object.entries(fields).flatMap(([path, value]) => (
                units.map((unit, index) => [index === 0 ? path : `${path}:${unit}`, `${path}: ${value} ${unit}`])
            )),
        ]);
        if (mapping[name] && !options.has(mapping[name])) options.set(mapping[name], mapping[name]);
        return el(
            "label",
            { class: "field" },
            label,
            el(
                "select",
                { name },
                ...[...options].map(([value, text]) => el("option", { value, selected: value === mapping[name] }, text)),
            ),
        );
    });
}

function problemOf({ problem, values, last_seen: lastSeen }) {
    if (problem) return `Last message: ${problem}.`;
    const lagMs = values ? Date.parse(lastSeen) - Date.parse(values.timestamp) : 0;
    return lagMs > CLOCK_TOLERANCE_MS
        ? `Its last reading was ${duration(lagMs)} old on arrival. If that lasts, check the device's clock and time zone.`
        : "";
}

/** One device. It is updated in place, so that a refresh keeps what is being typed. */
class DeviceRow {
    #floor = null;
    #path;
    #onChange;
    #state = el("span");
    #values = el("p", { class: "muted numeric" });
    #problem = el("p", { class: "form-error" });
    #error = el("p", { class: "form-error", role: "alert" });
    #input;
    #unassign = el("button", { type: "button", class: "link" }, "Unassign");
    #remove = el("button", { type: "button", class: "link" }, "Remove");
    #form;
    #mappingForm = el("form");
    #mapping = el("details", {}, el("summary", {}, "Map the script's fields"), this.#mappingForm);

    constructor(id, onChange) {
        this.#path = `/devices/${encodeURIComponent(id)}`;
        this.#onChange = onChange;
        this.#input = el("input", {
            type: "number",
            min: 0,
            max: 1_000_000,
            required: true,
            placeholder: "Floor",
            "aria-label": `Floor of ${id}`,
        });
        this.#form = el("form", {}, this.#input, el("button", { type: "submit" }, "Assign"), this.#unassign, this.#remove);
        this.#form.addEventListener("submit", (event) => {
            event.preventDefault();
            this.#send("PUT", { floor: this.#input.valueAsNumber });
        });
        this.#unassign.addEventListener("click", () => this.#send("PUT", { floor: null }));
        this.#remove.addEventListener("click", () => this.#send("DELETE"));
        this.#mappingForm.addEventListener("submit", (event) => {
            event.preventDefault();
            this.#mapping.open = false;
            this.#send("PUT", {
                floor: this.#floor,
                mapping: Object.fromEntries([...new FormData(this.#mappingForm)].filter(([, path]) => path)),
            });
        });
        this.element = el(
            "li",
            { data: { device: id } },
            el("div", {}, el("p", {}, el("strong", {}, id), " ", this.#state), this.#values, this.#problem),
            this.#form,
            this.#mapping,
            this.#error,
        );
    }

    show(device) {
        const isAssigned = device.floor !== null;
        if (device.floor !== this.#floor) this.#input.value = device.floor ?? "";
        this.#floor = device.floor;
        this.#state.className = isAssigned ? "chip good" : "chip warn";
        setText(this.#state, isAssigned ? `floor ${device.floor}` : "not assigned");
        const values = MEASURES.filter(([name]) => device.values?.[name] !== undefined)
            .map(([name, unit, digits]) => `${number(device.values[name], digits)} ${unit}`);
        const heard = device.last_seen ? `heard ${age(serverNow() - Date.parse(device.last_seen))} ago` : "not heard yet";
        setText(this.#values, [...values, heard].join(" · "));
        setText(this.#problem, problemOf(device));
        this.#form.hidden = !session.mayOperate;
        this.#mapping.hidden = !session.mayOperate || !(device.fields ?? device.mapping);
        if (!this.#mapping.open && !this.#mapping.hidden) {
            this.#mappingForm.replaceChildren(...mappingFields(device), el("button", { type: "submit" }, "Save the mapping"));
        }
        this.#unassign.hidden = !isAssigned;
        this.#remove.hidden = isAssigned;
    }

    async #send(method, body) {
        try {
            await call(method, this.#path, { body });
            setText(this.#error, "");
            await this.#onChange();
        } catch (problem) {
            setText(this.#error, problem.message);
        }
    }
}

function brokerLines(brokers) {
    if (brokers.length === 0) {
        const command = el("code", {}, "stormo agent mqtt --mqtt-broker mqtt://HOST");
        return [el("p", { class: "muted" }, "No MQTT agent is running. Start one with ", command, ".")];
    }
    return brokers.map(({ url, connected, problem }) => {
        const chip = el("span", { class: connected ? "chip good" : "chip bad" }, connected ? "connected" : "not connected");
        return el("p", {}, chip, ` ${url}`, problem ? `: ${problem}` : null);
    });
}

/** Fills an element with the list of devices, and keeps it current while it is visible. */
export function mount(element) {
    const brokers = el("div");
    const search = el("input", { type: "search", placeholder: "Find a device", "aria-label": "Find a device", hidden: true });
    const list = el("ul");
    const note = el("p", { class: "muted" });
    const error = el("p", { class: "form-error", role: "alert" });
    document.head.append(el("link", { rel: "stylesheet", href: new URL("energy-devices.css", import.meta.url) }));
    element.append(el("div", { class: "devices" }, brokers, search, list, note, error));
    let devices = [];
    let rows = new Map();

    function draw() {
        const wanted = search.value.trim().toLowerCase();
        const found = devices.filter(({ id }) => id.toLowerCase().includes(wanted));
        const shown = found.slice(0, ROWS_MAX);
        rows = new Map(shown.map(({ id }) => [id, rows.get(id) ?? new DeviceRow(id, load)]));
        const elements = [...rows.values()].map((row) => row.element);
        for (const child of [...list.children]) if (!elements.includes(child)) child.remove();
        elements.forEach((row, index) => {
            if (list.children[index] !== row) list.insertBefore(row, list.children[index] ?? null);
        });
        for (const device of shown) rows.get(device.id).show(device);
        search.hidden = devices.length <= 10 && !wanted;
        const count = found.length > shown.length || wanted ? `${shown.length} of ${number(devices.length)} devices are shown. ` : "";
        setText(
            note,
            devices.length === 0
                ? "Tasmota, Shelly, Zigbee2MQTT and DSMR meters appear here with their first message."
                : `${count}A device's readings are stored once it has a floor.${
                    session.mayOperate ? "" : " Sign in as an operator to assign one."
                }`,
        );
    }

    async function load() {
        try {
            const response = await get("/devices");
            devices = response.items.sort((a, b) => (a.floor !== null) - (b.floor !== null));
            brokers.replaceChildren(...brokerLines(response.brokers));
            setText(error, "");
            draw();
        } catch (problem) {
            setText(error, problem.message);
        }
    }

    async function refresh() {
        if (!document.hidden && element.offsetParent !== null) await load();
        setTimeout(refresh, REFRESH_MS);
    }

    search.addEventListener("input", draw);
    session.addEventListener("change", load);
    load();
    setTimeout(refresh, REFRESH_MS);
}
