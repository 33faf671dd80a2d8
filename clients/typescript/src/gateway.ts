// The exchanges with one gateway: how many run at once, and for how long.

import { Permits } from "./permits.ts";
import { after, now, onAbort, PAUSE_MIN } from "./time.ts";
import { Disconnection, DispatchedExchange, fetchExchange, nodeDispatcher } from "./transport.ts";
import type { Dispatcher, Exchange, Fetch, Finish, Incoming, Outgoing } from "./transport.ts";

/** The ordinary requests in flight, each with a connection. Further ones wait, in order and until their deadline. */
const REQUESTS_MAX = 256;
/** The requests of one priority that wait for a connection at once. The dispatcher opens one for each unless one is idle. */
const OPENINGS_MAX = 8;
/** Seconds for the name lookup, the connection and its TLS handshake, where the transport reports their end. */
const CONNECT_MAX = 4;

export interface Terms {
  /** Seconds for the exchange itself. */
  patience: number;
  deadline: number;
  /** Streams, long waits, renewals and shared requests do not wait behind a burst of calls. */
  hasPriority: boolean;
  signal?: AbortSignal;
}

function shortened(patience: number, deadline: number): number {
  return Math.max(PAUSE_MIN, Math.min(patience, deadline - now()));
}

export class Gateway {
  readonly url: string;
  readonly #origin: string;
  readonly #prefix: string;
  readonly #fetch?: Fetch;
  readonly #aborts = new Set<() => void>();
  readonly #permits = new Permits(REQUESTS_MAX);
  readonly #openings = new Permits(OPENINGS_MAX);
  readonly #priorityOpenings = new Permits(OPENINGS_MAX);
  /** The last failure to connect. */
  #unreached?: Disconnection;
  #isClosed = false;

  constructor(url: string, fetch?: Fetch) {
    this.url = url;
    this.#origin = new URL(url).origin;
    this.#prefix = url.slice(this.#origin.length);
    this.#fetch = fetch;
  }

  async exchange(outgoing: Outgoing, terms: Terms): Promise<Incoming | Disconnection> {
    const { hasPriority, deadline, signal } = terms;
    let { patience } = terms;
    if (!hasPriority && !this.#permits.takeIfFree()) {
      if (!await this.#permits.wait(deadline - now(), signal)) {
        return new Disconnection("all of this client's connections stayed busy", false);
      }
      patience = shortened(patience, deadline);
    }
    try {
      const dispatcher = this.#fetch || outgoing.streams ? undefined : nodeDispatcher();
      const openings = dispatcher && (hasPriority ? this.#priorityOpenings : this.#openings);
      if (openings && !openings.takeIfFree()) {
        const failure = await this.#awaitOpening(openings, patience, signal);
        if (failure) return failure;
        patience = shortened(patience, deadline);
      }
      return await this.#run(outgoing, patience, signal, dispatcher, openings);
    } finally {
      if (!hasPriority) this.#permits.release();
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const abort of this.#aborts) abort();
  }

  /** Takes a permit, unless its wait ends or another opening fails meanwhile. */
  async #awaitOpening(openings: Permits, patience: number, signal?: AbortSignal): Promise<Disconnection | undefined> {
    const earlier = this.#unreached;
    if (!await openings.wait(patience, signal)) return new Disconnection(`no connection within ${patience.toFixed(1)} s`, false);
    if (this.#unreached === earlier) return undefined;
    openings.release();
    return this.#unreached;
  }

  /** Releases the caller's permit of `openings` once the request has a connection, or has ended. */
  #run(
    outgoing: Outgoing,
    patience: number,
    signal?: AbortSignal,
    dispatcher?: Dispatcher,
    openings?: Permits,
  ): Promise<Incoming | Disconnection> {
    return new Promise((resolve) => {
      const endOpening = () => {
        openings?.release();
        openings = undefined;
      };
      if (this.#isClosed || signal?.aborted) {
        endOpening();
        return resolve(new Disconnection("aborted", false));
      }
      const abort = () => exchange.abort(new Error("aborted"));
      const expire = (seconds: number) =>
        exchange.abort(new Error(`no ${exchange.mayBeSent ? "response" : "connection"} within ${seconds.toFixed(1)} s`));
      const first = Math.min(CONNECT_MAX, patience);
      let cancel = after(first, () => {
        if (exchange.mayBeSent) cancel = after(patience - first, () => expire(patience));
        else expire(first);
      });
      const unlisten = signal && onAbort(signal, abort);
      this.#aborts.add(abort);
      const finish: Finish = (outcome) => {
        if (openings && outcome instanceof Disconnection && !outcome.wasSent && !signal?.aborted) this.#unreached = outcome;
        endOpening();
        cancel();
        unlisten?.();
        this.#aborts.delete(abort);
        resolve(outcome);
      };
      const exchange: Exchange = dispatcher
        ? new DispatchedExchange(dispatcher, this.#origin, this.#prefix + outgoing.target, outgoing, finish, endOpening)
        : fetchExchange(this.#fetch ?? fetch, this.url, outgoing, finish);
    });
  }
}
