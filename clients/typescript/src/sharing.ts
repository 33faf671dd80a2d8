// The cheap first attempt of gets, puts, deletes and publishes, which concurrent calls share (ADRs 55 and 56).
// That attempt is made once. A call that it does not settle continues alone, so errors and retries are each call's own.

import { Unsettled } from "./attempts.ts";
import { BATCH_CHARACTERS_MAX, Batcher, type Call, type Outcome, type QueuedCall } from "./batching.ts";
import { StormoError } from "./errors.ts";
import type { Document } from "./json.ts";
import { ATTEMPT_MAX, type Request, type Session } from "./session.ts";
import { now } from "./time.ts";
import { isWriteId, refusesParameter } from "./write-ids.ts";

/** The calls of a shared read continue alone after this many seconds, so that a slow key does not hold up the others. */
const SHARED_READ_MAX = 1;
const DEADLINE_MARGIN_MAX = 1;
const TIME_REQUEST_MAX = 2;
/** Unlike the route of one key, that of many takes no body over 1 MiB. */
const KEY_ENTRY_CHARACTERS_MAX = 340_000;

interface Route {
  path: string;
  /** The name of the request's list. */
  member: "keys" | "writes" | "records";
  hasWriteId: boolean;
}

const READS: Route = { path: "/kv/batch/read", member: "keys", hasWriteId: false };

function bodyOf({ member }: Route, calls: Call[]): string {
  return `{"${member}":[${calls.map((call) => call.entry).join(",")}]}`;
}

/** A missing key either throws NotFound or returns an entry with the status 404. */
export function readKey(session: Session, key: string, alone: Request): Promise<Document> {
  return perform(session, READS, JSON.stringify(key), undefined, alone);
}

/** Puts a key without a condition, or deletes it if the request has no body. */
export function writeKey(session: Session, key: string, alone: Request & { body?: string }): Promise<Document> {
  const entry = `{"key":${JSON.stringify(key)},${alone.body?.slice(1) ?? '"delete":true}'}`;
  if (entry.length > KEY_ENTRY_CHARACTERS_MAX) return sendAlone(session, alone);
  const hasWriteId = alone.idempotencyKey === undefined;
  return perform(session, { path: "/kv/batch/write", member: "writes", hasWriteId }, entry, key, alone);
}

/** Returns the record's place. `key` is equal for exactly those records whose keys have the same bytes. */
export async function appendRecord(session: Session, key: string | undefined, entry: string, alone: Request): Promise<Document> {
  const route: Route = { path: alone.path, member: "records", hasWriteId: alone.idempotencyKey === undefined };
  const document = await perform(session, route, entry, key, alone);
  return document.offsets?.[0] ?? document;
}

/** Publishes the records of one call, which shares its request with no other. */
export async function appendRecords(session: Session, request: Request & { body: string }): Promise<Document> {
  const began = now();
  const writeId = request.idempotencyKey === undefined && session.sendsOnce && session.writeIds.make(began);
  if (!writeId) return await sendAlone(session, request);
  const outcome = await attempt(session, request.path, request.body, writeId, session.timeout, false);
  return outcome instanceof Unsettled ? (await session.send(request, outcome, began + session.timeout)).document : outcome;
}

async function sendAlone(session: Session, request: Request): Promise<Document> {
  const key = request.idempotencyKey;
  return (await session.send(request, isWriteId(key) ? new Unsettled({ mayHaveApplied: true, retryId: key }) : undefined))
    .document;
}

async function perform(session: Session, route: Route, entry: string, key: Call["key"], alone: Request): Promise<Document> {
  const began = now();
  const hasOwnKey = alone.idempotencyKey !== undefined && alone.idempotencyKey !== false;
  if (hasOwnKey || (route.hasWriteId && (!session.sendsOnce || session.writeIds.areUnsupported(began)))) {
    return await sendAlone(session, alone);
  }
  const call = { entry, key, deadline: began + session.timeout };
  const batcher = session.batcher(route.hasWriteId ? `${route.path}?first` : route.path, () => makeBatcher(session, route));
  try {
    const shared = batcher.enter(call);
    const writeId = !shared && route.hasWriteId && session.writeIds.make(began);
    let outcome = shared && await shared;
    if (writeId) {
      const isSmall = entry.length <= BATCH_CHARACTERS_MAX;
      const whole = await attempt(session, route.path, bodyOf(route, [call]), writeId, session.timeout, isSmall);
      outcome = split(route, [call], whole, writeId)[0];
    }
    if (outcome && !(outcome instanceof Unsettled)) return outcome;
    return (await session.send(alone, outcome, call.deadline)).document;
  } finally {
    batcher.leave();
  }
}

