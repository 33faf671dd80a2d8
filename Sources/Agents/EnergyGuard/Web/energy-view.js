// Which floors are shown and how, kept in the page's address: a reload, a bookmark or a screen on a wall has the same view.

import { byId } from "./dom.js";

/** Sets the controls as the address says. Values that they do not offer are ignored. */
export function restoreView() {
    const wanted = new URLSearchParams(location.search);
    byId("floor").value = wanted.get("find") ?? "";
    for (const option of byId("floor-order").options) if (option.value === wanted.get("order")) option.selected = true;
    for (const choice of byId("reading-count").querySelectorAll("input")) {
        if (choice.value === wanted.get("readings")) choice.checked = true;
    }
}

/** Puts a choice into the address; an empty one is left out. */
export function remember(name, value) {
    const address = new URL(location);
    if (value) address.searchParams.set(name, value);
    else address.searchParams.delete(name);
    history.replaceState(null, "", address);
}
