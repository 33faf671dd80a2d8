// The queues page. It shows one of three views: the queues, the schedules, or the jobs of one queue.

import * as columns from "./queues-columns.js";
import { act, chooseTab, confirmed, describeChosen, parameter, requireGrant, startPage } from "./console.js";
import { may } from "./rights.js";
import { byId, setText } from "./dom.js";
import { call, get, serverNow } from "./api.js";
import { duration, number } from "./format.js";
import { HourChart } from "./hour-chart.js";
import { PagedTable } from "./paged-table.js";
import { QueueHistory } from "./queues-history.js";
import { SortedTable } from "./sorted-table.js";

const EVERY_MS = 2_000;
/** The gateway samples every 30 s. */
const CHART_GAP_MS = 70_000;
const ACTION_TIMEOUT_MS = 30_000;

const samples = new QueueHistory();
/** The queue whose jobs are shown, and to which the buttons apply. */
let shown = null;

const pathOf = (name) => `/queues/${encodeURIComponent(name)}`;
const mayWrite = () => shown !== null && !shown.topic_deleted && may("manage", "queue", shown.name);
const topic = () => shown.topic;

const table = (id, list, emptyText) => new PagedTable(byId(id), list, emptyText);
const queues = new SortedTable(byId("queues"), columns.queueColumns(), "There are no queues to show.", columns.queueOrders);
const schedules = table("schedules", columns.scheduleColumns, "There are no schedules to show.");
const scheduled = table("scheduled", columns.scheduledColumns, "No job is scheduled for this queue's topic.");
const workers = table("workers", columns.workerColumns(topic), "No gateway reports a worker.");
const messages = {
    ready: table("ready", columns.readyColumns(topic), "No job waits for a worker."),
    dead: table("dead", columns.deadColumns(topic, mayWrite), "There are no dead letters."),
    in_flight: table("in_flight", columns.inFlightColumns(topic), "No worker has a job."),
    delayed: table("delayed", columns.delayedColumns(topic), "No job waits for a retry."),
};

const compact = new Intl.NumberFormat(undefined, { notation: "compact", maximumFractionDigits: 1 });
const amount = (value) => value >= 10_000 ? compact.format(value) : number(value, value < 1 ? 3 : value < 100 ? 1 : 0);
const charts = [
    new HourChart(
        byId("backlog-chart"),
        [
            { name: "Ready", color: "var(--accent)", value: ({ queue }) => queue.ready },
            { name: "In flight", color: "var(--muted)", value: ({ queue }) => queue.in_flight },
            { name: "Delayed", color: "var(--warn-mark)", value: ({ queue }) => queue.delayed },
        ],
        amount,
        CHART_GAP_MS,
    ),
    new HourChart(
        byId("rates-chart"),
        [
            { name: "Added", color: "var(--accent)", value: ({ rates }) => rates.added },
            { name: "Settled", color: "var(--muted)", value: ({ rates }) => rates.finished },
            { name: "Dead", color: "var(--bad)", value: ({ rates }) => rates.dead },
        ],
        amount,
        CHART_GAP_MS,
    ),
];

async function load() {
    const views = { queues: may("view", "queue"), schedules: may("read", "schedule") };
    const view = chooseTab(parameter("queue") ? {} : views);
    requireGrant(views.queues || views.schedules, "Your account has no grant for a queue.");
    byId("path").hidden = !parameter("queue");
    await Promise.all([
        queues.load(view === "queues" ? "/queues" : null),
        schedules.load(view === "schedules" ? "/schedules" : null),
        loadChosen(),
    ]);
}

async function loadChosen() {
    const chosen = await describeChosen("queue");
    if (chosen && chosen.name !== shown?.name) samples.replace(chosen.name, (await get(`${pathOf(chosen.name)}/history`)).samples);
    if (chosen) samples.add(chosen, serverNow());
    await show(chosen);
}

async function loadWorkers(queue) {
    if (queue === null) return workers.show(null);
    const { items, complete } = await get(`${pathOf(queue.name)}/workers`);
    if (shown?.name !== queue.name) return;
    const rows = items.map((worker) => ({ ...worker, id: `${worker.name} ${worker.address} ${worker.gateway}` }));
    workers.show(rows, complete ? undefined : "The workers are unknown, because the cluster refuses the gateways' reports.");
}

