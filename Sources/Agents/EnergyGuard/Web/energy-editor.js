// The form around a document that administrators replace as a whole. Saving fails if another user has changed the document since.

import { byId, el, setText } from "./dom.js";
import { call, session } from "./api.js";

/** An input that cannot be turned into the document. */
export class InputError extends Error {}

/**
 * Mounts a form for the document at `path`, and returns a function that loads it again unless the user has edited it.
 *
 * `fill(document, context)` returns the form's content, and `read()` the document that the content describes. `loadContext()` and
 * `afterSave()` load and store anything else that the form holds, and `fieldName(path)` names a field of a 422 as the form does.
 */
export function mountEditor(element, { path, fill, read, fieldName, loadContext = () => null, afterSave = () => {} }) {
    const content = el("div", { class: "content" });
    const message = el("p", { role: "status" });
    const fields = el(
        "fieldset",
        {},
        content,
        el(
            "div",
            { class: "actions" },
            message,
            el("button", { type: "button", on: { click: () => load().then(() => say("")) } }, "Discard changes"),
            el("button", { type: "submit", class: "primary" }, "Save"),
        ),
    );
    const signIn = el(
        "p",
        { class: "muted" },
        "To make changes, ",
        el("button", { type: "button", class: "link", on: { click: () => byId("sign-in").click() } }, "sign in"),
        " as an administrator.",
    );
    const form = el("form", { class: "editor" }, signIn, fields);
    let [version, isEdited] = [null, false];

    function say(text, isError = false) {
        setText(message, text);
        message.className = isError ? "form-error" : "muted";
    }

    const explain = (problem) => explainProblem(problem, fieldName);

    async function load({ keepsEdits = false } = {}) {
        try {
            const [{ body, etag }, context] = await Promise.all([call("GET", path), loadContext()]);
            if (keepsEdits && isEdited) return;
            content.replaceChildren(...fill(body, context));
            [version, isEdited] = [etag, false];
        } catch (problem) {
            say(explain(problem), true);
        }
    }

    async function save() {
        if (version === null) throw new InputError("The stored version has not been loaded.");
        version = (await call("PUT", path, { body: read(), headers: { "If-Match": version } })).etag;
        await afterSave();
        await load();
        say("Saved.");
        document.dispatchEvent(new CustomEvent("energy-data-changed", { detail: {} }));
    }

    function refresh() {
        fields.disabled = session.role !== "admin";
        signIn.hidden = !fields.disabled;
        load({ keepsEdits: true });
    }

    for (const type of ["input", "click"]) {
        content.addEventListener(type, ({ target }) => {
            if (type === "click" && !target.closest("button")) return;
            isEdited = true;
            say("");
        });
    }
    form.addEventListener("submit", (event) => {
        event.preventDefault();
        save().catch((problem) => say(explain(problem), true));
    });
    session.addEventListener("change", refresh);
    element.replaceChildren(form);
    refresh();
    return refresh;
}

/** The message for a form that could not be saved. `fieldName(path)` names a field of a 422 as the form does. */
export function explainProblem(problem, fieldName = (path) => path) {
    if (problem instanceof InputError) return problem.message;
    if (problem.status === 412) return "Another user has changed this meanwhile. Discard your changes to see theirs.";
    if (problem.fields?.length > 0) return problem.fields.map(({ name, reason }) => `${fieldName(name)}: ${reason}.`).join("\n");
    return [problem.title, problem.detail ?? problem.message].filter(Boolean).join(": ");
}

/** A status line, and a function that runs some work and shows there the text that it returns, or its problem. */
export function statusLine(fieldName) {
    const node = el("p", { role: "status" });
    let latest = 0;
    async function run(work) {
        const turn = ++latest;
        Object.assign(node, { className: "muted", textContent: "Working…" });
        try {
            const text = await work() ?? "";
            // A slow load must not erase the refusal of a later submission.
            if (turn === latest) node.textContent = text;
        } catch (problem) {
            Object.assign(node, { className: "form-error", textContent: explainProblem(problem, fieldName) });
        }
    }
    return [node, run];
}

/** An input with its label above it. */
export function labelled(label, input) {
    return el("label", { class: "field" }, label, input);
}

/** A button that does not submit its form. */
export function action(text, click, className = null) {
    return el("button", { type: "button", class: className, on: { click } }, text);
}

/** Reads a number with a point or a comma before its decimals; undefined if the input is empty. */
export function readNumber(input, label) {
    const text = input.value.trim();
    if (text === "") return undefined;
    if (/^-?[1-9]\d{0,2},\d{3}$/.test(text)) {
        throw new InputError(`${label}: “${text}” is ambiguous. Write ${text.replace(",", "")} or ${text.replace(",", ".")}.`);
    }
    if (!/^-?(\d+|\d*[.,]\d+)$/.test(text)) throw new InputError(`${label}: expected a number such as 0.25, found “${text}”.`);
    return Number(text.replace(",", "."));
}

const ENCODINGS = {
    "": "UTF-8 or UTF-16",
    "windows-1252": "Western European",
    "windows-1250": "Central European",
    "windows-1251": "Cyrillic",
    "windows-1253": "Greek",
    "windows-1254": "Turkish",
    "windows-1257": "Baltic",
    cp932: "Japanese",
    gb18030: "Chinese",
    cp949: "Korean",
};

/** A choice of the usual encodings of a file. */
export function encodingSelect() {
    const options = Object.entries(ENCODINGS).map(([value, text]) => el("option", { value }, value ? `${text} (${value})` : text));
    return el("select", { name: "encoding" }, ...options);
}

/** Names the field where a message of the gateway names the flag. */
export function inEncodingWords(message) {
    return message.replace("name the file's encoding with", "choose the “Encoding”").replaceAll(" --encoding", "");
}
