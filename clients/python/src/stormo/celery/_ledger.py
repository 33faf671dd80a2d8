"""Decides what becomes of the messages that a channel has received. It does no I/O, and its owner locks it."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal, TypeAlias

from .. import Message

Verb: TypeAlias = Literal["ack", "nack", "release", "reject"]

# The most messages that a channel holds if its prefetch count sets no limit.
HELD_DEFAULT_MAX = 1000
# A channel receives nothing while this many settlements wait for the cluster.
SETTLEMENTS_MAX = 4096


@dataclass(frozen=True, eq=False)
class Settlement:
    verb: Verb
    message: Message
    reason: str | None = None


def tag_of(message: Message) -> str:
    """Names a record in all of its deliveries. The time tells apart the records of a queue that was created again."""
    return f"{message.queue}/{message.id}/{message.timestamp.timestamp()}"


class Ledger:
    """A message is held from its arrival until Celery settles it. Its settlement then waits until the cluster confirms it."""

    def __init__(self) -> None:
        self.prefetch_count = 0
        self._held: dict[str, Message] = {}
        self._undelivered: set[str] = set()
        self._settlements: dict[str, Settlement] = {}

    @property
    def capacity(self) -> int:
        return self.prefetch_count or HELD_DEFAULT_MAX

    @property
    def room(self) -> int:
        return 0 if len(self._settlements) >= SETTLEMENTS_MAX else max(0, self.capacity - len(self._held))

    @property
    def has_settlements(self) -> bool:
        return bool(self._settlements)

    def held(self) -> list[Message]:
        return list(self._held.values())

    def settlements(self) -> list[Settlement]:
        return list(self._settlements.values())

    def admit(self, message: Message) -> str | None:
        """Returns the tag of a message to deliver. One that returns after an outage only renews its receipt, and runs no second time."""
        tag = tag_of(message)
        earlier = self._settlements.pop(tag, None)
        if earlier and earlier.verb in ("ack", "reject"):
            self._settlements[tag] = Settlement(earlier.verb, message, earlier.reason)
            return None
        is_new = tag not in self._held
        self._held[tag] = message
        if is_new:
            self._undelivered.add(tag)
        return tag if is_new else None

    def deliver(self, tag: str) -> bool:
        """Records that Celery gets a message. Returns False if the message was returned meanwhile."""
        is_waiting = tag in self._undelivered
        self._undelivered.discard(tag)
        return is_waiting

    def settle(self, tag: str, verb: Verb, reason: str | None = None) -> None:
        self._undelivered.discard(tag)
        if message := self._held.pop(tag, None):
            self._settlements[tag] = Settlement(verb, message, reason)

    def return_all(self) -> None:
        """A task that Celery has got may have begun, so its attempt counts and it returns as redelivered."""
        for tag in list(self._held):
            self.settle(tag, "release" if tag in self._undelivered else "nack")

    def confirm(self, settlements: Iterable[Settlement]) -> None:
        for settlement in settlements:
            if self._settlements.get(tag := tag_of(settlement.message)) is settlement:
                del self._settlements[tag]
