import { ClientClosed, Refused } from "./errors.ts";
import { Delivery, type Job } from "./jobs.ts";
import type { Document } from "./json.ts";
import { EXTENSIONS_PER_ACK_WAIT, FALLBACK_ACK_WAIT, Lease } from "./leases.ts";
import { BATCH_MAX, describeQueue, messageOf, sendReceipts, sendReceive } from "./queues.ts";
import { CLEANUP_MAX, type Session } from "./session.ts";
import { after, now, onAbort, PAUSE_MAX, sleep } from "./time.ts";

/** How often the worker checks its deadlines. */
const TICK = 0.1;
/** A response that comes later than this after the end of its wait may have lain unread, as behind a blocking job. */
const RESPONSE_DELAY_MAX = 0.05;
/** A stopping worker awaits its last receive, whose messages would otherwise look as if they had killed it. So the wait is short. */
const RECEIVE_WAIT = 2;
const RECEIVE_WAIT_MIN = 0.1;

export interface JobOptions {
  /** Seconds after which an attempt fails and the job's `signal` is aborted. Default: no limit. */
  timeLimit?: number;
  /** Seconds after which the jobs of a dead worker are delivered again. Default: the shortest setting of the queues. */
  ackWait?: number;
  /** Ends after this many jobs. */
  limit?: number;
  /** Ends after this many seconds without a job. */
  idle?: number;
  /** Ends after the jobs that are running. */
  signal?: AbortSignal;
}

/** The messages that one worker holds: it receives them, extends their deadlines, and settles each once. */
export class Holdings {
  readonly #session: Session;
  readonly #queues: string[];
  readonly #idle: number;
  readonly #maxPerKey?: number;
  /** Has the request of a delivery that is being settled. */
  readonly #held = new Map<Delivery, Promise<unknown> | undefined>();
  readonly #stopped = new AbortController();
  /** Ends the last receive of a worker that has stopped. */
  readonly #overdue = new AbortController();
  /** The extension under way in each queue. */
  readonly #extending = new Map<string, Promise<void>>();
  readonly #cleanups: (() => void)[] = [];
  readonly #onCheck: () => void;
  #cancelTick?: () => void;
  #ackWait: number;
  #busyAt = now();
  #isInterrupted = false;

  /** `onCheck` is called whenever a deadline may have passed or moved, and when the worker is to stop. */
  constructor(session: Session, queues: string[], options: JobOptions & { maxPerKey?: number }, onCheck: () => void) {
    const { ackWait, idle = Infinity, maxPerKey, signal } = options;
    this.#session = session;
    this.#queues = queues;
    this.#ackWait = ackWait ?? Infinity;
    this.#idle = idle;
    this.#maxPerKey = maxPerKey;
    this.#onCheck = () => queueMicrotask(onCheck);
    this.#cleanups.push(onAbort(signal, () => this.stop()), session.onClose(() => this.#interrupt()));
  }

  get isStopping(): boolean {
    return this.#stopped.signal.aborted;
  }

  stop(): void {
    if (!this.isStopping) this.#cleanups.push(after(CLEANUP_MAX, () => this.#overdue.abort()));
    this.#stopped.abort();
    this.#onCheck();
  }

