// Sends requests, and repeats them at other gateways.

import { Attempts } from "./attempts.ts";
import { ClientClosed, OutcomeUnknown, Unavailable } from "./errors.ts";
import { type Document, parseResponse, stringify } from "./json.ts";
import { after, checkSeconds, now, onAbort, PAUSE_MAX, PAUSE_MIN, sleep } from "./time.ts";

/** An attempt outlasts the 5 s for which a gateway waits for an earlier attempt with the same Idempotency-Key. */
const ATTEMPT_MAX = 10;
/** The longest wait of one request for a lock. A longer wait takes several requests. */
export const POLL_MAX = 30;
/** Bounds the requests that only save others a wait: releasing a lock, and returning messages. */
export const CLEANUP_MAX = 5;
const PAGE_MAX = 1000;
const FOREIGN_BODY_SHOWN_MAX = 200;

export interface ClientOptions {
  token?: string;
  /** Seconds for one call with all its retries. Default: 30. */
  timeout?: number;
  /** Replaces the global `fetch`, for example to trust a private certificate authority. */
  fetch?: (url: string, init: RequestInit) => Promise<Response>;
  /** Receives what goes wrong in the background, such as a failed job. Default: `console.warn`. */
  warn?: (message: string, cause: unknown) => void;
}

export interface Keyed {
  /** By default the client generates a key. With false it sends none, and never repeats a request that may have arrived. */
  idempotencyKey?: string | false;
}

export interface Abortable {
  signal?: AbortSignal;
}

export type Query = { [name: string]: string | number | boolean | undefined };

export interface Request extends Keyed, Abortable {
  method: string;
  path: string;
  /** Why it may be repeated. A harmless repetition saves the two replicated writes that an Idempotency-Key costs. */
  safety: "read" | "repeatable" | "keyed";
  body?: Document;
  query?: Query;
  headers?: { [name: string]: string };
  /** How long the gateway may hold the request on purpose. */
  wait?: number;
  /** Replaces the client's timeout. */
  timeout?: number;
  /** Whether the body of a successful response stays open. */
  streams?: boolean;
}

export interface Reply {
  gateway: string;
  response: Response;
  document: Document;
  isSuccess: boolean;
}

/** The client, as its methods see it. */
export interface Connected {
  readonly session: Session;
}

/** Rejects a value that cannot be a header. The message omits the value, which may be a secret. */
export function checkHeader(name: string, value: string): string {
  if (typeof value === "string" && /^[!-~]([ -~]*[!-~])?$/.test(value)) return value;
  throw new RangeError(`${name} must be printable ASCII, not empty, and without surrounding spaces or line breaks`);
}

