// The topics page. It shows either the topics, or the records, queues and groups of one topic.

import { recordCount, RecordSearch, topicSource } from "./record-search.js";
import {
    act,
    chip,
    confirmed,
    describeChosen,
    fieldOf,
    navigate,
    onSubmit,
    openForm,
    parameter,
    query,
    requireGrant,
    segment,
    startPage,
} from "./console.js";
import { may, readsEverything } from "./rights.js";
import { age, nothing, number } from "./format.js";
import { bodyWithValue, content, cut, keyOf } from "./values.js";
import { byId, el, setText, timeElement } from "./dom.js";
import { call, get } from "./api.js";
import { groupsOf, historyAddress } from "./record-history.js";
import { PagedTable } from "./paged-table.js";
import { SortedTable } from "./sorted-table.js";
import { scheduledColumns } from "./queues-columns.js";

const search = new RecordSearch(byId("search"));
/** The topic that is shown, and the query for which its records were loaded. */
let shown = null;
let loadedQuery = null;

const pathOf = (name) => `/topics/${segment(name)}`;
const unread = (topic) => topic.partitions.filter(({ next_offset }) => next_offset === null).length;

const topics = new SortedTable(
    byId("topics"),
    [
        {
            title: "Topic",
            kind: "text name",
            show: (topic) => [
                el("a", { href: query({ topic: topic.name }) }, topic.name),
                " ",
                unread(topic) > 0 ? chip("warn", `${unread(topic)} unreadable`) : null,
            ],
        },
        { title: "Partitions", kind: "n", show: ({ partitions }) => number(partitions.length) },
        { title: "Records", kind: "n", show: (topic) => unread(topic) > 0 ? "unknown" : number(recordCount(topic)) },
    ],
    "There are no topics to show.",
    { trouble: unread, name: () => 0, records: recordCount, partitions: ({ partitions }) => partitions.length },
);

const records = new PagedTable(byId("records"), [
    { title: "Value", kind: "text", show: (record) => content(record, parameter("contains")) },
    { title: "Key", show: (record) => cut(keyOf(record) ?? nothing, 24) },
    { title: "Published", show: ({ published_at }) => timeElement(published_at) },
    { title: "History", show: ({ id }) => el("a", { href: historyAddress(shown.name, id) }, id) },
], "No record was found.");

const cancelButton = ({ id }) => el("button", { type: "button", "aria-label": `Cancel ${id}`, data: { id } }, "Cancel");
const delayed = new PagedTable(byId("delayed"), [
    ...scheduledColumns,
    { title: "", kind: "controls", show: (item) => may("write", "topic", shown.name) ? cancelButton(item) : null },
], "No record is scheduled.");

/** A sum is unknown if one of its terms is. */
const known = (values, combine) => values.includes(null) ? null : values.reduce(combine, 0);
const readers = new PagedTable(byId("readers"), [
    { title: "Reader", kind: "text", show: ({ name, href }) => href ? el("a", { href }, name) : name },
    { title: "Kind", show: ({ kind }) => kind },
    { title: "Lag", kind: "n", show: ({ lag }) => lag === null ? "unknown" : number(lag) },
    { title: "Oldest", kind: "n", show: ({ seconds }) => seconds ? age(seconds * 1_000) : nothing },
], "No queue or consumer group that your account may see reads this topic.");

async function loadReaders({ name: topic }) {
    const [queues, groups] = await Promise.all([may("view", "queue") ? get(`/queues${query({ topic })}`) : { items: [] }, groupsOf(topic)]);
    if (shown?.name !== topic) return;
    readers.show(
        may("view", "queue") || readsEverything()
            ? [
                ...queues.items.map(({ name, ready, oldest_ready_age_sec }) => (
                    {
                        id: `queue ${name}`,
                        name,
                        kind: "queue",
                        lag: ready,
                        seconds: oldest_ready_age_sec,
                        href: `queues${query({ queue: name })}`,
                    }
                )),
                ...groups.map(({ name, members, partitions }) => ({
                    id: `group ${name}`,
                    name,
                    kind: `group, members: ${members.length}`,
                    lag: known(partitions.map(({ lag }) => lag), (a, b) => a + b),
                    seconds: known(partitions.map(({ lag_seconds }) => lag_seconds), (a, b) => Math.max(a, b)),
                })),
            ]
            : null,
    );
}

