#!/usr/bin/env python3
"""Measures Stormo on ordinary hardware, through the Python package with its defaults. Locks have a `ttl` of 10 s.

    Tests/Benchmarks/real-disks.py .build/release/stormo
    Tests/Benchmarks/real-disks.py .build/release/stormo --tables syncs --rows lock,hot_lock --peers etcd
    unshare --net Tests/Benchmarks/real-disks.py .build/release/stormo --rtt-ms 2,60,60

The tables are:
  syncs      every sync takes --sync-ms longer, beside etcd, PostgreSQL and NATS
  slow-disk  the syncs of one node take --slow-ms longer, beside a cluster without delays
  freeze     each node in turn falls silent without closing its connections, as in a power cut
  sites      the servers stand on three sites, beside etcd; --rtt-ms chooses this table alone, which needs root

The script starts every server itself, on loopback or in network namespaces. It needs strace and Debian's postgresql, and installs the other peers as peers.py
does. All tables take about five minutes, in which the machine should be otherwise idle. It exits with 1 if a call of Stormo failed."""

import argparse
import asyncio
import collections
import contextlib
import dataclasses
import importlib
import itertools
import os
import pathlib
import re
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Collection, Iterable
from typing import Any

import sites
from figures_kit import (
    HERE,
    PAGE,
    absolute,
    build_and_machine,
    markdown,
    number,
    output,
    positive,
    progress,
    python_package,
)
from peer_tools import TOOLS, install
from queue_kit import prepare_process


@dataclasses.dataclass(frozen=True)
class Row:
    """A lone call, measured in milliseconds, or the calls of many tasks, measured per second."""

    title: str
    method: str
    is_rate: bool = False
    has_one_key: bool = False
    gateways: int = 1
    shows_fairness: bool = False


ROWS = {
    "get": Row("get", "read"),
    "put": Row("put", "overwrite"),
    "create": Row("put if absent", "insert"),
    "cas": Row("compare-and-set", "swap"),
    "increment": Row("increment", "increment"),
    "lock": Row("acquire a lock", "lock"),
    "publish": Row("publish", "append"),
    "delayed": Row("delayed record", "delay"),
    "job_starts": Row("from a publish to its job's start", "start_job"),
    "order": Row("transaction with a key and a record", "order"),
    "early_order": Row("transaction with a key and a record, `wait_for_records=False`", "order_without_waiting"),
    "shop": Row("the shop's transaction", "buy"),
    "many_puts": Row("independent puts", "overwrite", is_rate=True),
    "many_creates": Row("independent puts if absent", "insert", is_rate=True),
    "many_increments": Row("increments of a thousand keys", "increment_some", is_rate=True),
    "many_locks": Row("independent locks", "lock", is_rate=True),
    "many_delayed": Row("independent delayed records", "delay", is_rate=True),
    "many_orders": Row("independent transactions", "order", is_rate=True),
    "hot_counter": Row("increments of one key", "increment", is_rate=True, has_one_key=True),
    "hot_shop": Row("the shop with one item", "buy", is_rate=True),
    "hot_shop_3": Row("the shop with one item, through three gateways", "buy_anywhere", is_rate=True, gateways=3),
    "hot_transfers": Row("transfers among ten keys", "transfer", is_rate=True),
    "hot_lock": Row("one lock", "lock", is_rate=True, has_one_key=True, shows_fairness=True),
    "hot_lock_3": Row("one lock, through three gateways", "lock_anywhere", is_rate=True, gateways=3, shows_fairness=True),
}
PEERS = ["etcd", "postgres", "nats"]
BLOCK = re.compile(r"(?s)(?<=<!-- bench-disks begin -->\n).*?(?=<!-- bench-disks end -->)")
NUMBERS = itertools.count(1)
# Tasks for each row while a node is frozen, and the seconds before, in and after its silence.
FREEZE_TASKS = 3
BEFORE_SECONDS, FROZEN_SECONDS, RECOVERY_SECONDS = 2, 5, 12
failed_rows: set[str] = set()