function makeBatcher(session: Session, route: Route): Batcher {
  const margin = Math.min(DEADLINE_MARGIN_MAX, session.timeout / 4);
  return new Batcher((calls) => sendBatch(session, route, calls), route.member === "writes", margin);
}

async function attempt(
  session: Session,
  path: string,
  body: string,
  writeId: string | undefined,
  seconds: number,
  hasPriority = true,
): Promise<Outcome> {
  const outcome = await session.attempt(writeId ? `${path}?first=${writeId}` : path, body, seconds, hasPriority);
  if (!(outcome instanceof Unsettled)) return outcome;
  if (refusesParameter(outcome.problem, "first")) session.writeIds.forget(now());
  if (outcome.mayHaveApplied) return new Unsettled({ ...outcome, retryId: writeId });
  // A gateway also refuses an id that was too long on its way, which is no reason to wait.
  return writeId && outcome.problem.status === 503 ? new Unsettled({ mayHaveApplied: false }) : outcome;
}

async function sendBatch(session: Session, route: Route, calls: QueuedCall[]): Promise<void> {
  const deadline = Math.min(...calls.map((call) => call.deadline));
  if (route.hasWriteId && session.writeIds.isOutdated(now())) {
    await session.attempt("/health", undefined, Math.min(TIME_REQUEST_MAX, (deadline - now()) / 2), true);
  }
  const writeId = route.hasWriteId ? session.writeIds.make(now()) : undefined;
  if (route.hasWriteId && !writeId) return calls.forEach((call) => call.settle());
  const seconds = Math.min(deadline - now(), route === READS ? SHARED_READ_MAX : ATTEMPT_MAX);
  let whole = await attempt(session, route.path, bodyOf(route, calls), writeId, seconds);
  if (whole instanceof Unsettled && whole.retryId && route.member === "records" && calls.length > 1) {
    whole = await retryRecords(session, route, calls, whole, Math.min(ATTEMPT_MAX, (deadline - now()) / 2));
  }
  split(route, calls, whole, writeId).forEach((outcome, index) => calls[index].settle(outcome));
}

/** Repeats a whole request, because the gateway searches the logs once for each retry. */
async function retryRecords(
  session: Session,
  route: Route,
  calls: QueuedCall[],
  first: Unsettled,
  seconds: number,
): Promise<Outcome> {
  split(route, calls, first, first.retryId).forEach((outcome, index) => {
    if (!(outcome instanceof Unsettled)) calls[index].settle(outcome);
  });
  const request: Request = { method: "POST", path: route.path, safety: "keyed", body: bodyOf(route, calls) };
  try {
    return (await session.send(request, first, now() + seconds)).document;
  } catch (error) {
    if (!(error instanceof StormoError)) throw error;
    return error.problem.offsets ? new Unsettled({ ...first, problem: error.problem }) : first;
  }
}

/** Returns the outcome of each call. A call that the response does not account for may have been applied. */
function split(route: Route, calls: Call[], whole: Outcome, writeId?: string): Outcome[] {
  const hasRecords = route.member === "records";
  const listed = (whole instanceof Unsettled ? whole.problem : whole)[hasRecords ? "offsets" : "results"];
  const elements = Array.isArray(listed) && listed.length === calls.length ? listed : calls.map(() => null);
  let ids: string[] | undefined;
  return elements.map((element, index) => {
    let failure: Unsettled;
    if (typeof element !== "object" || element === null) {
      failure = whole instanceof Unsettled ? whole : new Unsettled({ mayHaveApplied: true });
      if (failure.problem.offsets) failure = new Unsettled({ ...failure, problem: { ...failure.problem, offsets: [element] } });
    } else if (hasRecords || element.status === 200 || element.status === 204 || element.code === "key_not_found") {
      return element;
    } else {
      const isRefused = element.status === 503 || (element.status >= 400 && element.status < 500);
      failure = new Unsettled({ mayHaveApplied: !isRefused, problem: element });
    }
    if (!writeId || !failure.mayHaveApplied) return failure;
    ids ??= retryIds(calls, writeId, hasRecords);
    return new Unsettled({ ...failure, retryId: ids[index] });
  });
}

/** A write is named by its index. A record is named by its rank among those of its key, and its index makes that unique. */
function retryIds(calls: Call[], writeId: string, hasRecords: boolean): string[] {
  if (hasRecords && calls.length === 1) return [writeId];
  const counts = new Map<unknown, number>();
  return calls.map(({ key }, index) => {
    const group = hasRecords ? key : undefined;
    const rank = counts.get(group) ?? 0;
    counts.set(group, rank + 1);
    return rank === index ? `${writeId}.${index}` : `${writeId}.${rank}.${index}`;
  });
}
