"""Blocking connections to one gateway."""

import queue
import socket
import ssl
import time
from collections import deque
from contextlib import suppress

from . import _network
from ._effects import Response, Send
from ._framing import Endpoint, ResponseReader


class Connection:
    """One thread uses a connection at a time. Only `interrupt` is for other threads."""

    def __init__(self, connected: socket.socket) -> None:
        self._socket = connected
        self._reader = ResponseReader()
        self.used_at = 0.0

    def exchange(self, request: bytes, timeout: float, may_stream: bool) -> Response:
        if timeout != self._socket.gettimeout():
            self._socket.settimeout(timeout)
        reader, rest = self._reader, memoryview(request)
        reader.expect(may_stream)
        try:
            while rest:
                rest = rest[self._socket.send(rest[: _network.CHUNK_BYTES]) :]
        except (ConnectionError, ssl.SSLError):
            # A gateway may refuse a large body and close before it has read all of it. Its response says why.
            pass
        while not (reader.is_complete or reader.is_stream):
            reader.feed(self._socket.recv(_network.CHUNK_BYTES))
        self.used_at = time.monotonic()
        return reader.response(self)

    def read(self) -> bytes:
        try:
            while not (body := self._reader.take_body()) and not self._reader.is_complete:
                self._reader.feed(self._socket.recv(_network.CHUNK_BYTES))
        except OSError as error:
            raise _network.disconnection(error, was_sent=True) from error
        return body

    def is_reusable(self) -> bool:
        return self._reader.is_reusable and _network.is_alive(self._socket.fileno(), self.used_at)

    def interrupt(self) -> None:
        with suppress(OSError):
            # The method of SSLSocket would turn encryption off under the thread that is sending.
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        self._socket.close()


class Pool:
    """Threads share a pool without a lock, because a finalizer may close a stream at any point: each step is atomic."""

    def __init__(self, gateway: str, size: int, tls: ssl.SSLContext, resolver: _network.Resolver) -> None:
        self._endpoint = Endpoint(gateway)
        self._tls = tls
        self._resolver = resolver
        self._idle: deque[Connection] = deque()
        self._busy: set[Connection] = set()
        self._is_closed = False
        self._permits: queue.SimpleQueue[None] = queue.SimpleQueue()
        for _ in range(size):
            self._permits.put(None)

    def send(self, send: Send) -> Response:
        """The connection of an open body stays busy until `release`."""
        request, deadline = self._endpoint.frame(send), time.monotonic() + send.time_left
        try:
            self._permits.get(timeout=send.time_left)
        except queue.Empty:
            raise _network.all_busy() from None
        connection = stream = None
        try:
            connection = self._reuse() or self._connect(send.connect_timeout)
            self._busy.add(connection)
            response = connection.exchange(request, _network.read_timeout(send, deadline), send.streams)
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
                self._idle.append(connection)
            else:
                connection.close()
        self._permits.put(None)

    def close(self) -> None:
        self._is_closed = True
        for connection in self._busy.copy():
            connection.interrupt()
        with suppress(IndexError):
            while True:
                self._idle.pop().close()

    def _reuse(self) -> Connection | None:
        """Takes the connection that was used last, so that those of a burst expire."""
        try:
            while time.monotonic() - self._idle[0].used_at > _network.IDLE_MAX:
                self._idle.popleft().close()
            while not (connection := self._idle.pop()).is_reusable():
                connection.close()
        except IndexError:
            return None
        return connection

    def _connect(self, timeout: float) -> Connection:
        if self._is_closed:
            raise ConnectionError("the client is closed")
        host = self._endpoint.host
        deadline = time.monotonic() + timeout
        with self._resolver.lookup(host) as result:
            addresses = result.result(timeout)
        failure: OSError = TimeoutError()
        for address, share in _network.shares(addresses, deadline):
            try:
                connected = socket.create_connection((address, self._endpoint.port), share)
            except OSError as error:
                failure = error
                continue
            connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connected.settimeout(timeout)
            return Connection(self._tls.wrap_socket(connected, server_hostname=host) if self._endpoint.uses_tls else connected)
        raise failure
