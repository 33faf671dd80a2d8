// Nodes, their connections, topics, groups, queues and events of the cluster page.

import { byId, el, timeElement } from "./dom.js";
import { bytes, work } from "./cluster-statistics.js";
import { age, fixed, nothing, number } from "./format.js";
import { nodeColor } from "./cluster-ring.js";
import { ShortList } from "./short-list.js";

const topicList = new ShortList("topic-rows", "topics");
const groupList = new ShortList("group-rows", "groups");
const queueList = new ShortList("queue-rows", "queues");

const stateLevels = { alive: "good", suspect: "warn", dead: "bad", left: "bad", wrong_version: "bad", unknown: "" };

// CPU time of each node when it was asked last, to see how much of it a moment took.
const lastCpu = new Map();

/** A row for each node. */
export function showNodes(nodes) {
    byId("node-rows").replaceChildren(...nodes.map((node, place) => {
        const statistics = node.stats;
        const busy = statistics
            ? work(statistics).map(({ text, level }) => el("span", { class: `chip ${level}` }, text))
            : [el("span", { class: "chip bad" }, "does not report")];
        return el(
            "tr", { data: { node: node.name } },
            el("th", { scope: "row", title: `${node.address}, zone ${node.zone || "unknown"}, id ${node.id}, version ${node.version ?? "unknown"}` }, swatch(place), " ", node.name),
            el("td", {}, el("span", { class: `chip ${stateLevels[node.state] ?? ""}` }, node.state)),
            el("td", { class: "n" }, number(statistics?.storage_keys)),
            el("td", {}, disk(statistics)),
            el("td", { class: "n" }, cpu(node)),
            el("td", { class: "n" }, bytes(statistics?.process_resident_bytes)),
            el("td", { class: "n" }, node.state === "alive" ? clock(node.clock_ahead_ms) : nothing),
            el("td", { class: "busy" }, ...busy),
            el("td", {}, node.zone || nothing),
            el("td", {}, node.address));
    }));
}

function swatch(place) {
    const node = el("span", { class: "swatch" });
    node.style.setProperty("--node-color", nodeColor(place));
    node.style.display = "inline-block";
    return node;
}

function disk(statistics) {
    const size = statistics?.storage_disk_size_bytes ?? 0;
    if (size === 0) return nothing;
    const free = statistics.storage_disk_free_bytes;
    const meter = el("meter", { min: 0, max: 1, low: 0.1, high: 0.25, optimum: 1, value: free / size });
    return el("span", { class: "disk", title: `${bytes(free)} of ${bytes(size)} are free` }, meter, `${bytes(free)} free`);
}

function cpu(node) {
    const used = node.stats?.process_cpu_us_total;
    if (used === undefined) return nothing;
    const now = performance.now();
    const last = lastCpu.get(node.id);
    if (!last || now - last.now > 1_000) lastCpu.set(node.id, { used, now, shown: last ? (used - last.used) / 1_000 / (now - last.now) : null });
    const { shown } = lastCpu.get(node.id);
    return shown === null || shown < 0 ? nothing : `${fixed(shown * 100, 0)} %`;
}

function clock(aheadMs) {
    if (aheadMs === null || aheadMs === undefined) return nothing;
    return Math.abs(aheadMs) < 10 ? "right" : `${aheadMs > 0 ? "+" : "−"}${number(Math.abs(aheadMs))} ms`;
}

/** Who reaches whom, and how fast. */
export function showConnections(connections, nodes) {
    const names = nodes.map((node) => node.name);
    const states = new Map(nodes.map((node) => [node.name, node.state]));
    const found = new Map(connections.map((path) => [`${path.from}\n${path.to}`, path]));
    const cell = (from, to) => {
        if (from === to) return el("td", { class: "muted" }, "·");
        const path = found.get(`${from}\n${to}`);
        if (!path?.known) return el("td", { class: "unknown", title: `${from} does not report` }, "?");
        if (path.round_trip_ms === null && states.get(to) !== "alive") return el("td", { class: "unknown", title: `${to} is ${states.get(to)}` }, "–");
        if (path.round_trip_ms === null) return el("td", { class: "bad", title: path.problem ?? "no answer" }, "no");
        return el("td", {}, fixed(path.round_trip_ms, path.round_trip_ms < 10 ? 1 : 0));
    };
    byId("connection-table").replaceChildren(
        el("thead", {}, el("tr", {}, el("th", { scope: "col" }, "from ↓ to →"), ...names.map((name) => el("th", { scope: "col" }, name)))),
        el("tbody", {}, ...names.map((from) => el(
            "tr", {}, el("th", { scope: "row" }, from), ...names.map((to) => cell(from, to))))));
}

/** A name that a narrow column breaks behind its punctuation, and not within a word. */
function breakable(name) {
    return name.split(/(?<=[._-])/).flatMap((part) => [el("wbr"), part]).slice(1);
}

