// Sends requests, and repeats them at other gateways.

import { Attempts, isInvalid, Unsettled } from "./attempts.ts";
import type { Batcher } from "./batching.ts";
import { ClientClosed, errorOf, OutcomeUnknown, Refused, type StormoError, Unavailable } from "./errors.ts";
import { Gateway } from "./gateway.ts";
import { type Document, parseResponse, stringify, withDecodedValues } from "./json.ts";
import { after, checkSeconds, now, onAbort, PAUSE_MAX, PAUSE_MIN, sleep } from "./time.ts";
import { Disconnection, type HeaderValues, type Incoming, nodeDispatcher } from "./transport.ts";
import { refusesParameter, WriteIds } from "./write-ids.ts";

/** An attempt outlasts the 5 s for which a gateway waits for an earlier attempt with the same Idempotency-Key. */
export const ATTEMPT_MAX = 10;
/** The longest wait of one request for a lock. A longer wait takes several requests. */
export const POLL_MAX = 30;
/** Bounds the requests that only save others a wait: releasing a lock, and returning messages. */
export const CLEANUP_MAX = 5;
const PAGE_MAX = 1000;
/** A client has a batcher for each topic that it publishes to. Beyond this number it begins with new ones. */
const BATCHERS_MAX = 1024;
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
  /** A document, or its JSON text. */
  body?: Document | string;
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
  document: Document;
  stream?: Response;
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

/** Any Idempotency-Scope tells a balancer not to repeat the request, which would hide a lost attempt from the client. */
function idempotencyHeaders({ safety, idempotencyKey: key }: Request): HeaderValues | undefined {
  if (safety === "read") return undefined;
  if (safety === "repeatable" || key === false) return { "Idempotency-Scope": "caller" };
  if (typeof key === "string") return { "Idempotency-Key": checkHeader("idempotencyKey", key), "Idempotency-Scope": "caller" };
  if (key !== undefined) {
    throw new TypeError(`idempotencyKey must be a string, false for no key, or undefined for a generated one; found ${key}`);
  }
  // A generated key is never used after a response, so the gateway may store that response later.
  return { "Idempotency-Key": crypto.getRandomValues(new Uint32Array(4)).join("-"), "Idempotency-Scope": "retries" };
}

