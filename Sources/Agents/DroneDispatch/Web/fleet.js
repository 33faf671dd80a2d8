// The fleet's page: brings the stores, the stream, the map, the table and the statistics together.

import { byId, el, onThemeChange, setData, setText, throttled } from "./dom.js";
import { words } from "./format.js";
import { get, gateway, serverNow, session } from "./api.js";
import { EventStream } from "./sse.js";
import { poll } from "./poll.js";
import { report, resolved } from "./problems.js";
import { showConnection } from "./connection.js";
import { setUpSignIn } from "./signin.js";
import { setUpHealth } from "./health.js";
import { loadLibrary } from "./library.js";
import { DeliveryStore, DroneStore } from "./fleet-stores.js";
import { DeliveryTable } from "./fleet-table.js";
import { droneTable } from "./drone-table.js";
import { FleetMap } from "./fleet-map.js";
import { Details } from "./fleet-details.js";
import { OrderForm } from "./fleet-order.js";
import { Selection } from "./fleet-selection.js";
import { fleetTile, pastStats, showDispatcher, showStats } from "./fleet-statistics.js";
import { droneStatuses, droneTypes, symbolElement } from "./drone-symbols.js";
import { History, MOMENTS_EVERY_MS } from "./fleet-history.js";
import { FleetCharts } from "./fleet-charts.js";
import { alertList } from "./fleet-alerts.js";
import { cityReader, noFlyAreas } from "./fleet-city.js";
import { setUpFleetCommands } from "./fleet-commands.js";
import { setUpSearch } from "./fleet-search.js";
import { setUpTabs } from "./fleet-tabs.js";
import { batteryText } from "./fleet-words.js";
import { ClosureForm } from "./closure-form.js";
import { closureList } from "./closure-list.js";

/** How often the statistics are asked for; and how often the lists are read again, in case an event was lost (ms). */
const STATS_EVERY_MS = 3_000;
const LISTS_EVERY_MS = 60_000;
/** How often the city and the alerts are read without an event that announces a change (ms). */
const CITY_EVERY_MS = 5_000;
/** The selected drone's past is read again after this time (ms). */
const TRAIL_EVERY_MS = 30_000;
/** The statistics and the table change at most this often, and the selected one's details; the map by itself (ms). */
const RENDER_EVERY_MS = 1_000;
const DETAILS_EVERY_MS = 100;

let map = null;
let city = null;
let tiles = null;
/** Classes and states of drones that the map leaves out. */
const hidden = new Set();
/** Counts the stream's connections: a list is current when it was read since the last one began. */
let connection = 0;
/** The last answer of `GET /fleet/stats`. */
let stats = null;
let dronesAsOf = -1;
let deliveriesAsOf = -1;

const drones = new DroneStore({
    onChange: (record) => {
        map?.drones.update(record);
        if (record.drone.id === selection.droneId) {
            selection.followDrone(record.drone);
            if (details.isFollowing && !history.isLookingBack) map?.follow(record.drone.position, details.covered);
        }
        renderFleetTile();
    },
    onRemove: (id) => {
        map?.drones.remove(id);
        if (id === selection.droneId) selection.clear();
        renderFleetTile();
    },
});
const deliveries = new DeliveryStore({
    onChange: () => renderTable(),
    onShort: throttled(2_000, () => deliveriesPoll.now()),
});
const selection = new Selection({
    findDrone: (id) => drones.records.get(id)?.drone,
    onChange: () => renderSelection(),
});
const details = new Details({
    onClose: () => selection.clear(),
    onChange: (delivery) => take(delivery),
    onRemoved: () => dronesPoll.now(),
});
const charts = new FleetCharts();
const history = new History({
    onShow: (past) => {
        setData(document.body, "time", past ? "past" : "live");
        for (const note of document.querySelectorAll(".window")) setText(note, past ? "in that minute" : "over the last 5 min");
        map?.showPast(past?.items);
        map?.setCity(past?.city ?? city, past?.city ? Date.parse(past.at) : serverNow());
        if (past) {
            updateFleetTile(new Map(past.items.map((drone) => [drone.id, { drone, seenAt: Infinity }])));
            showStats(pastStats(past, charts.minuteOf(Date.parse(past.at))));
        } else {
            renderFleetTile();
            if (stats) showStats(stats);
        }
        map?.showQueues(queues());
        dronesThen = past && new Map(past.items.map((drone) => [drone.id, drone]));
        renderSelection();
    },
    onMoments: (items) => charts.showMoments(items),
});
const order = new OrderForm({
    onChange: (origin, destination) => map?.plan(origin, destination),
    onPlaced: (delivery) => {
        take(delivery);
        selection.selectDelivery(delivery);
        // It may have a drone already: that event can overtake the answer.
        selection.refresh();
    },
});
const closureForm = new ClosureForm({
    onChange: (draft) => map?.sketch.show(draft),
    onClosed: () => cityPoll.now(),
});
// A form takes the clicks on the map and needs it uncovered, so it closes the other form and the details.
for (const [opener, other] of [["order-open", closureForm], ["closure-open", order]]) {
    byId(opener).addEventListener("click", () => {
        other.close();
        selection.clear();
    });
}
const showClosures = closureList({ onSelect: (area) => map?.showArea(area), onReopened: () => cityPoll.now() });
const showAlerts = alertList({
    onSelect: ({ droneId, deliveryId }) => (droneId ? showDrone(droneId) : selection.selectDeliveryId(deliveryId)),
    onAcknowledged: () => alertsPoll.now(),
});
const table = new DeliveryTable(deliveries, {
    onSelect: (delivery) => {
        selection.selectDelivery(delivery);
        reveal(drones.records.get(selection.droneId)?.drone.position ?? delivery.origin);
    },
    onFilter: (filter) => {
        deliveries.choose(filter);
        table.render();
        deliveriesPoll.now();
    },
});

