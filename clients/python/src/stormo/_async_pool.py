"""Connections to one gateway on asyncio's transports."""

import asyncio
import socket
import ssl
import time
from collections import OrderedDict
from collections.abc import Callable
from contextlib import suppress
from typing import cast

from . import _network
from ._effects import Response, Send
from ._framing import Endpoint, ResponseReader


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
        self._active_at = 0.0
        self._unsent = 0
        # One timer serves many requests: it is moved only when it fires, or when it would fire too late.
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due = 0.0

    async def exchange(self, request: bytes, timeout: float, may_stream: bool) -> Response:
        if self._failure:
            raise self._failure
        reader, self._timeout = self._reader, timeout
        reader.expect(may_stream)
        self._transport.write(request)
        self._unsent = self._transport.get_write_buffer_size()
        while not (reader.is_complete or reader.is_stream):
            await self._arrival()
        return reader.response(self)

    async def read(self) -> bytes:
        try:
            while not (body := self._reader.take_body()) and not self._reader.is_complete:
                arrival = self._arrival()
                self._transport.resume_reading()
                await arrival
        except OSError as error:
            raise _network.disconnection(error, was_sent=True) from error
        return body

    def is_reusable(self) -> bool:
        if self._failure or not self._reader.is_reusable or (self._unsent and self._transport.get_write_buffer_size()):
            return False
        return not self._transport.is_closing() and _network.is_alive(self._descriptor, self._active_at)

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
        self._active_at = time.monotonic()
        if self._timer is None or self._active_at + self._timeout < self._timer_due:
            self._set_timer(self._timeout)
        self._waiter = self._loop.create_future()
        return self._waiter

    def _set_timer(self, seconds: float) -> None:
        if self._timer:
            self._timer.cancel()
        self._timer, self._timer_due = self._loop.call_later(seconds, self._close_if_silent), time.monotonic() + seconds

    def _close_if_silent(self) -> None:
        self._timer = None
        is_awaited = self._waiter is not None and not self._waiter.done()
        if self._reader.is_stream and not is_awaited:
            return
        if self._unsent and (unsent := self._transport.get_write_buffer_size()) < self._unsent:
            self._unsent, self._active_at = unsent, time.monotonic()
        left = self._active_at + (self._timeout if is_awaited else _network.IDLE_MAX) - time.monotonic()
        if left > 0:
            self._set_timer(left)
        else:
            self.close(TimeoutError())

    # The transport calls the following methods.

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._descriptor = transport.get_extra_info("socket").fileno()

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        self._active_at = time.monotonic()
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


class Pool:
    def __init__(self, gateway: str, size: int, tls: ssl.SSLContext, resolver: _network.Resolver) -> None:
        self._endpoint = Endpoint(gateway)
        self._tls = tls if self._endpoint.uses_tls else None
        self._resolver = resolver
        # The connections share it, because each parses its bytes as soon as they are read.
        self._buffer = memoryview(bytearray(_network.CHUNK_BYTES))
        self._idle: dict[Connection, None] = {}
        self._busy: set[Connection] = set()
        self._is_closed = False
        # asyncio.Semaphore searches its waiters, which takes quadratic time for a burst.
        self._permits = size
        self._waiters: OrderedDict[asyncio.Future[None], None] = OrderedDict()

    async def send(self, send: Send) -> Response:
        """The connection of an open body stays busy until `release`."""
        deadline = time.monotonic() + send.time_left
        if self._permits:
            self._permits -= 1
        else:
            await self._wait_for_permit(send.time_left)
        connection = stream = None
        try:
            connection = self._reuse() or await self._connect(send.connect_timeout)
            self._busy.add(connection)
            response = await connection.exchange(self._endpoint.frame(send), _network.read_timeout(send, deadline), send.streams)
            if response.stream:
                stream = response.stream = (self, connection)
            return response
        except OSError as error:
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
        if self._waiters:
            wake(self._waiters.popitem(last=False)[0])
        else:
            self._permits += 1

    def close(self) -> None:
        self._is_closed = True
        for connection in [*self._idle, *self._busy]:
            connection.close()

    async def _wait_for_permit(self, timeout: float) -> None:
        """A waiter has a permit once `release` has removed it, even if it was cancelled meanwhile."""
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[None] = loop.create_future()
        self._waiters[waiter] = None
        timer = loop.call_later(timeout, wake, waiter)
        try:
            await waiter
            if waiter in self._waiters:
                raise _network.all_busy()
        except asyncio.CancelledError:
            if waiter not in self._waiters:
                self.release(None)
            raise
        finally:
            timer.cancel()
            self._waiters.pop(waiter, None)

    def _reuse(self) -> Connection | None:
        """Takes the connection that was used last, so that those of a burst expire."""
        while self._idle:
            if (connection := self._idle.popitem()[0]).is_reusable():
                return connection
            connection.close()
        return None

    async def _connect(self, timeout: float) -> Connection:
        if self._is_closed:
            raise ConnectionError("the client is closed")
        _, connection = await asyncio.get_running_loop().create_connection(
            lambda: Connection(self._buffer, lambda lost: self._idle.pop(lost, None)),
            sock=await self._open_socket(timeout),
            ssl=self._tls,
            server_hostname=self._endpoint.host if self._tls else None,
            ssl_handshake_timeout=timeout if self._tls else None,
        )
        return connection

    async def _open_socket(self, timeout: float) -> socket.socket:
        deadline = time.monotonic() + timeout
        with self._resolver.lookup(self._endpoint.host) as result:
            addresses = result.result() if result.done() else await asyncio.wait_for(asyncio.wrap_future(result), timeout)
        failure: OSError = TimeoutError()
        for address, share in _network.shares(addresses, deadline):
            try:
                return await _connected(address, self._endpoint.port, share)
            except OSError as error:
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
