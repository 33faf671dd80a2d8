import { Unsettled } from "./attempts.ts";
import { isRefusal, LockHeld, LockLost, Unavailable } from "./errors.ts";
import { defaultOwner } from "./host.ts";
import { type Document, stringify } from "./json.ts";
import { type Abortable, CLEANUP_MAX, type Connected, POLL_MAX, type Request, type Session, type Timed } from "./session.ts";
import { attemptNamed } from "./sharing.ts";
import { type ServerEvent, subscribe } from "./streams.ts";
import { now, PAUSE_MAX, sleep } from "./time.ts";

/** The hosts' clocks may differ by this many seconds, so a lease may end that much early. */
const CLOCK_SKEW = 0.5;
const RENEWALS_PER_LEASE = 3;
/** Timers stand still while the host is suspended, so the lease's end is compared with the clock at least this often. */
const EXPIRY_CHECK_INTERVAL = 0.25;

export interface Lock {
  readonly name: string;
  /** The fencing token: a later holder's token is greater as a string. */
  readonly token: string;
  /** Aborted with LockLost when the lock is lost. */
  readonly signal: AbortSignal;
  /** Whether the lease still runs. It reads the clock, so it is also right just after the event loop was blocked. */
  readonly held: boolean;
  /** Throws LockLost unless the lock is held. */
  check(): void;
}

export interface LockOptions {
  /** The length of the lease in seconds. Default: 30. */
  ttl?: number;
  /** Seconds after which the wait ends with LockHeld. Default: no limit. */
  wait?: number;
  /** Shown to clients that find the lock held. */
  owner?: string;
  /** Ends the wait with the signal's reason. A lock that is granted afterwards is released in the background. */
  signal?: AbortSignal;
}

/** Renews and releases one acquired lock. */
class Lease implements Lock {
  readonly name: string;
  readonly token: string;
  readonly #session: Session;
  readonly #ttl: number;
  readonly #lost = new AbortController();
  readonly #ended = new AbortController();
  /** No later than the start of the lease in the cluster. */
  #beganAt: number;

  constructor(session: Session, name: string, token: string, ttl: number, beganAt: number) {
    this.name = name;
    this.token = token;
    this.#session = session;
    this.#ttl = ttl;
    this.#beganAt = beganAt;
  }

  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  get held(): boolean {
    return !this.#ended.signal.aborted && this.#remaining > 0;
  }

