// Helpers that the forms and action buttons of the fleet's page share.

import { el } from "./dom.js";

/** Parses "latitude, longitude" in degrees; returns null for anything else. */
export function parsePlace(text) {
    const parts = text.trim().split(/[\s,;]+/);
    const [lat, lon] = parts.map(Number);
    const isPlace = parts.length === 2 && !parts.includes("") && Math.abs(lat) <= 90 && Math.abs(lon) <= 180;
    return isPlace ? { lat, lon } : null;
}

/** Formats a place to about a metre. */
export function placeText({ lat, lon }) {
    return `${lat.toFixed(5)}, ${lon.toFixed(5)}`;
}

/** Returns the gateway's own words for a refused request, with each invalid field. */
export function refusalText(problem) {
    const fields = (problem.fields ?? []).map(({ name, reason }) => (name ? `${name}: ${reason}` : reason));
    return fields.length > 0 ? fields.join("; ") : [problem.title, problem.detail].filter(Boolean).join(": ") || problem.message;
}

/** Returns a new idempotency key. Pages without encryption have no `randomUUID`. */
export function randomKey() {
    return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Asks in a modal dialog, and resolves to true only if the button labelled `action` is pressed. */
export function confirmed({ question, consequence, action }) {
    const form = el(
        "form",
        { method: "dialog" },
        el("h2", { id: "confirm-title" }, question),
        el("p", {}, consequence),
        el(
            "div",
            { class: "actions" },
            el("button", { value: "no", autofocus: true }, "Cancel"),
            el("button", { value: "yes", class: "primary" }, action),
        ),
    );
    const dialog = el("dialog", { id: "confirm", "aria-labelledby": "confirm-title" }, form);
    document.body.append(dialog);
    dialog.showModal();
    return new Promise((resolve) => {
        dialog.addEventListener("close", () => {
            dialog.remove();
            resolve(dialog.returnValue === "yes");
        });
    });
}
