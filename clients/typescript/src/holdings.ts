import { ClientClosed } from "./errors.ts";
import { Delivery, type Job } from "./jobs.ts";
import { describeQueue, receive, sendReceipts } from "./queues.ts";
import { CLEANUP_MAX, type Session } from "./session.ts";
import { after, checkSeconds, now, onAbort, PAUSE_MAX, sleep } from "./time.ts";

const EXTENSIONS_PER_ACK_WAIT = 3;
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
  /** Has the request of a delivery that is being settled. */
  readonly #held = new Map<Delivery, Promise<unknown> | undefined>();
  readonly #stopped = new AbortController();
  readonly #ended = new AbortController();
  readonly #cleanups: (() => void)[] = [];
  #ackWait?: number;
  #extending?: Promise<void>;
  #remaining: number;
  #busyAt = now();
  #isInterrupted = false;

  constructor(session: Session, queues: string[], { ackWait, timeLimit, limit = Infinity, idle = Infinity, signal }: JobOptions) {
    checkSeconds({ ackWait, timeLimit });
    this.#session = session;
    this.#queues = queues;
    this.#ackWait = ackWait;
    this.#remaining = limit;
    this.#idle = idle;
    this.#cleanups.push(onAbort(signal, () => this.stop()), session.onClose(() => this.#interrupt()));
  }

  get isStopping(): boolean {
    return this.#stopped.signal.aborted;
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Begins a job and counts it toward the limit, unless it is lost or the worker is stopping. */
  admit(delivery: Delivery): boolean {
    if (this.isStopping || delivery.job.lost) return false;
    this.#remaining -= 1;
    delivery.begin();
    return true;
  }

  /** Waits for up to `count` messages. Returns none once the worker is to end. */
  async take(count: number): Promise<Delivery[]> {
    const wait = Math.min(RECEIVE_WAIT, Math.max(RECEIVE_WAIT_MIN, this.#idle));
    const { signal } = this.#stopped;
    try {
      while (!this.isStopping && this.#remaining > 0) {
        const sentAt = now();
        const taken = await this.#session.outlast("the worker", () => this.#receive(count, wait), signal);
        const isIdle = this.#held.size === 0 && this.#busyAt <= sentAt && now() >= this.#busyAt + this.#idle;
        if (taken.length > 0 || isIdle) return taken;
        // A gateway that drains may end its waits at once.
        await sleep(sentAt + Math.min(wait, PAUSE_MAX) - now(), signal);
      }
    } catch (error) {
      if (!this.isStopping) throw error;
    }
    if (this.#isInterrupted) throw new ClientClosed("the client is closed");
    return [];
  }

  async #receive(count: number, wait: number): Promise<Delivery[]> {
    const client = { session: this.#session };
    const ackWait = this.#ackWait ??= await this.#shortestAckWait();
    this.#extending ??= this.#keepExtending(ackWait);
    const overdue = new AbortController();
    const unlisten = onAbort(this.#stopped.signal, () => this.#cleanups.push(after(CLEANUP_MAX, () => overdue.abort())));
    const options = { limit: Math.min(count, this.#remaining), wait, ackWait, signal: overdue.signal };
    const taken = (await receive.call(client, this.#queues, options).finally(unlisten)).map((message) => new Delivery(message));
    for (const delivery of taken) this.#held.set(delivery, undefined);
    return taken;
  }

  async #shortestAckWait(): Promise<number> {
    let shortest = Infinity;
    for (const name of this.#queues) {
      const queue = await describeQueue.call({ session: this.#session }, name, { signal: this.#stopped.signal });
      shortest = Math.min(shortest, queue.ack_wait_sec);
    }
    return shortest;
  }

  async #keepExtending(ackWait: number): Promise<void> {
    const interval = ackWait / EXTENSIONS_PER_ACK_WAIT;
    while (!this.#ended.signal.aborted) {
      await Promise.all([
        sleep(interval, this.#ended.signal),
        ...this.#queues.map(async (queue) => {
          const held = [...this.#held.keys()].filter(({ job, settlement }) => job.queue === queue && settlement && !job.lost);
          const stale = await this.#send(queue, "extend", held, { ack_wait_sec: ackWait }, ackWait - interval);
          for (const delivery of held) if (stale.includes(delivery.job)) delivery.markStale();
        }),
      ]);
    }
  }

  /** Returns the stale jobs. After a failure, the queue delivers the messages again at their deadline. */
  async #send(queue: string, action: string, deliveries: Delivery[], members: object, timeout?: number): Promise<Job[]> {
    try {
      return await sendReceipts(this.#session, queue, action, deliveries.map(({ job }) => job), members, timeout);
    } catch (error) {
      this.#session.warn(`queue ${queue}: the ${action} of ${deliveries.length} messages failed`, String(error));
      return [];
    }
  }

  /** Reports deliveries to their queues, with one request for all that end alike. */
  async settle(deliveries: Delivery[], timeout?: number): Promise<void> {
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
    if (stale.length > 0) this.#session.warn(`queue ${queue}`, `the ${action} of ${stale.length} messages came too late`);
  }

  #interrupt(): Promise<void> {
    this.#isInterrupted = true;
    this.stop();
    for (const delivery of this.#held.keys()) delivery.giveUp("the worker was interrupted");
    return this.close();
  }

  /** Settles every held message as it stands, and ends the background work. */
  async close(): Promise<void> {
    this.#ended.abort();
    await this.settle([...this.#held.keys()], Math.min(CLEANUP_MAX, this.#session.timeout));
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }
}
