// The gateway's calls, from its own description: what each takes and answers, and a way to try it.

import { byId, el, setData, setText } from "./dom.js";
import { addressOf, get, session } from "./api.js";
import { report } from "./problems.js";
import { setUpHealth } from "./health.js";
import { setUpSignIn } from "./signin.js";

/** Characters of an answer that are shown; a stream ends there. */
const SHOWN_MAX = 100_000;
/** Headers of an answer that are worth seeing. */
const HEADERS = ["Content-Type", "ETag", "Location", "Retry-After", "Idempotency-Replayed", "RateLimit", "X-Request-Id", "X-Served-By"];

setUpSignIn();
setUpHealth();
try {
    show(await get("/openapi.json"));
} catch (error) {
    report("the description", error);
}

function show(document_) {
    setText(byId("about"), document_.info.description.replaceAll("`", ""));
    const operations = [];
    const groups = document_.tags.map((tag) => {
        const items = Object.entries(document_.paths).flatMap(([path, methods]) => Object.entries(methods)
            .filter(([, operation]) => operation.tags.includes(tag.name))
            .map(([method, operation]) => {
                const node = item(document_, method, path, operation);
                operations.push({ node, text: `${method} ${path} ${operation.summary}`.toLowerCase() });
                return node;
            }));
        return el("section", { "aria-label": tag.name },
            el("h2", {}, tag.name), el("p", { class: "muted" }, tag.description.replaceAll("`", "")), ...items);
    });
    byId("groups").replaceChildren(...groups);
    setData(document.body, "operations", operations.length);

    const find = byId("find");
    const filter = () => {
        const words = find.value.toLowerCase().split(/\s+/).filter(Boolean);
        for (const { node, text } of operations) node.hidden = !words.every((word) => text.includes(word));
        for (const group of groups) group.hidden = !group.querySelector("details:not([hidden])");
        byId("none").hidden = groups.some((group) => !group.hidden);
    };
    find.addEventListener("input", filter);
    open(operations.map(({ node }) => node));
}

/** Opens the call that the address names, as in `#readKey`. */
function open(nodes) {
    const wanted = nodes.find(({ id }) => id && id === location.hash.slice(1));
    if (!wanted) return;
    wanted.open = true;
    wanted.scrollIntoView();
}

function item(description, method, path, operation) {
    const needs = operation.description?.match(/Needs the role (\w+)\./)?.[1];
    const node = el("details", { class: "panel operation", id: operation.operationId },
        el("summary", {},
            el("span", { class: "method", data: { method } }, method.toUpperCase()),
            el("code", {}, path),
            el("span", { class: "muted" }, operation.summary),
            needs ? el("span", { class: "chip" }, needs) : null));
    // Made when somebody looks: there are many.
    node.addEventListener("toggle", () => {
        if (node.open && node.childElementCount === 1) node.append(details(description, method, path, operation));
    });
    return node;
}

function details(description, method, path, operation) {
    const answers = Object.entries(operation.responses).flatMap(([status, { description: text }]) => [
        el("dt", {}, status), el("dd", {}, text.replaceAll("`", "")),
    ]);
    return el("div", { class: "body" },
        el("p", {}, operation.description?.replaceAll("`", "") || operation.summary),
        form(description, method, path, operation),
        el("h3", {}, "Answers"),
        el("dl", {}, ...answers));
}