function show(queue) {
    if (queue?.name !== shown?.name) setText(byId("outcome"), "");
    shown = queue;
    byId("queue").hidden = queue === null;
    if (queue) showSummary(queue);
    const hasJobs = queue !== null && !queue.topic_deleted;
    return Promise.all([
        ...Object.entries(messages).map(([state, list]) => list.load(hasJobs ? `${pathOf(queue.name)}/messages?state=${state}` : null)),
        loadWorkers(hasJobs ? queue : null),
        scheduled.load(hasJobs && may("read", "topic", queue.topic) ? `/topics/${encodeURIComponent(queue.topic)}/scheduled` : null),
    ]);
}

function showSummary(queue) {
    setText(byId("queue-name"), queue.name);
    setText(
        byId("queue-settings"),
        [
            queue.paused && "paused",
            queue.topic_deleted && "topic deleted",
            queue.lost > 0 && `${number(queue.lost)} lost to retention`,
            `${queue.owns_topic ? "owns topic" : "topic"} ${queue.topic}`,
            queue.ordered && "ordered by key",
            queue.max_attempts === 1 ? "1 attempt" : `${queue.max_attempts ? number(queue.max_attempts) : "unlimited"} attempts`,
            `ack wait ${duration(queue.ack_wait_sec * 1_000)}`,
            queue.max_run_sec ? `time limit ${duration(queue.max_run_sec * 1_000)}` : "no time limit",
        ].filter(Boolean).join(" · "),
    );
    byId("unattended").hidden = !queue.unattended;
    setText(
        byId("unattended"),
        `No worker is receiving from this queue, and the oldest job has waited for ${duration(queue.oldest_ready_age_sec * 1_000)}.`,
    );
    setText(byId("pause"), queue.paused ? "Resume" : "Pause");
    byId("pause").hidden = !mayWrite();
    byId("purge").hidden = !mayWrite() || queue.owns_topic && !may("write", "topic", queue.topic);
    byId("all-letters").hidden = !mayWrite() || queue.dead_open === 0;
    for (const chart of charts) chart.show(samples.samples(queue.name), serverNow(), samples.spanMs(queue.name, serverNow()));
}

/** Redrives or discards one dead letter or, without an id, all that exist before the question is asked. */
function closeLetters(button, action, id) {
    const { name } = shown;
    const [verb, past] = action === "redrive" ? ["Retry", "Retried"] : ["Discard", "Discarded"];
    return act(button, async () => {
        const [{ until }, { dead_open: open }] = id
            ? [{}, shown]
            : await Promise.all([get(`${pathOf(name)}/messages?state=dead&limit=1`), get(pathOf(name))]);
        const subject = id ? `the dead letter ${id} of ${name}` : `all dead letters of ${name} (${number(open)} now)`;
        if ((!id || action === "discard") && !await confirmed(`${verb} ${subject}? This cannot be undone.`, verb)) return;
        for (let count = 0, hasMore = true; hasMore;) {
            const { body } = await call("POST", `${pathOf(name)}/${action}`, {
                body: { ids: id && [id], until },
                timeoutMs: ACTION_TIMEOUT_MS,
            });
            count += body.count;
            hasMore = body.more;
            setText(byId("outcome"), `${past} ${number(count)} in ${name}${hasMore ? "…" : "."}`);
        }
    });
}

async function purge({ name, owns_topic }) {
    const jobs = owns_topic ? "ready, in-flight, delayed and scheduled jobs" : "ready, in-flight and delayed jobs";
    if (!await confirmed(`Drop all ${jobs} of ${name}? This cannot be undone.`, "Purge")) return;
    await call("POST", `${pathOf(name)}/purge`, { timeoutMs: ACTION_TIMEOUT_MS });
}

byId("dead").addEventListener("click", ({ target }) => target.dataset.id && closeLetters(target, target.dataset.action, target.dataset.id));
byId("retry-all").addEventListener("click", ({ target }) => closeLetters(target, "redrive"));
byId("discard-all").addEventListener("click", ({ target }) => closeLetters(target, "discard"));
byId("pause").addEventListener(
    "click",
    ({ target }) => act(target, () => call("PATCH", pathOf(shown.name), { body: { paused: !shown.paused } })),
);
byId("purge").addEventListener("click", ({ target }) => act(target, () => purge(shown)));
startPage("queues", EVERY_MS, load, () => [show(null), queues.load(null), schedules.load(null)]);
