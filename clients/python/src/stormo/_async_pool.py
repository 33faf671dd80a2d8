"""Connections to one gateway on asyncio's transports."""

import asyncio
import math
import socket
import time
from collections import OrderedDict
from collections.abc import Callable
from contextlib import suppress
from typing import cast

from . import _network
from ._effects import Response, Send
from ._errors import ClientClosed
from ._framing import ResponseReader
from ._interruptions import reraise_interruption


def wake(waiter: "asyncio.Future[None] | None") -> None:
    if waiter is not None and not waiter.done():
        waiter.set_result(None)


class Connection(asyncio.BufferedProtocol):
    _transport: asyncio.Transport
    _descriptor: int

    def __init__(self, buffer: memoryview, on_lost: Callable[["Connection"], object]) -> None:
        self._loop = asyncio.get_running_loop()
        self._buffer = buffer
        self._on_lost = on_lost
        self._reader = ResponseReader()
        self._waiter: asyncio.Future[None] | None = None
        self._failure: OSError | None = None
        self._is_lost = False
        self._timeout = 0.0
        self._deadline = math.inf
        self.active_at = 0.0
        self._unsent = 0
        # One timer serves many requests: it is moved only when it fires, or when it would fire too late.
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due = 0.0

    async def exchange(self, request: bytes, silence: float, deadline: float, may_stream: bool) -> Response:
        if self._failure:
            raise self._failure
        reader, self._timeout, self._deadline = self._reader, silence, deadline
        reader.expect(may_stream)
        self._transport.write(request)
        self._unsent = self._transport.get_write_buffer_size()
        while not (reader.is_complete or reader.is_stream):
            await self._arrival()
        return reader.response(self)

    async def read(self) -> bytes:
        if self._loop is not asyncio.get_running_loop():
            raise ClientClosed("this stream belongs to another event loop")
        try:
            while not (body := self._reader.take_body()) and not self._reader.is_complete:
                arrival = self._arrival()
                self._transport.resume_reading()
                await arrival
        except OSError as error:
            reraise_interruption(error)
            raise _network.disconnection(error, was_sent=True) from error
        return body

    def is_reusable(self) -> bool:
        if self._failure or not self._reader.is_reusable or (self._unsent and self._transport.get_write_buffer_size()):
            return False
        return not self._transport.is_closing() and _network.is_alive(self._descriptor, self.active_at)

    def close(self, failure: OSError | None = None) -> None:
        if self._failure:
            return
        self._failure = failure or ConnectionError("the connection was closed")
        if self._timer:
            self._timer.cancel()
        # The event loop may have ended before its client is closed.
        with suppress(RuntimeError):
            wake(self._waiter)
            if not self._is_lost:
                self._transport.abort()

    def _arrival(self) -> "asyncio.Future[None]":
        if self._failure:
            raise self._failure
        self.active_at = time.monotonic()
        due = min(self.active_at + self._timeout, self._deadline)
        if self._timer is None or due < self._timer_due:
            self._set_timer(due)
        self._waiter = self._loop.create_future()
        return self._waiter

    def _set_timer(self, due: float) -> None:
        if self._timer:
            self._timer.cancel()
        self._timer, self._timer_due = self._loop.call_later(due - time.monotonic(), self._close_if_overdue), due

    def _close_if_overdue(self) -> None:
        self._timer = None
        is_awaited = self._waiter is not None and not self._waiter.done()
        if self._reader.is_stream and not is_awaited:
            return
        if self._unsent and (unsent := self._transport.get_write_buffer_size()) < self._unsent:
            self._unsent, self.active_at = unsent, time.monotonic()
        due = min(self.active_at + self._timeout, self._deadline) if is_awaited else self.active_at + _network.IDLE_MAX
        if due > time.monotonic():
            self._set_timer(due)
        else:
            self.close(TimeoutError())

    # The transport calls the following methods.

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._descriptor = transport.get_extra_info("socket").fileno()

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        self.active_at = time.monotonic()
        try:
            self._reader.feed(self._buffer[:nbytes])
        except ConnectionError as error:
            self.close(error)
            return
        if nbytes and self._reader.is_stream and self._reader.buffered >= _network.CHUNK_BYTES:
            self._transport.pause_reading()
        wake(self._waiter)

    def connection_lost(self, exc: Exception | None) -> None:
        self._is_lost = True
        if not (exc or self._failure):
            self.buffer_updated(0)
        self.close(exc if isinstance(exc, OSError) else None)
        self._on_lost(self)


