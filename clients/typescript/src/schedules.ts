// Records that are appended later: once, or at the times of a cron expression.

import { isRefusal, OutcomeUnknown } from "./errors.ts";
import { type Document, stringify, type Value } from "./json.ts";
import type { Connected, Keyed, Timed } from "./session.ts";
import { writeNamed } from "./sharing.ts";
import {
  type Content,
  contentOf,
  type NewRecord,
  publishRequest,
  recordDocument,
  type RecordOptions,
  topicPath,
} from "./topics.ts";
import { segment } from "./values.ts";

export interface Timing {
  /** Seconds until the record is appended. Give either this or `at`. */
  delay?: number;
  at?: Date;
  /** The record replaces a waiting one of the same id. Default: a new id. */
  id?: string;
}

export interface Scheduled {
  id: string;
  deliverAt: Date;
}

export interface ScheduleOptions extends RecordOptions {
  /** Five fields: minute, hour, day of the month, month and day of the week. */
  cron: string;
  /** Default: UTC. */
  timeZone?: string;
  /** How many of the times that passed during an outage are published afterwards. Default: `one`. */
  missed?: "one" | "skip" | "all";
}

/** A schedule as the gateway describes it. */
export interface Schedule {
  name: string;
  topic: string;
  cron: string;
  time_zone: string;
  missed: "one" | "skip" | "all";
  record: Document;
  /** The next five times, in RFC 3339. */
  next: string[];
}

export function timedDocument(record: NewRecord & Timing): Document {
  const { delay, at, id } = record;
  if (typeof delay === "number" && at !== undefined) throw new RangeError("a delayed record needs either delay or at");
  return { ...recordDocument(record), delay_sec: delay, deliver_at: at, id };
}

function scheduledOf(document: Document): Scheduled {
  return { id: document.id, deliverAt: new Date(document.deliver_at) };
}

/** Stores a record that is appended once, after `delay` seconds or `at` a time. */
export async function publishLater(
  this: Connected,
  topic: string,
  value: unknown,
  options: Timing & RecordOptions & Keyed & Timed,
): Promise<Scheduled> {
  return (await publishManyLater.call(this, topic, [{ ...options, value }], options))[0];
}

/** Stores records of up to 1 MiB in all, each with its own time. */
export async function publishManyLater(
  this: Connected,
  topic: string,
  records: Iterable<NewRecord & Timing>,
  options: Keyed & Timed = {},
): Promise<Scheduled[]> {
  const documents = Array.from(records, (record) => {
    if ((typeof record.delay === "number") === (record.at !== undefined)) {
      throw new RangeError("a delayed record needs either delay or at");
    }
    return timedDocument(record);
  });
  const session = this.session.limited(options);
  if (documents.length === 0) return [];
  const request = publishRequest(topic, documents.map(stringify).join(","), options);
  // The gateway derives the record's id and time from a named write id.
  const isEligible = documents.length === 1 && typeof documents[0].delay_sec === "number" && typeof documents[0].id !== "string";
  const { offsets } = await writeNamed(session, request, { subject: "delayed records", canRecall: false }, isEligible);
  return offsets.map(scheduledOf);
}

/** Yields a topic's waiting records, the earliest first. */
export function scheduled<T = Value>(
  this: Connected,
  topic: string,
  options?: Timed,
): AsyncGenerator<Scheduled & Content<T>, void> {
  return this.session.limitingRequests(options).items(
    `${topicPath(topic)}/scheduled`,
    (item) => ({ ...scheduledOf(item), ...contentOf(item) }),
  );
}

/** Cancels a waiting record. Returns false if none has this id, as after the record was appended. */
export async function cancelScheduled(this: Connected, topic: string, id: string, options?: Timed): Promise<boolean> {
  try {
    await this.session.limited(options).call("DELETE", `${topicPath(topic)}/scheduled/${segment(id)}`, "keyed");
    return true;
  } catch (error) {
    if (!isRefusal(error, "record_not_found")) throw error;
    if (error.followsLostAttempt) {
      throw new OutcomeUnknown(`the record "${id}" no longer waits: it was either cancelled or appended`);
    }
    return false;
  }
}

/** Creates or replaces a schedule, which publishes the record at each time of a cron expression. */
export async function putSchedule(
  this: Connected,
  name: string,
  topic: string,
  value: unknown,
  options: ScheduleOptions & Timed,
): Promise<Schedule> {
  const { cron, timeZone, missed } = options;
  const body = { topic, cron, time_zone: timeZone, missed, record: recordDocument({ ...options, value }) };
  return await this.session.limited(options).call("PUT", `/schedules/${segment(name)}`, "keyed", { body }) as Schedule;
}

/** Returns a schedule's settings and its next times. Throws NotFound if it does not exist. */
export async function describeSchedule(this: Connected, name: string, options?: Timed): Promise<Schedule> {
  return await this.session.limited(options).call("GET", `/schedules/${segment(name)}`, "read") as Schedule;
}

/** Deletes a schedule. The records that it has published stay. */
export async function deleteSchedule(this: Connected, name: string, options?: Timed): Promise<void> {
  await this.session.limited(options).call("DELETE", `/schedules/${segment(name)}`, "keyed");
}

/** Yields the schedules by name. */
export function schedules(this: Connected, options?: Timed): AsyncGenerator<Schedule, void> {
  return this.session.limitingRequests(options).items("/schedules", (item) => item as Schedule);
}
