"""Spans for OpenTelemetry. The package never imports that library: a program that traces has done so."""

import inspect
import re
import sys
from collections.abc import Awaitable, Callable, Mapping
from functools import lru_cache
from typing import Any, TypeVar

from ._documents import exact
from ._effects import Plan
from ._jobs import Job
from ._session import Session

T = TypeVar("T")

_MODULE = "opentelemetry.trace"
_TRACEPARENT = re.compile(r"00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})")


class Tracer:
    def __init__(self, api: Any, provider: Any) -> None:
        self._api = api
        self._tracer = provider.get_tracer("stormo")

    def join_current_span(self, session: Session) -> Session:
        return _in_span(session, self._api.get_current_span())

    def trace_call(
        self, session: Session, operation: Callable[..., Plan[T]], args: tuple[Any, ...], kwargs: Mapping[str, Any]
    ) -> Plan[T]:
        """Runs an operation in a span. Keys and values stay out of it, because they may be personal data."""
        name, kinds = operation.__name__, self._api.SpanKind
        if name.startswith("publish"):
            topic = str(exact(args[0] if args else kwargs.get("topic")))
            span = self._tracer.start_span(f"{name} {topic}", kind=kinds.PRODUCER, attributes=_messaging(name, "send", topic))
        else:
            attributes = {"db.system.name": "stormo", "db.operation.name": name}
            span = self._tracer.start_span(f"stormo {name}", kind=kinds.CLIENT, attributes=attributes)
        try:
            return (yield from operation(_in_span(session, span), *args, **kwargs))
        except Exception as error:
            span.set_attribute("error.type", type(error).__name__)
            span.set_status(self._api.Status(self._api.StatusCode.ERROR, getattr(error, "code", None)))
            raise
        finally:
            span.end()

    def trace_job(self, handler: Callable[[Job], object], job: Job) -> object:
        """Calls the handler in a span that continues the record's trace, or else begins one."""
        attributes = _messaging("process", "process", job.queue) | {"messaging.message.id": job.id, "stormo.attempt": job.attempt}
        parent = self._api.set_span_in_context(self._publishing_span(job))
        span = self._tracer.start_span(f"process {job.queue}", parent, self._api.SpanKind.CONSUMER, attributes)
        result = None
        try:
            with self._api.use_span(span):
                result = handler(job)
        finally:
            if not inspect.isawaitable(result):
                span.end()
        return self._await_in_span(result, span) if inspect.isawaitable(result) else result

    async def _await_in_span(self, result: Awaitable[object], span: Any) -> object:
        with self._api.use_span(span, end_on_exit=True):
            return await result

    def _publishing_span(self, job: Job) -> Any:
        header = job.headers.get("traceparent")
        if not (isinstance(header, str) and (parts := _TRACEPARENT.fullmatch(header))):
            return self._api.INVALID_SPAN
        trace, span, flags = (int(part, 16) for part in parts.groups())
        return self._api.NonRecordingSpan(self._api.SpanContext(trace, span, True, self._api.TraceFlags(flags)))


def _messaging(name: str, kind: str, destination: str) -> dict[str, object]:
    return {
        "messaging.system": "stormo",
        "messaging.operation.name": name,
        "messaging.operation.type": kind,
        "messaging.destination.name": destination,
    }


def _in_span(session: Session, span: Any) -> Session:
    context = span.get_span_context()
    if not context.is_valid:
        return session
    return session.traced(f"00-{context.trace_id:032x}-{context.span_id:016x}-{context.trace_flags & 1:02x}")


@lru_cache(maxsize=1)
def _tracer_of(api: Any, provider: Any) -> Tracer | None:
    return None if isinstance(provider, api.ProxyTracerProvider | api.NoOpTracerProvider) else Tracer(api, provider)


def active_tracer() -> Tracer | None:
    """Returns None unless the program has set a tracer provider."""
    api = sys.modules.get(_MODULE)
    # Another thread may still be importing the module.
    if api is None or not hasattr(api, "__all__"):
        return None
    return _tracer_of(api, api.get_tracer_provider())


def in_current_span(session: Session) -> Session:
    """For streams, locks and lists, which get no span of their own because the application decides when they end."""
    tracer = active_tracer()
    return tracer.join_current_span(session) if tracer else session
