"""Commands, replies, events and broadcast tasks: one topic for each exchange, which every subscriber reads."""

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache, partial

from .. import Client, Conflict, Denied, NewRecord, NotFound, Published, Refused, StormoError
from ._address import Address
from ._inbox import Inbox
from ._libraries import current_app
from ._parts import Parts
from ._requests import RETRY_PAUSE, log, persist, persist_once
from ._topology import topology_of

# All records have this key, so they share a partition and keep their order.
RECORD_KEY = "broadcast"
# Workers read only each other's events, which have copies under this key. Its partition is another one, among two and among eight.
WORKERS_KEY = "gossip"
WORKER_EVENTS = "worker."
# The record with which a subscriber finds the end of the log.
MARKER = b"null"
PAGE_MAX = 500
# A subscriber reads this far ahead of a busy worker, because the cluster keeps records only briefly.
BACKLOG_BYTES_MAX = 16 << 20
# All durations are seconds.
READ_WAIT = 25.0
RETENTION = 300.0
EXCHANGES_MAX = 256


class BroadcastLog:
    """An exchange's topic. Version 0.5.0, of this package or of the gateways, can make one only through a queue without workers."""

    def __init__(self, address: Address, exchange: str) -> None:
        self._topology = topology_of(address)
        self.topic = address.broadcasts(exchange)
        self.has_events = is_event_exchange(exchange)
        self._trim_key = address.key(f"trimmed/{exchange}")
        self._trim_at = 0.0

    @property
    def client(self) -> Client:
        return self._topology.client

    @property
    def parts(self) -> Parts:
        return Parts(self._topology.address, self.client)

    def append(self, data: bytes, key: str = RECORD_KEY) -> Published:
        with self.parts.storing(data, RETENTION) as value:
            return self.append_many([NewRecord(value, key=key)])[0]

    def append_many(self, records: list[NewRecord]) -> list[Published]:
        def publish() -> list[Published]:
            return persist_once(lambda key: self.client.publish_many(self.topic, records, idempotency_key=key))

        try:
            places = publish()
        except NotFound:
            persist(self._create)
            places = publish()
        if (now := time.monotonic()) >= self._trim_at:
            self._trim_at = now + RETENTION
            try:
                self._trim()
            except StormoError as error:
                log.warning("The old records of %s were not dropped: %s", self.topic, error)
        return places

    def _create(self) -> None:
        try:
            self.client.create_topic(self.topic, partitions=2 if self.has_events else 1, retention=RETENTION)
        except Denied:
            with suppress(NotFound):
                self.client.describe_topic(self.topic)
                return
            self._topology.create(self.topic, f"{self.topic}..rejected")

    def _trim(self) -> None:
        """If a queue owns the topic, one process purges it in each period. Subscribers can read the records for ten seconds more."""
        with suppress(NotFound, Conflict):
            self.client.describe_queue(self.topic)
            self.client.put(self._trim_key, True, ttl=RETENTION, if_absent=True)
            self.client.purge_queue(self.topic)


def is_event_exchange(exchange: str) -> bool:
    return exchange in ("celeryev", current_app.conf.event_exchange)


@lru_cache(maxsize=EXCHANGES_MAX)
def log_of(address: Address, exchange: str) -> BroadcastLog:
    return BroadcastLog(address, exchange)


class Subscription:
    """A temporary queue's view of one exchange. It gets each record that is appended after its first binding."""

    def __init__(self, source: BroadcastLog) -> None:
        self.routing_keys: set[str] = set()
        self._source = source
        self._stop = threading.Event()
        self._backlog_bytes = 0
        self._drained = threading.Condition()
        # The key of the records to read, their partition, and the next offset.
        self._place = ("", 0, 0)

    def bind(self, routing_key: str) -> None:
        keys = self.routing_keys | {routing_key}
        is_narrow = self._source.has_events and all((key or "").startswith(WORKER_EVENTS) for key in keys)
        if self._place[0] not in (key := WORKERS_KEY if is_narrow else RECORD_KEY, RECORD_KEY):
            self._seek_end(key)
        self.routing_keys = keys

    def start(self, inbox: Inbox, deliver: Callable[[bytes], bool]) -> None:
        inbox.repeat(f"subscription to {self._source.topic}", partial(self._read, inbox, deliver), self._stop)

    def stop(self) -> None:
        self._stop.set()
        with self._drained:
            self._drained.notify()

    def _seek_end(self, key: str) -> None:
        marker = self._source.append(MARKER, key)
        self._place = (key, marker.partition, marker.offset + 1)

    def _read(self, inbox: Inbox, deliver: Callable[[bytes], bool]) -> None:
        key, partition, offset = place = self._place
        try:
            page = self._source.client.read(self._source.topic, partition, offset=offset, limit=PAGE_MAX, wait=READ_WAIT)
        except Denied:
            raise
        # The topic may also have been created again, with fewer partitions.
        except Refused as error:
            if not self._stop.is_set():
                log.warning("The subscription to %s may have missed messages: %s", self._source.topic, error)
                if (first := error.problem.get("first_offset", 0)) > offset:
                    self._place = (key, partition, first)
                else:
                    self._seek_end(key)
                    self._stop.wait(RETRY_PAUSE)
            return
        values = [record.data for record in page.records if record.key == key and record.data not in (MARKER, b"")]
        # The channel reports a reference whose parts have expired.
        records = [self._source.parts.load(data) or data for data in values]
        if self._place is not place:
            return
        self._place = (key, partition, page.next_offset)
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
