// The requests that go on after their call was aborted, because their result must be undone.

import { onAbort } from "./time.ts";

/** With so many orphans, further calls end their requests when they are aborted. */
const ORPHANS_MAX = 256;
/** A closing client waits for its orphans as long as they keep ending. Both limits count pauses of PAUSE seconds. */
const PAUSE = 0.01;
const IDLE_PAUSES_MAX = 50;
const PAUSES_MAX = 500;

export class Orphans {
  #count = 0;

  /**
   * Returns the result of `start`, which gets the signal for its requests. If `signal` is aborted first, this throws its reason,
   * and `undo` gets the result in the background.
   */
  shield<T>(
    signal: AbortSignal | undefined,
    start: (signal?: AbortSignal) => Promise<T>,
    undo: (result: T) => Promise<unknown>,
  ): Promise<T> {
    if (!signal || this.#count >= ORPHANS_MAX) return start(signal);
    const result = start();
    return new Promise((resolve, reject) => {
      const unlisten = onAbort(signal, () => {
        reject(signal.reason);
        void this.#adopt(result.then(undo));
      });
      result.then((value) => {
        unlisten();
        resolve(value);
      }, (error) => {
        unlisten();
        reject(error);
      });
    });
  }

  async #adopt(work: Promise<unknown>): Promise<void> {
    this.#count += 1;
    await work.catch(() => {});
    this.#count -= 1;
  }

  /** Yields the seconds to pause until all have ended, or the rest seems to wait for locks that stay held. */
  *closingPauses(): Generator<number, void> {
    for (let pauses = 0, idle = 0; this.#count > 0 && pauses < PAUSES_MAX && idle < IDLE_PAUSES_MAX; pauses += 1) {
      const count = this.#count;
      yield PAUSE;
      idle = this.#count < count ? 0 : idle + 1;
    }
  }
}
