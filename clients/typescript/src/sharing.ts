// The cheap first attempt of gets, puts, deletes, publishes and transactions, which concurrent calls share
// (docs/internals/clients.md).
// A request that fails as a whole is repeated as a whole, so that a slow gateway gets no more work than a fast one. A call that is
// refused, or whose outcome no gateway remembers, continues alone. Only a failed condition is final at once.

import { type Attempts, Unsettled } from "./attempts.ts";
import { BATCH_CHARACTERS_MAX, Batcher, type Call, type Outcome, type QueuedCall } from "./batching.ts";
import { errorOf, StormoError } from "./errors.ts";
import type { Gateway } from "./gateway.ts";
import type { Document } from "./json.ts";
import { ATTEMPT_MAX, type AttemptOptions, generateKey, isProblem, type Request, type Session } from "./session.ts";
import { backoff, now } from "./time.ts";
import { Disconnection } from "./transport.ts";
import { FAILED_CONDITIONS, isNamedId, isWriteId, refusesParameter } from "./write-ids.ts";

/** After this many seconds, the gateway answers a shared read without its slow keys. */
const KEY_WAIT_MAX = 1;
/** The seconds for which a client with other gateways asks one for a lost response. */
const RECALL_MAX = 2;
/** Behind a balancer, the next request may reach the gateway that remembers. */
const RECALL_MISSES_MAX = 3;
/** How often refused entries are sent again at once. Nodes that pace their writers refuse every write id, so writes then go alone. */
const PROMPT_REPEATS_MAX = 2;
/** The refusals that no other kind of request would escape at the same gateway. */
const OUTAGE_CODES = ["no_quorum", "unreachable", "shutting_down", "no_nodes"];
const DEADLINE_MARGIN_MAX = 1;
/** Unlike the route of one key, that of many takes no body over 1 MiB. */
const KEY_ENTRY_CHARACTERS_MAX = 340_000;
/** The members of a failed condition's problem that an entry of a batch may lack. */
const PRECONDITION_FAILED = { type: "urn:stormo:problem:precondition_failed", title: "The condition does not hold" };

interface Route {
  path: string;
  /** The name of the request's list. */
  member: "keys" | "writes" | "records" | "transactions";
  hasWriteId: boolean;
  isNamed?: boolean;
}

interface Naming {
  /** If the gateway declines the first attempt, the next calls of this subject skip theirs. */
  subject?: string;
  canRecall: boolean;
}

const READS: Route = { path: "/kv/batch/read", member: "keys", hasWriteId: false };
const CONDITIONAL_WRITES: Route = { path: "/kv/batch/write", member: "writes", hasWriteId: true, isNamed: true };
const TRANSACTIONS: Route = { path: "/txn/batch", member: "transactions", hasWriteId: false };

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

/** Works like `writeKey`. `condition` is the entry's member that stands for the request's header. */
export function writeKeyConditionally(
  session: Session,
  key: string,
  condition: string,
  alone: Request & { body?: string },
): Promise<Document> {
  const entry = `{"key":${JSON.stringify(key)},${condition},${alone.body?.slice(1) ?? '"delete":true}'}`;
  const canShare = alone.idempotencyKey === undefined && entry.length <= KEY_ENTRY_CHARACTERS_MAX && session.canName();
  return canShare ? perform(session, CONDITIONAL_WRITES, entry, key, alone) : sendAlone(session, alone, isNamedId);
}

/**
 * Returns the record's place. `key` is equal for exactly those records whose keys have the same bytes. Only `entry` carries the
 * call's trace: the caller may repeat `alone` with its key in another span, and its body must not differ.
 */
export async function appendRecord(session: Session, key: string | undefined, entry: string, alone: Request): Promise<Document> {
  const route: Route = { path: alone.path, member: "records", hasWriteId: alone.idempotencyKey === undefined };
  const document = await perform(session, route, entry, key, alone);
  return document.offsets?.[0] ?? document;
}

