"""Publishes Celery's events from a thread and in batches, so that an outage never holds a worker's loop."""

import threading
import time
from collections import deque
from functools import partial

from .. import NewRecord, OutcomeUnknown, Refused
from ._address import Address
from ._broadcasts import RECORD_KEY, WORKER_EVENTS, WORKERS_KEY, log_of
from ._libraries import json
from ._requests import log, repeat
from ._sending import Sender
from ._services import Services
from ._topology import topology_of

# Further events are dropped.
BUFFER_BYTES_MAX = 16 << 20
# With their copies, they fit into one request.
BATCH_BYTES_MAX = 150_000
# All durations are seconds.
LINGER = 0.02
FLUSH_WAIT = 2.0


class EventBuffer:
    def __init__(self, address: Address, exchange: str) -> None:
        self._topology, self._exchange = topology_of(address), exchange
        self._log = log_of(address, exchange)
        # Each with its routing key. An event stays until it is published.
        self._events: deque[tuple[str, bytes]] = deque()
        self._bytes = self._dropped = 0
        self._is_failing = False
        self._changed = threading.Condition()

    def start(self) -> None:
        repeat("publishing of events", self._publish_batch, threading.Event(), partial(log.error, "Events are not sent: %r"))

    def add(self, routing_key: str, data: bytes) -> None:
        with self._changed:
            if self._bytes >= BUFFER_BYTES_MAX:
                self._dropped += 1
                return
            if not self._events:
                self._changed.notify_all()
            self._events.append((routing_key, data))
            self._bytes += len(data)

    def flush(self) -> None:
        with self._changed:
            self._changed.wait_for(lambda: not self._events or self._is_failing, FLUSH_WAIT)

    def _publish_batch(self) -> None:
        with self._changed:
            self._changed.wait_for(lambda: self._events)
        if self._bytes < BATCH_BYTES_MAX:
            time.sleep(LINGER)
        batch, is_done = self._first_events(), False
        try:
            self._publish(batch)
            is_done = True
        # A repetition could make a monitor count a task twice.
        except (Refused, OutcomeUnknown) as error:
            log.warning("%d events may be lost: %s", len(batch), error)
            is_done = True
        finally:
            self._finish(len(batch) if is_done else 0)

    def _first_events(self) -> list[tuple[str, bytes]]:
        batch: list[tuple[str, bytes]] = []
        length = 0
        with self._changed:
            for event in self._events:
                if (length := length + len(event[1])) > BATCH_BYTES_MAX and batch:
                    break
                batch.append(event)
        return batch

    def _finish(self, count: int) -> None:
        with self._changed:
            self._bytes -= sum(len(self._events.popleft()[1]) for _ in range(count))
            self._is_failing = not count
            if count and self._dropped:
                log.warning("%d events were dropped while the cluster took none", self._dropped)
                self._dropped = 0
            self._changed.notify_all()

    def _publish(self, batch: list[tuple[str, bytes]]) -> None:
        routes = self._topology.routes_for(self._exchange, batch[0][0])
        for routing_key, data in batch if routes.bindings else []:
            for queue in routes.queues_for(routing_key):
                Sender(self._topology).send(queue, json.loads(data))
        if not routes.is_broadcast:
            return
        copies = [(RECORD_KEY, data) for _, data in batch]
        copies += [(WORKERS_KEY, data) for routing_key, data in batch if routing_key.startswith(WORKER_EVENTS)]
        if len(batch[0][1]) <= BATCH_BYTES_MAX:
            self._log.append_many([NewRecord(data, key=key) for key, data in copies])
        else:
            for key, data in copies:
                self._log.append(data, key)


_services: Services[EventBuffer] = Services()


def buffer_of(address: Address, exchange: str) -> EventBuffer:
    return _services.get((address, exchange), lambda: EventBuffer(address, exchange))


def flush_all(**_: object) -> None:
    for buffer in _services.all():
        buffer.flush()
