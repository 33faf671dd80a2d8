import { Holdings, type JobOptions } from "./holdings.ts";
import { inNextTurn, onStopSignal } from "./host.ts";
import type { Delivery, Job } from "./jobs.ts";
import type { Value } from "./json.ts";
import { queueNames } from "./queues.ts";
import type { Connected, Session } from "./session.ts";
import { Slots } from "./slots.ts";
import { after, now } from "./time.ts";
import { keyIdentity } from "./topics.ts";
import { traceJob } from "./tracing.ts";

/** A promise cannot be killed, so this many handlers beyond `concurrency` may outlive their jobs before the worker gives up. */
const ABANDONED_SPARE = 16;
/** During a backlog, an acknowledgement waits this long at most for the next receive. */
const ACK_DELAY_MAX = 0.01;

export interface WorkOptions extends JobOptions {
  /** The most jobs that run at once. Default: 1. */
  concurrency?: number;
}

export interface ConsumeOptions extends JobOptions {
  /** How many messages are received and acknowledged together. Default: 1. */
  batch?: number;
  /**
   * The most messages of one key in a batch from an ordered queue. If one of them is not acknowledged, the loop releases the later
   * ones, which lose no attempt, and continues with the other keys. Default: 1.
   */
  maxPerKey?: number;
}

/** Runs handlers. One job begins per turn of the event loop, so that blocking handlers cannot starve extensions and signals. */
class Pool {
  readonly #session: Session;
  readonly #holdings: Holdings;
  readonly #slots: Slots;
  readonly #handler: (job: Job) => unknown;
  readonly #timeLimit?: number;
  readonly #abandonedMax: number;
  readonly #running = new Set<Delivery>();
  readonly #finished: Delivery[] = [];
  /** When the oldest finished job must be reported. */
  #reportAt = Infinity;
  #cancelReportTimer?: () => void;
  #abandoned = 0;
  #isReceiving = false;
  #hasBacklog = false;
  #isAwake = false;
  #failure?: unknown;
  #onEnd?: () => void;

  constructor(session: Session, queues: string[], handler: (job: Job) => unknown, options: WorkOptions) {
    const { concurrency = 1, limit = Infinity, timeLimit } = options;
    this.#session = session;
    this.#handler = handler;
    this.#timeLimit = timeLimit;
    this.#abandonedMax = concurrency + ABANDONED_SPARE;
    this.#slots = new Slots(concurrency, limit);
    this.#holdings = new Holdings(session, queues, options, () => this.#abandonOverdue());
  }

