#!/usr/bin/env python3
"""Works through an ordered queue while workers, gateways and nodes are killed, and checks the queue's promises.

    Tests/Benchmarks/queue-faults.py .build/release/stormo --seconds 300 --messages 100000 --workers 20

The script starts its own cluster on loopback and kills only processes of that cluster. It publishes at an even rate. Workers fail
every attempt at a poison message. Each worker logs its deliveries and acknowledgements, and the logs are checked at the end.
Exits with 1 if a promise is broken."""

import argparse
import asyncio
import collections
import dataclasses
import itertools
import json
import os
import random
import time
import uuid

from fault_kit import (
    DRAIN_SECONDS_MAX,
    GATEWAYS,
    QUEUE,
    Client,
    FaultRun,
    add_fault_options,
    run_folder,
)
from queue_kit import Cluster, prepare_process

ATTEMPTS_MAX = 5
PUBLISH_BATCH = 50


async def work(client, log):
    def record(event, messages):
        # One write is atomic, and survives the kill of this process.
        items = [[message["partition"], message["offset"], message["attempt"]] for message in messages]
        os.write(log, json.dumps([event, client.sent, time.monotonic(), items]).encode() + b"\n")

    while True:
        messages = (await client.call("POST", f"{QUEUE}/receive", {"max": 20, "wait_ms": 2000}))["messages"]
        if not messages:
            continue
        record("delivered", messages)
        # The work takes time, so that a kill finds messages in flight.
        await asyncio.sleep(random.uniform(0, 0.2))
        if healthy := [message for message in messages if not message["value"]["poison"]]:
            record("done", healthy)
            answer = await client.call("POST", f"{QUEUE}/ack", {"receipts": [message["receipt"] for message in healthy]})
            record("acknowledged", [message for message in healthy if message["receipt"] not in answer["stale"]])
        if poison := [message["receipt"] for message in messages if message["value"]["poison"]]:
            await client.call("POST", f"{QUEUE}/nack", {"receipts": poison, "reason": "poison"})


def run_worker(ports, token, path):
    asyncio.run(work(Client(ports, token), os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)))


class Run(FaultRun):
    """The publisher, the workers and the faults."""

    def __init__(self, options, cluster, log):
        super().__init__(options, cluster, run_worker, log)
        self.log = log
        # The number of each record whose publish was acknowledged, by position.
        self.published = {}

    async def publish(self):
        options, began = self.options, time.monotonic()
        for first in range(0, options.messages, PUBLISH_BATCH):
            await asyncio.sleep(began + options.seconds * first / options.messages - time.monotonic())
            numbers = range(first, min(first + PUBLISH_BATCH, options.messages))
            records = [
                {"key": f"key-{number % options.keys}", "value": {"number": number, "poison": is_poison(number, options)}}
                for number in numbers
            ]
            key = f"Idempotency-Key: {uuid.uuid4()}\r\n"
            answer = await self.client.call("POST", "/topics/jobs/records", {"records": records}, key)
            for number, place in zip(numbers, answer["offsets"], strict=True):
                self.published[place["partition"], place["offset"]] = number

    async def dead_letters(self):
        """Returns the attempts of each dead letter by the position of its original."""
        letters = {}
        async for record in self.client.records("jobs.dead"):
            facts = [int(record["headers"][f"dead-letter-{name}"]) for name in ("partition", "offset", "attempts")]
            letters[facts[0], facts[1]] = facts[2]
        return letters

    async def run(self):
        """Returns the number of unsettled messages, and the dead letters."""
        await self.client.call("PUT", "/topics/jobs", {"partitions": 4})
        await self.client.call("PUT", "/topics/jobs.dead", {"partitions": 1})
        settings = {"ack_wait_sec": 5, "max_attempts": ATTEMPTS_MAX, "backoff_sec": [0.2], "dead_letter_topic": "jobs.dead"}
        await self.client.call("PUT", QUEUE, {"topic": "jobs", "ordered": True, **settings})
        with self.working():
            await self.kill_during(self.publish())
            return await self.drain(), await self.dead_letters()


