// The single requests of work queues.

import { date, oneOf } from "./checks.ts";
import { type Document, stringify, type Value } from "./json.ts";
import type { Abortable, Connected, Session, Timed } from "./session.ts";
import { type Published, recordOf, type TopicRecord } from "./topics.ts";
import { listOf, optionalTime, segment } from "./values.ts";

/** The most receipts or ids in one request. */
export const BATCH_MAX = 1000;
const PRIORITIES_MAX = 16;
/** A dead letter keeps 1,024 bytes of its reason. */
const REASON_CHARACTERS_MAX = 1024;

/** One delivery of a record. */
export interface Message<T = Value> extends TopicRecord<T> {
  /** Stays the same across attempts and redrives. */
  id: string;
  queue: string;
  receipt: string;
  /** Counts from 1. */
  attempt: number;
  /** Earlier workers have died with the message: run no other job in this process meanwhile. */
  alone: boolean;
}

/** A message in flight has a `deadline` and an `age` in seconds, a delayed one `deliverAt`, and a dead one `deadAt`. */
export interface PeekedMessage<T = Value> {
  id: string;
  state: "in_flight" | "delayed" | "dead";
  attempt: number;
  /** Null if retention or compaction has removed it from the topic. */
  record: TopicRecord<T> | null;
  age: number | null;
  deadline: Date | null;
  deliverAt: Date | null;
  /** Why the last attempt of a dead or delayed message failed. */
  reason: string | null;
  deadAt?: Date | null;
}

export interface QueueSettings {
  /** Seconds in which a worker must settle or extend a message. Default: 30. */
  ackWait?: number;
  /** Default: 5. A queue that owns its topic also takes Infinity. */
  maxAttempts?: number;
  /** Seconds before each further attempt; the last one repeats. Default: 1, 10 and 60. */
  backoff?: readonly number[];
  deadLetterTopic?: string;
  /** Seconds after which an attempt fails, however often it was extended. Default: Infinity. */
  maxRun?: number;
}

export interface ReceiveOptions extends Abortable {
  limit?: number;
  wait?: number;
  ackWait?: number;
  /** The most messages of one key from an ordered queue, oldest first. If one fails, release the later ones. Default: 1. */
  maxPerKey?: number;
}

/** A queue as the gateway describes it. */
export interface Queue {
  name: string;
  topic: string;
  ack_wait_sec: number;
  max_attempts: number;
  backoff_sec: number[];
  max_run_sec: number | null;
  ordered: boolean;
  paused: boolean;
  dead_letter_topic: string;
  /** Null while a partition has no primary. */
  ready: number | null;
  in_flight: number;
  delayed: number;
  settled: number;
  dead: number;
  /** Dead letters that were neither redriven nor discarded. */
  dead_open: number;
  lost: number;
  oldest_ready_age_sec: number | null;
  topic_deleted: boolean;
  owns_topic?: boolean;
}

/** Returns a text that the gateway accepts, for any reason. An error becomes its name and message. */
export function reasonText(reason: unknown): string | undefined {
  if (reason === undefined) return undefined;
  try {
    const text = String(reason) === "[object Object]" ? stringify(reason) : String(reason);
    return text.slice(0, REASON_CHARACTERS_MAX).replace(/\p{Surrogate}/gu, "\uFFFD");
  } catch {
    return "a value that cannot be printed";
  }
}

export function queueNames(queues: string | readonly string[]): string[] {
  const names = [queues].flat();
  if (names.length === 0) throw new RangeError("expected at least one queue");
  if (names.length > PRIORITIES_MAX) throw new RangeError(`expected at most ${PRIORITIES_MAX} queues, found ${names.length}`);
  return names;
}

function pathOf(queue: string): string {
  return `/queues/${segment(queue)}`;
}

function settingsDocument(settings: QueueSettings): Document {
  return {
    ack_wait_sec: settings.ackWait,
    max_attempts: settings.maxAttempts === Infinity ? 0 : settings.maxAttempts,
    backoff_sec: settings.backoff,
    dead_letter_topic: settings.deadLetterTopic,
    max_run_sec: settings.maxRun === Infinity ? null : settings.maxRun,
  };
}

/**
 * Creates a queue on an existing topic. Throws Conflict if the queue exists and one of the given settings differs.
 * With `ordered`, the records of one key go to one worker at a time, in order.
 * With `ownsTopic`, the queue creates the topic, which keeps only unsettled messages.
 */
