// JSON without the silent losses of the built-in functions: rounded integers, NaN as null, and a Map as {}.

/** A stored value, unless the application names its type. Like the result of `JSON.parse`, it is not checked. */
// deno-lint-ignore no-explicit-any
export type Value = any;
export type Document = { [name: string]: Value };

/** Only a text with 16 digits in a row can have an integer beyond 2^53. */
const LONG_NUMBER = /\d{16}/;
/** The members of a response that list documents with stored values. */
const LISTS = ["items", "records", "messages", "results", "reads"];

/** Omits undefined members, and throws for whatever else JSON cannot hold. */
export function stringify(given: Value): string {
  if (given instanceof Date && Number.isNaN(given.getTime())) throw new TypeError("JSON cannot hold an invalid Date");
  const value = typeof given?.toJSON === "function" && !ArrayBuffer.isView(given) ? given.toJSON() : given;
  if (typeof value === "bigint") return String(value);
  // The exponent keeps a large number from being read back as a bigint.
  if (Number.isInteger(value) && !Number.isSafeInteger(value)) return value.toExponential();
  if (value === null || Number.isFinite(value) || ["string", "boolean"].includes(typeof value)) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${Array.from(value, stringify).join(",")}]`;
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
  if (kind !== "Object") throw new TypeError(`JSON cannot hold ${kind === "Number" ? value : `a value of type ${kind}`}`);
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{${members.map(([name, member]) => `${JSON.stringify(name)}:${stringify(member)}`).join(",")}}`;
}

/** Like `JSON.parse`, but an integer beyond 2^53 becomes a bigint. */
export function parse(text: string): Value {
  const value = JSON.parse(text);
  return LONG_NUMBER.test(text) ? parseValid(text.trim()) : value;
}

function parseValid(text: string): Value {
  if (text[0] === "[") return split(text).map(parse);
  if (text[0] === "{") return Object.fromEntries(members(text).map(([name, source]) => [name, parse(source)]));
  return /^-?\d+$/.test(text) && !Number.isSafeInteger(Number(text)) ? BigInt(text) : JSON.parse(text);
}

/**
 * Parses a response, but leaves each stored `value` as its source text: the gateway embeds stored JSON verbatim, so only that
 * text restores the bytes exactly. Throws unless the text is a JSON object.
 */
export function parseResponse(text: string): Document {
  const document = JSON.parse(text);
  if (!text.trimStart().startsWith("{")) throw new SyntaxError("expected a JSON object");
  restoreSources(document, text);
  return document;
}

function restoreSources(document: Document, text: string): void {
  for (const [name, source] of members(text)) {
    if (name === "value") document.value = source;
    else if (LISTS.includes(name)) split(source).forEach((item, index) => restoreSources(document[name][index], item));
    else if (LONG_NUMBER.test(source)) document[name] = parse(source);
  }
}

function members(text: string): [string, string][] {
  const parts = split(text);
  return Array.from({ length: parts.length / 2 }, (_, index) => [JSON.parse(parts[2 * index]), parts[2 * index + 1]]);
}

/** Returns the source texts of a valid array's elements, or of a valid object's names and values in turn. */
function split(text: string): string[] {
  const parts = [];
  let [depth, start] = [0, 0];
  for (let at = 0; at < text.length; at += 1) {
    const mark = text[at];
    if (mark === '"') {
      for (at += 1; text[at] !== '"'; at += 1) if (text[at] === "\\") at += 1;
    } else if (mark === "[" || mark === "{") {
      if (++depth === 1) start = at + 1;
    } else if (mark === "]" || mark === "}" ? --depth === 0 : depth === 1 && (mark === "," || mark === ":")) {
      parts.push(text.slice(start, at));
      start = at + 1;
    }
  }
  return parts[0]?.trim() ? parts : [];
}
