import { Unsettled } from "./attempts.ts";
import { errorOf, isRefusal, Refused, type StormoError, Unavailable } from "./errors.ts";
import { type Document, parse, stringify, type Value } from "./json.ts";
import { checkHeader, CONFLICTS_SHARE, type Connected, type Keyed, type Request, type Session, type Timed } from "./session.ts";
import { readKey, writeAlone, writeKey, writeKeyConditionally, writeNamed } from "./sharing.ts";
import { backoff, now } from "./time.ts";
import { listOf, optionalTime, segment, type Stored, storedOf, valueMember } from "./values.ts";

/** This many keys fit into a body of 1 MiB even if each has 512 bytes that all need escapes. */
const KEYS_PER_READ = 300;
/** The version of a write that another one replaced at once. As `ifVersion` it matches no key. */
const SUPERSEDED = "superseded";
/** The causes of a 503 that stop a transaction, but perhaps not the write of one key. */
const TRANSACTION_OBSTACLES = ["read_only", "contended"];
/** Marks the key of an increment that was sent as a transaction. `POST /kv/increment` has separate keys, and would count it again. */
const INCREMENT_KEY_PREFIX = "stormo-increment.";

export interface Entry<T = Value> extends Stored<T> {
  key: string;
  /** Versions are either equal or different; they have no order. */
  version: string;
  expiresAt: Date | null;
}

export interface PutOptions {
  /** Seconds until the key expires. Without it the key never expires, even if it had an expiry. */
  ttl?: number;
  ifVersion?: string;
  ifAbsent?: boolean;
}

/** A write of the key `put`, for `writeMany` or `transact`. */
export interface Put extends PutOptions {
  put: string;
  value: unknown;
}

/** A deletion of the key `delete`, for `writeMany` or `transact`. */
export interface Delete {
  delete: string;
  ifVersion?: string;
}

export interface WriteResult {
  key: string;
  version: string | null;
  /** The error that the single call would have thrown. */
  error: StormoError | null;
}

export function entryOf(document: Document): Entry {
  const { value, data } = storedOf(document);
  return { key: document.key, value, data, version: document.version, expiresAt: optionalTime(document.expires_at) };
}

/** Returns a write without its conditions. */
export function writeDocument(write: Put | Delete): Document {
  if ("put" in write) return { key: write.put, ...valueMember(write.value), ttl: write.ttl };
  if ("delete" in write) return { key: write.delete, delete: true };
  throw new TypeError("a write must name its key in `put` or `delete`, or in a transaction also in `increment`");
}

function conditionHeaders({ ifVersion, ifAbsent }: PutOptions): { [name: string]: string } {
  return {
    ...(ifAbsent && { "If-None-Match": "*" }),
    ...(ifVersion !== undefined && { "If-Match": `"${checkHeader("ifVersion", ifVersion)}"` }),
  };
}

/** Returns a condition for an entry of a batch, or nothing if an entry cannot mean the same as the headers. */
function conditionMember({ ifVersion, ifAbsent }: PutOptions): string | undefined {
  if (ifVersion === undefined) return '"if_absent":true';
  return ifAbsent || ifVersion.includes('"') ? undefined : `"if_version":${JSON.stringify(ifVersion)}`;
}

/** Puts a key, or deletes it if there is no body. */
function write(session: Session, key: string, body: string | undefined, options: PutOptions & Keyed): Promise<Document> {
  const { idempotencyKey } = options;
  const request = {
    method: body ? "PUT" : "DELETE",
    path: `/kv/${segment(key)}`,
    safety: "keyed",
    body,
    idempotencyKey,
  } as const;
  if (!options.ifAbsent && options.ifVersion === undefined) return writeKey(session, key, request);
  const conditional = { ...request, headers: conditionHeaders(options) };
  const member = conditionMember(options);
  if (member) return writeKeyConditionally(session, key, member, conditional);
  return session.send(conditional).then((reply) => reply.document);
}

/** Returns a key's entry, or null if it does not exist. With the consistency `one` the entry may be stale. */
export async function get<T = Value>(
  this: Connected,
  key: string,
  options: { consistency?: "quorum" | "one" } & Timed = {},
): Promise<Entry<T> | null> {
  const { consistency } = options;
  const session = this.session.limited(options);
  try {
    const path = `/kv/${segment(key)}`;
    const document = consistency === undefined || consistency === "quorum"
      ? await readKey(session, key, { method: "GET", path, safety: "read" })
      : await session.call("GET", path, "read", { query: { consistency } });
    return document.status === 404 ? null : entryOf(document);
  } catch (error) {
    if (isRefusal(error, "key_not_found")) return null;
    throw error;
  }
}