  throwIfInterrupted(): void {
    if (this.#isInterrupted) throw new ClientClosed("the client is closed");
  }

  /** Whether a receive can settle the job. A receive from several queues takes no acknowledgements. */
  canCarry(delivery: Delivery): boolean {
    return this.#queues.length === 1 && delivery.isDone;
  }

  /** Receives up to `count` messages, and acknowledges `done` in the same request. Stops a worker that has been idle. */
  async take(count: number, done: Delivery[]): Promise<Delivery[]> {
    const wait = Math.min(RECEIVE_WAIT, Math.max(RECEIVE_WAIT_MIN, this.#idle));
    const [sentAt, { signal }] = [now(), this.#stopped];
    if (done.length > 0) this.#busyAt = sentAt;
    try {
      const taken = await this.#session.outlast("the worker", () => this.#receive(count, wait, done), signal);
      if (taken.length > 0) return taken;
      if (this.#held.size === 0 && this.#busyAt <= sentAt && now() >= this.#busyAt + this.#idle) this.stop();
      // A gateway that drains may end its waits at once.
      await sleep(sentAt + Math.min(wait, PAUSE_MAX) - now(), signal);
    } catch (error) {
      if (!this.isStopping) throw error;
    }
    return [];
  }

  async #receive(limit: number, wait: number, done: Delivery[]): Promise<Delivery[]> {
    if (this.#ackWait === Infinity) this.#ackWait = await this.#shortestAckWait();
    const [sentAt, ackWait, [queue]] = [now(), this.#ackWait, this.#queues];
    const acks = done.filter((one) => one.settlement && this.#held.has(one)).map(({ job }) => job.receipt);
    const options = { limit, wait, ackWait, maxPerKey: this.#maxPerKey, signal: this.#overdue.signal };
    let document: Document;
    try {
      document = await sendReceive(this.#session, this.#queues, options, acks);
    } catch (error) {
      if (!(error instanceof Refused) || acks.length === 0) throw error;
      // The receipts may be the cause, as after the queue was created again.
      await this.settle(done);
      return this.#receive(limit, wait, []);
    }
    for (const delivery of done) this.#held.delete(delivery);
    if (document.stale?.length) {
      this.#session.warn(`queue ${queue}`, `the ack of ${document.stale.length} messages came too late`);
    }
    const takenAt = Math.min(now(), sentAt + wait + RESPONSE_DELAY_MAX);
    const taken = document.messages.map((item: Document) =>
      new Delivery(messageOf(item, queue), new Lease(takenAt, ackWait, item.max_run_sec))
    );
    for (const delivery of taken) this.#held.set(delivery, undefined);
    if (!this.#cancelTick) this.#scheduleTick();
    return taken;
  }

  async #shortestAckWait(): Promise<number> {
    let shortest = Infinity;
    for (const name of this.#queues) {
      const queue = await describeQueue.call({ session: this.#session }, name, { signal: this.#stopped.signal });
      shortest = Math.min(shortest, queue.ack_wait_sec || FALLBACK_ACK_WAIT);
    }
    return shortest;
  }

  #scheduleTick(): void {
    const time = now();
    let delay = Math.min(TICK, this.#ackWait / EXTENSIONS_PER_ACK_WAIT / 4);
    for (const { lease } of this.#held.keys()) if (lease.deadline > time) delay = Math.min(delay, lease.deadline - time);
    this.#cancelTick = this.#held.size === 0 ? undefined : after(delay, () => {
      void this.extendIfDue();
      this.#scheduleTick();
      this.#onCheck();
    });
  }

  /** Extends all jobs of each queue in which one is due. */
  async extendIfDue(): Promise<void> {
    const [time, held] = [now(), [...this.#held.keys()].filter((delivery) => delivery.isExtensible)];
    for (const { job: { queue }, lease } of held) {
      if (time < lease.extensionDue || this.#extending.has(queue)) continue;
      this.#extending.set(queue, this.#extend(queue, held.filter(({ job }) => job.queue === queue)));
    }
    await Promise.all(this.#extending.values());
  }

  async #extend(queue: string, held: Delivery[]): Promise<void> {
    const [sentAt, timeout] = [now(), this.#ackWait - this.#ackWait / EXTENSIONS_PER_ACK_WAIT];
    const stale = await this.#send(queue, "extend", held, { ack_wait_sec: this.#ackWait }, timeout);
    this.#extending.delete(queue);
    if (!stale) return;
    for (const delivery of held) {
      if (stale.has(delivery.job)) delivery.markStale();
      else delivery.lease.renew(sentAt);
    }
    this.#onCheck();
  }

  /** Returns the stale jobs, or null after a failure. The queue then delivers the messages again at their deadline. */
  async #send(
    queue: string,
    action: string,
    deliveries: Delivery[],
    members: object,
    timeout?: number,
  ): Promise<Set<Job> | null> {
    const [jobs, stale] = [deliveries.map(({ job }) => job), [] as Job[]];
    try {
      while (jobs.length > 0) {
        stale.push(...await sendReceipts(this.#session, queue, action, jobs.splice(0, BATCH_MAX), members, timeout));
      }
      return new Set(stale);
    } catch (error) {
      this.#session.warn(`queue ${queue}: the ${action} of ${deliveries.length} messages failed`, String(error));
      return null;
    }
  }

  /** Reports deliveries to their queues, with one request for all that end alike. */
  async settle(deliveries: Delivery[], timeout?: number): Promise<void> {
    if (deliveries.length === 0) return;
    const groups = new Map<string, Delivery[]>();
    for (const delivery of deliveries.filter((one) => this.#held.has(one) && !this.#held.get(one))) {
      const kind = JSON.stringify([delivery.job.queue, delivery.settlement]);
      if (!groups.has(kind)) groups.set(kind, []);
      groups.get(kind)?.push(delivery);
    }
    for (const group of groups.values()) {
      const request = this.#report(group, timeout);
      for (const delivery of group) this.#held.set(delivery, request);
    }
    await Promise.all(deliveries.map((delivery) => this.#held.get(delivery)));
    for (const delivery of deliveries) this.#held.delete(delivery);
    this.#busyAt = now();
  }

  async #report(group: Delivery[], timeout?: number): Promise<void> {
    const [{ job: { queue }, settlement }] = group;
    if (!settlement) return;
    const { action, ...members } = settlement;
    const stale = await this.#send(queue, action, group, members, timeout);
    if (stale?.size) this.#session.warn(`queue ${queue}`, `the ${action} of ${stale.size} messages came too late`);
  }

  #interrupt(): Promise<void> {
    this.#isInterrupted = true;
    this.stop();
    for (const delivery of this.#held.keys()) delivery.giveUp("the worker was interrupted");
    return this.close();
  }

  /** Settles every held message as it stands, and ends the background work. */
  async close(): Promise<void> {
    this.#cancelTick?.();
    await this.settle([...this.#held.keys()], Math.min(CLEANUP_MAX, this.#session.timeout));
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }
}
