"""Transactions, jobs and timers for a topic that needs both of its replicas, beside work that shares their keys and queue."""

import collections
import time

import stormo
from evidence import Ledger

from .load import (
    Load,
    backlog,
    commit_job,
    create_queue,
    numbers_of,
    other_than_once,
    read_counters,
    read_topic,
)

FRAGILE_TOPIC = "audit"


class Fragile(Load):
    """While the topic is sick, only its own records wait. Afterwards it has each of them once."""

    name = "fragile"
    activities = ("other job of the queue", "listing of expired keys")
    fragile_activities = ("transaction", "audited job")

    async def start(self, client):
        self._transactions, self._jobs, self._timers = Ledger("transaction"), Ledger("job"), Ledger("timer")
        self._audited = {}
        await create_queue(client, "mixed", partitions=1)
        self.produce(3, self._transact)
        self.produce(5, self._publish_later)
        self.produce(3, self._list_sessions)
        self.produce(3, lambda: self.publish(self._jobs, "mixed", 2))
        self.consume(1, self._receive)
        self.consume(0.2, self._commit_audited_job)

    async def _transact(self):
        [number], began = self._transactions.open(), time.monotonic()
        writes = [stormo.Increment(f"audited/{number}"), stormo.Put(f"session/{number}", 1, ttl=2)]
        records = [stormo.Publish(FRAGILE_TOPIC, {"number": number}, key="transaction")]
        result = await self.write(self._transactions, [number], self.client.transact, writes=writes, records=records)
        if result and not result.pending:
            self.progress.mark("transaction", began)

    async def _publish_later(self):
        [number] = self._timers.open()
        await self.write(self._timers, [number], self.client.publish_later, FRAGILE_TOPIC, {"number": number}, key="timer", delay=1)

    async def _list_sessions(self):
        began = time.monotonic()
        await read_counters(self.client, "session")
        self.progress.mark("listing of expired keys", began)

    async def _receive(self):
        """Acknowledges the even jobs, and leaves the odd ones to another task, so that this one never waits for the topic."""
        while messages := await self.client.receive("mixed", limit=100):
            self._audited |= {message.id: message for message in messages if message.value["number"] % 2}
            plain = [message for message in messages if message.id not in self._audited]
            if plain and not await self.client.ack("mixed", plain):
                self.progress.mark("other job of the queue", plain[-1].value["sent"])

    async def _commit_audited_job(self):
        if self._audited:
            _, message = self._audited.popitem()
            if await commit_job(self.client, message, records=[stormo.Publish(FRAGILE_TOPIC, message.value, key="job")]):
                self.progress.mark("audited job", message.value["sent"])

    async def problems(self):
        problems = await backlog(self.client, "mixed")
        counts = collections.defaultdict(collections.Counter)
        for record in await read_topic(self.client, FRAGILE_TOPIC):
            counts[record.key][record.value["number"]] += 1
        committed, jobs = await read_counters(self.client, "audited"), numbers_of(await read_topic(self.client, "mixed"))
        problems += self._transactions.discrepancies(committed)
        problems += other_than_once("the record of transaction", committed, counts["transaction"])
        problems += self._jobs.discrepancies(jobs)
        problems += other_than_once("the record of job", [number for number in jobs if number % 2], counts["job"])
        problems += self._timers.discrepancies(counts["timer"])
        for problem in problems:
            yield problem

    def summary(self):
        return f"{self._transactions}; {self._jobs}; {self._timers}"
