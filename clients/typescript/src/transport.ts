// One HTTP exchange. On Node it goes straight to the dispatcher behind `fetch`, which spares the web streams of each request.

import type { Value } from "./json.ts";

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;
export type HeaderValues = { [name: string]: string };

export interface Outgoing {
  method: string;
  target: string;
  headers: HeaderValues;
  body?: string;
  /** Whether the body of an event stream stays open. */
  streams?: boolean;
}

export interface Incoming {
  status: number;
  retryAfter?: string | null;
  /** The header Stormo-Time. */
  time?: string | null;
  text: string;
  /** An event stream that is open. */
  stream?: Response;
}

/** An exchange failed in the network. */
export class Disconnection {
  readonly reason: string;
  /** Whether the gateway may have received the request. */
  readonly wasSent: boolean;
  readonly isUntrusted: boolean;

  /** The errors of Node and Deno tell when no connection came about; those of a browser never do. */
  constructor(error: Value, mayBeSent: boolean) {
    const inner = error?.cause ?? error;
    const cause = inner?.errors?.[0] ?? inner;
    const reason = String(cause?.message ?? cause);
    this.isUntrusted = /CERT|UNABLE_TO_VERIFY/.test(cause?.code) || reason.includes("invalid peer certificate");
    const isUnconnected = ["connect", "getaddrinfo"].includes(cause?.syscall) || cause?.code === "UND_ERR_CONNECT_TIMEOUT" ||
      reason === "bad port" || reason.includes("client error (Connect)");
    this.reason = reason + (this.isUntrusted ? ": name the cluster's ca.crt in NODE_EXTRA_CA_CERTS or DENO_CERT" : "");
    this.wasSent = mayBeSent && !isUnconnected && !this.isUntrusted;
  }
}

export interface Exchange {
  /** False only while the request certainly has not left. */
  readonly mayBeSent: boolean;
  abort(reason: Error): void;
}

/** Only its first call counts. */
export type Finish = (outcome: Incoming | Disconnection) => void;

export function fetchExchange(fetch: Fetch, gateway: string, outgoing: Outgoing, finish: Finish): Exchange {
  const { method, target, headers, body, streams } = outgoing;
  const controller = new AbortController();
  async function run(): Promise<Incoming> {
    const init = {
      method,
      headers: { ...headers },
      body,
      redirect: "manual",
      cache: "no-store",
      signal: controller.signal,
    } as const;
    const response = await fetch(gateway + target, init);
    const { status, headers: received } = response;
    if (streams && response.ok && received.get("Content-Type")?.startsWith("text/event-stream")) {
      return { status, text: "", stream: response };
    }
    const time = received.get("Stormo-Time");
    return { status, retryAfter: received.get("Retry-After"), time, text: await response.text() };
  }
  run().then(finish, (error) => finish(new Disconnection(error, true)));
  return { mayBeSent: true, abort: (reason) => controller.abort(reason) };
}

/** Version 1 of undici's dispatcher interface, which every copy of undici in a process shares under this symbol. */
export interface Dispatcher {
  dispatch(options: object, handler: object): unknown;
}
const DISPATCHER = Symbol.for("undici.globalDispatcher.1");

/** Node's `Buffer`. */
interface Bytes {
  [index: number]: number;
  length: number;
  toString(encoding?: string): string;
}

const globals = globalThis as Value;
let inspectedFetch: unknown;
let isNodeFetch = false;

/** Returns the dispatcher that `fetch` would use. Returns none outside Node, or if the program has replaced `fetch`. */
export function nodeDispatcher(): Dispatcher | undefined {
  if (inspectedFetch !== globals.fetch) {
    inspectedFetch = globals.fetch;
    isNodeFetch = !globals.Deno && /internal\/deps\/undici|lazyUndici/.test(String(inspectedFetch));
    // Node loads undici at the first use of one of its classes.
    if (isNodeFetch) new Headers();
  }
  return isNodeFetch ? globals[DISPATCHER] : undefined;
}

export class DispatchedExchange implements Exchange {
  mayBeSent = false;
  readonly #finish: Finish;
  readonly #incoming: Incoming = { status: 0, retryAfter: null, time: null, text: "" };
  readonly #chunks: Bytes[] = [];
  readonly #onSending: () => void;
  #abortRequest?: (reason: Error) => void;
  #abortReason?: Error;

  /** Calls `onSending` once the request has a connection. */
  constructor(dispatcher: Dispatcher, origin: string, path: string, outgoing: Outgoing, finish: Finish, onSending: () => void) {
    const { method, body } = outgoing;
    // Unlike `fetch`, a dispatcher does not decompress.
    const headers = Object.assign({ "Accept-Encoding": "identity" }, outgoing.headers);
    this.#finish = finish;
    this.#onSending = onSending;
    try {
      dispatcher.dispatch({ origin, path, method, headers, body, maxRedirections: 0, headersTimeout: 0, bodyTimeout: 0 }, this);
    } catch (error) {
      this.onError(error);
    }
  }

  abort(reason: Error): void {
    this.#abortReason = reason;
    this.onError(reason);
    this.#abortRequest?.(reason);
  }

  // The dispatcher calls the following methods. `onConnect` comes just before it writes the request.

  onConnect(abort: (reason: Error) => void): void {
    if (this.#abortReason) return abort(this.#abortReason);
    this.mayBeSent = true;
    this.#abortRequest = abort;
    this.#onSending();
  }

  onHeaders(status: number, namesAndValues: Bytes[]): boolean {
    this.#incoming.status = status;
    for (let at = 0; at < namesAndValues.length; at += 2) {
      const name = namesAndValues[at], value = namesAndValues[at + 1];
      if (isHeader(name, "stormo-time")) this.#incoming.time = value.toString("latin1");
      else if (isHeader(name, "retry-after")) this.#incoming.retryAfter = value.toString("latin1");
    }
    return true;
  }

  onData(chunk: Bytes): boolean {
    this.#chunks.push(chunk);
    return true;
  }

  onComplete(): void {
    this.#incoming.text = (this.#chunks.length === 1 ? this.#chunks[0] : globals.Buffer.concat(this.#chunks)).toString();
    this.#finish(this.#incoming);
  }

  onError(error: unknown): void {
    this.#finish(new Disconnection(error, this.mayBeSent));
  }
}

/** Compares a header's name with letters and hyphens in lower case, which is cheaper than decoding it. */
function isHeader(name: Bytes, expected: string): boolean {
  if (name.length !== expected.length) return false;
  for (let at = 0; at < expected.length; at++) if ((name[at] | 0x20) !== expected.charCodeAt(at)) return false;
  return true;
}
