"""Publishes a message to a work queue."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from .. import NotFound, Publish
from . import _envelopes
from ._address import Address
from ._envelopes import Envelope
from ._requests import persist_once
from ._topology import Topology

_diversion: ContextVar[tuple[Address, Callable[[Publish], None]] | None] = ContextVar("diversion", default=None)


@contextmanager
def diverted(address: Address, commit: Callable[[Publish], None]) -> Iterator[None]:
    """Passes `commit` the records that this thread would publish at `address`, so that they can be part of a transaction."""
    token = _diversion.set((address, commit))
    try:
        yield
    finally:
        _diversion.reset(token)


def send(topology: Topology, name: str, envelope: Envelope) -> None:
    """A task for a later time becomes a delayed record, which no worker sees until it is due."""
    topic = topology.queue(name).level_for(envelope["properties"].get("priority"))
    record = Publish(topic, _envelopes.encode(envelope), at=_envelopes.due_time(envelope))
    try:
        _publish(topology, record)
    except NotFound:
        topology.recreate_queue(name)
        _publish(topology, record)


def _publish(topology: Topology, record: Publish) -> None:
    client, diversion = topology.client, _diversion.get()
    if diversion and diversion[0] == topology.address:
        diversion[1](record)
    elif record.at:
        persist_once(lambda key: client.publish_later(record.topic, record.value, at=record.at, idempotency_key=key))
    else:
        persist_once(lambda key: client.publish(record.topic, record.value, idempotency_key=key))
