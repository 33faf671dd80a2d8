// The panel that imports a file: choose or drop it, check the preview, and import it or replace an earlier import.

import { send } from "./api.js";
import { el } from "./dom.js";
import { number } from "./format.js";
import { encodingSelect, labelled } from "./energy-editor.js";
import { inFieldWords, LABELS, OPTIONS, SWITCHES } from "./energy-import-fields.js";
import { announceChange, floorLink, importList } from "./energy-import-list.js";
import { note, previewNodes, refusalNode } from "./energy-import-preview.js";

/** The gateway's limit. */
const FILE_MIB_MAX = 64;

/** The options of which one names the consumption. */
const CONSUMPTION = ["energy", "usage", "mean-power"];

function field(label, attributes) {
    return el("label", { class: "field" }, label, el("input", { autocomplete: "off", spellcheck: "false", ...attributes }));
}

function checkbox(name) {
    return el("p", {}, el("label", {}, el("input", { type: "checkbox", name, value: "true" }), " ", ...SWITCHES[name]));
}

function working(text) {
    return note("", el("p", {}, text), el("progress", { "aria-label": text }));
}

export function mount(element) {
    document.head.append(el("link", { rel: "stylesheet", href: new URL("energy-import.css", import.meta.url) }));
    let file = null;
    /** The import that the file corrects, or null. */
    let replaced = null;
    /** Cancels the preview in progress. */
    let previewing = null;
    let isImporting = false;

    const chooser = el("input", { type: "file", class: "visually-hidden" });
    const prompt = el("strong");
    const drop = el(
        "label",
        { class: "import-drop" },
        chooser,
        prompt,
        el("span", { class: "muted" }, `CSV, Excel, JSON Lines, NEM12, Green Button or ZIP, up to ${FILE_MIB_MAX} MiB`),
    );
    const zones = el("datalist", { id: "import-zones" }, ...Intl.supportedValuesOf("timeZone").map((value) => el("option", { value })));
    const form = el(
        "form",
        {},
        el(
            "div",
            { class: "import-fields" },
            field(LABELS.floor, { name: "floor", type: "number", min: 0, step: 1 }),
            field(LABELS["time-zone"], { name: "time-zone", list: zones.id }),
            zones,
            labelled(LABELS.encoding, encodingSelect()),
        ),
        checkbox("override"),
        el(
            "details",
            {},
            el("summary", {}, "Columns and other options"),
            ...["net-phases", "day-first", "month-first"].map(checkbox),
            el("div", { class: "import-fields" }, ...OPTIONS.map(([name, label, placeholder]) => field(label, { name, placeholder }))),
        ),
    );
    const result = el("div", { class: "import-preview", "aria-live": "polite" });
    const submit = el("button", { type: "button", class: "primary", on: { click: store } });
    const cancel = el("button", { type: "button", on: { click: () => reset() } }, "Cancel");
    const list = importList({ onPage: showPage, onReplace: beginReplacing });
    const panel = el("div", { class: "import" }, drop, form, result, el("div", { class: "import-actions" }, submit, cancel), list.node);

    /** Shows nodes under the form, and the controls that apply. */
    function show(nodes, canImport = false) {
        result.replaceChildren(...nodes);
        const invitation = replaced ? `Drop the file that replaces ${replaced.name}, or choose it` : "Drop a file here, or choose one";
        prompt.textContent = file?.name ?? invitation;
        submit.textContent = replaced ? `Replace ${replaced.name}` : "Import";
        submit.hidden = !canImport;
        cancel.hidden = isImporting || (!file && !replaced);
        form.inert = drop.inert = isImporting;
    }

    function forgetOptions() {
        form.elements["day-first"].checked = form.elements["month-first"].checked = false;
        form.elements.encoding.value = "";
        for (const [name] of OPTIONS) form.elements[name].value = "";
    }

    function reset(...nodes) {
        previewing?.abort();
        file = replaced = null;
        form.elements.override.checked = form.elements["net-phases"].checked = false;
        forgetOptions();
        show(nodes);
    }

    async function upload(method, path, parameters, signal) {
        const options = { override: false, ...Object.fromEntries(new FormData(form)), ...parameters };
        const given = Object.entries(options).filter(([, value]) => value !== "");
        const headers = { "Content-Type": "application/octet-stream" };
        return (await send(`${path}?${new URLSearchParams(given)}`, { method, headers, body: file, signal })).json();
    }

    function decide({ option, value }) {
        if (CONSUMPTION.includes(option)) { for (const name of CONSUMPTION) form.elements[name].value = ""; }
        if (option === "mean-power") form.elements.power.value = "";
        if (option === "power") form.elements["mean-power"].value = "";
        if (option in SWITCHES) form.elements[option].checked = true;
        else form.elements[option].value = value;
        preview();
    }

    async function preview() {
        if (!file) return;
        previewing?.abort();
        if (file.size > FILE_MIB_MAX * 2 ** 20) {
            return show([note("bad", `The file is over ${FILE_MIB_MAX} MiB. The command "stormo energy import" takes larger ones.`)]);
        }
        const { signal } = previewing = new AbortController();
        show([working(`Reading ${file.name}…`)]);
        try {
            const summary = await upload("POST", "/imports/preview", {}, signal);
            if (!signal.aborted) show(previewNodes(summary, decide), true);
        } catch (problem) {
            if (signal.aborted) return;
            if (!problem.message.includes("give --floor")) return show([refusalNode(problem, decide)]);
            show([note("warn question", el("p", {}, `Which floor is ${file.name} of? Fill in “${LABELS.floor}”.`))]);
            form.elements.floor.focus();
        }
    }

    function choose(files) {
        if (isImporting || files.length === 0) return;
        if (files.length > 1) return show([note("bad", "Drop one file at a time.")]);
        if (file) forgetOptions();
        file = files[0];
        // The same file can then be chosen again after it was corrected.
        chooser.value = "";
        preview();
    }

    async function store() {
        isImporting = true;
        show([working(`Importing ${file.name}…`)]);
        try {
            const [method, path] = replaced ? ["PUT", `/imports/${replaced.id}`] : ["POST", "/imports"];
            const item = await upload(method, path, { name: file.name });
            isImporting = false;
            const text = item.repeated
                ? `Nothing has changed: the same readings were imported from ${item.name}. `
                : `Imported ${number(item.readings)} readings from ${item.name}. `;
            const { floor } = item.floors[0];
            reset(
                note("good", el("p", {}, text, floorLink(floor, `Show floor ${floor}`))),
                ...item.warnings.map((warning) => note("warn", inFieldWords(warning))),
            );
            announceChange(item);
        } catch (problem) {
            isImporting = false;
            show([refusalNode(problem, decide)], problem.status !== 422);
        }
        list.renew();
    }

    function beginReplacing(item) {
        if (isImporting) return;
        reset();
        replaced = item;
        form.elements.override.checked = item.override ?? false;
        form.elements.floor.value = item.floors.length === 1 ? item.floors[0].floor : "";
        show([]);
        drop.scrollIntoView({ block: "nearest" });
        chooser.focus();
    }

    function showPage(page) {
        form.elements["time-zone"].placeholder = page.time_zone;
        const running = page.items.find((item) => item.state === "publishing" && item.name === file?.name);
        if (isImporting && running) Object.assign(result.querySelector("progress"), { max: running.readings, value: running.published });
    }

    chooser.addEventListener("change", () => choose([...chooser.files]));
    form.addEventListener("change", preview);
    form.addEventListener("submit", (event) => event.preventDefault());
    panel.addEventListener("dragover", (event) => {
        event.preventDefault();
        panel.toggleAttribute("data-dragging", true);
    });
    panel.addEventListener("dragleave", () => panel.toggleAttribute("data-dragging", false));
    panel.addEventListener("drop", (event) => {
        event.preventDefault();
        panel.toggleAttribute("data-dragging", false);
        choose([...event.dataTransfer.files]);
    });
    show([]);
    element.append(panel);
}
