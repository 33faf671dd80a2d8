// The state of the view, kept in the page's address: a reload, a bookmark or a screen on a wall shows the same.

import { byId, el } from "./dom.js";

/** Fires `change` after `go` and after the browser's back and forward buttons. */
export const navigation = new EventTarget();
addEventListener("popstate", () => navigation.dispatchEvent(new Event("change")));

/** The value of a parameter of the address, or null. */
export function chosen(name) {
    return new URLSearchParams(location.search).get(name);
}

/** Sets the controls of the live view as the address says. Values that they do not offer are ignored. */
export function restoreView() {
    byId("floor").value = chosen("find") ?? "";
    for (const option of byId("floor-order").options) if (option.value === chosen("order")) option.selected = true;
    for (const choice of byId("reading-count").querySelectorAll("input")) {
        if (choice.value === chosen("readings")) choice.checked = true;
    }
}

/** The address with some parameters changed; an empty or null value removes one. */
function changed(changes) {
    const address = new URL(location);
    address.hash = "";
    for (const [name, value] of Object.entries(changes)) {
        if ((value ?? "") === "") address.searchParams.delete(name);
        else address.searchParams.set(name, value);
    }
    return address;
}

/** Puts a choice into the address without a new entry in the history. */
export function remember(name, value) {
    history.replaceState(null, "", changed({ [name]: value }));
}

/** Changes parameters of the address as a step that the back button undoes. */
export function go(changes) {
    history.pushState(null, "", changed(changes));
    navigation.dispatchEvent(new Event("change"));
}

/** Makes a link change the address without loading the page again. It can still be opened in a new tab. */
export function navigates(anchor, changes) {
    anchor.href = changed(changes);
    anchor.addEventListener("click", (event) => {
        if (event.ctrlKey || event.metaKey || event.shiftKey) return;
        event.preventDefault();
        go(changes);
    });
    return anchor;
}

/** A new link that changes parameters of the address. */
export function link(changes, ...children) {
    return navigates(el("a", {}, ...children), changes);
}
