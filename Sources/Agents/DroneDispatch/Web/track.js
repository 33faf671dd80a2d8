// The page of a tracking link. It sends no credentials, and asks only for the delivery whose token is in its address.

import { byId, el, setData, setText, timeElement } from "./dom.js";
import { localTime, number, parseTime } from "./format.js";

const POLL_MS = 3_000;
const METRES_PER_DEGREE = 111_195;
/** The centre of the sketch, and the box around it that the places fill, in its own units. */
const SKETCH = { x: 160, y: 108, width: 230, height: 150 };

const HEADLINES = {
    pending: "Waiting for a drone",
    assigned: "A drone is going to pick it up",
    in_flight: "On its way",
    delivered: "Delivered",
    cancelled: "Cancelled",
    failed: "Not delivered",
};
const STEPS = { timestamp: "Ordered", assigned_at: "Drone assigned", picked_up_at: "Picked up", delivered_at: "Delivered" };

const time = (text) => localTime(parseTime(text));
const isClosed = ({ status }) => ["delivered", "cancelled", "failed"].includes(status);

function show(delivery) {
    const isScheduled = delivery.status === "pending" && parseTime(delivery.earliest) > Date.now();
    announce(delivery.status, isScheduled ? "Scheduled" : HEADLINES[delivery.status], detail(delivery));
    setText(byId("reference"), delivery.reference ?? "");
    notice("late", delivery.late ? `It was due by ${time(delivery.latest)}.` : "");
    const window = [delivery.earliest && `Pick-up after ${time(delivery.earliest)}`, delivery.latest && `Due by ${time(delivery.latest)}`];
    setText(byId("window"), window.filter(Boolean).join(" · "));
    byId("steps").replaceChildren(
        ...Object.entries(STEPS).map(([name, title]) =>
            el("li", { class: delivery[name] ? "done" : null }, title, delivery[name] ? timeElement(delivery[name]) : null)
        ),
    );
    draw(delivery);
}

function detail({ status, eta, position, destination }) {
    if (status === "failed" || status === "cancelled") return "Please contact the sender.";
    if (status === "delivered" || !eta) return "";
    const away = position ? `, ${number(Math.hypot(...offset(position, destination)) / 1_000, 1)} km to go` : "";
    return (parseTime(eta) > Date.now() ? `Expected at ${time(eta)}` : `Was expected at ${time(eta)}`) + away;
}

/** Metres east and south of `centre`. */
function offset(place, centre) {
    const east = (place.lon - centre.lon) * Math.cos(centre.lat * Math.PI / 180);
    return [east * METRES_PER_DEGREE, (centre.lat - place.lat) * METRES_PER_DEGREE];
}

function draw(delivery) {
    const { origin, destination } = delivery;
    const centre = { lat: (origin.lat + destination.lat) / 2, lon: (origin.lon + destination.lon) / 2 };
    const names = ["origin", "destination", "position"].filter((name) => delivery[name]);
    const offsets = names.map((name) => offset(delivery[name], centre));
    const reach = (axis) => 2 * Math.max(1, ...offsets.map((metres) => Math.abs(metres[axis])));
    const scale = Math.min(SKETCH.width / reach(0), SKETCH.height / reach(1));
    const points = offsets.map(([east, south]) => [SKETCH.x + east * scale, SKETCH.y + south * scale]);
    names.forEach((name, index) => byId(name).setAttribute("transform", `translate(${points[index].join(" ")})`));
    ["x1", "y1", "x2", "y2"].forEach((name, index) => byId("way").setAttribute(name, points.flat()[index]));
    byId("position").toggleAttribute("hidden", !delivery.position);
    byId("sketch").removeAttribute("hidden");
}

function announce(status, headline, text) {
    setData(document.body, "status", status);
    setText(byId("headline"), headline);
    setText(byId("detail"), text);
}

function notice(id, text) {
    setText(byId(id), text);
    byId(id).hidden = !text;
}

/** Returns whether the delivery can still change. */
async function refresh() {
    const token = location.pathname.split("/").at(-1);
    const response = await fetch(`/tracking/${token}`, { credentials: "omit", signal: AbortSignal.timeout(10_000) });
    if (response.status === 404) {
        announce("unknown", "This link is not valid", "Check that it is complete. A link expires a week after its delivery.");
        return false;
    }
    if (!response.ok) throw new Error(`status ${response.status}`);
    const delivery = await response.json();
    show(delivery);
    return !isClosed(delivery);
}

async function follow() {
    let isOpen = true;
    try {
        if (!document.hidden) isOpen = await refresh();
        notice("offline", "");
    } catch {
        notice("offline", "No connection. This page may be out of date, and keeps trying.");
    }
    if (isOpen) setTimeout(follow, POLL_MS);
}

follow();
