// A record's history: its publish, and what each queue and consumer group of its topic has done with it.

import { act, chip, confirmed, query, segment, unlessMissing } from "./console.js";
import { may, readsEverything } from "./rights.js";
import { age, number, parseTime, words } from "./format.js";
import { facts, hasValue, valueBlock } from "./values.js";
import { call, get, getAll, serverNow } from "./api.js";
import { el, timeElement } from "./dom.js";

/** The most queues, and the most groups, that one history shows. */
const BRANCHES_MAX = 50;

const since = (time) => age(serverNow() - parseTime(time));
const until = (time) => age(parseTime(time) - serverNow());
const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;
export const historyAddress = (topic, id, q) => `search${query({ q, topic, id })}`;
const historyLink = (topic, id) => el("a", { href: historyAddress(topic, id) }, id);

function waitingCause({ records_ahead }, queue) {
    if (queue.paused) return "The queue is paused.";
    if (queue.unattended) return "No worker is receiving from this queue.";
    return records_ahead > 0 ? `It waits for a worker, after ${counted(records_ahead, "earlier record")}.` : "It waits for a worker.";
}

function holder({ worker, delivered_at, deadline }) {
    const name = worker ? [el("strong", {}, worker.name), ` at ${worker.address}`] : ["A worker that no gateway reports"];
    return [...name, delivered_at ? ` has had it for ${since(delivered_at)}.` : " has it.", ` Its deadline is in ${until(deadline)}.`];
}

function uncertainEnd({ dead_letter, dead_letter_unknown }) {
    if (dead_letter) return ["It became a dead letter at ", timeElement(dead_letter.dead_at), ", and was then retried or discarded."];
    if (dead_letter_unknown) return "It has left the queue. Not all dead letters could be searched, so it may be among them.";
    return "It has left the queue, which no longer knows whether it was acknowledged, discarded, dropped or lost.";
}

function acknowledgement({ dead_letter }) {
    if (!dead_letter) return "A worker has acknowledged it.";
    return ["It became a dead letter at ", timeElement(dead_letter.dead_at), ", and was then retried and acknowledged."];
}

const droppedBy =
    (cause) => ({ dropped_at }) => [`${cause} dropped it at `, timeElement(dropped_at), ", before a worker had acknowledged it."];

/** The ends of a settled job, in the form of `STATES`. Only an acknowledgement is green. */
const OUTCOMES = {
    acknowledged: { label: "Acknowledged", level: "good", stop: 2, explain: acknowledgement },
    purged: { label: "Purged", level: "warn", stop: 2, explain: droppedBy("A purge") },
    skipped: { label: "Skipped", level: "warn", stop: 2, explain: droppedBy("A seek") },
    unknown: { label: "Settled", level: "", stop: 2, explain: uncertainEnd },
};

/** For each state: its label and colour, how far along the track it is, and the sentence that explains it. */
const STATES = {
    ready: { label: "Ready", level: "info", stop: 0, explain: waitingCause },
    blocked: {
        label: "Blocked",
        level: "warn",
        stop: 0,
        explain: ({ topic, waits_for }) => ["It waits for ", historyLink(topic, waits_for), ", an earlier job with the same key."],
    },
    delayed: {
        label: "Delayed",
        level: "warn",
        stop: 0,
        explain: ({ deliver_at }) => [`The next attempt is due in ${until(deliver_at)}, at `, timeElement(deliver_at), "."],
    },
    in_flight: { label: "In flight", level: "info", stop: 1, explain: holder },
    dying: {
        label: "Dying",
        level: "bad",
        stop: 2,
        explain: () => "It has no attempt left. A worker's next request stores its dead letter.",
    },
    dead: {
        label: "Dead",
        level: "bad",
        stop: 2,
        explain: (
            { dead_letter },
        ) => ["It was given up at ", timeElement(dead_letter.dead_at), `. Its dead letter is in ${dead_letter.topic}.`],
    },
    lost: { label: "Lost", level: "bad", stop: 2, explain: () => "Retention removed the record before a worker acknowledged it." },
    before_start: { label: "Before start", level: "", stop: -1, explain: () => "It was published before the queue's start." },
};

