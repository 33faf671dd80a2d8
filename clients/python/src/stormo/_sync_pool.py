"""Blocking connections to one gateway."""

import math
import queue
import socket
import ssl
import time
from collections import deque

from . import _network
from ._effects import Response, Send
from ._framing import ResponseReader
from ._interruptions import SuppressOwn, reraise_interruption

# A socket's own timeout never comes more than this many seconds early.
_TIMER_SLACK = 0.02


class Connection:
    """One thread uses a connection at a time. Only `interrupt` is for other threads."""

    def __init__(self, connected: socket.socket) -> None:
        self._socket = connected
        self._reader = ResponseReader()
        self._timeout = self._expires_at = 0.0
        self.used_at = time.monotonic()

    def exchange(self, request: bytes, silence: float, deadline: float, may_stream: bool) -> Response:
        try:
            self.write(request, silence, deadline, may_stream)
        except (ConnectionError, ssl.SSLError) as error:
            # A gateway may refuse a large body and close before it has read all of it. Its response says why.
            reraise_interruption(error)
        return self.await_response(silence, deadline)

    def write(self, request: bytes, silence: float, deadline: float, may_stream: bool = False) -> None:
        rest = memoryview(request)
        self._reader.expect(may_stream)
        while rest:
            self._limit_wait(silence, deadline)
            rest = rest[self._socket.send(rest[: _network.CHUNK_BYTES]) :]

    def await_response(self, silence: float, deadline: float) -> Response:
        reader = self._reader
        while not (reader.is_complete or reader.is_stream):
            self._limit_wait(silence, deadline)
            reader.feed(self._socket.recv(_network.CHUNK_BYTES))
        self.used_at = time.monotonic()
        return reader.response(self)

    def _limit_wait(self, silence: float, deadline: float) -> None:
        now = time.monotonic()
        seconds = silence if now + silence <= deadline else deadline - now
        self._expires_at = now + seconds
        if seconds <= 0:
            raise TimeoutError
        if seconds != self._timeout:
            self._socket.settimeout(seconds)
            self._timeout = seconds

    def has_failed_with(self, error: OSError) -> bool:
        """False for a TimeoutError that comes before the socket's own, as when the program's `gevent.Timeout` throws one."""
        is_early = time.monotonic() < self._expires_at - _TIMER_SLACK
        return not (isinstance(error, TimeoutError) and error.errno is None and is_early)

    def read(self) -> bytes:
        try:
            while not (body := self._reader.take_body()) and not self._reader.is_complete:
                self._expires_at = time.monotonic() + self._timeout
                self._reader.feed(self._socket.recv(_network.CHUNK_BYTES))
        except OSError as error:
            reraise_interruption(error)
            if not self.has_failed_with(error):
                raise
            raise _network.disconnection(error, was_sent=True) from error
        return body

    def is_reusable(self) -> bool:
        return self._reader.is_reusable and _network.is_alive(self._socket.fileno(), self.used_at)

    def interrupt(self) -> None:
        with SuppressOwn(OSError):
            # The method of SSLSocket would turn encryption off under the thread that is sending.
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        self._socket.close()


def _permits(count: int) -> "queue.SimpleQueue[None]":
    permits: queue.SimpleQueue[None] = queue.SimpleQueue()
    for _ in range(count):
        permits.put(None)
    return permits


class Pool:
    """Threads share a pool without a lock, because a finalizer may close a stream at any point: each step is atomic."""

    def __init__(self, peer: _network.Peer, size: int) -> None:
        self._peer = peer
        self._idle: deque[Connection] = deque()
        self._busy: set[Connection] = set()
        self._is_closed = False
        self._permits = _permits(size)
        self._openings = _permits(_network.OPENINGS_MAX)

    def send(self, send: Send) -> Response:
        """The connection of an open body stays busy until `release`."""
        request, began = self._peer.endpoint.frame(send), time.monotonic()
        deadline = began + send.time_left
        try:
            self._permits.get(timeout=send.time_left)
        except queue.Empty as error:
            reraise_interruption(error)
            raise _network.all_busy() from None
        connection = stream = None
        try:
            connection = self._reuse() or self._open(send, deadline)
            self._busy.add(connection)
            response = connection.exchange(request, send.read_timeout, _network.response_deadline(send, deadline), send.streams)
            if response.stream:
                stream = response.stream = (self, connection)
            return response
        except OSError as error:
            reraise_interruption(error)
            if connection and not connection.has_failed_with(error):
                raise
            self._peer.close_idle(began)
            raise _network.disconnection(error, was_sent=connection is not None) from error
        finally:
            if not stream:
                self.release(connection)

    def acquire(self, send: Send) -> tuple[Connection, bytes]:
        """Returns a connection, which stays busy until `release`, and the bytes to write to it. Raises OSError."""
        try:
            self._permits.get_nowait()
        except queue.Empty as error:
            reraise_interruption(error)
            raise ConnectionError("all connections are busy") from None
        try:
            connection = self._reuse() or self._open(send, time.monotonic() + send.time_left)
        except BaseException:
            self.release(None)
            raise
        self._busy.add(connection)
        return connection, self._peer.endpoint.frame(send)

    def return_unused(self, connection: Connection) -> None:
        self._busy.discard(connection)
        self._idle.append(connection)
        self.release(None)

    def release(self, connection: Connection | None) -> None:
        if connection:
            self._busy.discard(connection)
            if connection.is_reusable() and not self._is_closed:
                self._idle.append(connection)
            else:
                connection.close()
        self._permits.put(None)

    def close(self) -> None:
        self._is_closed = True
        for connection in self._busy.copy():
            connection.interrupt()
        self.close_idle(math.inf)

    def close_idle(self, used_before: float) -> None:
        with SuppressOwn(IndexError):
            while self._idle[0].used_at < used_before:
                self._idle.popleft().close()

    def _reuse(self) -> Connection | None:
        """Takes the connection that was used last, so that those of a burst expire."""
        try:
            if self._idle[0].used_at < (expired := time.monotonic() - _network.IDLE_MAX):
                self.close_idle(expired)
            while not (connection := self._idle.pop()).is_reusable():
                connection.close()
        except IndexError as error:
            reraise_interruption(error)
            return None
        return connection

    def _open(self, send: Send, deadline: float) -> Connection:
        began = time.monotonic()
        try:
            self._openings.get(timeout=_network.shortened(send.read_timeout, deadline))
        except queue.Empty as error:
            reraise_interruption(error)
            raise _network.disconnection(TimeoutError(), was_sent=False) from None
        try:
            if connection := self._reuse():
                return connection
            with self._peer.connecting(began) as tls:
                connected = self._open_socket(_network.shortened(send.connect_timeout, deadline))
                connected.settimeout(_network.shortened(send.connect_timeout, deadline))
                return Connection(tls.wrap_socket(connected, server_hostname=self._peer.endpoint.host) if tls else connected)
        finally:
            self._openings.put(None)

    def _open_socket(self, timeout: float) -> socket.socket:
        if self._is_closed:
            raise ConnectionError("the client is closed")
        endpoint, deadline = self._peer.endpoint, time.monotonic() + timeout
        with self._peer.resolver.lookup(endpoint.host) as result:
            addresses = result.result(timeout)
        failure: OSError = TimeoutError()
        for address, share in _network.shares(addresses, deadline):
            try:
                connected = socket.create_connection((address, endpoint.port), share)
            except OSError as error:
                reraise_interruption(error)
                failure = error
                continue
            connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return connected
        raise failure
