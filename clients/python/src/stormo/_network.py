"""What the connections of both shells share: limits, errors, and name lookups that obey the connect timeout.

`getaddrinfo` cannot be interrupted, and in asyncio's default executor the lookups of one silent name would soon occupy every
thread. Here each name has at most one lookup, in a daemon thread of its own.
"""

import asyncio
import concurrent.futures
import ipaddress
import math
import select
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Generic, Protocol, TypeVar

from ._effects import Disconnected, Send
from ._framing import Endpoint
from ._interruptions import SuppressOwn, reraise_interruption
from ._trust import Trust

# The connections to one gateway for ordinary calls. Further calls wait for one, in order and until their deadline.
CONNECTIONS_MAX = 256
# The connections for the requests that must not wait behind a burst of calls; see `Send.has_priority`.
PRIORITY_CONNECTIONS_MAX = 1024
# The connections that one pool opens at once. A request that has waited for its turn takes an idle connection if it can.
OPENINGS_MAX = 8
CHUNK_BYTES = 64 << 10
# Gateways close idle connections after 60 s.
IDLE_MAX = 30.0
# A connection that was active this many seconds ago is reused without asking the system whether it is still open.
_UNCHECKED_AGE_MAX = 0.001
_STEP_MIN = 0.05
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
            self.addresses.set_exception(ConnectionError(f"cannot resolve {host}: {error}"))
        else:
            self.usable_until = time.monotonic() + _LATE_RESULT_AGE_MAX
            self.addresses.set_result(addresses)


class Resolver:
    """The lookups whose result no connection has used yet."""

    def __init__(self) -> None:
        self._lookups: dict[str, _Lookup] = {}
        self._mutex = threading.Lock()

    @contextmanager
    def lookup(self, host: str) -> Iterator[concurrent.futures.Future[list[str]]]:
        """Starts or joins the lookup of `host`. The block waits for its result, and a timeout there becomes an OSError."""
        if _is_address(host):
            known: concurrent.futures.Future[list[str]] = concurrent.futures.Future()
            known.set_result([host])
            yield known
            return
        with self._mutex:
            lookup = self._lookups.get(host)
            if lookup is None or time.monotonic() > lookup.usable_until:
                lookup = self._lookups[host] = _Lookup(host)
        try:
            yield lookup.addresses
        except (concurrent.futures.TimeoutError, asyncio.TimeoutError) as error:
            reraise_interruption(error)
            raise ConnectionError(f"the name {host} was not resolved in time") from error
        lookup.usable_until = -math.inf


def _is_address(host: str) -> bool:
    with SuppressOwn(ValueError):
        ipaddress.ip_address(host)
        return True
    return False


def shares(addresses: list[str], deadline: float) -> Iterator[tuple[str, float]]:
    """Yields each address with an equal share of the remaining time, so that a silent one does not hide the others."""
    for index, address in enumerate(addresses):
        if (remaining := deadline - time.monotonic()) > 0:
            yield address, remaining / (len(addresses) - index)


def shortened(seconds: float, deadline: float) -> float:
    """Returns the time for one step of an exchange."""
    return min(seconds, max(_STEP_MIN, deadline - time.monotonic()))


def response_deadline(send: Send, deadline: float) -> float:
    """A request that got its connection late still gets a moment. Only silence ends a stream."""
    return math.inf if send.streams else max(deadline, time.monotonic() + _STEP_MIN)


def is_alive(descriptor: int, active_at: float) -> bool:
    """An idle connection that is readable has been closed. A write that is sent on it would have an unknown outcome."""
    age = time.monotonic() - active_at
    if age < _UNCHECKED_AGE_MAX:
        return True
    if age > IDLE_MAX:
        return False
    if not hasattr(select, "poll"):
        return not select.select([descriptor], [], [], 0)[0]
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    return not poll.poll(0)


def disconnection(error: OSError, *, was_sent: bool) -> Disconnected:
    reason = "timed out" if isinstance(error, TimeoutError) else str(error) or type(error).__name__
    message = f"{'no response' if was_sent else 'cannot connect'}: {reason}"
    if is_untrusted := isinstance(error, ssl.SSLCertVerificationError):
        message += ": pass the cluster's ca.crt as ca=, and use a host name of the gateway's certificate"
    return Disconnected(message, was_sent=was_sent, is_untrusted=is_untrusted)


def all_busy() -> Disconnected:
    return Disconnected("all of this client's connections stayed busy", was_sent=False, is_untrusted=False)


class Peer:
    """What a pool needs to connect to its gateway, and the last failure to do so."""

    def __init__(self, gateway: str, trust: Trust, resolver: Resolver, close_idle: Callable[[float], None]) -> None:
        self.endpoint = Endpoint(gateway)
        self.resolver = resolver
        # Closes the gateway's connections, in both pools, that have been idle since before a time. When one connection fails,
        # they have probably failed too, and each would cost a retry.
        self.close_idle = close_idle
        self._trust = trust
        self._failure: tuple[float, str, bool] = (-math.inf, "", False)

    @contextmanager
    def connecting(self, waiting_since: float) -> Iterator[ssl.SSLContext | None]:
        """The block opens a connection. It does not run if another opening has failed while this one waited for its turn."""
        failed_at, message, is_untrusted = self._failure
        if failed_at > waiting_since:
            raise Disconnected(message, was_sent=False, is_untrusted=is_untrusted)
        tls = self._trust.context() if self.endpoint.uses_tls else None
        try:
            yield tls
        except OSError as error:
            reraise_interruption(error)
            failure = disconnection(error, was_sent=False)
            if tls and failure.is_untrusted and self._trust.reload(tls):
                failure.is_untrusted = False
            self._failure = (time.monotonic(), str(failure), failure.is_untrusted)
            raise failure from error


class _Closable(Protocol):
    def close(self) -> None: ...

    def close_idle(self, used_before: float) -> None: ...


Pool = TypeVar("Pool", bound=_Closable)


class Pools(Generic[Pool]):
    """Two pools for each gateway, so that neither a gateway that hangs nor a burst of calls takes all connections."""

    def __init__(self, create: Callable[[Peer, int], Pool], trust: Trust) -> None:
        self._create = create
        self._trust = trust
        self._resolver = Resolver()
        self._pools: dict[tuple[str, bool], Pool] = {}
        self.is_closed = False

    def serving(self, send: Send) -> Pool:
        name = (send.gateway, send.has_priority)
        if pool := self._pools.get(name):
            return pool
        peer = Peer(send.gateway, self._trust, self._resolver, partial(self.close_idle, gateway=send.gateway))
        return self._pools.setdefault(
            name, self._create(peer, PRIORITY_CONNECTIONS_MAX if send.has_priority else CONNECTIONS_MAX)
        )

    def close_idle(self, used_before: float = math.inf, gateway: str | None = None) -> None:
        for (url, _), pool in self._pools.copy().items():
            if gateway in (None, url):
                pool.close_idle(used_before)

    def close(self) -> None:
        self.is_closed = True
        for pool in self._pools.copy().values():
            pool.close()
