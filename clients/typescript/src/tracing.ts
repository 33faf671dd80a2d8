// Spans for OpenTelemetry. The package imports nothing: a program that traces has registered its SDK under a global symbol.

import type { Job } from "./jobs.ts";
import type { Value } from "./json.ts";
import type { Connected } from "./session.ts";

/** Every copy of version 1 of `@opentelemetry/api` in a process shares these symbols. */
const API = Symbol.for("opentelemetry.js.api.1");
const SPAN = Symbol.for("OpenTelemetry Context Key SPAN");
const [CLIENT, PRODUCER, CONSUMER] = [2, 3, 4];
const ERROR = 2;
const TRACEPARENT = /^00-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})$/;

/** Returns none unless the program has registered a tracer provider and a context manager. */
function activeApi(): Value {
  const api = (globalThis as Value)[API];
  return api?.trace && api.context ? api : undefined;
}

function messaging(name: string, type: string, destination: unknown): object {
  return {
    "messaging.system": "stormo",
    "messaging.operation.name": name,
    "messaging.operation.type": type,
    "messaging.destination.name": destination,
  };
}

function inSpan(client: Connected, span: Value): Connected {
  const { traceId, spanId, traceFlags } = span?.spanContext() ?? {};
  const traceparent = `00-${traceId}-${spanId}-0${traceFlags & 1}`;
  return TRACEPARENT.test(traceparent) ? { session: client.session.traced(traceparent) } : client;
}

async function endAfter<R>(span: Value, action: () => R): Promise<Awaited<R>> {
  try {
    return await action();
  } catch (error) {
    span.setAttribute("error.type", (error as Error)?.name ?? typeof error);
    span.setStatus({ code: ERROR, message: (error as Value)?.code });
    throw error;
  } finally {
    span.end();
  }
}

/** Runs an operation in a span. Keys and values stay out of it, because they may be personal data. */
export function traceCall<A extends unknown[], R>(
  client: Connected,
  name: string,
  operation: (this: Connected, ...args: A) => Promise<R>,
  args: A,
): Promise<R> {
  const api = activeApi();
  if (!api) return operation.apply(client, args);
  const [title, options] = name.startsWith("publish")
    ? [`${name} ${args[0]}`, { kind: PRODUCER, attributes: messaging(name, "send", args[0]) }]
    : [`stormo ${name}`, { kind: CLIENT, attributes: { "db.system.name": "stormo", "db.operation.name": name } }];
  const span = api.trace.getTracer("stormo").startSpan(title, options, api.context.active());
  return endAfter(span, () => operation.apply(inSpan(client, span), args));
}

/** For streams, locks and lists, which get no span of their own because the application decides when they end. */
export function inCurrentSpan(client: Connected): Connected {
  const api = activeApi();
  return api ? inSpan(client, api.context.active().getValue(SPAN)) : client;
}

/** Calls the handler in a span that continues the record's trace, or else begins one. */
export function traceJob(handler: (job: Job) => unknown, job: Job): unknown {
  const api = activeApi();
  if (!api) return handler(job);
  const [, traceId, spanId, flags] = TRACEPARENT.exec(String(job.headers.traceparent)) ?? [];
  const publishing = { spanContext: () => ({ traceId, spanId, traceFlags: parseInt(flags, 16), isRemote: true }) };
  const parent = traceId ? api.context.active().setValue(SPAN, publishing) : api.context.active().deleteValue(SPAN);
  const attributes = {
    ...messaging("process", "process", job.queue),
    "messaging.message.id": job.id,
    "stormo.attempt": job.attempt,
  };
  const span = api.trace.getTracer("stormo").startSpan(`process ${job.queue}`, { kind: CONSUMER, attributes }, parent);
  return endAfter(span, () => api.context.with(parent.setValue(SPAN, span), () => handler(job)));
}