class Sample:
    """The calls of one row at one system."""

    def __init__(self, system: Any, row: Row) -> None:
        self.system, self.row = system, row
        self.times_ms: list[float] = []
        self.calls_by_task: collections.Counter[int] = collections.Counter()
        self.errors: collections.Counter[str] = collections.Counter()
        self.value = self.cpu_us = 0.0

    async def call(self, is_timed_whole: bool = True) -> None:
        start, seconds = time.monotonic(), None
        try:
            seconds = await getattr(self.system, self.row.method)(0 if self.row.has_one_key else next(NUMBERS))
        except self.system.failures as error:
            progress(f"{self.system.name} failed at {self.row.title}: {error!r}")
            self.errors[type(error).__name__] += 1
            if self.system.name == "Stormo":
                failed_rows.add(self.row.title)
        self.times_ms.append(1000 * (time.monotonic() - start if is_timed_whole or seconds is None else seconds))

    async def repeat(self, tasks: int, seconds: float, rests: bool = False) -> None:
        async def task(index: int) -> None:
            while (await self.system.rest() if rests else time.monotonic()) < end:
                await self.call()
                self.calls_by_task[index] += 1

        end = time.monotonic() + seconds
        await asyncio.gather(*(task(index) for index in range(tasks)))

    async def measure(self, options: argparse.Namespace) -> "Sample":
        if self.row.is_rate:
            await self.system.rest()
            spent, start = self.system.cpu_seconds(), time.monotonic()
            await self.repeat(options.tasks, options.seconds)
            self.value = (len(self.times_ms) - self.errors.total()) / (time.monotonic() - start)
            self.cpu_us = 1e6 * (self.system.cpu_seconds() - spent) / len(self.times_ms)
        else:
            for _ in range(options.calls):
                await self.system.rest()
                await self.call(is_timed_whole=False)
            # Between sites, a call's time depends on its key's place, and a median would hide the far keys.
            self.value = (statistics.mean if options.sites else statistics.median)(self.times_ms)
        progress(f"{self.row.title}: {self.system.name} {self}")
        return self

    def __str__(self) -> str:
        unit = f"/s, {number(self.cpu_us)} µs, longest {number(max(self.times_ms))} ms" if self.row.is_rate else " ms"
        if self.row.is_rate and self.row.shows_fairness:
            unit += f", {number(min(self.calls_by_task.values()))} to {number(max(self.calls_by_task.values()))} turns per task"
        return number(self.value) + unit + "".join(f", {count} × {name}" for name, count in self.errors.items())


def system_class(name: str) -> Any:
    # The module imports the clients that `install` has installed.
    return getattr(importlib.import_module("disk_systems"), name.title())


def chosen_rows(options: argparse.Namespace, defaults: Iterable[str]) -> list[Row]:
    """A table's rows, without those whose call the Python package lacks."""
    rows = []
    for name in options.rows or defaults:
        if hasattr(system_class("stormo"), ROWS[name].method):
            rows.append(ROWS[name])
        else:
            progress(f"skipping {name}: the Python package lacks its call")
    return rows


@contextlib.asynccontextmanager
async def running(name: str, options: argparse.Namespace, rows: list[Row], delays_ms: list[float]) -> AsyncIterator[Any]:
    options = argparse.Namespace(**vars(options), gateways=max((row.gateways for row in rows), default=1), large=False)
    async with contextlib.AsyncExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="stormo-disks-", ignore_cleanup_errors=True))
        system = system_class(name)(options, pathlib.Path(folder), stack, delays_ms)
        await system.open()
        yield system


async def measure(name: str, options: argparse.Namespace, rows: list[Row], delays_ms: list[float]) -> tuple[str, dict[Row, Sample]]:
    async with running(name, options, rows, delays_ms) as system:
        if len(set(delays_ms)) > 1 or options.sites:
            await Sample(system, ROWS["order" if options.sites else "publish"]).repeat(options.tasks, options.notice_seconds)
        return system.name, {row: await Sample(system, row).measure(options) for row in rows if hasattr(system, row.method)}


