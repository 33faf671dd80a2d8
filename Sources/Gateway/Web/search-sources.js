// The places in which the search page looks for a text. Each is a source of `RecordSearch`, whose step may return further sources.

import { LIST_PAGES_MAX, named } from "./sorted-table.js";
import { get, getAll } from "./api.js";
import { keyOf, textsOf } from "./values.js";
import { query, segment, unlessMissing } from "./console.js";
import { recordCount, topicSource } from "./record-search.js";
import { el } from "./dom.js";
import { may } from "./rights.js";
import { readRecord } from "./record-history.js";

export const ID = /^\d{1,4}@\d{1,15}$/;
/** The most keys, topics and queues that are listed by name. */
const NAMES_MAX = 10;
const KEY_BYTES_MAX = 512;
/** The pages of one list that the browser compares itself. */
const COMPARED_PAGES_MAX = 100;

const mayRead = (topic) => may("read", "topic", topic);
const readMessage = (queue, id) => unlessMissing(get(`/queues/${segment(queue)}/messages/${id}`));

function keySource(text) {
    return {
        async step() {
            const page = await get(`/kv${query({ prefix: text, limit: NAMES_MAX })}`);
            const notes = page.next_cursor ? [el("a", { href: `keys${query({ prefix: text })}` }, "More keys begin with this text.")] : [];
            return { matches: page.items.map((item) => ({ ...item, kind: "key" })), notes };
        },
    };
}

/** Compares the names of the topics or queues that `load` returns, and goes on with the sources that `inside` finds in them. */
function nameSource(kind, load, text, inside) {
    return {
        async step() {
            const items = await load();
            const found = named(items, text).sort((a, b) => a.name.length - b.name.length);
            const more = el("a", { href: `${kind}s${query({ filter: text })}` }, `More ${kind}s have this text in their names.`);
            return {
                matches: found.slice(0, NAMES_MAX).map(({ name }) => ({ kind, id: name })),
                notes: found.length > NAMES_MAX ? [more] : [],
                sources: await inside(items),
            };
        },
    };
}

/** Compares the records of a list that the gateway does not search. Each match gets the members of `origin`. */
function listSource(path, state, text, origin) {
    let [cursor, pages] = [null, 0];
    return {
        async step() {
            const page = await get(path + query({ state, limit: 1_000, cursor }));
            const items = page.items.filter((item) =>
                [item.id, keyOf(item), item.reason, ...textsOf(item)].some((part) => part?.includes(text))
            );
            [cursor, pages] = [page.next_cursor, pages + 1];
            const isCut = Boolean(cursor) && pages === COMPARED_PAGES_MAX;
            const notes = isCut || page.skipped?.length > 0 ? [`Only a part of ${path} was searched.`] : [];
            return { matches: items.map((item) => ({ ...item, ...origin })), notes, isDone: !cursor || isCut };
        },
    };
}

/** A dead letter stands for the record that it came from. In a recreated topic, another record may have that id. */
async function originOf(match) {
    const [queue, topic, partition, offset] = ["group", "topic", "partition", "offset"].map((name) =>
        match.headers?.[`dead-letter-${name}`]
    );
    const id = `${partition}@${offset}`;
    if (!ID.test(id) || typeof topic !== "string" || typeof queue !== "string") return match;
    const message = may("view", "queue", queue) ? await readMessage(queue, id).catch(() => null) : null;
    const origin = { ...match, topic, id, published_at: null };
    if (message?.topic === topic && message.dead_letter?.topic === match.topic && message.dead_letter.id === match.id) return origin;
    const record = mayRead(topic) && await readRecord(topic, id).catch(() => null) || message?.topic === topic && message;
    return record && ["key", "key_base64", "source", "value_base64", "timestamp"].every((name) => record[name] === match[name])
        ? origin
        : match;
}

/** The largest topics come first, because they most likely have the text. */
function recordSources(topics, text) {
    const filled = topics.filter((topic) => recordCount(topic) > 0 || topic.partitions.some(({ next_offset }) => next_offset === null));
    return [
        ...filled.map((topic) => topicSource(topic, { contains: text }, originOf)).sort((a, b) => b.remaining - a.remaining),
        ...topics.map(({ name }) => listSource(`/topics/${segment(name)}/scheduled`, null, text, { topic: name, kind: "scheduled" })),
    ];
}

/** The jobs that a queue's page lists and a search of the readable topics misses. `topic` is absent unless it is readable. */
function jobSources(queue, topic, text) {
    const unsettled = ["in_flight", "delayed", "ready"].filter((state) => queue[state] !== 0);
    const mayHaveCopies = unsettled.length > 0 && topic?.partitions.some(({ first_offset }) => first_offset !== 0);
    const states = [
        ...topic ? [] : unsettled,
        mayHaveCopies && "copied",
        queue.dead_open > 0 && !mayRead(queue.dead_letter_topic) && "dead",
    ];
    return states.filter(Boolean).map((state) =>
        listSource(`/queues/${segment(queue.name)}/messages`, state, text, { topic: queue.topic })
    );
}

function idSource(topic, id, read) {
    return { step: () => read().then((record) => ({ matches: record ? [{ ...record, topic, id }] : [] })) };
}

export function sourcesFor(text) {
    const [partition, offset] = text.split("@").map(Number);
    const logOf = (topic) => topic.partitions[partition] ?? { first_offset: 0, next_offset: 0 };
    let listing = null;
    const loadTopics = () =>
        listing ??= !may("view", "topic") ? [] : getAll("/topics", LIST_PAGES_MAX).catch((problem) => {
            listing = null;
            throw problem;
        });

    function insideTopics(listed) {
        const topics = listed.filter(({ name }) => mayRead(name));
        if (!ID.test(text)) return recordSources(topics, text);
        return topics.filter((topic) => offset < (logOf(topic).next_offset ?? Infinity)).map(({ name }) =>
            idSource(name, text, () => readRecord(name, text))
        );
    }

    async function insideQueues(queues) {
        const topics = new Map((await loadTopics()).filter(({ name }) => mayRead(name)).map((topic) => [topic.name, topic]));
        return queues.filter(({ topic_deleted }) => !topic_deleted).flatMap((queue) => {
            const topic = topics.get(queue.topic);
            if (!ID.test(text)) return jobSources(queue, topic, text);
            const isInTopic = topic?.configuration.cleanup === "delete" && offset >= (logOf(topic).first_offset ?? Infinity);
            return isInTopic ? [] : [idSource(queue.topic, text, () => readMessage(queue.name, text))];
        });
    }

    return [
        may("read", "key", text, { isPrefix: true }) && new TextEncoder().encode(text).length <= KEY_BYTES_MAX && keySource(text),
        nameSource("topic", loadTopics, text, insideTopics),
        may("view", "queue") && nameSource("queue", () => getAll("/queues", LIST_PAGES_MAX), text, insideQueues),
    ].filter(Boolean);
}
