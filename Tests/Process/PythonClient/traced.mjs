// The twin of traced.py. It registers a minimal tracer and context manager where `@opentelemetry/api` would.

import { AsyncLocalStorage } from "node:async_hooks";
import { randomBytes } from "node:crypto";
import process from "node:process";
import * as stormo from "stormo";

const SPAN = Symbol.for("OpenTelemetry Context Key SPAN");
const [storage, spans] = [new AsyncLocalStorage(), []];
const contextOf = (span) => ({
  getValue: (key) => key === SPAN ? span : undefined,
  setValue: (_, other) => contextOf(other),
  deleteValue: () => contextOf(),
});
const context = { active: () => storage.getStore() ?? contextOf(), with: (active, action) => storage.run(active, action) };

function startSpan(name, { kind = 0 } = {}, active = context.active()) {
  const parent = active.getValue(SPAN)?.spanContext();
  const own = { traceId: parent?.traceId ?? randomBytes(16).toString("hex"), spanId: randomBytes(8).toString("hex"), traceFlags: 1 };
  const span = { name, kind, trace: own.traceId, id: own.spanId, parent: parent?.spanId ?? null, failed: false };
  return { spanContext: () => own, setAttribute() {}, setStatus: ({ code }) => span.failed = code === 2, end: () => spans.push(span) };
}
globalThis[Symbol.for("opentelemetry.js.api.1")] = { trace: { getTracer: () => ({ startSpan }) }, context };

const [url, queue] = process.argv.slice(2);
const client = new stormo.Client(url, { warn() {} });

async function within(name, action) {
  const span = startSpan(name);
  await context.with(contextOf(span), action);
  span.end();
}

async function handle(job) {
  await null;
  startSpan(`handle ${job.value}`).end();
  if (job.value === "fails") throw new TypeError("bad job");
}

await client.get(queue);
await Promise.all(Array.from({ length: 8 }, (_, n) => within(`shared${n}`, () => client.publish(queue, `shared${n}`))));
await within("fails", () => client.publish(queue, "fails"));
await within("delayed", () => client.publishLater(queue, "delayed", { delay: 0.01 }));
await within("committed", () => client.transact({ records: [{ topic: queue, value: "committed" }] }));
for (const name of ["keyed", "repeated"]) await within(name, () => client.publish(queue, "keyed", { idempotencyKey: queue }));
await within("worker", () => client.work(queue, handle, { limit: 15 }));
await client.close();
console.log(JSON.stringify(spans));
