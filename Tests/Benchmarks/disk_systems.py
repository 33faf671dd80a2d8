"""The systems that real-disks.py compares: three servers each, whose syncs strace delays, and an asyncio client.

A system has a method for each operation that it supports. The method takes a number that names its keys. If only a part of it is
measured, it returns that part's seconds."""

import argparse
import asyncio
import base64
import contextlib
import inspect
import logging
import os
import pathlib
import random
import shutil
import subprocess
import time
from collections.abc import Awaitable, Callable
from typing import Any

import aiohttp
import asyncpg
import nats
import peer_systems
import sites
import stormo
from drivers import START_SECONDS_MAX, StormoDriver, System
from figures_kit import launcher

FAILURES = (OSError, stormo.StormoError, aiohttp.ClientError, asyncpg.PostgresError, nats.errors.Error)
# Places in /proc/PID/stat, after the program's name.
PARENT, SESSION, USER_TICKS, SYSTEM_TICKS = 1, 3, 11, 12
# Not the default, which takes a shorter path in some releases.
LOCK_SECONDS = 10
ACCOUNTS = 10


def accounts(number: int) -> list[str]:
    """Returns the two keys of a transfer in a fixed order, without which PostgreSQL would deadlock."""
    return [f"account{index}" for index in sorted(random.Random(number).sample(range(ACCOUNTS), 2))]


class DelayedSystem(System):
    """Delays each sync of the Nth server that it launches by the Nth of `delays_ms`. With `options.sites`, it runs on the Nth site."""

    failures = FAILURES

    def __init__(self, options: argparse.Namespace, folder: pathlib.Path, stack: contextlib.AsyncExitStack, delays_ms: list[float]) -> None:
        super().__init__(options, folder, stack)
        self.delays_ms = delays_ms
        self.hosts = sites.ADDRESSES if options.sites else ("127.0.0.1",) * 3

    def launch(self, *command: object, user: str | None = None) -> subprocess.Popen[bytes]:
        if delay_ms := next(iter(self.delays_ms[len(self.pids) :]), 0):
            injection = f"inject=fsync,fdatasync:delay_exit={round(delay_ms * 1000)}"
            command = ("strace", "-f", "--seccomp-bpf", "-qq", "-o", os.devnull, "-e", "trace=fsync,fdatasync", "-e", injection, *command)
        site = next(iter(self.options.sites[len(self.pids) :]), ())
        return super().launch(*site, *command, user=user)

    def cpu_seconds(self) -> float:
        """The CPU time of the servers and their children so far."""
        ticks = 0
        for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                fields = path.read_text().rpartition(")")[2].split()
                # PostgreSQL's children start sessions of their own.
                if {int(fields[PARENT]), int(fields[SESSION])} & set(self.pids):
                    ticks += int(fields[USER_TICKS]) + int(fields[SYSTEM_TICKS])
        return ticks / os.sysconf("SC_CLK_TCK")

    async def once_started(self, attempt: Callable[[], Awaitable[Any]]) -> Any:
        """Returns the result of the first `attempt` that does not fail."""
        deadline = time.monotonic() + START_SECONDS_MAX
        while True:
            try:
                return await attempt()
            except FAILURES as error:
                if time.monotonic() > deadline:
                    raise self.not_ready(error) from error
                await asyncio.sleep(0.2)

    async def rest(self) -> float:
        """Lets the syncs that follow a response end, and returns the time."""
        await asyncio.sleep(self.options.rest or max(self.delays_ms + self.options.rtt_ms) * 5 / 1000 + 0.02)
        return time.monotonic()


