import { Holdings, type JobOptions } from "./holdings.ts";
import { onStopSignal } from "./host.ts";
import type { Delivery, Job } from "./jobs.ts";
import type { Value } from "./json.ts";
import { BATCH_MAX, queueNames } from "./queues.ts";
import type { Connected, Session } from "./session.ts";
import { after, onAbort, sleep } from "./time.ts";

/** A promise cannot be killed, so this many handlers beyond `concurrency` may outlive their jobs before the worker gives up. */
const ABANDONED_SPARE = 16;

export interface WorkOptions extends JobOptions {
  /** The most jobs that run at once. Default: 1. */
  concurrency?: number;
}

export interface ConsumeOptions extends JobOptions {
  /** How many messages are received and acknowledged together. Default: 1. */
  batch?: number;
}

function checkCount(name: string, count: number): void {
  if (Number.isInteger(count) && count >= 1 && count <= BATCH_MAX) return;
  throw new RangeError(`${name} must be a whole number from 1 to ${BATCH_MAX}, not ${count}`);
}

function onOverdue(timeLimit: number | undefined, action: (reason: string) => void): () => void {
  return after(timeLimit ?? Infinity, () => action(`the job exceeded its time limit of ${timeLimit} s`));
}

/** Runs handlers. A job keeps its slot until its queue knows the result. */
class Pool {
  readonly #session: Session;
  readonly #holdings: Holdings;
  readonly #handler: (job: Job) => unknown;
  readonly #timeLimit?: number;
  #slotsUsed = 0;
  #abandoned = 0;
  #onSlotFreed?: () => void;
  readonly #finished: Delivery[] = [];

  constructor(session: Session, holdings: Holdings, handler: (job: Job) => unknown, timeLimit?: number) {
    this.#session = session;
    this.#holdings = holdings;
    this.#handler = handler;
    this.#timeLimit = timeLimit;
  }

  async run(concurrency: number): Promise<void> {
    try {
      for (let taken; (taken = await this.#holdings.take(concurrency - this.#slotsUsed)).length > 0;) {
        for (const delivery of taken.filter(({ job }) => !job.alone)) void this.#process(delivery);
        for (const delivery of taken.filter(({ job }) => job.alone)) {
          await this.#drainTo(0);
          await this.#process(delivery);
        }
        await this.#drainTo(concurrency - 1);
        if (this.#abandoned > concurrency + ABANDONED_SPARE) {
          throw new Error(`${this.#abandoned} handlers still run after their time limit: restart the process`);
        }
      }
    } finally {
      await this.#drainTo(0);
    }
  }

  async #drainTo(slots: number): Promise<void> {
    while (this.#slotsUsed > slots) await new Promise<void>((resolve) => this.#onSlotFreed = resolve);
  }

  async #process(delivery: Delivery): Promise<void> {
    this.#slotsUsed += 1;
    if (this.#holdings.admit(delivery)) await this.#handle(delivery);
    // The first job that ends in a turn of the event loop settles the others with it.
    if (this.#finished.push(delivery) > 1) return;
    if (this.#slotsUsed > 1) await sleep(0);
    const finished = this.#finished.splice(0);
    await this.#holdings.settle(finished);
    this.#slotsUsed -= finished.length;
    this.#onSlotFreed?.();
  }

  /** Resolves when the handler ends or the job is given up. */
  async #handle(delivery: Delivery): Promise<void> {
    const { job } = delivery;
    const cancel = onOverdue(this.#timeLimit, (reason) => delivery.giveUp(reason));
    const handled = Promise.resolve(job).then(this.#handler);
    try {
      const givenUp = new Promise((_, reject) => onAbort(job.signal, () => reject(job.signal.reason)));
      const kind = Object.prototype.toString.call(await Promise.race([handled, givenUp]));
      if (kind.endsWith("Generator]")) throw new TypeError("the handler returned a generator, which the worker does not run");
      delivery.succeed();
    } catch (error) {
      delivery.fail(error);
      this.#abandoned += 1;
      void Promise.allSettled([handled]).then(() => this.#abandoned -= 1);
      this.#session.warn(`queue ${job.queue}: attempt ${job.attempt} of job ${job.id} failed`, error);
    } finally {
      cancel();
    }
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
  const { concurrency = 1, timeLimit, signal } = options;
  if (typeof handler !== "function") throw new TypeError(`handler must be a function, not ${typeof handler}`);
  checkCount("concurrency", concurrency);
  const holdings = new Holdings(this.session, queueNames(queues), options);
  const unlisten = signal ? undefined : onStopSignal(() => holdings.stop());
  try {
    await new Pool(this.session, holdings, handler, timeLimit).run(concurrency);
  } finally {
    unlisten?.();
    await holdings.close();
  }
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
  const { batch = 1, timeLimit } = options;
  checkCount("batch", batch);
  const holdings = new Holdings(this.session, [queue], options);
  try {
    for (let taken: Delivery[]; (taken = await holdings.take(batch)).length > 0;) {
      for (const delivery of taken) {
        if (!holdings.admit(delivery)) continue;
        // The loop may never get to the rest of the batch.
        const cancel = onOverdue(timeLimit, (reason) => {
          for (const held of taken) held.giveUp(reason);
          void holdings.settle(taken);
          this.session.warn(`queue ${queue}`, reason);
        });
        onAbort(delivery.job.signal, cancel);
        try {
          yield delivery.job;
        } finally {
          cancel();
        }
        delivery.succeed();
      }
      await holdings.settle(taken);
    }
  } finally {
    await holdings.close();
  }
}
