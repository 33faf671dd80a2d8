// Closing an area: a circle or a polygon, drawn on the map or typed, with a name and an end. The fields hold the whole draft.

import { byId, setText } from "./dom.js";
import { call } from "./api.js";
import { distance } from "./fleet-geometry.js";
import { parsePlace, placeText, randomKey, refusalText } from "./fleet-forms.js";

/** The form beside the map. `onChange(draft)` gets the shape so far, or null once the form is closed; `onClosed()` follows a success. */
export class ClosureForm {
    #form = byId("closure");
    #fields = this.#form.elements;
    #opener = byId("closure-open");
    #message = byId("closure-message");
    /** The same for every attempt with one draft, so that a lost response does not close the area twice. */
    #key = "";
    #onChange;
    #onClosed;

    constructor({ onChange, onClosed }) {
        this.#onChange = onChange;
        this.#onClosed = onClosed;
        this.#opener.addEventListener("click", () => (this.isOpen ? this.close() : this.#open()));
        byId("closure-cancel").addEventListener("click", () => this.#cancel());
        byId("closure-undo").addEventListener("click", () => this.#undo());
        this.#form.addEventListener("input", () => this.#update());
        this.#form.addEventListener("submit", (event) => {
            event.preventDefault();
            this.#submit();
        });
        addEventListener("keydown", (event) => {
            if (event.key === "Escape" && this.isOpen && !document.querySelector("dialog[open]")) this.#cancel();
        });
    }

    get isOpen() {
        return !this.#form.hidden;
    }

    /** Takes a click on the map: the next corner, or first the centre and then a point of the edge. */
    take(position) {
        const circleStep = parsePlace(this.#fields.center.value) ? 1 : 0;
        this.movePoint(this.#isCircle ? circleStep : this.#cornerLines.length, position);
    }

    /** Sets a corner, or a circle's centre (0) or edge (1), to a Leaflet position. */
    movePoint(index, { lat, lng: lon }) {
        const { center, radius, corners } = this.#fields;
        const text = placeText({ lat, lon });
        if (!this.#isCircle) {
            const lines = this.#cornerLines;
            if (lines[index - 1] !== text) lines[index] = text;
            corners.value = lines.join("\n");
        } else if (index === 0) {
            center.value = text;
        } else {
            radius.value = Math.ceil(distance(parsePlace(center.value), { lat, lon }));
        }
        this.#update();
    }

    close() {
        this.#form.hidden = true;
        this.#form.reset();
        this.#opener.setAttribute("aria-expanded", "false");
        this.#onChange(null);
    }

    get #isCircle() {
        return this.#fields.shape.value === "circle";
    }

    get #cornerLines() {
        return this.#fields.corners.value.split("\n").filter((line) => line.trim());
    }

    get #draft() {
        if (!this.#isCircle) return { corners: this.#cornerLines.map(parsePlace).filter(Boolean) };
        return { center: parsePlace(this.#fields.center.value), radius: this.#fields.radius.valueAsNumber };
    }

    #open() {
        this.#form.hidden = false;
        this.#opener.setAttribute("aria-expanded", "true");
        // On a phone no keyboard opens, and the map above the form stays in view.
        this.#fields.shape[0].focus({ preventScroll: true });
        this.#update();
        this.#form.scrollIntoView({ block: "nearest" });
    }

    #cancel() {
        this.close();
        this.#opener.focus();
    }

    #undo() {
        const { center, radius, corners } = this.#fields;
        if (this.#isCircle) (radius.value ? radius : center).value = "";
        else corners.value = this.#cornerLines.slice(0, -1).join("\n");
        this.#update();
    }

    #update() {
        this.#key = randomKey();
        const { center, radius, corners, duration, end } = this.#fields;
        const uses = [[center, this.#isCircle], [radius, this.#isCircle], [corners, !this.#isCircle], [end, !duration.value]];
        for (const [field, isUsed] of uses) field.disabled = field.closest("label").hidden = !isUsed;
        this.#say(this.#missingStep() ?? "Drag the handles to adjust the area.", false);
        this.#onChange(this.#draft);
    }

    /** Returns what the shape still lacks, as an instruction; null if it is complete. */
    #missingStep() {
        const { center, radius, corners } = this.#draft;
        if (this.#isCircle) {
            if (!center) return "Click the centre on the map, or type it as latitude, longitude.";
            return radius > 0 ? null : "Now click the edge, or type the radius.";
        }
        const invalid = this.#cornerLines.findIndex((line) => !parsePlace(line));
        if (invalid >= 0) return `Corner ${invalid + 1} is not a latitude and a longitude.`;
        return corners.length >= 3 ? null : "Click at least three corners on the map, or type one to a line.";
    }

    async #submit() {
        const missing = this.#missingStep();
        if (missing) return this.#say(missing, true);
        const { name, duration, end } = this.#fields;
        const { corners, ...circle } = this.#draft;
        const body = {
            name: name.value.trim(),
            ...(corners ? { polygon: corners.map(({ lat, lon }) => [lon, lat]) } : circle),
            ...(duration.value ? { duration_ms: duration.value * 60_000 } : { end: new Date(end.value).toISOString() }),
        };
        const submit = byId("closure-submit");
        submit.disabled = true;
        try {
            await call("POST", "/fleet/closures", { body, headers: { "Idempotency-Key": this.#key } });
            this.#cancel();
            this.#onClosed();
        } catch (problem) {
            // The gateway would repeat its refusal for this key. After any other failure, the closure may exist.
            if ([409, 422].includes(problem.status)) this.#key = randomKey();
            this.#say(refusalText(problem), true);
        } finally {
            submit.disabled = false;
        }
    }

    #say(text, isProblem) {
        setText(this.#message, text);
        this.#message.classList.toggle("alarm", isProblem);
        if (isProblem) this.#message.scrollIntoView({ block: "nearest" });
    }
}
