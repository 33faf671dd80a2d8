// JSON without the silent losses of the built-in functions: rounded integers, NaN as null, and a Map as {}.

/** A stored value, unless the application names its type. Like the result of `JSON.parse`, it is not checked. */
// deno-lint-ignore no-explicit-any
export type Value = any;
export type Document = { [name: string]: Value };

/** Only a text with a number of 16 digits can have an integer beyond 2^53. */
const LONG_NUMBER = /(?:^|[:,[\s])-?\d{16}/;
/** Within a string every quote has a backslash before it, so this matches only a member's name. */
const VALUE_NAME = /[^\\]"value"\s*:/g;
/** The members of a response that list documents with stored values. */
const LISTS = ["items", "records", "messages", "results", "reads"];

/** Omits undefined members, and throws for whatever else JSON cannot hold. */
export function stringify(given: Value): string {
  if (typeof given === "string" || Number.isSafeInteger(given)) return JSON.stringify(given);
  if (given instanceof Date && Number.isNaN(given.getTime())) throw new TypeError("JSON cannot hold an invalid Date");
  const value = typeof given?.toJSON === "function" && !ArrayBuffer.isView(given) ? given.toJSON() : given;
  if (typeof value === "bigint") return String(value);
  // The exponent keeps a large number from being read back as a bigint.
  if (Number.isInteger(value) && !Number.isSafeInteger(value)) return value.toExponential();
  if (value === null || Number.isFinite(value) || ["string", "boolean"].includes(typeof value)) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${Array.from(value, stringify).join(",")}]`;
  const tag = Object.prototype.toString.call(value);
  if (tag !== "[object Object]") {
    const kind = tag.slice("[object ".length, -1);
    throw new TypeError(`JSON cannot hold ${kind === "Number" ? value : `a value of type ${kind}`}`);
  }
  let text = "";
  for (const name of Object.keys(value)) {
    const member = value[name];
    if (member !== undefined) text += `${text && ","}${JSON.stringify(name)}:${stringify(member)}`;
  }
  return `{${text}}`;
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
  if (!text.trimStart().startsWith("{")) throw new SyntaxError("expected a JSON object");
  // Each outermost member named `value` is cut out, and its index in `sources` takes its place.
  const sources: string[] = [];
  let skeleton = "";
  let end = VALUE_NAME.lastIndex = 0;
  while (VALUE_NAME.test(text)) {
    const start = VALUE_NAME.lastIndex;
    skeleton += text.slice(end, start) + sources.length;
    VALUE_NAME.lastIndex = end = endOfValue(text, start);
    sources.push(text.slice(start, end));
  }
  const document = parse(skeleton + text.slice(end));
  if (sources.length === 0) return document;
  const holders = valueHolders(document);
  for (const holder of holders) holder.value = sources[holder.value];
  if (holders.length < sources.length) restoreOtherValues(document, sources);
  return document;
}

/** Turns the source texts of a parsed response into values, for a document that the application reads itself. */
export function withDecodedValues(problem: Document): Document {
  for (const holder of valueHolders(problem)) holder.value = parse(holder.value);
  return problem;
}

function valueHolders(document: Document): Document[] {
  const holders = "value" in document ? [document] : [];
  for (const name of LISTS) {
    if (!Array.isArray(document[name])) continue;
    for (const item of document[name]) if (item?.value !== undefined) holders.push(item);
  }
  return holders;
}

/** Restores the members that are named `value` and are no stored value, such as a record's header. */
function restoreOtherValues(part: Value, sources: string[]): void {
  if (typeof part !== "object" || part === null) return;
  for (const member of Object.values(part)) restoreOtherValues(member, sources);
  if (typeof part.value === "number") part.value = parse(sources[part.value]);
}

/** Returns the index of the comma, colon or closing bracket after the value at `start`. */
function endOfValue(text: string, start: number): number {
  for (let at = start, depth = 0; at < text.length; at += 1) {
    const mark = text[at];
    if (mark === '"') at = endOfString(text, at);
    else if (mark === "[" || mark === "{") depth += 1;
    else if (mark === "]" || mark === "}" ? depth-- === 0 : depth === 0 && (mark === "," || mark === ":")) return at;
  }
  return text.length;
}

function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - backslashes - 1] === "\\") backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}

function members(text: string): [string, string][] {
  const parts = split(text);
  return Array.from({ length: parts.length / 2 }, (_, index) => [JSON.parse(parts[2 * index]), parts[2 * index + 1]]);
}

/** Returns the source texts of a valid array's elements, or of a valid object's names and values in turn. */
function split(text: string): string[] {
  const parts = [];
  for (let start = 1, end; start < text.length; start = end + 1) {
    end = endOfValue(text, start);
    parts.push(text.slice(start, end));
  }
  return parts[0]?.trim() ? parts : [];
}
