"""What all loads share: pacing, writes with a recorded outcome, and reading results back."""

import asyncio
import contextlib
import random
import time
import uuid

import stormo
from evidence import OUTAGES, Outcome, Progress

PARTITIONS = 3
PAUSE_SECONDS_MIN = 0.01
# The cluster's time may differ from the host's by `node.clock-drift-max`.
CLOCK_TOLERANCE_SECONDS = 0.5


def per_partition(activity):
    return [f"{activity} {partition}" for partition in range(PARTITIONS)]


class Load:
    name = ""
    # Each must go on while a quorum of nodes and a gateway are intact.
    activities = ()
    # Each must go on while all nodes are intact.
    fragile_activities = ()

    def __init__(self, run):
        self.run, self.client, self.scale = run, run.client, run.options.scale
        self.random = random.Random(f"{run.options.seed} {self.name}")
        self.progress = Progress([*self.activities, *self.fragile_activities])
        self.last_error = None
        self._producers, self._consumers = [], []
        self._is_producing = True

    async def start(self, client):
        """Creates the load's data with a patient client, and starts its producers and consumers."""
        raise NotImplementedError

    def problems(self):
        """Yields what is wrong or unfinished, asynchronously. It runs repeatedly, after the producers have stopped."""
        raise NotImplementedError

    def summary(self):
        raise NotImplementedError

    def fail(self, finding):
        self.run.verdict.fail(self.name, finding)

    def produce(self, seconds, step):
        """Calls `step` about every `seconds`, one call at a time, until the faults are over."""
        self._producers.append(asyncio.create_task(self._repeat(seconds, step, lambda: self._is_producing)))

    def consume(self, seconds, step):
        """Works like `produce`, until the results are checked."""
        self._consumers.append(asyncio.create_task(self._repeat(seconds, step, lambda: self._consumers)))

    async def stop_producing(self):
        self._is_producing = False
        await asyncio.gather(*self._producers)

    async def stop_consuming(self):
        tasks, self._consumers = self._consumers, []
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _repeat(self, seconds, step, goes_on):
        while goes_on():
            next_at = time.monotonic() + seconds * self.run.tempo.slowdown * self.random.uniform(0.5, 1.5)
            try:
                await step()
            except OUTAGES as error:
                self._log_error(error)
            except Exception as error:
                self.fail(repr(error))
                self.run.log.exception(self.name)
            await asyncio.sleep(PAUSE_SECONDS_MIN)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(next_at - time.monotonic()):
                    await self.run.burst.wait()

    def _log_error(self, error):
        self.last_error = error
        self.run.log.warning("%s: %r", self.name, error)

    async def write(self, ledger, numbers, method, *arguments, **keywords):
        """Calls a method of the client, records its outcome, and returns its result or None.

        The idempotency key is the package's, or none, or the program's own, with which an unknown outcome is repeated.
        """
        key = self.random.choice((None, None, uuid.uuid4().hex, False))
        outcome = Outcome.NOTHING_CHANGED
        for _ in range(2):
            try:
                result = await method(*arguments, **keywords, idempotency_key=key)
            except (stormo.Unavailable, stormo.OutcomeUnknown) as error:
                self._log_error(error)
                if isinstance(error, stormo.OutcomeUnknown):
                    outcome = Outcome.UNKNOWN
                ledger.record(numbers, outcome, f"idempotency_key={key}: {error}")
                if outcome is Outcome.NOTHING_CHANGED or not (key := key or getattr(error, "idempotency_key", None)):
                    break
            else:
                ledger.record(numbers, Outcome.DONE, f"idempotency_key={key}")
                return result
        return None

    async def publish(self, ledger, topic, count, members=dict, key=str):
        """Publishes numbered records with their monotonic time, and returns their confirmed places by number."""
        numbers = ledger.open(count)
        records = [stormo.NewRecord({"number": number, "sent": time.monotonic(), **members()}, key=key(number)) for number in numbers]
        places = await self.write(ledger, numbers, self.client.publish_many, topic, records)
        return {number: (place.partition, place.offset) for number, place in zip(numbers, places or [], strict=False)}


async def together(coroutines):
    """Runs calls at once, so that the package sends them in one request. All have ended when the first error is raised."""
    for result in await asyncio.gather(*coroutines, return_exceptions=True):
        if isinstance(result, BaseException):
            raise result


async def create_queue(client, name, partitions=PARTITIONS, **settings):
    await client.create_topic(name, partitions=partitions)
    await client.create_queue(name, name, **{"ack_wait": 5, "max_attempts": 10_000, "backoff": [0.2], **settings})


async def read_topic(client, topic):
    """Returns all records, by partition and offset."""
    records = []
    for partition in (await client.describe_topic(topic))["partitions"]:
        offset = 0
        while (page := await client.read(topic, partition["partition"], offset=offset, limit=1000)).records:
            records += page.records
            offset = page.next_offset
    return records


def numbers_of(records):
    return [record.value["number"] for record in records]


async def read_counters(client, prefix):
    """Returns the values of the keys `PREFIX/NUMBER` by number."""
    return {int(entry.key.rpartition("/")[2]): entry.value async for entry in client.scan(f"{prefix}/")}


async def backlog(client, queue, states=("ready", "in_flight", "delayed", "lost", "dead_open")):
    """Returns a problem for each state in which the queue has messages."""
    counts = await client.describe_queue(queue)
    return [f"queue {queue} has {state} {counts[state]}" for state in states if counts[state] != 0]


def other_than_once(noun, expected, counts):
    """Yields a problem unless `counts` has exactly the expected numbers, each once."""
    expected = set(expected)
    for number in sorted(expected | counts.keys()):
        if counts.get(number, 0) != (number in expected):
            yield f"{noun} {number} happened {counts.get(number, 0)} times instead of {int(number in expected)}"


async def commit_job(client, message, **parts):
    """Acknowledges a message in a transaction, and returns whether its receipt was still valid."""
    try:
        await client.transact(acks=[message], **parts)
    except stormo.Conflict as refusal:
        if {failure["code"] for failure in refusal.problem.get("failures", [])} != {"stale_receipt"}:
            raise
        return False
    return True
