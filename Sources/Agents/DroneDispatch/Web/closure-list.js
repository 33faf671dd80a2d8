// The areas that operators have closed, each with its end and a button that reopens it.

import { byId, el, setText } from "./dom.js";
import { call, serverNow } from "./api.js";
import { age, number, parseTime } from "./format.js";
import { noFlyAreas } from "./fleet-city.js";
import { confirmed, refusalText } from "./fleet-forms.js";
import { periodText } from "./fleet-words.js";
import { keyedList } from "./keyed-list.js";

/** Returns a function that lists the closures of a city. `onSelect(area)` follows a click on a name, and `onReopened()` a reopening. */
export function closureList({ onSelect, onReopened }) {
    const message = byId("closures-message");
    const showRows = keyedList(byId("closures-list"), ({ id }) => id, makeRow);
    let closures = [];
    setInterval(() => showRows(closures), 1_000);
    return (city) => {
        closures = noFlyAreas(city).filter((area) => area.closure).sort((a, b) => parseTime(a.end) - parseTime(b.end));
        showRows(closures);
        setText(byId("closures-count"), number(byId("closures-list").children.length));
        byId("closures").hidden = closures.length === 0;
        setText(message, "");
    };

    function makeRow() {
        let closure = null;
        const name = el("button", { type: "button", class: "link", on: { click: () => onSelect(closure) } });
        const period = el("span", { class: "muted numeric" });
        const button = el("button", { type: "button", class: "small", on: { click: () => reopen(closure) } }, "Reopen");
        return {
            node: el("li", {}, name, period, button),
            fill(area) {
                closure = area;
                const isRunning = area.end && !(parseTime(area.start) > serverNow());
                setText(name, area.name);
                setText(period, periodText(area) + (isRunning ? ` (${age(parseTime(area.end) - serverNow())} left)` : ""));
                button.setAttribute("aria-label", `Reopen ${area.name}`);
            },
        };
    }

    async function reopen({ id, name }) {
        const consequence = "Drones may fly through the area at once, and orders that wait for it are assigned.";
        if (!await confirmed({ question: `Reopen “${name}”?`, consequence, action: "Reopen" })) return;
        try {
            await call("DELETE", `/fleet/closures/${encodeURIComponent(id)}`);
            onReopened();
        } catch (problem) {
            setText(message, refusalText(problem));
        }
    }
}
