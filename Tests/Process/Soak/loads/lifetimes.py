"""Data that must expire, and data that must not."""

import asyncio
import itertools
import time

import stormo

from .load import CLOCK_TOLERANCE_SECONDS, Load, create_queue, read_counters, read_topic

KEPT_COUNT, WEEK = 20, 7 * 86_400
SHORT_SECONDS = 2
BALLAST_BYTES = 64_000


class Lifetimes(Load):
    """Short-lived keys and records are large, so that the disks show it if their space is never freed."""

    name = "lifetimes"
    activities = ("expiry", "large record")

    async def start(self, client):
        self._count, self._postponed_ids = 0, itertools.cycle(range(KEPT_COUNT))
        await create_queue(client, "waiting", partitions=1)
        await client.publish_many("waiting", [stormo.NewRecord(number) for number in range(KEPT_COUNT)])
        await client.publish_many_later("waiting", [stormo.DelayedRecord(number, delay=WEEK) for number in range(KEPT_COUNT)])
        await client.transact(writes=[stormo.Put(f"kept/{number}", 1, ttl=WEEK) for number in range(KEPT_COUNT)])
        await client.create_topic("ballast", partitions=1, retention=10)
        await client.create_topic("postponed", partitions=1)
        self.produce(1, self._await_expiry)
        self.produce(5, self._postpone)
        self.produce(3, self._add_ballast)

    async def _await_expiry(self):
        self._count += 1
        key, began = f"short/{self._count}", time.monotonic()
        outages = self.run.cluster.unnoticed_outages
        await self.client.put(key, 1, ttl=SHORT_SECONDS)
        latest = time.monotonic() + SHORT_SECONDS + CLOCK_TOLERANCE_SECONDS
        while True:
            await asyncio.sleep(1)
            asked = time.monotonic()
            if not (entry := await self.client.get(key)):
                break
            if asked > latest and outages == self.run.cluster.unnoticed_outages:
                self.fail(f"{key} lives for {SHORT_SECONDS} s, and exists after {asked - began:.1f} s, until {entry.expires_at}")
                return
        if (age := time.monotonic() - began) < SHORT_SECONDS - CLOCK_TOLERANCE_SECONDS:
            self.fail(f"{key} lives for {SHORT_SECONDS} s, and is gone after {age:.1f} s")
        self.progress.mark("expiry", began)

    async def _postpone(self):
        """Each record is replaced long before its hour is over, so none may ever fire."""
        await self.client.publish_later("postponed", time.strftime("%T"), delay=3_600, id=str(next(self._postponed_ids)))

    async def _add_ballast(self):
        began, value = time.monotonic(), self.random.randbytes(BALLAST_BYTES)
        await self.client.put("ballast", value, ttl=10)
        await self.client.publish("ballast", value)
        self.progress.mark("large record", began)

    async def problems(self):
        queue = await self.client.describe_queue("waiting")
        counts = {
            "keys with a week to live": len(await read_counters(self.client, "kept")),
            "records that wait for a week": len([record async for record in self.client.scheduled("waiting")]),
            "waiting jobs": queue["ready"],
        }
        for what, count in counts.items():
            if count != KEPT_COUNT:
                yield f"there are {count} {what} instead of {KEPT_COUNT}"
        for record in await read_topic(self.client, "postponed"):
            yield f"a record that was delayed by an hour at {record.value} has fired"
        if queue["lost"]:
            yield f"retention has deleted {queue['lost']} waiting jobs"
        if keys := await read_counters(self.client, "short"):
            yield f"{len(keys)} short-lived keys have not expired"

    def summary(self):
        return f"{self._count:,} short-lived keys"
