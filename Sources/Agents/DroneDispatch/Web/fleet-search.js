// The search field above the map. It also lets the keyboard reach the drones and no-fly areas on the canvas.

import { byId, el } from "./dom.js";

/** Names that are suggested while the user types. */
const SUGGESTIONS_MAX = 20;

/** Sets the field up. `candidates()` returns everything that can be found, each as `{ name, note, choose() }`. */
export function setUpSearch(candidates) {
    const field = byId("search");
    const find = () => {
        const text = field.value.trim().toLowerCase();
        const found = text ? candidates().filter(({ name }) => name.toLowerCase().includes(text)) : [];
        const exact = found.find(({ name }) => name.toLowerCase() === text);
        return exact ? [exact] : found.slice(0, SUGGESTIONS_MAX);
    };
    field.addEventListener("input", () => {
        field.setCustomValidity("");
        byId("search-list").replaceChildren(...find().map(({ name, note }) => el("option", { value: name }, note)));
    });
    byId("search-form").addEventListener("submit", (event) => {
        event.preventDefault();
        const [first] = find();
        field.setCustomValidity(first ? "" : "No drone or no-fly area has this in its name.");
        field.reportValidity();
        first?.choose();
    });
}
