// The corrections of one meter: a form for each kind, and their history with undo.

import { el } from "./dom.js";
import { call, get, session } from "./api.js";
import { rangeName, timeName } from "./energy-dates.js";
import { action, labelled, readNumber, statusLine } from "./energy-editor.js";
import { chosen } from "./energy-view.js";
import { number } from "./format.js";

const TIME = { type: "datetime-local" };
const QUARTER = { ...TIME, step: 900, required: true };
const NUMBER = { inputmode: "decimal", autocomplete: "off" };
/** The label and the attributes of each input, by its member in the API. */
const inputs = {
    from: ["From", QUARTER],
    to: ["To", QUARTER],
    kwh: ["True consumption, kWh", { ...NUMBER, required: true }],
    exported_kwh: ["True export, kWh (optional)", NUMBER],
    at: ["Replaced at", { ...TIME, required: true }],
    old_kwh: ["Old meter's last kWh (optional)", NUMBER],
    new_kwh: ["New meter's first kWh (optional)", NUMBER],
    factor: ["Factor", { ...NUMBER, required: true }],
    net_phases: ["Offset import against export", { type: "checkbox", checked: true }],
    valid_from: ["From (empty: always)", TIME],
    comment: ["Reason (optional)", { maxlength: 100 }],
};
const since = (item) => (item.valid_from ? `from ${timeName(item.valid_from)}` : "for all dates");
const kinds = {
    energy: {
        title: "Wrong consumption",
        members: ["from", "to", "kwh", "exported_kwh"],
        describe: (item) =>
            `${rangeName(item)}: ${number(item.kwh, 3)} kWh${
                "exported_kwh" in item ? `, ${number(item.exported_kwh, 3)} kWh exported` : ""
            }`,
    },
    swap: {
        title: "Replaced meter",
        members: ["at", "old_kwh", "new_kwh"],
        describe: (item) =>
            `Replaced ${timeName(item.at)}${
                "old_kwh" in item ? `, from ${number(item.old_kwh, 3)} to ${number(item.new_kwh, 3)} kWh` : ""
            }`,
    },
    factor: { title: "Transformer factor", members: ["factor", "valid_from"], describe: (item) => `Factor ${item.factor} ${since(item)}` },
    net_phases: {
        title: "Netting of phases",
        members: ["net_phases", "valid_from"],
        describe: (item) => `Phases ${item.net_phases ? "netted" : "not netted"} ${since(item)}`,
    },
};

function valueOf(input) {
    if (input.type === "checkbox") return input.checked;
    return input.inputMode === "decimal" ? readNumber(input, inputs[input.name][0]) : input.value.trim() || undefined;
}

export function mount(element) {
    const floor = el("input", { name: "floor", type: "number", min: 0, required: true, value: chosen("meter") ?? "" });
    const kind = el("select", { name: "kind" }, ...Object.entries(kinds).map(([value, { title }]) => el("option", { value }, title)));
    const values = el("div", { class: "fields" });
    const list = el("ul", { class: "history" });
    const [message, run] = statusLine((name) => inputs[name]?.[0] ?? name);
    const hint = el("p", { class: "muted" });
    const fields = el(
        "fieldset",
        {},
        values,
        el("div", { class: "actions" }, message, el("button", { type: "submit", class: "primary" }, "Correct")),
    );
    const form = el(
        "form",
        { class: "editor" },
        hint,
        el("div", { class: "fields" }, labelled("Floor", floor), labelled("Correction", kind)),
        fields,
        list,
    );

    function row(item, path) {
        const notes = [
            item.comment,
            `by ${item.made_by}, ${timeName(item.made_at)}`,
            item.undone_at && `undone by ${item.undone_by}, ${timeName(item.undone_at)}`,
        ];
        return el(
            "li",
            {},
            el(
                "div",
                {},
                el(item.undone_at ? "s" : "span", {}, kinds[item.kind].describe(item)),
                el("p", { class: "muted" }, notes.filter(Boolean).join(" · ")),
            ),
            item.undone_at || !session.mayOperate ? null : action("Undo", () => run(() => change("DELETE", `${path}/${item.id}`))),
        );
    }

    async function load() {
        const wanted = floor.value;
        const path = `/floors/${wanted}/corrections`;
        const items = wanted === "" ? [] : (await get(path)).items;
        if (wanted === floor.value) list.replaceChildren(...items.map((item) => row(item, path)));
    }

    async function change(method, path, body) {
        await call(method, path, { body });
        document.dispatchEvent(new CustomEvent("energy-data-changed", { detail: {} }));
        await load();
        return body ? "Corrected." : "Undone.";
    }

    function submit() {
        const body = Object.fromEntries([...values.querySelectorAll("input")].map((input) => [input.name, valueOf(input)]));
        const path = `/floors/${floor.value}`;
        return "valid_from" in body ? change("PUT", path, body) : change("POST", `${path}/corrections`, { kind: kind.value, ...body });
    }

    function showInputs() {
        values.replaceChildren(
            ...[...kinds[kind.value].members, "comment"].map((name) =>
                labelled(inputs[name][0], el("input", { name, ...inputs[name][1] }))
            ),
        );
    }

    function refresh() {
        fields.disabled = !session.mayOperate;
        hint.textContent = `A correction changes consumption and cost, and can be undone. Times are the building's.${
            fields.disabled ? " Sign in as an operator to make one." : ""
        }`;
        run(load);
    }

    form.addEventListener("submit", (event) => {
        event.preventDefault();
        run(submit);
    });
    kind.addEventListener("change", showInputs);
    for (const source of [floor, session]) source.addEventListener("change", refresh);
    element.append(form);
    showInputs();
    refresh();
}
