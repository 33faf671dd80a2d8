// The search page: one text is looked for among names, ids and records, and the chosen record's history is shown.

import { ID, sourcesFor } from "./search-sources.js";
import { byId, el, setText, timeElement } from "./dom.js";
import { chip, fieldOf, navigate, parameter, query, startPage } from "./console.js";
import { hasValue, keyOf, summary } from "./values.js";
import { loadHistory, showHistory } from "./record-history.js";
import { RecordSearch } from "./record-search.js";

const search = new RecordSearch(byId("search"));
/** The text of the present search, and the record whose history is shown. */
let searched = null;
let shown = null;

const followText = fieldOf(byId("search-field"), () => parameter("q") ?? "");

function resultOf(match, text) {
    const { kind, topic, id } = match;
    const [label, title, href, time] = {
        key: ["key", match.key, `keys${query({ prefix: text, key: match.key })}`],
        queue: ["queue", id, `queues${query({ queue: id })}`],
        topic: ["topic", id, `topics${query({ topic: id })}`],
        scheduled: ["scheduled", keyOf(match) ?? id, `topics${query({ topic })}`, match.deliver_at],
    }[kind] ?? [topic, keyOf(match) ?? id, query({ q: text, topic, id }), match.published_at ?? match.timestamp];
    return el(
        "li",
        { data: { key: kind ? `${kind} ${topic} ${id ?? match.key}` : `${topic} ${id}` } },
        el(
            "a",
            { href, data: { reveals: "history-panel" } },
            el(
                "span",
                { class: "head" },
                el("strong", {}, title.slice(0, 200)),
                chip(kind ? "" : "info", label),
                time ? timeElement(time) : null,
            ),
            hasValue(match) ? summary(match, text) : null,
        ),
    );
}

function begin(text) {
    clear();
    byId("results-panel").hidden = text === "";
    if (text !== "") search.start(sourcesFor(text), (match) => add(match, text));
    searched = text;
}

function add(match, text) {
    const item = resultOf(match, text);
    if ([...byId("results").children].some((other) => other.dataset.key === item.dataset.key)) return false;
    const isName = ["queue", "topic"].includes(match.kind);
    item.classList.toggle("name", isName);
    byId("results").insertBefore(item, isName ? byId("results").querySelector("li:not(.name)") : null);
    if (!match.kind && parameter("id") === null && parameter("q") === text) navigate(item.firstChild.href, { replace: true });
    markChosen();
    return true;
}

function markChosen() {
    for (const item of byId("results").children) item.firstChild.ariaCurrent = item.dataset.key === shown ? "true" : null;
}

async function load() {
    const text = parameter("q") ?? "";
    followText();
    if (text !== searched) begin(text);
    byId("intro").hidden = text !== "" || parameter("id") !== null;
    const [topic, id] = [parameter("topic"), parameter("id")];
    const history = topic && ID.test(id ?? "") ? await loadHistory(topic, id) : null;
    if (topic !== parameter("topic") || id !== parameter("id")) return;
    if (shown !== `${topic} ${id}`) byId("history").replaceChildren();
    shown = `${topic} ${id}`;
    markChosen();
    byId("history-panel").hidden = history === null;
    if (history === null) return;
    setText(byId("history-title"), `History of ${id} in ${topic}`);
    byId("history").hidden = !history.exists;
    byId("history-missing").hidden = history.exists;
    showHistory(byId("history"), history);
}

function clear() {
    search.clear();
    searched = shown = null;
    byId("results").replaceChildren();
    byId("history").replaceChildren();
    byId("results-panel").hidden = byId("history-panel").hidden = true;
}

byId("search-form").addEventListener("submit", (event) => {
    event.preventDefault();
    clear();
    navigate(query({ q: byId("search-field").value.trim() }));
});
startPage("search", 2_000, load, clear);