class _Permits:
    """Replaces asyncio.Semaphore, which searches its waiters and so takes quadratic time for a burst."""

    def __init__(self, count: int) -> None:
        self._free = count
        self._waiters: OrderedDict[asyncio.Future[None], None] = OrderedDict()

    def take_if_free(self) -> bool:
        if not self._free:
            return False
        self._free -= 1
        return True

    async def wait(self, timeout: float) -> bool:
        """A waiter has a permit once `release` has removed it, even if it was cancelled meanwhile."""
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[None] = loop.create_future()
        self._waiters[waiter] = None
        timer = loop.call_later(timeout, wake, waiter)
        try:
            await waiter
            return waiter not in self._waiters
        except asyncio.CancelledError:
            if waiter not in self._waiters:
                self.release()
            raise
        finally:
            timer.cancel()
            self._waiters.pop(waiter, None)

    def release(self) -> None:
        if self._waiters:
            wake(self._waiters.popitem(last=False)[0])
        else:
            self._free += 1


class Pool:
    def __init__(self, peer: _network.Peer, size: int) -> None:
        self._peer = peer
        # The connections share it, because each parses its bytes as soon as they are read.
        self._buffer = memoryview(bytearray(_network.CHUNK_BYTES))
        self._idle: dict[Connection, None] = {}
        self._busy: set[Connection] = set()
        self._is_closed = False
        self._permits = _Permits(size)
        self._openings = _Permits(_network.OPENINGS_MAX)

    async def send(self, send: Send) -> Response:
        """The connection of an open body stays busy until `release`."""
        began = time.monotonic()
        deadline = began + send.time_left
        if not (self._permits.take_if_free() or await self._permits.wait(send.time_left)):
            raise _network.all_busy()
        connection = stream = None
        try:
            connection = self._reuse() or await self._open(send, deadline)
            self._busy.add(connection)
            request, due = self._peer.endpoint.frame(send), _network.response_deadline(send, deadline)
            response = await connection.exchange(request, send.read_timeout, due, send.streams)
            if response.stream:
                stream = response.stream = (self, connection)
            return response
        except OSError as error:
            reraise_interruption(error)
            self._peer.close_idle(began)
            raise _network.disconnection(error, was_sent=connection is not None) from error
        finally:
            if not stream:
                self.release(connection)

    def release(self, connection: Connection | None) -> None:
        if connection:
            self._busy.discard(connection)
            if connection.is_reusable() and not self._is_closed:
                self._idle[connection] = None
            else:
                connection.close()
        self._permits.release()

    def close(self) -> None:
        self._is_closed = True
        for connection in [*self._idle, *self._busy]:
            connection.close()

    def close_idle(self, used_before: float) -> None:
        for connection in [idle for idle in self._idle if idle.active_at < used_before]:
            del self._idle[connection]
            connection.close()

    def _reuse(self) -> Connection | None:
        """Takes the connection that was used last, so that those of a burst expire."""
        while self._idle:
            if (connection := self._idle.popitem()[0]).is_reusable():
                return connection
            connection.close()
        return None

    async def _open(self, send: Send, deadline: float) -> Connection:
        began = time.monotonic()
        if not (self._openings.take_if_free() or await self._openings.wait(_network.shortened(send.read_timeout, deadline))):
            raise _network.disconnection(TimeoutError(), was_sent=False)
        try:
            if connection := self._reuse():
                return connection
            with self._peer.connecting(began) as tls:
                _, opened = await asyncio.get_running_loop().create_connection(
                    lambda: Connection(self._buffer, lambda lost: self._idle.pop(lost, None)),
                    sock=await self._open_socket(_network.shortened(send.connect_timeout, deadline)),
                    ssl=tls,
                    server_hostname=self._peer.endpoint.host if tls else None,
                    ssl_handshake_timeout=_network.shortened(send.connect_timeout, deadline) if tls else None,
                )
                return opened
        finally:
            self._openings.release()

    async def _open_socket(self, timeout: float) -> socket.socket:
        if self._is_closed:
            raise ConnectionError("the client is closed")
        endpoint, deadline = self._peer.endpoint, time.monotonic() + timeout
        with self._peer.resolver.lookup(endpoint.host) as result:
            addresses = result.result() if result.done() else await asyncio.wait_for(asyncio.wrap_future(result), timeout)
        failure: OSError = TimeoutError()
        for address, share in _network.shares(addresses, deadline):
            try:
                return await _connected(address, endpoint.port, share)
            except OSError as error:
                reraise_interruption(error)
                failure = error
        raise failure


async def _connected(address: str, port: int, timeout: float) -> socket.socket:
    # asyncio sets TCP_NODELAY only if the socket names its protocol.
    opened = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP)
    opened.setblocking(False)
    connecting = asyncio.ensure_future(asyncio.get_running_loop().sock_connect(opened, (address, port)))
    try:
        # Before Python 3.12, `wait_for` loses a cancellation that coincides with the result.
        if not (await asyncio.wait([connecting], timeout=timeout))[0]:
            raise TimeoutError
        connecting.result()
    except BaseException:
        connecting.cancel()
        connecting.add_done_callback(lambda _: opened.close())
        raise
    return opened
