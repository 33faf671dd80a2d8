// The thresholds: shown to all, changed by those who signed in as administrators.

import { byId, el, setText } from "./dom.js";
import { number } from "./format.js";
import { call, session } from "./api.js";
import { thresholdFields, thresholdsOf } from "./energy-rules.js";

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
    #inputs = new Map();
    #onChange;
    #nameOf = (floor) => `Floor ${floor}`;

    constructor({ onChange }) {
        this.#onChange = onChange;
        for (const { name, label, unit } of thresholdFields) {
            const input = el("input", { inputmode: "decimal", autocomplete: "off", required: true, name });
            const problem = el("span", { class: "form-error", id: `problem-${name}` });
            input.setAttribute("aria-describedby", problem.id);
            this.#inputs.set(name, { input, problem });
            byId("thresholds-fields").append(el("label", { class: "field" }, `${label} (${unit})`, input, problem));
        }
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
        session.addEventListener("change", () => this.#showForm());
        this.#showForm();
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
        const row = (name, values, own) => el(
            "tr", {}, el("th", { scope: "row" }, name),
            ...thresholdFields.map((field) => (
                el("td", { class: own && field.name in own ? "n own" : "n" }, number(values[field.name], 3)))));
        const perFloor = Object.entries(this.value.per_floor ?? {}).sort(([a], [b]) => Number(a) - Number(b));
        byId("thresholds-rows").replaceChildren(
            row("Default", this.value.default ?? {}),
            ...perFloor.map(([floor, own]) => row(this.#nameOf(floor), thresholdsOf(floor, this.value), own)));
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
        for (const [name, { input, problem }] of this.#inputs) {
            input.value = Number.isFinite(values[name]) ? String(values[name]) : "";
            problem.textContent = "";
        }
        this.#reset.hidden = scope === "" || !(scope in (this.value?.per_floor ?? {}));
    }

    async #submit() {
        const values = {};
        this.#say("");
        for (const { problem } of this.#inputs.values()) problem.textContent = "";
        for (const [name, { input, problem }] of this.#inputs) {
            values[name] = decimal(input.value);
            if (Number.isFinite(values[name])) continue;
            problem.textContent = "A number is needed, such as 3.5, 3,5 or 1000.";
            input.focus();
            return;
        }
        if (values.volt_min >= values.volt_max) {
            this.#inputs.get("volt_min").problem.textContent = "Must be below the highest voltage.";
            this.#inputs.get("volt_min").input.focus();
            return;
        }
        const scope = this.#scope.value;
        const next = scope === ""
            ? { ...this.value, default: values }
            : { ...this.value, per_floor: { ...this.value.per_floor, [scope]: this.#changes(scope, values) } };
        await this.#save(next, "Saved: in force from the next reading on.");
    }

    /** What a floor differs in: what it did before, and what was changed now. The rest follows the default. */
    #changes(scope, values) {
        const own = this.value.per_floor?.[scope] ?? {};
        const shown = thresholdsOf(scope, this.value);
        return Object.fromEntries(Object.entries(values).filter(([name, value]) => name in own || value !== shown[name]));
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
            const target = this.#inputs.get(name.split(/[./]/).at(-1));
            // A change of the default may contradict what a floor has of its own.
            const floor = name.match(/per_floor[./](\d+)/)?.[1];
            if (target) target.problem.textContent = floor ? `Floor ${floor}: ${reason}` : reason;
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

/** A number as people type it, with a point or a comma before its decimals; NaN for anything else, and for a thousands separator. */
function decimal(text) {
    const plain = text.trim();
    if (/^[1-9]\d{0,2},\d{3}$/.test(plain)) return NaN;
    return /^\d+([.,]\d+)?$/.test(plain) ? Number(plain.replace(",", ".")) : NaN;
}