/** Shares the first attempt of a transaction that has effects, no reads and no key of its caller. */
export async function commitTransaction(session: Session, alone: Request & { body: string }): Promise<Document> {
  const [key, began] = [generateKey(), now()];
  const seconds = session.timeLeft(began);
  const entry = `{"idempotency_key":"${key}","transaction":${alone.body}${alone.headers ? ',"respond_async":true' : ""}}`;
  const call = { entry, key: undefined, deadline: began + seconds, timeout: session.timeout };
  const exponent = Math.floor(Math.log2(seconds));
  const batcher = session.batcher(TRANSACTIONS.path, exponent, (root) => makeBatcher(root, TRANSACTIONS, 2 ** exponent));
  try {
    const shared = batcher.enter(call);
    const outcome = shared && await shared;
    if (outcome && !(outcome instanceof Unsettled)) return outcome;
    if (outcome?.problem.code === "transaction_refused") throw errorOfCall(alone, 409, outcome.problem);
    return (await session.send(outcome?.mayHaveApplied ? { ...alone, idempotencyKey: key } : alone, outcome, call.deadline))
      .document;
  } finally {
    batcher.leave();
  }
}

/** Posts a call that can have a write id, but shares its request with no other. */
export async function writeAlone(session: Session, request: Request & { body: string }): Promise<Document> {
  const began = now();
  const writeId = request.idempotencyKey === undefined && session.sendsOnce && session.writeIds.make(began);
  if (!writeId) return await sendAlone(session, request);
  const deadline = began + session.timeLeft(began);
  const outcome = await attempt(session, session.gateways[0], request.path, request.body, writeId, deadline, !!request.isRenewal);
  return outcome instanceof Unsettled ? (await session.send(request, outcome, deadline)).document : outcome;
}

/** Posts a call alone, with a named write id if it is eligible for one. */
export async function writeNamed(
  session: Session,
  request: Request & { body: string },
  naming: Naming,
  isEligible = true,
): Promise<Document> {
  if (!isEligible || request.idempotencyKey !== undefined || !session.canName(naming.subject)) {
    return await sendAlone(session, request, isNamedId);
  }
  const deadline = now() + session.timeLeft(now());
  const outcome = await attemptNamed(session, request, deadline, naming);
  return outcome instanceof Unsettled ? (await session.send(request, outcome, deadline)).document : outcome;
}

/** Makes a first attempt with a named write id, and throws the error of a failed condition. */
export async function attemptNamed(
  session: Session,
  request: Request & { body: string },
  deadline: number,
  { subject, canRecall }: Naming,
): Promise<Outcome> {
  const { path, body, wait = 0, signal } = request;
  const writeId = session.writeIds.make(now(), true);
  if (!writeId) return new Unsettled({ mayHaveApplied: false });
  const options = { canRecall, mayBeDeclined: subject !== undefined, signal };
  const outcome = await attempt(session, session.gateways[0], path, body, writeId, deadline, wait > 0, options);
  if (outcome instanceof Unsettled) {
    throwFailedCondition(request, outcome);
    if (subject && outcome.problem.code === "unavailable") session.writeIds.skip(subject, now());
  }
  return outcome;
}

/** Throws the error that the request would get if it were sent alone with an idempotency key. */
function throwFailedCondition(request: Request, { mayHaveApplied, problem }: Unsettled): void {
  if (mayHaveApplied || !FAILED_CONDITIONS.includes(problem.code)) return;
  const { key: _, ...entry } = problem;
  throw problem.code === "precondition_failed"
    ? errorOfCall(request, 412, { ...PRECONDITION_FAILED, ...entry })
    : errorOfCall(request, 409, problem);
}

function errorOfCall({ method, path }: Request, status: number, problem: Document): StormoError {
  const error = errorOf(status, problem);
  // An error's stack keeps the message that it was created with.
  return new (error.constructor as typeof StormoError)(`${method} ${path}: ${error.message}`, error.problem);
}

async function sendAlone(session: Session, request: Request, isRetryId = isWriteId): Promise<Document> {
  const key = request.idempotencyKey;
  return (await session.send(request, isRetryId(key) ? new Unsettled({ mayHaveApplied: true, retryId: key }) : undefined))
    .document;
}

