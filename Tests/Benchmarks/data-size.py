#!/usr/bin/env python3
"""Measures how a cluster behaves with many keys and with large values, alone or beside an earlier program.

    Tests/Benchmarks/data-size.py .build/release/stormo --baseline EARLIER --data FOLDER

The first program's `stormo bench` is always the client. Each figure is printed when it is known, and all of them as a table at the end.
Ten million keys take up to 10 GB and ten minutes to load, once for each program. Sizes and bytes per put are those of one node.

  small       puts and cached gets with --few-keys
  flushed     the first gets after --few-keys were written and flushed
  puts        random puts with --keys, their share of the rate of `small`, memory, and bytes that flushes and merges write
  cold        a get and a scan of 100 keys, with a cold page cache
  pause       the longest wait of a publisher beside random puts, with a cold page cache
  space       disk space during and after --overwrite-seconds of random puts
  restart     the time until a node responds again, after a kill under load
  64k         16 writers of 64 KiB values over --value-keys
  1m          16 and 128 writers of 1 MiB values

These run only if --only names them:

  bench       the five workloads of `make bench`, with the programs taking turns
  idle        CPU time of idle nodes
  slow-reads  requests beside reads of a slow disk; needs strace and the right to attach it"""

import argparse
import collections
import concurrent.futures
import contextlib
import functools
import json
import os
import pathlib
import random
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time

from figures_kit import (
    NoReport,
    absolute,
    local_cluster,
    markdown,
    number,
    positive,
    progress,
)
from queue_kit import cpu_seconds, prepare_process
from storage_kit import NODES, load_record, running_store

IN_FLIGHT = 256
MIB = 1 << 20
PUBLISHES_PER_SECOND = 200
WORKLOADS = ("kv put", "kv get", "kv cas", "topic publish", "topic consume")
# The longest run of `stormo bench`.
RUN_SECONDS_MAX = 3600
# The longest period of an idle node's work.
IDLE_SECONDS = 60
# A replay reads below this offset of each partition, far behind the records that are still in memory.
OLD_OFFSETS = 50_000


class Server:
    """A program under test, and its column of the table."""

    def __init__(self, name, program):
        self.name, self.program = name, program
        self.figures = {}
        self.has_failed = False

    def record(self, title, value):
        self.figures[title] = value
        print(f"{time.strftime('%T')} {self.name}: {title}: {self.cell(title)}", flush=True)

    def cell(self, title):
        value = self.figures.get(title, "")
        return value if isinstance(value, str) else number(value)

    def record_errors(self, title, *runs, always=False):
        errors = sum((collections.Counter(run["errors"], missing=run.get("missing", 0)) for run in runs), collections.Counter())
        if errors or always:
            self.record(f"{title}, errors", ", ".join(f"{count} {reason}" for reason, count in errors.items()) or "none")
        for example in {reason: text for run in runs for reason, text in run["examples"].items()}.values():
            progress(f"  {example}")

    def record_run(self, title, run):
        self.record(f"{title}, per second", run["per_second"])
        self.record(f"{title}, p99 ms", run["p99_us"] / 1000)
        self.record(f"{title}, CPU µs per node", node_cpu_us(run))
        self.record_errors(title, run)

    @contextlib.contextmanager
    def attempt(self, row):
        """A row without a result does not end the others."""
        progress(f"{self.name}: {row}")
        try:
            yield
        except NoReport as error:
            self.has_failed = True
            self.record(f"{row}, failed", str(error))

    def start(self, keys, value_bytes=100, data=None):
        return running_store(self.program, options.program, keys, value_bytes, data)

    @property
    def large_data(self):
        return options.data / f"{self.name}-{options.keys}"


def node_cpu_us(run):
    return statistics.fmean(run["processor_us_per_operation"].get(node, float("nan")) for node in NODES)


def load(server, store, title, *flags):
    """Stores the keys. If the time is over first, the store's later runs use only those that are stored."""
    run = store.bench("kv fill", 1, options.load_seconds, *flags)
    server.record(f"{title}, loaded", f"{run['operations']:,} of {store.keys:,} keys in {number(run['seconds'])} s")
    store.keys = run["operations"]
    store.settle()


