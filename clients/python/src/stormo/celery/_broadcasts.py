"""Commands, replies, events and broadcast tasks: one topic for each exchange, which every subscriber reads."""

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache, partial

from .. import Conflict, NotFound, Published, Refused, StormoError
from ._address import Address
from ._inbox import Inbox
from ._requests import log, persist, persist_once
from ._topology import topology_of

# All records have this key, so they share a partition and keep their order.
RECORD_KEY = "broadcast"
# The record with which a subscriber finds the end of the log.
MARKER = b"null"
PAGE_MAX = 500
# A subscriber reads this far ahead of a busy worker, because the cluster keeps records only briefly.
BACKLOG_BYTES_MAX = 16 << 20
# All durations are seconds.
READ_WAIT = 25.0
TRIM_INTERVAL = 300.0
EXCHANGES_MAX = 256


class BroadcastLog:
    """The topic belongs to a queue without workers, because a grant can create and purge a queue but not a topic."""

    def __init__(self, address: Address, exchange: str) -> None:
        self._topology = topology_of(address)
        self.client = self._topology.client
        self.topic = address.broadcasts(exchange)
        self._trim_key = address.key(f"trimmed/{exchange}")
        self._trim_at = 0.0

    def append(self, data: bytes) -> Published:
        def publish() -> Published:
            return persist_once(lambda key: self.client.publish(self.topic, data, key=RECORD_KEY, idempotency_key=key))

        try:
            place = publish()
        except NotFound:
            persist(lambda: self._topology.create(self.topic, f"{self.topic}..rejected"))
            place = publish()
        if (now := time.monotonic()) >= self._trim_at:
            self._trim_at = now + TRIM_INTERVAL
            try:
                self._trim()
            except StormoError as error:
                log.warning("The old records of %s were not dropped: %s", self.topic, error)
        return place

    def _trim(self) -> None:
        """One process purges in each interval. Subscribers can read purged records for ten seconds more."""
        with suppress(Conflict):
            self.client.put(self._trim_key, True, ttl=TRIM_INTERVAL, if_absent=True)
            self.client.purge_queue(self.topic)


@lru_cache(maxsize=EXCHANGES_MAX)
def log_of(address: Address, exchange: str) -> BroadcastLog:
    return BroadcastLog(address, exchange)


class Subscription:
    """A temporary queue's view of one exchange. It gets each record that is appended after its creation."""

    def __init__(self, source: BroadcastLog) -> None:
        self.routing_keys: set[str] = set()
        self._source = source
        self._stop = threading.Event()
        self._backlog_bytes = 0
        self._drained = threading.Condition()
        self._seek_end()

    def start(self, inbox: Inbox, deliver: Callable[[bytes], bool]) -> None:
        inbox.repeat(f"subscription to {self._source.topic}", partial(self._read, inbox, deliver), self._stop)

    def stop(self) -> None:
        self._stop.set()
        with self._drained:
            self._drained.notify()

    def _seek_end(self) -> None:
        place = self._source.append(MARKER)
        self._partition, self._offset = place.partition, place.offset + 1

    def _read(self, inbox: Inbox, deliver: Callable[[bytes], bool]) -> None:
        topic = self._source.topic
        try:
            page = self._source.client.read(topic, self._partition, offset=self._offset, limit=PAGE_MAX, wait=READ_WAIT)
        except Refused as error:
            if error.code not in ("offset_gone", "topic_not_found"):
                raise
            if not self._stop.is_set():
                log.warning("The subscription to %s may have missed messages: %s", topic, error)
                if (first := error.problem.get("first_offset", 0)) > self._offset:
                    self._offset = first
                else:
                    self._seek_end()
            return
        self._offset = page.next_offset
        records = [record.data for record in page.records if record.data not in (MARKER, b"")]
        with self._drained:
            self._backlog_bytes += sum(map(len, records))
            if records and not self._stop.is_set():
                inbox.post([partial(self._hand_over, deliver, data) for data in records])
            self._drained.wait_for(lambda: self._backlog_bytes < BACKLOG_BYTES_MAX or self._stop.is_set())

    def _hand_over(self, deliver: Callable[[bytes], bool], data: bytes) -> bool:
        with self._drained:
            self._backlog_bytes -= len(data)
            self._drained.notify()
        return not self._stop.is_set() and deliver(data)
