"""Writes an acknowledgement to a socket at once, so that it arrives even if its task then kills or blocks the process."""

import time
from collections import deque
from contextlib import suppress

from .. import Unavailable
from .._documents import encode_text
from .._effects import Disconnected
from .._sync_pool import Connection, Pool
from ._address import Address
from ._ledger import Settlement
from ._requests import OUTAGES, SHORT_TIMEOUT, broker_client

# Each unread response holds a connection.
UNREAD_MAX = 16
# The seconds for which a connection that was open counts as open.
CONNECTED_AGE_MAX = 0.005


class EarlyAcks:
    """Waiting for each response would cost a sync per task. The ledger repeats those that fail. Each step is atomic."""

    def __init__(self, address: Address) -> None:
        # No waiting receive takes the idle connections of this client.
        self._client = broker_client(address, 2 * SHORT_TIMEOUT)
        self._probe = address.key("probe")
        self._unread: deque[tuple[Pool, Connection, list[Settlement], float]] = deque()
        self._confirmed: deque[Settlement] = deque()
        self._is_gateway_suspect = False
        self._connected_at = 0.0

    def connect(self) -> None:
        """Leaves a connection open for the next acknowledgement, or raises Unavailable."""
        if self._is_gateway_suspect or time.monotonic() > self._connected_at + CONNECTED_AGE_MAX:
            pool, connection, _ = self._acquire("/", b"")
            pool.return_unused(connection)

    def write(self, queue: str, settlements: list[Settlement]) -> None:
        receipts = b",".join([encode_text(settlement.message.receipt) for settlement in settlements])
        pool, connection, request = self._acquire(f"/queues/{queue}/ack", b'{"receipts":[%b]}' % receipts)
        deadline = time.monotonic() + SHORT_TIMEOUT
        try:
            connection.write(request, SHORT_TIMEOUT, deadline)
        except OSError as error:
            pool.release(connection)
            raise Unavailable(f"an acknowledgement was not sent: {error}") from error
        self._unread.append((pool, connection, settlements, deadline))

    def take_confirmed(self) -> list[Settlement]:
        """Waits for the responses to all that were written so far."""
        for _ in range(len(self._unread)):
            self._read_oldest()
        confirmed = []
        with suppress(IndexError):
            while True:
                confirmed.append(self._confirmed.popleft())
        return confirmed

    def _read_oldest(self) -> None:
        try:
            pool, connection, settlements, deadline = self._unread.popleft()
        except IndexError:
            return
        try:
            # A response may have waited while a task blocked the process.
            if connection.await_response(SHORT_TIMEOUT, max(deadline, time.monotonic() + 0.05)).status == 200:
                self._confirmed.extend(settlements)
            else:
                self._is_gateway_suspect = True
        except OSError:
            self._is_gateway_suspect = True
        finally:
            pool.release(connection)

    def _acquire(self, path: str, body: bytes) -> tuple[Pool, Connection, bytes]:
        def attempt() -> tuple[Pool, Connection, bytes]:
            pool = shell.pool_for(send := shell.session.prepare_post(path, body, SHORT_TIMEOUT))
            connection, request = pool.acquire(send)
            self._connected_at = time.monotonic()
            return pool, connection, request

        shell = self._client._shell
        if len(self._unread) >= UNREAD_MAX:
            self._read_oldest()
        if not self._is_gateway_suspect:
            with suppress(OSError, Disconnected):
                return attempt()
        try:
            # An ordinary request finds a gateway that responds.
            self._client.get(self._probe)
            self._is_gateway_suspect = False
            return attempt()
        except (OSError, Disconnected, *OUTAGES) as error:
            raise Unavailable(f"no gateway takes an acknowledgement: {error}") from error