/** How a topic is: the worse, the lower its rank. */
function condition(topic) {
    const lost = topic.partitions.filter((partition) => partition.primary === null && !partition.unknown).length;
    if (lost > 0) return { rank: 0, level: "bad", state: `${lost} without primary` };
    const behind = topic.partitions.filter((partition) => partition.missing.length > 0).length;
    if (behind > 0) return { rank: 1, level: "warn", state: `${behind} under-replicated` };
    const unknown = topic.partitions.filter((partition) => partition.unknown).length;
    if (unknown > 0) return { rank: 2, level: "", state: `${unknown} unknown` };
    return { rank: 3, level: "good", state: "in sync" };
}

/** A row for each topic, those in trouble first, since a long list is not all in sight; null when no node reported them. */
export function showTopics(topics, nodes) {
    const places = new Map(nodes.map((node, place) => [node.name, place]));
    const judged = (topics ?? []).map((topic) => ({ name: topic.name, topic, ...condition(topic) })).sort((a, b) => a.rank - b.rank);
    topicList.show(judged, ({ topic, level, state }) => {
        return el(
            "tr", { data: { topic: topic.name } },
            el("th", { scope: "row" }, ...breakable(topic.name)),
            el("td", {}, el("span", { class: "squares" }, ...topic.partitions.map((partition) => square(partition, places)))),
            el("td", { class: "n" }, number(topic.records)),
            el("td", { class: "n" }, bytes(topic.bytes)),
            el("td", {}, el("span", { class: `chip ${level}` }, state)));
    }, topics ? "There are no topics." : "The topics are not known at present.");
}

function square(partition, places) {
    const missing = partition.missing.length > 0 ? `, without ${partition.missing.join(", ")}` : "";
    const node = el("i", {
        class: missing ? "behind" : "",
        title: `${partition.index}: ${partition.primary ? `primary ${partition.primary}` : partition.unknown ? "unknown" : "no primary"}${missing}`,
    });
    if (partition.unknown) node.style.setProperty("--node-color", "var(--line-strong)");
    if (partition.primary !== null) node.style.setProperty("--node-color", nodeColor(places.get(partition.primary) ?? -1));
    return node;
}

/** A row for each group, the one that is most behind first; null when they are not known. */
export function showGroups(groups) {
    const sorted = [...groups ?? []].sort((a, b) => (b.lag_seconds ?? Infinity) - (a.lag_seconds ?? Infinity) || a.name.localeCompare(b.name));
    groupList.show(sorted, (group) => el(
        "tr", { data: { group: group.name } },
        el("th", { scope: "row", title: `reads ${group.topics.join(", ")}` }, group.name),
        el("td", { class: "n" }, number(group.members)),
        el("td", { class: "n" }, group.lag === null ? "?" : number(group.lag)),
        el("td", { class: "n" }, group.lag_seconds === null ? "?" : age(group.lag_seconds * 1_000))),
    groups ? "There are no consumer groups." : "The groups are not known at present.");
}

/** A queue's state; the worse it is, the lower its rank. */
function queueState(queue) {
    if (queue.topic_deleted) return { rank: 0, level: "bad", state: "topic deleted" };
    if (queue.lost > 0) return { rank: 1, level: "warn", state: `${number(queue.lost)} lost` };
    if (queue.unattended) return { rank: 1, level: "warn", state: "no worker" };
    if (queue.ready === null) return { rank: 2, level: "", state: "unknown" };
    return { rank: 3, level: "good", state: "ok" };
}

/** A row for each queue, those in trouble first; null when they are not known. A cluster without queues has no panel for them. */
export function showQueues(queues) {
    if (queues) byId("queues").hidden = queues.length === 0;
    const oldest = (queue) => queue.oldest_ready_age_sec !== null ? age(queue.oldest_ready_age_sec * 1_000) : queue.ready === 0 ? nothing : "?";
    const judged = (queues ?? []).map((queue) => ({ name: queue.name, queue, ...queueState(queue) }))
        .sort((a, b) => a.rank - b.rank || b.queue.oldest_ready_age_sec - a.queue.oldest_ready_age_sec);
    queueList.show(judged, ({ queue, level, state }) => el(
        "tr", { data: { queue: queue.name } },
        el("th", { scope: "row" }, el("a", { href: `queues?queue=${encodeURIComponent(queue.name)}` }, ...breakable(queue.name))),
        el("td", {}, queue.topic),
        el("td", { class: "n" }, queue.ready === null ? "?" : number(queue.ready)),
        el("td", { class: "n" }, oldest(queue)),
        el("td", { class: "n" }, number(queue.in_flight)),
        el("td", { class: "n" }, number(queue.delayed)),
        el("td", { class: "n", title: `in topic ${queue.dead_letter_topic}` }, number(queue.dead)),
        el("td", {}, el("span", { class: `chip ${level}` }, state))),
    queues ? "There are no queues." : "The queues are not known at present.");
}

/** What has happened, the latest first. */
export function showEvents(events) {
    byId("event-rows").replaceChildren(...(events.length > 0 ? events.map((event) => el(
        "li", { data: { level: event.level } }, timeElement(event.time), el("span", { class: "node" }, event.nodes.length > 2 ? `${event.nodes.length} nodes` : event.nodes.join(", ")), el("span", {}, event.text)))
        : [el("li", {}, el("span", { class: "muted" }, "No node has reported an event."))]));
}
