import type { Value } from "./json.ts";
import type { Abortable, Connected, Query, Timed } from "./session.ts";
import { recordOf, topicPath, type TopicRecord } from "./topics.ts";

const PAGE_MAX = 1000;
/** No record is appended this late, so a read from this time finds the end of a partition. */
const END_OF_TIME = new Date("9999-01-01T00:00:00Z");

export interface RangeOptions extends Abortable {
  /** Default: the oldest record. */
  since?: Date;
  /** Default: the first iteration. */
  until?: Date;
}

/**
 * Yields the records that were appended from `since` to just before `until`, one partition after the other, and ends.
 * Throws Refused with the code `offset_gone` if retention overtakes it.
 */
export async function* readRange<T = Value>(
  this: Connected,
  topic: string,
  { since, until = END_OF_TIME, signal, timeout }: RangeOptions & Timed = {},
): AsyncGenerator<TopicRecord<T>, void> {
  const session = this.session.limitingRequests({ timeout });
  if (since && since > until) throw new RangeError(`since (${since.toISOString()}) is after until (${until.toISOString()})`);
  const read = (query: Query) => session.call("GET", `${topicPath(topic)}/records`, "read", { query, signal });
  const ends: number[] = [];
  for (const partition of (await session.call("GET", topicPath(topic), "read", { signal })).partitions.keys()) {
    const page = await read({ partition, time: until.toISOString(), limit: 1 });
    ends.push(page.records[0]?.offset ?? page.next_offset);
  }
  for (const [partition, end] of ends.entries()) {
    for (let from: Query = { time: since?.toISOString() };;) {
      const page = await read({ partition, ...from, limit: PAGE_MAX });
      for (const document of page.records) if (document.offset < end) yield recordOf(document);
      if (page.next_offset >= end || page.records.length === 0) break;
      from = { offset: page.next_offset };
    }
  }
}
