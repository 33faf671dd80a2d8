"""Receives, extends and settles the messages of a channel's work queues, in threads beside Celery's event loop."""

import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import TypeAlias, TypeVar

from .. import Client, Message, NotFound, Refused, StormoError
from ._inbox import Inbox
from ._ledger import Ledger, Settlement, Verb
from ._requests import OUTAGES, SHORT_TIMEOUT, client_of, log
from ._topology import LEASE_DEFAULT, Topology

T = TypeVar("T")
# Sends the receipts of messages, and returns the stale ones.
ReceiptRequest: TypeAlias = Callable[[list[Message]], list[Message]]

# The gateway's limits for one request.
BATCH_MAX = 1000
QUEUES_PER_RECEIVE = 16
# All durations are seconds. A closing channel lets its receive end, because the messages of a lost response wait for their lease.
RECEIVE_WAIT = 2.0
# A busy channel waits this long for half of its prefetch count to become free, and for further settlements.
RECEIVE_LINGER = 0.02
SETTLE_LINGER = 0.02
# Celery adds and removes its queues one by one. The receivers that this replaces at once send no request.
START_DELAY = 0.05
EXTENSIONS_PER_LEASE = 3
# How often the channel looks for due extensions and for changed queues.
TICK = 0.25


def _batches(items: list[T]) -> Iterator[list[T]]:
    return (items[start : start + BATCH_MAX] for start in range(0, len(items), BATCH_MAX))


def _request_for(client: Client, verb: Verb, queue: str, reason: str | None) -> ReceiptRequest:
    match verb:
        case "ack":
            return partial(client.ack, queue)
        case "nack":
            return partial(client.nack, queue, delay=0)
        case "release":
            return partial(client.release, queue)
        case "reject":
            return partial(client.reject, queue, reason=reason)


