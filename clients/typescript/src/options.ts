// The options of each method and the members of each entry, for programs that no compiler checks.

import { anything, count, date, DAY, numberThat, ofType, oneOf, orNull, type Rule, seconds } from "./checks.ts";
import { BATCH_MAX } from "./queues.ts";

const RECORD_DELAY_MAX = 3653 * DAY;

const text = ofType("string", "null");
const number = ofType("number", "bigint", "null");
const flag = ofType("boolean", "null");
const callback = ofType("function", "null");
const ackWait = orNull(seconds(0.1, DAY / 2));
const retryDelay = seconds(0, 7 * DAY);
const finiteRun = seconds(0.1, 7 * DAY);
const maxRun = orNull((name, value) => value === Infinity || finiteRun(name, value));
const maxAttempts = orNull((name, value) => value === Infinity || count(10_000)(name, value));
const maxPerKey = count(BATCH_MAX);
const start = oneOf("earliest", "latest");

const backoff = orNull((name, steps) => {
  if (!Array.isArray(steps)) throw new TypeError(`${name} must be a list of seconds`);
  for (const step of steps) retryDelay(`a step of ${name}`, step);
});

const at: Rule = (name, time) => {
  date(name, time);
  if (Number(time) - Date.now() > RECORD_DELAY_MAX * 1000) throw new RangeError(`${name} must be within ten years from now`);
};

const signal = orNull((name, value) => {
  if (typeof (value as AbortSignal).aborted !== "boolean") throw new TypeError(`${name} must be an AbortSignal`);
});

export const client = { token: anything, timeout: anything, fetch: callback, warn: callback };
export const abortable = { signal };
export const timed = { timeout: numberThat("a positive number of seconds", (value) => value > 0) };
export const keyed = { idempotencyKey: anything, ...timed };
export const expiring = { ttl: number };

const conditions = { ifVersion: text, ifAbsent: flag };
export const get = { consistency: text, ...timed };
export const keyedExpiring = { ...keyed, ...expiring };
export const put = { ...keyedExpiring, ...conditions };
export const deleteKey = { ...keyed, ifVersion: text };
export const update = { ...expiring, default: anything, ...timed };
export const streamTicket = { ...expiring, ...timed };
export const lock = { ...expiring, wait: number, owner: text, signal };

const content = { key: anything, headers: ofType("object") };
const timing = { delay: orNull(seconds(0, RECORD_DELAY_MAX)), at, id: text };
const notNow: Rule = () => {
  throw new TypeError("this would append a delayed record now: use publishLater");
};
export const createTopic = {
  partitions: number,
  replicationFactor: number,
  minInSync: number,
  retention: orNull(seconds(0)),
  retentionBytes: number,
  cleanup: oneOf("delete", "compact"),
  ...timed,
};
export const publish = { ...content, ...keyed };
export const publishLater = { ...publish, ...timing };
export const record = { ...content, value: anything };
export const delayedRecord = { ...record, ...timing };
export const read = { offset: number, time: date, limit: number, wait: number, signal, ...timed };
export const readRange = { since: date, until: date, signal, ...timed };
export const follow = { start, after: text, onLoss: callback, key: text, signal };
export const putSchedule = { ...content, cron: text, timeZone: text, missed: oneOf("one", "skip", "all"), ...timed };
// These members are not options, so no error lists them.
for (const rules of [publish, record]) Object.defineProperties(rules, { delay: { value: notNow }, at: { value: notNow } });

const settings = { ackWait, maxAttempts, backoff, deadLetterTopic: text, maxRun, ...timed };
export const createQueue = { ...settings, start, ordered: flag, ownsTopic: flag };
export const alterQueue = { ...settings, paused: flag };
export const seekQueue = { partition: number, ...timed };
export const receive = { limit: count(BATCH_MAX), wait: seconds(0, 60), ackWait, maxPerKey, signal, ...timed };
export const retry = { delay: retryDelay };
export const nack = { delay: orNull(retryDelay), reason: anything, ...timed };
export const extend = { ackWait, ...timed };
export const describeQueue = { signal, ...timed };

const jobs = {
  timeLimit: numberThat("a positive number of seconds", (value) => value > 0),
  limit: numberThat("a whole number", (value) => Math.floor(value) === value),
  idle: seconds(0),
  ackWait,
  signal,
};
export const work = { ...jobs, concurrency: count(BATCH_MAX) };
export const consume = { ...jobs, batch: count(BATCH_MAX), maxPerKey };

export const transactWith = { waitForRecords: flag, ...timed };
export const transactionRecord = { ...delayedRecord, topic: text, versionOf: text };
export const cancel = { topic: text, id: text };
export const amount = ofType("number", "bigint");
const putEntry = { put: text, value: anything, ...expiring, ...conditions };
const deleteEntry = { delete: text, ifVersion: text };
const incrementEntry = { increment: text, by: amount, min: number, ...expiring };

export function ofWrite(write: object): { [name: string]: Rule } {
  return "increment" in write ? incrementEntry : "delete" in write ? deleteEntry : putEntry;
}

/** A check has one condition. A lock may have any further members. */
export function ofCheck(check: object): { [name: string]: Rule } {
  const condition = "version" in check ? "version" : "value" in check ? "value" : "absent";
  return Object.fromEntries(("token" in check ? Object.keys(check) : ["key", condition]).map((name) => [name, anything]));
}
