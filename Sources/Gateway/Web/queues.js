// The queues page: all queues, the jobs of the one that the address names, and the schedules.

import * as columns from "./queues-columns.js";
import { byId, setData, setText } from "./dom.js";
import { call, get, serverNow, session } from "./api.js";
import { duration, localTime, number } from "./format.js";
import { report, resolved } from "./problems.js";
import { HourChart } from "./hour-chart.js";
import { PagedTable } from "./paged-table.js";
import { QueueHistory } from "./queues-history.js";
import { poll } from "./poll.js";
import { setUpHealth } from "./health.js";
import { setUpSignIn } from "./signin.js";

const EVERY_MS = 2_000;
const STALE_AFTER_MS = 8_000;
const ACTION_TIMEOUT_MS = 30_000;

const samples = new QueueHistory();
/** The response of `/session`. */
let account = {};
/** The queue whose jobs are shown, and to which the buttons apply. */
let shown = null;
let loadedAt = null;

const chosenName = () => new URLSearchParams(location.search).get("queue");
const pathOf = (name) => `/queues/${encodeURIComponent(name)}`;
const mayWrite = () => shown !== null && !shown.topic_deleted && may("write", "queue", shown.name);

/** Predicts the gateway's decision, so that the page offers nothing that would be refused. Without a name, any grant of the kind counts. */
function may(access, kind, name) {
    if (!account.grants) return access === "read" || account.role !== "client";
    return account.grants.some((grant) => {
        const [, given, ofKind, stem, star] = grant.match(/^(\w+):([^:]+):(.*?)(\*?)$/s);
        const isNamed = name === undefined || (star ? name.startsWith(stem) : name === stem);
        const narrower = kind !== "queue" ? [] : access === "read" ? ["view", "manage"] : ["manage"];
        return [access, "write", ...narrower].includes(given) && [kind, "*"].includes(ofKind) && isNamed;
    });
}

const table = (id, list, emptyText) => new PagedTable(byId(id), list, emptyText, () => polling.now());
const queues = table("queues", columns.queueColumns((name) => name === chosenName()), "There are no queues to show.");
const schedules = table("schedules", columns.scheduleColumns, "There are no schedules to show.");
const scheduled = table("scheduled", columns.scheduledColumns, "No job is scheduled for this queue's topic.");
const messages = {
    dead: table("dead", columns.deadColumns(mayWrite), "There are no dead letters."),
    in_flight: table("in_flight", columns.inFlightColumns, "No worker has a job."),
    delayed: table("delayed", columns.delayedColumns, "No job waits for a retry."),
};

const compact = new Intl.NumberFormat(undefined, { notation: "compact", maximumFractionDigits: 1 });
const amount = (value) => value >= 10_000 ? compact.format(value) : number(value, value < 100 ? 1 : 0);
const charts = [
    new HourChart(byId("backlog-chart"), [
        { name: "Ready", color: "var(--accent)", value: ({ queue }) => queue.ready },
        { name: "In flight", color: "var(--good)", value: ({ queue }) => queue.in_flight },
        { name: "To retry", color: "var(--warn-mark)", value: ({ queue }) => queue.delayed },
    ], amount),
    new HourChart(byId("rates-chart"), [
        { name: "Added", color: "var(--accent)", value: ({ rates }) => rates.added },
        { name: "Finished", color: "var(--good)", value: ({ rates }) => rates.finished },
        { name: "Dead", color: "var(--bad)", value: ({ rates }) => rates.dead },
    ], amount),
];

async function load() {
    const { changes } = session;
    account = await get("/session");
    const mayList = may("read", "queue");
    if (mayList) resolved("grants");
    else report("grants", "Your account has no grant for a queue.");
    const listed = await queues.load(mayList ? "/queues" : null);
    if (chosenName() === null && listed.length > 0) {
        history.replaceState(null, "", `?queue=${encodeURIComponent(listed[0].name)}`);
        polling.now();
    }
    const chosen = listed.find(({ name }) => name === chosenName()) ?? await describe(chosenName());
    if (session.changes !== changes) return;
    if (chosen || !chosenName()) resolved("the chosen queue");
    else report("the chosen queue", `The queue ${chosenName()} does not exist, or your account has no grant for it.`);
    for (const queue of chosen ? [...listed, chosen] : listed) samples.add(queue, serverNow());
    await Promise.all([show(chosen), schedules.load(may("read", "schedule") ? "/schedules" : null)]);
    loadedAt = Date.now();
    showFreshness();
}

async function describe(name) {
    try {
        return /^[\w.-]*[\w-][\w.-]*$/.test(name ?? "") && may("read", "queue", name) ? await get(pathOf(name)) : null;
    } catch (problem) {
        if (problem.status === 404) return null;
        throw problem;
    }
}

function show(queue) {
    if (queue?.name !== shown?.name) setText(byId("outcome"), "");
    shown = queue;
    byId("queue").hidden = queue === null;
    if (queue) showSummary(queue);
    const hasJobs = queue !== null && !queue.topic_deleted;
    return Promise.all([
        ...Object.entries(messages).map(([state, list]) => list.load(hasJobs ? `${pathOf(queue.name)}/messages?state=${state}` : null)),
        scheduled.load(hasJobs && may("read", "topic", queue.topic) ? `/topics/${encodeURIComponent(queue.topic)}/scheduled` : null),
    ]);
}

