// The exchanges with one gateway: how many run at once, and for how long.

import { Fifo } from "./fifo.ts";
import { after, now, onAbort, PAUSE_MIN } from "./time.ts";
import { Disconnection, DispatchedExchange, fetchExchange, nodeDispatcher } from "./transport.ts";
import type { Exchange, Fetch, Finish, Incoming, Outgoing } from "./transport.ts";

/** The ordinary requests in flight, each with a connection. Further ones wait, in order and until their deadline. */
const REQUESTS_MAX = 256;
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

export class Gateway {
  readonly url: string;
  readonly #origin: string;
  readonly #prefix: string;
  readonly #fetch?: Fetch;
  readonly #aborts = new Set<() => void>();
  /** Each returns whether it took the permit. */
  readonly #waiters = new Fifo<() => boolean>();
  #permits = REQUESTS_MAX;
  #isClosed = false;

  constructor(url: string, fetch?: Fetch) {
    this.url = url;
    this.#origin = new URL(url).origin;
    this.#prefix = url.slice(this.#origin.length);
    this.#fetch = fetch;
  }

  async exchange(outgoing: Outgoing, terms: Terms): Promise<Incoming | Disconnection> {
    if (terms.hasPriority) return await this.#run(outgoing, terms.patience, terms.signal);
    let { patience } = terms;
    if (this.#permits > 0) this.#permits -= 1;
    else if (await this.#waitForPermit(terms)) patience = Math.max(PAUSE_MIN, Math.min(patience, terms.deadline - now()));
    else return new Disconnection("all of this client's connections stayed busy", false);
    try {
      return await this.#run(outgoing, patience, terms.signal);
    } finally {
      this.#returnPermit();
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const abort of this.#aborts) abort();
  }

  #waitForPermit({ deadline, signal }: Terms): Promise<boolean> {
    return new Promise((resolve) => {
      let isWaiting = true;
      const cancels: (() => void)[] = [];
      const end = (hasPermit: boolean) => {
        if (!isWaiting) return false;
        isWaiting = false;
        for (const cancel of cancels) cancel();
        resolve(hasPermit);
        return true;
      };
      cancels.push(after(deadline - now(), () => end(false)));
      cancels.push(onAbort(signal, () => end(false)));
      this.#waiters.push(() => end(true));
    });
  }

  #returnPermit(): void {
    while (this.#waiters.length > 0) if (this.#waiters.shift()?.()) return;
    this.#permits += 1;
  }

  #run(outgoing: Outgoing, patience: number, signal?: AbortSignal): Promise<Incoming | Disconnection> {
    return new Promise((resolve) => {
      if (this.#isClosed || signal?.aborted) return resolve(new Disconnection("aborted", false));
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
      const exchange = this.#start(outgoing, (outcome) => {
        cancel();
        unlisten?.();
        this.#aborts.delete(abort);
        resolve(outcome);
      });
    });
  }

  #start(outgoing: Outgoing, finish: Finish): Exchange {
    const dispatcher = !this.#fetch && !outgoing.streams && nodeDispatcher();
    return dispatcher
      ? new DispatchedExchange(dispatcher, this.#origin, this.#prefix + outgoing.target, outgoing, finish)
      : fetchExchange(this.#fetch ?? fetch, this.url, outgoing, finish);
  }
}
