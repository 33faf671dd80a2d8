"""Decides what becomes of the messages that a process has received. It does no I/O, and its owner locks it."""

import math
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Generic, Literal, TypeAlias, TypeVar

from .. import Message

Verb: TypeAlias = Literal["ack", "nack", "release", "reject"]
Owner = TypeVar("Owner")

# A process receives nothing while this many settlements wait for the cluster.
SETTLEMENTS_MAX = 4096
# A lease is in doubt after this share of its time.
SAFE_SHARE = 0.9
EXTENSIONS_PER_LEASE = 3
# The seconds in which Celery must settle an ended task of a closed channel. It never settles one that it has cancelled.
SETTLE_GRACE = 3.0


@dataclass(frozen=True, eq=False)
class Settlement:
    verb: Verb
    message: Message
    reason: str | None = None


@dataclass(eq=False)
class Held(Generic[Owner]):
    message: Message
    owner: Owner
    lease: float
    # When the present lease began at the earliest.
    renewed_at: float
    is_delivered: bool = False
    # Whether the cluster has refused the receipt.
    is_lost: bool = False
    # Set once the task has started.
    is_running: Callable[[], bool] | None = None
    # Finite once the owner has closed.
    seen_running_at: float = math.inf

    def is_safe(self, now: float) -> bool:
        return not self.is_lost and now < self.renewed_at + self.lease * SAFE_SHARE


def tag_of(message: Message) -> str:
    """Names a record in all of its deliveries. The time tells apart the records of a queue that was created again."""
    return f"{message.queue}/{message.id}/{message.timestamp.timestamp()}"


class Ledger(Generic[Owner]):
    """A message is held from its arrival until Celery settles it. Its settlement then waits until the cluster confirms it.

    An owner stands for a channel. A running task outlasts it, so that a worker can connect again and still finish the task.
    """

    def __init__(self) -> None:
        self._held: dict[str, Held[Owner]] = {}
        self._counts: Counter[Owner] = Counter()
        self._settlements: dict[str, Settlement] = {}

    def room(self, owner: Owner, capacity: int) -> int:
        return 0 if self.is_full else max(0, capacity - self._counts[owner])

    def count_held(self, owner: Owner) -> int:
        return self._counts[owner]

    @property
    def is_full(self) -> bool:
        return len(self._settlements) >= SETTLEMENTS_MAX

    @property
    def has_settlements(self) -> bool:
        return bool(self._settlements)

    def settlements(self) -> list[Settlement]:
        return list(self._settlements.values())

    def owners(self) -> list[Owner]:
        return list(self._counts)

    def find(self, tag: str, owner: Owner) -> Held[Owner] | None:
        held = self._held.get(tag)
        return held if held and held.owner == owner else None

    def admit(self, message: Message, owner: Owner, lease: float, since: float) -> str | None:
        """Returns the tag of a message to deliver. One that returns after an outage only renews its receipt, and runs no second time."""
        tag = tag_of(message)
        earlier = self._settlements.pop(tag, None)
        if earlier and earlier.verb in ("ack", "reject"):
            self._settlements[tag] = Settlement(earlier.verb, message, earlier.reason)
            return None
        if held := self._held.get(tag):
            held.message, held.lease, held.renewed_at, held.is_lost = message, lease, since, False
            return None
        self._held[tag] = Held(message, owner, lease, since)
        self._counts[owner] += 1
        return tag

    def deliver(self, tag: str, owner: Owner) -> bool:
        """Records that Celery gets a message. Returns False if the message was returned meanwhile."""
        if not (held := self.find(tag, owner)) or held.is_delivered:
            return False
        held.is_delivered = True
        return True

    def drop_if_refused(self, tag: str, owner: Owner) -> bool:
        """Forgets a reserved task that was purged, or that another worker has got."""
        if not (held := self.find(tag, owner)) or not held.is_lost:
            return False
        self._remove(tag, owner)
        return True

    def may_start(self, tag: str, owner: Owner, now: float) -> bool:
        return bool((held := self.find(tag, owner)) and held.is_safe(now))

    def start(self, tag: str, owner: Owner, is_running: Callable[[], bool]) -> None:
        if held := self.find(tag, owner):
            held.is_running = is_running

    def settle(self, tag: str, owner: Owner, verb: Verb, reason: str | None = None) -> Settlement | None:
        if not self.find(tag, owner):
            return None
        settlement = self._settlements[tag] = Settlement(verb, self._remove(tag, owner).message, reason)
        return settlement

    def _remove(self, tag: str, owner: Owner) -> Held[Owner]:
        self._counts[owner] -= 1
        if not self._counts[owner]:
            del self._counts[owner]
        return self._held.pop(tag)

    def close(self, owner: Owner, now: float, keeps_running: bool) -> None:
        """A task that Celery has got may have begun, so its attempt counts and it returns as redelivered."""
        for tag, held in list(self._held.items()):
            if held.owner == owner and held.is_running and keeps_running:
                held.seen_running_at = now
            else:
                self.settle(tag, owner, "nack" if held.is_delivered else "release")

    def return_abandoned(self, now: float) -> None:
        for tag, held in [(tag, held) for tag, held in self._held.items() if held.seen_running_at < math.inf]:
            if held.is_running and held.is_running():
                held.seen_running_at = now
            elif now > held.seen_running_at + SETTLE_GRACE:
                self.settle(tag, held.owner, "nack")

    def owners_in_doubt(self, now: float) -> set[Owner]:
        """Returns those that have reserved a task which another worker may have by now. A refused lease is not in doubt."""
        return {held.owner for held in self._held.values() if not (held.is_running or held.is_lost or held.is_safe(now))}

    def due_extensions(self, now: float) -> list[Held[Owner]]:
        """All leases are extended when one is due, so that they share requests."""
        valid = [held for held in self._held.values() if not held.is_lost]
        return valid if any(now >= held.renewed_at + held.lease / EXTENSIONS_PER_LEASE for held in valid) else []

    def renew(self, messages: Iterable[Message], stale: Iterable[Message], sent_at: float) -> int:
        """Records the response to an extension, and returns the number of lost leases."""
        refused, count = {message.receipt for message in stale}, 0
        for message in messages:
            if (held := self._held.get(tag_of(message))) and held.message is message:
                held.renewed_at, held.is_lost = sent_at, message.receipt in refused
                count += held.is_lost
        return count

    def confirm(self, settlements: Iterable[Settlement]) -> None:
        for settlement in settlements:
            if self._settlements.get(tag := tag_of(settlement.message)) is settlement:
                del self._settlements[tag]
