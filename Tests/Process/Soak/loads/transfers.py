"""Transfers between accounts. One transaction moves the amount, counts the job, publishes an event and acknowledges the job."""

import collections
import contextlib
import time

import stormo
from evidence import Ledger

from .load import (
    PARTITIONS,
    Load,
    backlog,
    commit_job,
    create_queue,
    numbers_of,
    other_than_once,
    per_partition,
    read_counters,
    read_topic,
)

ACCOUNTS = [f"account/{number}" for number in range(100)]
OPENING_BALANCE = 1_000


async def work(client, folder):
    async def transfer(job):
        order = job.value
        amounts = {order["from"]: -order["amount"], order["to"]: order["amount"], f"effect/{order['number']}": 1}
        parts = {
            "writes": [stormo.Increment(key, amount) for key, amount in amounts.items()],
            "records": [stormo.Publish("events", order, key=job.key)],
        }
        # Every other job is repeated without its first key, so that its receipt alone must stop a second effect.
        if order["number"] % 2:
            with contextlib.suppress(stormo.OutcomeUnknown):
                return await commit_job(client, job, **parts, idempotency_key=False)
        return await commit_job(client, job, **parts)

    await client.work("transfers", transfer, concurrency=4)


async def read_balances(client):
    return {entry.key: entry.value for entry in (await client.transact(reads=ACCOUNTS)).reads if entry}


async def audit_books(client, is_finished):
    """Yields where jobs, effects, events and balances disagree."""
    problems = await backlog(client, "transfers") if is_finished else []
    balances = await read_balances(client)
    effects = await read_counters(client, "effect")
    done = [job for job in await read_topic(client, "transfers") if is_finished or job.value["number"] in effects]
    problems += other_than_once("the effect of transfer", numbers_of(done), effects)
    events = collections.Counter(numbers_of(await read_topic(client, "events")))
    problems += other_than_once("the event of transfer", numbers_of(done), events)
    expected = dict.fromkeys(ACCOUNTS, OPENING_BALANCE)
    for job in done:
        expected[job.value["from"]] -= job.value["amount"]
        expected[job.value["to"]] += job.value["amount"]
    problems += [f"{key} has {balances.get(key)} instead of {value}" for key, value in expected.items() if balances.get(key) != value]
    for problem in problems if done else ["no transfer is done"]:
        yield problem


class Transfers(Load):
    name = "transfers"
    activities = (*per_partition("partition"), "consistent read")

    async def start(self, client):
        self._orders, self._totals = Ledger("transfer"), 0
        await create_queue(client, "transfers")
        await client.create_topic("events", partitions=PARTITIONS)
        await client.transact(writes=[stormo.Put(key, OPENING_BALANCE) for key in ACCOUNTS])
        self.produce(3, lambda: self.publish(self._orders, "transfers", 4 * self.scale, self._draw_order))
        self.produce(5, self._check_total)
        self.consume(1, self._follow_events)

    def _draw_order(self):
        source, target = self.random.sample(ACCOUNTS, 2)
        return {"from": source, "to": target, "amount": self.random.randint(1, 50)}

    async def _check_total(self):
        began = time.monotonic()
        if (total := sum((await read_balances(self.run.patient_client)).values())) != OPENING_BALANCE * len(ACCOUNTS):
            self.fail(f"a consistent read found the total {total}")
        self._totals += 1
        self.progress.mark("consistent read", began)

    async def _follow_events(self):
        async for event in self.client.follow("events", start="earliest"):
            self.progress.mark(f"partition {event.partition}", event.value["sent"])

    async def problems(self):
        for problem in self._orders.discrepancies(numbers_of(await read_topic(self.client, "transfers"))):
            yield problem
        async for problem in audit_books(self.client, is_finished=True):
            yield problem

    def summary(self):
        return f"{self._orders}; {self._totals:,} totals read"
