// The columns of the tables on the queues page. Links and buttons only carry data; the page listens for their clicks.

import { age, nothing, number, parseTime, utcTime } from "./format.js";
import { el, timeElement } from "./dom.js";
import { serverNow } from "./api.js";

const SUMMARY_CHARACTERS_MAX = 100;
const DETAIL_CHARACTERS_MAX = 10_000;

const cut = (text, length) => text.length > length ? `${text.slice(0, length)}…` : text;
const seconds = (value) => typeof value === "number" ? age(value * 1_000) : nothing;
const chip = (level, text) => el("span", { class: `chip ${level}` }, text);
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

function expandable(summary, detail) {
    return el("details", {}, el("summary", {}, summary), el("pre", {}, cut(detail, DETAIL_CHARACTERS_MAX)));
}

function content({ key, key_base64, headers, headers_base64, value, value_base64 }) {
    if (value === undefined && value_base64 === undefined) return el("span", { class: "muted" }, "The record was removed.");
    const text = value_base64 === undefined ? JSON.stringify(value) : textOf(value_base64);
    const detail = JSON.stringify({ key, key_base64, headers, headers_base64, value, value_base64 }, null, 2);
    return expandable(el("code", {}, cut(text, SUMMARY_CHARACTERS_MAX)), detail);
}

/** A value that is not JSON is often plain text from the command line. */
function textOf(base64) {
    const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
    try {
        return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    } catch {
        return `${number(bytes.length)} bytes`;
    }
}

function reasonOf({ reason }) {
    return reason?.length > SUMMARY_CHARACTERS_MAX ? expandable(cut(reason, SUMMARY_CHARACTERS_MAX), reason) : reason || nothing;
}

export function queueColumns(isChosen) {
    const nameOf = ({ name, paused, topic_deleted, lost }) => [
        el("a", { href: `?queue=${encodeURIComponent(name)}`, "aria-current": isChosen(name) && "true" }, name),
        " ",
        paused ? chip("warn", "paused") : null,
        topic_deleted ? chip("bad", "topic deleted") : null,
        lost > 0 ? chip("bad", `${number(lost)} lost to retention`) : null,
    ];
    return [
        { title: "Queue", kind: "text", show: nameOf },
        count("Ready", "ready"),
        { title: "Oldest", kind: "n", show: (queue) => seconds(queue.oldest_ready_age_sec) },
        count("In flight", "in_flight"),
        count("To retry", "delayed"),
        { title: "Dead", kind: "n", show: ({ dead_open }) => dead_open > 0 ? chip("bad", number(dead_open)) : number(dead_open) },
        count("Finished", "settled"),
    ];
}

const job = { title: "Job", kind: "text", show: content };
const id = { title: "Id", show: (item) => item.id };
const reason = { title: "Reason", kind: "text", show: reasonOf };
const dueTime = { title: "Due", show: (item) => due(item.deliver_at) };

export const inFlightColumns = [
    job, id, count("Attempt", "attempt"),
    { title: "Running for", kind: "n", show: (item) => seconds(item.age_sec) },
    { title: "Deadline", show: (item) => timeElement(item.deadline) },
];

export const delayedColumns = [job, reason, id, count("Attempts", "attempt"), dueTime];
export const scheduledColumns = [job, { ...id, kind: "text" }, dueTime];

export function deadColumns(mayWrite) {
    const button = (label, action, id) => el("button", { type: "button", "aria-label": `${label} ${id}`, data: { action, id } }, label);
    const buttons = ({ id }) => el("span", { class: "buttons" }, button("Retry", "redrive", id), button("Discard", "discard", id));
    return [
        job, reason, id, count("Attempts", "attempt"), { title: "Died", show: (item) => timeElement(item.dead_at) },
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
