"""Receives the messages of a channel's work queues, in threads beside Celery's event loop."""

import math
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Literal, TypeAlias

from .. import Message, NotFound, StormoError, Unavailable
from .._http import now
from .._queues import BATCH_MAX
from . import _revocations
from ._inbox import Inbox
from ._leases import TICK, leases_of
from ._ledger import Settlement, Verb
from ._parts import Parts, is_reference
from ._requests import OUTAGES, SHORT_TIMEOUT, broker_client, is_stopping, log
from ._topology import LEASE_DEFAULT, PARTITION_PLACES, Topology
from ._worker import this_worker

# Whether a reserved task may start. A dropped one concerns no other task, whereas a disconnection returns all.
Clearance: TypeAlias = Literal["start", "dropped", "disconnected"]

# The most messages that a channel holds if its prefetch count sets no limit.
HELD_DEFAULT_MAX = 1000
# The gateway's limit for one request.
QUEUES_PER_RECEIVE = 16
# All durations are seconds. A closing channel lets its receive end, because the messages of a lost response wait for their lease.
RECEIVE_WAIT = 2.0
# A busy channel waits this long for half of its prefetch count to become free.
RECEIVE_LINGER = 0.02
# Celery adds and removes its queues one by one. The receivers that this replaces at once send no request.
START_DELAY = 0.05
# How often a worker may warn that a queue's partition is full.
WARNING_INTERVAL = 300.0


