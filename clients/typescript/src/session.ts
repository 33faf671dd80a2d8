// Sends requests, and repeats them at other gateways.

import { Attempts, isInvalid, Unsettled } from "./attempts.ts";
import type { Batcher } from "./batching.ts";
import { ClientClosed, errorOf, OutcomeUnknown, Refused, type StormoError, Unavailable } from "./errors.ts";
import { Gateway } from "./gateway.ts";
import { type Document, parseResponse, stringify, withDecodedValues } from "./json.ts";
import { Orphans } from "./orphans.ts";
import { after, checkSeconds, now, onAbort, PAUSE_MAX, PAUSE_MIN, sleep } from "./time.ts";
import { Disconnection, type HeaderValues, type Incoming, nodeDispatcher } from "./transport.ts";
import { refusesParameter, WriteIds } from "./write-ids.ts";

/** An attempt outlasts the 6.5 s for which a gateway waits for an earlier attempt with the same Idempotency-Key. */
export const ATTEMPT_MAX = 10;
/** The longest wait of one request for a lock. A longer wait takes several requests. */
export const POLL_MAX = 30;
/** Bounds the requests that only save others a wait: releasing a lock, and returning messages. */
export const CLEANUP_MAX = 5;
/** A call that repeats itself after conflicts begins no round after this share of its timeout, so that the last one can end. */
export const CONFLICTS_SHARE = 0.75;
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

export interface Timed {
  /** Replaces the client's timeout for this call. */
  timeout?: number;
}

export type Query = { [name: string]: string | number | boolean | undefined };

export interface Request extends Keyed, Abortable {
  method: string;
  path: string;
  /** Why it may be repeated. A token or a receipt makes a repeatable one harmless, even after the program's next call. */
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
  /** The codes of a 503 for which the caller has another way. The request ends at once unless its outcome is in doubt. */
  givesUpOn?: string[];
  /** Whether it keeps something from expiring, and so must not wait for a connection behind other calls. */
  isRenewal?: boolean;
  /** Begins each generated key, so that a call can recognise the key when its caller passes it back. */
  keyPrefix?: string;
}

export interface AttemptOptions extends Abortable {
  headers?: HeaderValues;
  /** Whether the code `unavailable` is no outage, so that the gateway also gets the next request. */
  mayBeDeclined?: boolean;
}