async function perform(session: Session, route: Route, entry: string, key: Call["key"], alone: Request): Promise<Document> {
  const began = now();
  const hasOwnKey = alone.idempotencyKey !== undefined && alone.idempotencyKey !== false;
  if (hasOwnKey || (route.hasWriteId && !session.sendsOnce)) return await sendAlone(session, alone);
  const seconds = session.timeLeft(began);
  const call = { entry, key, deadline: began + seconds, timeout: session.timeout };
  // A request ends at the earliest deadline of its calls, so only timeouts within a factor of two share one.
  const exponent = Math.floor(Math.log2(seconds));
  const batcher = session.batcher(
    route.hasWriteId ? `${route.path}?${route.isNamed ? "named" : "first"}` : route.path,
    exponent,
    (root) => makeBatcher(root, route, 2 ** exponent),
  );
  try {
    const shared = batcher.enter(call);
    const writeId = !shared && route.hasWriteId && session.writeIds.make(began, route.isNamed);
    let outcome = shared && await shared;
    if (writeId) {
      const isSmall = entry.length <= BATCH_CHARACTERS_MAX;
      const whole = await attempt(
        session,
        session.gateways[0],
        route.path,
        bodyOf(route, [call]),
        writeId,
        call.deadline,
        isSmall,
      );
      outcome = split(route, [call], whole, writeId)[0];
    }
    if (outcome && !(outcome instanceof Unsettled)) return outcome;
    if (outcome && route.isNamed) throwFailedCondition(alone, outcome);
    return (await session.send(alone, outcome, call.deadline)).document;
  } finally {
    batcher.leave();
  }
}

function makeBatcher(session: Session, route: Route, shortestTimeout: number): Batcher {
  const margin = Math.min(DEADLINE_MARGIN_MAX, shortestTimeout / 4);
  return new Batcher((calls) => sendBatch(session, route, calls), route.member === "writes", margin);
}

/** Makes the first attempt at a write, and asks the same gateway for its response if that is lost. */
async function attempt(
  session: Session,
  gateway: Gateway,
  path: string,
  body: string,
  writeId: string | undefined,
  deadline: number,
  hasPriority: boolean,
  options?: AttemptOptions & { canRecall: boolean },
): Promise<Outcome> {
  const target = writeId ? `${path}?first=${writeId}` : path;
  // A balancer that repeated a transaction would hide the lost attempt.
  const terms = path === TRANSACTIONS.path ? { headers: { "Idempotency-Scope": "retries" } } : options;
  const outcome = await session.attempt(gateway, target, body, deadline, hasPriority, terms);
  if (!(outcome instanceof Unsettled) || !writeId) return outcome;
  if (refusesParameter(outcome.problem, "first")) session.writeIds.forgetTime();
  if (!outcome.mayHaveApplied) {
    // A gateway also refuses an id that was too long on its way, which is no reason to wait.
    return outcome.problem.code === "unavailable" ? new Unsettled({ ...outcome, outage: undefined }) : outcome;
  }
  const remembered = (options?.canRecall ?? true) && !isProblem(outcome.problem) &&
    await recall(session, gateway, `${path}?recall=${writeId}`, body, deadline, hasPriority);
  return remembered || new Unsettled({ ...outcome, retryId: writeId });
}

/** Returns nothing if the gateway is gone or has never seen the write id, or if the client is closed. */
async function recall(
  session: Session,
  gateway: Gateway,
  target: string,
  body: string,
  deadline: number,
  hasPriority: boolean,
): Promise<Document | undefined> {
  const isOnly = session.gateways.length === 1;
  const until = isOnly ? deadline : now() + Math.min(RECALL_MAX, (deadline - now()) / 3);
  for (let misses = 0, failures = 0; now() < until && misses < RECALL_MISSES_MAX;) {
    const outcome = await session.attempt(gateway, target, body, until, hasPriority);
    if (!(outcome instanceof Unsettled)) return outcome;
    if (!outcome.outage) misses += outcome.problem.code === "result_not_found" ? 1 : RECALL_MISSES_MAX;
    else if (isProblem(outcome.problem) || !(outcome.mayHaveApplied || isOnly)) break;
    else if (await session.pause(Math.min(backoff(failures++), until - now())).then(() => false, () => true)) break;
  }
  return undefined;
}

