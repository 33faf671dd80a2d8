// Calls to the gateway: JSON in and out, problems (RFC 9457) as errors. Scripts keep the session's token in memory only; the
// browser has it as a cookie too, so that a reload stays signed in.

import { parseWithSources } from "./json-text.js";

/** How long a call may take before it counts as lost, in milliseconds. */
const CALL_TIMEOUT_MS = 10_000;

/** The address of one of the gateway's paths. A proxy may serve the gateway under a prefix, which this script's own address shows. */
export function addressOf(path) {
    return new URL(`..${path}`, import.meta.url).href;
}

/** A call that failed: what the gateway said, or that it could not be reached (`status` 0). */
export class Problem extends Error {
    constructor({ status, code, title, detail, fields = [], retryAfterMs = null, document = {} }) {
        super(detail || title);
        this.name = "Problem";
        this.status = status;
        this.code = code;
        this.title = title;
        this.detail = detail;
        /** Names of the fields that were refused, each with its reason: `[{name, reason}]`. */
        this.fields = fields;
        this.retryAfterMs = retryAfterMs;
        /** The whole problem document, for the members that only some problems have. */
        this.document = document;
    }

    /** True when nobody answered, rather than answered with a refusal. */
    get isUnreachable() {
        return this.status === 0;
    }

    static unreachable(reason) {
        return new Problem({ status: 0, code: "unreachable", title: "The gateway cannot be reached", detail: reason });
    }

    /** Reads the problem out of an answer, whatever its body turns out to be. */
    static async from(response) {
        let body = {};
        try {
            body = await response.json();
        } catch {
            // Not JSON (a proxy's page, perhaps): the status has to do.
        }
        const retryAfter = Number.parseFloat(response.headers.get("Retry-After"));
        return new Problem({
            status: response.status,
            code: typeof body.code === "string" ? body.code : `http_${response.status}`,
            title: typeof body.title === "string" ? body.title : response.statusText || `HTTP ${response.status}`,
            detail: typeof body.detail === "string" ? body.detail : "",
            fields: readFields(body.errors),
            retryAfterMs: Number.isFinite(retryAfter) ? retryAfter * 1_000 : null,
            document: body,
        });
    }
}

/** The refused fields of a 422. */
function readFields(errors) {
    if (!Array.isArray(errors)) return [];
    return errors.map((error) => ({ name: String(error?.field ?? ""), reason: String(error?.detail ?? "") }));
}

/** Who is signed in on this page. Fires `change`; and `needed` when a call was refused for want of a token. */
class Session extends EventTarget {
    token = null;
    role = null;
    username = null;
    /** Null for an account whose role decides. */
    grants = null;
    /** Counts the changes: what was asked before one says nothing about the time after it. */
    changes = 0;
    /** Whether `stormo up` made the first administrator, and printed the password. */
    isDemo = false;

    get isSignedIn() {
        return this.username !== null;
    }

    /** Whether this person may run the applications. */
    get mayOperate() {
        return this.role === "operator" || this.role === "admin";
    }

    /** Finds out who the browser's cookie belongs to, and the account's present rights. */
    async restore() {
        const before = this.changes;
        const { body } = await call("GET", "/session");
        this.isDemo = body.demo === true;
        if (this.changes !== before || !body.username) return;
        if (body.username === this.username) [this.role, this.grants] = [body.role, body.grants ?? null];
        else this.#become(null, body.role, body.username, body.grants);
    }

    async signIn(username, password) {
        const { body } = await call("POST", "/login", { body: { username, password } });
        const account = await call("GET", "/session", { headers: { Authorization: `Bearer ${body.token}` } });
        // A poll may have found the new cookie first.
        if (this.username === username) this.token = body.token;
        else this.#become(body.token, body.role ?? null, username, account.body.grants);
    }

    async signOut() {
        try {
            await call("POST", "/logout");
        } finally {
            this.#become(null, null, null);
        }
    }

    /** Notes that the gateway wants a token: the one that somebody had is no longer valid. */
    lose() {
        if (this.isSignedIn) this.#become(null, null, null);
        this.dispatchEvent(new Event("needed"));
    }

    #become(token, role, username, grants = null) {
        this.changes += 1;
        this.token = token;
        this.role = role;
        this.grants = grants;
        this.username = username;
        this.dispatchEvent(new Event("change"));
    }
}

export const session = new Session();

/** What the answers say about the gateway: its name and how far its clock is from ours. */
export const gateway = { name: "", clockOffsetMs: 0 };

/** The gateway's time, in milliseconds since 1970. Ages are counted in it, since the viewer's clock may be wrong. */
export function serverNow() {
    return Date.now() + gateway.clockOffsetMs;
}

function learn(response) {
    gateway.name = response.headers.get("X-Served-By") ?? gateway.name;
    const date = Date.parse(response.headers.get("Date") ?? "");
    if (!Number.isFinite(date)) return;
    // The header has whole seconds: below two of them a difference says nothing.
    const offset = date + 500 - Date.now();
    gateway.clockOffsetMs = Math.abs(offset) > 2_000 ? offset : 0;
}

/**
 * The answer to a request, with the session's token. Throws a `Problem` when nobody answers, or when the status is
 * not a success.
 */
export async function send(path, options = {}) {
    const headers = new Headers(options.headers);
    if (session.token) headers.set("Authorization", `Bearer ${session.token}`);
    const { changes } = session;
    let response;
    try {
        response = await fetch(addressOf(path), { ...options, headers, cache: "no-store", credentials: "same-origin" });
    } catch (error) {
        if (options.signal?.aborted && options.signal.reason instanceof Problem) throw options.signal.reason;
        if (error.name === "TimeoutError") throw Problem.unreachable("It did not answer in time.");
        throw Problem.unreachable("");
    }
    learn(response);
    if (response.ok) return response;
    const problem = await Problem.from(response);
    if (problem.status === 401 && path !== "/login" && session.changes === changes) session.lose();
    throw problem;
}

/** Whether a response has users' values, which are shown as they are stored. */
const isStored = (path) => /^\/(kv|topics|queues|schedules)\b/.test(path);

/** Calls the gateway with JSON, given as `body` or already encoded as `text`, and returns `{ body, etag }`. */
export async function call(method, path, { body, text = JSON.stringify(body), headers = {}, timeoutMs = CALL_TIMEOUT_MS } = {}) {
    const response = await send(path, {
        method,
        headers: {
            Accept: "application/json",
            ...(text === undefined ? {} : { "Content-Type": "application/json" }),
            ...headers,
        },
        body: text,
        signal: AbortSignal.timeout(timeoutMs),
    });
    try {
        const json = await response.text();
        return { body: json === "" ? null : isStored(path) ? parseWithSources(json) : JSON.parse(json), etag: response.headers.get("ETag") };
    } catch {
        throw Problem.unreachable("Its answer broke off or was not JSON.");
    }
}

/** The JSON at a path. */
export async function get(path) {
    return (await call("GET", path)).body;
}

/** Every item of a list, page by page, up to `pagesMax` pages of 1,000. */
export async function getAll(path, pagesMax) {
    const items = [];
    let cursor = null;
    for (let page = 0; page < pagesMax; page += 1) {
        const query = new URLSearchParams({ limit: "1000" });
        if (cursor) query.set("cursor", cursor);
        const body = await get(`${path}?${query}`);
        items.push(...body.items);
        cursor = body.next_cursor;
        if (!cursor) break;
    }
    return items;
}
