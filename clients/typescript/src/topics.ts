import { BATCH_CHARACTERS_MAX } from "./batching.ts";
import { RecordsLost } from "./errors.ts";
import { type Document, stringify, type Value } from "./json.ts";
import type { Abortable, Connected, Keyed, Request, Timed } from "./session.ts";
import { appendRecord, writeAlone } from "./sharing.ts";
import { type ServerEvent, subscribe } from "./streams.ts";
import { fromBase64, segment, type Stored, storedOf, textOrBytes, toBase64, valueMember } from "./values.ts";

const HEADERS_MAX = 64;

/** A repeated header is a list. */
export type RecordHeaders = { [name: string]: string | Uint8Array | (string | Uint8Array)[] };

export interface RecordOptions {
  /** Records of one key go to one partition, in order. */
  key?: string | Uint8Array | null;
  headers?: RecordHeaders;
}

export interface NewRecord extends RecordOptions {
  value: unknown;
}

/** Keys and headers are strings if they are UTF-8. A key without data is a deletion marker, whose `value` is null. */
export interface Content<T = Value> extends Stored<T> {
  key: string | Uint8Array | null;
  headers: RecordHeaders;
}

export interface Published {
  partition: number;
  offset: number;
}

export interface TopicRecord<T = Value> extends Content<T>, Published {
  timestamp: Date;
}

export interface StreamedRecord<T = Value> extends TopicRecord<T> {
  /** Pass it as `after` to continue with the next record, also in another process. */
  position: string;
}

export interface TopicOptions {
  /** Default: 8. */
  partitions?: number;
  replicationFactor?: number;
  minInSync?: number;
  /** A hard limit in seconds; 0 keeps records forever. Default: seven days, and then until the queues have finished them. */
  retention?: number;
  retentionBytes?: number;
  cleanup?: "delete" | "compact";
}

export interface FollowOptions extends Abortable {
  /** Where to begin without `after`, as of the first iteration; if connecting is slow, up to a second earlier. Default: `latest`. */
  start?: "latest" | "earliest";
  after?: string;
  /** Takes the error for a gap, so that the stream continues instead of throwing it. */
  onLoss?: (loss: RecordsLost) => void;
  /** Yields only the records that have exactly this key. */
  key?: string;
}

export function contentOf(document: Document): Content {
  const key = "key_base64" in document ? fromBase64(document.key_base64) : document.key ?? null;
  const isMarker = key !== null && !("value_base64" in document) && document.value.trim() === "null";
  const { value, data } = isMarker ? { value: null, data: new Uint8Array() } : storedOf(document);
  const decode = (text: string) => textOrBytes(fromBase64(text));
  const binary = Object.entries<string | string[]>(document.headers_base64 ?? {})
    .map(([name, texts]) => [name, Array.isArray(texts) ? texts.map(decode) : decode(texts)]);
  return { key, value, data, headers: { ...document.headers, ...Object.fromEntries(binary) } };
}

export function recordOf(document: Document): TopicRecord {
  return {
    partition: document.partition,
    offset: document.offset,
    timestamp: new Date(document.timestamp),
    ...contentOf(document),
  };
}

export function recordDocument({ value, key = null, headers = {} }: NewRecord): Document {
  const document = { ...valueMember(value), ...(key !== null && valueMember(key, "key")) };
  for (const [name, given] of Object.entries(headers)) {
    const values = [given].flat();
    const isBinary = values.some((one) => one instanceof Uint8Array);
    const member = isBinary ? "headers_base64" : "headers";
    document[member] = { ...document[member], [name]: isBinary ? values.map(toBase64) : values };
  }
  return document;
}

export function topicPath(topic: string): string {
  return `/topics/${segment(topic)}`;
}

export function publishRequest(topic: string, entries: string, { idempotencyKey }: Keyed): Request & { body: string } {
  return {
    method: "POST",
    path: `${topicPath(topic)}/records`,
    safety: "keyed",
    body: `{"records":[${entries}]}`,
    idempotencyKey,
  };
}

function refuseDelay(record: object): void {
  if ("delay" in record || "at" in record) throw new TypeError("this would append a delayed record now: use publishLater");
}

/** Follows the gateway's rule: a record keeps a trace of its own, and room for one more header. */
function withTrace(record: NewRecord, traceparent: string): NewRecord {
  const { headers = {} } = record;
  if ("traceparent" in headers || Object.values(headers).flat().length + 1 >= HEADERS_MAX) return record;
  return { ...record, headers: { ...headers, traceparent } };
}

