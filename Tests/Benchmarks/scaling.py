#!/usr/bin/env python3
"""Measures whether more nodes add capacity. A small machine can tell from the work that one operation causes on the busiest node.

    Tests/Benchmarks/scaling.py .build/release/stormo
    Tests/Benchmarks/scaling.py .build/release/stormo --cap 5 --rounds 3 --rows put,list --goal put=3,list=2
    Tests/Benchmarks/scaling.py .build/release/stormo --nodes 64 --rows idle

The rows put, get, cas, txn, publish and list (100 keys) use `stormo bench`. The others use one gateway:
  idle    no requests; the figures are per second
  lone    one put every two seconds; its syncs count, because its other figures include the idle time
  order   the README's transaction, with a key, a record and an idempotency key
  job     a publish, a receive and an ack
  stream  the opening of a topic's event stream
  watch   a put under one watched prefix; the rate is that of the puts, and the watch may lag

Each size has the same number of operations in flight per node, and topics have the default eight partitions. A cell is the work of
one operation on all nodes, and in brackets on the busiest. Frames and bytes count both directions at each node.

The gain compares with the first size. It divides the CPU times of the busiest nodes, and so estimates separate hosts. With --cap it
divides the measured rates, except in idle and lone. Trust it then only if the busiest node has used its cap. A cap also lengthens batches.

The data is in memory, and a sync only sleeps. The script makes its own namespaces, and needs root, cc and iproute2."""

import argparse
import asyncio
import collections
import contextlib
import ctypes
import dataclasses
import itertools
import json
import os
import pathlib
import signal
import statistics
import struct
import sys
import tempfile
import time

from figures_kit import absolute, markdown, number, output, positive, progress, report
from many_nodes import Cluster

BENCH_WORKLOADS = {"put": "kv put", "get": "kv get", "cas": "kv cas", "txn": "kv txn", "publish": "topic publish", "list": "kv scan"}
IN_FLIGHT_PER_NODE = {"put": 64, "get": 64, "cas": 64, "txn": 8, "publish": 64, "list": 2, "order": 4, "job": 4, "stream": 1, "watch": 16}
# They come first, so that no background work of another row counts for them.
QUIET_ROWS = ("idle", "lone")
ROWS = (*QUIET_ROWS, *IN_FLIGHT_PER_NODE)
CPU = "CPU µs"
# Each column is the sum of some statistics.
COLUMNS = {
    CPU: ("process_cpu_us_total",),
    "frames": ("wire_frames_in_total", "wire_frames_out_total"),
    "bytes": ("wire_bytes_in_total", "wire_bytes_out_total"),
    "syncs": ("storage_journal_syncs_total",),
}
IDLE_SECONDS = 10
LONE_PUTS = 5
LONE_PAUSE_SECONDS = 2
# A watch reads each changed key again after two seconds.
WATCH_AFTERMATH_SECONDS = 3
WAIT_SECONDS_MAX = 300
CAP_PERIOD_US = 40_000
# The kernel's least quota is 1 ms.
CAP_PERCENT_MIN = 100 * 1_000 / CAP_PERIOD_US
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000


class Refused(Exception):
    """The gateway has responded with an error."""


class Connection:
    """A minimal HTTP client. It shares the cores with the nodes, and the Python package would also combine concurrent requests."""

    def __init__(self, cluster):
        self.cluster = cluster

    async def __aenter__(self):
        self.reader, self._writer = await asyncio.open_connection(*self.cluster.gateway_address.split(":"))
        return self

    async def __aexit__(self, *_):
        self._writer.close()

    async def request(self, method, path, body=None, idempotency_key=None):
        """Returns the response's document. The events of a stream stay in `reader`."""
        text = "" if body is None else json.dumps(body)
        lines = [f"{method} {path} HTTP/1.1", "Host: localhost", f"Authorization: Bearer {self.cluster.token}"]
        lines += ["Content-Type: application/json", f"Content-Length: {len(text)}"]
        if idempotency_key is not None:
            lines.append(f"Idempotency-Key: {idempotency_key}")
        self._writer.write("\r\n".join([*lines, "", text]).encode())
        head = (await self.reader.readuntil(b"\r\n\r\n")).lower()
        length = head.partition(b"content-length:")[2].partition(b"\r")[0]
        content = await self.reader.readexactly(int(length or 0))
        if not head.startswith(b"http/1.1 2"):
            raise Refused(f"{method} {path}: {content.decode()}")
        return json.loads(content) if content else None


