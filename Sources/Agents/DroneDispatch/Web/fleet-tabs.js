// The tabs of the panel that the deliveries, the drones and the charts share.

import { byId } from "./dom.js";

const STEPS = { ArrowLeft: -1, ArrowRight: 1 };

/** Shows the first tab, or the one that contains the element named by the address's fragment. */
export function setUpTabs() {
    const tabs = [...byId("list-tabs").children];
    const paneOf = (tab) => byId(tab.getAttribute("aria-controls"));
    const show = (chosen) => {
        for (const tab of tabs) {
            tab.ariaSelected = String(tab === chosen);
            tab.tabIndex = tab === chosen ? 0 : -1;
            paneOf(tab).hidden = tab !== chosen;
        }
    };
    const addressed = () => {
        const target = document.getElementById(location.hash.slice(1));
        return tabs.find((tab) => tab === target || paneOf(tab).contains(target));
    };
    for (const [index, tab] of tabs.entries()) {
        tab.addEventListener("click", () => show(tab));
        tab.addEventListener("keydown", ({ key, altKey }) => {
            if (altKey || !(key in STEPS)) return;
            const next = tabs.at((index + STEPS[key]) % tabs.length);
            show(next);
            next.focus();
        });
    }
    addEventListener("hashchange", () => addressed() && show(addressed()));
    show(addressed() ?? tabs[0]);
}
