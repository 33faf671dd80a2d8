// The access page: users and tokens with their roles or grants, for administrators.

import { act, chip, confirmed, onSubmit, openForm, requireGrant, segment, startPage } from "./console.js";
import { isAdministrator } from "./rights.js";
import { byId, el, setText, timeElement } from "./dom.js";
import { call, get, serverNow } from "./api.js";
import { PagedTable } from "./paged-table.js";
import { parseTime } from "./format.js";

const form = byId("account");
/** The last listings, and the list and the account that the form changes. */
const listed = { users: [], tokens: [] };
let edited = null;

const time = (title, member, absent) => ({ title, show: (item) => item[member] ? timeElement(item[member]) : absent });
const rights = ({ role, grants }) =>
    grants?.length > 0 ? grants.map((grant) => el("code", { class: "grant" }, grant)) : chip("info", grants ? "no grants" : role);
const common = [{ title: "Name", kind: "text", show: ({ name }) => el("strong", {}, name) }, {
    title: "Rights",
    kind: "text",
    show: rights,
}];
const controls = (...labels) => ({
    title: "",
    kind: "controls",
    show: ({ name }) =>
        el(
            "span",
            { class: "buttons" },
            ...labels.map((label) =>
                el(
                    "button",
                    { type: "button", "aria-label": `${label} ${name}`, data: { action: label, name } },
                    label,
                )
            ),
        ),
});
const expiry = ({ expires }) => !expires ? "never" : parseTime(expires) <= serverNow() ? chip("bad", "expired") : timeElement(expires);

const tables = {
    users: new PagedTable(
        byId("users"),
        [...common, time("Password set", "password_since"), controls("Edit", "Remove")],
        "There are no users.",
    ),
    tokens: new PagedTable(byId("tokens"), [
        ...common,
        time("Last used", "last_used", "not recorded"),
        { title: "Expires", show: expiry },
        controls("Edit", "Rotate", "Revoke"),
    ], "There are no tokens."),
};

async function load() {
    const isAllowed = requireGrant(isAdministrator(), "Only an administrator can see users and tokens.");
    await Promise.all(
        Object.entries(tables).map(async ([list, table]) => {
            listed[list] = isAllowed ? (await get(`/${list}`)).items : null;
            table.show(listed[list]);
        }),
    );
}

function showGrantsField() {
    form.elements.grants.parentElement.hidden = form.elements.role.value !== "limited";
}

function edit(list, account) {
    edited = { list, account };
    const { name, role, grants, password, days } = form.elements;
    openForm(form);
    setText(byId("account-title"), `${account ? "Edit" : "New"} ${list === "users" ? "user" : "token"}`);
    [name.value, role.value, grants.value] = [account?.name ?? "", account?.role ?? "limited", account?.grants?.join("\n") ?? ""];
    name.readOnly = Boolean(account);
    password.parentElement.hidden = list !== "users";
    password.required = list === "users" && !account;
    password.placeholder = account ? "unchanged" : "";
    days.parentElement.hidden = list !== "tokens" || Boolean(account);
    showGrantsField();
}

/** The gateway returns a token's secret only once. */
function reveal({ name, token, access_key_id, secret_access_key }) {
    if (!token) return;
    setText(byId("secret-name"), name);
    setText(byId("secret-text"), secret_access_key ? `${token}\n\n${access_key_id}\n${secret_access_key}` : token);
    byId("secret").showModal();
}

/** Writes an account only if it is still as the form has shown it. */
function save({ list, account }, name, body) {
    const headers = account ? { "If-Match": `"${account.version}"` } : { "If-None-Match": "*" };
    return call("PUT", `/${list}/${segment(name)}`, { body, headers }).catch((problem) => {
        if (problem.status !== 412) throw problem;
        throw new Error(
            account ? `${name} has changed meanwhile, so nothing was saved. Cancel, and edit it again.` : `${name} exists already.`,
        );
    });
}

onSubmit(form, async ({ name, role, grants, password, days }) => {
    const { account } = edited;
    const isLimited = role.value === "limited";
    const keepsRights = role.value === account?.role && (!isLimited || grants.value === account.grants.join("\n"));
    if (keepsRights && !password.value) return form.closest("dialog").close();
    // A grant may end in a space, so only new lines are trimmed.
    const lines = grants.value.split("\n").map((line) => account?.grants?.includes(line) ? line : line.trim()).filter(Boolean);
    const response = await save(edited, name.value, {
        ...keepsRights ? {} : isLimited ? { grants: lines } : { role: role.value },
        password: password.value || undefined,
        lifetime_sec: days.value * 86_400 || undefined,
    });
    form.closest("dialog").close();
    form.reset();
    reveal(response.body);
});

async function perform(list, { action, name }) {
    const path = `/${list}/${segment(name)}`;
    if (action === "Edit") return edit(list, listed[list].find((account) => account.name === name));
    if (action !== "Rotate") return await confirmed(`${action} ${name}? It loses its access at once.`, action) && call("DELETE", path);
    if (!await confirmed(`Give ${name} a new secret? The present one stays valid for an hour.`, action)) return;
    reveal((await call("POST", `${path}/rotate`, { body: { overlap_sec: 3_600 } })).body);
}

for (const list of Object.keys(tables)) {
    byId(list).addEventListener("click", ({ target }) => target.dataset.action && act(target, () => perform(list, target.dataset)));
    byId(`new-${list}`).addEventListener("click", () => edit(list, null));
}
form.elements.role.addEventListener("change", showGrantsField);
byId("secret").addEventListener("close", () => setText(byId("secret-text"), ""));
startPage("access", 3_000, load, () => Object.values(tables).forEach((table) => table.show(null)));
