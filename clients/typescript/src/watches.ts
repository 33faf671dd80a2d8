import type { Value } from "./json.ts";
import { type Entry, entryOf } from "./keys.ts";
import type { Abortable, Connected } from "./session.ts";
import { type ServerEvent, subscribe, type Subscription } from "./streams.ts";
import { decode } from "./values.ts";

/**
 * `delete` includes expiry. At `synced` the events so far make up the complete state. At `reset`, forget all keys: the complete
 * state follows again, and then `synced`.
 */
export type KeyEvent<T = Value> =
  | { kind: "put"; key: string; entry: Entry<T> }
  | { kind: "delete"; key: string }
  | { kind: "synced" }
  | { kind: "reset" };

class KeyEvents implements Subscription<KeyEvent> {
  #position?: string;
  #isSynced = false;
  #hasKeys = false;
  #mustReset = false;

  resumePosition(): string | undefined {
    // An interrupted initial state starts again, and would not mention a key that was deleted meanwhile.
    this.#mustReset = this.#hasKeys && !this.#isSynced;
    return this.#isSynced ? this.#position : undefined;
  }

  translate({ name, id, document }: ServerEvent): KeyEvent[] {
    this.#position = id || this.#position;
    const events: KeyEvent[] = [];
    if (name === "reset" || this.#mustReset) {
      this.#isSynced = this.#hasKeys = this.#mustReset = false;
      events.push({ kind: "reset" });
    }
    if (name === "put") {
      this.#hasKeys = true;
      events.push({ kind: name, key: document.key, entry: entryOf(document) });
    } else if (name === "delete") {
      events.push({ kind: name, key: document.key });
    } else if (name === "synced" && !this.#isSynced) {
      // The gateway repeats `synced` on every connection.
      this.#isSynced = true;
      events.push({ kind: name });
    }
    return events;
  }
}

/** Yields the keys under a prefix, then `synced`, then their changes. Quick successive changes of a key may merge. */
export function watch<T = Value>(this: Connected, prefix = "", { signal }: Abortable = {}): AsyncGenerator<KeyEvent<T>, void> {
  return subscribe(this.session, "/watch", { prefix, synced: true }, new KeyEvents(), signal);
}

/** Works like `watch`, for exactly one key. */
export function watchKey<T = Value>(this: Connected, key: string, { signal }: Abortable = {}): AsyncGenerator<KeyEvent<T>, void> {
  // A missing key must be refused: without the parameter, the gateway would send all keys.
  return subscribe(this.session, "/watch", { key: key ?? "", synced: true }, new KeyEvents(), signal);
}

function areEqual(data: Uint8Array, other?: Uint8Array): boolean {
  return data === other || (data.length === other?.length && data.every((byte, at) => byte === other[at]));
}

/** Yields a new map of all values under a prefix: once they are complete, and after each change. */
export async function* snapshots<T = Value>(
  this: Connected,
  prefix = "",
  options: Abortable = {},
): AsyncGenerator<Map<string, T>, void> {
  const state = new Map<string, Uint8Array>();
  let yielded: [string, Uint8Array][] | undefined;
  let isSynced = false;
  for await (const event of watch.call(this, prefix, options)) {
    if (event.kind === "put") state.set(event.key, event.entry.data);
    else if (event.kind === "delete") state.delete(event.key);
    else isSynced = event.kind === "synced";
    if (event.kind === "reset") state.clear();
    if (!isSynced || (yielded?.length === state.size && yielded.every(([key, data]) => areEqual(data, state.get(key))))) continue;
    yielded = [...state].sort(([a], [b]) => a < b ? -1 : 1);
    yield new Map(yielded.map(([key, data]) => [key, decode(data)]));
  }
}