async def place_order(connection, serial):
    body = {"writes": [{"key": f"order/{serial}", "value": serial}], "records": [{"topic": "bench", "value": serial}]}
    await connection.request("POST", "/txn", body, idempotency_key=serial)


async def run_job(connection, serial):
    await connection.request("POST", "/topics/jobs/records", {"records": [{"value": serial}]})
    received = await connection.request("POST", "/queues/jobs/receive", {"wait_ms": 5000})
    await connection.request("POST", "/queues/jobs/ack", {"receipts": [message["receipt"] for message in received["messages"]]})


async def open_stream(connection, _):
    async with Connection(connection.cluster) as stream:
        await stream.request("GET", "/topics/bench/stream")


async def put_watched(connection, serial):
    await connection.request("PUT", f"/kv/watched/{serial}", {"value": serial})


GATEWAY_OPERATIONS = {"order": place_order, "job": run_job, "stream": open_stream, "watch": put_watched}
SERIALS = itertools.count()


@dataclasses.dataclass
class Load:
    """What a row has done. The statistics are divided by `operations`, or by the seconds if that is None."""

    operations: int | None
    per_second: float
    errors: int = 0


def request(cluster, *arguments, obstacle=lambda document: None):
    """Repeats a request until it succeeds and `obstacle` finds nothing, and returns the document."""
    document = None

    async def attempt():
        nonlocal document
        try:
            async with Connection(cluster) as connection:
                document = await connection.request(*arguments)
        except (OSError, EOFError, Refused) as error:
            return str(error)
        return obstacle(document)

    cluster.wait_for(lambda: asyncio.run(attempt()))
    return document


def read_statistics(cluster):
    """Returns the statistics of each node, by name."""

    def silent_nodes(document):
        count = sum(bool(node.get("stats")) for node in document["nodes"])
        return None if count == len(cluster.nodes) else f"{count} of {len(cluster.nodes)} nodes report their statistics"

    return {node["name"]: node["stats"] for node in request(cluster, "GET", "/stats", obstacle=silent_nodes)["nodes"]}


async def load_gateway(cluster, operation, in_flight, seconds):
    load, began = Load(0, 0), time.monotonic()

    async def repeat():
        async with Connection(cluster) as connection:
            while time.monotonic() < began + seconds:
                try:
                    await operation(connection, next(SERIALS))
                    load.operations += 1
                except Refused:
                    load.errors += 1
                    await asyncio.sleep(0.1)

    await asyncio.gather(*(repeat() for _ in range(in_flight)))
    load.per_second = load.operations / (time.monotonic() - began)
    return load


async def beside_watch(cluster, loading):
    async with Connection(cluster) as watch:
        await watch.request("GET", "/watch?prefix=watched/")
        reading = asyncio.create_task(watch.reader.read())
        load = await loading
        await asyncio.sleep(WATCH_AFTERMATH_SECONDS)
        reading.cancel()
    return load


def load_with_bench(cluster, workload, in_flight, seconds):
    flags = ["--seeds", cluster.seeds, "--concurrency", in_flight, "--warm-up", "0s", "--duration", f"{seconds}s", "--no-fill"]
    (run,) = report(cluster.program, "bench", *workload.split(), *flags)["runs"]
    # The nodes also finish the operations that are in flight at the end.
    return Load(run["operations"] + in_flight, run["operations"] / seconds, sum(run["errors"].values()))