class Stormo(DelayedSystem, StormoDriver):
    """Called through the Python package with its defaults, except for the length of a lock."""

    async def open(self) -> None:
        self.start_separately(self.options.gateways, self.hosts if self.options.sites else None)
        self.clients = []
        for port in self.ports:
            self.client = await self.stack.enter_async_context(stormo.AsyncClient(f"http://127.0.0.1:{port}", token=self.token))
            self.clients.append(self.client)
            await self.once_started(lambda: self.client.put("stock", 10**9))
        await self.once_started(lambda: self.client.create_topic("records"))
        await self.client.create_queue("jobs", topic="jobs", owns_topic=True)
        self.started_jobs: asyncio.Queue[object] = asyncio.Queue()
        self.stack.callback(asyncio.create_task(self.client.work("jobs", self.started_jobs.put)).cancel)
        for number in range(40):
            await self.append(number)
        # Gateways offer write ids only after they have heard of all members.
        await asyncio.sleep(3)

    async def read(self, number: int) -> None:
        await self.client.get(f"k{number}")

    async def overwrite(self, number: int) -> None:
        await self.client.put(f"k{number}", number)

    async def insert(self, number: int) -> None:
        await self.client.put(f"k{number}", number, if_absent=True)

    async def swap(self, number: int) -> float:
        await self.overwrite(number)
        version = (await self.client.get(f"k{number}")).version
        start = await self.rest()
        await self.client.put(f"k{number}", 0, if_version=version)
        return time.monotonic() - start

    async def increment(self, number: int) -> None:
        await self.client.increment(f"count{number}")

    async def increment_some(self, number: int) -> None:
        await self.increment(number % 1000)

    async def lock(self, number: int) -> float:
        start = time.monotonic()
        async with self.client.lock(f"l{number}", ttl=LOCK_SECONDS):
            return time.monotonic() - start

    async def lock_anywhere(self, number: int) -> None:
        async with self.clients[number % len(self.clients)].lock("shared", ttl=LOCK_SECONDS):
            pass

    async def append(self, number: int) -> None:
        await self.client.publish("records", number)

    async def delay(self, number: int) -> None:
        await self.client.publish_later("records", number, delay=3600)

    async def start_job(self, number: int) -> None:
        await self.client.publish("jobs", number)
        await self.started_jobs.get()

    async def order(self, number: int, **options: Any) -> None:
        await self.client.transact(writes=[stormo.Put(f"order/{number}", number)], records=[stormo.Publish("records", number)], **options)

    if "wait_for_records" in inspect.signature(stormo.AsyncClient.transact).parameters:

        async def order_without_waiting(self, number: int) -> None:
            await self.order(number, wait_for_records=False)

    async def buy(self, number: int, gateway: int = 0) -> None:
        await self.clients[gateway].transact(
            checks=[stormo.Absent(f"order/{number}")],
            writes=[stormo.Put(f"order/{number}", number), stormo.Increment("stock", -1, min=0)],
            records=[stormo.Publish("records", number, key="kettle")],
        )

    async def transfer(self, number: int) -> None:
        payer, payee = accounts(number)
        await self.client.transact(writes=[stormo.Increment(payer, -1), stormo.Increment(payee, 1)])

    async def buy_anywhere(self, number: int) -> None:
        await self.buy(number, number % len(self.clients))


