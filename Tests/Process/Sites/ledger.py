"""Writes data of every kind, remembers which writes were confirmed, and looks for them later."""

import asyncio
import collections

import stormo
from work import POLL_SECONDS, unique

PREFIX = "ledger/"
TOPIC, DELAYED_TOPIC, QUEUE = "orders", "reminders", "jobs"
# The number of partitions, by name.
TOPICS = {TOPIC: 6, DELAYED_TOPIC: 2, QUEUE: 3}
RECORDS = 12


class Ledger:
    def __init__(self):
        # The values that each key may have: the last confirmed one, and those whose outcome is unknown. None stands for no value.
        self._values = collections.defaultdict(lambda: {None})
        # The values of the confirmed records, by topic.
        self._records = {name: set() for name in TOPICS}
        self._received_jobs = set()

    @staticmethod
    async def create_topics(client):
        for name, partitions in TOPICS.items():
            await client.create_topic(name, partitions=partitions)
        await client.create_queue(QUEUE, QUEUE, start="earliest")

    async def write(self, client, group, keys, delay_seconds=1):
        """Puts the keys of a group, and publishes records, jobs and delayed records, all at once. Returns an error or None for each."""
        writes = [self.put(client, f"{PREFIX}{group}/{number:03}") for number in range(keys)]
        for number in range(RECORDS):
            writes += [self._publish(client.publish, name, key=str(number)) for name in (TOPIC, QUEUE)]
            writes.append(self._publish(client.publish_later, DELAYED_TOPIC, key=str(number), delay=delay_seconds))
        return await asyncio.gather(*map(error_of, writes))

    async def put(self, client, key):
        self._values[key].add(value := unique())
        await client.put(key, value)
        self._values[key] = {value}

    async def _publish(self, publish, topic, **options):
        await publish(topic, value := unique(), **options)
        self._records[topic].add(value)

    def wrong_keys(self, found):
        """Compares all keys under the prefix with the writes, and yields at most one finding."""
        if wrong := sorted(key for key in {*self._values, *found} if found.get(key) not in self._values.get(key, ())):
            yield f"{len(wrong)} of {len(self._values)} keys lack their confirmed value, such as {wrong[0]} with {found.get(wrong[0])}"

    async def wrong_reads(self, client):
        entries = await client.get_many(self._values)
        return list(self.wrong_keys({key: entry.value for key, entry in entries.items()}))

    async def wrong_listing(self, client):
        return list(self.wrong_keys({entry.key: entry.value async for entry in client.scan(PREFIX)}))

    async def missing_records(self, client, topic):
        found = collections.Counter([record.value async for record in client.read_range(topic)])
        wrong = [value for value in self._records[topic] if found[value] != 1]
        return [f"{len(wrong)} of {len(self._records[topic])} confirmed records are not in {topic} exactly once"] if wrong else []

    async def missing_jobs(self, client):
        """Receives and acknowledges the waiting jobs."""
        while (missing := self._records[QUEUE] - self._received_jobs) and (messages := await client.receive(QUEUE, limit=100, wait=POLL_SECONDS)):
            self._received_jobs.update(message.value for message in messages)
            await client.ack(QUEUE, messages)
        return [f"{len(missing)} of {len(self._records[QUEUE])} confirmed jobs were not delivered"] if missing else []


async def error_of(write):
    try:
        await write
    except stormo.StormoError as error:
        return error
    return None
