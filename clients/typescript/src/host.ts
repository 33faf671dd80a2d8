// What Node and Deno have and browsers lack.

interface Process {
  pid?: number;
  on?(name: string, listener: () => void): void;
  off?(name: string, listener: () => void): void;
}

const host = (globalThis as { process?: Process }).process;
const STOP_SIGNALS = ["SIGTERM", "SIGINT"];

/** Calls `stop` at the first SIGTERM or SIGINT; a second one has its usual effect. Returns a function that stops listening. */
export function onStopSignal(stop: () => void): () => void {
  const unlisten = () => STOP_SIGNALS.forEach((name) => host?.off?.(name, listener));
  const listener = () => {
    unlisten();
    stop();
  };
  STOP_SIGNALS.forEach((name) => host?.on?.(name, listener));
  return unlisten;
}

export function defaultOwner(): string {
  return host?.pid ? `process ${host.pid}` : "a browser";
}