@contextlib.contextmanager
def overwriting(store, seconds):
    """Yields the future of a run of random puts, and waits for it at the end."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        yield pool.submit(store.bench, "kv put", IN_FLIGHT, seconds)


def record_gauges(server, store, title):
    nodes = store.complete_statistics()
    for name in ("storage_run_bytes", "storage_dead_bytes", "storage_merge_debt_bytes", "storage_range_runs_max"):
        if name in nodes[0]:
            server.record(f"{title}, {name}", max(node[name] for node in nodes))


def small(server):
    with server.start(options.few_keys) as store:
        load(server, store, "small")
        server.record_run("small puts", store.bench("kv put", IN_FLIGHT, options.seconds, warm_up=1))
        server.record_run("cached gets", store.bench("kv get", IN_FLIGHT, options.read_seconds, "--no-fill", warm_up=options.read_seconds))


def flushed(server: Server) -> None:
    with server.start(options.few_keys) as store:
        load(server, store, "flushed")
        store.cluster.run("node", "compact")
        before = store.counters()
        run = store.bench("kv get", IN_FLIGHT, options.read_seconds, "--no-fill")
        server.record_run("gets after a flush", run)
        server.record("gets after a flush, reads of runs per get", (store.counters() - before)["storage_loads_total"] / max(1, run["operations"]))


def puts(server, store):
    """The warm-up fills the memtables, so that the run pays for its flushes. The bytes are exact only over many flushes and merges."""
    server.record_errors("warm-up", store.bench("kv put", IN_FLIGHT, options.put_seconds / 4))
    before = store.counters()
    run = store.bench("kv put", IN_FLIGHT, options.put_seconds)
    after = store.counters()
    server.record_run("large puts", run)
    if small_rate := server.figures.get("small puts, per second"):
        server.record("large puts, % of small puts", 100 * run["per_second"] / small_rate)
    server.record("large puts, peak MiB", store.peak_mib())
    server.record("large puts, flushes", (after - before)["storage_flushes_total"] / len(NODES))
    sources = {"write calls": ["wchar"], "dirtied pages": ["write_bytes"], "statistics": ["storage_flush_key_bytes_total", "storage_merge_bytes_total"]}
    for source, names in sources.items():
        if run["operations"] and all(name in after for name in names):
            server.record(f"bytes per put, by {source}", sum(after[name] - before[name] for name in names) / len(NODES) / run["operations"])
    record_gauges(server, store, "large puts")


def cold(server, store):
    store.settle()
    for operation in ("get", "scan"):
        store.cool()
        run = store.bench(f"kv {operation}", 1, options.read_seconds, "--no-fill")
        server.record(f"cold {operation}, p50 ms", run["p50_us"] / 1000)
        server.record_run(f"cold {operation}", run)


def pause(server, store):
    """Records are due at a fixed rate, so a pause counts in full even if it outlasts the run."""
    publish = functools.partial(store.bench, "topic flow", 1)
    publish(0.5, "--rate", PUBLISHES_PER_SECOND)
    store.cool()
    with overwriting(store, options.seconds) as writers:
        run = publish(options.seconds, "--rate", PUBLISHES_PER_SECOND)
    server.record("publisher, longest pause ms", run["acknowledgement"]["max_us"] / 1000)
    server.record("publisher, p99 ms", run["acknowledgement"]["p99_us"] / 1000)
    server.record_errors("publisher", run, always=True)
    server.record_run("puts beside the publisher", writers.result())


def space(server, store):
    sizes = []
    with overwriting(store, options.overwrite_seconds) as writers:
        while concurrent.futures.wait([writers], timeout=1).not_done:
            sizes.append(store.key_file_bytes())
    sizes.append(store.key_file_bytes())
    server.record("space, overwrites per key", writers.result()["operations"] / store.keys)
    server.record_errors("space", writers.result())
    server.record("space, MiB after loading", store.remembered_load()["key_file_bytes"] / MIB)
    server.record("space, peak MiB", max(sizes) / MIB)
    server.record("space, final MiB", sizes[-1] / MIB)
    server.record("space, final ÷ bytes of keys and values", sizes[-1] / store.live_bytes())
    record_gauges(server, store, "space")


def restart(server, store):
    cluster, node = store.cluster, NODES[0]
    killed = cluster.pid(node)

    def responds():
        with contextlib.suppress(OSError, StopIteration, NoReport):
            socket.create_connection(("127.0.0.1", cluster.state["node_ports"][0])).close()
            return cluster.pid(node) != killed and node in store.statistics()
        return False

    with overwriting(store, 4) as writers:
        time.sleep(3.5)
        os.kill(killed, signal.SIGKILL)
        start = time.monotonic()
        cluster.wait_until(responds)
        server.record("start after a kill, s", time.monotonic() - start)
    server.record_errors("puts during the kill", writers.result())
    cluster.wait_until(cluster.is_healthy)


def record_values(server, store, title, writers, seconds):
    run = store.bench("kv put", writers, seconds, *options.value_flags)
    server.record(f"{title}, MB/s", run["per_second"] * store.value_bytes / 1e6)
    server.record(f"{title}, longest ms", run["max_us"] / 1000)
    server.record(f"{title}, peak MiB", store.peak_mib())
    server.record_errors(title, run, always=True)


def values_64k(server):
    with server.start(options.value_keys, 64 << 10) as store:
        load(server, store, "64 KiB", *options.value_flags)
        record_values(server, store, "64 KiB, 16 writers", 16, options.seconds)
        server.record("64 KiB, space ÷ bytes of keys and values", store.key_file_bytes() / store.live_bytes())


def values_1m(server):
    with server.start(max(1, options.value_keys // 16), MIB) as store:
        for writers in (16, 128):
            record_values(server, store, f"1 MiB, {writers} writers", writers, options.seconds / 2)


def convert(server, store, start):
    """A node converts its keys before it is ready."""
    server.record("conversion, s", time.monotonic() - start)
    server.record("conversion, peak MiB", store.peak_mib())
    # A get of a missing key is an error, so this samples the converted keys.
    server.record_errors("conversion", store.bench("kv get", 32, 1, "--no-fill"), always=True)
    store.remember_load()


def large(server, rows, converted_from=None):
    """Measures all rows that need many keys on one cluster."""
    if converted_from:
        if not load_record(converted_from).exists():
            raise NoReport(f"{converted_from} has no loaded keys to convert")
        converted_from.rename(server.large_data)
    start = time.monotonic()
    with server.start(options.keys, data=server.large_data) as store:
        if not load_record(server.large_data).exists():
            load(server, store, "large")
            store.remember_load()
        store.keys = store.remembered_load()["keys"]
        server.record("large, stored keys", f"{store.keys:,}")
        if converted_from:
            with server.attempt("conversion"):
                convert(server, store, start)
        for row in rows:
            with server.attempt(row):
                LARGE_ROWS[row](server, store)


def bench(servers):
    with contextlib.ExitStack() as stack:
        turns = [(server, stack.enter_context(server.start(10_000))) for server in servers]
        for workload in WORKLOADS:
            for in_flight in options.concurrency:
                title, runs = f"{workload}, {in_flight} in flight", {server: [] for server in servers}
                for _ in range(options.rounds):
                    for server, store in turns:
                        runs[server].append(store.bench(workload, in_flight, options.bench_seconds, warm_up=0.5))
                        store.settle()
                    turns.reverse()
                for server, own in runs.items():
                    rates = [run["items_per_second"] for run in own]
                    server.record(f"{title}, per second", statistics.median(rates))
                    server.record(f"{title}, range", f"{number(min(rates))}–{number(max(rates))}")
                    server.record(f"{title}, CPU µs per node", statistics.median(map(node_cpu_us, own)))
                    server.record_errors(title, *own)


def send(connection, method, path, body=None, **headers):
    connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json", **headers})
    response = connection.getresponse()
    text = response.read()
    if response.status >= 300:
        raise SystemExit(f"{method} {path} failed: {text.decode()}")
    return text


def create_topics(cluster, names):
    token = (cluster.data / "admin-token").read_text().strip()
    with contextlib.closing(cluster.connect()) as connection:
        for name in names:
            send(connection, "PUT", f"/topics/{name}", {"partitions": 8}, Authorization=f"Bearer {token}")


def idle(server):
    with contextlib.ExitStack() as stack:
        clusters = {topics: stack.enter_context(local_cluster(server.program, "--apps", "none")) for topics in (0, 200)}
        for topics, cluster in clusters.items():
            create_topics(cluster, (f"idle-{index}" for index in range(topics)))
        time.sleep(15)
        pids = {topics: [cluster.pid(node) for node in NODES] for topics, cluster in clusters.items()}
        before = {topics: cpu_seconds(pids[topics]) for topics in clusters}
        time.sleep(IDLE_SECONDS)
        shares = {topics: (cpu_seconds(pids[topics]) - before[topics]) / IDLE_SECONDS / len(NODES) for topics in clusters}
    for topics, share in shares.items():
        server.record(f"idle with {topics} topics of 8 partitions, % of a core per node", 100 * share)


@contextlib.contextmanager
def slow_reads(cluster):
    flags = ["-f", "-qq", "-o", "/dev/null", "-e", "trace=pread64", "-e", "inject=pread64:delay_enter=5000"]
    tracers = [subprocess.Popen(["strace", *flags, "-p", str(cluster.pid(node))]) for node in NODES]
    try:
        time.sleep(1)
        if any(tracer.poll() is not None for tracer in tracers):
            raise NoReport("strace cannot attach to the nodes")
        yield
    finally:
        for tracer in tracers:
            tracer.terminate()
            tracer.wait()


@contextlib.contextmanager
def reading(cluster, clients, next_path):
    stop = threading.Event()

    def read():
        with contextlib.closing(cluster.connect()) as connection:
            while not stop.is_set():
                send(connection, "GET", next_path())

    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        readers = [pool.submit(read) for _ in range(clients)]
        try:
            yield
        finally:
            stop.set()
            for reader in readers:
                reader.result()


def listing(cluster):
    return reading(cluster, 4, lambda: f"/kv?prefix=bench:{random.randrange(options.keys // 100)}")


def replaying(cluster):
    return reading(cluster, 1, lambda: f"/topics/old/records?partition={random.randrange(8)}&offset={random.randrange(OLD_OFFSETS)}")


@contextlib.contextmanager
def repairing(cluster):
    """The nodes go on repairing afterwards, so this load comes last."""
    with subprocess.Popen([cluster.program, "repair", "--data", cluster.data], stdout=subprocess.DEVNULL) as repair:
        try:
            time.sleep(1)
            yield
            if repair.poll() is not None:
                raise NoReport("the repair ended before the measurement: store more keys")
        finally:
            repair.terminate()


def latencies(connection, *request):
    times, end = [], time.monotonic() + 5
    while (start := time.monotonic()) < end:
        send(connection, *request)
        times.append(1000 * (time.monotonic() - start))
    percentiles = statistics.quantiles(times, n=100, method="inclusive")
    return [number(percentiles[49]), number(percentiles[98])]


def beside_slow_reads(server, store):
    cluster = store.cluster
    requests = {"cached GET": ("GET", "/kv/cached"), "publish": ("POST", "/topics/beside/records", {"records": [{"value": 1}]})}
    loads = {"nothing": contextlib.nullcontext, "four clients that list cold keys": listing,
             "a consumer of old records": replaying, "`stormo repair`": repairing}
    create_topics(cluster, ["beside", "old"])
    store.bench("topic publish", 32, 10, "--topic", "old", "--batch", 100)
    with contextlib.closing(cluster.connect()) as connection:
        send(connection, "PUT", "/kv/cached", {"value": 1})
        send(connection, *requests["publish"])
        with slow_reads(cluster):
            for name, background in loads.items():
                with background(cluster):
                    for title, request in requests.items():
                        server.record(f"{title} beside {name}, p50 and p99 ms", ", ".join(latencies(connection, *request)))


LARGE_ROWS = {"puts": puts, "cold": cold, "pause": pause, "space": space, "restart": restart, "slow-reads": beside_slow_reads}
# Each of these starts its own cluster.
OTHER_ROWS = {"small": small, "flushed": flushed, "64k": values_64k, "1m": values_1m, "idle": idle}
ROWS = [*OTHER_ROWS, *LARGE_ROWS, "bench"]


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--baseline", type=absolute, metavar="PROGRAM", help="also measure this program as the server")
    parser.add_argument("--only", nargs="*", choices=ROWS, metavar="ROW", help="the rows to measure",
                        default=[row for row in ROWS if row not in ("bench", "idle", "slow-reads")])
    parser.add_argument("--data", type=absolute, help="keep the clusters with --keys in this folder, and reuse those that it has")
    parser.add_argument("--convert", action="store_true",
                        help="instead of loading its own keys, the program takes over the baseline's directory; times the conversion")
    parser.add_argument("--incompressible", dest="value_flags", action="store_const", const=["--incompressible"], default=[],
                        help="`64k` and `1m` write values that LZ4 cannot shrink")
    parser.add_argument("--concurrency", nargs="+", type=positive, default=[IN_FLIGHT], metavar="N", help="operations in flight in `bench` (default: 256)")
    for flag, default, text in [
        ("--keys", 10_000_000, "keys of the large cluster"),
        ("--few-keys", 100_000, "keys of `small`"),
        ("--value-keys", 20_000, "keys of `64k`; `1m` has a sixteenth"),
        ("--seconds", 20, "length of the writes of `small`, `pause`, `64k` and `1m`"),
        ("--put-seconds", 120, "length of `puts`, after a quarter of it as warm-up"),
        ("--read-seconds", 2, "length of a run of gets or scans"),
        ("--overwrite-seconds", 60, "length of `space`"),
        ("--load-seconds", 1800, "time limit for loading one cluster"),
        ("--bench-seconds", 2, "length of a run of `bench`"),
        ("--rounds", 3, "runs of each program at each workload of `bench`"),
    ]:
        parser.add_argument(flag, type=positive, default=default, metavar="N", help=f"{text} (default: {default})")
    parsed = parser.parse_args()
    for program in filter(None, (parsed.program, parsed.baseline)):
        if not os.access(program, os.X_OK):
            parser.error(f"{program} is not a program")
    if any(value > RUN_SECONDS_MAX for name, value in vars(parsed).items() if name.endswith("seconds")):
        parser.error(f"a duration is at most {RUN_SECONDS_MAX} s")
    if parsed.convert and not (parsed.baseline or parsed.data):
        parser.error("--convert needs --baseline, or --data with the directory of an earlier baseline")
    return parsed


def table(servers):
    def ratio(title):
        old, new = (server.figures.get(title, "") for server in servers)
        return "" if isinstance(old, str) or isinstance(new, str) or not old else f"{new / old:.2f}"

    columns = {server.name: server.cell for server in servers} | ({"new ÷ baseline": ratio} if len(servers) > 1 else {})
    titles = dict.fromkeys(title for server in reversed(servers) for title in server.figures)
    return markdown([["figure", *columns], *([title, *(cell(title) for cell in columns.values())] for title in titles)])


def main():
    prepare_process()
    baseline, new = Server("baseline", options.baseline), Server("new", options.program)
    servers = [baseline, new] if options.baseline else [new]
    with contextlib.ExitStack() as stack:
        options.data = options.data or pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="stormo-data-size-")))
        options.data.mkdir(parents=True, exist_ok=True)
        if options.convert and new.large_data.exists():
            sys.exit(f"--convert would replace {new.large_data}: remove it first")
        stack.callback(lambda: print(f"\n{table(servers)}"))
        if "bench" in options.only:
            with new.attempt("bench"):
                bench(servers)
        for row in (row for row in OTHER_ROWS if row in options.only):
            for server in servers:
                with server.attempt(row):
                    OTHER_ROWS[row](server)
        if (rows := [row for row in LARGE_ROWS if row in options.only]) or options.convert:
            for server in servers:
                with server.attempt("large"):
                    large(server, rows, baseline.large_data if options.convert and server is new else None)
    sys.exit(any(server.has_failed for server in servers))


options = parse_options()
main()