/** A time of the address as the value of a field, which is in the viewer's zone. */
function fieldTime(time) {
    const date = new Date(time ?? NaN);
    return new Date(date - date.getTimezoneOffset() * 60_000).toJSON()?.slice(0, 19) ?? "";
}

const filter = byId("filter").elements;
const followers = [
    fieldOf(filter.text, () => parameter("key") ?? parameter("contains") ?? ""),
    fieldOf(filter.by, () => parameter("key") ? "key" : "contains"),
    fieldOf(filter.before, () => fieldTime(parameter("before"))),
];

/** Starts the search that the address names. Without one it pages through the records, the newest first. */
function loadRecords(topic) {
    const conditions = { key: parameter("key"), contains: parameter("contains"), before: parameter("before") };
    const isSearch = Boolean(conditions.key || conditions.contains);
    const isNew = loadedQuery !== location.search;
    const canFollow = !isSearch && !conditions.before;
    loadedQuery = location.search;
    byId("follow").parentElement.hidden = !canFollow;
    for (const follow of followers) follow();
    if (isNew) {
        search.clear();
        records.show([], "No record has been found so far.");
    }
    if (!isSearch) return records.load(`${pathOf(topic.name)}/search${query(conditions)}`, { isLive: canFollow && byId("follow").checked });
    if (!isNew) return;
    const found = [];
    search.start([topicSource(topic, conditions)], (match) => {
        // The matches of one response are shown together.
        found.push(match);
        queueMicrotask(() => match === found.at(-1) && records.show(found));
    });
}

function show(topic) {
    if (topic?.name !== shown?.name) {
        setText(byId("outcome"), "");
        readers.show(null);
        loadedQuery = null;
    }
    shown = topic;
    byId("topic").hidden = topic === null;
    const mayRead = topic !== null && may("read", "topic", topic.name);
    if (!mayRead) {
        search.clear();
        records.show(null);
        loadedQuery = null;
    }
    if (topic) {
        const { partitions, replication_factor, retention_ms, keeps_unfinished, cleanup } = topic.configuration;
        setText(byId("topic-name"), topic.name);
        setText(
            byId("topic-settings"),
            [
                `partitions: ${partitions}`,
                `replicas: ${replication_factor}`,
                `retention: ${retention_ms ? age(retention_ms) : "no time limit"}${keeps_unfinished ? ", longer if unfinished" : ""}`,
                cleanup === "compact" && "compacted",
            ].filter(Boolean).join(" · "),
        );
        byId("publish").hidden = !may("publish", "topic", topic.name);
    }
    return Promise.all([
        mayRead && loadRecords(topic),
        delayed.load(mayRead ? `${pathOf(topic.name)}/scheduled` : null),
        topic && loadReaders(topic),
    ]);
}

async function load() {
    const isGranted = requireGrant(may("view", "topic"), "Your account has no grant to view a topic.");
    byId("path").hidden = !parameter("topic");
    await Promise.all([topics.load(isGranted && !parameter("topic") ? "/topics" : null), describeChosen("topic").then(show)]);
}

byId("filter").addEventListener("submit", (event) => {
    event.preventDefault();
    const { text, by, before } = filter;
    loadedQuery = null;
    navigate(query({ topic: shown.name, [by.value]: text.value, before: new Date(before.value).toJSON() }));
});
byId("delayed").addEventListener("click", ({ target }) =>
    target.dataset.id && act(target, async () => {
        const [{ name }, { id }] = [shown, target.dataset];
        if (await confirmed(`Cancel the scheduled record ${id}? It will never be published.`, "Cancel the record")) {
            await call("DELETE", `${pathOf(name)}/scheduled/${segment(id)}`);
        }
    }));
byId("publish").addEventListener("click", () => openForm(byId("record")));
onSubmit(byId("record"), async ({ key, format, value, delay }) => {
    const members = { key: key.value || undefined, delay_sec: Number(delay.value) || undefined };
    const { body } = await call("POST", `${pathOf(shown.name)}/records`, {
        text: `{"records":[${bodyWithValue(format.value, value.value, members)}]}`,
    });
    const [{ partition, offset, deliver_at }] = body.offsets;
    const id = `${partition}@${offset}`;
    byId("outcome").replaceChildren(
        ...deliver_at
            ? ["Scheduled for ", timeElement(deliver_at)]
            : ["Published as ", el("a", { href: historyAddress(shown.name, id) }, id)],
    );
    byId("record").closest("dialog").close();
});
startPage("topics", 2_000, load, () => [show(null), topics.load(null)]);
