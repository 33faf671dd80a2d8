// What is selected: a drone, or a delivery, or a drone with its delivery.

import { byId, el, setText, setTime } from "./dom.js";
import { call, serverNow } from "./api.js";
import { report, resolved } from "./problems.js";
import { age, duration, nothing, number, parseTime, words } from "./format.js";
import { deliveryAge, deliveryTone, isOpen } from "./fleet-table.js";
import { isSilent } from "./fleet-stores.js";
import { symbolElement } from "./drone-symbols.js";
import { setUpDroneCommands } from "./fleet-commands.js";
import { distance } from "./fleet-geometry.js";
import { alertText, batteryText, clearanceText, reasonText } from "./fleet-words.js";

const svg = "http://www.w3.org/2000/svg";

/** How long a first click on "Cancel delivery" waits for the second one, in milliseconds. */
const CONFIRM_MS = 4_000;

/**
 * The panel of details. `show(record, delivery)` with what there is; both null hides it. `onChange(delivery)` hears of one
 * that was cancelled here, and `onRemoved()` of a vehicle that was removed.
 */
export class Details {
    #panel = byId("details");
    #drone = byId("details-drone");
    #delivery = byId("details-delivery");
    #fields = new Map();
    #cancel = byId("details-cancel");
    #shown = null;
    #asked = null;
    #showCommands;

    constructor({ onClose, onChange, onRemoved }) {
        this.#showCommands = setUpDroneCommands(onRemoved);
        this.#cancel.addEventListener("click", () => this.#cancelDelivery(onChange));
        byId("details-close").addEventListener("click", onClose);
        addEventListener("keydown", (event) => {
            if (event.key === "Escape" && !document.querySelector("dialog[open]")) onClose();
        });
    }

    get isFollowing() {
        return !this.#panel.hidden && byId("details-follow").checked;
    }

    /** Draws the battery over the last hour, from the places of `GET /drones/{id}/trail`. */
    showPast(places) {
        const line = byId("details-battery-line");
        // Without the `hidden` property of HTML elements.
        line.toggleAttribute("hidden", places.length < 2);
        if (places.length < 2) return;
        const [start, end] = [Date.parse(places[0].at), Date.parse(places.at(-1).at)];
        const points = places.map(({ at, battery }) => (
            `${((Date.parse(at) - start) / (end - start) * 230).toFixed(1)},${(40 - battery * 0.38).toFixed(1)}`));
        const shape = document.createElementNS(svg, "polyline");
        shape.setAttribute("points", points.join(" "));
        const text = document.createElementNS(svg, "text");
        text.setAttribute("y", "50");
        text.textContent = `Battery, last ${duration(end - start)}`;
        line.setAttribute("viewBox", "0 0 230 52");
        line.replaceChildren(shape, text);
    }