async function sendBatch(root: Session, route: Route, calls: QueuedCall[]): Promise<void> {
  let { deadline, timeout } = calls[0];
  for (const call of calls) {
    deadline = Math.min(deadline, call.deadline);
    timeout = Math.min(timeout, call.timeout);
  }
  const session = timeout === root.timeout ? root : root.limitingRequests({ timeout });
  let attempts: Attempts | undefined;
  for (let gateway = session.gateways[0], promptRepeats = 0;;) {
    const outcomes = route === READS
      ? await read(session, gateway, calls, deadline, promptRepeats === 0)
      : await write(session, gateway, route, calls, deadline);
    const failed = settleFinal(route, calls, outcomes, promptRepeats);
    if (failed.size === 0) return;
    calls = [...failed.keys()];
    const failures = [...failed.values()];
    if (!failures.some(isOutage) && promptRepeats < PROMPT_REPEATS_MAX) {
      promptRepeats += 1;
      continue;
    }
    const { outage, problem } = failures.find(isOutage) ?? failures[0];
    attempts ??= session.harmlessAttempts(route.path, deadline);
    try {
      gateway = await session.awaitNextGateway(attempts, outage ?? [gateway, { status: problem.status, text: "" }], problem);
    } catch (error) {
      return failed.forEach((own, call) => call.deadline - deadline > call.timeout / 10 ? call.settle(own) : call.fail(error));
    }
  }
}

function isOutage({ outage, problem }: Unsettled): boolean {
  return outage !== undefined || OUTAGE_CODES.includes(problem.code);
}

/** Returns the calls that are to share a further request, and gives the others their outcomes. */
function settleFinal(route: Route, calls: QueuedCall[], outcomes: Outcome[], promptRepeats: number): Map<QueuedCall, Unsettled> {
  const failed = new Map<QueuedCall, Unsettled>();
  // A refused transaction may need another idempotency key.
  const canRepeat = calls.length > 1 && route !== TRANSACTIONS;
  outcomes.forEach((outcome, index) => {
    if (outcome instanceof Unsettled && canRepeat && (route === READS || !outcome.mayHaveApplied)) {
      const mayPass = outcome.problem.status >= 500 && (route === READS || promptRepeats < PROMPT_REPEATS_MAX);
      if (mayPass || isOutage(outcome)) return failed.set(calls[index], outcome);
    }
    calls[index].settle(outcome);
  });
  return failed;
}

async function read(
  session: Session,
  gateway: Gateway,
  calls: Call[],
  deadline: number,
  skipsSlowKeys: boolean,
): Promise<Outcome[]> {
  const waitMs = Math.ceil(Math.min(KEY_WAIT_MAX, session.timeout / 4) * 1000);
  // A browser would first ask the gateway whether it allows the header.
  const headers = skipsSlowKeys && session.sendsOnce ? { "Stormo-Key-Wait-Ms": String(waitMs) } : undefined;
  return split(READS, calls, await session.attempt(gateway, READS.path, bodyOf(READS, calls), deadline, true, { headers }));
}

async function write(
  session: Session,
  gateway: Gateway,
  route: Route,
  calls: QueuedCall[],
  deadline: number,
): Promise<Outcome[]> {
  if (route.hasWriteId && session.writeIds.isOutdated(now())) {
    const health = await session.attempt(gateway, "/health", undefined, deadline, true);
    if (health instanceof Unsettled && health.outage?.[1] instanceof Disconnection) {
      return calls.map(() => new Unsettled({ ...health, mayHaveApplied: false }));
    }
  }
  const writeId = route.hasWriteId ? session.writeIds.make(now(), route.isNamed) : undefined;
  if (route.hasWriteId && !writeId) return calls.map(() => new Unsettled({ mayHaveApplied: false }));
  let whole = await attempt(session, gateway, route.path, bodyOf(route, calls), writeId, deadline, true);
  if (whole instanceof Unsettled && whole.retryId && route.member === "records" && calls.length > 1) {
    whole = await retryRecords(session, route, calls, whole, Math.min(ATTEMPT_MAX, (deadline - now()) / 2));
  }
  return split(route, calls, whole, writeId);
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
    } else if (hasRecords || (element.status >= 200 && element.status < 300) || element.code === "key_not_found") {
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
