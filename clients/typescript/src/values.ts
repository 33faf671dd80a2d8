// Converts between the application's values and the members of the gateway's documents.

import { type Document, parse, type Value } from "./json.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The stored bytes of a key or record, and their meaning. */
export interface Stored<T = Value> {
  /** The decoded JSON, or `data` if that is not JSON. An integer beyond 2^53 is a bigint. */
  value: T;
  /** Read binary values from here, because some bytes happen to be JSON. */
  data: Uint8Array;
}

/** Escapes a name as one path segment. */
export function segment(name: string): string {
  if (typeof name !== "string") throw new TypeError(`a name must be a string, not ${typeof name}`);
  // `fetch` resolves these segments even if they are escaped, so the request would go to another route.
  if (/^\.{0,2}$/.test(name)) throw new RangeError(`the name "${name}" cannot be part of a URL`);
  return encodeURIComponent(name);
}

/** A string is iterable too, and would be taken for a list of its characters. */
export function listOf(names: Iterable<string>): string[] {
  if (typeof names === "string") throw new TypeError("expected a list, found one string");
  return [...names];
}

export function toBase64(data: Uint8Array | string): string {
  let text = "";
  for (const byte of typeof data === "string" ? encoder.encode(data) : data) text += String.fromCharCode(byte);
  return btoa(text);
}

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

export function textOrBytes(data: Uint8Array): string | Uint8Array {
  try {
    return decoder.decode(data);
  } catch {
    return data;
  }
}

/** Returns the member that stores bytes as they are, and any other value as JSON. */
export function valueMember(value: unknown, name = "value"): Document {
  if (value === undefined) throw new TypeError(`${name} is undefined: pass null for no value`);
  return value instanceof Uint8Array ? { [`${name}_base64`]: toBase64(value) } : { [name]: value };
}

export function decode(data: Uint8Array): Value {
  try {
    return parse(decoder.decode(data));
  } catch {
    return data;
  }
}

/** Reads the stored value of a document from `parseResponse`. */
export function storedOf(document: Document): Stored {
  if (!("value_base64" in document)) return { value: parse(document.value), data: encoder.encode(document.value) };
  const data = fromBase64(document.value_base64);
  return { value: decode(data), data };
}

export function optionalTime(text?: string | null): Date | null {
  return text ? new Date(text) : null;
}