/** The form that makes the call, with its answer below. */
function form(description, method, path, operation) {
    const inputs = (operation.parameters ?? []).map((parameter) => ({ parameter, input: field(description, parameter) }));
    const schema = operation.requestBody?.content["application/json"]?.schema;
    const file = operation.requestBody && !schema ? el("input", { type: "file", "aria-label": "Body" }) : null;
    const example = schema && resolve(description, schema).examples?.[0];
    const body = schema ? el("textarea", { name: "body", spellcheck: "false", "aria-label": "Body" }) : null;
    if (body) {
        body.value = JSON.stringify(example ?? {}, null, 2);
        body.rows = Math.min(20, body.value.split("\n").length);
    }
    const submit = el("button", { type: "submit", class: "primary" }, "Try it");
    const stop = el("button", { type: "button", hidden: true }, "Stop");
    const result = el("div", { role: "status" });
    const command = el("pre", { "aria-label": "The same by curl" });
    const node = el("form", {},
        inputs.length > 0
            ? el("div", { class: "parameters" }, ...inputs.map(({ parameter, input }) => el(
                "label", { class: "field" },
                `${parameter.name}${parameter.required ? "" : " (optional)"}`, input,
                parameter.description ? el("small", {}, parameter.description.replaceAll("`", "")) : null)))
            : null,
        body ?? file,
        el("div", { class: "actions" }, submit, stop),
        command, result);

    const request = () => {
        const headers = {};
        const query = new URLSearchParams();
        let address = path;
        for (const { parameter, input } of inputs) {
            if (parameter.in === "path") address = address.replace(`{${parameter.name}}`, encodeURIComponent(input.value));
            else if (input.value === "") continue;
            else if (parameter.in === "query") query.set(parameter.name, input.value);
            else headers[parameter.name] = input.value;
        }
        if (query.size > 0) address += `?${query}`;
        if (body) headers["Content-Type"] = "application/json";
        if (file) headers["Content-Type"] = "application/octet-stream";
        return { address, headers, body: file ? file.files[0] ?? new File([], "FILE") : body?.value };
    };
    const renew = () => setText(command, curl(method, request(), operation.security.length > 0));
    node.addEventListener("input", renew);
    renew();

    let running = null;
    stop.addEventListener("click", () => running?.abort());
    node.addEventListener("submit", async (event) => {
        event.preventDefault();
        running?.abort();
        running = new AbortController();
        stop.hidden = false;
        await attempt(method, request(), running.signal, result);
        stop.hidden = true;
    });
    return node;
}

/** The schema behind a reference. */
function resolve(description, schema) {
    const name = schema.$ref?.split("/").at(-1);
    return name ? description.components.schemas[name] : schema;
}

function field(description, parameter) {
    const schema = resolve(description, parameter.schema);
    const attributes = { name: parameter.name, required: parameter.required, autocomplete: "off" };
    const words = schema.enum ?? (schema.type === "boolean" ? ["true", "false"] : null);
    if (!words) return el("input", attributes);
    return el("select", attributes, el("option", { value: "" }, "–"), ...words.map((word) => el("option", {}, String(word))));
}

/** The call as a command for a shell. */
function curl(method, { address, headers, body }, needsToken) {
    const quoted = (text) => `'${text.replaceAll("'", "'\\''")}'`;
    const parts = ["curl", method === "get" ? "" : `-X ${method.toUpperCase()}`, quoted(addressOf(address))];
    if (needsToken) parts.push('-H "Authorization: Bearer $TOKEN"');
    for (const [name, value] of Object.entries(headers)) parts.push(`-H ${quoted(`${name}: ${value}`)}`);
    if (body instanceof File) parts.push(`--data-binary ${quoted(`@${body.name}`)}`);
    else if (body !== undefined) parts.push(`-d ${quoted(body.replaceAll(/\s*\n\s*/g, ""))}`);
    return parts.filter(Boolean).join(" ");
}

/** Makes a call and shows its answer as it comes. */
async function attempt(method, { address, headers, body }, signal, result) {
    const started = performance.now();
    const head = el("p", {}, "Waiting…");
    const text = el("pre", { tabindex: "0" });
    result.replaceChildren(head);
    try {
        if (session.token) headers.Authorization = `Bearer ${session.token}`;
        const response = await fetch(addressOf(address), { method: method.toUpperCase(), headers, body, signal, cache: "no-store" });
        const kind = response.ok ? "good" : response.status < 500 ? "warn" : "bad";
        const shown = HEADERS.filter((name) => response.headers.has(name)).map((name) => `${name}: ${response.headers.get(name)}`);
        head.replaceChildren(
            el("span", { class: `chip ${kind}` }, `${response.status} ${response.statusText}`),
            ` in ${Math.round(performance.now() - started)} ms`);
        result.append(el("pre", {}, shown.join("\n")), text);
        await read(response, text);
    } catch (error) {
        if (signal.aborted) return head.append(" (stopped)");
        head.textContent = `No answer: ${error.message}`;
    }
}

async function read(response, node) {
    const decoder = new TextDecoder();
    let text = "";
    for await (const bytes of chunks(response)) {
        text += decoder.decode(bytes, { stream: true });
        node.textContent = text.slice(0, SHOWN_MAX);
        if (text.length > SHOWN_MAX) break;
    }
    try {
        node.textContent = JSON.stringify(JSON.parse(text), null, 2).slice(0, SHOWN_MAX);
    } catch {
        // No JSON: it stays as it is.
    }
    node.hidden = text === "";
}

async function* chunks(response) {
    const reader = response.body?.getReader();
    try {
        while (reader) {
            const { done, value } = await reader.read();
            if (done) return;
            yield value;
        }
    } finally {
        await reader?.cancel().catch(() => {});
    }
}
