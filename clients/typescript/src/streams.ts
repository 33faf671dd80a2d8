// Server-Sent Events that continue at any gateway.

import { Refused, StormoError } from "./errors.ts";
import { type Document, parseResponse } from "./json.ts";
import { checkHeader, type Connected, type Query, type Request, type Session, type Timed } from "./session.ts";
import { after, backoff, now, onAbort } from "./time.ts";

/** A value of 1 MiB takes at most 8 MiB as JSON. */
const EVENT_CHARACTERS_MAX = 16 << 20;
/** Gateways send a comment every 15 s, so a stream that is silent for this long is dead. */
const SILENCE_MAX = 25;
/** A stream that opens within so many seconds has begun at once: at its first attempt, or after a failed one. */
const PROMPT_OPENING = 0.5;
const PROMPT_FAILOVER = 0.05;
/** The shortest lifetime of a ticket. */
const TICKET_TTL_MIN = 1;

export interface ServerEvent {
  /** Undefined for a block that only announces a position. */
  name?: string;
  id?: string;
  document: Document;
}

/** The state of one stream across its connections. */
export interface Subscription<T> {
  /** Whether a connection without a position begins at its own opening. A late one is replaced by one from the first iteration. */
  readonly startsNow?: boolean;
  /** Returns the Last-Event-ID for a new connection. */
  resumePosition(): string | undefined;
  /** Returns the items that the application gets for an event. Unknown events have none. */
  translate(event: ServerEvent): T[];
}

export interface StreamTicket {
  /** Opens the stream at the gateway that issued the ticket. */
  url: string;
  /** Opens it at any other address of the cluster. */
  path: string;
  expiresAt: Date;
}

function eventOf(block: string): ServerEvent {
  const lines = block.split("\n");
  const field = (name: string) => lines.find((line) => line.startsWith(name))?.slice(name.length).replace(/^ /, "");
  try {
    return { name: field("event:"), id: field("id:"), document: parseResponse(field("data:") ?? "{}") };
  } catch (error) {
    throw new StormoError(`the gateway sent a malformed event: ${error}`);
  }
}

/** Yields the events of one connection until it ends or fails. It drops an unfinished event, and with it that event's id. */
async function* eventsOf(session: Session, response?: Response, signal?: AbortSignal): AsyncGenerator<ServerEvent> {
  if (!response?.body) return;
  const reader = response.body.getReader();
  const close = () => void reader.cancel().catch(() => {});
  const cleanups = [close, onAbort(signal, close), session.onClose(close)];
  const decoder = new TextDecoder();
  let unparsed = "";
  try {
    for (;;) {
      session.check(signal);
      const chunk = await reader.read().catch(() => undefined).finally(after(SILENCE_MAX, close));
      if (!chunk?.value) return;
      const blocks = (unparsed + decoder.decode(chunk.value, { stream: true })).split("\n\n");
      unparsed = blocks.pop() ?? "";
      if (unparsed.length > EVENT_CHARACTERS_MAX) throw new StormoError(`an event exceeds ${EVENT_CHARACTERS_MAX} characters`);
      for (const block of blocks) yield eventOf(block);
    }
  } finally {
    for (const cleanup of cleanups) cleanup();
  }
}

/**
 * Returns the position of the whole second that lies `elapsed` seconds back.
 * A ticket's expiry shows the cluster's time of day. This host's clock, `Date` and `Stormo-Time` can each differ from that.
 */
async function positionBefore(
  session: Session,
  path: string,
  elapsed: () => number,
  signal?: AbortSignal,
): Promise<string | undefined> {
  try {
    const ticket = await session.outlast(
      `the stream ${path}`,
      () => requestTicket(session, path, TICKET_TTL_MIN, signal),
      signal,
    );
    return `@${Math.floor(ticket.expiresAt.getTime() / 1000 - TICKET_TTL_MIN - elapsed())}`;
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    session.warn(`the stream ${path} skips what was published while it connected`, error.message);
  }
}

/** Yields a stream's items until the signal is aborted, and reconnects whenever its connection ends. */
export async function* subscribe<T>(
  session: Session,
  path: string,
  query: Query,
  subscription: Subscription<T>,
  signal?: AbortSignal,
): AsyncGenerator<T, void> {
  // Unlike `now`, this does not follow a correction of the host's clock.
  const beganAtMs = performance.now();
  const elapsed = () => (performance.now() - beganAtMs) / 1000;
  let { startsNow } = subscription;
  let start: string | undefined;
  try {
    for (let failures = 0, connections = 0;; connections += 1) {
      const request: Request = { method: "GET", path, safety: "read", query, streams: true, signal };
      const position = subscription.resumePosition() ?? start;
      if (position !== undefined) request.headers = { "Last-Event-ID": checkHeader("after", position) };
      const { gateway, stream, isFirstAttempt } = await session.outlast(
        `the stream ${path}`,
        () => session.send(request),
        signal,
      );
      const delayMax = connections === 0 && isFirstAttempt ? PROMPT_OPENING : PROMPT_FAILOVER;
      if (startsNow && position === undefined && elapsed() > delayMax) {
        void stream?.body?.cancel().catch(() => {});
        [start, startsNow] = [await positionBefore(session, path, elapsed, signal), false];
        continue;
      }
      const openedAt = now();
      for await (const event of eventsOf(session, stream, signal)) {
        session.check(signal);
        yield* subscription.translate(event);
      }
      session.check(signal);
      // A gateway ends a stream that it cannot serve, but would accept it again.
      session.leave(gateway);
      // Only connections that end at once make the pause grow.
      failures = now() - openedAt < 1 ? failures + 1 : 0;
      await session.pause(backoff(failures), signal);
    }
  } catch (error) {
    if (!signal?.aborted) throw error;
  }
}

/** Lets a browser open one stream, such as `/watch?prefix=a/`, with this client's rights: for `ttl` seconds, or an hour. */
export async function streamTicket(
  this: Connected,
  path: string,
  { ttl, timeout }: { ttl?: number } & Timed = {},
): Promise<StreamTicket> {
  return await requestTicket(this.session.limited({ timeout }), path, ttl);
}

async function requestTicket(session: Session, path: string, ttl?: number, signal?: AbortSignal): Promise<StreamTicket> {
  const body = { path, ttl_sec: ttl };
  const { gateway, document } = await session.send({ method: "POST", path: "/stream-tickets", safety: "read", body, signal });
  return { url: gateway + document.url, path: document.url, expiresAt: new Date(document.expires_at) };
}
