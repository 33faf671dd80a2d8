// The open alerts of drones and deliveries.

import { byId, el, setText } from "./dom.js";
import { age, number, shortId } from "./format.js";
import { serverNow } from "./api.js";
import { report, resolved } from "./problems.js";
import { commandDrone } from "./fleet-commands.js";
import { alertText, isBreach } from "./fleet-words.js";
import { keyedList } from "./keyed-list.js";

/** Alerts that are listed; the heading counts all. */
const LISTED_MAX = 50;

/** The kinds that are about a delivery. An alert of any other kind is about a drone, and may name its delivery too. */
const deliveryKinds = new Set(["late", "waiting", "window_missed", "parcel_failed"]);

/**
 * Returns a function that shows a response of `GET /fleet/alerts`. `onSelect({ droneId, deliveryId })` follows a click on an alert,
 * and `onAcknowledged()` an acknowledgement.
 */
export function alertList({ onSelect, onAcknowledged }) {
    const key = (alert) => `${alert.kind} ${alert.drone_id} ${alert.delivery_id} ${alert.subject}`;
    const showRows = keyedList(byId("alerts-list"), key, makeRow);
    return ({ count, items }) => {
        setText(byId("alerts-count"), count === 0 ? "Nothing needs attention" : `${number(count)} to look at`);
        byId("alerts").classList.toggle("some", count > 0);
        showRows(items.slice(0, LISTED_MAX));
    };

    function makeRow() {
        let target = {};
        const [subject, text, detail] = [el("b"), el("span"), el("small")];
        const select = el("button", { type: "button", class: "alert", on: { click: () => onSelect(target) } }, subject, text, detail);
        const button = el("button", { type: "button", class: "small", on: { click: () => acknowledge(target.droneId) } }, "Acknowledge");
        return {
            node: el("li", {}, select, button),
            fill(alert) {
                target = deliveryKinds.has(alert.kind) ? { deliveryId: alert.delivery_id } : { droneId: alert.drone_id };
                setText(subject, target.droneId ?? alert.reference ?? shortId(target.deliveryId));
                select.classList.toggle("breach", isBreach(alert));
                setText(text, ` ${alertText(alert)}, ${age(serverNow() - Date.parse(alert.since))}`);
                setText(detail, alert.detail ?? "");
                select.title = target.droneId ?? target.deliveryId;
                button.hidden = !alert.needs_acknowledgement;
            },
        };
    }

    async function acknowledge(droneId) {
        try {
            await commandDrone(droneId, "acknowledge");
            onAcknowledged();
            resolved("acknowledging");
        } catch (problem) {
            report("acknowledging", problem);
        }
    }
}
