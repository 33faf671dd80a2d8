// A job of `work` or `consume`, and what its queue is to be told.

import { checkOptions } from "./checks.ts";
import type { Value } from "./json.ts";
import type { Lease } from "./leases.ts";
import * as rules from "./options.ts";
import { type Message, reasonText } from "./queues.ts";
import { now } from "./time.ts";

/** A job's methods only mark it and need no `await`; the queue is told when the job ends. */
export interface Job<T = Value> extends Message<T> {
  /** Aborted when a time limit or the deadline has passed, or the queue has taken the job back. Pass it to `fetch` and the like. */
  readonly signal: AbortSignal;
  /** Whether another worker may have the message by now. */
  readonly lost: boolean;
  /** Marks the job as done, even if the code after this call breaks out of the loop or throws. */
  ack(): void;
  /** Has the message delivered again after `delay` seconds (seven days at most), or after the queue's backoff. `reason` may be an error. */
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

function deliveriesOf(messages: readonly Message[]): Delivery[] {
  return messages.flatMap((message) => (message as { [DELIVERY]?: Delivery })[DELIVERY] ?? []);
}

/** The worker's side of one job. */
export class Delivery {
  readonly job: Job;
  readonly lease: Lease;
  /** Created on first use, because it costs more than the rest of a short job. */
  #controller?: AbortController;
  #loss?: Error;
  #default = NOT_STARTED;
  #chosen?: Settlement;
  /** While `#chosen` is UNCOMMITTED: the number of transactions that have made it so, and the choice before them. */
  #transactions = 0;
  #chosenEarlier?: Settlement;
  #beganAt = Infinity;
  #isStale = false;
  #isCommitted = false;

  /** Own members, so that a copy of a job has them too. */
  static readonly #getters: PropertyDescriptorMap = {
    signal: {
      enumerable: true,
      get(this: { [DELIVERY]: Delivery }) {
        return this[DELIVERY].#signal();
      },
    },
    lost: {
      enumerable: true,
      get(this: { [DELIVERY]: Delivery }) {
        return this[DELIVERY].#observeLoss();
      },
    },
  };

  /** Turns `message` itself into the job. */
  constructor(message: Message, lease: Lease) {
    this.lease = lease;
    const job = this.job = Object.defineProperties(message, Delivery.#getters) as Job & { [DELIVERY]: Delivery };
    job[DELIVERY] = this;
    job.ack = () => void (this.#chosen = DONE);
    job.reject = (reason) => this.#choose({ action: "reject", reason: reasonText(reason) ?? "" });
    job.retry = (reason, options) => {
      checkOptions("retry", options, rules.retry);
      if (!options && reason?.constructor === Object && Object.keys(reason).join() === "delay") {
        throw new TypeError("the first argument of retry is the reason: write retry(reason, { delay })");
      }
      this.#choose({ action: "nack", delay_sec: options?.delay, reason: reasonText(reason) });
    };
  }

  /** Runs a transaction, and keeps the worker from acknowledging its jobs, which would drop their effects if it fails. */
  static async acknowledgeBy<T>(transaction: () => Promise<T>, messages: readonly Message[]): Promise<T> {
    const deliveries = deliveriesOf(messages);
    for (const delivery of deliveries) delivery.#joinTransaction();
    const result = await transaction();
    for (const delivery of deliveries) delivery.#isCommitted = true;
    return result;
  }

  /** Undoes `acknowledgeBy` for a refused transaction that a new decision has replaced. */
  static withdrawAcks(messages: readonly Message[]): void {
    for (const delivery of deliveriesOf(messages)) delivery.#leaveTransaction();
  }

  #joinTransaction(): void {
    if ((this.#chosen ?? DONE) === DONE) [this.#transactions, this.#chosenEarlier, this.#chosen] = [0, this.#chosen, UNCOMMITTED];
    this.#transactions += 1;
  }

  #leaveTransaction(): void {
    this.#transactions -= 1;
    if (this.#transactions > 0 || this.#chosen !== UNCOMMITTED) return;
    this.#chosen = this.#chosenEarlier;
    if (this.#isStale) this.markStale();
  }

  /** What the queue is told if the job ends now; undefined if a transaction has acknowledged it. */
  get settlement(): Settlement | undefined {
    return this.#isCommitted ? undefined : this.#chosen ?? this.#default;
  }

  get isDone(): boolean {
    return (this.settlement ?? DONE) === DONE;
  }

  get isRunning(): boolean {
    return this.#default === INTERRUPTED;
  }

  get isExtensible(): boolean {
    return !this.#isStale && !this.#loss && !this.#isCommitted;
  }

  /** Whether the job must not begin any more. */
  isTooLate(now: number): boolean {
    return !this.isExtensible || now >= Math.min(this.lease.latestStart, this.lease.deadline);
  }

  /** A due extension comes first, because a handler may block the event loop. */
  mayBegin(now: number): boolean {
    return now < this.lease.extensionDue && !this.isTooLate(now);
  }

  /** Gives up a running job that is overdue. Returns why the job was given up, now or earlier. */
  enforceLimits(now: number, timeLimit = Infinity): Error | undefined {
    if (!this.isRunning) return this.#loss;
    if (now >= this.#beganAt + timeLimit) this.giveUp(`the job exceeded its time limit of ${timeLimit} s`);
    else if (now >= this.lease.deadline && !this.#isCommitted) this.giveUp(this.lease.expiryReason);
    return this.#loss;
  }

  /** The job's code may return early once it has seen a loss, so the loss is final. */
  #observeLoss(): boolean {
    return (this.enforceLimits(now()) !== undefined || (this.#isStale && this.isRunning)) && !this.#isCommitted;
  }

  #signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.enforceLimits(now())) this.#controller.abort(this.#loss);
    return this.#controller.signal;
  }

  #choose(settlement: Settlement): void {
    if (this.#isCommitted) throw new Error("a transaction has acknowledged this job already");
    if (this.#default === DONE && this.settlement === DONE) {
      throw new Error("the worker has moved on, which acknowledges a job: await all of the job's work");
    }
    this.#chosen = settlement;
  }

  begin(now: number): void {
    this.#beganAt = now;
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
    this.#loss ??= new Error(reason);
    this.#controller?.abort(this.#loss);
  }

  markStale(): void {
    this.#isStale = true;
    // A job's own transaction makes the receipt stale before its response arrives.
    if (this.#chosen !== UNCOMMITTED) this.giveUp("the queue has taken the job back");
  }
}
