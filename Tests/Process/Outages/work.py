"""The data of a case, and the requests that are tried on it."""

import asyncio
import functools
import uuid
from collections.abc import Callable
from dataclasses import dataclass

import stormo

KEYS = 40
LISTED_KEYS = [f"listed/{number:03}" for number in range(100)]
# The queue of each name reads the topic of that name.
QUEUES = [f"jobs-{number}" for number in range(6)]
# The number of partitions, by name.
PLAIN_TOPICS = {**{f"topic-{number:02}": 1 for number in range(30)}, "eight-partitions": 8}
TOPICS = PLAIN_TOPICS | dict.fromkeys(QUEUES, 1)
DELAY_SECONDS = 0.2
POLL_SECONDS = 1


class WrongResult(Exception):
    pass


@dataclass(frozen=True)
class Request:
    kind: str
    subject: str
    # The replica sets whose majorities it may depend on. What the package or the gateway draws is not among them: an idempotency key,
    # a transaction's slot, or the id of a delayed record.
    data: list
    # Takes a client.
    perform: Callable

    def is_promised(self, survivors):
        return survivors.can_fire_timer(self.data) if self.kind == "delayed record" else survivors.can_serve(self.data)


async def create_data(client):
    for name, partitions in TOPICS.items():
        await client.create_topic(name, partitions=partitions)
    for name in QUEUES:
        await client.create_queue(name, name)
    await asyncio.gather(*(client.put(key, 1) for key in LISTED_KEYS))


def unique():
    return uuid.uuid4().hex


async def put(key, client):
    await client.put(key, unique())


async def increment(key, client):
    await client.increment(key)


async def publish(partition, client):
    place = await client.publish(partition.topic, unique(), key=partition.record_key)
    if place.partition != partition.index:
        raise WrongResult(f"the record went to partition {place.partition}")


async def await_record(partition, value, client):
    offset = 0
    while True:
        page = await client.read(partition.topic, partition.index, offset=offset, wait=POLL_SECONDS)
        if any(record.value == value for record in page.records):
            return
        offset = page.next_offset


async def transact(key, partition, client):
    value = unique()
    await client.transact(writes=[stormo.Put(key, value)], records=[stormo.Publish(partition.topic, value, key=partition.record_key)])
    await await_record(partition, value, client)


async def publish_later(partition, client):
    value = unique()
    await client.publish_later(partition.topic, value, delay=DELAY_SECONDS, key=partition.record_key)
    await await_record(partition, value, client)


async def run_job(queue, client):
    value, messages = unique(), []
    await client.publish(queue, value)
    while all(message.value != value for message in messages):
        messages = await client.receive(queue, limit=10, wait=POLL_SECONDS)
        if messages and await client.ack(queue, messages):
            raise WrongResult("a fresh receipt was stale")


def requests(placement):
    def request(kind, subject, data, action, *arguments):
        return Request(kind, str(subject), data, functools.partial(action, *arguments))

    for number in range(KEYS):
        for action in (put, increment):
            key = f"{action.__name__}/{number}"
            yield request(action.__name__, key, placement.of_keys(key), action, key)
    for partition in (partition for name in PLAIN_TOPICS for partition in placement.topics[name]):
        data, key = placement.of_partition(partition), f"order/{partition}"
        yield request("publish", partition, data, publish, partition)
        yield request("transaction", partition, data + placement.of_keys(key), transact, key, partition)
        # A transaction fires it, so it needs the barrier too.
        timer_keys = placement.of_keys(f"\0timer-pause/{partition.topic}")
        yield request("delayed record", partition, data + timer_keys, publish_later, partition)
    for queue in QUEUES:
        yield request("job", queue, placement.of_queue(queue), run_job, queue)
