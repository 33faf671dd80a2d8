"""Deletes what ended processes have left: temporary queues, and the parts of messages that no longer exist."""

import time
from contextlib import suppress
from functools import cache

from .. import Conflict, Entry, NotFound
from ._parts import Parts
from ._requests import log
from ._topology import Topology

# All durations are seconds. The pause between sweeps grows with the keys that they read.
INTERVAL_MIN = 10.0
INTERVAL_PER_KEY = 0.1
# A publish that has stored its parts ends within this time.
PUBLISH_MAX = 3600


class Sweeper:
    """Every worker runs one. It deletes only what two sweeps in a row have found unused, so users can renew after an outage."""

    def __init__(self, topology: Topology) -> None:
        self.interval = INTERVAL_MIN
        self._topology = topology
        self._address, self._client = topology.address, topology.client
        self._unused: set[tuple[str, str]] = set()

    def sweep(self) -> None:
        earlier, self._unused = self._unused, set()
        queues, messages = self._list("temporary/"), self._list("parts-of/")
        self.interval = INTERVAL_MIN + (len(queues) + len(messages)) * INTERVAL_PER_KEY
        used, first_due = self._list("in-use/") if queues else {}, cache(self._first_due)
        queues = {name: entry for name, entry in queues.items() if name not in used}
        messages = {
            name: entry
            for name, entry in messages.items()
            if entry.value["sent_at"] + PUBLISH_MAX < time.time() and entry.value["due"] + 1 < first_due(entry.value["queue"])
        }
        for name, entry in queues.items():
            if (entry.key, entry.version) in earlier:
                self._delete_queue(name, entry)
        for name, entry in messages.items():
            if (entry.key, entry.version) in earlier:
                Parts(self._address, self._client).delete_named(name)
                log.info("The parts of a purged or discarded message of %s are deleted", entry.value["queue"])
        self._unused = {(entry.key, entry.version) for entry in (*queues.values(), *messages.values())}

    def _list(self, folder: str) -> dict[str, Entry]:
        prefix = self._address.key(folder)
        return {entry.key.removeprefix(prefix): entry for entry in self._client.scan(prefix)}

    def _delete_queue(self, name: str, entry: Entry) -> None:
        levels = self._topology.stored_levels(name)
        if not entry.value["drops_messages"] and any(self._first_due(level) < float("inf") for level in levels):
            return
        if not self._client.get(self._address.key(f"in-use/{name}")):
            self._topology.unbind_everywhere(name)
            self._topology.delete_queue(name)
            log.info("The temporary queue %s is deleted, because no process uses it", name)
            with suppress(Conflict):
                self._client.delete(entry.key, if_version=entry.version)

    def _first_due(self, queue: str) -> float:
        """Returns 0 if the queue may have a message or an open dead letter, or else the time of its first delayed record."""
        try:
            # A record that fires between the two requests shows in one of them.
            first = next(self._client.scheduled(queue), None)
            counts = self._client.describe_queue(queue)
        except NotFound:
            return float("inf")
        if any(counts[state] != 0 for state in ("ready", "in_flight", "delayed", "dead_open")):
            return 0
        return first.deliver_at.timestamp() if first else float("inf")
