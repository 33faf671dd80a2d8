// The editor of the tariff: prices, charges and time bands.

import { el } from "./dom.js";
import { action, InputError, labelled, mountEditor } from "./energy-editor.js";

const prices = {
    price: "Price per kWh",
    export_price: "Credit per kWh exported",
    standing_per_day: "Standing charge per day",
    standing_per_month: "Standing charge per month",
    demand_price: "Charge per kW of monthly peak",
};
const weekdays = { mon: "Mon", tue: "Tue", wed: "Wed", thu: "Thu", fri: "Fri", sat: "Sat", sun: "Sun" };
const months = Object.fromEntries("Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ").map((name, index) => [index + 1, name]));
const clocks = Array.from({ length: 97 }, (_, quarter) => [quarter >> 2, quarter % 4 * 15].map((part) => String(part).padStart(2, "0")).join(":"));

export function mount(element) {
    const general = el("div", { class: "fields" });
    const bands = el("div", { class: "bands" });
    mountEditor(element, {
        path: "/admin/tariff",
        fill: (tariff) => {
            general.replaceChildren(
                labelled("Currency", el("input", { name: "currency", value: tariff.currency ?? "", maxlength: "3", placeholder: "as in EUR" })),
                ...Object.entries(prices).map(([name, label]) => labelled(label, priceInput(name, tariff[name] || (name === "price" ? tariff.price : null)))));
            bands.replaceChildren(...(tariff.bands ?? []).map(bandFields));
            return [
                general, el("h3", {}, "Time bands"),
                el("p", { class: "muted" }, "A band replaces the price per kWh at its times, by the building's clocks. Bands must not overlap. The tariff applies to all dates, also past ones."),
                bands,
                el("p", { class: "buttons" },
                    action("Add a band", () => bands.appendChild(bandFields({ from: "08:00", to: "20:00" })).querySelector("input").focus()),
                    action("Clear the tariff", () => {
                        bands.replaceChildren();
                        for (const input of general.querySelectorAll("input")) input.value = "";
                    })),
            ];
        },
        read: () => {
            if (bands.children.length === 0 && [...general.querySelectorAll("input")].every(({ value }) => value.trim() === "")) return {};
            return {
                currency: field(general, "currency").value.trim().toUpperCase(),
                ...Object.fromEntries(Object.entries(prices).map(([name, label]) => [name, readPrice(field(general, name), label)])),
                bands: [...bands.children].map(readBand),
            };
        },
        fieldName: (path) => {
            const [, index, member] = path.match(/^bands\[(\d+)]\.?(.*)/) ?? [];
            return index ? `Band ${Number(index) + 1}${member && `, ${member}`}` : prices[path] ?? "Currency";
        },
    });
}

function field(parent, name) {
    return parent.querySelector(`[name=${name}]`);
}

function priceInput(name, value) {
    const text = value?.toLocaleString("en", { useGrouping: false, maximumFractionDigits: 20 }) ?? "";
    return el("input", { name, value: text, inputmode: "decimal", autocomplete: "off" });
}

/** Reads a price with a point or a comma before its decimals; undefined if the input is empty. */
function readPrice(input, label) {
    const text = input.value.trim();
    if (text === "") return undefined;
    if (/^-?[1-9]\d{0,2},\d{3}$/.test(text)) {
        throw new InputError(`${label}: “${text}” is ambiguous. Write ${text.replace(",", "")} or ${text.replace(",", ".")}.`);
    }
    if (!/^-?(\d+|\d*[.,]\d+)$/.test(text)) throw new InputError(`${label}: expected a number such as 0.25, found “${text}”.`);
    return Number(text.replace(",", "."));
}

function bandFields(band) {
    const clock = (name, times) => el("select", { name }, ...times.map((time) => el("option", { selected: time === band[name] }, time)));
    const toggles = (name, labels) => el(
        "div", { class: "toggles", role: "group", "aria-label": name },
        ...Object.entries(labels).map(([value, label]) => el(
            "label", {}, el("input", { type: "checkbox", name, value, checked: band[name]?.map(String).includes(value) ?? true }), el("span", {}, label))));
    const node = el(
        "div", { class: "band" },
        el("div", { class: "fields" },
            labelled("Name", el("input", { name: "name", value: band.name ?? "", required: true, maxlength: "60" })),
            labelled("Price per kWh", priceInput("price", band.price)),
            labelled("From", clock("from", clocks.slice(0, -1))), labelled("To", clock("to", clocks))),
        toggles("days", weekdays), toggles("months", months), action("Remove this band", () => node.remove(), "link"));
    return node;
}

function readBand(node, index) {
    const checked = (name) => [...node.querySelectorAll(`[name=${name}]:checked`)].map(({ value }) => value);
    return {
        name: field(node, "name").value.trim(), price: readPrice(field(node, "price"), `Band ${index + 1}, price`),
        from: field(node, "from").value, to: field(node, "to").value, days: checked("days"), months: checked("months").map(Number),
    };
}