export interface Reply {
  gateway: string;
  document: Document;
  stream?: Response;
  isFirstAttempt: boolean;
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

export function generateKey(prefix = ""): string {
  return prefix + crypto.getRandomValues(new Uint32Array(4)).join("-");
}

/** Any Idempotency-Scope tells a balancer not to repeat the request, which would hide a lost attempt from the client. */
function idempotencyHeaders({ safety, idempotencyKey: key, keyPrefix }: Request): HeaderValues | undefined {
  if (safety === "read") return undefined;
  if (safety === "repeatable" || key === false) return { "Idempotency-Scope": "caller" };
  if (typeof key === "string") return { "Idempotency-Key": checkHeader("idempotencyKey", key), "Idempotency-Scope": "caller" };
  if (key !== undefined) {
    throw new TypeError(`idempotencyKey must be a string, false for no key, or undefined for a generated one; found ${key}`);
  }
  // A generated key is never used after a response, so the gateway may store that response later.
  return { "Idempotency-Key": generateKey(keyPrefix), "Idempotency-Scope": "retries" };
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

export function isProblem(document: Document): boolean {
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

/** Returns a read whose `wait_ms` is replaced. */
function withWait(request: Request, wait: number): Request {
  const member = { wait_ms: Math.ceil(wait * 1000) };
  if (typeof request.body === "object") return { ...request, wait, body: { ...request.body, ...member } };
  return { ...request, wait, query: { ...request.query, ...member } };
}

/** The state that all requests of a client share. */
interface Shared {
  readonly warn: (message: string, cause: unknown) => void;
  readonly fetch: ClientOptions["fetch"];
  readonly writeIds: WriteIds;
  readonly orphans: Orphans;
  readonly batchers: Map<string, Map<number, Batcher>>;
  readonly cleanups: Set<() => unknown>;
  readonly pending: Set<AbortController>;
  /** The first one is tried first. */
  gateways: Gateway[];
  hasConnected: boolean;
  closed?: ClientClosed;
}

/** Sends the requests of a client. A call with its own timeout or trace has a session of its own over the same state. */
export class Session {
  readonly timeout: number;
  readonly warn: (message: string, cause: unknown) => void;
  readonly writeIds: WriteIds;
  readonly #shared: Shared;
  /** The session that belongs to no call. */
  readonly #root: Session;
  readonly #headers: HeaderValues;
  readonly #jsonHeaders: HeaderValues;
  /** When all requests of the call must have ended. */
  #end: number;

  static open(urls: string | readonly string[], { token, timeout = 30, fetch, warn }: ClientOptions): Session {
    const gateways = [urls].flat().map((address) => new Gateway(baseUrl(address), fetch));
    if (gateways.length === 0) throw new RangeError('expected at least one gateway, such as "http://127.0.0.1:8080"');
    const shared: Shared = {
      warn: warn ?? ((message, cause) => console.warn("stormo: %s:", message, cause)),
      fetch,
      writeIds: new WriteIds(),
      orphans: new Orphans(),
      batchers: new Map(),
      cleanups: new Set(),
      pending: new Set(),
      gateways,
      hasConnected: false,
    };
    return new Session(shared, timeout, token === undefined ? {} : { Authorization: `Bearer ${checkHeader("token", token)}` });
  }

  private constructor(shared: Shared, timeout: number, headers: HeaderValues, parent?: Session) {
    checkSeconds({ timeout });
    this.timeout = timeout;
    this.warn = shared.warn;
    this.writeIds = shared.writeIds;
    this.#shared = shared;
    this.#root = parent ? parent.#root : this;
    this.#end = parent ? parent.#end : Infinity;
    this.#headers = headers;
    this.#jsonHeaders = { ...headers, "Content-Type": "application/json" };
  }

  /** Returns a session in which each request has the timeout of these options. */
  limitingRequests(options?: Timed): Session {
    return options?.timeout === undefined ? this : new Session(this.#shared, options.timeout, this.#headers, this);
  }

  /** Returns a session whose requests all end within the timeout of these options. */
  limited(options?: Timed): Session {
    const session = this.limitingRequests(options);
    if (session !== this) session.#end = now() + session.timeout;
    return session;
  }

  traced(traceparent: string): Session {
    return new Session(this.#shared, this.timeout, { ...this.#headers, traceparent }, this);
  }

  get traceparent(): string | undefined {
    return this.#headers.traceparent;
  }

  get orphans(): Orphans {
    return this.#shared.orphans;
  }

  get gateways(): readonly Gateway[] {
    return this.#shared.gateways;
  }

  /** The action's time does not count toward the timeout of a `limited` session. */
  async callApplication<T>(action: () => T | Promise<T>): Promise<T> {
    const began = now();
    const result = await action();
    this.#end += now() - began;
    return result;
  }

  /** Returns the seconds for a request that begins at this time. */
  timeLeft(time: number): number {
    if (time >= this.#end) throw new Unavailable(`the call has used up its timeout of ${this.timeout} s`);
    return Math.min(this.timeout, this.#end - time);
  }

  /** Whether the transport never repeats a POST by itself, as a browser's `fetch` may. Write ids depend on that. */
  get sendsOnce(): boolean {
    return !this.#shared.fetch && nodeDispatcher() !== undefined;
  }

  /** Whether a call can begin with a named write id now. */
  canName(subject?: string): boolean {
    return this.sendsOnce && this.writeIds.canName(now(), subject);
  }

  /** A route has one batcher for each power of two among its calls' timeouts. */
  batcher(route: string, exponent: number, create: (root: Session) => Batcher): Batcher {
    const { batchers } = this.#shared;
    let batcher = batchers.get(route)?.get(exponent);
    if (batcher) return batcher;
    if (batchers.size >= BATCHERS_MAX) batchers.clear();
    batchers.set(route, (batchers.get(route) ?? new Map()).set(exponent, batcher = create(this.#root)));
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
    let headers: HeaderValues = { ...(request.body ? this.#jsonHeaders : this.#headers), ...request.headers, ...keyed };
    const outgoingOf = (request: Request) => {
      const body = typeof request.body === "object" ? stringify(request.body) : request.body;
      return { method, target: retryId ? `${request.path}?retry=${retryId}` : targetOf(request), headers, body, streams };
    };
    let outgoing = outgoingOf(request);
    const hasPriority = streams || wait > 0 || request.safety === "repeatable" || request.isRenewal === true;
    const key = retryId ?? keyed?.["Idempotency-Key"];
    deadline ??= now() + wait + (request.timeout ?? this.timeLeft(now()));
    let attempts: Attempts | undefined;
    if (earlier) {
      attempts = new Attempts(this.#shared.gateways, request, key, deadline);
      attempts.resume(earlier);
      if (earlier.outage) this.#record(attempts, ...earlier.outage, earlier.problem);
    }
    for (let waitLeft = wait;;) {
      const gateway = attempts ? await this.#awaitTurn(attempts, signal) : this.#shared.gateways[0];
      if (attempts?.isUnknown && headers["Idempotency-Scope"] === "retries") {
        headers = { ...headers, "Idempotency-Scope": "caller" };
        outgoing = { ...outgoing, headers };
      } else if (attempts?.needsFreshKey && headers["Idempotency-Scope"] === "retries") {
        attempts.key = generateKey(request.keyPrefix);
        headers = { ...headers, "Idempotency-Key": attempts.key };
        outgoing = { ...outgoing, headers };
      }
      // The body of a keyed request must not change, so only a read's wait can shrink to what is left of it.
      if (attempts && wait > 0 && request.safety === "read") {
        outgoing = outgoingOf(withWait(request, waitLeft = Math.max(0, deadline - timeout - now())));
      }
      const patience = patienceOf(timeout, deadline - now()) + waitLeft;
      const outcome = await gateway.exchange(outgoing, { patience, deadline, hasPriority, signal });
      let problem = {};
      if (!(outcome instanceof Disconnection)) {
        const { document, isSuccess } = this.#observe(outcome, streams);
        if (isSuccess) {
          this.#prefer(gateway);
          return { gateway: gateway.url, document, stream: outcome.stream, isFirstAttempt: !attempts };
        }
        problem = document;
      }
      this.#record(attempts ??= new Attempts(this.#shared.gateways, request, key, deadline), gateway, outcome, problem);
      if (!signal?.aborted) this.#avoid(gateway);
    }
  }

  async #awaitTurn(attempts: Attempts, signal?: AbortSignal): Promise<Gateway> {
    try {
      this.check(signal);
      const [gateway, delay] = attempts.choose(now());
      if (delay > 0) await this.pause(delay, signal);
      return gateway;
    } catch (error) {
      throw attempts.afterInterruption(error);
    }
  }

  /** Returns the argument for `awaitNextGateway`, for a POST whose failed attempts have changed nothing. */
  harmlessAttempts(path: string, deadline: number): Attempts {
    return new Attempts(this.#shared.gateways, { method: "POST", path, safety: "read" }, undefined, deadline);
  }

  /** Applies the rules of `send` to a failure of `attempt`. Returns the next gateway, or throws the final error. */
  async awaitNextGateway(attempts: Attempts, outage: [Gateway, Incoming | Disconnection], problem: Document): Promise<Gateway> {
    this.#record(attempts, ...outage, problem);
    this.#avoid(outage[0]);
    return await this.#awaitTurn(attempts);
  }

  /** Sends one POST, or a GET if there is no body, and never repeats it. A closed client reports an outage. */
  async attempt(
    gateway: Gateway,
    target: string,
    body: string | undefined,
    deadline: number,
    hasPriority: boolean,
    { headers: more, mayBeDeclined, signal }: AttemptOptions = {},
  ): Promise<Document | Unsettled> {
    const common = body ? this.#jsonHeaders : this.#headers;
    const headers = more ? { ...common, ...more } : common;
    const terms = { patience: patienceOf(this.timeout, deadline - now()), deadline, hasPriority, signal };
    const outcome = await gateway.exchange({ method: body ? "POST" : "GET", target, headers, body }, terms);
    if (outcome instanceof Disconnection) {
      if (!signal?.aborted) this.#avoid(gateway);
      return new Unsettled({ mayHaveApplied: outcome.wasSent, outage: [gateway, outcome] });
    }
    const { document, isSuccess } = this.#observe(outcome);
    if (isSuccess) return document;
    const error = this.#errorOf(outcome.status, document);
    const isDeclined = mayBeDeclined && error instanceof Unavailable && error.code === "unavailable";
    if (error instanceof Refused || isDeclined) return new Unsettled({ mayHaveApplied: false, problem: document });
    this.#avoid(gateway);
    return new Unsettled({ mayHaveApplied: error instanceof OutcomeUnknown, problem: document, outage: [gateway, outcome] });
  }

  #observe(response: Incoming, streams?: boolean): Interpretation {
    const result = interpret(response, streams);
    if (result.isSuccess || isProblem(result.document) || response.time) {
      this.#shared.hasConnected = true;
      if (!response.stream) this.writeIds.observe(response.time, now());
    }
    return result;
  }

  #prefer(gateway: Gateway): void {
    if (this.#shared.gateways[0] !== gateway) {
      this.#shared.gateways = [
        gateway,
        ...this.#shared.gateways.filter((other) => other !== gateway),
      ];
    }
  }

  /** Makes the next request begin at another gateway than that of a `Reply`. */
  leave(url: string): void {
    for (const gateway of this.#shared.gateways) if (gateway.url === url) this.#avoid(gateway);
  }

  #avoid(gateway: Gateway): void {
    this.#shared.gateways = [...this.#shared.gateways.filter((other) => other !== gateway), gateway];
  }

  #errorOf(status: number, problem: Document): StormoError {
    const error = errorOf(status, problem);
    // Once the address has proved right, another server's response means that a proxy has lost its gateways.
    const isForeign = this.#shared.hasConnected && !isProblem(problem) && !isInvalid(error);
    if (!(error instanceof Refused && (isForeign || refusesParameter(problem, "retry")))) return error;
    return new (status < 300 ? OutcomeUnknown : Unavailable)(error.message, error.problem);
  }

  #record(attempts: Attempts, gateway: Gateway, outcome: Incoming | Disconnection, problem: Document): void {
    if (outcome instanceof Disconnection) return attempts.recordDisconnection(gateway, outcome, now());
    let error = this.#errorOf(outcome.status, problem);
    if (error instanceof Refused) {
      const advice = outcome.status === 401 && !this.#headers.Authorization ? " (this client has no token: pass { token })" : "";
      // An error's stack keeps the message that it was created with.
      error = new (error.constructor as typeof Refused)(
        `${attempts.what}: ${error.message}${advice}`,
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
        if (error instanceof ClientClosed || !(error instanceof Unavailable || error instanceof OutcomeUnknown)) throw error;
        const delay = Math.max(PAUSE_MAX, error.retryAfter);
        if (!this.#shared.hasConnected || now() + delay >= until) throw error;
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
    this.#shared.pending.add(controller);
    try {
      return await action(controller.signal);
    } finally {
      this.#shared.pending.delete(controller);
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
    if (this.#shared.closed) throw this.#shared.closed;
    signal?.throwIfAborted();
  }

  /** Has `close` await a cleanup, which may still send requests. Returns a function that withdraws it. */
  onClose(cleanup: () => unknown): () => void {
    this.#shared.cleanups.add(cleanup);
    return () => this.#shared.cleanups.delete(cleanup);
  }

  async close(): Promise<void> {
    for (const seconds of this.orphans.closingPauses()) await sleep(seconds);
    // The iteration includes the cleanups that are added meanwhile.
    for (const cleanup of this.#shared.cleanups) {
      this.#shared.cleanups.delete(cleanup);
      await cleanup();
    }
    this.#shared.closed = new ClientClosed("the client is closed");
    for (const controller of this.#shared.pending) controller.abort();
    for (const gateway of this.#shared.gateways) gateway.close();
  }
}
