#!/usr/bin/env python3
"""Schedules records while gateways and nodes are killed, and measures a queue with and without as many records waiting.

    Tests/Benchmarks/schedule-faults.py .build/release/stormo --records 1000000 --seconds 600

Each record has a random delay of up to --delay seconds. A consumer follows every partition, and lateness is the time from `deliver_at`
until it has the record. Records that are due shortly before or after the kill of a node count as part of its failover. A schedule fires
every minute meanwhile. The script starts its clusters on loopback and kills only their processes. Exits with 1 if a record is lost,
repeated or early."""

import argparse
import asyncio
import collections
import datetime
import random
import statistics
import time
import uuid

from fault_kit import DRAIN_SECONDS_MAX, GATEWAYS, QUEUE, Client, FaultRun, run_folder
from queue_kit import Cluster, prepare_process

PARTITIONS = 4
# Seconds before and after the kill of a node.
FAILOVER = (1, 10)
QUEUE_WORKERS = 16


def seconds_of(text):
    return datetime.datetime.fromisoformat(text).timestamp()


def describe(lateness):
    if not lateness:
        return "no records"
    ordered = sorted(lateness)
    p50, p99 = (ordered[int(len(ordered) * share)] for share in (0.5, 0.99))
    return f"{len(ordered):,} records, p50 {p50:.3f} s, p99 {p99:.3f} s, max {ordered[-1]:.3f} s"


