// The table of drones, with the lowest batteries first.

import { byId, el, setText } from "./dom.js";
import { batteryText } from "./fleet-words.js";
import { keyedList } from "./keyed-list.js";

const ROWS_MAX = 100;

/** An unknown charge may be the lowest. */
function charge(drone) {
    return drone.battery_unknown ? -1 : Math.round(drone.battery);
}

function makeRow(onSelect) {
    const name = el("button", { type: "button", class: "link", on: { click: () => onSelect(name.textContent) } });
    const type = el("td");
    const status = el("span");
    const meter = el("meter", { min: "0", max: "100", low: "20", high: "40", optimum: "100", "aria-hidden": "true" });
    const battery = el("td", { class: "n" });
    return {
        node: el("tr", {}, el("td", {}, name), type, el("td", {}, status), el("td", {}, meter), battery),
        fill(drone) {
            setText(name, drone.id);
            setText(type, drone.type);
            setText(status, drone.status);
            status.className = `chip drone ${drone.status}`;
            meter.value = drone.battery;
            meter.hidden = Boolean(drone.battery_unknown);
            setText(battery, batteryText(drone));
        },
    };
}

/** Returns a function that shows the drones. `onSelect(id)` is called for a click on one. */
export function droneTable(onSelect) {
    const showRows = keyedList(byId("drone-rows"), ({ id }) => id, () => makeRow(onSelect));
    return (drones) => {
        showRows(drones.toSorted((a, b) => charge(a) - charge(b)).slice(0, ROWS_MAX));
        const shown = drones.length > ROWS_MAX ? `${ROWS_MAX} of ${drones.length}` : `${drones.length} in all`;
        setText(byId("drone-count"), `${shown}, lowest battery first`);
    };
}
