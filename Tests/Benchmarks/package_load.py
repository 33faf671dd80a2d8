"""The Python programs that packages.py measures: `package_load.py asyncio|threads|nats URL`. package-load.mjs is the same for Node.

A line of input names a workload. The line of output has its calls, its seconds, and this process's CPU seconds."""

import asyncio
import concurrent.futures
import itertools
import json
import os
import sys
import time

import nats
import stormo

KEYS = 500
JOBS_PER_PUBLISH = 100


def value(number):
    return {"id": number, "text": os.urandom(40).hex()}


def encoded(number):
    return json.dumps(value(number)).encode()


class Program:
    async def repeat(self, step, at_once, seconds):
        numbers, end = itertools.count(), time.monotonic() + seconds

        async def one():
            while time.monotonic() < end:
                await step(next(numbers))

        await asyncio.gather(*(one() for _ in range(at_once)))
        return next(numbers)


class Asyncio(Program):
    kind = stormo.AsyncClient

    async def start(self, url):
        self.client = self.kind(url, token=os.environ["ADMIN_TOKEN"])
        self.admin = stormo.Client(url, token=os.environ["ADMIN_TOKEN"])
        self.admin.create_topic("t")
        self.admin.write_many(stormo.Put(f"k{number}", value(number)) for number in range(KEYS))

    def put(self, number):
        return self.client.put(f"k{number % KEYS}", value(number))

    def get(self, number):
        return self.client.get(f"k{number % KEYS}")

    def publish(self, number):
        return self.client.publish("t", value(number))

    async def fill(self, queue, count):
        self.admin.create_topic(queue)
        self.admin.create_queue(queue, topic=queue)
        for first in range(0, count, JOBS_PER_PUBLISH):
            self.admin.publish_many(queue, [stormo.NewRecord(value(first + n)) for n in range(JOBS_PER_PUBLISH)])

    async def work(self, queue, at_once, count):
        async def handle(job):
            return job.value["id"]

        await self.client.work(queue, handle, concurrency=at_once, limit=count)


class Threads(Asyncio):
    kind = stormo.Client

    async def repeat(self, step, at_once, seconds):
        numbers, end = itertools.count(), time.monotonic() + seconds

        def one(_):
            while time.monotonic() < end:
                step(next(numbers))

        with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
            list(pool.map(one, range(at_once)))
        return next(numbers)

    async def work(self, queue, at_once, count):
        self.client.work(queue, lambda job: job.value["id"], concurrency=at_once, limit=count)


class Nats(Program):
    async def start(self, url):
        self.streams = (await nats.connect(url)).jetstream(timeout=30)
        self.keys = await self.streams.create_key_value(bucket="b", replicas=3)
        await self.streams.add_stream(name="t", subjects=["t"], num_replicas=3)
        await asyncio.gather(*map(self.put, range(KEYS)))

    def put(self, number):
        return self.keys.put(f"k{number % KEYS}", encoded(number))

    def get(self, number):
        return self.keys.get(f"k{number % KEYS}")

    def publish(self, number):
        return self.streams.publish("t", encoded(number), headers={"Nats-Msg-Id": os.urandom(8).hex()})

    async def fill(self, queue, count):
        await self.streams.add_stream(name=queue, subjects=[queue], num_replicas=3)
        for first in range(0, count, JOBS_PER_PUBLISH):
            await asyncio.gather(*(self.streams.publish(queue, encoded(first + n)) for n in range(JOBS_PER_PUBLISH)))
        self.consumer = await self.streams.pull_subscribe(queue, queue)
        # A fetch right after the creation can get a 503. This request makes a round trip to the consumer's leader first.
        await self.consumer.consumer_info()

    async def work(self, queue, at_once, count):
        async def handle(job):
            number = json.loads(job.data)["id"]
            await job.ack_sync(10)
            return number

        while count:
            count -= len(await asyncio.gather(*map(handle, await self.consumer.fetch(min(at_once, count)))))


async def main(kind, url):
    program = {"asyncio": Asyncio, "threads": Threads, "nats": Nats}[kind]()
    await program.start(url)
    while line := await asyncio.to_thread(sys.stdin.readline):
        what, at_once, seconds, count = json.loads(line)
        queue = f"j{os.urandom(6).hex()}"
        if what == "jobs":
            await program.fill(queue, count)
        began, used = time.monotonic(), time.process_time()
        if what == "jobs":
            await program.work(queue, at_once, count)
        else:
            count = await program.repeat(getattr(program, what), at_once, seconds)
        print(json.dumps([count, time.monotonic() - began, time.process_time() - used]), flush=True)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
