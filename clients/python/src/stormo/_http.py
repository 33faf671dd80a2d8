"""The parts of the shells that are the same with and without asyncio."""

import inspect
import os
import ssl
import time
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, TypeAlias, TypeVar

import httpx

from ._effects import Disconnected, Effect, Emit, Response, Send
from ._errors import ClientClosed

Method = TypeVar("Method", bound=Callable[..., Any])
Authority: TypeAlias = str | os.PathLike[str] | ssl.SSLContext | None
AnyPlan: TypeAlias = Generator[Effect | Emit[Any], Any, Any]

_NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout)


@dataclass(frozen=True)
class Done:
    result: Any


def now() -> float:
    """Returns monotonic seconds. Where the system can, they include suspension, during which leases run out too."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()


def tls_context(ca: Authority) -> ssl.SSLContext:
    try:
        return ca if isinstance(ca, ssl.SSLContext) else ssl.create_default_context(cafile=ca)
    except OSError as error:
        raise ValueError(f"cannot read the certificate authority {ca}: {error}") from error


def client_options(context: ssl.SSLContext, make_transport: Callable[[ssl.SSLContext], object]) -> dict[str, Any]:
    """Returns httpx's options. They ignore proxy variables and .netrc, so that a token goes only to the gateways."""
    return {"transport": make_transport(context), "trust_env": False}


def step(plan: AnyPlan, result: object, error: BaseException | None) -> Effect | Emit[Any] | Done:
    """Resumes a plan with the result or the error of its last effect."""
    try:
        return plan.send(result) if error is None else plan.throw(error)
    except StopIteration as end:
        return Done(end.value)


def request_of(send: Send) -> httpx.Request:
    timeout = httpx.Timeout(send.read_timeout, connect=send.connect_timeout)
    return httpx.Request(
        send.method, send.url, headers=send.headers, content=send.body, extensions={"timeout": timeout.as_dict()}
    )


def opens_stream(send: Send, response: httpx.Response) -> bool:
    is_events: bool = response.headers.get("Content-Type", "").startswith("text/event-stream")
    return send.streams and response.status_code == 200 and is_events


def response_of(response: httpx.Response, body: bytes = b"", stream: object = None) -> Response:
    return Response(response.status_code, response.headers.get("Retry-After"), body, stream)


def closed() -> ClientClosed:
    return ClientClosed("the client is closed")


@contextmanager
def network_errors() -> Iterator[None]:
    """Translates httpx's errors for the core."""
    try:
        yield
    except httpx.RequestError as error:
        cause: BaseException | None = error
        while cause is not None and not isinstance(cause, ssl.SSLCertVerificationError):
            cause = cause.__cause__ or cause.__context__
        message = f"{type(error).__name__} {error}".strip()
        if cause is not None:
            message += ": pass the cluster's ca.crt as ca=, and use a host name of the gateway's certificate"
        raise Disconnected(message, was_sent=not isinstance(error, _NOT_SENT), is_untrusted=cause is not None) from error


def describe_like(method: Method, operation: Callable[..., Any]) -> Method:
    """Gives a client's method the name, documentation and parameters of an operation, for `help()`."""
    first, *others = inspect.signature(operation).parameters.values()
    method.__name__ = method.__qualname__ = operation.__name__
    method.__doc__ = operation.__doc__
    vars(method)["__signature__"] = inspect.Signature([first.replace(name="self", annotation=first.empty), *others])
    return method