export async function createQueue(
  this: Connected,
  queue: string,
  topic: string,
  options: QueueSettings & { start?: "earliest" | "latest"; ordered?: boolean; ownsTopic?: boolean } & Timed = {},
): Promise<void> {
  const { start, ordered, ownsTopic } = options;
  const body = { ...settingsDocument(options), topic, from: start, ordered, owns_topic: ownsTopic };
  await this.session.limited(options).call("PUT", pathOf(queue), "keyed", { body });
}

/** Changes the given settings, and keeps the queue's progress. A paused queue hands out nothing, but its running jobs go on. */
export async function alterQueue(
  this: Connected,
  queue: string,
  changes: QueueSettings & { paused?: boolean } & Timed,
): Promise<Queue> {
  const body = { ...settingsDocument(changes), paused: changes.paused };
  return await this.session.limited(changes).call("PATCH", pathOf(queue), "keyed", { body }) as Queue;
}

/** Returns a queue's settings and counts. Throws NotFound if it does not exist. */
export async function describeQueue(this: Connected, queue: string, { signal, timeout }: Abortable & Timed = {}): Promise<Queue> {
  return await this.session.limited({ timeout }).call("GET", pathOf(queue), "read", { signal }) as Queue;
}

/** Deletes a queue. Its open dead letters stay, and so does its topic unless the queue owns it. */
export async function deleteQueue(this: Connected, queue: string, options?: Timed): Promise<void> {
  await this.session.limited(options).call("DELETE", pathOf(queue), "keyed");
}

/** Drops all ready, in-flight and delayed messages, and the scheduled ones if the queue owns its topic. */
export async function purgeQueue(this: Connected, queue: string, options?: Timed): Promise<void> {
  await this.session.limited(options).call("POST", `${pathOf(queue)}/purge`, "keyed");
}

/**
 * Moves a queue, or one of its partitions, to either end of its topic, to an offset or to a time. Every record from there on is
 * delivered afresh, even if it was acknowledged, and no earlier one is. For an offset outside a partition's records, the queue goes
 * to their nearer end, and the client warns.
 */
export async function seekQueue(
  this: Connected,
  queue: string,
  to: "earliest" | "latest" | number | Date,
  options: { partition?: number } & Timed = {},
): Promise<void> {
  const body = { ...seekTarget(to), partition: options.partition };
  const { positions } = await this.session.limited(options).call("POST", `${pathOf(queue)}/seek`, "keyed", { body });
  const went = (positions as Published[]).filter(({ offset }) => offset !== to)
    .map(({ partition, offset }) => `${partition}@${offset}`);
  if (typeof to === "number" && went.length > 0) {
    this.session.warn(`queue ${queue}`, `offset ${to} is outside the records, so the seek went to ${went.join(", ")}`);
  }
}

function seekTarget(to: string | number | Date): Document {
  if (to === "earliest" || to === "latest") return { to };
  if (typeof to === "number" && Number.isSafeInteger(to) && to >= 0) return { offset: to };
  if (typeof to !== "object" || !to?.toISOString) {
    throw new RangeError(`to must be "earliest", "latest", an offset from 0 or a Date, not ${to}`);
  }
  date("to", to);
  return { time: to.toISOString() };
}

/** Yields the messages in one state without taking them. */
export function peek<T = Value>(
  this: Connected,
  queue: string,
  state: PeekedMessage["state"],
  options?: Timed,
): AsyncGenerator<PeekedMessage<T>, void> {
  oneOf("in_flight", "delayed", "dead")("state", state);
  const convert = (item: Document) => ({
    record: item.timestamp ? recordOf(item) : null,
    id: item.id,
    state: item.state,
    attempt: item.attempt,
    age: item.age_sec ?? null,
    deadline: optionalTime(item.deadline),
    deliverAt: optionalTime(item.deliver_at),
    reason: item.reason ?? null,
    deadAt: optionalTime(item.dead_at),
  });
  return this.session.limitingRequests(options).items(`${pathOf(queue)}/messages`, convert, { state });
}

/** Returns the dead letters with these ids, or all that exist now, to this queue only. The result is their number. */
export function redrive(this: Connected, queue: string, ids?: Iterable<string>, options?: Timed): Promise<number> {
  return closeLetters(this.session.limited(options), queue, "redrive", ids);
}

/** Drops the dead letters with these ids, or all that exist now. The result is their number. */
export function discard(this: Connected, queue: string, ids?: Iterable<string>, options?: Timed): Promise<number> {
  return closeLetters(this.session.limited(options), queue, "discard", ids);
}