/** The three stops of a job. The one that it has reached bears the name of its state. */
function track({ label, stop }, { outcome, attempt, dead_letter }) {
    const isPassed = [true, outcome === "acknowledged" || attempt > 0 || Boolean(dead_letter)];
    const stops = ["Ready", "In flight", "Settled"].map((name, index) =>
        el(
            "li",
            { class: index < stop && isPassed[index] && "passed", "aria-current": index === stop && "step" },
            index === stop ? label : name,
        )
    );
    return stop < 0 ? chip("", label) : el("ol", { class: "track" }, ...stops);
}

function letterButtons({ name }, { id }) {
    const button = (label, action) =>
        el("button", {
            type: "button",
            data: { action },
            on: {
                click: ({ target }) =>
                    act(target, async () => {
                        if (
                            action === "discard" &&
                            !await confirmed(`Discard the dead letter ${id} of ${name}? This cannot be undone.`, label)
                        ) return;
                        await call("POST", `/queues/${segment(name)}/${action}`, { body: { ids: [id] } });
                    }),
            },
        }, label);
    return el("span", { class: "buttons" }, button("Retry", "redrive"), button("Discard", "discard"));
}

/** The parts of a branch are replaced one by one, so a button keeps its focus while a time next to it changes. */
function queueBranch({ queue, message, problem }) {
    const name = el("a", { href: `queues${query({ queue: queue.name })}` }, queue.name);
    if (!message) {
        return { key: queue.name, state: "unknown", parts: [el("h3", {}, name), chip("", "Unknown"), el("p", {}, problem.message)] };
    }
    const state = message.state === "settled"
        ? OUTCOMES[message.outcome] ?? OUTCOMES.unknown
        : STATES[message.state] ?? { label: words(message.state), level: "", stop: -1, explain: () => "" };
    const isStuck = message.state === "ready" && (queue.paused || queue.unattended);
    const attempts = message.attempt > 0 ? `attempt ${message.attempt}${queue.max_attempts ? ` of ${queue.max_attempts}` : ""}` : "";
    return {
        key: queue.name,
        state: message.state,
        level: isStuck ? "warn" : state.level,
        parts: [
            el("h3", {}, name, el("small", {}, attempts || "queue")),
            track(state, message),
            el("p", {}, ...[state.explain(message, queue)].flat()),
            message.reason ? el("blockquote", {}, message.reason) : null,
            message.state === "dead" && may("manage", "queue", queue.name) ? letterButtons(queue, message) : null,
        ].filter(Boolean),
    };
}

function groupBranch({ name, place }, offset) {
    const isRead = place.committed_offset > offset;
    const ahead = place.committed_offset === null
        ? "The group has no position in its partition."
        : `The group has ${counted(offset - place.committed_offset, "earlier record")} to read.`;
    const text = isRead
        ? "The group's position is past it: a member has read it, or a seek has skipped it."
        : `${ahead} ${place.member ?? "No member"} reads the partition.`;
    return {
        key: `group ${name}`,
        state: isRead ? "read" : "unread",
        level: isRead ? "" : "info",
        parts: [
            el("h3", {}, name, el("small", {}, "consumer group")),
            chip(isRead ? "" : "info", isRead ? "Passed" : "Not read yet"),
            el("p", {}, text),
        ],
    };
}

/** The consumer groups of a topic, each with its partitions there. */
export async function groupsOf(topic) {
    if (!readsEverything()) return [];
    const names = (await getAll("/groups", 10)).filter(({ topics }) => topics.includes(topic)).slice(0, BRANCHES_MAX);
    const groups = await Promise.all(names.map(({ name }) => unlessMissing(get(`/groups/${segment(name)}`))));
    return groups.filter(Boolean).map((group) => ({ ...group, partitions: group.partitions.filter((place) => place.topic === topic) }));
}

