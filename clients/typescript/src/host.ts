// What Node and Deno have and browsers lack.

interface Process {
  pid?: number;
  on?(name: string, listener: () => void): void;
  off?(name: string, listener: () => void): void;
}

const host = (globalThis as { process?: Process }).process;
const STOP_SIGNALS = ["SIGTERM", "SIGINT"];

/** Signals within this time are one request: a launcher forwards its own copy of a signal to the process group. */
const SIGNAL_COPIES_MS = 1000;

/** Calls `action` once timers and I/O have had their turn. `setTimeout` would add a millisecond or more. */
export function inNextTurn(action: () => void): void {
  const { setImmediate } = globalThis as { setImmediate?: (action: () => void) => void };
  if (setImmediate) return void setImmediate(action);
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => {
    port1.close();
    action();
  };
  port2.postMessage(null);
}

/** Calls `stop` at SIGTERM or SIGINT; a signal a second later has its usual effect. Returns a function that stops listening. */
export function onStopSignal(stop: () => void): () => void {
  let isSignalled = false;
  const unlisten = () => STOP_SIGNALS.forEach((name) => host?.off?.(name, listener));
  const listener = () => {
    // After a blocking job, the timer comes before a copy that has waited.
    if (!isSignalled) setTimeout(() => inNextTurn(unlisten), SIGNAL_COPIES_MS);
    isSignalled = true;
    stop();
  };
  STOP_SIGNALS.forEach((name) => host?.on?.(name, listener));
  return () => isSignalled || unlisten();
}

export function defaultOwner(): string {
  return host?.pid ? `process ${host.pid}` : "a browser";
}
