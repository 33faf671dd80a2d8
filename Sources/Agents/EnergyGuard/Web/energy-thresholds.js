// The thresholds: shown to all, changed by those who signed in as administrators.

import { byId, el, setText } from "./dom.js";
import { number } from "./format.js";
import { call, session } from "./api.js";
import { phaseNames, thresholdFields, thresholdsOf } from "./energy-rules.js";
import "./energy-alerts-style.js";

const columns = thresholdFields.filter((field) => !field.isOptional);

/** The paths of a limit's duration and of its values on single phases, within a floor's thresholds. */
const minutesPath = (name) => `for_minutes.${name}`;
const phasePath = (phase, name) => `phases.${phase}.${name}`;

/** The table, and the form for one scope: "" is the default, otherwise a floor's number. */
export class Thresholds {
    value = null;
    /** The version of `value`, and the one that the form was filled from: saving over another one must fail. */
    #latestTag = null;
    #formTag = null;
    #isDirty = false;
    #form = byId("thresholds-form");
    #scope = byId("thresholds-scope");
    #message = byId("thresholds-message");
    #reset = byId("thresholds-reset");
    /** `{ input, problem }` by the path of the value, such as `kw` or `phases.L2.amp`. */
    #inputs = new Map();
    #details = el("details", { class: "limit-details" }, el("summary", {}, "Durations and limits per phase"));
    #onChange;
    #nameOf = (floor) => `Floor ${floor}`;

