"""Jobs that are rejected and redriven until a transaction pays them."""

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


class Redrives(Load):
    """Each job is paid once, wherever a fault interrupts its letter or its redrive."""

    name = "redrives"
    activities = ("redriven job",)

    async def start(self, client):
        self._jobs, self._rejected, self._redriven = Ledger("job"), set(), 0
        await create_queue(client, "bills")
        self.produce(3, lambda: self.publish(self._jobs, "bills", 2 * self.scale))
        self.consume(1, self._work)
        self.consume(2, self._redrive)

    async def _work(self):
        messages = await self.client.receive("bills", limit=10 * self.scale, wait=2)
        fresh = [message for message in messages if message.id not in self._rejected]
        self._rejected.update(message.id for message in fresh)
        await self.client.reject("bills", fresh, "not yet")
        for message in messages:
            writes = [stormo.Increment(f"paid/{message.value['number']}")]
            if message not in fresh and await commit_job(self.client, message, writes=writes) and message.attempt == 1:
                self.progress.mark("redriven job", message.value["sent"])

    async def _redrive(self):
        self._redriven += await self.client.redrive("bills")

    async def problems(self):
        problems = await backlog(self.client, "bills")
        jobs = numbers_of(await read_topic(self.client, "bills"))
        problems += self._jobs.discrepancies(jobs)
        problems += other_than_once("the payment of job", jobs, await read_counters(self.client, "paid"))
        for problem in problems:
            yield problem

    def summary(self):
        return f"{self._jobs}; {self._redriven:,} redriven"