class Consumer:
    """`deliver` gets a Celery queue's name, a tag and a message, in the draining thread. `keep` gets each consumed queue regularly.

    Any thread may settle.
    """

    def __init__(self, topology: Topology, inbox: Inbox, deliver: Callable[[str, str, Message], bool], keep: Callable[[str], None]) -> None:
        # Only a connection error makes a worker drop its reserved tasks. A channel without any waits through an outage.
        self.serves_worker = False
        self._topology = topology
        self._client = broker_client(topology.address)
        self._inbox = inbox
        self._deliver, self._keep = deliver, keep
        self._leases = leases_of(topology.address)
        self._ledger, self._room_changed = self._leases.ledger, self._leases.room_changed
        self._capacity = HELD_DEFAULT_MAX
        self._worker = this_worker()
        # The messages in the inbox.
        self._undelivered = 0
        # The room that each waiting receiver needs.
        self._wanted: list[int] = []
        self._warn_at: dict[str, float] = {}
        self._closed = threading.Event()
        self._is_disconnected = False
        # The early acknowledgements of the event loop's present turn, by queue.
        self._unwritten: dict[str, list[Settlement]] = {}
        # The levels of each consumed queue, as the present receivers know them.
        self._queues: dict[str, tuple[str, ...]] = {}
        self._receivers: list[threading.Thread] = []
        self._receivers_stop = threading.Event()
        self._ack_waits: dict[str, float] = {}
        inbox.repeat("review of queues", self._review_queues, self._closed)

    @property
    def _lease(self) -> float:
        """One receive serves several queues, so all get the shortest ack wait among them."""
        return min(self._ack_waits.copy().values(), default=LEASE_DEFAULT)

    @property
    def _room(self) -> int:
        room = self._ledger.room(self, self._capacity)
        if not (reserve := self._worker.reserve) or self._capacity <= reserve.size:
            return room
        # A task that consumes messages itself must not wait for the pool.
        waiting = self._undelivered + (reserve.count_waiting() if self.serves_worker else 0)
        return max(0, min(room, reserve.room(min(waiting, self._ledger.count_held(self)))))

    def set_prefetch_count(self, count: int) -> None:
        with self._room_changed:
            self._capacity = count or HELD_DEFAULT_MAX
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
        queue, began = self._topology.queue(name), now()
        try:
            messages = self._client.receive(queue.levels[::-1], ack_wait=queue.lease)
        except NotFound:
            self._topology.recreate_queue(name)
            return None
        for tag, message in self._admit(messages, queue.lease, began):
            with self._room_changed:
                if self._ledger.deliver(tag, self):
                    return tag, message
        return None

    def holds(self, tag: str) -> bool:
        return self._ledger.find(tag, self) is not None

    def is_refused(self, tag: str) -> bool:
        return bool((held := self._ledger.find(tag, self)) and held.is_lost)

    def clear_start(self, tag: str, acks_early: bool) -> Clearance:
        """Disconnects if it is unknown whether another worker could start the task too."""
        try:
            if acks_early and not self._is_disconnected:
                self._leases.early_acks.connect()
            with self._room_changed:
                if self._ledger.drop_if_refused(tag, self):
                    self._wake_receivers()
                    return "dropped"
                if not self._ledger.may_start(tag, self, now()):
                    raise Unavailable("the lease of a reserved task is in doubt")
        except StormoError as error:
            self.disconnect(error)
        return "disconnected" if self._is_disconnected else "start"

    def wake_loop(self) -> None:
        self._inbox.post([])

    def start(self, tag: str, is_running: Callable[[], bool]) -> None:
        with self._room_changed:
            self._ledger.start(tag, self, is_running)

    def acknowledge(self, tag: str, loop: Any = None) -> None:
        """Only the acknowledgement of a task that has run may wait. Given an event loop, those of one turn share a request."""
        if not (held := self._ledger.find(tag, self)) or not (settlement := self.settle(tag, "ack")) or held.is_running:
            return
        if not loop:
            self._write_acks({settlement.message.queue: [settlement]})
            return
        if not self._unwritten:
            loop.call_soon(self._write_acks, self._unwritten)
        self._unwritten.setdefault(settlement.message.queue, []).append(settlement)

    def _write_acks(self, settlements: dict[str, list[Settlement]]) -> None:
        while settlements:
            try:
                self._leases.early_acks.write(*settlements.popitem())
            except StormoError as error:
                self.disconnect(error)

    def settle(self, tag: str, verb: Verb, reason: str | None = None) -> Settlement | None:
        with self._room_changed:
            if not self._ledger.has_settlements:
                self._leases.settled.notify()
            settlement = self._ledger.settle(tag, self, verb, reason)
            self._wake_receivers()
        return settlement

    def disconnect(self, error: StormoError) -> None:
        if self.serves_worker and not self._is_disconnected:
            self._is_disconnected = True
            self._receivers_stop.set()
            if not self._closed.is_set():
                self._inbox.fail(error)

    def close(self) -> None:
        """Returns the messages to their queues, except the running tasks of a worker that goes on."""
        with self._room_changed:
            self._closed.set()
            self._queues.clear()
            self._restart_receivers()
            self._ledger.close(self, now(), keeps_running=not is_stopping())
            self._leases.settled.notify()
        if self._is_disconnected:
            return
        deadline = time.monotonic() + RECEIVE_WAIT + SHORT_TIMEOUT
        for receiver in self._receivers:
            receiver.join(max(0, deadline - time.monotonic()))
        self._leases.flush()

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

    def _await_room(self, wanted: int, stop: threading.Event, timeout: float | None = None) -> None:
        self._wanted.append(wanted)
        self._room_changed.wait_for(lambda: self._room >= wanted or stop.is_set(), timeout)
        self._wanted.remove(wanted)

    def _wake_receivers(self) -> None:
        if self._wanted and self._room >= min(self._wanted):
            self._room_changed.notify_all()

    def _receive(self, group: dict[str, tuple[str, ...]], stop: threading.Event) -> None:
        with self._room_changed:
            self._await_room(1, stop)
            reserve = self._worker.reserve
            self._await_room(math.ceil(min(self._capacity, reserve.size if reserve else math.inf) / 2), stop, RECEIVE_LINGER)
            room = min(self._room, BATCH_MAX)
        if stop.is_set() or not room:
            return
        names = {level: name for name, levels in group.items() for level in reversed(levels)}
        lease, began = self._lease, now()
        try:
            messages = self._client.receive(list(names), limit=room, wait=RECEIVE_WAIT, ack_wait=lease)
        except NotFound:
            for name in group:
                self._topology.recreate_queue(name)
            stop.wait(TICK)
            return
        except OUTAGES as error:
            self.disconnect(error)
            raise
        if not messages:
            self._warn_of_full_partitions(group)
            return
        # A receive prefers its first queue, so the one that was served goes last.
        name = names[messages[0].queue]
        group[name] = group.pop(name)
        # The response may have waited while the process stood still.
        admitted = self._admit(messages, lease, min(now(), began + RECEIVE_WAIT))
        self._worker.await_commands()
        if name not in self._queues:
            self._release(admitted)
            return
        with self._room_changed:
            self._undelivered += len(admitted)
        self._inbox.post([partial(self._hand_over, name, tag, message) for tag, message in admitted])

    def _warn_of_full_partitions(self, group: dict[str, tuple[str, ...]]) -> None:
        for name in group:
            if self._topology.queue(name).is_crowded and now() >= self._warn_at.get(name, 0):
                self._warn_at[name] = now() + WARNING_INTERVAL
                log.warning(
                    "This worker gets no tasks of %s, because workers hold all %d places of their partition. Producers use more "
                    'partitions with broker_transport_options = {"keep_order": False}.',
                    name,
                    PARTITION_PLACES,
                )

    def _admit(self, messages: list[Message], lease: float, since: float) -> list[tuple[str, Message]]:
        """Returns the messages to deliver, each with its whole content."""
        with self._room_changed:
            admitted = [(tag, message) for message in messages if (tag := self._ledger.admit(message, self, lease, since))]
        try:
            whole = [(tag, found) for tag, message in admitted if (found := self._with_parts(tag, message))]
            _revocations.recall(self._topology.address, [message.data for _, message in whole])
        except BaseException:
            self._release(admitted)
            raise
        return whole

    def _with_parts(self, tag: str, message: Message) -> Message | None:
        if not is_reference(message.data):
            return message
        if (data := Parts(self._topology.address, self._topology.client).load(message.data)) is not None:
            return replace(message, data=data)
        log.error("The message %s of %s becomes a dead letter, because its parts are gone", message.id, message.queue)
        self.settle(tag, "reject", "the parts of this large message are gone")
        return None

    def _release(self, admitted: list[tuple[str, Message]]) -> None:
        for tag, _ in admitted:
            self.settle(tag, "release")

    def _hand_over(self, name: str, tag: str, message: Message) -> bool:
        with self._room_changed:
            self._undelivered -= 1
            if not self._ledger.deliver(tag, self):
                return False
            # Celery may keep this task where it needs no slot.
            if not self._undelivered:
                self._wake_receivers()
        if name in self._queues:
            return self._deliver(name, tag, message)
        self.settle(tag, "release")
        return False

    def _review_queues(self) -> None:
        """Follows the worker's rate, and the queues' levels and ack waits."""
        if self._closed.wait(TICK):
            return
        if reserve := self._worker.reserve:
            reserve.follow_rate(now())
        with self._room_changed:
            self._wake_receivers()
            names = list(self._queues)
        for name in names:
            # The receivers report an outage.
            with suppress(*OUTAGES):
                self._keep(name)
                self._topology.refresh_queue(name)
            queue = self._topology.queue(name)
            self._ack_waits[name] = queue.lease
            with self._room_changed:
                if self._queues.get(name, queue.levels) != queue.levels:
                    self._queues[name] = queue.levels
                    self._restart_receivers()