    /** Scrolls to the panel where it is not over the map, as on a phone. */
    bringIntoView() {
        if (getComputedStyle(this.#panel).position !== "absolute") this.#panel.scrollIntoView({ block: "nearest" });
    }

    /** How much of the map's right side the panel covers, in pixels. */
    get covered() {
        const isOver = !this.#panel.hidden && getComputedStyle(this.#panel).position === "absolute";
        return isOver ? this.#panel.offsetWidth + 10 : 0;
    }

    show(record, delivery) {
        this.#panel.hidden = !record && !delivery;
        this.#drone.hidden = !record;
        this.#delivery.hidden = !delivery;
        if (record) this.#showDrone(record);
        if (delivery) this.#showDelivery(delivery, record?.drone);
    }

    /** Cancels the delivery at the second click. */
    async #cancelDelivery(onChange) {
        const { id } = this.#shown;
        if (this.#asked !== id) {
            this.#ask(id);
            setTimeout(() => this.#ask(null), CONFIRM_MS);
            return;
        }
        this.#ask(null);
        try {
            const { body } = await call("POST", `/deliveries/${encodeURIComponent(id)}/cancel`);
            resolved("cancelling");
            if (body?.id === id) onChange(body);
        } catch (problem) {
            report("cancelling", problem);
        }
    }

    #ask(id) {
        this.#asked = id;
        setText(this.#cancel, id ? "Click again to cancel it" : "Cancel delivery");
    }

    #showDrone(record) {
        const { drone } = record;
        setText(byId("details-drone-id"), drone.id);
        const type = byId("details-drone-type");
        if (type.dataset.type !== drone.type) {
            type.dataset.type = drone.type;
            type.replaceChildren(symbolElement(drone.type), ` ${drone.type}`);
        }
        const chip = byId("details-drone-status");
        setText(chip, drone.status);
        chip.className = `chip drone ${drone.status}`;
        const meter = byId("details-battery");
        meter.value = drone.battery;
        meter.hidden = Boolean(drone.battery_unknown);
        setText(byId("details-battery-text"), batteryText(drone, 1));
        this.#showCommands(drone);

        const list = this.#drone.querySelector("dl");
        this.#set(list, "Flight", drone.speed > 0
            ? `${number(drone.speed, 1)} m/s to ${compass(drone.heading)} (${number(drone.heading)}°)` : "at rest");
        this.#set(list, "Height", drone.altitude > 0 ? `${number(drone.altitude)} m` : null);
        this.#set(list, "Cleared for", clearanceText(drone));
        const { lat, lon } = drone.position ?? {};
        this.#set(list, "Position", Number.isFinite(lat) ? `${lat.toFixed(5)}, ${lon.toFixed(5)}` : nothing);
        const at = drone.charge_point ?? "yes";
        this.#set(list, "At a charge point", drone.at_charge ? (drone.queued ? `${at}, waits for a place` : at) : null);
        this.#set(list, "Out of service", outOfServiceText(drone));
        this.#set(list, "Alerts", drone.alerts?.map(alertText).join("; ") || null).classList.add("alarm");
        const silent = isSilent(record);
        const seen = this.#set(list, "Last report", `${age(Date.now() - record.seenAt)} ago`);
        seen.classList.toggle("alarm", silent);
    }

    #showDelivery(delivery, drone) {
        if (this.#shown?.id !== delivery.id) this.#ask(null);
        this.#shown = delivery;
        // A parcel on board cannot be cancelled.
        this.#cancel.hidden = delivery.status !== "pending" && delivery.status !== "assigned";
        const chip = byId("details-delivery-status");
        setText(chip, words(delivery.status));
        chip.className = `chip ${deliveryTone[delivery.status] ?? ""}`;
        setText(byId("details-delivery-id"), delivery.id);
        showPhases(delivery);
        const list = this.#delivery.querySelector("dl");
        const tracking = byId("details-tracking");
        tracking.hidden = !delivery.tracking_path;
        if (delivery.tracking_path) tracking.pathname = delivery.tracking_path;
        this.#set(list, "Reference", delivery.reference ?? null);
        this.#set(list, "Goes back", delivery.returning && isOpen(delivery) ? "to the sender at A" : null);
        this.#set(list, "Priority", delivery.priority ?? "normal");
        this.#set(list, "Reason", delivery.reason ? reasonText(delivery.reason) : null);
        this.#set(list, "Late", latenessText(delivery)).classList.add("alarm");
        this.#set(list, "Weight", `${number(delivery.weight, 2)} kg`);
        this.#set(list, "Drone", delivery.drone_id ?? nothing);
        this.#set(list, "A to B, direct", kilometres(distance(delivery.origin, delivery.destination)));
        const { origin, destination } = delivery;
        for (const [end, status, place] of [["A", "assigned", origin], ["B", "in_flight", destination]]) {
            const isNext = delivery.status === status && drone?.position;
            this.#set(list, `To ${end}, direct`, isNext ? kilometres(distance(drone.position, place)) : null);
        }
        this.#set(list, "Open for", isOpen(delivery) ? age(deliveryAge(delivery)) : null);
        this.#set(list, "Took", delivery.status === "delivered" ? duration(deliveryAge(delivery)) : null);
        for (const [name, moment] of [
            ["Created", delivery.timestamp], ["Assigned", delivery.assigned_at], ["Picked up", delivery.picked_up_at],
            ["Delivered", delivery.delivered_at], ["Expected", isOpen(delivery) ? delivery.eta : null],
            ["Earliest", delivery.earliest], ["Latest", delivery.latest],
        ]) {
            this.#setTime(list, name, moment, delivery.timestamp);
        }
    }

