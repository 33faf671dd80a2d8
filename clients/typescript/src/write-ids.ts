// Write ids, which let a write be retried safely although its first attempt stores no response
// (docs/internals/clients.md). A named id (`w2`) does the same for conditional writes, locks and delayed records.

import type { Document } from "./json.ts";

/** The seconds for which the cluster's time is relied on. */
const TIME_AGE_MAX = 300;
/** The seconds for which a subject gets no named id after one was of no use. */
const SKIP_SECONDS = 1;
/** Beyond this number of skipped subjects, all are forgotten. */
const SKIPPED_MAX = 1024;

/** These refusals are final for a first attempt with a named id, and the gateway stores them for its retry. */
export const FAILED_CONDITIONS = ["precondition_failed", "comparison_failed", "lock_held"];

export function isWriteId(key: unknown): key is string {
  return typeof key === "string" && /^w[12]\.[\da-fA-F]{16}\.\d+\.[\da-f]{32}(\.\d+){0,2}$/.test(key);
}

export function isNamedId(key: unknown): key is string {
  return isWriteId(key) && key.startsWith("w2.");
}

/** Whether the gateway cannot take the write id, whose time is too far from the cluster's. */
export function refusesParameter({ errors }: Document, name: string): boolean {
  return Array.isArray(errors) && errors.some((error) => error?.field === name);
}

export class WriteIds {
  #time = "";
  #arrivedAt = -Infinity;
  /** When each subject, such as a busy lock, gets named ids again. */
  readonly #skippedUntil = new Map<string | undefined, number>();

  observe(time: string | null | undefined, now: number): void {
    if (!time) return;
    this.#time = time;
    this.#arrivedAt = now;
  }

  forgetTime(): void {
    this.#arrivedAt = -Infinity;
  }

  skip(subject: string, now: number): void {
    if (this.#skippedUntil.size >= SKIPPED_MAX) this.#skippedUntil.clear();
    this.#skippedUntil.set(subject, now + SKIP_SECONDS);
  }

  canName(now: number, subject?: string): boolean {
    return !this.isOutdated(now) && now >= (this.#skippedUntil.get(subject) ?? now);
  }

  isOutdated(now: number): boolean {
    return now - this.#arrivedAt > TIME_AGE_MAX;
  }

  make(now: number, isNamed = false): string | undefined {
    if (this.isOutdated(now) || !/^[\da-f]{16}$/i.test(this.#time)) return undefined;
    const age = Math.floor((now - this.#arrivedAt) * 1000);
    return `${isNamed ? "w2" : "w1"}.${this.#time}.${age}.${crypto.randomUUID().replaceAll("-", "")}`;
  }
}