def _send_receipts(request: ReceiptRequest, messages: list[Message]) -> list[Message]:
    """Skips the messages of a deleted queue. Its successor refuses a whole request for one of them, so that request is halved."""
    try:
        return request(messages)
    except Refused as error:
        if error.code not in ("queue_not_found", "topic_deleted", "invalid_receipt"):
            raise
        if error.code != "invalid_receipt" or not (half := len(messages) // 2):
            return []
    return _send_receipts(request, messages[:half]) + _send_receipts(request, messages[half:])


class Consumer:
    """`deliver` gets a Celery queue's name, a tag and a message, in the draining thread. Any thread may settle."""

    def __init__(self, topology: Topology, inbox: Inbox, deliver: Callable[[str, str, Message], bool]) -> None:
        self._topology = topology
        self._client = topology.client
        self._inbox = inbox
        self._deliver = deliver
        self._ledger = Ledger()
        lock = threading.Lock()
        self._room_changed, self._settled = threading.Condition(lock), threading.Condition(lock)
        self._closed = threading.Event()
        # The levels of each consumed queue, as the present receivers know them.
        self._queues: dict[str, tuple[str, ...]] = {}
        # Also the queues that are no longer consumed, whose tasks may still run.
        self._ack_waits: dict[str, float] = {}
        self._receivers: list[threading.Thread] = []
        self._receivers_stop = threading.Event()
        self._extended_at = time.monotonic()
        inbox.repeat("settlement of tasks", self._settle_batch, self._closed)
        inbox.repeat("extension of leases", self._extend_if_due, self._closed)
        inbox.repeat("review of queues", self._review_queues, self._closed)

    @property
    def _lease(self) -> float:
        """One receive serves several queues, so all get the shortest ack wait among them."""
        return min(self._ack_waits.copy().values(), default=LEASE_DEFAULT)

    def set_prefetch_count(self, count: int) -> None:
        with self._room_changed:
            self._ledger.prefetch_count = count
            self._room_changed.notify_all()

    def add_queue(self, name: str) -> None:
        queue = self._topology.queue(name)
        self._ack_waits[name] = queue.lease
        with self._room_changed:
            self._queues[name] = queue.levels
            self._restart_receivers()

    def remove_queue(self, name: str) -> None:
        with self._room_changed:
            self._queues.pop(name, None)
            self._restart_receivers()

    def get(self, name: str) -> tuple[str, Message] | None:
        queue = self._topology.queue(name)
        self._ack_waits[name] = queue.lease
        for message in self._client.receive(queue.levels[::-1], ack_wait=self._lease):
            with self._room_changed:
                if (tag := self._ledger.admit(message)) and self._ledger.deliver(tag):
                    return tag, message
        return None

    def settle(self, tag: str, verb: Verb, reason: str | None = None) -> None:
        with self._settled:
            if not self._ledger.has_settlements:
                self._settled.notify()
            self._ledger.settle(tag, verb, reason)
            if self._ledger.room == 1 or self._is_half_free():
                self._room_changed.notify_all()

    def close(self) -> None:
        """Sends the last settlements, and returns the other messages to their queues."""
        with self._settled:
            self._closed.set()
            self._queues.clear()
            self._restart_receivers()
            self._settled.notify()
        deadline = time.monotonic() + RECEIVE_WAIT + SHORT_TIMEOUT
        self._return_all()
        for receiver in self._receivers:
            receiver.join(max(0, deadline - time.monotonic()))
        self._return_all()

    def _return_all(self) -> None:
        with self._settled:
            self._ledger.return_all()
        try:
            self._send_settlements(client_of(self._topology.address, SHORT_TIMEOUT))
        except StormoError as error:
            log.warning("Unsettled tasks will be delivered again when their lease ends: %s", error)

    def _restart_receivers(self) -> None:
        """Starts one thread for each group of queues that fits into a receive. The earlier threads end after their request."""
        self._receivers_stop.set()
        self._room_changed.notify_all()
        groups: list[dict[str, tuple[str, ...]]] = []
        for name, levels in self._queues.items():
            if not groups or sum(map(len, groups[-1].values())) + len(levels) > QUEUES_PER_RECEIVE:
                groups.append({})
            groups[-1][name] = levels
        stop = self._receivers_stop = threading.Event()
        self._receivers = [receiver for receiver in self._receivers if receiver.is_alive()]
        for group in groups:
            self._receivers.append(
                self._inbox.repeat("receipt of tasks", partial(self._receive, group, stop), stop, delay=START_DELAY)
            )

    def _is_half_free(self) -> bool:
        return self._ledger.room * 2 >= self._ledger.capacity

    def _receive(self, group: dict[str, tuple[str, ...]], stop: threading.Event) -> None:
        with self._room_changed:
            self._room_changed.wait_for(lambda: self._ledger.room or stop.is_set())
            self._room_changed.wait_for(lambda: self._is_half_free() or stop.is_set(), RECEIVE_LINGER)
            room = min(self._ledger.room, BATCH_MAX)
        if stop.is_set() or not room:
            return
        names = {level: name for name, levels in group.items() for level in reversed(levels)}
        try:
            messages = self._client.receive(list(names), limit=room, wait=RECEIVE_WAIT, ack_wait=self._lease)
        except NotFound:
            for name in group:
                self._topology.recreate_queue(name)
            stop.wait(TICK)
            return
        if not messages:
            return
        # A receive prefers its first queue, so the one that was served goes last.
        name = names[messages[0].queue]
        group[name] = group.pop(name)
        with self._settled:
            tags = [(self._ledger.admit(message), message) for message in messages]
            if name not in self._queues:
                for tag, _ in tags:
                    self._ledger.settle(tag or "", "release")
                self._settled.notify()
        self._inbox.post([partial(self._hand_over, name, tag, message) for tag, message in tags if tag])

    def _hand_over(self, name: str, tag: str, message: Message) -> bool:
        with self._settled:
            if not self._ledger.deliver(tag):
                return False
        if name in self._queues:
            return self._deliver(name, tag, message)
        self.settle(tag, "release")
        return False

    def _settle_batch(self) -> None:
        with self._settled:
            self._settled.wait_for(lambda: self._ledger.has_settlements or self._closed.is_set())
        if not self._closed.wait(SETTLE_LINGER):
            self._send_settlements(self._client)

    def _send_settlements(self, client: Client) -> None:
        groups: dict[tuple[Verb, str, str | None], list[Settlement]] = defaultdict(list)
        with self._settled:
            for settlement in self._ledger.settlements():
                groups[settlement.verb, settlement.message.queue, settlement.reason].append(settlement)
        for (verb, queue, reason), group in groups.items():
            for batch in _batches(group):
                _send_receipts(_request_for(client, verb, queue, reason), [settlement.message for settlement in batch])
                with self._settled:
                    was_full = not self._ledger.room
                    self._ledger.confirm(batch)
                    if was_full:
                        self._room_changed.notify_all()

    def _extend_if_due(self) -> None:
        if self._closed.wait(min(TICK, self._lease / EXTENSIONS_PER_LEASE)):
            return
        if (now := time.monotonic()) - self._extended_at < self._lease / EXTENSIONS_PER_LEASE:
            return
        groups: dict[str, list[Message]] = defaultdict(list)
        with self._settled:
            for message in self._ledger.held():
                groups[message.queue].append(message)
        for queue, group in groups.items():
            for batch in _batches(group):
                self._report_lost(_send_receipts(partial(self._client.extend, queue, ack_wait=self._lease), batch))
        self._extended_at = now

    def _report_lost(self, stale: list[Message]) -> None:
        with self._settled:
            held = {message.receipt for message in self._ledger.held()}
        if lost := [message for message in stale if message.receipt in held]:
            log.warning("The lease of %d tasks of %s has ended, so another worker may run them too", len(lost), lost[0].queue)

    def _review_queues(self) -> None:
        """Follows the queues' levels and ack waits."""
        if self._closed.wait(TICK):
            return
        with self._room_changed:
            names = list(self._queues)
        for name in names:
            # The receivers report an outage.
            with suppress(*OUTAGES):
                self._topology.refresh_queue(name)
            queue = self._topology.queue(name)
            self._ack_waits[name] = queue.lease
            with self._room_changed:
                if self._queues.get(name, queue.levels) != queue.levels:
                    self._queues[name] = queue.levels
                    self._restart_receivers()