/** Returns the same text for a key's string and for its bytes, and different texts for different keys. */
export function keyIdentity(key: RecordOptions["key"]): string | undefined {
  const decoded = key instanceof Uint8Array ? textOrBytes(key) : key ?? undefined;
  return decoded instanceof Uint8Array ? toBase64(decoded) : decoded && stringify(decoded);
}

/** Creates a topic, or changes the given settings of an existing one. Needs the admin role. */
export async function createTopic(this: Connected, topic: string, options: TopicOptions & Timed = {}): Promise<void> {
  const body = {
    partitions: options.partitions,
    replication_factor: options.replicationFactor,
    min_in_sync: options.minInSync,
    retention_ms: options.retention && Math.ceil(options.retention * 1000),
    retention_bytes: options.retentionBytes,
    cleanup: options.cleanup,
  };
  await this.session.limited(options).call("PUT", topicPath(topic), "keyed", { body });
}

/** Returns a topic's configuration and partitions, as the gateway describes them. */
export async function describeTopic(this: Connected, topic: string, options?: Timed): Promise<Document> {
  return await this.session.limited(options).call("GET", topicPath(topic), "read");
}

/** Deletes a topic with all its records. Needs the admin role. */
export async function deleteTopic(this: Connected, topic: string, options?: Timed): Promise<void> {
  await this.session.limited(options).call("DELETE", topicPath(topic), "keyed");
}

/** Durably appends one record to an existing topic. */
export async function publish(
  this: Connected,
  topic: string,
  value: unknown,
  options: RecordOptions & Keyed & Timed = {},
): Promise<Published> {
  refuseDelay(options);
  const session = this.session.limited(options);
  const record = { value, key: options.key, headers: options.headers };
  const entry = stringify(recordDocument(record));
  const { traceparent } = session;
  // A larger record shares no request, and the gateway adds its trace if that fits.
  const isTraced = traceparent?.endsWith("1") && entry.length <= BATCH_CHARACTERS_MAX;
  const traced = traceparent && isTraced ? stringify(recordDocument(withTrace(record, traceparent))) : entry;
  return await appendRecord(session, keyIdentity(options.key), traced, publishRequest(topic, entry, options)) as Published;
}

/** Durably appends records of up to 1 MiB in all. After OutcomeUnknown, some of them may be stored and others not. */
export async function publishMany(
  this: Connected,
  topic: string,
  records: Iterable<NewRecord>,
  options: Keyed & Timed = {},
): Promise<Published[]> {
  const entries = Array.from(records, (record) => {
    refuseDelay(record);
    return stringify(recordDocument(record));
  });
  if (entries.length === 0) return [];
  return (await writeAlone(this.session.limited(options), publishRequest(topic, entries.join(","), options))).offsets;
}

/** Returns records of a partition from `offset`, from `time`, or from its first. Waits up to `wait` seconds (30 at most). */
export async function read<T = Value>(
  this: Connected,
  topic: string,
  partition: number,
  { offset, time, limit = 100, wait = 0, signal, timeout }:
    & { offset?: number; time?: Date; limit?: number; wait?: number }
    & Abortable
    & Timed = {},
): Promise<{ records: TopicRecord<T>[]; nextOffset: number }> {
  if (time !== undefined && (offset !== undefined || !(time instanceof Date))) {
    throw new RangeError(`time must be a Date, and cannot be combined with offset; found ${time}`);
  }
  const query = { partition, offset, time: time?.toISOString(), limit, wait_ms: Math.round(wait * 1000) };
  const page = await this.session.limited({ timeout }).call("GET", `${topicPath(topic)}/records`, "read", {
    query,
    wait,
    signal,
  });
  return { records: page.records.map(recordOf), nextOffset: page.next_offset };
}

/** Yields the records of all partitions, without loss or repetition when a gateway fails. A gap throws RecordsLost. */
export function follow<T = Value>(
  this: Connected,
  topic: string,
  { start = "latest", after, onLoss, key, signal }: FollowOptions = {},
): AsyncGenerator<StreamedRecord<T>, void> {
  let position = after;
  function translate({ name, id, document }: ServerEvent): StreamedRecord[] {
    if (id === undefined) return [];
    position = id;
    if (name === "reset") {
      const loss = new RecordsLost(`the stream of topic ${topic} has a gap: its position no longer exists`, document);
      loss.position = id;
      if (!onLoss) throw loss;
      onLoss(loss);
    }
    return name === "record" ? [{ ...recordOf(document), position }] : [];
  }
  // A null from a program without types means no key, and must not become the text "null".
  const query = { from: start, key: key ?? undefined };
  const subscription = { startsNow: start === "latest", resumePosition: () => position, translate };
  return subscribe(this.session, `${topicPath(topic)}/stream`, query, subscription, signal);
}
