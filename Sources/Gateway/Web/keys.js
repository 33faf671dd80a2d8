// The keys page. It shows one of three views: the folders and keys under a prefix, the locks under it, or one key.

import { byId, el, timeElement } from "./dom.js";
import { chooseTab, fieldOf, navigate, parameter, query, requireGrant, startPage } from "./console.js";
import { edit, loadKey } from "./key-editor.js";
import { PagedTable } from "./paged-table.js";
import { may } from "./rights.js";
import { nothing } from "./format.js";
import { summary } from "./values.js";

const DELIMITERS = "/:";
const FOLDER = new RegExp(`[^${DELIMITERS}]*[${DELIMITERS}]`, "g");

const prefix = () => parameter("prefix") ?? "";
const foldersOf = (key) => key.match(FOLDER) ?? [];
const expiry = ({ expires_at }) => expires_at ? timeElement(expires_at) : null;

function keyLink({ key, isFolder }) {
    const href = query(isFolder ? { prefix: key } : { prefix: prefix(), key });
    return el("a", { class: isFolder && "folder", href }, key.slice(foldersOf(prefix()).join("").length) || key);
}

class KeyTable extends PagedTable {
    async fetchPage(path, cursor) {
        const { folders = [], items, next_cursor } = await super.fetchPage(path, cursor);
        return { items: [...folders.map((key) => ({ key, isFolder: true })), ...items], next_cursor };
    }
}

const keys = new KeyTable(byId("keys"), [
    { title: "Name", kind: "text name", show: keyLink },
    { title: "Value", kind: "text unlabelled", show: (item) => item.isFolder ? null : summary(item) },
    { title: "Expires", show: expiry },
], "No key begins with this prefix.");

const locks = new PagedTable(byId("locks"), [
    { title: "Lock", kind: "text", show: ({ name }) => name },
    { title: "Holder", kind: "text", show: ({ owner }) => owner },
    { title: "Expires", show: expiry },
    {
        title: "Waiters",
        kind: "text",
        show: ({ waiters }) => waiters.map(({ name, address }) => `${name} at ${address}`).join(", ") || nothing,
    },
], "No lock with this prefix is held.");

/** Links to each folder that contains `key`. */
function showPath(key) {
    const links = ["", ...foldersOf(key)].map((name, index, names) =>
        el(
            "a",
            { href: query({ prefix: names.slice(0, index + 1).join("") }) },
            name || "All keys",
        )
    );
    if (byId("path").textContent !== links.map((link) => link.textContent).join("")) byId("path").replaceChildren(...links);
}

const followPrefix = fieldOf(byId("prefix"), prefix);

async function load() {
    const key = parameter("key");
    const view = chooseTab(key === null ? { keys: may("read", "key"), locks: may("read", "lock") } : {}, { prefix: prefix() });
    const isGranted = requireGrant(
        may("read", view === "locks" ? "lock" : "key", key || prefix(), { isPrefix: !key }),
        `Your account has no grant for ${key ? "this key" : `these ${view ?? "keys"}`}.`,
    );
    followPrefix();
    showPath(key || prefix());
    byId("path").hidden = view === "locks";
    byId("browse").hidden = key !== null;
    byId("new").hidden = view !== "keys" || !may("write", "key");
    await Promise.all([
        keys.load(isGranted && view === "keys" ? `/kv${query({ prefix: prefix(), delimiters: DELIMITERS })}` : null),
        locks.load(isGranted && view === "locks" ? `/locks${query({ prefix: prefix() })}` : null),
        isGranted && key !== null ? loadKey(key) : edit(null),
    ]);
}

byId("new").addEventListener("click", () => navigate(`${query({ prefix: prefix() })}&key=`));
byId("browse").addEventListener("submit", (event) => {
    event.preventDefault();
    navigate(query({ prefix: byId("prefix").value, view: parameter("view") }));
});
startPage("keys", 1_000, load, () => [edit(null), keys.load(null), locks.load(null)]);