    /** Sets one line of a list; null takes it away. Returns the value's element. */
    #set(list, name, text) {
        const key = `${list.id} ${name}`;
        let field = this.#fields.get(key);
        if (!field) {
            field = { term: el("dt", {}, name), value: el("dd", { class: "numeric" }) };
            list.append(field.term, field.value);
            this.#fields.set(key, field);
        }
        field.term.hidden = field.value.hidden = text === null;
        if (text !== null && !field.time) setText(field.value, text);
        return field.value;
    }

    #setTime(list, name, moment, start) {
        const ms = parseTime(moment);
        const value = this.#set(list, name, Number.isFinite(ms) ? "" : null);
        if (!Number.isFinite(ms)) return;
        const field = this.#fields.get(`${list.id} ${name}`);
        if (!field.time) {
            field.time = el("time");
            field.since = el("span", { class: "muted" });
            value.replaceChildren(field.time, field.since);
        }
        setTime(field.time, ms);
        const passed = ms - parseTime(start);
        const isStep = ["Assigned", "Picked up", "Delivered"].includes(name) && passed >= 0;
        setText(field.since, isStep ? ` +${duration(passed)}` : "");
    }
}

function outOfServiceText({ fault, grounded, suspended }) {
    const causes = new Set([grounded && "grounded", suspended && "suspended", fault && words(fault)].filter(Boolean));
    return [...causes].join(", ") || null;
}

/** Returns by how much a delivery has missed its latest time; null if it has not. */
function latenessText(delivery) {
    if (!delivery.late) return null;
    const end = isOpen(delivery) ? serverNow() : parseTime(delivery.delivered_at);
    return Number.isFinite(end) ? `by ${age(end - parseTime(delivery.latest))}` : "yes";
}

/** A bar of what the delivery's time went into: waiting, the way to the parcel, the way with it. */
function showPhases(delivery) {
    const end = parseTime(delivery.delivered_at) || (isOpen(delivery) ? serverNow() : NaN);
    const moments = [delivery.timestamp, delivery.assigned_at, delivery.picked_up_at].map(parseTime);
    const phases = [["waiting", "pending"], ["to the parcel", "empty"], ["with the parcel", "loaded"]];
    const parts = phases.map(([name, kind], index) => {
        const from = moments[index];
        const to = moments.slice(index + 1).find(Number.isFinite) ?? end;
        return Number.isFinite(from) && to > from ? { name, kind, ms: to - from } : null;
    }).filter(Boolean);
    const bar = byId("details-phases");
    bar.hidden = parts.length === 0;
    bar.setAttribute("aria-label", parts.map(({ name, ms }) => `${name} ${duration(ms)}`).join(", "));
    bar.replaceChildren(...parts.map(({ name, kind, ms }) => {
        const part = el("span", { class: kind, title: `${name}: ${duration(ms)}` });
        part.style.flexGrow = ms;
        return part;
    }));
}

function kilometres(metres) {
    return metres < 1_000 ? `${number(metres)} m` : `${number(metres / 1_000, 2)} km`;
}

function compass(degrees) {
    if (!Number.isFinite(degrees)) return "";
    return ["N", "NE", "E", "SE", "S", "SW", "W", "NW"][Math.round((((degrees % 360) + 360) % 360) / 45) % 8];
}
