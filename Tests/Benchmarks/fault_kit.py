"""Workers on the queue `jobs`, and the kills of workers, gateways and nodes."""

import asyncio
import collections
import contextlib
import json
import multiprocessing
import os
import pathlib
import random
import signal
import tempfile
import time

from queue_kit import CONNECTION_ERRORS, Connection

GATEWAYS = 3
# A request that no gateway answers for this long fails the run.
RETRY_SECONDS_MAX = 90
DRAIN_SECONDS_MAX = 120
QUEUE = "/queues/jobs"


class Client:
    """Repeats a request at the next gateway until it has a response below 500."""

    def __init__(self, ports, token):
        connections = [Connection(port, token) for port in ports]
        random.shuffle(connections)
        self.connections = collections.deque(connections)
        # When the last attempt was sent.
        self.sent = 0.0

    async def call(self, method, path, document=None, headers="", accepted=()):
        body = b"" if document is None else json.dumps(document).encode()
        deadline = time.monotonic() + RETRY_SECONDS_MAX
        while time.monotonic() < deadline:
            self.sent = time.monotonic()
            try:
                status, answer = await asyncio.wait_for(self.connections[0].send(method, path, body, headers), 30)
            except CONNECTION_ERRORS as error:
                status, answer = 503, repr(error).encode()
            if status < 300 or status in accepted:
                return json.loads(answer)
            if status < 500:
                break
            self.connections.rotate()
            await asyncio.sleep(0.05)
        raise RuntimeError(f"{method} {path}: {status} {answer.decode()}")

    async def records(self, topic):
        """Yields all records of a topic."""
        for partition in (await self.call("GET", f"/topics/{topic}"))["partitions"]:
            path, offset = f"/topics/{topic}/records?partition={partition['partition']}&limit=1000", 0
            while (page := await self.call("GET", f"{path}&offset={offset}"))["records"]:
                offset = page["next_offset"]
                for record in page["records"]:
                    yield record


class FaultRun:
    """Each worker is a process that runs `work(ports, token, *arguments)`."""

    def __init__(self, options, cluster, work, *arguments):
        self.options, self.cluster = options, cluster
        self.work, self.arguments = work, (cluster.ports, cluster.token, *arguments)
        self.client = Client(cluster.ports, cluster.token)
        self.workers = []
        self.kills = collections.Counter()

    @contextlib.contextmanager
    def working(self):
        try:
            for _ in range(self.options.workers):
                self.start_worker()
            yield
        finally:
            for worker in self.workers:
                worker.kill()

    async def kill_during(self, load):
        faults = [
            ("workers", self.options.kill_every, self.kill_worker),
            ("gateways", self.options.kill_every * 5, lambda: self.kill_server("gateway", GATEWAYS)),
            ("nodes", self.options.kill_every * 8, lambda: self.kill_server("node", 3)),
        ]
        tasks = [asyncio.create_task(self.kill_repeatedly(*fault)) for fault in faults]
        done, pending = await asyncio.wait([*tasks, asyncio.ensure_future(load)], return_when=asyncio.FIRST_COMPLETED)
        for task in pending:
            task.cancel()
        done.pop().result()

    def print_kills(self):
        print("killed: " + ", ".join(f"{self.kills[kind]} {kind}" for kind in ("workers", "gateways", "nodes")))

    def start_worker(self):
        worker = multiprocessing.get_context("spawn").Process(target=self.work, args=self.arguments, daemon=True)
        worker.start()
        self.workers.append(worker)

    def kill_worker(self):
        worker = self.workers.pop(random.randrange(len(self.workers)))
        if not worker.is_alive():
            raise RuntimeError("a worker has failed")
        worker.kill()
        worker.join()
        self.start_worker()
        return True

    def kill_server(self, kind, count):
        """Kills a process only while all of its kind run, so that the cluster keeps its quorum."""
        pids = self.cluster.pids(kind)
        if len(pids) == count:
            os.kill(random.choice(pids), signal.SIGKILL)
        return len(pids) == count

    async def kill_repeatedly(self, kind, mean_seconds, kill):
        while True:
            await asyncio.sleep(random.uniform(0.5, 1.5) * mean_seconds)
            self.kills[kind] += kill()

    async def drain(self):
        """Returns how many messages are unsettled when the queue is empty or the time is over."""
        deadline = time.monotonic() + DRAIN_SECONDS_MAX
        while True:
            queue = await self.client.call("GET", QUEUE)
            counts = [queue["ready"], queue["in_flight"], queue["delayed"]]
            if counts == [0, 0, 0] or time.monotonic() > deadline:
                return None if None in counts else sum(counts)
            await asyncio.sleep(0.5)


def add_fault_options(parser):
    parser.add_argument("program")
    parser.add_argument("--seconds", type=float, default=300, help="how long to publish and to kill")
    parser.add_argument("--workers", type=int, default=20)
    parser.add_argument("--kill-every", type=float, default=2, help="mean seconds per worker killed; 5 times that per gateway, 8 per node")
    parser.add_argument("--keep", metavar="FOLDER", help="a new folder in which data and logs stay after the run")


@contextlib.contextmanager
def run_folder(options):
    with tempfile.TemporaryDirectory(prefix="stormo-faults-") as temporary:
        if options.keep:
            os.mkdir(options.keep)
        yield pathlib.Path(options.keep or temporary)