def apply_load(cluster, row, options):
    if row == "idle":
        time.sleep(IDLE_SECONDS)
        return Load(None, 1)
    if row == "lone":
        for serial in itertools.islice(SERIALS, LONE_PUTS):
            request(cluster, "PUT", f"/kv/lone/{serial}", {"value": serial})
            time.sleep(LONE_PAUSE_SECONDS)
        return Load(LONE_PUTS, 1 / LONE_PAUSE_SECONDS)
    in_flight = (options.in_flight or IN_FLIGHT_PER_NODE[row]) * len(cluster.nodes)
    if row in BENCH_WORKLOADS:
        return load_with_bench(cluster, BENCH_WORKLOADS[row], in_flight, options.seconds)
    loading = load_gateway(cluster, GATEWAY_OPERATIONS[row], in_flight, options.seconds)
    return asyncio.run(beside_watch(cluster, loading) if row == "watch" else loading)


def measure_row(cluster, row, options):
    before, began = read_statistics(cluster), time.monotonic()
    load = apply_load(cluster, row, options)
    after = read_statistics(cluster)
    if load.operations == 0:
        raise SystemExit(f"all {load.errors} operations of {row} failed on {len(cluster.nodes)} nodes")
    divisor = load.operations or time.monotonic() - began
    figures = {"per second": load.per_second, "errors": load.errors}
    for column, names in COLUMNS.items():
        by_node = [sum(after[node][name] - before[node][name] for name in names) / divisor for node in before]
        figures[column], figures[f"busiest {column}"] = sum(by_node), max(by_node)
    figures["percent of a core"] = 100 * figures[f"busiest {CPU}"] * load.per_second / 1e6
    return figures


def own_cgroup():
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if "cpu" in controllers.split(","):
            return pathlib.Path(f"/sys/fs/cgroup/cpu{path}")
    raise SystemExit("--cap needs the cpu controller of cgroups version 1")


@contextlib.contextmanager
def capped(node, percent):
    """Limits a node's CPU time, and kills it at the end, because only an empty cgroup can be removed."""
    group = pathlib.Path(tempfile.mkdtemp(prefix="stormo-scaling-", dir=own_cgroup()))
    try:
        (group / "cpu.cfs_period_us").write_text(str(CAP_PERIOD_US))
        (group / "cpu.cfs_quota_us").write_text(str(round(CAP_PERIOD_US * percent / 100)))
        (group / "cgroup.procs").write_text(str(node.pid))
        yield
    finally:
        node.kill()
        group.rmdir()


def measure_size(count, options, folder, variables):
    """Yields each row with its figures."""
    hosts = options.hosts
    names = [f"h{index % hosts + 1}@{index // hosts + 1}" if hosts else f"n{index + 1}" for index in range(count)]
    with contextlib.ExitStack() as stack:
        data = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=folder)))
        cluster = stack.enter_context(Cluster(options.program, data, names, WAIT_SECONDS_MAX, **variables))
        progress(f"{count} nodes start")
        cluster.start()
        request(cluster, "PUT", "/topics/bench", {})
        request(cluster, "PUT", "/queues/jobs", {"topic": "jobs", "owns_topic": True})
        if set(options.rows) - set(QUIET_ROWS):
            output(options.program, "bench", "kv", "fill", "--duration", "100s", "--seeds", cluster.seeds)
        # The work of the start must not count for the first row.
        time.sleep(3 + count / 6)
        if options.cap:
            for node in cluster.nodes:
                stack.enter_context(capped(node, options.cap))
        for row in options.rows:
            progress(f"{count} nodes, {row}")
            yield row, measure_row(cluster, row, options)
            time.sleep(1)


