import { Fifo } from "./fifo.ts";
import { after, onAbort } from "./time.ts";

/** A semaphore whose waiters get their turns in order. */
export class Permits {
  /** Each returns whether it took the permit. */
  readonly #waiters = new Fifo<() => boolean>();
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  takeIfFree(): boolean {
    if (this.#free === 0) return false;
    this.#free -= 1;
    return true;
  }

  /** Resolves to whether the caller has got a permit. */
  wait(seconds: number, signal?: AbortSignal): Promise<boolean> {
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
      cancels.push(after(seconds, () => end(false)));
      cancels.push(onAbort(signal, () => end(false)));
      this.#waiters.push(() => end(true));
    });
  }

  release(): void {
    while (this.#waiters.length > 0) if (this.#waiters.shift()?.()) return;
    this.#free += 1;
  }
}