/** Stores a Uint8Array as it is, or any other value as JSON, and returns the new version. Throws Conflict if a condition fails. */
export async function put(
  this: Connected,
  key: string,
  value: unknown,
  options: PutOptions & Keyed & Timed = {},
): Promise<string> {
  const body = valueMember(value);
  body.ttl = options.ttl;
  return (await write(this.session.limited(options), key, stringify(body), options)).version ?? SUPERSEDED;
}

/** Deletes a key if it exists. Throws Conflict if `ifVersion` is not its version. */
export async function deleteKey(
  this: Connected,
  key: string,
  options: { ifVersion?: string } & Keyed & Timed = {},
): Promise<void> {
  await write(this.session.limited(options), key, undefined, options);
}

/** Stores `value` if the key's value equals `old`, and returns whether it did. An `old` of null expects no key. */
export async function compareAndSet(
  this: Connected,
  key: string,
  old: unknown,
  value: unknown,
  { ttl, idempotencyKey, timeout }: { ttl?: number } & Keyed & Timed = {},
): Promise<boolean> {
  const body = stringify({ key, ...valueMember(old, "old"), ...valueMember(value, "new"), ttl });
  const request = { method: "POST", path: "/kv/cas", safety: "keyed", body, idempotencyKey } as const;
  try {
    await writeNamed(this.session.limited({ timeout }), request, { canRecall: true });
    return true;
  } catch (error) {
    if (isRefusal(error, "comparison_failed")) return false;
    throw error;
  }
}

/**
 * Atomically replaces a key's value by `change(value)`, and returns the new value. A missing key counts as `default`, or null.
 * `change` runs again whenever another client wrote first, so it must have no side effects. Throws Conflict if that goes on for
 * most of the timeout. The key keeps its expiry unless `ttl` is given.
 */
export async function update<T = Value>(
  this: Connected,
  key: string,
  change: (value: T) => T | Promise<T>,
  options: { default?: Value; ttl?: number } & Timed = {},
): Promise<T> {
  const session = this.session.limited({ timeout: options.timeout ?? this.session.timeout });
  const deadline = now() + session.timeout * CONFLICTS_SHARE;
  for (let conflicts = 0;; conflicts += 1) {
    const entry = await get.call({ session }, key);
    const value = await session.callApplication(() => change(entry ? entry.value : structuredClone(options.default ?? null)));
    try {
      const write = { put: key, value, ttl: options.ttl, ifVersion: entry?.version, ifAbsent: !entry };
      await replace(session, write, deadline, (options.ttl ?? null) === null ? entry?.expiresAt ?? undefined : undefined);
      return value;
    } catch (error) {
      const mayRepeat = isRefusal(error, "transaction_refused") || (isRefusal(error, "precondition_failed") && now() < deadline);
      if (!mayRepeat) throw error;
    }
    await session.pause(Math.min(backoff(conflicts) / 5, deadline - now()));
  }
}

function isObstacle(error: unknown): boolean {
  return error instanceof Unavailable && TRANSACTION_OBSTACLES.includes(error.code ?? "");
}

/** Prefers a transaction, whose outcome is known even if its gateway dies. A conditional put reports any lasting error. */
async function replace(session: Session, write: Put, deadline: number, keptExpiry?: Date): Promise<void> {
  const check = write.ifAbsent ? { key: write.put, absent: true } : { key: write.put, version: write.ifVersion };
  const body = { checks: [check], writes: [{ ...writeDocument(write), keep_ttl: keptExpiry && true }] };
  try {
    await session.call("POST", "/txn", "keyed", { body, givesUpOn: TRANSACTION_OBSTACLES });
    return;
  } catch (error) {
    const isOutdated = isRefusal(error, "transaction_refused") && now() < deadline;
    if (isOutdated || !(error instanceof Refused || isObstacle(error))) throw error;
  }
  if (!keptExpiry) return void await put.call({ session }, write.put, write.value, write);
  const kept = { ...valueMember(write.value), expires_at: keptExpiry.toISOString() };
  await session.call("PUT", `/kv/${segment(write.put)}`, "keyed", { body: kept, headers: conditionHeaders(write) });
}

