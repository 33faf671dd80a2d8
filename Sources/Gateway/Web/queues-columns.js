// The columns of the tables on the queues page. Links and buttons only carry data; the page listens for their clicks.

import { content, cut, expandable, SUMMARY_CHARACTERS_MAX } from "./values.js";
import { chip, query } from "./console.js";
import { age, nothing, number, parseTime, utcTime } from "./format.js";
import { el, timeElement } from "./dom.js";
import { serverNow } from "./api.js";
import { historyAddress } from "./record-history.js";

/** The ids that a worker's row lists. */
const HELD_IDS_MAX = 5;

const seconds = (value) => typeof value === "number" ? age(value * 1_000) : nothing;
const count = (title, member) => ({ title, kind: "n", show: (item) => number(item[member]) });

/** Shows a time in a schedule's own zone, so that it matches the cron expression. */
function zonedTime(time, timeZone) {
    const node = timeElement(time);
    try {
        const format = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short", hourCycle: "h23", timeZone });
        node.textContent = `${format.format(parseTime(time))} ${timeZone}`;
    } catch {
        // The browser may know fewer zones than the cluster.
        node.textContent = utcTime(parseTime(time));
    }
    return node;
}

function due(time, timeZone) {
    if (!time) return nothing;
    const remainingMs = parseTime(time) - serverNow();
    const shown = timeZone ? zonedTime(time, timeZone) : timeElement(time);
    return [shown, el("span", { class: "muted" }, remainingMs > 0 ? ` in ${age(remainingMs)}` : " due")];
}

function reasonOf({ reason }) {
    return reason?.length > SUMMARY_CHARACTERS_MAX ? expandable(cut(reason, SUMMARY_CHARACTERS_MAX), reason) : reason || nothing;
}

export function queueColumns() {
    const nameOf = ({ name, paused, topic_deleted, lost, unattended }) => [
        el("a", { href: query({ queue: name }) }, name),
        " ",
        paused ? chip("warn", "paused") : null,
        unattended ? chip("warn", "no worker") : null,
        topic_deleted ? chip("bad", "topic deleted") : null,
        lost > 0 ? chip("bad", `${number(lost)} lost to retention`) : null,
    ];
    return [
        { title: "Queue", kind: "text name", show: nameOf },
        count("Ready", "ready"),
        { title: "Oldest", kind: "n", show: (queue) => seconds(queue.oldest_ready_age_sec) },
        count("In flight", "in_flight"),
        count("Delayed", "delayed"),
        { title: "Dead", kind: "n", show: ({ dead_open }) => dead_open > 0 ? chip("bad", number(dead_open)) : number(dead_open) },
        count("Settled", "settled"),
    ];
}

/** The signs of trouble, the gravest first. */
const troubles = (
    queue,
) => [queue.topic_deleted, queue.ready === null, queue.lost > 0, queue.dead_open > 0, queue.unattended, queue.paused];

export const queueOrders = {
    trouble: (queue) => troubles(queue).reduce((rank, isPresent) => 2 * rank + (isPresent ? 1 : 0), 0),
    name: () => 0,
    ready: (queue) => queue.ready,
    oldest: (queue) => queue.oldest_ready_age_sec,
    "in flight": (queue) => queue.in_flight,
    delayed: (queue) => queue.delayed,
    dead: (queue) => queue.dead_open,
};

const job = { title: "Job", kind: "text", show: (item) => content(item) };
const historyLink = (topic, id) => el("a", { href: historyAddress(topic, id) }, id);
/** `topic()` returns the topic of the queue that is shown. */
const id = (topic) => ({ title: "Id", show: (item) => historyLink(topic(), item.id) });
const reason = { title: "Reason", kind: "text", show: reasonOf };
const dueTime = { title: "Due", show: (item) => due(item.deliver_at) };

export const readyColumns = (topic) => [job, id(topic), { title: "Published", show: (item) => timeElement(item.timestamp) }];

export const workerColumns = (topic) => [
    { title: "Worker", kind: "text", show: ({ name, address }) => [el("strong", {}, name), ` at ${address}`] },
    { title: "Gateway", show: ({ gateway }) => gateway },
    { title: "Last request", show: ({ waiting, seen_at }) => waiting > 0 ? "waiting" : `${age(serverNow() - parseTime(seen_at))} ago` },
    {
        title: "Holds",
        kind: "text",
        show: ({ messages }) =>
            messages.length === 0 ? nothing : [
                ...messages.slice(0, HELD_IDS_MAX).flatMap((held) => [historyLink(topic(), held), " "]),
                messages.length > HELD_IDS_MAX ? `and ${number(messages.length - HELD_IDS_MAX)} more` : null,
            ],
    },
];

export const inFlightColumns = (topic) => [
    job,
    id(topic),
    count("Attempt", "attempt"),
    { title: "Held for", kind: "n", show: (item) => seconds(item.age_sec) },
    { title: "Deadline", show: (item) => timeElement(item.deadline) },
];

export const delayedColumns = (topic) => [job, reason, id(topic), count("Attempts", "attempt"), dueTime];
export const scheduledColumns = [job, { title: "Id", kind: "text", show: (item) => item.id }, dueTime];

export function deadColumns(topic, mayWrite) {
    const button = (label, action, id) => el("button", { type: "button", "aria-label": `${label} ${id}`, data: { action, id } }, label);
    const buttons = ({ id }) => el("span", { class: "buttons" }, button("Retry", "redrive", id), button("Discard", "discard", id));
    return [
        job,
        reason,
        id(topic),
        count("Attempts", "attempt"),
        { title: "Died", show: (item) => timeElement(item.dead_at) },
        { title: "", kind: "controls", show: (item) => mayWrite() ? buttons(item) : null },
    ];
}

export const scheduleColumns = [
    { title: "Schedule", kind: "text", show: ({ name }) => name },
    { title: "Topic", kind: "text", show: ({ topic }) => topic },
    { ...job, show: ({ record }) => content(record) },
    { title: "Cron", kind: "text", show: ({ cron, time_zone }) => [el("code", {}, cron), ` ${time_zone}`] },
    { title: "Next", show: ({ next, time_zone }) => due(next[0], time_zone) },
];
