"""Commands, replies, events and broadcast tasks: one topic for each exchange, which every subscriber reads."""

import time
from contextlib import suppress
from datetime import datetime, timezone
from functools import lru_cache

from .. import Client, Conflict, Denied, NewRecord, NotFound, Published, StormoError
from ._address import Address
from ._libraries import current_app
from ._parts import Parts
from ._requests import log, persist, persist_once
from ._topology import topology_of
from ._worker import Place

# All records have this key, so they share a partition and keep their order.
RECORD_KEY = "broadcast"
# Workers read only each other's events, which have copies under this key. Its partition is another one, among two and among eight.
WORKERS_KEY = "gossip"
WORKER_EVENTS = "worker."
# A record goes to the partition that is the XXH64 of its key, modulo their number.
KEY_HASHES = {RECORD_KEY: 0xF0B35179BA74F731, WORKERS_KEY: 0x740026413F50272A}
# A read from this time finds the end of a log.
END_OF_TIME = datetime(9000, 1, 1, tzinfo=timezone.utc)
# In seconds.
RETENTION = 300.0
EXCHANGES_MAX = 256


class BroadcastLog:
    """An exchange's topic. Version 0.5.0, of this package or of the gateways, can make one only through a queue without workers."""

    def __init__(self, address: Address, exchange: str) -> None:
        self._topology = topology_of(address)
        self.topic = address.broadcasts(exchange)
        self.has_events = is_event_exchange(exchange)
        self.has_commands = is_command_exchange(exchange)
        self.has_replies = is_reply_exchange(exchange)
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

    def find_end(self, key: str) -> Place:
        """Returns the place of the next record with a key. It writes nothing if the topic exists, so it works with full disks."""

        def read() -> Place:
            partition = KEY_HASHES[key] % len(self.client.describe_topic(self.topic)["partitions"])
            return Place(key, partition, self.client.read(self.topic, partition, time=END_OF_TIME).next_offset)

        try:
            return persist(read)
        except NotFound:
            persist(self._create)
            return persist(read)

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


def is_reply_exchange(exchange: str) -> bool:
    return exchange.endswith(".pidbox") and exchange.startswith("reply.")


def is_command_exchange(exchange: str) -> bool:
    return exchange.endswith(".pidbox") and not is_reply_exchange(exchange)


@lru_cache(maxsize=EXCHANGES_MAX)
def log_of(address: Address, exchange: str) -> BroadcastLog:
    return BroadcastLog(address, exchange)
