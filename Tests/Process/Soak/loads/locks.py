"""Two owners take turns at one lock."""

import asyncio
import contextlib
import functools
import time

import stormo

from .load import Load

OWNERS = ("ada", "bob")


class Locks(Load):
    """Leases never overlap, tokens grow, and no write of an earlier holder passes the fence."""

    name = "locks"
    activities = OWNERS

    async def start(self, client):
        self._last, self._turns = None, 0
        for owner in OWNERS:
            self.produce(4, functools.partial(self._take_turn, owner))

    async def _take_turn(self, owner):
        began = time.monotonic()
        with contextlib.suppress(stormo.LockHeld, stormo.LockLost):
            async with self.client.lock("turn", ttl=6, wait=3, owner=owner) as lock:
                lock.check()
                previous, self._last = self._last, lock
                if previous and (previous.held or previous.token >= lock.token):
                    self.fail(f"{owner} got token {lock.token} after {previous.token}, whose `held` is {previous.held}")
                await asyncio.sleep(self.random.uniform(0.5, 1.5))
                await self._write_fenced(lock)
            self._turns += 1
            self.progress.mark(owner, began)

    async def _write_fenced(self, lock):
        try:
            [before] = (await self.client.transact(checks=[lock], reads=["fenced"], writes=[stormo.Put("fenced", lock.token)])).reads
        except stormo.Conflict as refusal:
            if lock.held:
                self.fail(f"the lock ended before its lease: {refusal}")
        else:
            if before and before.value >= lock.token:
                self.fail(f"token {lock.token} wrote after {before.value}")

    async def problems(self):
        if owner := await self.client.lock_owner("turn"):
            yield f"{owner} still holds the lock"

    def summary(self):
        return f"{self._turns:,} turns"
