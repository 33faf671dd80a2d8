// Stored values as text, and typed text as stored values. A value may be JSON, other text or binary, and have 1 MiB.

import { readable, unescaped } from "./json-text.js";
import { el } from "./dom.js";
import { number } from "./format.js";

export const SUMMARY_CHARACTERS_MAX = 100;
const FACT_CHARACTERS_MAX = 1_024;
const DETAIL_CHARACTERS_MAX = 10_000;

export const cut = (text, length) => text.length > length ? `${text.slice(0, length)}…` : text;

const bytesOf = (base64) => Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
const base64Of = (text) => btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(""));

/** Returns null unless the bytes are UTF-8 without control characters other than tabs and line ends. */
function decoded(base64) {
    try {
        const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytesOf(base64));
        return /[^\P{Cc}\t\r\n]/u.test(text) ? null : text;
    } catch {
        return null;
    }
}

/** A key's value as `{ format, text }`, in the first of the formats json, text and base64 in which a text field keeps all its bytes. */
export function editable({ source, value_base64 }) {
    const text = value_base64 === undefined ? source : decoded(value_base64);
    const hasMixedLineEnds = text?.includes("\r") && /\r(?!\n)|(?<!\r)\n/.test(text);
    if (text === null || hasMixedLineEnds) return { format: "base64", text: value_base64 ?? base64Of(text) };
    return { format: value_base64 === undefined ? "json" : "text", text };
}

export function checkJSON(text) {
    try {
        JSON.parse(text);
    } catch (error) {
        throw new Error(`The value is not JSON: ${error.message}. Choose the type Text to store it as it is.`);
    }
}

/** A JSON object with the bytes of a typed value, and further members. */
export function bodyWithValue(format, text, members = {}) {
    if (format === "json") checkJSON(text);
    // A record's `null` deletes its key, and spaces around JSON survive only in Base64.
    if (format === "json" && text === "null") return JSON.stringify({ ...members, value: null });
    return JSON.stringify({ ...members, value_base64: format === "base64" ? text.trim() : base64Of(text) });
}

/** The value with its stored spacing; null for a binary one. */
const textOf = ({ source, value_base64 }) => value_base64 === undefined ? readable(source ?? "") : decoded(value_base64);

/** A Celery task as `{ name, parameters, envelope }`, or null. Its SQS transport wraps the envelope in Base64. */
function taskOf({ value, source, value_base64 }) {
    try {
        const isWrapped = value_base64 !== undefined && value?.startsWith("eyJ");
        const envelope = isWrapped ? decoded(value) : source;
        const { headers: { task, argsrepr, kwargsrepr }, body } = isWrapped ? JSON.parse(envelope) : value;
        const parameters = [argsrepr, kwargsrepr].filter((text) => typeof text === "string" && !["()", "[]", "{}"].includes(text));
        return typeof task === "string" && typeof body === "string" ? { name: task, parameters, envelope: readable(envelope) } : null;
    } catch {
        return null;
    }
}

/** The name and value of each header. A name may have several values. */
const headersOf = ({ headers, headers_base64 }) =>
    Object.entries({ ...headers, ...headers_base64 })
        .flatMap(([name, values]) => [values].flat().map((value) => [name, value]));

/** The forms of a record's value, and its headers, in which a search compares a text. */
export function textsOf(record) {
    const task = taskOf(record);
    const stored = record.value_base64 === undefined && record.source?.includes("\\") ? [record.source, unescaped(record.source)] : [];
    const headers = headersOf(record).map(([name, value]) => `${name}: ${value}`);
    return [...task?.parameters ?? [], task?.envelope ?? textOf(record) ?? "", ...stored, ...headers];
}

export const keyOf = ({ key, key_base64 }) => key ?? (key_base64 ? `${key_base64} (base64)` : null);
export const hasValue = (item) => item.value !== undefined || item.value_base64 !== undefined;

/** The part of a text around the first occurrence of `wanted`, which is marked. */
function excerpt(text, wanted) {
    const at = wanted ? text.indexOf(wanted) : -1;
    if (at < 0) return el("code", {}, cut(text, SUMMARY_CHARACTERS_MAX));
    const start = Math.max(0, at - SUMMARY_CHARACTERS_MAX / 2);
    const rest = cut(text.slice(at + wanted.length), SUMMARY_CHARACTERS_MAX - (at - start));
    return el("code", {}, start > 0 ? "…" : null, text.slice(start, at), el("mark", {}, cut(wanted, SUMMARY_CHARACTERS_MAX)), rest);
}

const block = (text) => el("pre", { tabindex: "0" }, cut(text, DETAIL_CHARACTERS_MAX));
export const expandable = (summary, detail) => el("details", {}, el("summary", {}, summary), block(detail));

/** The beginning of a value, a task's name and arguments, or the part that has `wanted`. */
export function summary(record, wanted) {
    const task = taskOf(record);
    const texts = task ? [task.name, ...task.parameters] : [textOf(record) ?? `${number(atob(record.value_base64).length)} bytes`];
    const hasWanted = (text) => text.includes(wanted);
    if (wanted && !texts.some(hasWanted)) texts.push(...textsOf(record).filter(hasWanted).slice(0, 1));
    return el("span", { class: task ? "value task" : "value" }, ...texts.map((text) => excerpt(text, wanted)));
}

/** A whole value; of a task, first its name and arguments. */
export function valueBlock(record) {
    const task = taskOf(record);
    return block(task ? [task.name, ...task.parameters, "", task.envelope].join("\n") : textOf(record) ?? record.value_base64);
}

/** A record's key, `more` pairs of a name and a value, and its headers. */
export function facts(record, ...more) {
    const pairs = [["key", keyOf(record)], ...more, ...headersOf(record)].filter(([, value]) => value !== null);
    return el(
        "dl",
        { class: "facts" },
        ...pairs.map(([name, value]) => el("div", {}, el("dt", {}, name), el("dd", {}, cut(String(value), FACT_CHARACTERS_MAX)))),
    );
}

/** A record's value, which opens to show its key and headers too. */
export function content(record, wanted) {
    if (!hasValue(record)) return el("span", { class: "muted" }, "The record was removed.");
    return el("details", {}, el("summary", {}, summary(record, wanted)), facts(record), valueBlock(record));
}
