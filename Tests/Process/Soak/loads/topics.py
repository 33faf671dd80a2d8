"""A topic with a stream and a reader of pages."""

import itertools

from evidence import Ledger

from .load import PARTITIONS, Load, numbers_of, per_partition, read_topic, together


class Topics(Load):
    """Both readers see exactly the final log, in its order, and each record lies at its confirmed place."""

    name = "topics"
    activities = (*per_partition("stream"), *per_partition("pages"))

    async def start(self, client):
        self._records, self._places = Ledger("record"), {}
        self._seen = {reader: [[] for _ in range(PARTITIONS)] for reader in ("stream", "pages")}
        self._turns = itertools.cycle(range(PARTITIONS))
        await client.create_topic("log", partitions=PARTITIONS)
        self.produce(2, lambda: together(map(self._publish, (1, 1, 8 * self.scale))))
        self.consume(1, self._follow)
        self.consume(0.8, self._read_page)

    async def _publish(self, count):
        self._places.update(await self.publish(self._records, "log", count))

    async def _follow(self):
        async for record in self.client.follow("log", start="earliest"):
            self._append("stream", record)

    async def _read_page(self):
        partition = next(self._turns)
        for record in (await self.client.read("log", partition, offset=len(self._seen["pages"][partition]), limit=1000)).records:
            self._append("pages", record)

    def _append(self, reader, record):
        self._seen[reader][record.partition].append(record.value["number"])
        self.progress.mark(f"{reader} {record.partition}", record.value["sent"])

    async def problems(self):
        records = await read_topic(self.client, "log")
        for problem in self._records.discrepancies(numbers_of(records)):
            yield problem
        stored = {(record.partition, record.offset): record.value["number"] for record in records}
        for number, place in self._places.items():
            if stored.get(place) != number:
                yield f"{self._records.describe(number)} is not at {place}"
        for reader, partitions in self._seen.items():
            if (seen := list(itertools.chain(*partitions))) != numbers_of(records):
                yield f"the {len(seen)} records of the {reader} are not the {len(records)} of the log"

    def summary(self):
        return str(self._records)
