// What the console's pages share: the page's address, tabs, questions, actions and the search field.

import { byId, el, setData, setText } from "./dom.js";
import { get, session } from "./api.js";
import { report, resolved } from "./problems.js";
import { localTime } from "./format.js";
import { may } from "./rights.js";
import { poll } from "./poll.js";
import { setUpHealth } from "./health.js";
import { setUpSignIn } from "./signin.js";
import { showPermittedPages } from "./navigation.js";

const STALE_AFTER_MS = 8_000;

let polling = null;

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

/** Returns a function that copies `read()` into a field whenever its result has changed, so that a refresh keeps what is being typed. */
export function fieldOf(field, read) {
    let last = field.defaultValue;
    return () => {
        if (last !== read() && field.value !== read()) field.value = read();
        last = read();
    };
}

/** Shows a tab for each view that is true in `views`, and returns the one that the address names, or else the first. */
export function chooseTab(views, parameters = {}) {
    const names = Object.keys(views).filter((name) => views[name]);
    const chosen = names.find((name) => name === parameter("view")) ?? names[0];
    byId("tabs").hidden = names.length < 2;
    for (const tab of byId("tabs").children) {
        tab.setAttribute("href", query({ ...parameters, view: tab.dataset.view !== names[0] && tab.dataset.view }));
        tab.ariaCurrent = tab.dataset.view === chosen ? "page" : null;
    }
    return chosen;
}

/** Reads the queue or topic that the address names. If there is none, it returns null and the banner says so. */
export async function describeChosen(kind) {
    const name = parameter(kind) ?? "";
    const mayAsk = /^[\w.-]*[\w-][\w.-]*$/.test(name) && may("view", kind, name);
    const item = mayAsk ? await unlessMissing(get(`/${kind}s/${segment(name)}`)) : null;
    if (item || !name) resolved(`the chosen ${kind}`);
    else report(`the chosen ${kind}`, `The ${kind} ${name} does not exist, or your account has no grant for it.`);
    return item;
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
        "dialog",
        { id: "confirmation", "aria-labelledby": "question" },
        el(
            "form",
            { method: "dialog" },
            el("p", { id: "question" }, question),
            el(
                "div",
                { class: "actions" },
                el("button", { value: "" }, "Cancel"),
                el("button", { id: "confirm", class: "primary", value: "yes" }, verb),
            ),
        ),
    );
    document.body.append(dialog);
    dialog.showModal();
    return new Promise((resolve) =>
        dialog.addEventListener("close", () => {
            dialog.remove();
            resolve(dialog.returnValue === "yes");
        })
    );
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

/** A search field has one line, so it would alter pasted text with line breaks. The longest line finds the same record. */
function pasteLongestLine(event) {
    const lines = event.clipboardData.getData("text").split(/[\r\n]+/);
    if (lines.length < 2 || !event.target.matches("input[type=search]")) return;
    event.preventDefault();
    const longest = lines.map((line) => line.trim()).reduce((best, line) => line.length > best.length ? line : best);
    event.target.setRangeText(longest, event.target.selectionStart, event.target.selectionEnd, "end");
    event.target.dispatchEvent(new Event("input", { bubbles: true }));
}

/** Adds the search field to the header unless the page has its own. The key `/` moves the focus there. */
export function setUpSearchField() {
    if (!document.getElementById("search-field")) {
        const field = el("input", { id: "search-field", name: "q", type: "search", placeholder: "Search", "aria-label": "Search" });
        document.querySelector(".top .state").prepend(el("form", { role: "search", action: "search" }, field));
    }
    addEventListener("paste", pasteLongestLine);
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
        else scrollTo(0, 0);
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
        await session.restore();
        const { changes } = session;
        showPermittedPages();
        await load();
        if (session.changes !== changes) return clear();
        loadedAt = Date.now();
        showFreshness();
    });
    setInterval(showFreshness, 1_000);
}
