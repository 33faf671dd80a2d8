// Shows the view that the address names, and mounts its panels when it is first shown.

import { setData } from "./dom.js";
import { report } from "./problems.js";
import { chosen, navigates, navigation } from "./energy-view.js";

const views = [...document.querySelectorAll("main > [data-view]")];
const tabs = [...document.querySelectorAll(".tabs a")];

/** The name of the visible view. An address with a choice of the live view opens that one. */
export function currentView() {
    if (views.some((view) => view.dataset.view === chosen("view"))) return chosen("view");
    return ["find", "order", "readings"].some(chosen) ? "live" : "building";
}

export function setUpTabs() {
    for (const tab of tabs) navigates(tab, { view: tab.dataset.tab });
    navigation.addEventListener("change", show);
    show();
}

function show() {
    const name = currentView();
    setData(document.body, "shown", name);
    for (const tab of tabs) tab.ariaCurrent = tab.dataset.tab === name ? "page" : null;
    for (const view of views) {
        view.hidden = view.dataset.view !== name;
        if (!view.hidden) view.querySelectorAll("[data-panel]:not([data-mounted])").forEach(mountPanel);
    }
}

/** A panel is a module `energy-NAME.js` that exports `mount(element)`. */
async function mountPanel(element) {
    element.dataset.mounted = "yes";
    try {
        await (await import(`./energy-${element.dataset.panel}.js`)).mount(element);
    } catch (error) {
        report(element.dataset.panel, error, "Reload the page to try again.");
    }
}
