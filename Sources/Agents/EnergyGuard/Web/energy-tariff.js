// The editor of the tariff: its periods, each with prices, charges, time bands and taxes.

import { el } from "./dom.js";
import { action, labelled, mountEditor, readNumber } from "./energy-editor.js";

const prices = {
    price: "Price per kWh",
    export_price: "Credit per kWh exported",
    standing_per_day: "Standing charge per day",
    standing_per_month: "Standing charge per month",
    demand_price: "Charge per kW of monthly peak",
};
const weekdays = { mon: "Mon", tue: "Tue", wed: "Wed", thu: "Thu", fri: "Fri", sat: "Sat", sun: "Sun" };
const months = Object.fromEntries("Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ").map((name, index) => [index + 1, name]));
const clocks = Array.from(
    { length: 97 },
    (_, quarter) => [quarter >> 2, quarter % 4 * 15].map((part) => String(part).padStart(2, "0")).join(":"),
);

const otherNames = { currency: "Currency", valid_from: "Valid from", valid_to: "Ends before" };

export function mount(element) {
    /** The newest period comes first. */
    const periods = el("div", { class: "bands" });
    function addPeriod() {
        const { tariff } = periods.firstElementChild ?? {};
        for (const node of periods.children) node.open = false;
        periods.prepend(periodFields({ ...tariff, valid_from: undefined, valid_to: undefined }, "New prices", true));
        Object.assign(field(periods, "valid_from"), { required: periods.children.length > 1 }).focus();
    }
    mountEditor(element, {
        path: "/admin/tariff",
        fill: ({ earlier = [], ...newest }) => {
            const title = (
                tariff,
            ) => (tariff.valid_from ? `From ${tariff.valid_from}` : earlier.length > 0 ? "From the beginning" : "All dates");
            periods.replaceChildren(
                ...[newest, ...earlier.toReversed()].map((tariff, index) => periodFields(tariff, title(tariff), index === 0)),
            );
            return [
                el(
                    "p",
                    { class: "muted" },
                    "Editing a period changes its past bills too. When your prices change, ",
                    action("add a period", addPeriod, "link"),
                    ".",
                ),
                periods,
            ];
        },
        read: () => {
            const [newest, ...earlier] = [...periods.children].map(readPeriod);
            return newest ? { ...newest, earlier, replace: true } : {};
        },
        fieldName: (path) => {
            const [, period, rest] = path.match(/^(?:earlier\[(\d+)]\.)?(.*)/);
            const [, list, index, member] = rest.match(/^(bands|taxes)\[(\d+)]\.?(.*)/) ?? [];
            const name = list
                ? `${list === "bands" ? "Band" : "Tax"} ${Number(index) + 1}${member && `, ${member}`}`
                : prices[rest] ?? otherNames[rest] ?? rest;
            return period ? `Period ${Number(period) + 2}, ${name}` : name;
        },
    });
}

function periodFields(tariff, title, open) {
    const bands = el("div", { class: "bands" }, ...(tariff.bands ?? []).map(bandFields));
    const taxes = el("div", { class: "bands" }, ...(tariff.taxes ?? []).map(taxFields));
    const date = (name) =>
        labelled(
            `${otherNames[name]}${name === "valid_to" ? " (optional)" : ""}`,
            el("input", { type: "date", name, value: tariff[name] ?? "" }),
        );
    const node = el(
        "details",
        { class: "period", open },
        el("summary", {}, title),
        el(
            "div",
            { class: "bands" },
            el(
                "div",
                { class: "fields" },
                date("valid_from"),
                date("valid_to"),
                labelled(
                    "Currency",
                    el("input", { name: "currency", value: tariff.currency ?? "", maxlength: "3", placeholder: "as in EUR" }),
                ),
                ...Object.entries(prices).map(([name, label]) =>
                    labelled(label, priceInput(name, tariff[name] || (name === "price" ? tariff.price : null)))
                ),
            ),
            el(
                "label",
                {},
                el("input", { type: "checkbox", name: "dynamic", checked: tariff.dynamic ?? false }),
                " Add the market price to the price per kWh",
            ),
            el("h3", {}, "Time bands and taxes"),
            el(
                "p",
                { class: "muted" },
                "A band replaces the price per kWh at its times, by the building's clocks. Bands must not overlap.",
            ),
            bands,
            taxes,
            el(
                "p",
                { class: "buttons" },
                action("Add a band", () => bands.appendChild(bandFields({ from: "08:00", to: "20:00" })).querySelector("input").focus()),
                action("Add a tax", () => taxes.appendChild(taxFields({})).querySelector("input").focus()),
                action("Remove this period", () => node.remove()),
            ),
        ),
    );
    return Object.assign(node, { tariff });
}