async function closeLetters(session: Session, queue: string, action: string, ids?: Iterable<string>): Promise<number> {
  const pending = ids === undefined ? undefined : listOf(ids);
  let total = 0;
  let end: string | undefined;
  while (pending?.length !== 0) {
    const body = { ids: pending?.slice(0, BATCH_MAX), until: end };
    const { count, more, until } = await session.call("POST", `${pathOf(queue)}/${action}`, "keyed", { body });
    total += count;
    end = until;
    if (more) continue;
    if (!pending) break;
    pending.splice(0, BATCH_MAX);
  }
  return total;
}

/**
 * Takes up to `limit` messages from the first queue that has any, waiting up to `wait` seconds. The caller extends and settles
 * them. The messages of a lost or aborted response come again after their deadline.
 */
export async function receive<T = Value>(
  this: Connected,
  queues: string | readonly string[],
  options: ReceiveOptions & Timed = {},
): Promise<Message<T>[]> {
  const names = queueNames(queues);
  return (await sendReceive(this.session.limited(options), names, options, [])).messages.map((item: Document) =>
    messageOf(item, names[0])
  );
}

/** Also acknowledges the receipts in `acks`. */
export function sendReceive(session: Session, names: string[], options: ReceiveOptions, acks: string[]): Promise<Document> {
  const { limit = 1, wait = 0, ackWait, maxPerKey = 1, signal } = options;
  const [path, several] = names.length > 1 ? ["/receive", names] : [`${pathOf(names[0])}/receive`];
  const ack = acks.length > 0 ? acks : undefined;
  const body: Document = { queues: several, max: limit, wait_ms: Math.ceil(wait * 1000), ack_wait_sec: ackWait, ack };
  // Gateways before version 0.6.0 refuse even the default.
  if (maxPerKey > 1) body.max_per_key = maxPerKey;
  return session.call("POST", path, "read", { body, wait, signal });
}

export function messageOf(item: Document, firstQueue: string): Message {
  const { id = "", queue = firstQueue, receipt, attempt, alone = false } = item;
  return Object.assign(recordOf(item), { id, queue, receipt, attempt, alone });
}

/** Sends the messages' receipts, and returns the messages whose receipts are stale. */
export async function sendReceipts<M extends Message>(
  session: Session,
  queue: string,
  action: string,
  messages: Iterable<M>,
  members: Document = {},
  timeout?: number,
): Promise<M[]> {
  const byReceipt = new Map([...messages].map((message) => [message.receipt, message]));
  if (byReceipt.size === 0) return [];
  const body = { receipts: [...byReceipt.keys()], ...members };
  const { stale } = await session.call("POST", `${pathOf(queue)}/${action}`, "repeatable", { body, timeout });
  return stale.map((receipt: string) => byReceipt.get(receipt));
}

/** Durably acknowledges messages. Returns the stale ones, which another worker may have by now. */
export function ack(this: Connected, queue: string, messages: Iterable<Message>, options?: Timed): Promise<Message[]> {
  return sendReceipts(this.session.limited(options), queue, "ack", messages);
}

/** Has messages delivered again after `delay` seconds, or after the queue's backoff. Returns the stale ones. */
export function nack(
  this: Connected,
  queue: string,
  messages: Iterable<Message>,
  { delay, reason, timeout }: { delay?: number; reason?: unknown } & Timed = {},
): Promise<Message[]> {
  return sendReceipts(this.session.limited({ timeout }), queue, "nack", messages, {
    delay_sec: delay,
    reason: reasonText(reason),
  });
}

/** Moves the messages' deadline to `ackWait` seconds from now. Returns the stale ones. */
export function extend(
  this: Connected,
  queue: string,
  messages: Iterable<Message>,
  { ackWait, timeout }: { ackWait?: number } & Timed = {},
): Promise<Message[]> {
  return sendReceipts(this.session.limited({ timeout }), queue, "extend", messages, { ack_wait_sec: ackWait });
}

/** Returns messages that were not begun, without counting their attempt. Returns the stale ones. */
export function release(this: Connected, queue: string, messages: Iterable<Message>, options?: Timed): Promise<Message[]> {
  return sendReceipts(this.session.limited(options), queue, "release", messages);
}

/** Sends messages to the dead letters. Returns the stale ones. */
export function reject(
  this: Connected,
  queue: string,
  messages: Iterable<Message>,
  reason: unknown,
  options?: Timed,
): Promise<Message[]> {
  return sendReceipts(this.session.limited(options), queue, "reject", messages, { reason: reasonText(reason) });
}
