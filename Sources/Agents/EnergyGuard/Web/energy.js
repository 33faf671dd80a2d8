// The energy page: starts its views, and connects the live view's floors, alerts and thresholds to the stream of alerts.

import { byId, onThemeChange, setText, throttled } from "./dom.js";
import { gateway, get, session } from "./api.js";
import { EventStream } from "./sse.js";
import { poll } from "./poll.js";
import { showConnection } from "./connection.js";
import { setUpSignIn } from "./signin.js";
import { setUpHealth } from "./health.js";
import { loadLibrary } from "./library.js";
import { Building } from "./energy-building.js";
import { MonthlyReport } from "./energy-report.js";
import { setUpTabs } from "./energy-tabs.js";
import { Floors } from "./energy-floors.js";
import { Alerts } from "./energy-alerts.js";
import { Ranking } from "./energy-ranking.js";
import { Silences } from "./energy-silences.js";
import { Thresholds } from "./energy-thresholds.js";
import { remember, restoreView } from "./energy-view.js";

/** How often the floors' latest readings, the unread count and the thresholds are asked for (ms). */
const FLOORS_EVERY_MS = 4_000;
const UNREAD_EVERY_MS = 10_000;
const THRESHOLDS_EVERY_MS = 15_000;
const SILENCES_EVERY_MS = 15_000;
const TREE_EVERY_MS = 15_000;
/** Alerts are pushed; the list is read again now and then in case one was lost, and soon after a push (ms). */
const ALERTS_EVERY_MS = 30_000;
const SETTLE_MS = 1_000;
/** Floors on the page: at first, with each press of "more", and at most (one page of the list). */
const FLOORS_STEP = 60;
const FLOORS_MAX = 1_000;

restoreView();
setUpTabs();
const building = new Building();

/** Counts the stream's connections: a list is current when it was read since the last one began. */
let connection = 0;
let floorsAsOf = -1;
let alertsAsOf = -1;
let floorsWanted = FLOORS_STEP;
/** What is looked for among the floors; "" for all of them. */
let floorsSought = byId("floor").value.trim();

const silences = new Silences({ onChange: () => alerts.redraw() });
const alerts = new Alerts({
    silences,
    nameOf: (floor) => floors.nameOf(floor),
    onStale: () => {
        alertsPoll.now();
        unreadPoll.now();
    },
    onFind: (floor) => {
        find(floor);
        byId("floors-title").scrollIntoView({ block: "nearest" });
    },
});
const floors = new Floors(silences, alerts);
floors.count = Number(byId("reading-count").querySelector("input:checked").value);
floors.arrange(byId("floor-order").value);
const ranking = new Ranking((floor) => alerts.firingOn(floor));
const thresholds = new Thresholds({
    onChange: () => {
        floors.thresholds = thresholds.value;
        floors.render();
    },
});

byId("thresholds-sign-in").querySelector("button").addEventListener("click", setUpSignIn());
setUpHealth();

const floorsPoll = poll("floors", FLOORS_EVERY_MS, async () => {
    const began = connection;
    const [order, sought] = [byId("floor-order").value, floorsSought];
    const { items, hasMore } = await ranking.first(order, sought, floorsWanted);
    if (sought !== floorsSought || order !== byId("floor-order").value) return;
    byId("floors-sorting").hidden = true;
    byId("all-floors").hidden = sought === "";
    floors.show(items, { isSearch: sought !== "", hasMore });
    const only = items.find(({ piano }) => String(piano) === sought) ?? (sought && items.length === 1 ? items[0] : null);
    alerts.showFloor(only?.piano ?? null);
    thresholds.offer(floors.numbers, (floor) => floors.nameOf(floor));
    byId("more-floors").hidden = !hasMore || floorsWanted >= FLOORS_MAX;
    byId("floors-first").hidden = !hasMore;
    setText(byId("served-by"), gateway.name ? `Served by ${gateway.name}` : "");
    setText(byId("floors-empty"), floorsSought
        ? `No floor has the number or name “${floorsSought}”.`
        : "No floor has sent a reading yet. Floors appear here with their first one.");
    floorsAsOf = began;
});
const alertsPoll = poll("alerts", ALERTS_EVERY_MS, async () => {
    const began = connection;
    await alerts.load();
    await floors.loadNames(alerts.floors);
    alerts.redraw();
    alertsAsOf = began;
});
const unreadPoll = poll("unread alerts", UNREAD_EVERY_MS, () => alerts.loadUnread());
// A hidden tab has no stream, but its title still counts the unread alerts.
setInterval(() => {
    if (document.hidden) unreadPoll.now();
}, UNREAD_EVERY_MS);
poll("thresholds", THRESHOLDS_EVERY_MS, () => thresholds.load());
poll("meter tree", TREE_EVERY_MS, async () => floors.useTree(await get("/admin/meters")));
poll("silences", SILENCES_EVERY_MS, () => silences.load());

const settle = throttled(SETTLE_MS, () => {
    floorsPoll.now();
    alertsPoll.now();
    unreadPoll.now();
});
const stream = new EventStream("/anomalies/stream", {
    resume: true,
    onEvent: (name, document) => {
        if (name === "anomaly") alerts.apply(document);
        // A "reset" too: the lists are read again.
        settle();
    },
    onOpen: () => {
        connection += 1;
        settle();
    },
    onChange: () => renderConnection(),
});
// The readings are asked for, not pushed: the page is live only while that works too.
const renderConnection = showConnection(stream, () => (
    floorsAsOf === connection && alertsAsOf === connection && floorsPoll.failedSince === null));
stream.start();

session.addEventListener("change", () => stream.restart());
setInterval(() => {
    floors.render();
    const firing = alerts.firingFloors.length;
    byId("tab-alerts").hidden = firing === 0;
    setText(byId("tab-alerts"), `${firing}${alerts.knowsAllFiring ? "" : "+"}`);
}, 1_000);
onThemeChange(() => floors.redrawCharts());

for (const choice of byId("reading-count").querySelectorAll("input")) {
    choice.addEventListener("change", () => {
        floors.count = Number(choice.value);
        remember("readings", choice.value);
        floors.render();
    });
}
byId("more-floors").addEventListener("click", () => {
    floorsWanted = Math.min(FLOORS_MAX, floorsWanted + FLOORS_STEP);
    floorsPoll.now();
});
const find = (text = byId("floor").value) => {
    floorsSought = byId("floor").value = text.trim();
    remember("find", floorsSought);
    floorsPoll.now();
};
byId("find-floor").addEventListener("submit", (event) => {
    event.preventDefault();
    find();
});
byId("all-floors").addEventListener("click", () => find(""));
// Emptied, also by the field's own button, it shows all floors again.
byId("floor").addEventListener("input", () => {
    if (byId("floor").value === "") find();
});
byId("floor-order").addEventListener("change", (event) => {
    floors.arrange(event.target.value);
    remember("order", event.target.value);
    byId("floors-sorting").hidden = false;
    floorsPoll.now();
});
byId("hidden-floors").querySelector("input").addEventListener("change", (event) => floors.showHidden(event.target.checked));

floors.Chart = await loadLibrary({
    part: "charts", name: "Chart", packageName: "libjs-chart.js", place: byId("charts-missing"),
    addresses: ["/lib/chart.js/chart.min.js", "/lib/chart.js/chart.js"],
});
byId("charts-missing").hidden = floors.Chart !== null;
document.body.dataset.charts = floors.Chart ? "drawn" : "missing";
floors.redrawCharts();
building.useCharts(floors.Chart);
new MonthlyReport(floors.Chart);
