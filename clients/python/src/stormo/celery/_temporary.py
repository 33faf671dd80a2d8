"""The queues of tasks or replies that end when no process uses them any more."""

import time
from contextlib import suppress

from .. import Denied, Put
from ._address import Address
from ._parts import TTL_MAX
from ._requests import TIMEOUT, broker_client, persist

# The seconds for which a queue without an expiry outlasts its last consumer.
LIFETIME_DEFAULT = 60.0
RENEWALS_PER_LIFETIME = 3
NAMES_MAX = 4096


class TemporaryQueues:
    """`temporary/NAME` lists such a queue, and its users renew `in-use/NAME`. `Sweeper` deletes it. Each step is atomic."""

    def __init__(self, address: Address) -> None:
        self._address = address
        self._renew_at: dict[str, float] = {}
        self._lasting: set[str] = set()

    def make_lasting(self, name: str) -> None:
        """An earlier deployment may have declared the queue as temporary."""
        if name in self._lasting:
            return
        client, key = broker_client(self._address, TIMEOUT), self._address.key(f"temporary/{name}")
        if persist(lambda: client.get(key)):
            with suppress(Denied):
                persist(lambda: client.delete(key))
        self._lasting = {name} | (self._lasting if len(self._lasting) < NAMES_MAX else set())

    def keep(self, name: str, expires: float | None) -> None:
        if (now := time.monotonic()) < self._renew_at.get(name, 0):
            return
        interval = (lifetime := expires or LIFETIME_DEFAULT) / RENEWALS_PER_LIFETIME
        writes = [
            Put(self._address.key(f"in-use/{name}"), True, ttl=min(max(1, lifetime + interval), TTL_MAX)),
            Put(self._address.key(f"temporary/{name}"), {"drops_messages": bool(expires)}),
        ]
        with suppress(Denied):
            persist(lambda: broker_client(self._address, TIMEOUT).transact(writes=writes, idempotency_key=False))
        if len(self._renew_at) >= NAMES_MAX:
            self._renew_at = {}
        self._renew_at[name] = now + interval
