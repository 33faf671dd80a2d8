// What the console's pages share: the account's rights, the page's address, questions, actions and the search field.

import { byId, el, setData, setText } from "./dom.js";
import { get, session } from "./api.js";
import { report, resolved } from "./problems.js";
import { localTime } from "./format.js";
import { poll } from "./poll.js";
import { setUpHealth } from "./health.js";
import { setUpSignIn } from "./signin.js";

const STALE_AFTER_MS = 8_000;

/** The accesses that each verb of a grant permits. `write` also manages a queue. */
const VERBS = {
    read: ["view", "read"], write: ["view", "read", "publish", "write"], publish: ["publish"], view: ["view"], manage: ["view", "manage"],
};

/** The response of `/session`. */
let account = {};
let polling = null;

/**
 * Predicts the gateway's decision, so that a page offers nothing that would be refused. Without a name, any grant of the kind counts.
 * With `isPrefix`, so does a grant for a longer name.
 */
export function may(access, kind, name, { isPrefix = false } = {}) {
    if (!account.grants) return ["view", "read", "publish"].includes(access) || account.role !== "client";
    return account.grants.some((grant) => {
        const [, verb, ofKind, stem, star] = grant.match(/^(\w+):([^:]+):(.*?)(\*?)$/s);
        const isNamed = name === undefined || isPrefix && stem.startsWith(name) || (star ? name.startsWith(stem) : name === stem);
        const permits = VERBS[verb]?.includes(access) || verb === "write" && kind === "queue";
        return permits && [kind, "*"].includes(ofKind) && isNamed;
    });
}

export const isAdministrator = () => account.role === "admin";
/** Whether the views of the whole cluster are open, such as that of consumer groups. */
export const readsEverything = () => !account.grants || account.grants.includes("read:*:*");

/** Returns `isGranted`, and says in the banner what the account lacks if it is false. */
export function requireGrant(isGranted, lack) {
    if (isGranted) resolved("grants");
    else report("grants", lack);
    return isGranted;
}

/** A parameter of the page's address, or null. */
export const parameter = (name) => new URLSearchParams(location.search).get(name);

/** A query with those of the parameters that have a value. */
export function query(parameters) {
    return `?${new URLSearchParams(Object.entries(parameters).filter(([, value]) => value || value === 0))}`;
}

/** Changes the page's address, and loads what it names. */
export function navigate(address, { replace = false } = {}) {
    history[replace ? "replaceState" : "pushState"](null, "", address);
    refresh();
}

export const refresh = () => polling?.now();
export const segment = encodeURIComponent;
export const chip = (level, text) => el("span", { class: `chip ${level}` }, text);

/** Resolves to null if the request finds nothing. */
export function unlessMissing(request) {
    return request.catch((problem) => {
        if (problem.status !== 404) throw problem;
        return null;
    });
}

/** Asks before something that cannot be undone. Cancel has the focus. */
export function confirmed(question, verb) {
    const dialog = el(
        "dialog", { id: "confirmation", "aria-labelledby": "question" },
        el("form", { method: "dialog" },
            el("p", { id: "question" }, question),
            el("div", { class: "actions" },
                el("button", { value: "" }, "Cancel"), el("button", { id: "confirm", class: "primary", value: "yes" }, verb))));
    document.body.append(dialog);
    dialog.showModal();
    return new Promise((resolve) => dialog.addEventListener("close", () => {
        dialog.remove();
        resolve(dialog.returnValue === "yes");
    }));
}

/** Runs a button's request. A failure stays in the banner until the next action. */
export async function act(button, request) {
    button.disabled = true;
    resolved("your last action");
    try {
        await request();
    } catch (problem) {
        report("your last action", problem);
        byId("problems").scrollIntoView({ block: "nearest" });
    } finally {
        button.disabled = false;
        refresh();
    }
}

/** Submits a form through `send`. A failure is shown in the form, which keeps what was typed. */
export function onSubmit(form, send) {
    form.addEventListener("submit", async (event) => {
        event.preventDefault();
        const [message, button] = [form.querySelector(".form-error"), form.querySelector("[type=submit]")];
        setText(message, "");
        button.disabled = true;
        try {
            await send(form.elements);
        } catch (problem) {
            setText(message, problem.message);
        } finally {
            button.disabled = false;
            refresh();
        }
    });
    form.querySelector(".cancel")?.addEventListener("click", () => form.closest("dialog").close());
}

/** Opens the dialog of a form, with its fields reset. */
export function openForm(form) {
    form.reset();
    setText(form.querySelector(".form-error"), "");
    form.closest("dialog").showModal();
}

/** Adds the search field to the header unless the page has its own. The key `/` moves the focus there. */
export function setUpSearchField() {
    if (!document.getElementById("search-field")) {
        const field = el("input", { id: "search-field", name: "q", type: "search", placeholder: "Find a message", "aria-label": "Search" });
        document.querySelector(".top .state").prepend(el("form", { role: "search", action: "search" }, field));
    }
    addEventListener("keydown", (event) => {
        if (event.key !== "/" || event.ctrlKey || event.metaKey || event.target.matches("input, textarea, select")) return;
        event.preventDefault();
        byId("search-field").focus();
    });
}

/** Runs a page: `load` every `everyMs` and after each change of the address, and `clear` when the account changes. */
export function startPage(name, everyMs, load, clear) {
    let loadedAt = null;
    function showFreshness() {
        if (loadedAt === null) return;
        const isStale = Date.now() - loadedAt > STALE_AFTER_MS;
        setData(document.body, "connection", isStale ? "stale" : "live");
        setText(byId("connection"), isStale ? `Stale since ${localTime(loadedAt)}` : "Live");
    }
    document.addEventListener("click", (event) => {
        const link = event.target.closest("a[href^='?']");
        if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
        event.preventDefault();
        navigate(link.href);
        if (link.dataset.reveals) byId(link.dataset.reveals).firstElementChild.scrollIntoView({ block: "center", behavior: "smooth" });
    });
    addEventListener("popstate", refresh);
    // The next user of this browser may have fewer grants.
    session.addEventListener("change", () => {
        if (!session.isSignedIn) history.replaceState(null, "", location.pathname);
        for (const dialog of document.querySelectorAll("dialog[open]:not(#sign-in-dialog)")) dialog.close();
        clear();
    });
    setUpSignIn();
    setUpHealth();
    setUpSearchField();
    polling = poll(name, everyMs, async () => {
        const { changes } = session;
        account = await get("/session");
        await load();
        if (session.changes !== changes) return clear();
        loadedAt = Date.now();
        showFreshness();
    });
    setInterval(showFreshness, 1_000);
}
