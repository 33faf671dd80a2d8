// The search page: one text is looked for among keys, ids, records and delayed records, and the chosen record's way is shown.

import { RecordSearch, recordCount, topicSource } from "./record-search.js";
import { byId, el, setText, timeElement } from "./dom.js";
import { chip, may, navigate, parameter, query, segment, startPage, unlessMissing } from "./console.js";
import { excerpt, hasValue, keyOf, lineOf } from "./values.js";
import { get, getAll } from "./api.js";
import { loadWay, readRecord, showWay } from "./way.js";

const ID = /^\d{1,4}@\d{1,15}$/;
const KEYS_MAX = 10;
const KEY_BYTES_MAX = 512;
/** Pages of 1,000 topics or queues that a search covers. */
const LIST_PAGES_MAX = 20;

const search = new RecordSearch(byId("search"));
/** The text of the present search, and the record whose way is shown. */
let searched = null;
let shown = null;

const matchingText = (record, text) => {
    const texts = [lineOf(record), ...Object.entries(record.headers ?? {}).map(([name, value]) => `${name}: ${value}`)];
    return texts.find((part) => part.includes(text)) ?? texts[0];
};

function keySource(text) {
    return {
        async step() {
            const page = await get(`/kv${query({ prefix: text, limit: KEYS_MAX })}`);
            const notes = page.next_cursor ? [el("a", { href: `keys${query({ prefix: text })}` }, "More keys begin with this text.")] : [];
            return { matches: page.items.map((item) => ({ ...item, kind: "key" })), notes };
        },
    };
}

function delayedSource({ name: topic }, text) {
    let cursor = null;
    return {
        async step() {
            const page = await get(`/topics/${segment(topic)}/scheduled${query({ limit: 1_000, cursor })}`);
            const items = page.items.filter((item) => [item.id, item.key, matchingText(item, text)].some((part) => part?.includes(text)));
            cursor = page.next_cursor;
            return { matches: items.map((item) => ({ ...item, topic, kind: "delayed" })), isDone: !cursor };
        },
    };
}

/** Looks an id up in each topic that has reached it: in the topic itself, or else through one of its queues. */
async function idSources(id, topics) {
    const [partition, offset] = id.split("@").map(Number);
    const queues = may("view", "queue") ? await getAll("/queues", LIST_PAGES_MAX) : [];
    const queueOf = new Map(queues.map(({ topic, name }) => [topic, name]));
    const readable = new Map(topics.map((topic) => [topic.name, topic.partitions[partition] ?? { next_offset: 0 }]));
    const names = [...new Set([...readable.keys(), ...queueOf.keys()])].filter((topic) => offset < (readable.get(topic)?.next_offset ?? Infinity));
    return names.map((topic) => ({
        async step() {
            let record = readable.has(topic) ? await readRecord(topic, id) : null;
            if (queueOf.has(topic)) record ??= await unlessMissing(get(`/queues/${segment(queueOf.get(topic))}/messages/${id}`));
            return { matches: record ? [{ ...record, topic, id }] : [] };
        },
    }));
}

/** A dead letter stands for the record that it came from, whose way leads to it. */
function origin(match) {
    const [topic, partition, offset] = ["topic", "partition", "offset"].map((name) => match.headers?.[`dead-letter-${name}`]);
    const id = `${partition}@${offset}`;
    return ID.test(id) && typeof topic === "string" && may("read", "topic", topic) ? { ...match, topic, id, published_at: null } : match;
}

function resultOf(match, text) {
    const { kind, topic, id } = match;
    const [label, title, href, time] = {
        key: ["key", match.key, `keys${query({ prefix: text, key: match.key })}`],
        delayed: ["delayed until", keyOf(match) ?? id, `topics${query({ topic })}`, match.deliver_at],
    }[kind] ?? [topic, keyOf(match) ?? id, query({ q: text, topic, id }), match.published_at ?? match.timestamp];
    return el("li", { data: { key: kind ? `${kind} ${topic} ${id ?? match.key}` : `${topic} ${id}` } }, el(
        "a", { href, data: { reveals: "way-panel" } },
        el("span", { class: "head" }, el("strong", {}, title.slice(0, 200)), chip(kind ? "" : "info", label), time ? timeElement(time) : null),
        hasValue(match) ? excerpt(matchingText(match, text), text) : null));
}

async function begin(text) {
    clear();
    byId("search-field").value = text;
    byId("intro").hidden = text !== "" || parameter("id") !== null;
    if (text !== "") {
        const listed = may("read", "topic") ? await getAll("/topics", LIST_PAGES_MAX) : [];
        const topics = listed.filter(({ name }) => may("read", "topic", name));
        const filled = topics.filter((topic) => recordCount(topic) > 0 || topic.partitions.some(({ next_offset }) => next_offset === null));
        const sources = [
            ...may("read", "key", text, { isPrefix: true }) && new TextEncoder().encode(text).length <= KEY_BYTES_MAX ? [keySource(text)] : [],
            ...ID.test(text) ? await idSources(text, topics)
                : [...filled.map((topic) => topicSource(topic, { contains: text })), ...topics.map((topic) => delayedSource(topic, text))],
        ];
        byId("results-panel").hidden = false;
        search.start(sources, (match) => add(match.kind || ID.test(text) ? match : origin(match), text));
        if (topics.length === 0 && !ID.test(text)) search.note("Your account may read no topic, so it finds jobs only by their ids.");
    }
    searched = text;
}

function add(match, text) {
    const item = resultOf(match, text);
    if ([...byId("results").children].some((other) => other.dataset.key === item.dataset.key)) return false;
    byId("results").append(item);
    if (!match.kind && parameter("id") === null && parameter("q") === text) navigate(item.firstChild.href, { replace: true });
    markChosen();
    return true;
}

function markChosen() {
    for (const item of byId("results").children) item.firstChild.ariaCurrent = item.dataset.key === shown ? "true" : null;
}

async function load() {
    const text = parameter("q") ?? "";
    if (text !== searched) await begin(text);
    const [topic, id] = [parameter("topic"), parameter("id")];
    const way = topic && ID.test(id ?? "") ? await loadWay(topic, id) : null;
    if (topic !== parameter("topic") || id !== parameter("id")) return;
    if (shown !== `${topic} ${id}`) byId("way").replaceChildren();
    shown = `${topic} ${id}`;
    markChosen();
    byId("way-panel").hidden = way === null;
    if (way === null) return;
    setText(byId("way-title"), `The way of ${id} in ${topic}`);
    byId("way").hidden = !way.exists;
    byId("way-missing").hidden = way.exists;
    showWay(byId("way"), way);
}

function clear() {
    search.clear();
    searched = shown = null;
    byId("results").replaceChildren();
    byId("way").replaceChildren();
    byId("results-panel").hidden = byId("way-panel").hidden = true;
}

byId("search-form").addEventListener("submit", (event) => {
    event.preventDefault();
    searched = null;
    navigate(query({ q: byId("search-field").value.trim() }));
});
startPage("search", 2_000, load, clear);
