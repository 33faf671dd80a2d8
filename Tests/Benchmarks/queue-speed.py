#!/usr/bin/env python3
"""Measures a queue over HTTP beside a NATS JetStream pull consumer with explicit acknowledgements, and the cost of waiting receivers.

    Tests/Benchmarks/queue-speed.py .build/release/stormo

The script starts both clusters on loopback, each with three replicas; it needs `nats-server` (Debian's package has that name). One
event loop generates both loads in the same way: a worker asks for a batch, finds the receipts with one regular expression,
acknowledges every message, and waits for the confirmation. JetStream is also measured without that wait, as its clients usually run.
Stormo is also measured with the receipts in the next receive."""

import argparse
import asyncio
import contextlib
import itertools
import pathlib
import re
import shutil
import statistics
import subprocess
import tempfile
import time

from drivers import NatsDriver, StormoDriver
from figures_kit import absolute
from queue_kit import Connection, cpu_seconds, prepare_process

BATCH = 100
PUBLISH_BATCH = 500
RUN_SECONDS_MAX = 300
VALUE_END = b'","end":1}'
RECEIPT = re.compile(rb'"receipt":("[^"]+")')
ACK_SUBJECT = re.compile(rb"\$JS\.ACK\.[^ ]+")


def value(number):
    """Returns a JSON value of 200 bytes."""
    return (b'{"number":%d,"text":"' % number).ljust(200 - len(VALUE_END), b"x") + VALUE_END


class Stormo(StormoDriver):
    names = (f"run-{number}" for number in itertools.count())

    def connect(self):
        return contextlib.closing(Connection(self.cluster.ports[0], self.cluster.token))

    async def fill(self, messages, partitions):
        with self.connect() as http:
            await http.require("PUT", "/topics/jobs", {"partitions": partitions})
            for first in range(0, messages, PUBLISH_BATCH):
                numbers = range(first, min(first + PUBLISH_BATCH, messages))
                records = b",".join(b'{"value":%b}' % value(number) for number in numbers)
                status, body = await http.send("POST", "/topics/jobs/records", b'{"records":[%b]}' % records)
                if status != 200:
                    raise RuntimeError(f"publish: {status} {body.decode()}")

    async def consume(self, messages, workers, folds=False):
        """Receives and acknowledges the whole topic through a new queue."""
        queue, received, finished = f"/queues/{next(self.names)}", 0, []

        async def work():
            nonlocal received
            with self.connect() as http:
                receipts = []
                while received < messages or receipts:
                    done = b",".join(receipts)
                    if done and not (folds and received < messages - workers * BATCH):
                        status, body = await http.send("POST", f"{queue}/ack", b'{"receipts":[%b]}' % done)
                        finished.append(time.monotonic())
                    else:
                        status, body = await http.send("POST", f"{queue}/receive", b'{"max":%d,"wait_ms":200,"ack":[%b]}' % (BATCH, done))
                    receipts = RECEIPT.findall(body)
                    received += len(receipts)
                    if status != 200 or b'"stale":["' in body:
                        raise RuntimeError(f"{queue}: {status} {body.decode()}")

        with self.connect() as http:
            await http.require("PUT", queue, {"topic": "jobs", "from": "earliest"})
            meter = Meter(self.pids)
            await asyncio.gather(*(work() for _ in range(workers)))
            state = await http.require("GET", queue)
            if received != messages or state["ready"] != 0 or state["in_flight"] != 0:
                raise RuntimeError(f"received {received} of {messages}, and the queue is {state}")
            await http.require("DELETE", queue)
        return meter.result(finished[-1])


class Meter:
    """Measures elapsed time, and the CPU time of this process and of the servers."""

    def __init__(self, pids):
        self.pids = pids
        self.began, self.own, self.servers = time.monotonic(), time.process_time(), cpu_seconds(pids)

    def result(self, ended=None):
        return (ended or time.monotonic()) - self.began, time.process_time() - self.own, cpu_seconds(self.pids) - self.servers


