// Decides, without I/O, which gateway gets a request next and what its failures mean.

import { Denied, errorOf, OutcomeUnknown, type StormoError, Unavailable } from "./errors.ts";
import type { Document, Value } from "./json.ts";
import type { Request } from "./session.ts";
import { backoff } from "./time.ts";

/** A repetition usually settles a 504. A gateway that says so this often cannot find out. */
const UNKNOWN_RESPONSES_MAX = 3;

/** Reads an error of `fetch`. Node and Deno tell when no connection came about; a browser never does. */
function diagnose(error: Value): { reason: string; wasSent: boolean; isUntrusted: boolean } {
  const cause = error?.cause?.errors?.[0] ?? error?.cause ?? error;
  const reason = String(cause?.message ?? cause);
  const isUntrusted = /CERT|UNABLE_TO_VERIFY/.test(cause?.code) || reason.includes("invalid peer certificate");
  const isUnconnected = ["connect", "getaddrinfo"].includes(cause?.syscall) || cause?.code === "UND_ERR_CONNECT_TIMEOUT" ||
    reason === "bad port" || reason.includes("client error (Connect)");
  const advice = isUntrusted ? ": name the cluster's ca.crt in NODE_EXTRA_CA_CERTS or DENO_CERT" : "";
  return { reason: reason + advice, wasSent: !isUnconnected && !isUntrusted, isUntrusted };
}

/** The failed attempts of one request. Its methods throw the request's error once a further attempt is pointless. */
export class Attempts {
  readonly #request: Request;
  readonly #key?: string;
  readonly #deadline: number;
  /** When each gateway may be asked again, in the order in which they are tried. */
  readonly #readyAt: Map<string, number>;
  readonly #reasons = new Map<string, string>();
  readonly #untrusted = new Set<string>();
  #problem: Document = {};
  #retryAfter = 0;
  #count = 0;
  #unknownResponses = 0;
  #mayHaveApplied = false;

  constructor(gateways: string[], request: Request, key: string | undefined, deadline: number) {
    this.#readyAt = new Map(gateways.map((gateway) => [gateway, -Infinity]));
    this.#request = request;
    this.#key = key;
    this.#deadline = deadline;
  }

  /** Returns the next gateway and the pause before it. */
  choose(now: number): [string, number] {
    const [gateway, readyAt] = [...this.#readyAt].reduce((best, other) => other[1] < best[1] ? other : best);
    const start = Math.max(now, readyAt);
    const couldApplyTwice = this.#isUnknown && this.#request.idempotencyKey === false;
    if (couldApplyTwice || (this.#count > 0 && start >= this.#deadline)) throw this.#failure();
    return [gateway, start - now];
  }

  recordDisconnection(gateway: string, error: unknown, now: number): void {
    const { reason, wasSent, isUntrusted } = diagnose(error);
    this.#mayHaveApplied ||= wasSent;
    this.#postpone(gateway, reason, now);
    if (isUntrusted && this.#untrusted.add(gateway).size === this.#readyAt.size) throw this.#failure();
  }

  recordProblem(gateway: string, response: Response, problem: Document, now: number): void {
    const error = errorOf(response.status, problem);
    const delay = Number(response.headers.get("Retry-After")?.match(/^\d+$/) ?? 0);
    this.#postpone(gateway, error.message, now + delay);
    if (error instanceof OutcomeUnknown) {
      this.#mayHaveApplied = true;
      this.#problem = error.problem;
      if (error.code === "outcome_unknown" && this.#request.safety === "keyed") this.#unknownResponses += 1;
      if (this.#unknownResponses >= UNKNOWN_RESPONSES_MAX) throw this.#failure();
    } else if (error instanceof Unavailable) {
      this.#retryAfter = delay;
      if (!this.#isUnknown) this.#problem = error.problem;
      // A rate limit asks the client to slow down, not to move its load to the next gateway.
      if (response.status === 429) this.#readyAt.forEach((at, other) => this.#readyAt.set(other, Math.max(at, now + delay)));
    } else {
      error.followsLostAttempt = this.#mayHaveApplied;
      // A gateway checks the token before it looks for an earlier attempt, so a denial says nothing about one.
      throw error instanceof Denied && this.#isUnknown ? this.#failure() : error;
    }
  }

  #postpone(gateway: string, reason: string, earliest: number): void {
    this.#reasons.set(gateway, reason);
    this.#readyAt.set(gateway, earliest + backoff(Math.floor(this.#count++ / this.#readyAt.size)));
  }

  get #isUnknown(): boolean {
    return this.#mayHaveApplied && this.#request.safety !== "read";
  }

  #failure(): StormoError {
    const what = `${this.#request.method} ${this.#request.path}`;
    const reasons = [...this.#reasons].map((pair) => pair.join(": ")).join("; ");
    const error = this.#isUnknown
      ? new OutcomeUnknown(`${what} may or may not have taken effect (${reasons})`, this.#problem)
      : new Unavailable(`${what} failed (${reasons})`, this.#problem);
    error.retryAfter = this.#retryAfter;
    if (error instanceof OutcomeUnknown) error.idempotencyKey = this.#key;
    return error;
  }
}
