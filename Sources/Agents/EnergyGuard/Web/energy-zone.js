// The building's time zone, which its days and its tariff's bands follow.

import { el } from "./dom.js";
import { call, get, session } from "./api.js";
import { labelled, statusLine } from "./energy-editor.js";

const PATH = "/admin/time-zone";

export function mount(element) {
    const zones = el("datalist", { id: "building-zones" }, ...Intl.supportedValuesOf("timeZone").map((value) => el("option", { value })));
    const name = el("input", { list: zones.id, required: true, placeholder: "as in Europe/Rome", autocomplete: "off" });
    const [message, run] = statusLine(() => "Time zone");
    const fields = el(
        "fieldset",
        {},
        labelled("Time zone of the building", name),
        zones,
        el("div", { class: "actions" }, message, el("button", { type: "submit", class: "primary" }, "Set the zone")),
    );

    async function load() {
        const stored = (await get(PATH)).name;
        name.value ||= stored ?? "";
        return stored ? "" : "None is set, so days are in UTC, and a tariff with bands or dates gives no cost.";
    }

    async function save() {
        await call("PUT", PATH, { body: { name: name.value.trim() } });
        document.dispatchEvent(new CustomEvent("energy-data-changed", { detail: {} }));
        return "Saved.";
    }

    function refresh() {
        fields.disabled = session.role !== "admin";
        run(load);
    }

    element.appendChild(el("form", { class: "editor" }, fields)).addEventListener("submit", (event) => {
        event.preventDefault();
        run(save);
    });
    session.addEventListener("change", refresh);
    refresh();
}
