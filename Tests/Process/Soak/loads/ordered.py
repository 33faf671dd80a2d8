"""An ordered queue with poison messages. Its workers are processes, which log what they do."""

import asyncio
import collections
import itertools
import json
import os
import random
import time
from typing import NamedTuple

from evidence import Ledger, Outcome

from .load import Load, backlog, create_queue, numbers_of, per_partition, read_topic

ATTEMPTS_MAX = 5
KEYS = 30
POISON_SHARE = 0.02
LOG = "ordered.jsonl"


class Event(NamedTuple):
    """A line of the workers' log: when the request was first sent, when the line was written, and the message's attempt."""

    sent: float
    logged: float
    attempt: int


async def work(client, folder):
    with (folder / LOG).open("ab") as log:

        def record(kind, sent, messages):
            # One write is atomic, and survives the kill of this process.
            items = [[message.partition, message.offset, message.attempt, message.value["sent"]] for message in messages]
            os.write(log.fileno(), json.dumps([kind, sent, time.monotonic(), items]).encode() + b"\n")

        while True:
            sent = time.monotonic()
            messages = await client.receive("ordered", limit=100, wait=2)
            record("delivered", sent, messages)
            # The work takes time, so that a kill finds messages in flight.
            await asyncio.sleep(random.uniform(0, 0.4))
            healthy, sent = [message for message in messages if not message.value["poison"]], time.monotonic()
            record("done", sent, healthy)
            stale = await client.ack("ordered", healthy)
            record("acknowledged", sent, [message for message in healthy if message not in stale])
            await client.nack("ordered", [message for message in messages if message.value["poison"]], reason="poison")


class Ordered(Load):
    """No message is lost or delivered after its acknowledgement, each key keeps its order, and poison becomes a dead letter."""

    name = "ordered"
    activities = per_partition("partition")

    async def start(self, client):
        self._messages = Ledger("message")
        # Events by their kind and by the message's place.
        self._events = collections.defaultdict(lambda: collections.defaultdict(list))
        self._log, self._log_position = self.run.cluster.folder / LOG, 0
        self._log.touch()
        await client.create_topic("ordered.dead", partitions=1)
        await create_queue(client, "ordered", ordered=True, max_attempts=ATTEMPTS_MAX)
        self.produce(3, self._publish)
        self.consume(0.5, self._read_log)

    async def _publish(self):
        await self.publish(
            self._messages,
            "ordered",
            10 * self.scale,
            members=lambda: {"poison": self.random.random() < POISON_SHARE},
            key=lambda _: f"key-{self.random.randrange(KEYS * self.scale)}",
        )

    async def _read_log(self):
        with self._log.open("rb") as log:
            log.seek(self._log_position)
            lines = log.read().split(b"\n")[:-1]
        for line in lines:
            self._log_position += len(line) + 1
            kind, sent, logged, items = json.loads(line)
            for partition, offset, attempt, published in items:
                self._events[kind][partition, offset].append(Event(sent, logged, attempt))
                if kind == "acknowledged":
                    self.progress.mark(f"partition {partition}", published)

    async def problems(self):
        unsettled = await backlog(self.client, "ordered", ("ready", "in_flight", "delayed", "lost"))
        records = {(record.partition, record.offset): record for record in await read_topic(self.client, "ordered")}
        letters = await read_topic(self.client, "ordered.dead")
        await self._read_log()
        for problem in itertools.chain(
            unsettled,
            self._messages.discrepancies(numbers_of(records.values())),
            self._lost(records, letters),
            self._delivered_after_acknowledgement(),
            self._out_of_order(records),
        ):
            yield problem

    def _lost(self, records, letters):
        """Faults can use up the attempts of a healthy message. It is then a dead letter, and not lost."""
        attempts = collections.defaultdict(list)
        for letter in letters:
            partition, offset, count = (int(letter.headers[f"dead-letter-{name}"]) for name in ("partition", "offset", "attempts"))
            attempts[partition, offset].append(count)
        for place, record in records.items():
            if attempts[place] != [ATTEMPTS_MAX] and (attempts[place] or place not in self._events["done"]):
                yield f"the message {record.value} at {place} has letters after {attempts[place]} attempts, instead of one or a success"

    def _delivered_after_acknowledgement(self):
        """A delivery counts if it was asked for after a confirmed acknowledgement, or arrived after it with a later attempt."""
        for place, acknowledgements in self._events["acknowledged"].items():
            confirmed = min(event.logged for event in acknowledgements)
            last_attempt = max(event.attempt for event in acknowledgements)
            for delivery in self._events["delivered"][place]:
                if delivery.sent > confirmed or (delivery.logged > confirmed and delivery.attempt > last_attempt):
                    yield f"the message at {place} was delivered after its acknowledgement: {delivery}, {acknowledgements}"

    def _out_of_order(self, records):
        """A message counts if it arrived while the previous one of its key was unfinished, or before that was asked for again."""
        by_key = collections.defaultdict(list)
        for place, record in records.items():
            by_key[record.key].append(place)
        for key, places in by_key.items():
            confirmed = [number for number in numbers_of(map(records.get, places)) if self._messages.outcome(number) is Outcome.DONE]
            if confirmed != sorted(confirmed):
                yield f"the records of {key} are not in the order of their publishes"
            for earlier, later in itertools.pairwise(places):
                must_precede = [event.sent for event in self._events["delivered"].get(earlier, [])]
                must_precede += sorted(event.logged for event in self._events["done"].get(earlier, []))[:1]
                if any(event.logged < max(must_precede, default=0) for event in self._events["delivered"].get(later, [])):
                    yield f"the message at {later} overtook the one at {earlier}"

    def summary(self):
        deliveries = sum(map(len, self._events["delivered"].values()))
        return f"{self._messages}; {deliveries:,} deliveries, {len(self._events['acknowledged']):,} acknowledgements confirmed"
