"""Extends and settles the messages that a process holds, in threads that outlast its connections."""

import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Protocol, TypeAlias

from .. import Client, Message, Refused, StormoError, Unavailable
from .._http import now
from ._address import Address
from ._early_acks import EarlyAcks
from ._ledger import Ledger, Settlement, Verb
from ._parts import Parts
from ._requests import OUTAGES, batches, broker_client, log, repeat
from ._services import Services

# Sends the receipts of messages, and returns the stale ones.
ReceiptRequest: TypeAlias = Callable[[list[Message]], list[Message]]

# All durations are seconds. A settlement waits this long for further ones.
SETTLE_LINGER = 0.02
# How often the leases are reviewed.
TICK = 0.25


class Holder(Protocol):
    def disconnect(self, error: StormoError) -> None:
        """Learns that its reserved tasks may go to another worker."""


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


class Leases:
    """`lock` guards the ledger."""

    def __init__(self, address: Address) -> None:
        self.ledger: Ledger[Holder] = Ledger()
        self.lock = threading.Lock()
        self.room_changed, self.settled = threading.Condition(self.lock), threading.Condition(self.lock)
        self.early_acks = EarlyAcks(address)
        self._client = broker_client(address)
        self._parts = Parts(address, self._client)

    def start(self) -> None:
        for name, step in (("settlement of tasks", self._settle_batch), ("extension of leases", self._review)):
            repeat(name, step, threading.Event(), partial(log.error, "The %s has failed: %r", name))

    def flush(self) -> None:
        try:
            self._send_settlements()
        except StormoError as error:
            log.warning("Unsettled tasks will be delivered again when their lease ends: %s", error)

    def _settle_batch(self) -> None:
        with self.settled:
            self.settled.wait_for(lambda: self.ledger.has_settlements)
        time.sleep(SETTLE_LINGER)
        with self._reporting_outage():
            self._send_settlements()

    def _send_settlements(self) -> None:
        with self.lock:
            waiting = self.ledger.settlements()
        confirmed = set(self.early_acks.take_confirmed())
        self._confirm(list(confirmed))
        groups: dict[tuple[Verb, str, str | None], list[Settlement]] = defaultdict(list)
        for settlement in waiting:
            if settlement not in confirmed:
                groups[settlement.verb, settlement.message.queue, settlement.reason].append(settlement)
        for (verb, queue, reason), group in groups.items():
            for batch in batches(group):
                _send_receipts(_request_for(self._client, verb, queue, reason), [settlement.message for settlement in batch])
                self._confirm(batch)

    def _confirm(self, settlements: list[Settlement]) -> None:
        for settlement in settlements:
            if settlement.verb == "ack":
                self._parts.delete(settlement.message.data)
        with self.lock:
            if self.ledger.is_full:
                self.room_changed.notify_all()
            self.ledger.confirm(settlements)

    def _review(self) -> None:
        time.sleep(TICK)
        groups: dict[tuple[str, float], list[Message]] = defaultdict(list)
        with self.lock:
            self.ledger.return_abandoned(now())
            if self.ledger.has_settlements:
                self.settled.notify()
            for held in self.ledger.due_extensions(now()):
                groups[held.message.queue, held.lease].append(held.message)
        with self._reporting_outage():
            for (queue, lease), group in groups.items():
                for batch in batches(group):
                    self._extend(queue, batch, lease)
        with self.lock:
            in_doubt = self.ledger.owners_in_doubt(now())
        for holder in in_doubt:
            holder.disconnect(Unavailable("the lease of a reserved task has ended"))

    def _extend(self, queue: str, messages: list[Message], lease: float) -> None:
        sent_at = now()
        stale = _send_receipts(partial(self._client.extend, queue, ack_wait=lease), messages)
        with self.lock:
            lost = self.ledger.renew(messages, stale, sent_at)
        if lost:
            log.warning("%d tasks of %s were purged, or their lease has ended so that another worker may run them", lost, queue)

    @contextmanager
    def _reporting_outage(self) -> Iterator[None]:
        try:
            yield
        except OUTAGES as error:
            with self.lock:
                holders = self.ledger.owners()
            for holder in holders:
                holder.disconnect(error)
            raise


_services: Services[Leases] = Services()


def leases_of(address: Address) -> Leases:
    return _services.get(address, lambda: Leases(address))


def return_all() -> None:
    """Settles what closed channels have left, before the process ends."""
    for leases in _services.all():
        with leases.lock:
            for holder in leases.ledger.owners():
                leases.ledger.close(holder, now(), keeps_running=False)
        leases.flush()
