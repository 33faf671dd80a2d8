"""The program of test_tracing.py, with the real SDK: `traced.py threads|asyncio URL QUEUE`. traced.mjs is its twin."""

import asyncio
import json
import sys

import kit
import stormo
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

shell, url, queue = sys.argv[1:]
exporter, provider = InMemorySpanExporter(), TracerProvider()
provider.add_span_processor(SimpleSpanProcessor(exporter))
trace.set_tracer_provider(provider)
tracer = provider.get_tracer("test")
client = (stormo.Client if shell == "threads" else stormo.AsyncClient)(url, token=kit.TOKEN)


async def perform(method, *args, **options):
    function = getattr(client, method)
    return await (asyncio.to_thread(function, *args, **options) if shell == "threads" else function(*args, **options))


async def within(name, method, *args, **options):
    with tracer.start_as_current_span(name):
        await perform(method, *args, **options)


def handle(job):
    tracer.start_span(f"handle {job.value}").end()
    if job.value == "fails":
        raise TypeError("bad job")


async def handle_later(job):
    await asyncio.sleep(0)
    handle(job)


async def main():
    await perform("get", queue)
    await asyncio.gather(*(within(f"shared{n}", "publish", queue, f"shared{n}") for n in range(8)))
    await within("fails", "publish", queue, "fails")
    await within("delayed", "publish_later", queue, "delayed", delay=0.01)
    await within("committed", "transact", records=[stormo.Publish(queue, "committed")])
    for name in ("keyed", "repeated"):
        await within(name, "publish", queue, "keyed", idempotency_key=queue)
    await within("worker", "work", queue, handle if shell == "threads" else handle_later, limit=15)
    await perform("close")


asyncio.run(main())
spans = [
    {"name": span.name, "trace": f"{span.context.trace_id:032x}", "id": span.context.span_id, "failed": not span.status.is_ok}
    | {"parent": span.parent and span.parent.span_id, "kind": span.kind.value}
    for span in exporter.get_finished_spans()
]
print(json.dumps(spans))