function readPeriod(node) {
    return {
        valid_from: field(node, "valid_from").value || undefined,
        valid_to: field(node, "valid_to").value || undefined,
        currency: field(node, "currency").value.trim().toUpperCase(),
        dynamic: field(node, "dynamic").checked,
        ...Object.fromEntries(Object.entries(prices).map(([name, label]) => [name, readNumber(field(node, name), label)])),
        bands: [...node.querySelectorAll(".band")].map(readBand),
        taxes: [...node.querySelectorAll(".tax")].map((tax, index) => (
            { name: field(tax, "name").value.trim(), [field(tax, "basis").value]: readNumber(field(tax, "rate"), `Tax ${index + 1}`) }
        )),
    };
}

function taxFields(tax) {
    const basis = el(
        "select",
        { name: "basis" },
        el("option", { value: "percent" }, "% of charges"),
        el("option", { value: "per_kwh", selected: "per_kwh" in tax }, "per kWh"),
    );
    const node = el(
        "div",
        { class: "fields tax" },
        labelled("Tax", el("input", { name: "name", value: tax.name ?? "", required: true, maxlength: "60" })),
        labelled("Rate", priceInput("rate", tax.percent ?? tax.per_kwh)),
        labelled("Basis", basis),
        action("Remove this tax", () => node.remove(), "link"),
    );
    return node;
}

function field(parent, name) {
    return parent.querySelector(`[name=${name}]`);
}

function priceInput(name, value) {
    const text = value?.toLocaleString("en", { useGrouping: false, maximumFractionDigits: 20 }) ?? "";
    return el("input", { name, value: text, inputmode: "decimal", autocomplete: "off" });
}

function bandFields(band) {
    const clock = (name, times) => el("select", { name }, ...times.map((time) => el("option", { selected: time === band[name] }, time)));
    const toggles = (name, labels) =>
        el(
            "div",
            { class: "toggles", role: "group", "aria-label": name },
            ...Object.entries(labels).map(([value, label]) =>
                el(
                    "label",
                    {},
                    el("input", { type: "checkbox", name, value, checked: band[name]?.map(String).includes(value) ?? true }),
                    el("span", {}, label),
                )
            ),
        );
    const node = el(
        "div",
        { class: "band" },
        el(
            "div",
            { class: "fields" },
            labelled("Name", el("input", { name: "name", value: band.name ?? "", required: true, maxlength: "60" })),
            labelled("Price per kWh", priceInput("price", band.price)),
            labelled("From", clock("from", clocks.slice(0, -1))),
            labelled("To", clock("to", clocks)),
        ),
        toggles("days", weekdays),
        toggles("months", months),
        action("Remove this band", () => node.remove(), "link"),
    );
    return node;
}

function readBand(node, index) {
    const checked = (name) => [...node.querySelectorAll(`[name=${name}]:checked`)].map(({ value }) => value);
    return {
        name: field(node, "name").value.trim(),
        price: readNumber(field(node, "price"), `Band ${index + 1}, price`),
        from: field(node, "from").value,
        to: field(node, "to").value,
        days: checked("days"),
        months: checked("months").map(Number),
    };
}