class Postgres(DelayedSystem):
    """Debian's PostgreSQL. A commit waits for one of two standbys."""

    name = "PostgreSQL"

    async def open(self) -> None:
        if not (servers := sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin/postgres"))):
            raise SystemExit("PostgreSQL is missing: apt-get install postgresql")
        # It refuses to run as root.
        if user := "postgres" if os.getuid() == 0 else None:
            self.folder.parent.chmod(0o711)
            shutil.chown(self.folder, user)
        setup = f"{servers[-1].with_name('initdb')} -N -A trust -U bench 0 && for n in 1 2; do cp -a 0 $n && touch $n/standby.signal; done"
        await asyncio.to_thread(subprocess.run, ["sh", "-c", setup], check=True, stdout=subprocess.DEVNULL, cwd=self.folder, user=user)
        ports, size = launcher.free_ports(3), self.options.tasks
        for index, port in enumerate(ports):
            role = f"primary_conninfo=host=127.0.0.1 port={ports[0]} user=bench" if index else "synchronous_standby_names=ANY 1 (*)"
            self.launch(servers[-1], "-D", index, "-p", port, "-k", "", "-c", "dynamic_shared_memory_type=mmap", "-c", role, user=user)
        pool = await self.once_started(lambda: asyncpg.create_pool(f"postgresql://bench@127.0.0.1:{ports[0]}/postgres", min_size=size, max_size=size))
        self.stack.callback(pool.terminate)
        self.run = pool.execute
        await self.run("create table kv (k text primary key, v bigint); create table records (id serial primary key, v int)")
        await self.run(f"insert into kv select 'account' || n, 0 from generate_series(0, {ACCOUNTS - 1}) n")
        await self.run("insert into kv values ('stock', 1e9)")

    async def overwrite(self, number: int) -> None:
        await self.run(f"insert into kv values ('k{number}', 1) on conflict (k) do update set v = 1")

    async def insert(self, number: int) -> None:
        await self.run(f"insert into kv values ('k{number}', 1)")

    async def increment(self, number: int) -> None:
        await self.run(f"insert into kv values ('count{number}', 1) on conflict (k) do update set v = kv.v + 1")

    async def increment_some(self, number: int) -> None:
        await self.increment(number % 1000)

    async def append(self, number: int) -> None:
        await self.run(f"insert into records (v) values ({number})")

    async def order(self, number: int, more: str = "") -> None:
        await self.run(f"insert into kv values ('order{number}', 1); insert into records (v) values ({number}); {more}")

    async def buy(self, number: int) -> None:
        await self.order(number, "update kv set v = v - 1 where k = 'stock' and v > 0")

    async def transfer(self, number: int) -> None:
        payer, payee = accounts(number)
        await self.run(f"update kv set v = v - 1 where k = '{payer}'; update kv set v = v + 1 where k = '{payee}'")

    delay, buy_anywhere = append, buy


class Etcd(DelayedSystem, peer_systems.Etcd):
    """Called through the JSON interface of its first member. That one leads, unless the members are on several sites."""

    async def open(self) -> None:
        self.launch_members(self.hosts)
        self.http = await self.stack.enter_async_context(aiohttp.ClientSession(raise_for_status=True))
        await self.once_started(lambda: self.overwrite(0))
        await self.once_started(lambda: self.move_leader(self.options.leader if self.options.sites else 0))
        self.leases = [(await self.post("lease/grant", TTL=3600))["ID"] for _ in range(self.options.tasks)]

    async def move_leader(self, member: int) -> None:
        states = [await self.post("maintenance/status", index) for index in range(3)]
        ids = [state["header"]["member_id"] for state in states]
        await self.post("maintenance/transfer-leadership", ids.index(states[0]["leader"]), targetID=ids[member])

    async def post(self, path: str, member: int = 0, **body: object) -> Any:
        async with self.http.post(f"{self.urls[member]}/v3/{path}", json=body) as response:
            return await response.json(content_type=None)

    @staticmethod
    def entry(key: str) -> dict[str, str]:
        return {"key": base64.b64encode(key.encode()).decode(), "value": "MQ=="}

    async def read(self, number: int) -> None:
        await self.post("kv/range", key=self.entry(f"k{number}")["key"])

    async def overwrite(self, number: int) -> None:
        await self.post("kv/put", **self.entry(f"k{number}"))

    async def insert(self, number: int) -> None:
        entry = self.entry(f"k{number}")
        absent = {"key": entry["key"], "target": "CREATE", "create_revision": 0}
        if not (await self.post("kv/txn", compare=[absent], success=[{"request_put": entry}])).get("succeeded"):
            raise SystemExit(f"etcd already has the key k{number}")

    async def order(self, number: int) -> None:
        await self.post("kv/txn", success=[{"request_put": self.entry(f"{kind}{number}")} for kind in ("order", "job")])

    async def lock(self, number: int) -> float:
        lease, start = self.leases.pop(), time.monotonic()
        try:
            held = await self.post("lock/lock", name=self.entry(f"l{number}")["key"], lease=lease)
            seconds = time.monotonic() - start
            await self.post("lock/unlock", key=held["key"])
            return seconds
        finally:
            self.leases.append(lease)

    async def lock_anywhere(self, _: int) -> None:
        await self.lock(0)


class Nats(DelayedSystem, peer_systems.Nats):
    """Called through nats.py."""

    async def open(self) -> None:
        logging.getLogger("nats").setLevel(logging.CRITICAL)
        self.start()
        self.create_stream("jobs")
        client = await self.stack.enter_async_context(await nats.connect(self.url))
        self.streams = client.jetstream()
        self.bucket = await self.once_started(lambda: self.streams.key_value("bench"))
        self.jobs = await self.once_started(lambda: self.streams.subscribe("jobs", durable="jobs", manual_ack=True))

    async def overwrite(self, number: int) -> None:
        await self.bucket.put(f"k{number}", b"1")

    async def insert(self, number: int) -> None:
        await self.bucket.create(f"k{number}", b"1")

    async def swap(self, number: int) -> float:
        revision = await self.bucket.put(f"k{number}", b"1")
        start = await self.rest()
        await self.bucket.update(f"k{number}", b"2", last=revision)
        return time.monotonic() - start

    async def append(self, _: int) -> None:
        await self.streams.publish("records", b"1")

    async def start_job(self, _: int) -> None:
        await self.streams.publish("jobs", b"1")
        await (await self.jobs.next_msg(10)).ack()