function targetOf({ path, query }: Request): string {
  if (!query) return path;
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encodeURIComponent(value)}`
  );
  return pairs.length > 0 ? `${path}?${pairs.join("&")}` : path;
}

/** A gateway that hangs may use half of the time, so that another one gets its turn. */
function patienceOf(timeout: number, left: number): number {
  return Math.max(PAUSE_MIN, Math.min(ATTEMPT_MAX, timeout / 2, left));
}

function isProblem(document: Document): boolean {
  return typeof document.code === "string";
}

interface Interpretation {
  document: Document;
  isSuccess: boolean;
}

function interpret({ status, text, stream }: Incoming, streams?: boolean): Interpretation {
  if (streams ? stream : status === 204) return { document: {}, isSuccess: true };
  try {
    const document = parseResponse(text);
    const isSuccess = status >= 200 && status < 300 && !streams;
    return { document: isSuccess ? document : withDecodedValues(document), isSuccess };
  } catch {
    const detail = `not a response of Stormo: ${JSON.stringify(text.slice(0, FOREIGN_BODY_SHOWN_MAX))}`;
    return { document: { detail }, isSuccess: false };
  }
}

/** The state that all requests of a client share. */
export class Session {
  readonly timeout: number;
  readonly warn: (message: string, cause: unknown) => void;
  readonly writeIds = new WriteIds();
  readonly #batchers = new Map<string, Batcher>();
  readonly #fetch: ClientOptions["fetch"];
  readonly #headers: HeaderValues;
  readonly #jsonHeaders: HeaderValues;
  readonly #cleanups = new Set<() => unknown>();
  readonly #pending = new Set<AbortController>();
  /** The first one is tried first. */
  #gateways: Gateway[];
  #hasConnected = false;
  #closed?: ClientClosed;

  constructor(gateways: string | readonly string[], { token, timeout = 30, fetch, warn }: ClientOptions) {
    this.#gateways = [gateways].flat().map((address) => new Gateway(baseUrl(address), fetch));
    if (this.#gateways.length === 0) throw new RangeError('expected at least one gateway, such as "http://127.0.0.1:8080"');
    checkSeconds({ timeout });
    this.timeout = timeout;
    this.warn = warn ?? ((message, cause) => console.warn("stormo: %s:", message, cause));
    this.#fetch = fetch;
    this.#headers = token === undefined ? {} : { Authorization: `Bearer ${checkHeader("token", token)}` };
    this.#jsonHeaders = { ...this.#headers, "Content-Type": "application/json" };
  }

  /** Whether the transport never repeats a POST by itself, as a browser's `fetch` may. Write ids depend on that. */
  get sendsOnce(): boolean {
    return !this.#fetch && nodeDispatcher() !== undefined;
  }

  batcher(route: string, create: () => Batcher): Batcher {
    let batcher = this.#batchers.get(route);
    if (batcher) return batcher;
    if (this.#batchers.size >= BATCHERS_MAX) this.#batchers.clear();
    this.#batchers.set(route, batcher = create());
    return batcher;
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
  async send(request: Request, earlier?: Unsettled, deadline?: number): Promise<Reply> {
    const { method, signal, streams, wait = 0, timeout = this.timeout } = request;
    const retryId = earlier?.retryId;
    const keyed = retryId ? undefined : idempotencyHeaders(request);
    const headers = { ...(request.body ? this.#jsonHeaders : this.#headers), ...request.headers, ...keyed };
    const body = typeof request.body === "object" ? stringify(request.body) : request.body;
    const outgoing = { method, target: retryId ? `${request.path}?retry=${retryId}` : targetOf(request), headers, body, streams };
    const hasPriority = streams || wait > 0 || request.safety === "repeatable";
    const key = retryId ?? keyed?.["Idempotency-Key"];
    deadline ??= now() + timeout + wait;
    let attempts: Attempts | undefined;
    if (earlier) {
      attempts = new Attempts(this.#gateways, request, key, deadline);
      attempts.resume(earlier);
      if (earlier.outage) this.#record(attempts, request, ...earlier.outage, earlier.problem);
    }
    for (;;) {
      const [gateway, delay] = attempts?.choose(now()) ?? [this.#gateways[0], 0];
      if (delay > 0) await this.pause(delay, signal);
      const patience = patienceOf(timeout, deadline - now()) + wait;
      const outcome = await gateway.exchange(outgoing, { patience, deadline, hasPriority, signal });
      let problem = {};
      if (outcome instanceof Disconnection) this.check(signal);
      else {
        const { document, isSuccess } = this.#observe(outcome, streams);
        if (isSuccess) {
          this.#prefer(gateway);
          return { gateway: gateway.url, document, stream: outcome.stream };
        }
        problem = document;
      }
      this.#record(attempts ??= new Attempts(this.#gateways, request, key, deadline), request, gateway, outcome, problem);
      this.#avoid(gateway);
    }
  }

  /** Sends one POST, or a GET if there is no body, to the last gateway that worked, and never repeats it. */
  async attempt(target: string, body: string | undefined, seconds: number, hasPriority: boolean): Promise<Document | Unsettled> {
    const gateway = this.#gateways[0];
    const outgoing = { method: body ? "POST" : "GET", target, headers: { ...(body ? this.#jsonHeaders : this.#headers) }, body };
    const terms = { patience: patienceOf(this.timeout, seconds), deadline: now() + seconds, hasPriority };
    const outcome = await gateway.exchange(outgoing, terms);
    if (outcome instanceof Disconnection) {
      this.check();
      this.#avoid(gateway);
      return new Unsettled({ mayHaveApplied: outcome.wasSent, outage: [gateway, outcome] });
    }
    const { document, isSuccess } = this.#observe(outcome);
    if (isSuccess) return document;
    const error = this.#errorOf(outcome.status, document);
    if (error instanceof Refused) return new Unsettled({ mayHaveApplied: false, problem: document });
    this.#avoid(gateway);
    return new Unsettled({ mayHaveApplied: error instanceof OutcomeUnknown, problem: document, outage: [gateway, outcome] });
  }

  #observe(response: Incoming, streams?: boolean): Interpretation {
    const result = interpret(response, streams);
    if (result.isSuccess || isProblem(result.document) || response.time) {
      this.#hasConnected = true;
      if (!response.stream) this.writeIds.observe(response.time, now());
    }
    return result;
  }

  #prefer(gateway: Gateway): void {
    if (this.#gateways[0] !== gateway) this.#gateways = [gateway, ...this.#gateways.filter((other) => other !== gateway)];
  }

  #avoid(gateway: Gateway): void {
    this.#gateways = [...this.#gateways.filter((other) => other !== gateway), gateway];
  }

  #errorOf(status: number, problem: Document): StormoError {
    const error = errorOf(status, problem);
    // Once the address has proved right, another server's response means that a proxy has lost its gateways.
    const isForeign = this.#hasConnected && !isProblem(problem) && !isInvalid(error);
    if (!(error instanceof Refused && (isForeign || refusesParameter(problem, "retry")))) return error;
    return new (status < 300 ? OutcomeUnknown : Unavailable)(error.message, error.problem);
  }

  #record(attempts: Attempts, request: Request, gateway: Gateway, outcome: Incoming | Disconnection, problem: Document): void {
    if (outcome instanceof Disconnection) return attempts.recordDisconnection(gateway, outcome, now());
    let error = this.#errorOf(outcome.status, problem);
    if (error instanceof Refused) {
      const advice = outcome.status === 401 && !this.#headers.Authorization ? " (this client has no token: pass { token })" : "";
      // An error's stack keeps the message that it was created with.
      error = new (error.constructor as typeof Refused)(
        `${request.method} ${request.path}: ${error.message}${advice}`,
        error.problem,
      );
    }
    attempts.recordProblem(gateway, outcome, error, now());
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
    for (const gateway of this.#gateways) gateway.close();
  }
}