function baseUrl(address: string): string {
  if (/^[^/]*\/\/[^/]*@/.test(address)) throw new RangeError("a gateway's URL must not contain credentials: pass a token");
  if (!/^https?:\/\/[^\s?#,]+$/.test(address)) {
    throw new RangeError(`expected a gateway's URL, such as "https://host:8080", or a list of them; found "${address}"`);
  }
  return new URL(address).href.replace(/\/+$/, "");
}

function idempotencyHeaders({ safety, idempotencyKey: key }: Request): { [name: string]: string } {
  if (safety !== "keyed" || key === false) return {};
  if (typeof key === "string") return { "Idempotency-Key": checkHeader("idempotencyKey", key) };
  if (key !== undefined) {
    throw new TypeError(`idempotencyKey must be a string, false for no key, or undefined for a generated one; found ${key}`);
  }
  // A generated key is never used after a response, so the gateway may store that response later.
  return { "Idempotency-Key": crypto.getRandomValues(new Uint32Array(4)).join("-"), "Idempotency-Scope": "retries" };
}

function targetOf({ path, query = {} }: Request): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encodeURIComponent(value)}`
  );
  return pairs.length > 0 ? `${path}?${pairs.join("&")}` : path;
}

async function interpret(response: Response, { streams }: Request): Promise<Pick<Reply, "document" | "isSuccess">> {
  const isEvents = response.ok && response.headers.get("Content-Type")?.startsWith("text/event-stream");
  if (streams ? isEvents : response.status === 204) return { document: {}, isSuccess: true };
  const text = await response.text();
  try {
    return { document: parseResponse(text), isSuccess: response.ok && !streams };
  } catch {
    const detail = `not a response of Stormo: ${JSON.stringify(text.slice(0, FOREIGN_BODY_SHOWN_MAX))}`;
    return { document: { detail }, isSuccess: false };
  }
}

/** The state that all requests of a client share. */
export class Session {
  readonly timeout: number;
  readonly warn: (message: string, cause: unknown) => void;
  readonly #fetch: ClientOptions["fetch"];
  readonly #headers: { [name: string]: string };
  readonly #cleanups = new Set<() => unknown>();
  readonly #pending = new Set<AbortController>();
  /** The first one is tried first. */
  #gateways: string[];
  #hasConnected = false;
  #closed?: ClientClosed;

  constructor(gateways: string | readonly string[], { token, timeout = 30, fetch, warn }: ClientOptions) {
    this.#gateways = [gateways].flat().map(baseUrl);
    if (this.#gateways.length === 0) throw new RangeError('expected at least one gateway, such as "http://127.0.0.1:8080"');
    checkSeconds({ timeout });
    this.timeout = timeout;
    this.warn = warn ?? ((message, cause) => console.warn("stormo: %s:", message, cause));
    this.#fetch = fetch;
    this.#headers = token === undefined ? {} : { Authorization: `Bearer ${checkHeader("token", token)}` };
  }

  async call(method: string, path: string, safety: Request["safety"], more: Partial<Request> = {}): Promise<Document> {
    return (await this.send({ method, path, safety, ...more })).document;
  }

  /** Yields the items of all pages of a list. */
  async *items<T>(path: string, convert: (item: Document) => T, query: Query = {}): AsyncGenerator<T, void> {
    let cursor: string | undefined;
    do {
      const page = await this.call("GET", path, "read", { query: { ...query, limit: PAGE_MAX, cursor } });
      for (const item of page.items) yield convert(item);
      cursor = page.next_cursor;
    } while (cursor);
  }

  /** Tries the gateways in turn, beginning with the last one that worked, until one settles the request. */
  async send(request: Request): Promise<Reply> {
    const { method, signal, wait = 0, timeout = this.timeout } = request;
    const headers = { ...this.#headers, ...request.headers, ...idempotencyHeaders(request) };
    if (request.body) headers["Content-Type"] = "application/json";
    const init = {
      method,
      headers,
      body: request.body && stringify(request.body),
      redirect: "manual",
      cache: "no-store",
    } as const;
    const [target, deadline] = [targetOf(request), now() + timeout + wait];
    const attempts = new Attempts(this.#gateways, request, headers["Idempotency-Key"], deadline);
    for (;;) {
      const [gateway, delay] = attempts.choose(now());
      if (delay > 0) await this.pause(delay, signal);
      // A gateway that hangs may use half of the time, so that another one gets its turn.
      const patience = Math.max(PAUSE_MIN, Math.min(ATTEMPT_MAX, timeout / 2, deadline - now())) + wait;
      const reply = await this.within(patience, signal, async (signal) => {
        const response = await (this.#fetch ?? fetch)(gateway + target, { ...init, signal });
        return { gateway, response, ...await interpret(response, request) };
      }).catch((error) => {
        this.check(signal);
        attempts.recordDisconnection(gateway, error, now());
      });
      const others = this.#gateways.filter((other) => other !== gateway);
      if (reply) {
        this.#hasConnected ||= reply.isSuccess || "code" in reply.document;
        if (reply.isSuccess) {
          this.#gateways = [gateway, ...others];
          return reply;
        }
        attempts.recordProblem(gateway, reply.response, reply.document, now());
      }
      this.#gateways = [...others, gateway];
    }
  }

  /** Repeats an attempt through an outage. A client that has never reached a gateway fails instead: its URLs may be wrong. */
  async outlast<T>(what: string, attempt: () => Promise<T>, signal?: AbortSignal, until = Infinity): Promise<T> {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof Unavailable || error instanceof OutcomeUnknown)) throw error;
        const delay = Math.max(PAUSE_MAX, error.retryAfter);
        if (!this.#hasConnected || now() + delay >= until) throw error;
        this.warn(`${what} waits for the cluster`, error.message);
        await this.pause(delay, signal);
      }
    }
  }

  /** Runs `action` with a signal that is aborted after `seconds`, by `outer`, or when the client closes. */
  async within<T>(seconds: number, outer: AbortSignal | undefined, action: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.check(outer);
    const controller = new AbortController();
    const cancel = after(seconds, () => controller.abort(new Error(`no response within ${seconds.toFixed(1)} s`)));
    const unlisten = onAbort(outer, () => controller.abort());
    this.#pending.add(controller);
    try {
      return await action(controller.signal);
    } finally {
      this.#pending.delete(controller);
      unlisten();
      cancel();
    }
  }

  async pause(seconds: number, signal?: AbortSignal): Promise<void> {
    await this.within(seconds, signal, (ended) => sleep(seconds, ended));
    this.check(signal);
  }

  /** Throws if the client is closed or the signal is aborted. */
  check(signal?: AbortSignal): void {
    if (this.#closed) throw this.#closed;
    signal?.throwIfAborted();
  }

  /** Has `close` await a cleanup, which may still send requests. Returns a function that withdraws it. */
  onClose(cleanup: () => unknown): () => void {
    this.#cleanups.add(cleanup);
    return () => this.#cleanups.delete(cleanup);
  }

  async close(): Promise<void> {
    // The iteration includes the cleanups that are added meanwhile.
    for (const cleanup of this.#cleanups) {
      this.#cleanups.delete(cleanup);
      await cleanup();
    }
    this.#closed = new ClientClosed("the client is closed");
    for (const controller of this.#pending) controller.abort();
  }
}
