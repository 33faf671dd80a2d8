"""The readers that ordered-reads.py measures: `ordered_readers.py STORMO_URL NATS_URL ROUNDS BATCHES` prints their rates as JSON.

Each decodes every record, and has its acknowledgements confirmed once per batch."""

import asyncio
import collections
import functools
import json
import os
import sys
import time

import nats
import stormo
from nats.js.api import AckPolicy, ConsumerConfig
from package_load import encoded, value

BATCH = 100
LOG = "backlog"


async def fill(client, streams, count):
    await client.create_topic(LOG, partitions=1)
    await streams.add_stream(name=LOG, subjects=[LOG], num_replicas=3)
    for first in range(0, count, BATCH):
        numbers = range(first, first + BATCH)
        await client.publish_many(LOG, [stormo.NewRecord(value(number), key="k") for number in numbers])
        await asyncio.gather(*(streams.publish(LOG, encoded(number)) for number in numbers))


def rate(numbers, count, began):
    elapsed = time.monotonic() - began
    if numbers != list(range(count)):
        raise SystemExit("a reader did not get each record once and in order")
    return count / elapsed


async def read_queue(client, count, name, *, ordered, max_per_key=1):
    await client.create_queue(name, LOG, ordered=ordered)
    began = time.monotonic()
    jobs = client.consume(name, batch=BATCH, max_per_key=max_per_key, limit=count)
    return rate([job.value["id"] async for job in jobs], count, began)


async def read_stream(streams, count, name, *, policy):
    consumer = await streams.pull_subscribe(LOG, name, config=ConsumerConfig(ack_policy=policy))
    # A fetch right after the creation can get a 503.
    await consumer.consumer_info()
    numbers, began = [], time.monotonic()
    while len(numbers) < count:
        messages = await consumer.fetch(BATCH)
        numbers += [json.loads(message.data)["id"] for message in messages]
        if policy == AckPolicy.EXPLICIT:
            for message in messages[:-1]:
                await message.ack()
        await messages[-1].ack_sync(10)
    return rate(numbers, count, began)


async def main(stormo_url, nats_url, rounds, batches):
    async with stormo.AsyncClient(stormo_url, token=os.environ["ADMIN_TOKEN"]) as client, await nats.connect(nats_url) as connection:
        streams, count = connection.jetstream(timeout=30), batches * BATCH
        await fill(client, streams, count)
        readers = {
            f"ordered queue, `max_per_key={BATCH}`": functools.partial(read_queue, client, count, ordered=True, max_per_key=BATCH),
            "ordered queue, `max_per_key=1`": functools.partial(read_queue, client, batches, ordered=True),
            "unordered queue": functools.partial(read_queue, client, count, ordered=False),
            "JetStream pull consumer, an ack for each record": functools.partial(read_stream, streams, count, policy=AckPolicy.EXPLICIT),
            "JetStream pull consumer, one ack for a batch": functools.partial(read_stream, streams, count, policy=AckPolicy.ALL),
        }
        rates, order = {title: [] for title in readers}, collections.deque(readers)
        for _ in range(rounds):
            for title in order:
                rates[title].append(await readers[title](f"r{os.urandom(6).hex()}"))
            order.rotate()
    print(json.dumps(rates))


asyncio.run(main(*sys.argv[1:3], *map(int, sys.argv[3:])))
