import type { Document } from "./json.ts";

/** The base of this package's errors. */
export class StormoError extends Error {
  override name = "StormoError";
  /** The gateway's problem document; empty if there was none. */
  readonly problem: Document;
  /** The seconds for which a gateway last asked the client to wait. */
  retryAfter = 0;
  /** Whether an earlier attempt of the refused request went unanswered, and may itself have caused the refusal. */
  followsLostAttempt = false;

  constructor(message: string, problem: Document = {}) {
    super(message);
    this.problem = problem;
  }

  /** The problem's stable name, such as `topic_not_found`. */
  get code(): string | undefined {
    return this.problem.code;
  }

  get status(): number | undefined {
    return this.problem.status;
  }
}

/** No gateway served the request in time. Nothing was changed. */
export class Unavailable extends StormoError {
  override name = "Unavailable";
}

/** A write may or may not have taken effect. */
export class OutcomeUnknown extends StormoError {
  override name = "OutcomeUnknown";
  /** Repeating the call with this key within 24 hours cannot apply it twice. Undefined if the request had no key. */
  idempotencyKey?: string;

  /** @internal A class has one base, and a write that `close` interrupts is both errors. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return Object.prototype.isPrototypeOf.call(this.prototype, value as object) ||
      (this === OutcomeUnknown && value instanceof ClosedInDoubt);
  }
}

/** The gateway rejected the request. Nothing was changed. */
export class Refused extends StormoError {
  override name = "Refused";
}

/** The token is missing or invalid, or lacks the role or grant. */
export class Denied extends Refused {
  override name = "Denied";
}

/** The key, topic, queue or schedule does not exist. */
export class NotFound extends Refused {
  override name = "NotFound";
}

/** The present state does not allow the request, as when a write's condition does not hold. */
export class Conflict extends Refused {
  override name = "Conflict";
}

/** The lock was still held when the wait ended. `problem.owner` names the holder. */
export class LockHeld extends Conflict {
  override name = "LockHeld";
}

/** The lease ended while the lock's function ran, so another owner may have held the lock meanwhile. */
export class LockLost extends StormoError {
  override name = "LockLost";
}

/** A stream cannot continue without a gap: retention removed unread records, or the topic was created again. */
export class RecordsLost extends StormoError {
  override name = "RecordsLost";
  /** Pass it as `after` to continue with the records that are left. */
  position = "";
}

/** The client was used after `close()`. */
export class ClientClosed extends StormoError {
  override name = "ClientClosed";
}

/** The client was closed while a write awaited its response. It is also an instance of OutcomeUnknown. */
export class ClosedInDoubt extends ClientClosed {
  idempotencyKey?: string;
}

const REFUSALS = new Map([[401, Denied], [403, Denied], [404, NotFound], [409, Conflict], [412, Conflict]]);

function kindOf(status: number, code: unknown): typeof StormoError {
  if (code === "lock_held") return LockHeld;
  // A proxy's own 503 has no code, and may follow an attempt that reached a gateway.
  if (status === 429 || (status === 503 && code)) return Unavailable;
  return status >= 500 ? OutcomeUnknown : REFUSALS.get(status) ?? Refused;
}

/** Returns the error for a failed response, or for a failed entry of a batch. */
export function errorOf(status: number, problem: Document): StormoError {
  const message = `${status} ${problem.code ?? "response"}: ${problem.detail ?? "no details"}`;
  return new (kindOf(status, problem.code))(message, { ...problem, status });
}

export function isRefusal(error: unknown, code: string): error is Refused {
  return error instanceof Refused && error.code === code;
}
