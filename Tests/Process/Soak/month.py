"""Uses every feature under unique names, deletes the data, lets a month pass, and compares the cluster with its first day."""

import asyncio
import contextlib
import os
import time
from pathlib import Path

import stormo
from cluster import NODES
from evidence import say
from run import Run

NAMES = 40
DAY_SECONDS = 86_400
IDLE_SECONDS = 5
# A node counts this interval only while its host is awake, which is a few minutes of the month.
REPAIR_FLAGS = ("--repair-interval", "15s")
# By how much a node may exceed its first day. One row or file per name would be too much.
MARGINS = {"rows": 30, "logs": 0, "files": 10, "bytes of records": 8_000, "idle CPU ms per second": 10}


def cpu_ms(process):
    fields = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return 10 * (int(fields[11]) + int(fields[12]))


class Month(Run):
    """With an odd seed, one node misses the deletions and 29 days."""

    async def _perform_steps(self):
        cluster, client = self.cluster, self.patient_client
        for name in NODES:
            cluster.servers[name].command += REPAIR_FLAGS
        cluster.start_nodes()
        cluster.start_gateways()
        await self._require_or_abort("start", self._status_problems)
        await cluster.command("topic", "create", "states", "--partitions", "1", "--cleanup", "compact")
        await client.create_queue("lasting", "lasting", owns_topic=True)
        await self._discard_job("lasting")
        await self._tidy()
        self._first_day = await self._measure()
        names = [f"name-{number}" for number in range(NAMES * self.options.scale)]
        for name in names:
            await self._use(name)
        # Only flushed rows are counted.
        await self._tidy()
        in_use = await self._measure()
        say(f"{len(names)} names are in use: {in_use[NODES[-1]]}")
        for what in MARGINS.keys() - {"idle CPU ms per second"}:
            assert in_use[NODES[-1]][what] > self._first_day[NODES[-1]][what] + MARGINS[what], f"the margin of {what} would hide all names"
        with contextlib.ExitStack() as month:
            with cluster.servers[NODES[-1]].killed() if self.options.seed % 2 else contextlib.nullcontext():
                for name in names:
                    await self._delete(name)
                self._sleep_until_day(29, month)
            await self._confirm_time()
            # Gateways and followers look for their share of the work once a minute. That work and a node's return write tombstones,
            # which need a grace period of their own.
            await asyncio.sleep(60)
            await self._require_or_abort("day 29", self._undeleted_logs)
            self._sleep_until_day(31, month)
            await self._confirm_time()
            await self.verdict.require("month", self._leftovers)
            say(f"first day: {self._first_day[NODES[-1]]}; unaided: {(await self._measure())[NODES[-1]]}")
            # A flush shows the rows that were only in memory.
            await self._tidy()
            await self.verdict.require("month, after a compaction", self._leftovers)

    def _sleep_until_day(self, day, stack):
        say(f"day {day}")
        for server in self.cluster.servers.values():
            stack.enter_context(server.slept(day * DAY_SECONDS))

    async def _confirm_time(self):
        await self._require_or_abort("month", self._status_problems)
        await self.cluster.command("clock", "confirm")

    async def _use(self, name):
        client = self.patient_client
        await client.put(f"{name}/session", 1, ttl=3_600, idempotency_key=name)
        with contextlib.suppress(stormo.Conflict):
            await client.put(f"{name}/refused", 1, if_version=(await client.get(f"{name}/session")).version)
        async with client.lock(name, ttl=60):
            await client.transact(writes=[stormo.Increment(f"{name}/sum")], idempotency_key=f"sum-{name}")
        await client.create_queue(name, name, owns_topic=True)
        await self.cluster.command("group", "seek", name, name, "--to", "start")
        await client.publish_later(name, 1, delay=86_400, id=name)
        await client.put_schedule(name, name, 1, cron="0 0 29 2 *")
        for queue in (name, "lasting"):
            await self._discard_job(queue)
        for _ in range(10):
            await client.publish("states", os.urandom(4_000), key="only")

    async def _discard_job(self, queue):
        client = self.patient_client
        await client.publish(queue, os.urandom(1_000))
        await client.reject(queue, await client.receive(queue, wait=30), "no")
        await client.discard(queue)

    async def _delete(self, name):
        await self.patient_client.delete_schedule(name)
        await self.patient_client.delete_queue(name)
        await self.patient_client.delete(f"{name}/sum")

    async def _tidy(self):
        await self.cluster.command("repair", exit_codes=(0, 1))
        await self.cluster.command("node", "compact")

    async def _measure(self):
        servers = self.cluster.servers
        began, before = time.monotonic(), {name: cpu_ms(servers[name]) for name in NODES}
        await asyncio.sleep(IDLE_SECONDS)
        idle = {name: round((cpu_ms(servers[name]) - ms) / (time.monotonic() - began)) for name, ms in before.items()}
        return {
            node["name"]: {
                "rows": node["stats"]["storage_sqlite_keys"],
                "logs": node["stats"]["storage_logs"],
                "files": len(list((self.cluster.disks[node["name"]].data / "logs").rglob("*"))),
                "bytes of records": node["stats"]["storage_log_bytes"],
                "idle CPU ms per second": idle[node["name"]],
            }
            for node in await self.cluster.node_statistics()
        }

    async def _undeleted_logs(self):
        for node in await self.cluster.node_statistics():
            if (logs := node["stats"]["storage_logs"]) > (before := self._first_day[node["name"]]["logs"]):
                yield f"{node['name']} has {logs} logs, and had {before}"

    async def _leftovers(self):
        for name, levels in (await self._measure()).items():
            for what, margin in MARGINS.items():
                if levels[what] > self._first_day[name][what] + margin:
                    yield f"{name} has {levels[what]} {what}, and had {self._first_day[name][what]}"
