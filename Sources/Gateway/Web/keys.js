// The keys page: the keys and locks under a prefix, and an editor whose writes name the version that it has read.

import { act, confirmed, may, navigate, onSubmit, parameter, query, requireGrant, segment, startPage, unlessMissing } from "./console.js";
import { bodyWithValue, editable, excerpt, lineOf } from "./values.js";
import { byId, el, setText, timeElement } from "./dom.js";
import { call, get, serverNow } from "./api.js";
import { nothing, parseTime } from "./format.js";
import { PagedTable } from "./paged-table.js";

const form = byId("editor");
/** The key in the editor as it was read; without a version it does not exist. Null while the editor is closed. */
let opened = null;

const prefix = () => parameter("prefix") ?? "";
const pathOf = (key) => `/kv/${segment(key)}`;
const expiry = { title: "Expires", show: ({ expires_at }) => expires_at ? timeElement(expires_at) : nothing };

/** Each part of a key up to a `/` or `:` leads to the keys under it, and the last part opens the key. */
function keyLinks({ key }) {
    let start = "";
    const parts = key.split(/(?<=[/:])(?=.)/s);
    return parts.map((part, index) => {
        start += part;
        if (index < parts.length - 1) return el("a", { class: "folder", href: query({ prefix: start }) }, part);
        return el("a", { href: query({ prefix: prefix(), key }), "aria-current": key === parameter("key") && "true", data: { reveals: "key" } }, part);
    });
}

const keys = new PagedTable(byId("keys"), [
    { title: "Key", kind: "text", show: keyLinks }, { title: "Value", kind: "text", show: (item) => excerpt(lineOf(item)) }, expiry,
], "No key begins with this prefix.");

const locks = new PagedTable(byId("locks"), [
    { title: "Lock", kind: "text", show: ({ name }) => name }, { title: "Holder", kind: "text", show: ({ owner }) => owner }, expiry,
    { title: "Waiters", kind: "text", show: ({ waiters }) => waiters.map(({ name, address }) => `${name} at ${address}`).join(", ") || nothing },
], "No lock with this prefix is held.");

function edit(item) {
    opened = item;
    byId("key").hidden = item === null;
    form.reset();
    if (item === null) return;
    const { format, text } = item.version ? editable(item) : { format: "json", text: "" };
    const { elements } = form;
    const mayWrite = may("write", "key", item.key || undefined);
    [elements.key.value, elements.format.value, elements.value.value] = [item.key || prefix(), format, text];
    if (item.expires_at) elements.ttl.value = Math.max(1, Math.ceil((parseTime(item.expires_at) - serverNow()) / 1_000));
    elements.key.readOnly = item.key !== "";
    elements.value.readOnly = elements.ttl.readOnly = elements.format.disabled = !mayWrite;
    byId("save").hidden = !mayWrite;
    byId("delete").hidden = !mayWrite || !item.version;
    byId("changed").hidden = true;
    setText(byId("version"), item.version ? `version ${item.version}` : "does not exist yet");
    setText(form.querySelector(".form-error"), "");
    delete form.dataset.edited;
}

/** Follows the key in the address. What is being typed is never replaced. */
async function loadKey() {
    const key = parameter("key");
    if (key === null) return edit(null);
    const before = opened;
    const item = key !== "" && await unlessMissing(get(pathOf(key))) || { key };
    if (key !== parameter("key") || before !== opened) return;
    if (key !== opened?.key || item.version !== opened.version && !form.dataset.edited) edit(item);
    byId("changed").hidden = item.version === opened.version;
}

let shownPrefix = null;

async function load() {
    if (shownPrefix !== prefix()) byId("prefix").value = shownPrefix = prefix();
    requireGrant(may("read", "key") || may("read", "lock"), "Your account has no grant for a key or a lock.");
    byId("new").hidden = !may("write", "key");
    const filter = query({ prefix: prefix() });
    await Promise.all([keys.load(may("read", "key") ? `/kv${filter}` : null), locks.load(may("read", "lock") ? `/locks${filter}` : null), loadKey()]);
}

/** Sends a write that applies only to the version in the editor. */
async function write(method, key, text) {
    try {
        await call(method, pathOf(key), { text, headers: opened.version ? { "If-Match": `"${opened.version}"` } : { "If-None-Match": "*" } });
    } catch (problem) {
        if (problem.status === 412) problem.message = problem.detail = "Another client has written this key meanwhile, so nothing was changed.";
        throw problem;
    }
}

onSubmit(form, async ({ key, format, value, ttl }) => {
    await write("PUT", key.value, bodyWithValue(format.value, value.value, ttl.value ? { ttl: Number(ttl.value) } : {}));
    opened = null;
    navigate(query({ prefix: prefix(), key: key.value }), { replace: true });
});
form.addEventListener("input", () => form.dataset.edited = "yes");
byId("reload").addEventListener("click", ({ target }) => act(target, () => opened = null));
byId("delete").addEventListener("click", ({ target }) => act(target, async () => {
    const { key, version } = opened;
    // The question is about this version, so the editor must not follow the key meanwhile.
    form.dataset.edited = "yes";
    if (!await confirmed(`Delete version ${version} of the key ${key}? This cannot be undone.`, "Delete")) return;
    await write("DELETE", key);
    navigate(query({ prefix: prefix() }));
}));
byId("new").addEventListener("click", () => navigate(`${query({ prefix: prefix() })}&key=`));
byId("close").addEventListener("click", () => navigate(query({ prefix: prefix() })));
byId("browse").addEventListener("submit", (event) => {
    event.preventDefault();
    navigate(query({ prefix: byId("prefix").value }));
});
startPage("keys", 1_000, load, () => [edit(null), keys.load(null), locks.load(null)]);