  async run(): Promise<void> {
    this.#wake();
    await new Promise<void>((resolve) => this.#onEnd = resolve);
    await this.#holdings.close();
    this.#holdings.throwIfInterrupted();
    if (this.#failure) throw this.#failure;
  }

  stop(failure?: unknown): void {
    this.#failure ??= failure;
    if (!this.#holdings.isStopping) this.#holdings.stop();
  }

  #wake(): void {
    if (!this.#isAwake) inNextTurn(() => this.#advance());
    this.#isAwake = true;
  }

  #advance(): void {
    this.#isAwake = false;
    if (this.#slots.isExhausted) this.stop();
    const [time, { isStopping }] = [now(), this.#holdings];
    const { begun, released } = this.#slots.advance(time, this.#isReceiving, isStopping);
    for (const delivery of released) this.#finish(delivery);
    if (time >= this.#reportAt || !(begun || (this.#isReceiving && this.#hasBacklog))) this.#sendRequests();
    else if (!begun && this.#finished.length > 0) {
      this.#cancelReportTimer ??= after(this.#reportAt - time, () => this.#sendRequests());
    }
    if (begun) void this.#handle(begun, time);
    if (isStopping && !this.#slots.isOccupied && !this.#isReceiving) this.#onEnd?.();
  }

  /** Sends the next receive with the acknowledgements that it can carry, and all other results by themselves. */
  #sendRequests(): void {
    this.#cancelReportTimer?.();
    [this.#cancelReportTimer, this.#reportAt] = [undefined, Infinity];
    const [done, others]: Delivery[][] = [[], []];
    for (const delivery of this.#finished.splice(0)) {
      (this.#holdings.canCarry(delivery) && !this.#slots.isAwaited(delivery) ? done : others).push(delivery);
    }
    // A response that waits behind blocking handlers would seem younger than it is.
    const mayReceive = !this.#isReceiving && !this.#holdings.isStopping && !this.#slots.hasWaiting;
    const count = mayReceive ? this.#slots.room(done.length) : 0;
    if (count > 0) void this.#receive(count, done);
    else others.push(...done);
    if (others.length > 0) void this.#settle(others);
  }

  async #receive(count: number, done: Delivery[]): Promise<void> {
    this.#isReceiving = true;
    this.#slots.free(done);
    try {
      const taken = await this.#holdings.take(count, done);
      this.#slots.add(taken, now());
      this.#hasBacklog = taken.length === count;
    } catch (error) {
      this.stop(error);
    }
    this.#isReceiving = false;
    this.#wake();
  }

  async #settle(deliveries: Delivery[]): Promise<void> {
    await this.#holdings.settle(deliveries);
    this.#slots.free(deliveries);
    this.#wake();
  }

  async #handle(delivery: Delivery, time: number): Promise<void> {
    const [{ job }, handler] = [delivery, this.#handler];
    if (job.alone) {
      this.#session.warn(`queue ${job.queue}`, `job ${job.id} runs alone, because earlier workers have died with it`);
    }
    this.#running.add(delivery);
    this.#wake();
    delivery.begin(time);
    try {
      const kind = Object.prototype.toString.call(await traceJob(handler, job));
      if (kind.endsWith("Generator]")) throw new TypeError("the handler returned a generator, which the worker does not run");
      delivery.succeed();
    } catch (error) {
      delivery.fail(error);
      if (this.#running.has(delivery)) this.#warnOfFailure(job, error);
    }
    if (this.#running.delete(delivery)) this.#finish(delivery);
    else this.#abandoned -= 1;
  }

  #finish(delivery: Delivery): void {
    if (this.#finished.push(delivery) === 1) this.#reportAt = now() + ACK_DELAY_MAX;
    this.#wake();
  }

  #abandonOverdue(): void {
    const time = now();
    for (const delivery of this.#running) {
      const loss = delivery.enforceLimits(time, this.#timeLimit);
      if (!loss) continue;
      this.#running.delete(delivery);
      this.#abandoned += 1;
      this.#finish(delivery);
      this.#warnOfFailure(delivery.job, loss);
    }
    if (this.#abandoned > this.#abandonedMax) {
      this.stop(new Error(`${this.#abandoned} handlers still run after their time limit: restart the process`));
    }
    this.#wake();
  }

  #warnOfFailure(job: Job, cause: unknown): void {
    this.#session.warn(`queue ${job.queue}: attempt ${job.attempt} of job ${job.id} failed`, cause);
  }
}

/**
 * Calls `handler` for the messages of one or more queues, of which earlier ones have priority. A return acknowledges the job, and
 * an error retries it. On SIGTERM or SIGINT, or on `signal` if there is one, the worker finishes its running jobs and resolves.
 */
export async function work<T = Value>(
  this: Connected,
  queues: string | readonly string[],
  handler: (job: Job<T>) => unknown,
  options: WorkOptions = {},
): Promise<void> {
  if (typeof handler !== "function") throw new TypeError(`handler must be a function, not ${typeof handler}`);
  const pool = new Pool(this.session, queueNames(queues), handler, options);
  await pool.run().finally(options.signal ? undefined : onStopSignal(() => pool.stop()));
}

/**
 * Yields a queue's messages to a `for await` loop, and extends their deadlines in the background. A message is acknowledged when
 * the loop asks for the next one. If the body throws, breaks or returns without `job.ack()`, the message is delivered again.
 */
export async function* consume<T = Value>(
  this: Connected,
  queue: string,
  options: ConsumeOptions = {},
): AsyncGenerator<Job<T>, void> {
  const { batch = 1, limit = Infinity, maxPerKey = 1, timeLimit } = options;
  let taken: Delivery[] = [];
  let running: Delivery | undefined;
  // The rest of the batch cannot wait for an overdue job, because the loop may never get to it or be too late.
  const holdings: Holdings = new Holdings(this.session, [queue], options, () => {
    const time = now();
    const loss = running?.enforceLimits(time, timeLimit);
    if (loss) {
      running = undefined;
      for (const delivery of taken) delivery.giveUp(loss.message);
      void holdings.settle(taken);
      this.session.warn(`queue ${queue}`, loss.message);
    } else if (running && time >= running.lease.latestStart) {
      void holdings.settle(taken.filter((delivery) => delivery !== running));
    }
  });
  try {
    for (let remaining = limit; remaining > 0 && !holdings.isStopping;) {
      await holdings.settle(taken.filter((delivery) => !holdings.canCarry(delivery)));
      taken = await holdings.take(Math.min(batch, remaining), taken.filter((delivery) => holdings.canCarry(delivery)));
      // The later jobs of these keys do not begin, so they are released.
      const failedKeys = new Set<string>();
      for (const delivery of taken) {
        const key = maxPerKey > 1 ? keyIdentity(delivery.job.key) : undefined;
        if (key !== undefined && failedKeys.has(key)) continue;
        // The body may block the event loop, and with it the timer of the extensions.
        if (now() >= delivery.lease.extensionDue) await holdings.extendIfDue();
        if (holdings.isStopping || delivery.isTooLate(now())) break;
        remaining -= 1;
        running = delivery;
        delivery.begin(now());
        yield delivery.job;
        running = undefined;
        delivery.succeed();
        if (key !== undefined && !delivery.isDone) failedKeys.add(key);
      }
    }
    await holdings.settle(taken);
    holdings.throwIfInterrupted();
  } finally {
    await holdings.close();
  }
}
