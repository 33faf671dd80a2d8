"""Commands, replies, events and broadcast tasks: one topic for each exchange, which every subscriber reads."""

from datetime import datetime, timezone
from functools import lru_cache

from .. import Client, NewRecord, NotFound, Published
from ._address import Address
from ._libraries import current_app
from ._parts import Parts
from ._requests import persist, persist_once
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
    """An exchange's topic, which its first user creates."""

    def __init__(self, address: Address, exchange: str) -> None:
        self._topology = topology_of(address)
        self.topic = address.broadcasts(exchange)
        self.has_events = is_event_exchange(exchange)
        self.has_commands = is_command_exchange(exchange)
        self.has_replies = is_reply_exchange(exchange)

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
            return publish()
        except NotFound:
            persist(self._create)
            return publish()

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
        self.client.create_topic(self.topic, partitions=2 if self.has_events else 1, retention=RETENTION)


def is_event_exchange(exchange: str) -> bool:
    return exchange in ("celeryev", current_app.conf.event_exchange)


def is_reply_exchange(exchange: str) -> bool:
    return exchange.endswith(".pidbox") and exchange.startswith("reply.")


def is_command_exchange(exchange: str) -> bool:
    return exchange.endswith(".pidbox") and not is_reply_exchange(exchange)


@lru_cache(maxsize=EXCHANGES_MAX)
def log_of(address: Address, exchange: str) -> BroadcastLog:
    return BroadcastLog(address, exchange)
