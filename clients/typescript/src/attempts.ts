// Decides, without I/O, which gateway gets a request next and what its failures mean.

import { ClientClosed, ClosedInDoubt, Denied, OutcomeUnknown, type StormoError, Unavailable } from "./errors.ts";
import type { Gateway } from "./gateway.ts";
import type { Document } from "./json.ts";
import type { Request } from "./session.ts";
import { backoff } from "./time.ts";
import type { Disconnection, Incoming } from "./transport.ts";
import { FAILED_CONDITIONS, isNamedId } from "./write-ids.ts";

/** A repetition usually settles a 504. A gateway that says so this often cannot find out. */
const UNKNOWN_RESPONSES_MAX = 3;
/** A fresh key has its majority by chance, so this many refusals with `Retry-After: 0` do not lengthen the pauses. */
const PROMPT_RETRIES_MAX = 16;

/** Whether the request itself is refused, so that every attempt gets this error, from a gateway or from a proxy. */
export function isInvalid({ status = 0, code }: StormoError): boolean {
  return [400, 413, 414, 422, 431].includes(status) && code !== "idempotency_key_reused";
}

/** What a call knows after a first attempt that did not settle it. */
export class Unsettled {
  readonly mayHaveApplied: boolean;
  /** The write id with which the call must be repeated. */
  readonly retryId?: string;
  readonly problem: Document;
  /** The gateway and its failure. There is none after a refusal, which may be due to another call of the request. */
  readonly outage?: [Gateway, Incoming | Disconnection];

  constructor({ mayHaveApplied, retryId, problem = {}, outage }: Partial<Unsettled> & { mayHaveApplied: boolean }) {
    this.mayHaveApplied = mayHaveApplied;
    this.retryId = retryId;
    this.problem = problem;
    this.outage = outage;
  }
}

/** The failed attempts of one request. Its methods throw the request's error once a further attempt is pointless. */
export class Attempts {
  /** Names the request in errors. */
  readonly what: string;
  /** The idempotency key or write id of the next attempt. */
  key?: string;
  readonly #request: Request;
  readonly #deadline: number;
  /** When each gateway may be asked again, in the order in which they are tried. */
  readonly #readyAt: Map<Gateway, number>;
  readonly #reasons = new Map<Gateway, string>();
  readonly #untrusted = new Set<Gateway>();
  #problem: Document = {};
  #retryAfter = 0;
  #count = 0;
  #unknownResponses = 0;
  #promptRetries = 0;
  #mayHaveApplied = false;
  #isRetry = false;

  constructor(gateways: Gateway[], request: Request, key: string | undefined, deadline: number) {
    this.#readyAt = new Map(gateways.map((gateway) => [gateway, -Infinity]));
    this.what = `${request.method} ${request.path}`;
    this.#request = request;
    this.key = key;
    this.#deadline = deadline;
  }

  resume({ mayHaveApplied, retryId, problem }: Unsettled): void {
    this.#mayHaveApplied = mayHaveApplied;
    this.#isRetry = retryId !== undefined;
    if (mayHaveApplied) this.#problem = problem;
  }

  /** Returns the next gateway and the pause before it. */
  choose(now: number): [Gateway, number] {
    const [gateway, readyAt] = [...this.#readyAt].reduce((best, other) => other[1] < best[1] ? other : best);
    const start = Math.max(now, readyAt);
    const couldApplyTwice = this.isUnknown && this.#request.idempotencyKey === false;
    if (couldApplyTwice || (this.#count > 0 && start >= this.#deadline)) throw this.#failure();
    return [gateway, start - now];
  }

  recordDisconnection(gateway: Gateway, { reason, wasSent, isUntrusted }: Disconnection, now: number): void {
    this.#mayHaveApplied ||= wasSent;
    this.#postpone(gateway, reason, now);
    if (isUntrusted && this.#untrusted.add(gateway).size === this.#readyAt.size) throw this.#failure();
  }

  recordProblem(gateway: Gateway, response: Incoming, error: StormoError, now: number): void {
    const delay = Number(response.retryAfter?.match(/^\d+$/) ?? 0);
    this.#postpone(gateway, error.message, now + delay);
    if (response.retryAfter === "0" && error.code === "no_quorum" && this.#promptRetries < PROMPT_RETRIES_MAX) {
      this.#promptRetries++;
    }
    if (error instanceof OutcomeUnknown) {
      this.#mayHaveApplied = true;
      this.#problem = error.problem;
      if (error.code === "outcome_unknown" && this.#request.safety === "keyed") this.#unknownResponses += 1;
      if (this.#unknownResponses >= UNKNOWN_RESPONSES_MAX) throw this.#failure();
    } else if (error instanceof Unavailable) {
      this.#retryAfter = delay;
      if (!this.isUnknown) this.#problem = error.problem;
      if (!this.isUnknown && this.#request.givesUpOn?.includes(error.code ?? "")) throw this.#failure();
      // A rate limit asks the client to slow down, not to move its load to the next gateway.
      if (response.status === 429) this.#readyAt.forEach((at, other) => this.#readyAt.set(other, Math.max(at, now + delay)));
    } else {
      error.followsLostAttempt = this.#mayHaveApplied;
      throw this.isUnknown && !this.#settlesLostAttempts(error) ? this.#failure() : error;
    }
  }

  /** Whether a refusal also holds for an attempt that has acted unseen, or is still on its way. */
  #settlesLostAttempts(refusal: StormoError): boolean {
    if (isInvalid(refusal) || refusal.code === "transaction_refused") return true;
    // A gateway checks the token before it looks for an earlier attempt.
    if (refusal instanceof Denied) return false;
    if (this.#isRetry && isNamedId(this.key)) {
      return FAILED_CONDITIONS.includes(refusal.code ?? "") || refusal.code === "topic_not_found";
    }
    // A gateway stores the refusal of every idempotency key, but a transaction stores only its own.
    return !this.#isRetry && (this.#request.path !== "/txn" || refusal.code === "idempotency_key_reused");
  }

  /** Returns the error for a request that was interrupted. Closing the client does not settle a write that was sent. */
  afterInterruption(cause: unknown): unknown {
    if (!(cause instanceof ClientClosed && this.isUnknown)) return cause;
    const error = new ClosedInDoubt(`${this.what} may or may not have taken effect (${cause.message})`, this.#problem);
    error.idempotencyKey = this.key;
    return error;
  }

  #postpone(gateway: Gateway, reason: string, earliest: number): void {
    this.#reasons.set(gateway, reason);
    this.#readyAt.set(gateway, earliest + backoff(Math.floor((this.#count++ - this.#promptRetries) / this.#readyAt.size)));
  }

  get isUnknown(): boolean {
    return this.#mayHaveApplied && this.#request.safety !== "read";
  }

  /** Whether no attempt has acted, and the replicas that are down may be those of the idempotency key. */
  get needsFreshKey(): boolean {
    return !this.#mayHaveApplied && this.#problem.code === "no_quorum";
  }

  #failure(): StormoError {
    const reasons = [...this.#reasons].map(([{ url }, reason]) => `${url}: ${reason}`).join("; ") ||
      (this.#problem.detail ?? "no response");
    const error = this.isUnknown
      ? new OutcomeUnknown(`${this.what} may or may not have taken effect (${reasons})`, this.#problem)
      : new Unavailable(`${this.what} failed (${reasons})`, this.#problem);
    error.retryAfter = this.#retryAfter;
    if (error instanceof OutcomeUnknown) error.idempotencyKey = this.key;
    return error;
  }
}
