"""Two of five nodes die under transactions whose queues delete every finished job."""

import asyncio
import collections
import contextlib
import itertools
import re

import kit
import pytest
import stormo
from cluster import TOKEN

QUEUES = [f"jobs-{number}" for number in range(4)]
CLIENTS = 32
# Longer than an owning queue keeps a finished job, and than `status` takes to call a transaction stuck.
OUTAGE_SECONDS = 40
FAILURES = (stormo.Unavailable, stormo.OutcomeUnknown)


async def order(client, numbers):
    while True:
        number = next(numbers)
        try:
            record = stormo.Publish(QUEUES[number % len(QUEUES)], number, key=str(number))
            await client.transact(writes=[stormo.Put(f"order/{number}", number)], records=[record], timeout=5)
        except FAILURES:
            await asyncio.sleep(0.1)


async def work(client, queue, ids):
    while True:
        try:
            jobs = await client.receive(queue, limit=100, wait=1)
            for job in jobs:
                ids[job.value].add(job.id)
            if jobs:
                await client.ack(queue, jobs)
        except (*FAILURES, stormo.Conflict):
            await asyncio.sleep(0.1)


async def cancel(tasks):
    for task in tasks:
        task.cancel()
    for task in tasks:
        with contextlib.suppress(asyncio.CancelledError):
            await task


@pytest.mark.parametrize("site", [5], indirect=True)
def test_each_record_appears_once_although_its_transaction_loses_a_majority(site):
    def stored():
        with contextlib.suppress(stormo.Unavailable):
            return {entry.value for entry in site.client.scan("order/")}

    def unfinished(queue):
        counts = site.client.describe_queue(queue)
        return counts["ready"] != 0 or counts["in_flight"] != 0

    async def run():
        async with stormo.AsyncClient(site.urls, token=TOKEN, timeout=5) as client:
            numbers, servers = itertools.count(), site.cluster.servers
            workers = [asyncio.create_task(work(client, queue, ids)) for queue in QUEUES]
            clients = [asyncio.create_task(order(client, numbers)) for _ in range(CLIENTS)]
            await asyncio.to_thread(kit.eventually, lambda: len(ids) >= 1000)
            with servers["n2"].killed(), servers["n4"].killed():
                await asyncio.sleep(1)
                await cancel(clients)
                await asyncio.sleep(OUTAGE_SECONDS)
                problems = (await site.cluster.status())["problems"]
            await asyncio.to_thread(kit.eventually, lambda: site.problems() == [])
            await asyncio.to_thread(kit.eventually, lambda: set(ids) == stored())
            await asyncio.to_thread(kit.eventually, lambda: not any(map(unfinished, QUEUES)))
            await cancel(workers)
            return [problem for problem in problems if problem["kind"] == "transaction_stuck"]

    ids = collections.defaultdict(set)
    for queue in QUEUES:
        site.client.create_queue(queue, queue, owns_topic=True, ack_wait=5)
    stuck = asyncio.run(run())
    assert {number: found for number, found in ids.items() if len(found) > 1} == {}
    assert all(re.search("bring back n[24]|partitions writable", problem["fix"]) for problem in stuck), stuck
