"""The queues and bindings of an application. The cluster stores them, so that all processes route alike."""

import math
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Any

from .. import Client, NotFound
from ._address import Address
from ._libraries import virtual
from ._requests import CLIENTS_MAX, TIMEOUT, broker_client, persist
from ._temporary import NAMES_MAX, TemporaryQueues

# Each level of priority above 0 is a further queue, and one receive takes 16.
LEVELS_MAX = 10
# The seconds for which a process relies on the settings and bindings that it has read.
SETTINGS_AGE_MAX = 10.0
ROUTES_AGE_MAX = 1.0
# The lease of a queue whose ack wait is 0.
LEASE_DEFAULT = 30.0
# The most messages of one partition that workers can hold.
PARTITION_PLACES = 4096


@dataclass(frozen=True)
class WorkQueue:
    """A Celery queue. `levels` has one of Stormo's queues for each level of priority, the lowest first."""

    levels: tuple[str, ...]
    max_priority: int
    lease: float
    read_at: float
    # Whether tasks of the lowest level waited while workers held as many as one partition can give.
    is_crowded: bool

    def level_for(self, priority: object) -> str:
        if not self.max_priority or not isinstance(priority, int):
            return self.levels[0]
        return self.levels[min(max(priority, 0), self.max_priority) * (len(self.levels) - 1) // self.max_priority]


def match(kind: str, bindings: Iterable[tuple[str, str]], routing_key: str) -> list[str]:
    """Returns the queues whose bindings an exchange of this type finds for a routing key."""
    rules = virtual.Channel.exchange_types[kind](None)
    table = [rules.prepare_bind(queue, "", pattern, None) for pattern, queue in bindings]
    return sorted(rules.lookup(table, "", routing_key, None))


@dataclass(frozen=True)
class Routes:
    """An exchange's bindings, as pairs of a routing key and a work queue. `is_broadcast` says that it has had a subscriber."""

    type: str = "direct"
    bindings: frozenset[tuple[str, str]] = frozenset()
    is_broadcast: bool = False

    @staticmethod
    def from_stored(value: Any) -> "Routes":
        return Routes(value["type"], frozenset(map(tuple, value["bindings"])), value["broadcast"]) if value else Routes()

    def queues_for(self, routing_key: str) -> list[str]:
        return match(self.type, self.bindings, routing_key)

    def stored(self) -> object:
        return {"type": self.type, "bindings": sorted(self.bindings), "broadcast": self.is_broadcast}


class Topology:
    """Reads before it writes, so a producer needs no right to create what exists. Threads share it: each step is atomic."""

    def __init__(self, address: Address) -> None:
        self.address = address
        self.temporary = TemporaryQueues(address)
        self._queues: dict[str, WorkQueue] = {}
        self._routes: dict[str, tuple[Routes, float]] = {}

    @property
    def client(self) -> Client:
        return broker_client(self.address, TIMEOUT)

    def queue(self, name: str, max_priority: int = 0) -> WorkQueue:
        """Returns a queue, and creates what it lacks. Its highest priority only grows, so no level is left without workers."""
        known = self._queues.get(name)
        if not known or known.max_priority < max_priority:
            if len(self._queues) >= NAMES_MAX:
                self._queues = {}
            known = self._queues[name] = persist(lambda: self._declare(name, max_priority))
        return known

    def refresh_queue(self, name: str) -> None:
        """Learns of levels that another process has added, and of a changed ack wait."""
        known = self.queue(name)
        if time.monotonic() - known.read_at > SETTINGS_AGE_MAX:
            self._queues[name] = self._declare(name, known.max_priority, existing=len(known.levels))

    def recreate_queue(self, name: str) -> None:
        """Creates the levels that an operator has deleted."""
        self._queues[name] = persist(lambda: self._declare(name, self.queue(name).max_priority))

    def has_queue(self, name: str) -> bool:
        with suppress(NotFound):
            return bool(self.client.describe_queue(self.address.queue(name)))
        return False

    def count_ready(self, name: str) -> int:
        try:
            return sum(persist(lambda: [self.client.describe_queue(level)["ready"] or 0 for level in self.queue(name).levels]))
        except NotFound:
            self.recreate_queue(name)
            return 0

    def purge_queue(self, name: str) -> int:
        self.recreate_queue(name)
        count = self.count_ready(name)
        for level in self.queue(name).levels:
            self.client.purge_queue(level)
        return count

    def stored_levels(self, name: str) -> list[str]:
        return [self.address.queue(name, level) for level in range(min(self._stored_priority(name), LEVELS_MAX) + 1)]

    def unbind_everywhere(self, name: str) -> None:
        def without(routes: Routes) -> Routes:
            return replace(routes, bindings=frozenset(binding for binding in routes.bindings if binding[1] != name))

        for entry in list(self.client.scan(prefix := self._routes_key(""))):
            if without(routes := Routes.from_stored(entry.value)) != routes:
                self.change_routes(entry.key.removeprefix(prefix), without)

    def delete_queue(self, name: str) -> None:
        for level in self.stored_levels(name):
            with suppress(NotFound):
                self.client.delete_queue(level)
        self.client.delete(self._priority_key(name))
        self._queues.pop(name, None)

    def create(self, queue: str, dead_letters: str) -> dict[str, Any]:
        """Returns the description of one of Stormo's queues. An existing one keeps the settings that an operator gave it."""
        with suppress(NotFound):
            return self.client.describe_queue(queue)
        self.client.create_queue(queue, queue, owns_topic=True, max_attempts=math.inf, dead_letter_topic=dead_letters)
        return self.client.describe_queue(queue)

    def routes(self, exchange: str, age_max: float = ROUTES_AGE_MAX) -> Routes:
        routes, read_at = self._routes.get(exchange, (Routes(), -math.inf))
        if (now := time.monotonic()) - read_at >= age_max:
            entry = persist(lambda: self.client.get(self._routes_key(exchange)))
            routes = Routes.from_stored(entry and entry.value)
            self._routes[exchange] = (routes, now)
        return routes

    def routes_for(self, exchange: str, routing_key: str) -> Routes:
        """Reads the routes again before it lets a message go nowhere."""
        routes = self.routes(exchange)
        return routes if routes.is_broadcast or routes.queues_for(routing_key) else self.routes(exchange, age_max=0)

    def change_routes(self, exchange: str, change: Callable[[Routes], Routes]) -> None:
        if change(routes := self.routes(exchange, age_max=0)) != routes:
            key = self._routes_key(exchange)
            persist(lambda: self.client.update(key, lambda value: change(Routes.from_stored(value)).stored()))
            self._routes.pop(exchange, None)

    def _declare(self, name: str, max_priority: int, existing: int = 0) -> WorkQueue:
        stored = self._stored_priority(name)
        # The number is stored first, so a worker knows of each level that can hold a task.
        if stored < max_priority:
            stored = self.client.update(self._priority_key(name), lambda value: max(value, max_priority), default=0)
        levels = tuple(self.address.queue(name, level) for level in range(min(stored, LEVELS_MAX) + 1))
        lowest = self.create(levels[0], self.address.dead_letters(name))
        for level in levels[max(1, existing) :]:
            self.create(level, self.address.dead_letters(name))
        is_crowded = bool(lowest["ready"]) and lowest["in_flight"] + lowest["delayed"] >= PARTITION_PLACES
        return WorkQueue(levels, stored, lowest["ack_wait_sec"] or LEASE_DEFAULT, time.monotonic(), is_crowded)

    def _stored_priority(self, name: str) -> int:
        entry = self.client.get(self._priority_key(name))
        return int(entry.value) if entry else 0

    def _priority_key(self, name: str) -> str:
        return self.address.key(f"priorities/{name}")

    def _routes_key(self, exchange: str) -> str:
        return self.address.key(f"exchanges/{exchange}")


@lru_cache(maxsize=CLIENTS_MAX)
def topology_of(address: Address) -> Topology:
    return Topology(address)