/** Adds to a 64-bit integer and returns the sum, as a bigint beyond 2^53. A missing key counts as 0; only then does `ttl` apply. */
export async function increment(
  this: Connected,
  key: string,
  by: number | bigint = 1,
  { ttl, idempotencyKey, timeout }: { ttl?: number } & Keyed & Timed = {},
): Promise<number | bigint> {
  const session = this.session.limited({ timeout });
  const deadline = now() + session.timeLeft(now());
  if (idempotencyKey === undefined || (typeof idempotencyKey === "string" && idempotencyKey.startsWith(INCREMENT_KEY_PREFIX))) {
    const sum = await incrementInTransaction(session, { key, increment: by, ttl }, idempotencyKey, deadline);
    if (sum !== undefined) return sum;
  }
  const request: Request = { method: "POST", path: "/kv/increment", safety: "keyed", body: { key, by, ttl }, idempotencyKey };
  return parse((await session.send(request, undefined, deadline)).document.value);
}

/**
 * Any gateway can tell a transaction's outcome. Returns nothing if it has not acted, and never will.
 * A given key stems from an unknown outcome, so only a refusal that also holds for that attempt returns nothing.
 */
async function incrementInTransaction(
  session: Session,
  write: Document,
  given: string | undefined,
  deadline: number,
): Promise<number | bigint | undefined> {
  const request: Request = {
    method: "POST",
    path: "/txn",
    safety: "keyed",
    body: { writes: [write] },
    idempotencyKey: given,
    givesUpOn: TRANSACTION_OBSTACLES,
    keyPrefix: INCREMENT_KEY_PREFIX,
  };
  try {
    const earlier = given ? new Unsettled({ mayHaveApplied: true }) : undefined;
    return (await session.send(request, earlier, deadline)).document.writes[0].value;
  } catch (error) {
    if (isObstacle(error) || (error instanceof Refused && error.code !== "idempotency_key_reused")) return undefined;
    throw error;
  }
}

/** Lets a key expire `ttl` seconds from now, or never. The version changes. Throws NotFound if the key is gone. */
export async function touch(this: Connected, key: string, ttl: number | null, options?: Timed): Promise<void> {
  const body = stringify({ key, ttl });
  await writeAlone(this.session.limited(options), { method: "POST", path: "/kv/touch", safety: "keyed", body, isRenewal: true });
}

/** Deletes the keys under a non-empty prefix, not atomically. Returns their number, without those of a lost response. */
export async function deletePrefix(this: Connected, prefix: string, options?: Timed): Promise<number> {
  const session = this.session.limited(options);
  let deleted = 0;
  let cursor: string | undefined;
  do {
    const page = await session.call("DELETE", "/kv", "keyed", { query: { prefix, cursor } });
    deleted += page.deleted;
    cursor = page.next_cursor;
  } while (cursor);
  return deleted;
}

/** Yields the entries under a prefix in the order of their keys. The pages are not one snapshot. */
export function scan<T = Value>(this: Connected, prefix = "", options?: Timed): AsyncGenerator<Entry<T>, void> {
  return this.session.limitingRequests(options).items("/kv", entryOf, { prefix });
}

/** Returns the entries of those keys that exist. The reads are not one snapshot. */
export async function getMany<T = Value>(
  this: Connected,
  keys: Iterable<string>,
  options?: Timed,
): Promise<Map<string, Entry<T>>> {
  const session = this.session.limited(options);
  const entries = new Map<string, Entry>();
  const pending = [...new Set(listOf(keys))];
  while (pending.length > 0) {
    const asked = pending.splice(0, KEYS_PER_READ);
    const { results } = await session.call("POST", "/kv/batch/read", "read", { body: { keys: asked } });
    for (const [index, key] of asked.entries()) {
      const result = results[index];
      if (result.code === "response_too_large") pending.push(key);
      else if (result.code !== "key_not_found") {
        // A single read retries a failure, and throws if it lasts.
        const entry = result.status === 200 ? entryOf(result) : await get.call({ session }, key);
        if (entry) entries.set(key, entry);
      }
    }
  }
  return entries;
}

/** Applies up to 1,000 writes of different keys, 1 MiB in all. Each succeeds or fails alone: check every `error`. */
export async function writeMany(
  this: Connected,
  writes: Iterable<Put | Delete>,
  { idempotencyKey, timeout }: Keyed & Timed = {},
): Promise<WriteResult[]> {
  const documents = Array.from(writes, (write) => ({
    ...writeDocument(write),
    if_version: write.ifVersion,
    if_absent: ("put" in write && write.ifAbsent) || undefined,
  }));
  if (documents.length === 0) return [];
  const { results } = await this.session.limited({ timeout }).call("POST", "/kv/batch/write", "keyed", {
    body: { writes: documents },
    idempotencyKey,
  });
  return results.map((result: Document) => {
    const error = result.status >= 300 ? errorOf(result.status, result) : null;
    return { key: result.key, version: !error && "version" in result ? result.version ?? SUPERSEDED : null, error };
  });
}