    constructor({ onChange }) {
        this.#onChange = onChange;
        for (const { name, label, unit, isOptional } of thresholdFields) {
            const problem = el("span", { class: "form-error", id: `problem-${name}` });
            const input = this.#addInput(name, problem, isOptional ? { placeholder: "none" } : { required: true });
            byId("thresholds-fields").append(el("label", { class: "field" }, `${label} (${unit})`, input, problem));
        }
        this.#buildDetails();
        this.#form.addEventListener("input", (event) => {
            if (event.target !== this.#scope) this.#isDirty = true;
        });
        this.#scope.addEventListener("change", () => {
            this.#say("");
            this.#fill();
        });
        this.#form.addEventListener("submit", (event) => {
            event.preventDefault();
            this.#submit();
        });
        this.#reset.addEventListener("click", () => {
            this.#save(this.#without(this.#scope.value), "The default is in force on this floor again.");
        });
        byId("thresholds-propose").addEventListener("click", () => this.#propose().catch((problem) => this.#explain(problem)));
        session.addEventListener("change", () => this.#showForm());
        this.#showForm();
    }

    #addInput(path, problem, attributes) {
        // The decimal keyboard of phones has no minus sign.
        const inputmode = path.endsWith("kw_min") && !path.startsWith("for_minutes") ? null : "decimal";
        const input = el("input", { inputmode, autocomplete: "off", name: path, "aria-describedby": problem.id, ...attributes });
        this.#inputs.set(path, { input, problem });
        return input;
    }

    #buildDetails() {
        const problem = el("p", { class: "form-error", id: "problem-details" });
        const cell = (path, label) => el("td", {}, this.#addInput(path, problem, { "aria-label": label }));
        const rows = thresholdFields.map(({ name, label, unit }) => el(
            "tr", {}, el("th", { scope: "row" }, `${label} (${unit})`),
            cell(minutesPath(name), `${label}, minutes`),
            ...phaseNames.map((phase) => (name === "dkwh" ? el("td") : cell(phasePath(phase, name), `${label}, ${phase}`)))));
        const headings = ["Limit", "Minutes", ...phaseNames].map((text) => el("th", { scope: "col" }, text));
        this.#details.append(
            el("p", { class: "muted" },
                "With minutes, a value must stay beyond its limit for at least that long. "
                + "A phase without a limit of its own has the current and voltage limits above. On a floor, an empty field follows the default."),
            el("table", {}, el("thead", {}, el("tr", {}, ...headings)), el("tbody", {}, ...rows)),
            problem);
        byId("thresholds-fields").after(this.#details);
    }

    async load() {
        const { body, etag } = await call("GET", "/admin/thresholds");
        this.#take(body, etag);
    }

    /** Offers these floors in the form, besides those that have thresholds of their own. `nameOf(floor)` gives their names. */
    offer(floors, nameOf = this.#nameOf) {
        this.#nameOf = nameOf;
        // The chosen one stays: what was typed for it would be saved as the default of all.
        const chosen = this.#scope.value;
        const wanted = [...new Set([chosen, ...floors.map(String), ...Object.keys(this.value?.per_floor ?? {})])]
            .filter(Boolean).sort((a, b) => Number(a) - Number(b));
        const options = ["", ...wanted];
        const texts = options.map((floor) => (floor === "" ? "Default" : nameOf(floor)));
        if (texts.join() === [...this.#scope.options].map((option) => option.text).join()) return;
        this.#scope.replaceChildren(...options.map((floor, index) => el("option", { value: floor }, texts[index])));
        this.#scope.value = chosen;
    }

    #take(value, etag) {
        const changed = JSON.stringify(value) !== JSON.stringify(this.value);
        this.#latestTag = etag;
        if (!this.#isDirty) this.#formTag = etag;
        if (!changed) return;
        this.value = value;
        this.#draw();
        if (!this.#isDirty) this.#fill();
        this.#onChange();
    }

    #draw() {
        const rows = (name, values, own) => {
            const cells = columns.map((field) => (
                el("td", { class: own && field.name in own ? "n own" : "n" }, number(values[field.name], 3))));
            const notes = describeExtras(own ?? values, values);
            return [
                el("tr", {}, el("th", { scope: "row" }, name), ...cells),
                ...notes ? [el("tr", {}, el("td", { class: "limit-notes", colspan: columns.length + 1 }, notes))] : [],
            ];
        };
        const perFloor = Object.entries(this.value.per_floor ?? {}).sort(([a], [b]) => Number(a) - Number(b));
        byId("thresholds-rows").replaceChildren(
            ...rows("Default", this.value.default ?? {}),
            ...perFloor.flatMap(([floor, own]) => rows(this.#nameOf(floor), thresholdsOf(floor, this.value), own)));
        this.offer([...this.#scope.options].map((option) => option.value).filter(Boolean));
    }

    #showForm() {
        this.#form.hidden = session.role !== "admin";
        byId("thresholds-sign-in").hidden = !this.#form.hidden;
        this.#say("");
        this.#fill();
    }

    #fill() {
        this.#isDirty = false;
        this.#formTag = this.#latestTag;
        const scope = this.#scope.value;
        const values = scope === "" ? this.value?.default ?? {} : thresholdsOf(scope, this.value);
        for (const [path, { input, problem }] of this.#inputs) {
            input.value = String(valueAt(values, path) ?? "");
            problem.textContent = "";
        }
        byId("thresholds-propose").hidden = scope === "";
        this.#reset.hidden = scope === "" || !(scope in (this.value?.per_floor ?? {}));
    }

    /** Fills the form with limits from the floor's history, for the user to check and save. */
    async #propose() {
        const scope = this.#scope.value;
        this.#say("Reading the history…");
        const { body } = await call("GET", `/floors/${scope}/proposed-limits`);
        if (scope !== this.#scope.value) return;
        for (const [name, value] of Object.entries(body.limits)) this.#inputs.get(name).input.value = String(value);
        this.#isDirty = true;
        this.#say(`In ${body.days === 1 ? "one day" : `${body.days} days`}, the load hardly exceeded ${number(body.usual_peak_kw, 2)} kW. Check the limits against your fuses, and save.`);
    }

    async #submit() {
        this.#say("");
        for (const { problem } of this.#inputs.values()) problem.textContent = "";
        const scope = this.#scope.value;
        const values = {};
        for (const [path, { input }] of this.#inputs) {
            if (!input.required && input.value.trim() === "") continue;
            const value = decimal(input.value);
            if (Number.isNaN(value)) return this.#mark(path, "A number is needed, such as 3.5, 3,5 or 1000.");
            if (scope === "" || this.#isOwn(scope, path, value)) setValueAt(values, path, value);
        }
        const next = scope === ""
            ? { ...this.value, default: values }
            : { ...this.value, per_floor: { ...this.value.per_floor, [scope]: values } };
        await this.#save(next, "Saved: in force from the next reading on.");
    }

    /** Whether a floor keeps a value as its own: it did before, or the value differs from the default. */
    #isOwn(scope, path, value) {
        return valueAt(this.value.per_floor?.[scope], path) !== undefined || value !== valueAt(this.value.default, path);
    }

    #mark(path, reason) {
        const { input, problem } = this.#inputs.get(path);
        const isDetail = this.#details.contains(input);
        problem.textContent = isDetail ? `${input.getAttribute("aria-label")}: ${reason}` : reason;
        if (isDetail) this.#details.open = true;
        input.focus();
    }

    #without(scope) {
        const { [scope]: _, ...others } = this.value.per_floor ?? {};
        return { ...this.value, per_floor: others };
    }

    async #save(next, done) {
        const buttons = [...this.#form.querySelectorAll("button")];
        for (const button of buttons) button.disabled = true;
        this.#say("Saving…");
        try {
            const headers = this.#formTag ? { "If-Match": this.#formTag } : {};
            const { body, etag } = await call("PUT", "/admin/thresholds", { body: next, headers });
            this.#isDirty = false;
            this.#take(body ?? next, etag);
            this.#fill();
            this.#say(done);
        } catch (problem) {
            await this.#explain(problem);
        } finally {
            for (const button of buttons) button.disabled = false;
        }
    }

    async #explain(problem) {
        switch (problem.status) {
            case 401:
                return this.#say("Your session has ended: sign in again.", true);
            case 403:
                return this.#say("Your account may not change thresholds: the role admin is needed.", true);
            case 412:
                this.#isDirty = false;
                await this.load().catch(() => {});
                this.#fill();
                return this.#say(
                    "Somebody else has changed the thresholds. The form shows theirs: make your change again.", true);
            case 504:
                return this.#say("It is not known whether this was saved. The table shows what is in force.", true);
        }
        let elsewhere = problem.fields.length === 0;
        for (const { name, reason } of problem.fields) {
            const [, floor, path] = name.match(/^(?:default|per_floor\.(\d+))\.(.+)$/) ?? [];
            // A change of the default may contradict what a floor has of its own.
            if (this.#inputs.has(path)) this.#mark(path, floor ? `Floor ${floor}: ${reason}` : reason);
            else elsewhere = true;
        }
        const whole = [problem.title, problem.detail].filter(Boolean).join(". ");
        this.#say(elsewhere ? whole : "Not saved: see the fields marked above.", true);
    }

    #say(text, isError = false) {
        setText(this.#message, text);
        this.#message.classList.toggle("form-error", isError);
    }
}

const valueAt = (object, path) => path.split(".").reduce((inner, name) => inner?.[name], object);

function setValueAt(object, path, value) {
    const names = path.split(".");
    const last = names.pop();
    names.reduce((inner, name) => (inner[name] ??= {}), object)[last] = value;
}

/** What `own` sets beyond the table's columns, in words. `values` are the thresholds in force. */
function describeExtras(own, values) {
    return thresholdFields.flatMap(({ name, label, unit, isOptional }) => {
        const limit = (value) => `${label.replace(",", "")} ${number(value, 3)} ${unit}`;
        const minutes = valueAt(values, minutesPath(name));
        const wait = minutes ? ` (alert after ${number(minutes, 1)} min)` : "";
        const isSet = (isOptional && name in own) || valueAt(own, minutesPath(name)) !== undefined;
        const phases = phaseNames.filter((phase) => valueAt(own, phasePath(phase, name)) !== undefined);
        return [
            ...isSet && name in values ? [`${limit(values[name])}${wait}.`] : [],
            ...phases.map((phase) => `${limit(own.phases[phase][name])} on ${phase}${wait}.`),
        ];
    }).join(" ");
}

/** A number as people type it, with a point or a comma before its decimals; NaN for anything else, and for a thousands separator. */
function decimal(text) {
    const plain = text.trim();
    if (/^-?[1-9]\d{0,2},\d{3}$/.test(plain)) return NaN;
    return /^-?\d+([.,]\d+)?$/.test(plain) ? Number(plain.replace(",", ".")) : NaN;
}