function showSummary(queue) {
    setText(byId("queue-name"), queue.name);
    setText(byId("queue-settings"), [
        queue.paused && "paused",
        `${queue.owns_topic ? "owns topic" : "topic"} ${queue.topic}`,
        queue.ordered && "ordered by key",
        queue.max_attempts === 1 ? "1 attempt" : `${queue.max_attempts ? number(queue.max_attempts) : "unlimited"} attempts`,
        `ack wait ${duration(queue.ack_wait_sec * 1_000)}`,
        queue.max_run_sec ? `time limit ${duration(queue.max_run_sec * 1_000)}` : "no time limit",
    ].filter(Boolean).join(" · "));
    setText(byId("pause"), queue.paused ? "Resume" : "Pause");
    byId("pause").hidden = !mayWrite();
    byId("purge").hidden = !mayWrite() || queue.owns_topic && !may("write", "topic", queue.topic);
    byId("all-letters").hidden = !mayWrite() || queue.dead_open === 0;
    for (const chart of charts) chart.show(samples.samples(queue.name), serverNow(), samples.spanMs(queue.name, serverNow()));
}

function showFreshness() {
    if (loadedAt === null) return;
    const isStale = Date.now() - loadedAt > STALE_AFTER_MS;
    setData(document.body, "connection", isStale ? "stale" : "live");
    setText(byId("connection"), isStale ? `Stale since ${localTime(loadedAt)}` : "Live");
}

function confirmed(question, verb) {
    const dialog = byId("confirmation");
    setText(byId("question"), question);
    setText(byId("confirm"), verb);
    dialog.returnValue = "";
    dialog.showModal();
    return new Promise((resolve) => dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes"), { once: true }));
}

/** Runs a button's request. A failure stays in the banner until the next action. */
async function act(button, request) {
    button.disabled = true;
    resolved("your last action");
    try {
        await request();
    } catch (problem) {
        report("your last action", problem);
        byId("problems").scrollIntoView({ block: "nearest" });
    } finally {
        button.disabled = false;
        polling.now();
    }
}

/** Redrives or discards one dead letter or, without an id, all that exist before the question is asked. */
function closeLetters(button, action, id) {
    const { name } = shown;
    const [verb, past] = action === "redrive" ? ["Retry", "Retried"] : ["Discard", "Discarded"];
    return act(button, async () => {
        const [{ until }, { dead_open: open }] = id ? [{}, shown] : await Promise.all([get(`${pathOf(name)}/messages?state=dead&limit=1`), get(pathOf(name))]);
        const subject = id ? `the dead letter ${id} of ${name}` : `all dead letters of ${name} (${number(open)} now)`;
        if ((!id || action === "discard") && !await confirmed(`${verb} ${subject}? This cannot be undone.`, verb)) return;
        for (let count = 0, hasMore = true; hasMore;) {
            const { body } = await call("POST", `${pathOf(name)}/${action}`, { body: { ids: id && [id], until }, timeoutMs: ACTION_TIMEOUT_MS });
            count += body.count;
            hasMore = body.more;
            setText(byId("outcome"), `${past} ${number(count)} in ${name}${hasMore ? "…" : "."}`);
        }
    });
}

async function purge({ name, owns_topic }) {
    const jobs = owns_topic ? "ready, running, delayed and scheduled jobs" : "ready, running and delayed jobs";
    if (!await confirmed(`Drop all ${jobs} of ${name}? This cannot be undone.`, "Purge")) return;
    await call("POST", `${pathOf(name)}/purge`, { timeoutMs: ACTION_TIMEOUT_MS });
}

byId("queues").addEventListener("click", (event) => {
    if (!event.target.matches("a") || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    history.pushState(null, "", event.target.href);
    byId("queue").firstElementChild.scrollIntoView({ block: "center", behavior: "smooth" });
    polling.now();
});
byId("dead").addEventListener("click", ({ target }) => target.dataset.id && closeLetters(target, target.dataset.action, target.dataset.id));
byId("retry-all").addEventListener("click", ({ target }) => closeLetters(target, "redrive"));
byId("discard-all").addEventListener("click", ({ target }) => closeLetters(target, "discard"));
byId("pause").addEventListener("click", ({ target }) => act(target, () => call("PATCH", pathOf(shown.name), { body: { paused: !shown.paused } })));
byId("purge").addEventListener("click", ({ target }) => act(target, () => purge(shown)));
addEventListener("popstate", () => polling.now());
// The next user of this browser may have fewer grants.
session.addEventListener("change", () => {
    if (!session.isSignedIn) history.replaceState(null, "", location.pathname);
    show(null);
    queues.load(null);
    schedules.load(null);
});

setUpSignIn();
setUpHealth();
const polling = poll("queues", EVERY_MS, load);
setInterval(showFreshness, 1_000);