class Run(FaultRun):
    def __init__(self, options, cluster):
        super().__init__(options, cluster, None)
        self.due, self.seen = {}, {}
        self.node_kills = []

    def connect(self):
        return Client(self.cluster.ports, self.cluster.token)

    async def schedule(self, seconds, delays):
        """Stores all records, evenly over `seconds`."""
        total, size, began = self.options.records, self.options.batch, time.monotonic()
        batches = iter(range(0, total, size))

        async def publish(client):
            for first in batches:
                await asyncio.sleep(began + seconds * first / total - time.monotonic())
                numbers = range(first, min(first + size, total))
                records = [{"key": str(number), "value": number, "delay_sec": round(random.uniform(*delays), 3)} for number in numbers]
                key = f"Idempotency-Key: {uuid.uuid4()}\r\n"
                while "offsets" not in (response := await client.call("POST", "/topics/jobs/records", {"records": records}, key, [409])):
                    await asyncio.sleep(0.2)
                self.due.update(zip(numbers, (seconds_of(entry["deliver_at"]) for entry in response["offsets"]), strict=True))
                if first // size % max(1, total // size // 10) == 0:
                    print(f"{len(self.due):,} stored, {len(self.seen):,} appended, {self.kills.total()} kills", flush=True)

        await asyncio.gather(*(publish(self.connect()) for _ in range(self.options.publishers)))
        print(f"stored {total:,} records in {time.monotonic() - began:.0f} s", flush=True)

    async def follow(self, partition):
        client, offset = self.connect(), 0
        while True:
            page = await client.call("GET", f"/topics/jobs/records?partition={partition}&offset={offset}&limit=1000&wait_ms=1000")
            now, offset = time.time(), page["next_offset"]
            for record in page["records"]:
                self.seen.setdefault(record["value"], now)

    def kill_node(self):
        if killed := self.kill_server("node", 3):
            self.node_kills.append(time.time())
        return killed

    async def faults(self):
        options = self.options
        for topic in ("jobs", "ticks"):
            await self.client.call("PUT", f"/topics/{topic}", {"partitions": PARTITIONS})
        cron = await self.client.call("PUT", "/schedules/tick", {"topic": "ticks", "cron": "* * * * *", "missed": "all", "record": {"value": 1}})
        async with asyncio.TaskGroup() as group:
            followers = [group.create_task(self.follow(partition)) for partition in range(PARTITIONS)]
            killers = [
                group.create_task(self.kill_repeatedly("nodes", options.kill_every, self.kill_node)),
                group.create_task(self.kill_repeatedly("gateways", options.kill_every / 2, lambda: self.kill_server("gateway", GATEWAYS))),
            ]
            await self.schedule(options.seconds, (0, options.delay))
            for task in killers:
                task.cancel()
            deadline = time.monotonic() + options.delay + DRAIN_SECONDS_MAX
            while len(self.seen) < options.records and time.monotonic() < deadline:
                await asyncio.sleep(0.5)
            for task in followers:
                task.cancel()
        return await self.report(int(seconds_of(cron["next"][0])))

    async def report(self, first_tick):
        counts = collections.Counter([record["value"] async for record in self.client.records("jobs")])
        minutes = set(range(first_tick, int(time.time()) - FAILOVER[1], 60))
        ticks = [seconds_of(record["headers"]["scheduled-for"]) async for record in self.client.records("ticks")]
        calm, disturbed = [], []
        for number, seen in self.seen.items():
            due = self.due[number]
            (disturbed if any(-FAILOVER[0] <= due - kill <= FAILOVER[1] for kill in self.node_kills) else calm).append(seen - due)
        faults = {
            "lost": len(self.due.keys() - counts.keys()),
            "repeated": counts.total() - len(counts),
            "early": sum(lateness < 0 for lateness in calm + disturbed),
            "still listed": len((await self.client.call("GET", "/topics/jobs/scheduled"))["items"]),
            "minutes missed": len(minutes - set(ticks)),
            "minutes repeated": len(ticks) - len(set(ticks)),
        }
        print(f"killed: {self.kills['nodes']} nodes, {self.kills['gateways']} gateways; the schedule fired {len(ticks)} times")
        print(", ".join(f"{count:,} {name}" for name, count in faults.items()))
        print(f"lateness outside failovers: {describe(calm)}\nlateness in failovers: {describe(disturbed)}", flush=True)
        return not any(faults.values())

    async def queue_rate(self):
        """Returns the jobs per second that workers publish, receive and acknowledge."""

        async def work(client, until):
            done = 0
            while time.monotonic() < until:
                await client.call("POST", "/topics/jobs/records", {"records": [{"value": 0}] * 10})
                if messages := (await client.call("POST", f"{QUEUE}/receive", {"max": 10, "wait_ms": 100}))["messages"]:
                    await client.call("POST", f"{QUEUE}/ack", {"receipts": [message["receipt"] for message in messages]})
                done += len(messages)
            return done

        began = time.monotonic()
        counts = await asyncio.gather(*(work(self.connect(), began + self.options.queue_seconds) for _ in range(QUEUE_WORKERS)))
        return sum(counts) / (time.monotonic() - began)

    async def speed(self):
        await self.client.call("PUT", "/topics/jobs", {"partitions": PARTITIONS})
        await self.client.call("PUT", QUEUE, {"topic": "jobs"})
        for waiting in (0, self.options.records):
            if waiting:
                await self.schedule(0, (86_400, 2 * 86_400))
            # The first round warms up.
            rates = [await self.queue_rate() for _ in range(4)][1:]
            print(f"queue beside {waiting:,} waiting: {statistics.median(rates):,.0f} jobs/s ({min(rates):,.0f} to {max(rates):,.0f})", flush=True)
        return True


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=float, default=600, help="how long to publish and to kill")
    parser.add_argument("--batch", type=int, default=100, help="records per request")
    parser.add_argument("--publishers", type=int, default=8, help="requests at a time")
    parser.add_argument("--delay", type=float, default=30, help="the longest delay in seconds")
    parser.add_argument("--kill-every", type=float, default=45, help="mean seconds per node killed; half of that per gateway")
    parser.add_argument("--queue-seconds", type=float, default=5, help="the length of one measurement of the queue")
    parser.add_argument("--only", choices=["faults", "speed"])
    parser.add_argument("--keep", metavar="FOLDER", help="a new folder in which data and logs stay after the run")
    options = parser.parse_args()
    prepare_process()
    passed = True
    with run_folder(options) as folder:
        for phase, gateways in ((Run.faults, GATEWAYS), (Run.speed, 1)):
            if options.only in (None, phase.__name__):
                (folder / phase.__name__).mkdir()
                with Cluster(options.program, folder / phase.__name__, gateways) as cluster:
                    passed &= asyncio.run(phase(Run(options, cluster)))
    print(f"verdict: {'PASSED' if passed else 'FAILED'}")
    raise SystemExit(0 if passed else 1)


if __name__ == "__main__":
    main()
