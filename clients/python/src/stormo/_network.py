"""httpx's transports, with name lookups that obey the connect timeout.

`getaddrinfo` cannot be interrupted. httpx calls it on the caller's thread, or in asyncio's default executor, where the lookups
of one silent name soon occupy every thread. Here each name has at most one lookup, in a daemon thread of its own.
"""

import asyncio
import concurrent.futures
import ipaddress
import math
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

import httpcore
import httpx

# Every open stream and every waiting request holds a connection. httpcore compares all connections, not only the idle ones,
# with its keep-alive limit, so a lower one would end all reuse. Gateways close idle connections after 60 s.
_CONNECTIONS_MAX = 1024
_LIMITS: dict[str, Any] = {
    "max_connections": _CONNECTIONS_MAX,
    "max_keepalive_connections": _CONNECTIONS_MAX,
    "keepalive_expiry": 30,
}
# For this many seconds, a result that came too late for one attempt serves the next, so that a slow resolver still works.
_LATE_RESULT_AGE_MAX = 30.0


class _Lookup:
    """One call of `getaddrinfo`."""

    def __init__(self, host: str) -> None:
        self.addresses: concurrent.futures.Future[list[str]] = concurrent.futures.Future()
        # A running future cannot be cancelled by one of its waiters.
        self.addresses.set_running_or_notify_cancel()
        self.usable_until = math.inf
        threading.Thread(target=self._run, args=(host,), name="stormo-lookup", daemon=True).start()

    def _run(self, host: str) -> None:
        try:
            found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
            # Unlike the tuple's first member, this text includes the scope of a link-local address.
            addresses = [socket.getnameinfo(entry[4], socket.NI_NUMERICHOST | socket.NI_NUMERICSERV)[0] for entry in found]
        except (OSError, UnicodeError) as error:
            self.usable_until = -math.inf
            self.addresses.set_exception(httpcore.ConnectError(f"cannot resolve {host}: {error}"))
        else:
            self.usable_until = time.monotonic() + _LATE_RESULT_AGE_MAX
            self.addresses.set_result(addresses)


class _Resolver:
    """The lookups whose result no connection has used yet."""

    def __init__(self) -> None:
        self._lookups: dict[str, _Lookup] = {}
        self._mutex = threading.Lock()

    @contextmanager
    def lookup(self, host: str) -> Iterator[concurrent.futures.Future[list[str]]]:
        """Starts or joins the lookup of `host`. The block waits for its result, and a timeout there becomes httpcore's."""
        with self._mutex:
            lookup = self._lookups.get(host)
            if lookup is None or time.monotonic() > lookup.usable_until:
                lookup = self._lookups[host] = _Lookup(host)
        try:
            yield lookup.addresses
        except (concurrent.futures.TimeoutError, asyncio.TimeoutError) as error:
            raise httpcore.ConnectTimeout(f"the name {host} was not resolved in time") from error
        lookup.usable_until = -math.inf


def _is_address(host: str) -> bool:
    with suppress(ValueError):
        ipaddress.ip_address(host)
        return True
    return False


def _attempts(addresses: list[str], timeout: float | None, began_at: float) -> Iterator[tuple[str, float | None]]:
    """Yields each address with an equal share of the remaining time, so that a silent one does not hide the others."""
    for index, address in enumerate(addresses):
        if timeout is None:
            yield address, None
        elif (remaining := began_at + timeout - time.monotonic()) > 0:
            yield address, remaining / (len(addresses) - index)


class _Backend(httpcore.SyncBackend):
    def __init__(self) -> None:
        self._resolver = _Resolver()

    def connect_tcp(
        self, host: str, port: int, timeout: float | None = None, local_address: str | None = None, socket_options: Any = None
    ) -> httpcore.NetworkStream:
        began_at, addresses = time.monotonic(), [host]
        if not _is_address(host):
            with self._resolver.lookup(host) as result:
                addresses = result.result(timeout)
        failure: Exception = httpcore.ConnectTimeout(f"no time was left to connect to {host}")
        for address, share in _attempts(addresses, timeout, began_at):
            try:
                return super().connect_tcp(address, port, share, local_address, socket_options)
            except (httpcore.ConnectError, httpcore.ConnectTimeout) as error:
                failure = error
        raise failure


class _AsyncBackend(httpcore.AnyIOBackend):
    def __init__(self) -> None:
        self._resolver = _Resolver()

    async def connect_tcp(
        self, host: str, port: int, timeout: float | None = None, local_address: str | None = None, socket_options: Any = None
    ) -> httpcore.AsyncNetworkStream:
        began_at, addresses = time.monotonic(), [host]
        if not _is_address(host):
            with self._resolver.lookup(host) as result:
                addresses = await asyncio.wait_for(asyncio.wrap_future(result), timeout)
        failure: Exception = httpcore.ConnectTimeout(f"no time was left to connect to {host}")
        for address, share in _attempts(addresses, timeout, began_at):
            try:
                return await super().connect_tcp(address, port, share, local_address, socket_options)
            except (httpcore.ConnectError, httpcore.ConnectTimeout) as error:
                failure = error
        raise failure


class Transport(httpx.HTTPTransport):
    def __init__(self, context: ssl.SSLContext) -> None:
        super().__init__(verify=context)
        # httpx has no parameter for the pool's backend.
        self._pool = httpcore.ConnectionPool(ssl_context=context, network_backend=_Backend(), **_LIMITS)


class AsyncTransport(httpx.AsyncHTTPTransport):
    def __init__(self, context: ssl.SSLContext) -> None:
        super().__init__(verify=context)
        self._pool = httpcore.AsyncConnectionPool(ssl_context=context, network_backend=_AsyncBackend(), **_LIMITS)
