"""Delayed records, cancellations and a schedule, measured by the test's own clock."""

import collections
import time
from datetime import UTC, datetime

import stormo
from evidence import Ledger, Outcome

from .load import (
    CLOCK_TOLERANCE_SECONDS,
    PARTITIONS,
    Load,
    numbers_of,
    other_than_once,
    per_partition,
    read_topic,
)

DELAY_SECONDS_MAX = 8


def seconds_of(text):
    return datetime.fromisoformat(text).timestamp()


def describe(lateness):
    if not (ordered := sorted(lateness)):
        return "no records"
    p50, p99, worst = (1000 * ordered[int((len(ordered) - 1) * share)] for share in (0.5, 0.99, 1))
    return f"{len(ordered):,} records, p50 {p50:,.0f} ms, p99 {p99:,.0f} ms, worst {worst:,.0f} ms"


class Timers(Load):
    """Each record and each minute fires once and not early, and a cancellation is final."""

    name = "timers"
    activities = (*per_partition("partition"), "cancellation")

    async def start(self, client):
        self._records = Ledger("record")
        # The time at which each record was due, and how many seconds later the stream had it.
        self._arrivals = []
        await client.create_topic("delayed", partitions=PARTITIONS)
        await client.create_topic("ticks", partitions=1)
        schedule = await client.put_schedule("tick", "ticks", 1, cron="* * * * *", missed="all")
        self._first_tick = int(seconds_of(schedule["next"][0]))
        self.produce(2, self._publish)
        self.produce(4, self._publish_and_cancel)
        self.consume(1, self._follow)
        self.consume(1, self._follow_ticks)

    def _draw_record(self, number, **members):
        delay = round(0.1 + DELAY_SECONDS_MAX * self.random.random() ** 2, 3)
        due = time.time() + delay
        timing = {"delay": delay} if number % 2 else {"at": datetime.fromtimestamp(due, UTC)}
        return stormo.DelayedRecord({"number": number, "sent": time.monotonic(), "due": due}, key=str(number), **timing, **members)

    async def _publish(self):
        numbers = self._records.open(4 * self.scale)
        await self.write(self._records, numbers, self.client.publish_many_later, "delayed", list(map(self._draw_record, numbers)))

    async def _publish_and_cancel(self):
        [number], began = self._records.open(), time.monotonic()
        record = self._draw_record(number, id=str(number))
        if not await self.write(self._records, [number], self.client.publish_many_later, "delayed", [record]):
            return
        try:
            if await self.client.cancel_scheduled("delayed", record.id):
                self._records.record([number], Outcome.NOTHING_CHANGED, "it was cancelled")
                self.progress.mark("cancellation", began)
            else:
                self._records.record([number], Outcome.DONE, "its cancellation came too late")
        except stormo.OutcomeUnknown as error:
            self._records.record([number], Outcome.UNKNOWN, error)
        except stormo.Unavailable as error:
            self._records.record([number], Outcome.DONE, error)

    async def _follow(self):
        async for record in self.client.follow("delayed", start="earliest"):
            self._record_arrival(f"record {record.value['number']}", record.value["due"])
            self.progress.mark(f"partition {record.partition}", record.value["sent"])

    async def _follow_ticks(self):
        async for tick in self.client.follow("ticks", start="earliest"):
            self._record_arrival("the schedule", seconds_of(tick.headers["scheduled-for"]))

    def _record_arrival(self, what, due):
        lateness = time.time() - due
        self._arrivals.append((due, lateness))
        if lateness < -CLOCK_TOLERANCE_SECONDS:
            self.fail(f"{what} fired {-lateness:.1f} s early")

    async def problems(self):
        problems = [f"{record.value} still waits, until {record.deliver_at}" async for record in self.client.scheduled("delayed")]
        problems += self._records.discrepancies(numbers_of(await read_topic(self.client, "delayed")))
        ticks = collections.Counter(int(seconds_of(tick.headers["scheduled-for"])) for tick in await read_topic(self.client, "ticks"))
        problems += other_than_once("the minute", range(self._first_tick, int(time.time()), 60), ticks)
        for problem in problems:
            yield problem

    def summary(self):
        calm, disturbed = [], []
        for due, lateness in self._arrivals:
            (disturbed if any(start - 1 <= due <= end for start, end in self.run.disturbances) else calm).append(lateness)
        return f"{self._records}\n  lateness outside faults: {describe(calm)}\n  lateness in faults: {describe(disturbed)}"
