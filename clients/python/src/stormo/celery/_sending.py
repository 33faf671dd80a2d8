"""Publishes messages to work queues."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from .. import NewRecord, NotFound, Publish, Unavailable
from . import _envelopes, _revocations
from ._address import Address
from ._chords import Header
from ._envelopes import Envelope
from ._libraries import OperationalError, retry_over_time
from ._parts import DELAYED_BYTES_MAX, WHOLE_BYTES_MAX, Parts
from ._requests import OUTAGES, SHORT_TIMEOUT, broker_client, persist_once, reach_cluster
from ._topology import Topology

# Records of one key share a partition, and keep their order.
ORDER_KEY = "tasks"
# kombu would publish a task twice if it repeated an attempt whose outcome is unknown, so this package settles it, in this many seconds.
INQUIRY_TIMEOUT = 25.0
# The bytes with which the tasks of a group fill a request.
BATCH_BYTES = 500_000


@dataclass(frozen=True)
class Sender:
    topology: Topology
    timeout: float = SHORT_TIMEOUT
    keeps_order: bool = True
    inquiry_timeout: float = INQUIRY_TIMEOUT

    def send(self, name: str, envelope: Envelope) -> None:
        """A task for a later time becomes a delayed record, which no worker sees until it is due."""
        topology = self.topology
        topic = topology.queue(name).level_for(envelope["properties"].get("priority"))
        if due := _envelopes.due_time(envelope):
            _revocations.stamp(topology.address, topology.client, envelope, due.timestamp())
        if batch := _batch.get():
            batch.header.stamp(envelope)
        data = _envelopes.encode(envelope)
        record = Publish(topic, data, key=ORDER_KEY if self.keeps_order else None, at=due)
        if batch:
            if not due and len(data) < BATCH_BYTES and not _diversion.get():
                return batch.add(self, name, record, len(data))
            batch.flush()
        if len(data) <= (whole_max := DELAYED_BYTES_MAX if due else WHOLE_BYTES_MAX):
            return self.publish(name, [record])
        place = {"queue": topic, "sent_at": time.time(), "due": due.timestamp() if due else 0}
        with Parts(topology.address, topology.client).storing(data, place=place, whole_max=whole_max) as reference:
            return self.publish(name, [replace(record, value=reference)])

    def publish(self, name: str, records: list[Publish]) -> None:
        try:
            self._publish(records)
        except NotFound:
            self.topology.recreate_queue(name)
            self._publish(records)

    def _publish(self, records: list[Publish]) -> None:
        def write(key: str | None) -> object:
            client = broker_client(self.topology.address, self.inquiry_timeout if key else self.timeout)
            if first.at:
                return client.publish_later(first.topic, first.value, key=first.key, at=first.at, idempotency_key=key)
            if len(records) == 1:
                return client.publish(first.topic, first.value, key=first.key, idempotency_key=key)
            return client.publish_many(first.topic, [NewRecord(one.value, key=one.key) for one in records], idempotency_key=key)

        first, diversion = records[0], _diversion.get()
        if diversion and diversion[0] == self.topology.address:
            for record in records:
                diversion[1](record)
        else:
            persist_once(write, inquiries=1)


class Batch:
    """The tasks of a group that wait for one request to each topic. kombu has returned by then, so this applies its retry policy."""

    def __init__(self, retry_policy: dict[str, Any], header: Header) -> None:
        self.header = header
        self._retry_policy = retry_policy
        self._records: dict[tuple[Sender, str, str], list[Publish]] = {}
        self._bytes = 0

    def add(self, sender: Sender, name: str, record: Publish, length: int) -> None:
        if self._bytes + length > BATCH_BYTES:
            self.flush()
        self._records.setdefault((sender, name, record.topic), []).append(record)
        self._bytes += length

    def flush(self) -> None:
        waiting, self._records, self._bytes = self._records, {}, 0
        try:
            for (sender, name, _), records in waiting.items():
                pause = partial(_pause_before_retry, sender)
                retry_over_time(sender.publish, Unavailable, args=(name, records), errback=pause, **self._retry_policy)
        except OUTAGES as error:
            raise OperationalError(str(error)) from error


def _pause_before_retry(sender: Sender, _error: Exception, intervals: Iterator[float], retries: int) -> float:
    """The first retry waits for a gateway that restarts, as that of a single task does."""
    if not retries:
        with suppress(*OUTAGES):
            reach_cluster(sender.topology.address, sender.timeout, patience=sender.timeout)
    return next(intervals)


_batch: ContextVar[Batch | None] = ContextVar("batch", default=None)
_diversion: ContextVar[tuple[Address, Callable[[Publish], None]] | None] = ContextVar("diversion", default=None)


@contextmanager
def batched(retry_policy: dict[str, Any], header: Header) -> Iterator[None]:
    """Publishes the tasks that this thread sends in few requests. As without it, those before an error are sent."""
    if outer := _batch.get():
        outer.flush()
    token = _batch.set(batch := Batch(retry_policy, header))
    try:
        yield
    finally:
        _batch.reset(token)
        batch.flush()


@contextmanager
def diverted(address: Address, commit: Callable[[Publish], None]) -> Iterator[None]:
    """Passes `commit` the records that this thread would publish at `address`, so that they can be part of a transaction."""
    token = _diversion.set((address, commit))
    try:
        yield
    finally:
        _diversion.reset(token)