def is_poison(number, options):
    return number % options.poison_every == options.poison_every - 1


@dataclasses.dataclass
class Event:
    """A line of a worker's log: when its last request was sent, when it wrote the line, and the attempt."""

    sent: float
    logged: float
    attempt: int


def read_log(path):
    """Returns the events by kind and by the message's position, in the order of time."""
    events = collections.defaultdict(lambda: collections.defaultdict(list))
    for kind, sent, logged, items in sorted(map(json.loads, path.read_text().splitlines()), key=lambda line: line[2]):
        for partition, offset, attempt in items:
            events[kind][partition, offset].append(Event(sent, logged, attempt))
    return events


def delivered_after_acknowledgement(events):
    """A delivery counts if it was asked for after a confirmed acknowledgement, or arrived after it with a later attempt."""
    for place, acknowledgements in events["acknowledged"].items():
        first = acknowledgements[0]
        last_attempt = max(event.attempt for event in acknowledgements)
        for delivery in events["delivered"][place]:
            if delivery.sent > first.logged or (delivery.logged > first.logged and delivery.attempt > last_attempt):
                yield place


def out_of_order(events, published, keys):
    """A message counts if it arrived while the previous one of its key was unfinished, or before that was asked for again."""
    by_key = collections.defaultdict(list)
    for place, number in sorted(published.items()):
        by_key[number % keys].append(place)
    for places in by_key.values():
        for earlier, later in itertools.pairwise(places):
            if not (deliveries := events["delivered"].get(later)):
                continue
            must_precede = [event.sent for event in events["delivered"].get(earlier, [])]
            must_precede += [event.logged for event in events["done"].get(earlier, [])[:1]]
            if published[later] < published[earlier] or any(moment > deliveries[0].logged for moment in must_precede):
                yield later


def report(run, unsettled, dead):
    """Prints the verdict, and returns whether all promises were kept."""
    options, published, events = run.options, run.published, read_log(run.log)
    poison = {place for place, number in published.items() if is_poison(number, options)}
    # Kills can use up the attempts of a healthy message. It is then a dead letter, and not lost.
    exhausted = {place for place, attempts in dead.items() if attempts >= ATTEMPTS_MAX}
    checks = {
        "no message lost": [place for place in published if place not in events["done"] and place not in exhausted],
        "none delivered after its acknowledgement": list(delivered_after_acknowledgement(events)),
        "order per key kept": list(out_of_order(events, published, options.keys)),
        "every poison message in the dead-letter topic": sorted(poison - dead.keys()),
    }
    deliveries = sum(map(len, events["delivered"].values()))
    run.print_kills()
    print(f"{len(published):,} messages, {len(poison):,} of them poison; {deliveries:,} deliveries to {options.workers} workers")
    print(f"{len(events['acknowledged']):,} acknowledgements confirmed; {len(dead):,} dead letters, {len(dead.keys() - poison)} not poison")
    for statement, places in checks.items():
        print(f"FAILED: {statement}: {len(places)} messages, first at {places[0]}" if places else f"ok: {statement}")
    if unsettled != 0:
        print(f"FAILED: the queue was not empty {DRAIN_SECONDS_MAX} s after the last publish; unsettled: {unsettled}")
    passed = unsettled == 0 and len(published) == options.messages and not any(checks.values())
    print(f"verdict: {'PASSED' if passed else 'FAILED'}")
    return passed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add_fault_options(parser)
    parser.add_argument("--messages", type=int, default=100_000)
    parser.add_argument("--keys", type=int, default=2_000)
    parser.add_argument("--poison-every", type=int, default=997, help="one of so many messages is poison")
    options = parser.parse_args()
    prepare_process()
    with run_folder(options) as folder:
        with Cluster(options.program, folder, GATEWAYS) as cluster:
            run = Run(options, cluster, folder / "workers.log")
            run.log.touch()
            outcome = asyncio.run(run.run())
        raise SystemExit(0 if report(run, *outcome) else 1)


if __name__ == "__main__":
    main()