const showDroneTable = droneTable(showDrone);
const updateFleetTile = fleetTile();
const renderFleetTile = throttled(RENDER_EVERY_MS, () => {
    // Before the first list nothing is known, which is not the same as none; events tell of some drones only.
    if (dronesAsOf < 0) return;
    showDroneTable(allDrones());
    if (!history.isLookingBack) updateFleetTile(drones.records);
});
const renderTable = throttled(RENDER_EVERY_MS, () => table.render());
/** The drones as they were, while one looks back. */
let dronesThen = null;
let trailOf = null;
const renderSelection = throttled(DETAILS_EVERY_MS, () => {
    if (selection.droneId !== trailOf) readTrail();
    const then = dronesThen?.get(selection.droneId);
    const record = (dronesThen ? then && { drone: then, seenAt: Infinity } : drones.records.get(selection.droneId)) ?? null;
    // What a delivery says is of now: in the past it is not that of the drone.
    const delivery = dronesThen && selection.followsDrone ? null : selection.delivery;
    const carried = delivery && record?.drone.delivery_id === delivery.id;
    details.show(record, delivery);
    table.mark(selection.deliveryId);
    const route = record?.drone.route?.length > 1 ? record.drone.route : null;
    map?.select(selection.droneId, delivery, carried || !delivery ? record?.drone.position : null, route);
});

setUpSignIn();
setUpTabs();
setUpLegend();
setUpSearch(() => [
    ...allDrones().map(({ id, type, status }) => ({ name: id, note: `${type}, ${words(status)}`, choose: () => showDrone(id) })),
    ...noFlyAreas(city).map((area) => ({ name: area.name || area.id, note: "no-fly area", choose: () => map?.showArea(area) })),
]);
setUpFleetCommands(allDrones);
setUpHealth();

const stream = new EventStream("/fleet/stream", {
    onEvent: (name, document) => {
        if (name === "drone") {
            drones.apply(document);
        } else if (name === "delivery") {
            deliveries.apply(document);
            selection.followDelivery(document);
        } else if (name === "city") {
            cityPoll.now();
        } else if (name === "alert") {
            readAlertsSoon();
        } else if (name === "reset") {
            readLists();
        }
    },
    onOpen: () => {
        connection += 1;
        readLists();
    },
    onChange: () => renderConnection(),
});
const renderConnection = showConnection(stream, () => dronesAsOf === connection && deliveriesAsOf === connection);

const dronesPoll = poll("drones", LISTS_EVERY_MS, async () => {
    const began = connection;
    await drones.load();
    dronesAsOf = began;
    renderFleetTile();
});
const deliveriesPoll = poll("deliveries", LISTS_EVERY_MS, async () => {
    const began = connection;
    await deliveries.load();
    deliveriesAsOf = began;
    table.render();
});
stream.start();
poll("statistics", STATS_EVERY_MS, async () => {
    try {
        stats = await get("/fleet/stats");
        showDispatcher(stats);
        if (!history.isLookingBack) showStats(stats);
        for (const tiles of document.querySelectorAll(".statistics")) tiles.classList.remove("old");
        setText(byId("served-by"), gateway.name ? `Served by ${gateway.name}` : "");
    } catch (problem) {
        for (const tiles of document.querySelectorAll(".statistics")) tiles.classList.add("old");
        throw problem;
    }
});

poll("history", MOMENTS_EVERY_MS, () => history.refresh());
poll("service levels", MOMENTS_EVERY_MS, async () => charts.showMinutes((await get("/fleet/service-levels")).items));
const alertsPoll = poll("alerts", CITY_EVERY_MS, async () => showAlerts(await get("/fleet/alerts")));
const readAlertsSoon = throttled(RENDER_EVERY_MS, () => alertsPoll.now());
const readCity = cityReader();
let announceCity;
const firstCity = new Promise((resolve) => {
    announceCity = resolve;
});
const cityPoll = poll("city", CITY_EVERY_MS, async () => {
    const found = await readCity();
    if (found === city) return;
    city = found;
    announceCity();
    showClosures(city);
    if (!history.isLookingBack) map?.setCity(city, serverNow());
});
poll("map tiles", LISTS_EVERY_MS, async () => {
    tiles = await get("/fleet/tiles");
    map?.ground.setTiles(tiles);
});
setInterval(() => { if (selection.droneId) readTrail(); }, TRAIL_EVERY_MS);

