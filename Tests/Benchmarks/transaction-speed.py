#!/usr/bin/env python3
"""Measures transactions that acknowledge the jobs of one queue partition, over HTTP.

    Tests/Benchmarks/transaction-speed.py .build/release/stormo

The script starts its own cluster on loopback. Each transaction has an idempotency key, increments its worker's counter and
acknowledges one job. The longest receive shows whether transactions starve the queue's other changes."""

import argparse
import asyncio
import contextlib
import json
import statistics
import tempfile
import time
import uuid

from queue_kit import Cluster, Connection, prepare_process

PUBLISH_BATCH = 10_000


async def measure(cluster, admin, workers, options):
    """Returns a row of the table."""
    queue, latencies, receives, retries = uuid.uuid4().hex, [], [], []

    async def call(http, path, document, times, headers=""):
        began = time.monotonic()
        while (response := await http.send("POST", path, json.dumps(document).encode(), headers))[0] >= 300:
            if response[0] < 500 or time.monotonic() > began + 60:
                raise RuntimeError(f"{path}: {response}")
            retries.append(response)
        times.append(time.monotonic() - began)
        return json.loads(response[1])

    async def work(number):
        messages, count = [], 0
        with contextlib.closing(Connection(cluster.ports[number % len(cluster.ports)], cluster.token)) as http:
            while time.monotonic() < began + options.seconds:
                if not messages:
                    messages = (await call(http, f"/queues/{queue}/receive", {"max": options.batch, "wait_ms": 20_000}, receives))["messages"]
                if not messages:
                    raise RuntimeError("a worker got no job: raise --messages")
                transaction = {
                    "writes": [{"key": f"{queue}/{number}", "increment": 1}],
                    "records": [{"topic": "events", "value": number}] if options.publish else [],
                    "acks": [{"queue": queue, "receipt": messages.pop(0)["receipt"]}],
                }
                result = await call(http, "/txn", transaction, latencies, f"Idempotency-Key: {queue}-{number}-{count}\r\n")
                count += 1
                if result["writes"][0]["value"] != count:
                    raise RuntimeError(f"transaction {count} of worker {number} returned {result}")

    await admin.require("PUT", f"/queues/{queue}", {"topic": "jobs", "ack_wait_sec": 600})
    began = time.monotonic()
    await asyncio.gather(*map(work, range(workers)))
    rate = len(latencies) / (time.monotonic() - began)
    times = (statistics.median(latencies), sorted(latencies)[len(latencies) * 99 // 100], max(receives))
    return f"| {workers} | {rate:,.0f} | {' | '.join(f'{seconds * 1000:.1f}' for seconds in times)} | {len(retries)} |"


async def run(cluster, options):
    with contextlib.closing(Connection(cluster.ports[0], cluster.token)) as admin:
        for topic in ("jobs", "events"):
            await admin.require("PUT", f"/topics/{topic}", {"partitions": 1})
        for _ in range(0, options.messages, PUBLISH_BATCH):
            await admin.require("POST", "/topics/jobs/records", {"records": [{"value": 1}] * PUBLISH_BATCH})
        print("| workers | transactions per second | median ms | p99 ms | longest receive ms | retries |\n" + "|---" * 6 + "|")
        for workers in options.workers:
            print(await measure(cluster, admin, workers, options), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--seconds", type=float, default=5, help="length of a run")
    parser.add_argument("--workers", type=int, nargs="+", default=[1, 16, 64], help="one run for each number")
    parser.add_argument("--gateways", type=int, default=1)
    parser.add_argument("--batch", type=int, default=10, help="jobs per receive")
    parser.add_argument("--messages", type=int, default=100_000, help="more jobs than one run can do")
    parser.add_argument("--publish", action="store_true", help="let each transaction publish a record too")
    options = parser.parse_args()
    prepare_process()
    with tempfile.TemporaryDirectory(prefix="stormo-transaction-speed-") as folder, Cluster(options.program, folder, options.gateways) as cluster:
        asyncio.run(run(cluster, options))


if __name__ == "__main__":
    main()
