// The cluster page: what is wrong, the ring, the last hour, and everything that nodes report, asked for every few seconds.

import { byId, el, setData, setText } from "./dom.js";
import { gateway, get, serverNow } from "./api.js";
import { change, progress } from "./cluster-statistics.js";
import { age, fixed, localTime, nothing, number } from "./format.js";
import { HourChart } from "./hour-chart.js";
import { poll } from "./poll.js";
import { setUpHealth } from "./health.js";
import { setUpSearchField } from "./console.js";
import { setUpSignIn } from "./signin.js";
import { showConnections, showEvents, showGroups, showNodes, showQueues, showTopics } from "./cluster-tables.js";
import { showRingPicture } from "./cluster-ring.js";

/** How often the parts of the page are asked for (ms). */
const EVERY_MS = { overview: 2_000, history: 10_000, events: 5_000 };
/** What is shown is called stale when nothing has come for this long (ms). */
const STALE_AFTER_MS = 8_000;

let shownAt = null;
let latest = null;
let overview = null;

const sum = (sample, names) => names.reduce((total, name) => total + (sample[name]?.per_second ?? 0), 0);
const slowest = (sample, names) => {
    const times = names.map((name) => sample[name]?.p99_ms ?? null).filter((time) => time !== null);
    return times.length > 0 ? Math.max(...times) : null;
};
const kinds = [
    { name: "Reads", color: "var(--read)", of: ["get", "scan"] },
    { name: "Writes", color: "var(--write)", of: ["put", "cas", "txn"] },
    { name: "Publishes", color: "var(--publish)", of: ["publish"] },
];
const operations = new HourChart(
    byId("operations-chart"), kinds.map((kind) => ({ ...kind, value: (sample) => sum(sample, kind.of) })), rate);
const latency = new HourChart(
    byId("latency-chart"), kinds.map((kind) => ({ ...kind, value: (sample) => slowest(sample, kind.of) })), milliseconds);

setUpSignIn();
setUpHealth();
setUpSearchField();
poll("the cluster", EVERY_MS.overview, async () => {
    overview = await get("/cluster");
    const nodes = [...overview.nodes];
    setData(document.body, "severity", overview.severity);
    setData(document.body, "nodes", nodes.length);
    showFindings();
    showRing(overview.ring, nodes);
    showNodes(nodes);
    showConnections(overview.connections, nodes);
    showTopics(overview.topics, nodes);
    showGroups(overview.groups);
    showQueues(overview.queues);
    showNumbers();
    setText(byId("served-by"), gateway.name ? `Served by ${gateway.name}.` : "");
    shownAt = Date.now();
    renderAge();
});
poll("the last hour", EVERY_MS.history, async () => {
    const { samples } = await get("/cluster/history");
    latest = samples.at(-1) ?? null;
    operations.show(samples, serverNow());
    latency.show(samples, serverNow());
    setData(document.body, "history", samples.length > 0 ? "drawn" : "none");
    showNumbers();
});
poll("events", EVERY_MS.events, async () => showEvents((await get("/cluster/events")).items));
setInterval(renderAge, 1_000);

function renderAge() {
    if (shownAt === null) return;
    const isLive = Date.now() - shownAt < STALE_AFTER_MS;
    setData(document.body, "connection", isLive ? "live" : "stale");
    setText(byId("connection-label"), isLive ? "Live" : `Stale since ${localTime(shownAt)}`);
    setText(byId("connection-detail"), isLive ? "asked every 2 s" : "trying");
}

function backupText(backup) {
    if (!backup) return "The last backup is unknown.";
    if (backup.age_sec === null) return "No backup has been saved.";
    const copied = backup.copied === false ? "it was never copied off-site" : `the last off-site copy ${age(backup.copy_age_sec * 1_000)}`;
    const copy = backup.copy_age_sec === null ? "" : `, and ${copied}`;
    return `The last backup is ${age(backup.age_sec * 1_000)} old${copy}.`;
}

/** The verdict, and what needs action. */
function showFindings() {
    const { problems, notes, severity, name, others } = overview;
    const count = problems.length === 1 ? "1 problem" : `${problems.length} problems`;
    const isFragile = overview.failures_tolerated === 0;
    setData(document.body, "redundancy", isFragile ? "none" : "some");
    const ok = isFragile ? "Tolerates no failure" : "All is well";
    const down = problems.some(({ kind }) => kind === "gateway_cut_off") ? "This gateway reaches no node" : "Data cannot be used";
    setText(byId("verdict"), { ok, degraded: count, down }[severity] ?? severity);
    setText(byId("verdict-detail"), `cluster ${name}${others.length > 0 ? `, with ${others.join(", ")}` : ""}`);
    setText(byId("backup"), backupText(overview.backup));
    const items = [
        ...problems.map(({ text, fix, severity: level }) => el(
            "li", { data: { severity: level } }, text, el("span", { class: "fix" }, fix))),
        ...notes.map((text) => el("li", { data: { severity: "ok" } }, text)),
    ];
    byId("findings").replaceChildren(...items);
    byId("findings").hidden = items.length === 0;
}

/** What is read from the other end of the room. */
function showNumbers() {
    const states = overview?.nodes.map((node) => node.state) ?? [];
    const isUnknown = states.length > 0 && states.every((state) => state === "unknown");
    const alive = isUnknown ? "?" : states.filter((state) => state === "alive").length;
    const all = kinds.flatMap((kind) => kind.of);
    const [time, unit] = latest ? milliseconds(slowest(latest, all)).split(" ") : [nothing, ""];
    const items = [
        ["Nodes", overview ? `${alive}/${overview.nodes.length}` : nothing, ""],
        ["Operations", latest ? rate(sum(latest, all)) : nothing, "/s"],
        ["Latency, p99", time, unit ?? ""],
        ["Records", latest ? rate(latest.records_per_second) : nothing, "/s"],
    ];
    byId("numbers").replaceChildren(...items.map(([title, value, unitText]) => el(
        "div", {}, el("dt", {}, title), el("dd", {}, value, " ", el("small", {}, unitText)))));
}

function rate(value) {
    if (value === null || value === undefined) return nothing;
    if (value >= 10_000) return `${fixed(value / 1_000, value >= 100_000 ? 0 : 1)}k`;
    return value > 0 && value < 10 ? fixed(value, 1) : number(Math.round(value));
}

function milliseconds(value) {
    if (value === null || value === undefined) return nothing;
    if (value >= 1_000) return `${fixed(value / 1_000, 1)} s`;
    return `${fixed(value, value < 10 ? 1 : 0)} ms`;
}

function showRing(ring, nodes) {
    if (!ring) {
        setText(byId("ring-replicas"), "there is none yet");
        return;
    }
    const wanted = ring.replicas === ring.replication_factor ? "" : ` (${ring.replication_factor} wanted)`;
    setText(byId("ring-epoch"), `Ring ${ring.epoch}`);
    setText(byId("ring-replicas"), `${ring.replicas} replicas of every key${wanted}`);
    showRingPicture(ring, nodes);
    const transition = ring.transition ?? null;
    setData(document.body, "change", transition ? transition.kind : "none");
    byId("change").hidden = transition === null;
    setText(byId("ring-rest"), transition ? "changing" : "at rest");
    byId("ring-rest").className = transition ? "chip info end" : "chip good end";
    if (!transition) return;
    setText(byId("change-words"), change(transition));
    setText(byId("change-progress"), progress(transition.progress));
    const bar = byId("change-bar");
    bar.max = Math.max(1, transition.progress?.ranges_total ?? 1);
    bar.value = transition.progress?.ranges_done ?? 0;
}