/** Reads where the selected drone was, for the map and for its battery's line. */
async function readTrail() {
    trailOf = selection.droneId;
    const id = trailOf;
    details.showPast([]);
    if (!id) return;
    try {
        const { items } = await get(`/drones/${encodeURIComponent(id)}/trail`);
        if (id !== selection.droneId) return;
        details.showPast(items);
        map?.showTrail(id, items.slice(-180));
        resolved("trail");
    } catch (problem) {
        report("trail", problem);
    }
}

/** How many drones charge and wait at each charge point; nothing is known of that in the past. */
function queues() {
    if (history.isLookingBack) return null;
    const found = {};
    for (const { drone } of drones.records.values()) {
        if (!drone.at_charge || !drone.charge_point || (drone.status !== "charging" && drone.status !== "retiring")) continue;
        const queue = (found[drone.charge_point] ??= { charging: 0, queued: 0 });
        queue[drone.queued ? "queued" : "charging"] += 1;
    }
    return found;
}

/** Takes in a delivery that an answer has brought; its event may come later. */
function take(delivery) {
    deliveries.apply(delivery);
    selection.followDelivery(delivery);
}

function allDrones() {
    return Array.from(drones.records.values(), ({ drone }) => drone);
}

function showDrone(id) {
    selection.selectDrone(id);
    reveal(drones.records.get(id)?.drone.position);
}

function readLists() {
    dronesPoll.now();
    deliveriesPoll.now();
    selection.refresh();
}

/** Brings a place into the part of the map that the details leave free. */
function reveal(position) {
    renderSelection();
    setTimeout(() => {
        map?.reveal(position, details.covered);
        details.bringIntoView();
    }, 150);
}

session.addEventListener("change", () => stream.restart());
setInterval(() => {
    // Ages and silence change without events.
    renderFleetTile();
    if (selection.droneId || selection.deliveryId) renderSelection();
    map?.drones.redraw();
    map?.showOccupancy(history.isLookingBack ? [] : allDrones());
    map?.showQueues(queues());
    setText(byId("map-note"), mapNote(document.body.dataset.connection));
}, 1_000);
onThemeChange(renderSelection);

const place = byId("map");
const [L, drawing] = await Promise.all([
    loadLibrary({
        part: "map", name: "L", packageName: "libjs-leaflet", place,
        addresses: ["/lib/leaflet/leaflet.min.js", "/lib/leaflet/leaflet.js"],
    }),
    get("/fleet/base-map").catch(() => ({})),
    firstCity,
]);
if (L) {
    place.replaceChildren();
    try {
        map = new FleetMap(L, place, {
            city, nowMs: serverNow(), drawing,
            onSelect: (id) => (id ? selection.selectDrone(id) : selection.clear()),
            onPlace: (place) => {
                const form = [order, closureForm].find(({ isOpen }) => isOpen);
                form?.take(place);
                return form !== undefined;
            },
            onDrag: (index, place) => closureForm.movePoint(index, place),
            describe: ({ drone }) => `${drone.id} · ${drone.type} · ${drone.status} · ${batteryText(drone)}`,
        });
        map.ground.setTiles(tiles);
        map.drones.hidden = hidden;
        for (const record of drones.records.values()) map.drones.update(record);
        map.showQueues(queues());
    } catch (error) {
        console.error(error);
        report("map", "The map could not be drawn", error.message);
    }
}
setData(document.body, "map", map ? "drawn" : "missing");
selection.readAddress();
addEventListener("hashchange", () => selection.readAddress());

function mapNote(state) {
    if (state === "stale") return "Not live: positions are from when the connection was lost.";
    if (document.body.dataset.time === "past") return "The fleet as it was.";
    return state === "live" && drones.records.size === 0 ? "No drones yet." : "";
}

function setUpLegend() {
    const legend = byId("legend");
    const filter = (word, node, attributes = {}) => {
        const button = el("button", {
            type: "button", "aria-pressed": "true", title: `Show or hide ${word} drones`,
            on: {
                click: () => {
                    if (!hidden.delete(word)) hidden.add(word);
                    button.setAttribute("aria-pressed", String(!hidden.has(word)));
                    map?.redraw();
                },
            },
        }, node, word);
        return el("li", attributes, button);
    };
    for (const type of droneTypes) legend.append(filter(type, symbolElement(type)));
    for (const status of droneStatuses.toReversed()) {
        legend.append(filter(status, el("span", { class: `state ${status}` })));
    }
    const keys = { charge: "charge point", hatch: "no-fly area", "hatch closure": "closure", upcoming: "not yet active", occupied: "blocked" };
    for (const [kind, text] of Object.entries(keys)) legend.append(el("li", { class: `key ${kind}` }, text));
}
