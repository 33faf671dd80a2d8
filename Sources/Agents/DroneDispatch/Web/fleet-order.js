// Placing a delivery: two places, by clicks on the map or typed, a weight, and the business's terms.

import { byId, el, setText } from "./dom.js";
import { call } from "./api.js";
import { parsePlace, placeText, randomKey, refusalText } from "./fleet-forms.js";

/**
 * The form beside the map. `onChange(origin, destination)` shows the places that are chosen so far, null for none;
 * `onPlaced(delivery)` hears of the new delivery.
 */
export class OrderForm {
    #form = byId("order");
    #opener = byId("order-open");
    #message = byId("order-message");
    /** The same for every try to place one order: an answer that got lost must not make two of it. */
    #key = "";
    #onChange;
    #onPlaced;

    constructor({ onChange, onPlaced }) {
        this.#onChange = onChange;
        this.#onPlaced = onPlaced;
        this.#message.before(...termFields());
        this.#opener.addEventListener("click", () => (this.isOpen ? this.close() : this.#open()));
        byId("order-cancel").addEventListener("click", () => this.close());
        this.#form.addEventListener("input", () => this.#changed());
        this.#form.addEventListener("submit", (event) => {
            event.preventDefault();
            this.#place();
        });
        this.#form.addEventListener("keydown", (event) => {
            if (event.key !== "Escape") return;
            event.stopPropagation();
            this.close();
        });
    }

    get isOpen() {
        return !this.#form.hidden;
    }

    /** Takes a click on the map: the first is where the parcel is picked up, the next one where it goes. */
    take({ lat, lng }) {
        const { origin, destination } = this.#form.elements;
        const field = parsePlace(origin.value) ? destination : origin;
        field.value = placeText({ lat, lon: lng });
        this.#changed();
    }

    close() {
        this.#form.hidden = true;
        this.#form.reset();
        this.#opener.setAttribute("aria-expanded", "false");
        this.#onChange(null, null);
    }

    #open() {
        this.#form.hidden = false;
        this.#opener.setAttribute("aria-expanded", "true");
        this.#form.elements.origin.focus();
        this.#changed();
    }

    #changed() {
        this.#key = randomKey();
        const [origin, destination] = this.#places();
        const next = !origin ? "Click on the map where the parcel is picked up, or type the place."
            : !destination ? "Now click where it goes." : "";
        this.#say(next, false);
        this.#onChange(origin, destination);
    }

    #places() {
        const { origin, destination } = this.#form.elements;
        return [parsePlace(origin.value), parsePlace(destination.value)];
    }

    /** Members that are undefined are left out of the request. */
    #terms() {
        const { reference, priority, earliest, latest } = this.#form.elements;
        const time = (input) => (input.value ? new Date(input.value).toISOString() : undefined);
        return {
            reference: reference.value.trim() || undefined,
            priority: priority.value,
            earliest: time(earliest),
            latest: time(latest),
        };
    }

    async #place() {
        const [origin, destination] = this.#places();
        if (!origin || !destination) return this.#say("Give both places, as in 41.89020, 12.49220.", true);
        const submit = byId("order-submit");
        submit.disabled = true;
        try {
            const { body } = await call("POST", "/deliveries", {
                body: { origin, destination, weight: this.#form.elements.weight.valueAsNumber, ...this.#terms() },
                headers: { "Idempotency-Key": this.#key },
            });
            this.close();
            this.#onPlaced(body);
        } catch (problem) {
            if (problem.code === "invalid_body") this.#key = randomKey();
            this.#say(refusalText(problem), true);
        } finally {
            submit.disabled = false;
        }
    }

    #say(text, isProblem) {
        setText(this.#message, text);
        this.#message.classList.toggle("alarm", isProblem);
    }
}

/** The optional inputs. Their times are in the viewer's zone. */
function termFields() {
    const priorities = ["low", "normal", "high", "urgent"].map((name) => el("option", { selected: name === "normal" }, name));
    return [
        ["Reference", el("input", { name: "reference", placeholder: "optional", autocomplete: "off", maxlength: 128 })],
        ["Priority", el("select", { name: "priority" }, ...priorities)],
        ["Pick up after", el("input", { name: "earliest", type: "datetime-local" })],
        ["Deliver by", el("input", { name: "latest", type: "datetime-local" })],
    ].map(([title, input]) => el("label", {}, title, input));
}