def ratio(own: Sample, other: Sample) -> str:
    return f"{own.value / other.value:.2f}" if other.value else "unknown"


async def syncs_table(options: argparse.Namespace) -> str:
    rows, delays_ms = chosen_rows(options, ROWS), [options.sync_ms] * 3
    (_, own), *peers = [await measure(name, options, rows, delays_ms) for name in ("stormo", *options.peers)]
    lines = [[f"each sync delayed by {options.sync_ms:g} ms", "Stormo", "÷ the delay", *(f"{name} (Stormo ÷ it)" for name, _ in peers)]]
    for row in rows:
        syncs = "" if row.is_rate or not options.sync_ms else f"{own[row].value / options.sync_ms:.1f}"
        lines.append([row.title, str(own[row]), syncs, *(f"{peer[row]} ({ratio(own[row], peer[row])})" if row in peer else "" for _, peer in peers)])
    return markdown(lines)


async def sites_table(options: argparse.Namespace) -> str:
    rows = chosen_rows(options, ("get", "put", "increment", "lock", "publish", "delayed", "order", "early_order", "shop"))
    names = ["stormo", *(name for name in options.peers if name == "etcd")]
    with sites.connected(options.rtt_ms) as options.sites:
        systems = [await measure(name, options, rows, [0, 0, 0]) for name in names]

    def cell(sample: Sample) -> str:
        return str(sample) if sample.row.is_rate else f"{sample} ({sample.value / max(options.rtt_ms):.2f})"

    head = [f"round trips of {', '.join(f'{ms:g}' for ms in options.rtt_ms)} ms", *(f"{name} (÷ the longest)" for name, _ in systems)]
    return markdown([head, *([row.title, *(cell(found[row]) if row in found else "" for _, found in systems)] for row in rows)])


async def slow_disk_table(options: argparse.Namespace) -> str:
    rows = chosen_rows(options, ("put", "create", "publish", "order"))
    (_, fast), (_, slow) = [await measure("stormo", options, rows, [0, 0, delay_ms]) for delay_ms in (0, options.slow_ms)]
    head = ["one slow disk", "no delay", f"one node's syncs delayed by {options.slow_ms:g} ms", "ratio"]
    return markdown([head, *([row.title, fast[row], slow[row], ratio(slow[row], fast[row])] for row in rows)])


async def freeze_table(options: argparse.Namespace) -> str:
    rows = chosen_rows(options, (name for name, row in ROWS.items() if not row.is_rate))
    lines = {row: [row.title] for row in rows}
    async with running("stormo", options, rows, [options.freeze_sync_ms] * 3) as system:
        for index, pid in enumerate(system.pids[: options.nodes]):
            # A stopped strace would hold up only the node's syncs, so the signals go to its child.
            node = int(output("pgrep", "-P", pid)) if options.freeze_sync_ms else pid
            await asyncio.sleep(RECOVERY_SECONDS if index else 0)
            samples = [Sample(system, dataclasses.replace(row, is_rate=False)) for row in rows]
            calls = asyncio.gather(*(sample.repeat(FREEZE_TASKS, BEFORE_SECONDS + FROZEN_SECONDS, rests=True) for sample in samples))
            await asyncio.sleep(BEFORE_SECONDS)
            progress(f"freezing node {index + 1}")
            os.kill(node, signal.SIGSTOP)
            await calls
            os.kill(node, signal.SIGCONT)
            for row, sample in zip(rows, samples, strict=True):
                sample.value = max(sample.times_ms)
                lines[row].append(str(sample))
    return markdown([["longest call", *(f"node {index + 1} silent" for index in range(options.nodes))], *lines.values()])


TABLES = {"syncs": syncs_table, "slow-disk": slow_disk_table, "freeze": freeze_table}


