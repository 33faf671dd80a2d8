// The editor of one key. It edits the stored bytes, and each write names the version that it has read.

import { act, confirmed, navigate, onSubmit, parameter, query, segment, unlessMissing } from "./console.js";
import { bodyWithValue, checkJSON, editable } from "./values.js";
import { byId, setText } from "./dom.js";
import { call, get, serverNow } from "./api.js";
import { indented } from "./json-text.js";
import { may } from "./rights.js";
import { parseTime } from "./format.js";

const form = byId("editor");
const fields = form.elements;
/** The key in the editor as it was read; without a version it does not exist. Null while the editor is closed. */
let opened = null;
/** What the fields held when the key was opened, and its `lineEnd`, which a text field does not keep. */
let initial = {};

const pathOf = (key) => `/kv/${segment(key)}`;
const isChanged = (name) => fields[name].value !== initial[name];
const showError = (text) => setText(form.querySelector(".form-error"), text);

function showFormatButton() {
    byId("indent").hidden = fields.format.value !== "json";
}

export function edit(item) {
    opened = item;
    byId("key").hidden = item === null;
    form.reset();
    if (item === null) return;
    const { format, text } = item.version ? editable(item) : { format: "json", text: "" };
    const mayWrite = may("write", "key", item.key || undefined);
    [fields.key.value, fields.format.value, fields.value.value] = [item.key || parameter("prefix"), format, text];
    if (item.expires_at) fields.ttl.value = Math.max(1, Math.ceil((parseTime(item.expires_at) - serverNow()) / 1_000));
    initial = { format, value: fields.value.value, ttl: fields.ttl.value, lineEnd: text.includes("\r\n") ? "\r\n" : "\n" };
    fields.key.readOnly = item.key !== "";
    fields.value.readOnly = fields.ttl.readOnly = fields.format.disabled = !mayWrite;
    byId("save").hidden = !mayWrite;
    byId("delete").hidden = !mayWrite || !item.version;
    byId("changed").hidden = true;
    setText(byId("version"), item.version ? `version ${item.version}` : "does not exist yet");
    showError("");
    showFormatButton();
    delete form.dataset.edited;
}

/** Follows the key in the address. What is being typed is never replaced. */
export async function loadKey(key) {
    const before = opened;
    const item = key !== "" && await unlessMissing(get(pathOf(key))) || { key };
    if (key !== parameter("key") || before !== opened) return;
    if (key !== opened?.key || item.version !== opened.version && !form.dataset.edited) edit(item);
    byId("changed").hidden = item.version === opened.version;
}

/** Sends a write that applies only to the version in the editor. It then shows `nextKey`, unless the user has left meanwhile. */
async function write(method, key, text, nextKey) {
    const address = location.search;
    try {
        await call(method, pathOf(key), {
            text,
            headers: opened.version ? { "If-Match": `"${opened.version}"` } : { "If-None-Match": "*" },
        });
    } catch (problem) {
        if (problem.status === 412) {
            problem.message = problem.detail = "Another client has written this key meanwhile, so nothing was changed.";
        }
        throw problem;
    }
    if (address !== location.search) return;
    opened = null;
    navigate(query({ prefix: parameter("prefix"), key: nextKey }), { replace: true });
}

onSubmit(form, async ({ format, value, ttl }) => {
    if (opened === null || opened.version && !["format", "value", "ttl"].some(isChanged)) return;
    const key = opened.key || fields.key.value;
    const expiry = isChanged("ttl") ? { ttl: Number(ttl.value) || undefined } : { expires_at: opened.expires_at };
    await write("PUT", key, bodyWithValue(format.value, value.value.replaceAll("\n", initial.lineEnd), expiry), key);
});
form.addEventListener("input", () => {
    form.dataset.edited = "yes";
    showFormatButton();
});
byId("indent").addEventListener("click", () => {
    try {
        checkJSON(fields.value.value);
        fields.value.value = indented(fields.value.value);
        form.dataset.edited = "yes";
        showError("");
    } catch (error) {
        showError(error.message);
    }
});
byId("reload").addEventListener("click", ({ target }) => act(target, () => opened = null));
byId("delete").addEventListener("click", ({ target }) =>
    opened && act(target, async () => {
        const { key, version } = opened;
        // The question is about this version, so the editor must not follow the key meanwhile.
        form.dataset.edited = "yes";
        if (await confirmed(`Delete version ${version} of the key ${key}? This cannot be undone.`, "Delete")) await write("DELETE", key);
    }));
