#!/usr/bin/env python3
"""Measures a queue alone, and then beside many delayed records of its topic that are not due yet.

    Tests/Benchmarks/schedule-speed.py .build/release/stormo --records 1000000

The script starts and stops its own cluster on loopback."""

import argparse
import asyncio
import random
import statistics
import tempfile
import time

from queue_kit import Cluster, Connection, prepare_process

WORKERS, PUBLISHERS = 16, 8
BATCH = 100
DAY = 86_400


async def store_delayed(connections, total):
    batches = iter(range(0, total, BATCH))

    async def publish(connection):
        for first in batches:
            numbers = range(first, min(first + BATCH, total))
            records = [{"key": str(number), "value": number, "delay_sec": round(random.uniform(DAY, 2 * DAY), 3)} for number in numbers]
            await connection.require("POST", "/topics/jobs/records", {"records": records})

    await asyncio.gather(*map(publish, connections))


async def queue_rate(connections, seconds):
    """Returns the jobs per second that workers publish, receive and acknowledge."""

    async def work(connection):
        done = 0
        while time.monotonic() < began + seconds:
            await connection.require("POST", "/topics/jobs/records", {"records": [{"value": 0}] * 10})
            if messages := (await connection.require("POST", "/queues/jobs/receive", {"max": 10, "wait_ms": 100}))["messages"]:
                await connection.require("POST", "/queues/jobs/ack", {"receipts": [message["receipt"] for message in messages]})
            done += len(messages)
        return done

    began = time.monotonic()
    return sum(await asyncio.gather(*map(work, connections))) / (time.monotonic() - began)


async def measure(options, cluster):
    def connect(count):
        return [Connection(cluster.ports[0], cluster.token) for _ in range(count)]

    [admin] = connect(1)
    await admin.require("PUT", "/topics/jobs", {"partitions": 4})
    await admin.require("PUT", "/queues/jobs", {"topic": "jobs"})
    for waiting in (0, options.records):
        await store_delayed(connect(PUBLISHERS), waiting)
        workers = connect(WORKERS)
        # The first round warms up.
        rates = [await queue_rate(workers, options.seconds) for _ in range(4)][1:]
        print(f"queue beside {waiting:,} waiting: {statistics.median(rates):,.0f} jobs/s ({min(rates):,.0f} to {max(rates):,.0f})", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=float, default=5, help="the length of one measurement")
    options = parser.parse_args()
    prepare_process()
    with tempfile.TemporaryDirectory(prefix="stormo-schedules-") as folder, Cluster(options.program, folder, 1) as cluster:
        asyncio.run(measure(options, cluster))


if __name__ == "__main__":
    main()