  get #remaining(): number {
    return this.#beganAt + this.#ttl - CLOCK_SKEW - now();
  }

  get #untilRenewal(): number {
    return this.#beganAt + (this.#ttl - CLOCK_SKEW) / RENEWALS_PER_LEASE - now();
  }

  check(): void {
    if (!this.held) throw new LockLost(`the lock "${this.name}" is no longer held`);
  }

  /** Returns the time at which the request was sent. */
  async #renew(timeout?: number): Promise<number> {
    const [sentAt, body] = [now(), { name: this.name, token: this.token, ttl_sec: this.#ttl }];
    await this.#session.call("POST", "/lock/renew", "repeatable", { body, timeout, signal: this.#ended.signal });
    return sentAt;
  }

  /** Returns whether a new lease is usable. After a failover its response may be a replay, and older than the lease. */
  async confirm(): Promise<boolean> {
    try {
      if (this.#untilRenewal <= 0) this.#beganAt = await this.#renew();
      return this.held;
    } catch (error) {
      if (isRefusal(error, "lock_lost")) return false;
      throw error;
    }
  }

  async keepRenewing(): Promise<void> {
    try {
      while (this.held) {
        await this.#session.pause(this.#untilRenewal, this.#ended.signal);
        if (!this.held) return;
        const sentAt = await this.#renew(this.#remaining);
        // The holder may have seen the lease run out meanwhile, and a lost lock never comes back.
        if (this.held) this.#beganAt = sentAt;
      }
    } catch (error) {
      this.lose(String(error));
    }
  }

  /** Reports the loss when the lease runs out. It sends nothing, so a renewal that hangs cannot delay it. */
  async watchExpiry(): Promise<void> {
    while (this.held) await sleep(Math.min(this.#remaining, EXPIRY_CHECK_INTERVAL), this.#ended.signal);
    this.lose("it was not renewed in time");
  }

  lose(reason: string): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#lost.abort(new LockLost(`the lock "${this.name}" is lost: ${reason}`));
    this.#session.warn(`the lock "${this.name}" is lost`, reason);
  }

  /** Ends the lease, and returns whether it was held until now. A lease that cannot be released expires. */
  async release(): Promise<boolean> {
    const { held, name, token } = this;
    this.#ended.abort();
    try {
      const timeout = Math.min(CLEANUP_MAX, this.#session.timeout);
      await this.#session.call("POST", "/lock/release", "repeatable", { body: { name, token }, timeout });
    } catch (error) {
      if (isRefusal(error, "lock_lost")) return held && (error.followsLostAttempt || this.#remaining <= 0);
      this.#session.warn(`the lock "${name}" was not released and will expire`, String(error));
    }
    return held;
  }
}

/** A first attempt with a named write id never queues, so a busy lock skips it. */
async function requestLease(
  session: Session,
  request: Request & { body: string; wait: number },
  subject: string,
  isNamed: boolean,
): Promise<Document> {
  const deadline = now() + request.wait + session.timeLeft(now());
  const first = isNamed ? await attemptNamed(session, request, deadline, { subject, canRecall: false }) : undefined;
  if (first && !(first instanceof Unsettled)) return first;
  const granted = (await session.send(request, first, deadline)).document;
  if (granted.waited_ms > 0) session.writeIds.skip(subject, now());
  return granted;
}

/** The signal of the options prevents further rounds. Only `requestSignal` ends a request that is under way. */
function acquire(session: Session, name: string, options: LockOptions, requestSignal?: AbortSignal): Promise<Lease> {
  const { ttl = 30, owner = defaultOwner(), signal } = options;
  const until = now() + Number(options.wait ?? Infinity);
  // Carries the waiter's rank from each request to the next, also across outages.
  let place: number | undefined;
  let hasAsked = false;
  const subject = `lock ${name}`;

  async function attempt(): Promise<Lease> {
    for (;;) {
      session.check(signal);
      const sentAt = now();
      const wait = Math.min(POLL_MAX, Math.max(0, until - sentAt));
      const body = stringify({ name, owner, ttl_sec: ttl, wait_ms: Math.ceil(wait * 1000), place });
      const request = { method: "POST", path: "/lock/acquire", safety: "keyed", body, wait, signal: requestSignal } as const;
      const isNamed = !hasAsked && session.canName(subject);
      hasAsked = true;
      try {
        const granted = await requestLease(session, request, subject, isNamed);
        const lease = new Lease(session, name, granted.token, ttl, sentAt + (granted.waited_ms ?? 0) / 1000);
        if (await lease.confirm()) return lease;
        await lease.release();
        if (now() >= until) throw new Unavailable(`the lease of lock "${name}" ended unconfirmed: its ttl may be too short`);
      } catch (error) {
        if (!(error instanceof LockHeld)) throw error;
        session.writeIds.skip(subject, now());
        if (now() >= until) throw error;
        place = error.problem.place ?? place;
        if (!isNamed) await session.pause(Math.min(until, sentAt + PAUSE_MAX) - now(), signal);
      }
    }
  }

  return session.outlast(`the lock "${name}"`, attempt, signal, until);
}

/**
 * Holds a lock while `body` runs, renews it in the background, and returns the result of `body`. It is not reentrant.
 * A loss of the lock does not interrupt `body`, but aborts the lock's `signal` and makes this call throw LockLost.
 */
export async function lock<T>(
  this: Connected,
  name: string,
  body: (lock: Lock) => T | Promise<T>,
  options: LockOptions = {},
): Promise<T> {
  const { session } = this;
  const start = (signal?: AbortSignal) => acquire(session, name, options, signal);
  const lease = await session.orphans.shield(options.signal, start, (unwanted) => unwanted.release());
  void lease.keepRenewing();
  void lease.watchExpiry();
  let result: T;
  try {
    result = await body(lease);
  } catch (error) {
    await lease.release();
    throw error;
  }
  if (!await lease.release()) throw new LockLost(`the lock "${name}" was lost before its function returned`);
  return result;
}

/** Returns the owner that holds a lock, or null if it is free. */
export async function lockOwner(this: Connected, name: string, options?: Timed): Promise<string | null> {
  return (await this.session.limited(options).call("GET", "/lock", "read", { query: { name } })).owner;
}

/** Yields a lock's owner, or null while it is free: at once, and after each change. Short holdings may be skipped. */
export function watchLock(this: Connected, name: string, { signal }: Abortable = {}): AsyncGenerator<string | null, void> {
  let last: string | null | undefined;
  function translate({ name, document: { owner = null } }: ServerEvent): (string | null)[] {
    // Every connection begins with the present state, which is usually known already.
    if ((name !== "held" && name !== "free") || owner === last) return [];
    last = owner;
    return [owner];
  }
  return subscribe(this.session, "/lock/watch", { name }, { resumePosition: () => undefined, translate }, signal);
}
