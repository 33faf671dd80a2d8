#!/usr/bin/env python3
"""Transfers money between 100 accounts while workers, gateways and nodes are killed, and checks the promises of transactions.

    Tests/Benchmarks/transaction-faults.py .build/release/stormo --seconds 300

Each transfer is a job of a queue. One transaction moves the amount, counts the job's effect, publishes an event and acknowledges the
job. Halfway through, a backup is saved. It is restored into a second cluster and checked, and workers then finish its queue.
The script starts both clusters on loopback and kills only their processes. Exits with 1 if a promise is broken."""

import argparse
import asyncio
import collections
import random
import subprocess
import time
import uuid

from fault_kit import GATEWAYS, QUEUE, Client, FaultRun, add_fault_options, run_folder
from queue_kit import Cluster, prepare_process

ACCOUNTS = [f"account/{number}" for number in range(100)]
OPENING_BALANCE = 1_000
TOTAL = OPENING_BALANCE * len(ACCOUNTS)
PUBLISH_BATCH = 20
BACKUP_ATTEMPTS_MAX = 5


def fresh_key():
    return f"Idempotency-Key: {uuid.uuid4()}\r\n"


async def work(client):
    while True:
        for message in (await client.call("POST", f"{QUEUE}/receive", {"max": 5, "wait_ms": 2000}))["messages"]:
            job = message["value"]
            amounts = {job["from"]: -job["amount"], job["to"]: job["amount"], f"effect/{job['number']}": 1}
            transaction = {
                "writes": [{"key": key, "increment": amount} for key, amount in amounts.items()],
                "records": [{"topic": "events", "key": job["from"], "value": job}],
                "acks": [{"queue": "jobs", "receipt": message["receipt"]}],
            }
            # Every other job has no key, so that its receipt alone must stop a repetition.
            result = await client.call("POST", "/txn", transaction, fresh_key() if job["number"] % 2 else "", accepted=[409])
            if "writes" not in result and {failure["code"] for failure in result["failures"]} != {"stale_receipt"}:
                raise RuntimeError(result)


def run_worker(ports, token):
    asyncio.run(work(Client(ports, token)))


async def read_balances(client):
    return {read["key"]: read.get("value", 0) for read in (await client.call("POST", "/txn", {"reads": ACCOUNTS}))["reads"]}


class Run(FaultRun):
    def __init__(self, options, cluster, backups):
        super().__init__(options, cluster, run_worker)
        self.backups = backups
        self.published = 0
        self.totals = collections.Counter()
        self.passed = True

    def check(self, statement, holds):
        print(f"{'ok' if holds else 'FAILED'}: {statement}", flush=True)
        self.passed &= holds

    async def publish(self, until):
        began = time.monotonic()
        while time.monotonic() < until:
            records = []
            for number in range(self.published, self.published + PUBLISH_BATCH):
                source, target = random.sample(ACCOUNTS, 2)
                records.append({"key": str(number), "value": {"number": number, "from": source, "to": target, "amount": random.randint(1, 50)}})
            await self.client.call("POST", "/topics/jobs/records", {"records": records}, fresh_key())
            self.published += PUBLISH_BATCH
            await asyncio.sleep(began + self.published / self.options.rate - time.monotonic())

    async def audit(self, until):
        client = Client(self.cluster.ports, self.cluster.token)
        while time.monotonic() < until:
            self.totals[sum((await read_balances(client)).values())] += 1
            if self.totals.total() % 50 == 0:
                print(f"{until - time.monotonic():.0f} s left: {self.published:,} jobs, {self.kills.total()} kills", flush=True)
            await asyncio.sleep(0.5)

    async def backup(self, action):
        command = [self.cluster.program, "backup", action, self.backups, "--data", self.cluster.data]
        done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True, check=False)
        print(f"backup {action} ended with {done.returncode}: {(done.stdout + done.stderr).strip()}", flush=True)
        return done.returncode == 0

    async def save(self):
        await asyncio.sleep(self.options.seconds / 2)
        # A kill may end an attempt.
        for _ in range(BACKUP_ATTEMPTS_MAX):
            if await self.backup("save"):
                return
        raise RuntimeError("no backup was saved")

    async def check_books(self, title, is_finished):
        """Compares jobs, effects, events and balances of a cluster without workers, and returns the number of jobs."""
        # This read waits for unfinished transactions, and so for their events.
        balances = await read_balances(self.client)
        effects, cursor = {}, ""
        while cursor is not None:
            page = await self.client.call("GET", f"/kv?prefix=effect/&limit=1000&cursor={cursor}")
            effects |= {int(item["key"].partition("/")[2]): item["value"] for item in page["items"]}
            cursor = page["next_cursor"]
        jobs = [record["value"] async for record in self.client.records("jobs")]
        events = collections.Counter([record["value"]["number"] async for record in self.client.records("events")])
        done = [job for job in jobs if is_finished or job["number"] in effects]
        expected = dict.fromkeys(ACCOUNTS, OPENING_BALANCE)
        for job in done:
            expected[job["from"]] -= job["amount"]
            expected[job["to"]] += job["amount"]
        once = {job["number"]: 1 for job in done}
        self.check(f"{title}: the total is {sum(balances.values()):,}", sum(balances.values()) == TOTAL)
        self.check(f"{title}: {len(done):,} of {len(jobs):,} jobs are done, with one effect each", bool(once) and effects == once)
        self.check(f"{title}: each has one event ({events.total():,} in all)", events == once)
        self.check(f"{title}: every balance follows from these jobs", balances == expected)
        return len(jobs)

    async def transfer(self):
        for topic in ("jobs", "events"):
            await self.client.call("PUT", f"/topics/{topic}", {"partitions": 4})
        await self.client.call("PUT", QUEUE, {"topic": "jobs", "ack_wait_sec": 5, "max_attempts": 10_000, "backoff_sec": [0]})
        await self.client.call("POST", "/txn", {"writes": [{"key": key, "value": OPENING_BALANCE} for key in ACCOUNTS]}, fresh_key())
        with self.working():
            until = time.monotonic() + self.options.seconds
            await self.kill_during(asyncio.gather(self.publish(until), self.audit(until), self.save()))
            self.print_kills()
            self.check("the queue is empty", await self.drain() == 0)
        self.check(f"{self.totals.total():,} consistent reads found the totals {sorted(self.totals)}", set(self.totals) == {TOTAL})
        self.check("every job was published once", await self.check_books("cluster", is_finished=True) == self.published)
        return self.passed

    async def restore(self):
        if not await self.backup("restore"):
            return False
        await self.check_books("backup", is_finished=False)
        with self.working():
            self.check("the restored queue is worked off", await self.drain() == 0)
        await self.check_books("backup, continued", is_finished=True)
        return self.passed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add_fault_options(parser)
    parser.add_argument("--rate", type=float, default=100, help="transfers per second")
    options = parser.parse_args()
    prepare_process()
    passed = True
    with run_folder(options) as folder:
        for phase in (Run.transfer, Run.restore):
            (folder / phase.__name__).mkdir()
            with Cluster(options.program, folder / phase.__name__, GATEWAYS) as cluster:
                passed &= asyncio.run(phase(Run(options, cluster, folder / "backups")))
    print(f"verdict: {'PASSED' if passed else 'FAILED'}")
    raise SystemExit(0 if passed else 1)


if __name__ == "__main__":
    main()
