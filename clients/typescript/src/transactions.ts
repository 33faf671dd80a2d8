import { checkEach } from "./checks.ts";
import { Conflict } from "./errors.ts";
import { Delivery } from "./jobs.ts";
import { type Document, stringify } from "./json.ts";
import { type Delete, type Entry, entryOf, type Put, writeDocument } from "./keys.ts";
import type { Lock } from "./locks.ts";
import * as rules from "./options.ts";
import type { Message } from "./queues.ts";
import { timedDocument, type Timing } from "./schedules.ts";
import { CONFLICTS_SHARE, type Connected, type Keyed, type Timed } from "./session.ts";
import { commitTransaction } from "./sharing.ts";
import { backoff, now } from "./time.ts";
import type { NewRecord } from "./topics.ts";
import { listOf, valueMember } from "./values.ts";

/** A `value` of null expects no key. A lock stands for the check that it is still held. */
export type Check = { key: string; absent: true } | { key: string; version: string } | { key: string; value: unknown } | Lock;

/** An addition to the key `increment`. */
export interface Increment {
  increment: string;
  /** Default: 1. */
  by?: number | bigint;
  /** A lower sum refuses the transaction. */
  min?: number | bigint;
  ttl?: number;
}

export interface Publish extends NewRecord, Timing {
  topic: string;
  /** A written key, whose new version becomes the record's header `version`. */
  versionOf?: string;
}

/** The cancellation of a delayed record, as in `cancelScheduled`. It has no effect unless that record waits. */
export interface Cancel {
  topic: string;
  id: string;
}

export interface Changes {
  checks?: readonly Check[];
  writes?: readonly (Put | Delete | Increment)[];
  records?: readonly Publish[];
  acks?: readonly Message[];
  cancels?: readonly Cancel[];
}

export interface CommitOptions {
  /** With false the call may return right after the commit, and the records reach their topics later. Default: true. */
  waitForRecords?: boolean;
}

export interface Committed {
  reads: (Entry | null)[];
  /** A deletion has no `version`, and only an increment has a `value`: its sum. */
  writes: { key: string; version: string | null; value: number | bigint | null }[];
  /** Whether a partition gets its records later. */
  pending: boolean;
}

function checkDocument(check: Check): Document {
  if ("token" in check) return { lock: check.name, token: check.token };
  if ("version" in check) return { key: check.key, version: check.version };
  return "value" in check ? { key: check.key, ...valueMember(check.value) } : check;
}

function conditionsOf(write: Put | Delete | Increment): Check[] {
  if ("increment" in write) return [];
  const key = "put" in write ? write.put : write.delete;
  const checks: Check[] = write.ifVersion === undefined ? [] : [{ key, version: write.ifVersion }];
  return "put" in write && write.ifAbsent ? [...checks, { key, absent: true }] : checks;
}

function anyWriteDocument(write: Put | Delete | Increment): Document {
  if (!("increment" in write)) return writeDocument(write);
  return { key: write.increment, increment: write.by ?? 1, min: write.min, ttl: write.ttl };
}

/**
 * Writes keys, publishes records and acknowledges messages: all of that, or nothing. Checks and reads see the state before the
 * writes. Throws Conflict if a check, an increment or a receipt fails; `problem.failures` names each.
 *
 * A worker never acknowledges a job in `acks`. Unless a transaction commits or the job is rejected, it is delivered again.
 */
export function transact(
  this: Connected,
  transaction: Changes & CommitOptions & Keyed & Timed & { reads?: readonly string[] },
): Promise<Committed> {
  const { waitForRecords, idempotencyKey, timeout, ...parts } = transaction;
  const { checks = [], reads = [], writes = [], records = [], acks = [], cancels = [], ...unknown } = parts;
  return Delivery.acknowledgeBy(async () => {
    // A misspelt part would let the rest commit without it.
    if (Object.keys(unknown).length > 0) throw new TypeError(`a transaction has no part "${Object.keys(unknown)[0]}"`);
    if (waitForRecords !== undefined) rules.transactWith.waitForRecords("waitForRecords", waitForRecords);
    checkEach("checks", checks, rules.ofCheck);
    checkEach("writes", writes, rules.ofWrite);
    checkEach("records", records, () => rules.transactionRecord);
    checkEach("cancels", cancels, () => rules.cancel);
    const readKeys = listOf(reads);
    const body = {
      checks: [...checks, ...writes.flatMap(conditionsOf)].map(checkDocument),
      reads: readKeys.length > 0 ? readKeys : undefined,
      writes: writes.map(anyWriteDocument),
      records: records.map((record) => ({ ...timedDocument(record), topic: record.topic, version_of: record.versionOf })),
      acks: acks.map(({ queue, receipt }) => ({ queue, receipt })),
      cancels: cancels.map(({ topic, id }) => ({ topic, id })),
    };
    const safety = writes.length + records.length + acks.length + cancels.length > 0 ? "keyed" : "read";
    const headers = safety === "keyed" && waitForRecords === false ? { Prefer: "respond-async" } : undefined;
    const session = this.session.limited({ timeout });
    const canShare = safety === "keyed" && !body.reads && idempotencyKey === undefined && !session.traceparent;
    const document = canShare && session.sendsOnce
      ? await commitTransaction(session, { method: "POST", path: "/txn", safety, body: stringify(body), headers })
      : await session.call("POST", "/txn", safety, { body, headers, idempotencyKey });
    return {
      reads: document.reads.map((read: Document) => read.absent ? null : entryOf(read)),
      writes: body.writes.map(({ key }, index) => ({ key, version: null, value: null, ...document.writes[index] })),
      pending: document.pending ?? false,
    };
  }, acks);
}

/**
 * Reads keys at one moment, and commits the changes that `decide` returns unless one of the keys has changed meanwhile.
 * `decide` gets one entry per key, and may return null to change nothing. It runs again whenever another client wrote first, so it
 * must have no side effects. Throws Conflict if that goes on for most of the timeout, or if the changes themselves are refused.
 * Only the `acks` of the last run count.
 */
export async function transactWith(
  this: Connected,
  keys: readonly string[],
  decide: (...entries: (Entry | null)[]) => Changes | null | Promise<Changes | null>,
  options?: CommitOptions & Timed,
): Promise<Committed> {
  const session = this.session.limited({ timeout: options?.timeout ?? this.session.timeout });
  const deadline = now() + session.timeout * CONFLICTS_SHARE;
  let acks: readonly Message[] = [];
  for (let conflicts = 0;; conflicts += 1) {
    const seen = await transact.call({ session }, { reads: keys });
    const changes = await session.callApplication(() => decide(...seen.reads));
    // Not earlier: if this run fails before its decision, the jobs of the outdated one must still be delivered again.
    Delivery.withdrawAcks(acks);
    if (!changes) return seen;
    acks = changes.acks ?? [];
    const own = changes.checks ?? [];
    const guards = seen.reads.map((entry, index): Check => entry ?? { key: keys[index], absent: true });
    try {
      const transaction = { waitForRecords: options?.waitForRecords, ...changes, checks: [...own, ...guards] };
      return { ...await transact.call({ session }, transaction), reads: seen.reads };
    } catch (error) {
      const failures: Document[] = error instanceof Conflict ? error.problem.failures ?? [] : [];
      const isOutdated = guards.some((_, index) => failures.some(({ entry }) => entry === `checks[${own.length + index}]`));
      if (!isOutdated || now() >= deadline) throw error;
    }
    await session.pause(Math.min(backoff(conflicts) / 5, deadline - now()));
  }
}