@contextlib.contextmanager
def isolated_folder():
    """Moves this process into a network and mounts of its own, and yields a folder in memory."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        raise SystemExit("this script cannot make its namespaces: run it as root")
    output("ip", "link", "set", "lo", "up")
    output("mount", "--make-rprivate", "/")
    with tempfile.TemporaryDirectory(prefix="stormo-scaling-") as folder:
        output("mount", "-t", "tmpfs", "tmpfs", folder)
        try:
            yield pathlib.Path(folder)
        finally:
            output("umount", "--lazy", folder)


def slow_host(folder, sync_ms):
    """Returns the variables that delay each sync of a process."""
    source = pathlib.Path(__file__).resolve().parents[1] / "Process/Soak/host.c"
    output("cc", "-shared", "-fPIC", "-O1", "-o", folder / "host.so", source)
    (folder / "host").write_bytes(struct.pack("8xf4x", sync_ms))
    return {"LD_PRELOAD": str(folder / "host.so"), "SOAK_HOST": str(folder / "host")}


def gain(row, first, other, is_capped):
    dividend, divisor = first[f"busiest {CPU}"], other[f"busiest {CPU}"]
    if is_capped and row not in QUIET_ROWS:
        dividend, divisor = other["per second"], first["per second"]
    return dividend / divisor if divisor else float("nan")


def summarize(samples, options):
    """Returns the table of the medians, and each row's gain at the last size."""
    table, gains = [["row", "nodes", "per second", *COLUMNS, "busiest, % of a core", "errors", "gain"]], {}
    for row in options.rows:
        first = None
        for count in options.nodes:
            rounds = samples[row, count]
            medians = {name: statistics.median(figures[name] for figures in rounds) for name in rounds[0]}
            first = first or medians
            gains[row] = gain(row, first, medians, bool(options.cap))
            work = [f"{number(medians[column])} ({number(medians[f'busiest {column}'])})" for column in COLUMNS]
            errors = sum(figures["errors"] for figures in rounds)
            table.append([row, count, number(medians["per second"]), *work, f"{medians['percent of a core']:.1f}", errors, f"{gains[row]:.2f}"])
    return markdown(table), gains


def sizes(text):
    return [positive(word) for word in text.split(",")]


def rows(text):
    if unknown := [row for row in text.split(",") if row not in ROWS]:
        raise argparse.ArgumentTypeError(f"expected some of {','.join(ROWS)}, found {unknown[0]}")
    return text.split(",")


def goals(text):
    return {row: float(least) for row, least in (pair.split("=") for pair in text.split(","))}


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute, help="a release build of stormo")
    parser.add_argument("--nodes", type=sizes, default=[3, 6, 12], help="the sizes of the clusters (default: 3,6,12)")
    parser.add_argument("--rows", type=rows, default=ROWS, help=f"default: {','.join(ROWS)}")
    parser.add_argument("--cap", type=float, default=0, help="the percentage of a core for each node, by a cgroup of version 1")
    parser.add_argument("--sync-ms", type=float, default=0.5, help="how long a sync sleeps (default: 0.5)")
    parser.add_argument("--hosts", type=int, default=0, help="names the nodes as those of so many hosts (default: one host each)")
    parser.add_argument("--seconds", type=positive, default=3, help="of each row but idle and lone (default: 3)")
    parser.add_argument("--rounds", type=positive, default=1, help="the median counts (default: 1)")
    parser.add_argument("--in-flight", type=positive, help="operations per node, for all rows but idle and lone")
    parser.add_argument("--goal", type=goals, default={}, help="exits with 1 if the last size gains less, as in put=3,list=2")
    options = parser.parse_args()
    if unmeasured := [row for row in options.goal if row not in options.rows]:
        parser.error(f"--goal names {unmeasured[0]}, which is not among the rows")
    if options.cap and options.cap < CAP_PERCENT_MIN:
        parser.error(f"expected --cap {CAP_PERCENT_MIN} or more, found {options.cap}")
    return options


def main():
    options = parse_options()
    # Unwinding removes the cgroups.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    samples = collections.defaultdict(list)
    with isolated_folder() as folder:
        # The commands must not find the user's contexts.
        os.environ["HOME"] = str(folder)
        variables = slow_host(folder, options.sync_ms)
        for count in options.nodes * options.rounds:
            with contextlib.closing(measure_size(count, options, folder, variables)) as measured:
                for row, figures in measured:
                    samples[row, count].append(figures)
    table, gains = summarize(samples, options)
    print(table, end="")
    if missed := [f"{row} {gains[row]:.2f} ({least:g})" for row, least in options.goal.items() if not gains[row] >= least]:
        raise SystemExit(f"short of the goals: {', '.join(missed)}")


if __name__ == "__main__":
    main()