/** Resolves to null if the topic does not have the record. */
export async function readRecord(topic, id) {
    const [partition, offset] = id.split("@");
    try {
        const { records } = await get(`/topics/${segment(topic)}/records${query({ partition, offset, limit: 1 })}`);
        return records[0]?.offset === Number(offset) ? records[0] : null;
    } catch (problem) {
        if ([404, 410, 422].includes(problem.status)) return null;
        throw problem;
    }
}

/** Reads all that the account may know of a record. */
export async function loadHistory(topic, id) {
    const [partition, offset] = id.split("@").map(Number);
    const [stored, queues, groups] = await Promise.all([
        may("read", "topic", topic) ? readRecord(topic, id) : null,
        may("view", "queue") ? get(`/queues${query({ topic, limit: BRANCHES_MAX })}`) : { items: [] },
        groupsOf(topic),
    ]);
    const jobs = await Promise.all(
        queues.items.filter(({ topic_deleted }) => !topic_deleted).map((queue) =>
            get(`/queues/${segment(queue.name)}/messages/${id}`)
                .then((message) => ({ queue, message }), (problem) => ({ queue, problem }))
        ),
    );
    const known = jobs.filter(({ problem }) => problem?.status !== 404);
    const messages = known.map(({ message }) => message).filter(Boolean);
    const places = groups.map(({ name, partitions }) => ({ name, place: partitions.find((place) => place.partition === partition) }));
    const record = stored ?? messages.find(hasValue);
    return {
        topic,
        id,
        partition,
        offset,
        record,
        exists: Boolean(stored) || known.length > 0,
        hasMore: Boolean(queues.next_cursor),
        publishedAt: messages.find((message) => message.published_at)?.published_at ?? record?.timestamp,
        branches: [...known.map(queueBranch), ...places.filter(({ place }) => place).map((group) => groupBranch(group, offset))],
    };
}

function recordParts({ topic, partition, offset, record, publishedAt }) {
    const topicName = may("view", "topic", topic) ? el("a", { href: `topics${query({ topic })}` }, topic) : topic;
    const time = publishedAt ? [" at ", timeElement(publishedAt), el("small", {}, `${since(publishedAt)} ago`)] : [];
    return [
        el("h3", {}, "Published to ", topicName, ...time),
        facts(record ?? {}, ["partition", partition], ["offset", offset]),
        record ? valueBlock(record) : el("p", { class: "muted" }, "The record was removed, or your account may not read its topic."),
    ];
}

/** Makes `nodes` the children of `parent`, and keeps those that would not change. */
function update(parent, nodes) {
    nodes.forEach((node, index) => {
        const old = parent.children[index];
        if (!old) parent.append(node);
        else if (!old.isEqualNode(node)) old.replaceWith(node);
    });
    while (parent.children.length > nodes.length) parent.lastChild.remove();
}

/** Shows a history in a list element. */
export function showHistory(list, history) {
    const last = history.hasMore
        ? `Only the first ${BRANCHES_MAX} queues are shown.`
        : history.branches.length === 0
        ? "No queue or consumer group that your account may see reads this topic."
        : null;
    const steps = [
        { key: "", state: "published", level: "info", parts: recordParts(history) },
        ...history.branches,
        ...last ? [{ key: "…", state: "none", parts: [el("p", { class: "muted" }, last)] }] : [],
    ];
    steps.forEach(({ key, state, level = "", parts }, index) => {
        const item = list.children[index] ?? list.appendChild(el("li"));
        if (item.dataset.key !== key) item.replaceChildren();
        Object.assign(item.dataset, { key, state, level });
        update(item, parts);
    });
    while (list.children.length > steps.length) list.lastChild.remove();
}
