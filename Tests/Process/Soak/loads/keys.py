"""Registers under a watch, and counters."""

import collections
import time

import stormo
from evidence import Ledger, Outcome

from .load import Load, read_counters, together

REGISTERS = [f"register/{number}" for number in range(3)]


class Keys(Load):
    """Each register has one writer, so a read returns its last write, or one of unknown outcome that took effect late."""

    name = "keys"
    activities = (*REGISTERS, "watch")

    async def start(self, client):
        self._puts = Ledger("put")
        self._current = dict.fromkeys(REGISTERS)
        self._undecided = collections.defaultdict(set)
        self._mirror, self._watched = {}, set()
        self.produce(2, lambda: together(map(self._write_and_read, REGISTERS)))
        self.consume(1, self._watch)

    async def _write_and_read(self, key):
        [number], began = self._puts.open(), time.monotonic()
        if await self.write(self._puts, [number], self.client.put, key, {"number": number, "sent": began}):
            self._current[key] = number
        elif self._puts.outcome(number) is Outcome.UNKNOWN:
            self._undecided[key].add(number)
        if await self._read(key) == number:
            self.progress.mark(key, began)

    async def _read(self, key):
        entry = await self.client.get(key)
        found = entry and entry.value["number"]
        if found != self._current[key] and found not in self._undecided[key]:
            self.fail(f"{key} has {entry and self._puts.describe(found)} after put {self._current[key]}")
        self._undecided[key].discard(found)
        self._current[key] = found
        return found

    async def _watch(self):
        async for event in self.client.watch("register/"):
            if event.kind == "put":
                self._mirror[event.key] = event.entry.value["number"]
                self._watched.add(event.entry.value["number"])
                self.progress.mark("watch", event.entry.value["sent"])
            elif event.kind == "reset":
                self._mirror.clear()
            elif event.kind == "delete":
                self.fail(f"the watch reports a deletion of {event.key}")

    async def problems(self):
        for key in REGISTERS:
            if (found := await self._read(key)) != self._mirror.get(key):
                yield f"{key} has put {found}, and its watch ended with {self._mirror.get(key)}"
        for number in self._watched:
            if self._puts.outcome(number) is Outcome.NOTHING_CHANGED:
                yield f"the watch reported {self._puts.describe(number)}"

    def summary(self):
        return f"{self._puts}; {len(self._watched):,} watched"


class Counters(Load):
    """Some increments have a key each, which shows their fate. Others share one key with transactions."""

    name = "counters"
    activities = ("own key", "shared key", "transaction")

    async def start(self, client):
        self._own, self._shared = Ledger("increment"), Ledger("shared increment")
        self._sums = collections.Counter()
        self.produce(2, lambda: together(self._increment_own() for _ in range(2)))
        self.produce(3, lambda: self._increment_shared("shared key", self.client.increment))
        self.produce(3, lambda: self._increment_shared("transaction", self._transact))

    async def _increment_own(self):
        [number], began = self._own.open(), time.monotonic()
        if await self.write(self._own, [number], self.client.increment, f"counter/{number}"):
            self.progress.mark("own key", began)

    async def _transact(self, key, idempotency_key):
        return (await self.client.transact(writes=[stormo.Increment(key)], idempotency_key=idempotency_key)).writes[0].value

    async def _increment_shared(self, activity, increment):
        began = time.monotonic()
        if total := await self.write(self._shared, self._shared.open(), increment, "shared-counter"):
            self._sums[total] += 1
            self.progress.mark(activity, began)

    async def problems(self):
        for problem in self._own.discrepancies(await read_counters(self.client, "counter")):
            yield problem
        tally, total = self._shared.tally(), (await self.client.get("shared-counter")).value
        if not 0 <= total - tally[Outcome.DONE] <= tally[Outcome.UNKNOWN]:
            yield f"the shared counter is {total} after {self._shared}"
        for total, count in self._sums.items():
            if count > 1:
                yield f"{count} increments returned the sum {total}"

    def summary(self):
        return f"{self._own}; {self._shared}"
