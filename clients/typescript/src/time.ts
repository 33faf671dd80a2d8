// Clocks, timers and abort signals. All durations in this package are seconds.

export const PAUSE_MIN = 0.05;
export const PAUSE_MAX = 1;
/** `setTimeout` fires at once for a longer delay. */
const TIMER_MS_MAX = 2 ** 31 - 1;

let offsetMs = -Infinity;

/** Returns seconds that never run backwards. Unlike `performance.now`, they include suspension, during which leases run out too. */
export function now(): number {
  const elapsedMs = performance.now();
  offsetMs = Math.max(offsetMs, Date.now() - elapsedMs);
  return (elapsedMs + offsetMs) / 1000;
}

/** Returns an exponential backoff with jitter. */
export function backoff(failures: number): number {
  return Math.min(PAUSE_MAX, PAUSE_MIN * 2 ** failures) * (0.5 + Math.random() / 2);
}

/** Calls `action` later, and returns a function that prevents it. */
export function after(seconds: number, action: () => void): () => void {
  const ms = Math.max(0, Math.ceil(seconds * 1000));
  let cancelRest: (() => void) | undefined;
  const wait = () => cancelRest = after(seconds - TIMER_MS_MAX / 1000, action);
  const timer = setTimeout(ms > TIMER_MS_MAX ? wait : action, Math.min(ms, TIMER_MS_MAX));
  return () => cancelRest ? cancelRest() : clearTimeout(timer);
}

/** Calls `action` when or if the signal is aborted, and returns a function that stops listening. */
export function onAbort(signal: AbortSignal | undefined, action: () => void): () => void {
  if (signal?.aborted) action();
  else signal?.addEventListener("abort", action, { once: true });
  return () => signal?.removeEventListener("abort", action);
}

/** Resolves after `seconds`, or when the signal is aborted. */
export async function sleep(seconds: number, signal?: AbortSignal): Promise<void> {
  const cancels: (() => void)[] = [];
  await new Promise<void>((resolve) => cancels.push(after(seconds, resolve), onAbort(signal, resolve)));
  for (const cancel of cancels) cancel();
}

export function checkSeconds(durations: { [name: string]: number | undefined }): void {
  for (const [name, seconds] of Object.entries(durations)) {
    if (seconds !== undefined && !(typeof seconds === "number" && seconds > 0)) {
      throw new RangeError(`${name} must be a positive number of seconds, not ${seconds}`);
    }
  }
}