def some_of(choices: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        names = [name for name in text.split(",") if name]
        if not set(names) <= set(choices):
            raise argparse.ArgumentTypeError(f"expected some of {','.join(choices)}, found {text}")
        return names

    return parse


def round_trips(text: str) -> list[float]:
    values = [float(value) for value in text.split(",")]
    if len(values) != 3 or min(values) <= 0:
        raise argparse.ArgumentTypeError(f"expected three positive numbers, found {text}")
    return values


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--package", type=python_package, default=str(HERE.parents[1] / "clients/python"), help="the Python package (default: clients/python)")
    parser.add_argument("--tables", type=some_of(TABLES), default=list(TABLES), help="separated by commas (default: all)")
    parser.add_argument("--rows", type=some_of(ROWS), help=f"some of {', '.join(ROWS)}")
    parser.add_argument("--peers", type=some_of(PEERS), default=PEERS, help=f"some of {', '.join(PEERS)}, or '' for none (default: all)")
    parser.add_argument("--sync-ms", type=float, default=10, help="the delay in the table syncs (default: 10)")
    parser.add_argument("--slow-ms", type=float, default=30, help="the delay in the table slow-disk (default: 30)")
    parser.add_argument("--freeze-sync-ms", type=float, default=0, help="the delay in the table freeze (default: 0)")
    parser.add_argument("--rest", type=float, default=0, help="seconds before each lone call, as in a quiet cluster; a rest under 600 adds no sync")
    parser.add_argument("--rtt-ms", type=round_trips, default=[], help="between the sites 0 and 1, 0 and 2, and 1 and 2; the client is on 0")
    parser.add_argument("--leader", type=int, choices=(0, 1, 2), default=1, help="the site of etcd's leader (default: 1)")
    parser.add_argument("--calls", type=positive, default=21, help="lone calls of which the median is taken (default: 21)")
    parser.add_argument("--tasks", type=positive, default=32, help="concurrent tasks for a rate (default: 32)")
    parser.add_argument("--seconds", type=positive, default=3, help="length of a run for a rate (default: 3)")
    parser.add_argument("--notice-seconds", type=positive, default=30, help="load in which the cluster can notice its slow disk or distant site (default: 30)")
    parser.add_argument("--nodes", type=int, choices=(1, 2, 3), default=3, help="how many nodes are frozen in turn (default: 3)")
    parser.add_argument("--tools", type=absolute, default=TOOLS, help="where the peers are installed (default: .build/peers)")
    parser.add_argument("--update", action="store_true", help="write the tables into docs/benchmarks/README.md")
    parser.set_defaults(sites=[])
    options = parser.parse_args()
    if options.update and (options.rtt_ms or options.rest):
        parser.error("--update writes the tables of a busy cluster on one site")
    if not os.access(options.program, os.X_OK):
        parser.error(f"{options.program} is not a program")
    if min(options.sync_ms, options.slow_ms, options.freeze_sync_ms, options.rest) < 0:
        parser.error("a delay cannot be negative")
    if not shutil.which("strace"):
        parser.error("strace is missing: apt-get install strace")
    return options


def main() -> None:
    options = parse_options()
    prepare_process()
    install(options.tools)
    sys.path[:0] = map(str, [options.package, *options.tools.glob("python/lib/*/site-packages")])
    average = "means" if options.rtt_ms else "medians"
    rates = f"Rates are of {options.tasks} tasks for {options.seconds} s, with the servers' CPU time per call"
    parts = [f"Times are {average} of {options.calls} lone calls. {rates}. They are of {build_and_machine(options.program)}.\n"]
    print(parts[0])
    for table in [sites_table] if options.rtt_ms else [TABLES[name] for name in options.tables]:
        parts.append(asyncio.run(table(options)))
        print(parts[-1], flush=True)
    if options.update:
        PAGE.write_text(BLOCK.sub(lambda _: "\n".join(["", *parts, ""]), PAGE.read_text()))
    if failed_rows:
        raise SystemExit(f"calls of Stormo failed: {', '.join(sorted(failed_rows))}")


main()