class NatsConnection:
    """As much of the NATS text protocol as the measurement needs. Replies come to subjects below `inbox`."""

    numbers = itertools.count()

    @classmethod
    @contextlib.asynccontextmanager
    async def open(cls, port):
        self = cls()
        self.inbox = b"_INBOX.%d" % next(cls.numbers)
        self.reader, self.writer = await asyncio.open_connection("127.0.0.1", port, limit=1 << 20)
        with contextlib.closing(self.writer):
            self.writer.write(b'CONNECT {"verbose":false}\r\nSUB %b 1\r\nPING\r\n' % self.inbox)
            await self.reader.readuntil(b"PONG\r\n")
            yield self

    def publish(self, subject, payloads):
        self.writer.write(b"".join(b"PUB %b %b %d\r\n%b\r\n" % (subject, self.inbox, len(data), data) for data in payloads))

    async def read(self, mark, count):
        """Returns what arrives until `mark` has come `count` times."""
        data = b""
        while data.count(mark) < count:
            if not (piece := await self.reader.read(1 << 20)):
                raise ConnectionError("nats-server closed the connection")
            if b"PING\r\n" in piece:
                self.writer.write(b"PONG\r\n")
            data += piece
        return data


class JetStream(NatsDriver):
    names = (f"run-{number}" for number in itertools.count())

    async def fill(self, messages):
        self.create_stream("jobs")
        async with NatsConnection.open(self.leader_port("STREAM.INFO.jobs")) as nats:
            for first in range(0, messages, PUBLISH_BATCH):
                numbers = range(first, min(first + PUBLISH_BATCH, messages))
                nats.publish(b"jobs", map(value, numbers))
                await nats.read(b"}\r\n", len(numbers))
        self.manage("STREAM.INFO.jobs", until=lambda answer: answer["state"]["messages"] == messages)

    async def consume(self, messages, workers, confirms):
        """Receives and acknowledges the whole stream through a new durable consumer, at that consumer's leader."""
        name, batches = next(self.names), iter(range(messages // BATCH))
        settings = {"durable_name": name, "deliver_policy": "all", "ack_policy": "explicit", "max_ack_pending": 20_000}
        self.manage(f"CONSUMER.DURABLE.CREATE.jobs.{name}", {"stream_name": "jobs", "config": settings})
        port = self.leader_port(f"CONSUMER.INFO.jobs.{name}")

        async def work():
            async with NatsConnection.open(port) as nats:
                for _ in batches:
                    nats.publish(f"$JS.API.CONSUMER.MSG.NEXT.jobs.{name}".encode(), [b'{"batch":%d}' % BATCH])
                    subjects = ACK_SUBJECT.findall(await nats.read(VALUE_END, BATCH))
                    last = b"PUB %b %b 0\r\n\r\n" % (subjects.pop(), nats.inbox if confirms else b"")
                    nats.writer.write(b"PUB " + b" 0\r\n\r\nPUB ".join(subjects) + b" 0\r\n\r\n" + last)
                    if confirms:
                        await nats.read(b" 0\r\n\r\n", 1)
                # The server has read all acknowledgements when it answers this.
                nats.writer.write(b"PING\r\n")
                await nats.read(b"PONG\r\n", 1)

        meter = Meter(self.pids)
        await asyncio.gather(*(work() for _ in range(workers)))
        self.manage(f"CONSUMER.INFO.jobs.{name}", until=lambda answer: answer["ack_floor"]["stream_seq"] == messages)
        result = meter.result()
        self.manage(f"CONSUMER.DELETE.jobs.{name}")
        return result


def print_table(header, rows):
    for row in [header, ["---"] * len(header), *rows]:
        print(f"| {' | '.join(map(str, row))} |")
    print(flush=True)


async def compare(stormo, jetstream, options):
    messages = options.messages
    await stormo.fill(messages, options.partitions)
    await jetstream.fill(messages)
    systems = {
        "Stormo, ack in the next receive": lambda workers: stormo.consume(messages, workers, folds=True),
        "Stormo, separate ack": lambda workers: stormo.consume(messages, workers),
        "JetStream, confirmed": lambda workers: jetstream.consume(messages, workers, confirms=True),
        "JetStream, unconfirmed": lambda workers: jetstream.consume(messages, workers, confirms=False),
    }
    rows = []
    for workers in options.workers:
        results = {system: [] for system in systems}
        # The systems take turns, so that a busy host affects them alike.
        for _, (system, consume) in itertools.product(range(options.runs), systems.items()):
            results[system].append(await asyncio.wait_for(consume(workers), RUN_SECONDS_MAX))
        peer = min(statistics.median_low(runs)[0] for system, runs in results.items() if system.startswith("JetStream"))
        for system, runs in results.items():
            seconds, own, servers = statistics.median_low(runs)
            rates = [f"{messages / seconds:,.0f}", f"{peer / seconds:.2f}"]
            rows.append([system, workers, *rates, f"{servers / messages * 1e6:.1f}", f"{own / seconds:.0%}"])
    print_table(["system", "workers", "messages per second", "÷ faster JetStream", "server CPU µs per message", "generator CPU"], rows)


async def measure_waiting(stormo, options):
    arrivals = asyncio.Queue()

    async def wait_for_messages():
        with stormo.connect() as http:
            while True:
                for message in (await http.require("POST", "/queues/idle/receive", {"wait_ms": 60_000}))["messages"]:
                    arrivals.put_nowait(time.monotonic())
                    await http.require("POST", "/queues/idle/ack", {"receipts": [message["receipt"]]})

    async def idle_cpu():
        # What the last requests have started ends first.
        await asyncio.sleep(min(3, options.idle_seconds))
        meter = Meter(stormo.pids)
        await asyncio.sleep(options.idle_seconds)
        seconds, _, servers = meter.result()
        return f"{servers / seconds:.2%}"

    with stormo.connect() as http:
        await http.require("PUT", "/topics/idle", {"partitions": options.partitions})
        await http.require("PUT", "/queues/idle", {"topic": "idle"})
        without = await idle_cpu()
        receivers = []
        for _ in range(options.receivers):
            receivers.append(asyncio.create_task(wait_for_messages()))
            # Connections that come all at once overflow the listening socket's backlog.
            await asyncio.sleep(0.001)
        waiting = await idle_cpu()
        delays = []
        for _ in range(options.samples):
            sent = time.monotonic()
            await http.require("POST", "/topics/idle/records", {"records": [{"value": 1}]})
            delays.append((await asyncio.wait_for(arrivals.get(), 30) - sent) * 1000)
            await asyncio.sleep(0.25)
    for receiver in receivers:
        # A receiver ends only by an error.
        if not receiver.cancel():
            receiver.result()
    header = ["waiting receivers", "idle CPU without them", "with them", "first message ms", "median ms", "worst ms"]
    times = [f"{ms:.1f}" for ms in (delays[0], statistics.median(delays), max(delays))]
    print_table(header, [[f"{options.receivers:,}", without, waiting, *times]])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--nats-server", default="nats-server")
    parser.add_argument("--messages", type=int, default=200_000, help=f"per run; a multiple of {BATCH}")
    parser.add_argument("--partitions", type=int, default=4)
    parser.add_argument("--workers", type=int, nargs="+", default=[1, 8, 32])
    parser.add_argument("--runs", type=int, default=3, help="the median is reported")
    parser.add_argument("--receivers", type=int, default=1_000)
    parser.add_argument("--idle-seconds", type=float, default=15)
    parser.add_argument("--samples", type=int, default=20, help="messages whose delay is measured")
    options = parser.parse_args()
    if options.messages <= 0 or options.messages % BATCH:
        parser.error(f"--messages must be a positive multiple of {BATCH}")
    if not (nats_server := shutil.which(options.nats_server)):
        parser.error(f"{options.nats_server} is not a program: install the package nats-server")
    prepare_process()
    subprocess.run([options.nats_server, "--version"], check=True)
    with tempfile.TemporaryDirectory(prefix="stormo-queue-speed-") as folder, contextlib.ExitStack() as stack:
        stormo, jetstream = (kind(options, pathlib.Path(folder), stack) for kind in (Stormo, JetStream))
        stormo.start_supervised("--gateways", 1)
        # First, while the nodes have no background work left from the large runs.
        asyncio.run(measure_waiting(stormo, options))
        jetstream.start_cluster(absolute(nats_server), syncs_always=False)
        asyncio.run(compare(stormo, jetstream, options))


if __name__ == "__main__":
    main()
