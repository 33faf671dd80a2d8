// A job of `work` or `consume`, and what its queue is to be told.

import type { Value } from "./json.ts";
import { type Message, reasonText } from "./queues.ts";

/** A job's methods only mark it and need no `await`; the queue is told when the job ends. */
export interface Job<T = Value> extends Message<T> {
  /** Aborted when the time limit has passed or the queue has taken the job back. Pass it to `fetch` and the like. */
  readonly signal: AbortSignal;
  /** Whether another worker may have the message by now. */
  readonly lost: boolean;
  /** Marks the job as done, even if the code after this call breaks out of the loop or throws. */
  ack(): void;
  /** Has the message delivered again after `delay` seconds, or after the queue's backoff. `reason` may be an error. */
  retry(reason?: unknown, options?: { delay?: number }): void;
  /** Sends the message to the dead letters without further attempts. */
  reject(reason: unknown): void;
}

export interface Settlement {
  action: "ack" | "nack" | "release" | "reject";
  delay_sec?: number;
  reason?: string;
}

const DONE: Settlement = { action: "ack" };
const NOT_STARTED: Settlement = { action: "release" };
const INTERRUPTED: Settlement = { action: "nack", reason: "the worker left its loop while it handled this message" };
const UNCOMMITTED: Settlement = { action: "nack", reason: "the transaction that acknowledges this message failed" };
/** Links a job, and any copy of it, to its delivery. */
const DELIVERY = Symbol("delivery");

/** The worker's side of one job. */
export class Delivery {
  readonly job: Job;
  readonly #givenUp = new AbortController();
  #default = NOT_STARTED;
  #chosen?: Settlement;
  #isStale = false;
  #isCommitted = false;

  constructor(message: Message) {
    const { signal } = this.#givenUp;
    const isLost = () => (this.#isStale || signal.aborted) && !this.#isCommitted;
    this.job = {
      ...message,
      ...{ [DELIVERY]: this },
      signal,
      get lost() {
        return isLost();
      },
      ack: () => void (this.#chosen = DONE),
      retry: (reason, { delay } = {}) => {
        if (delay !== undefined && !(Number.isFinite(delay) && delay >= 0)) {
          throw new RangeError(`delay must be a number of seconds from 0, not ${delay}`);
        }
        this.#choose({ action: "nack", delay_sec: delay, reason: reasonText(reason) });
      },
      reject: (reason) => this.#choose({ action: "reject", reason: reasonText(reason) ?? "" }),
    };
  }

  /** Runs a transaction, and keeps the worker from acknowledging its jobs, which would drop their effects if it fails. */
  static async acknowledgeBy<T>(transaction: () => Promise<T>, messages: readonly Message[]): Promise<T> {
    const deliveries = messages.flatMap((message) => (message as { [DELIVERY]?: Delivery })[DELIVERY] ?? []);
    for (const delivery of deliveries) if ((delivery.#chosen ?? DONE) === DONE) delivery.#chosen = UNCOMMITTED;
    const result = await transaction();
    for (const delivery of deliveries) delivery.#isCommitted = true;
    return result;
  }

  /** What the queue is told if the job ends now; undefined if a transaction has acknowledged it. */
  get settlement(): Settlement | undefined {
    return this.#isCommitted ? undefined : this.#chosen ?? this.#default;
  }

  #choose(settlement: Settlement): void {
    if (this.#isCommitted) throw new Error("a transaction has acknowledged this job already");
    if (this.#default === DONE && this.settlement === DONE) {
      throw new Error("the worker has moved on, which acknowledges a job: await all of the job's work");
    }
    this.#chosen = settlement;
  }

  begin(): void {
    this.#default = INTERRUPTED;
  }

  succeed(): void {
    if (this.#default === INTERRUPTED) this.#default = DONE;
  }

  fail(reason: unknown): void {
    if (this.#default !== INTERRUPTED) return;
    this.#default = { action: "nack", reason: reasonText(reason) };
    if (this.#chosen === UNCOMMITTED) this.#chosen = undefined;
  }

  /** Records that the worker no longer waits for the job. If it is running, its attempt has failed. */
  giveUp(reason: string): void {
    if (this.#default === DONE) return;
    this.fail(reason);
    this.#givenUp.abort(new Error(reason));
  }

  markStale(): void {
    this.#isStale = true;
    // A job's own transaction makes the receipt stale before its response arrives.
    if (this.#chosen !== UNCOMMITTED) this.giveUp("the queue has taken the job back");
  }
}
