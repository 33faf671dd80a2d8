#!/usr/bin/env python3
"""Measures how a cluster behaves without load, with many keys, and beside slow reads. It prints tables of docs/benchmarks/README.md.

    Tests/Benchmarks/data-size.py .build/release/stormo

Ten million keys take 8 GB in $TMPDIR and about ten minutes to write. Slow reads need strace and the right to attach it."""

import argparse
import concurrent.futures
import contextlib
import json
import pathlib
import random
import statistics
import subprocess
import tempfile
import threading
import time

from figures_kit import groups, local_cluster, markdown, number, progress
from queue_kit import cpu_seconds, prepare_process

NODES = ("node-1", "node-2", "node-3")
FEW_KEYS = 100_000
# The longest period of an idle node's work.
IDLE_SECONDS = 60
# A replay reads below this offset of each partition, far behind the records that are still in memory.
OLD_OFFSETS = 50_000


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


def idle():
    with contextlib.ExitStack() as stack:
        clusters = {topics: stack.enter_context(local_cluster(options.program, "--apps", "none")) for topics in (0, 200)}
        for topics, cluster in clusters.items():
            create_topics(cluster, (f"idle-{index}" for index in range(topics)))
        time.sleep(15)
        pids = {topics: [cluster.pid(node) for node in NODES] for topics, cluster in clusters.items()}
        before = {topics: cpu_seconds(pids[topics]) for topics in clusters}
        time.sleep(IDLE_SECONDS)
        shares = {topics: (cpu_seconds(pids[topics]) - before[topics]) / IDLE_SECONDS / len(NODES) for topics in clusters}
    return [["topics of 8 partitions", "% of a core per idle node"], *([topics, f"{100 * share:.2f}"] for topics, share in shares.items())]


@contextlib.contextmanager
def filled(keys, data=None):
    is_new = not (data and data.exists())
    with local_cluster(options.program, "--apps", "none", data=data) as cluster:
        if is_new:
            progress(f"  writing {keys:,} keys")
            cluster.bench("kv get", "--keys", keys, "--concurrency", 1, "--duration", "100ms", "--warm-up", "100ms")
        yield cluster


def puts(cluster, keys):
    """A run spans several flushes, so that it pays for moving the keys into the database."""
    (run,) = cluster.bench("kv put", "--keys", keys, "--concurrency", 256, "--duration", "30s", "--warm-up", "10s")
    cpu_us = statistics.fmean(run["processor_us_per_operation"][node] for node in NODES)
    peaks = (int(*groups(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{cluster.pid(node)}/status").read_text())) for node in NODES)
    return [number(keys), number(run["per_second"]), number(run["p99_us"] / 1000), number(cpu_us), max(peaks) >> 10]


@contextlib.contextmanager
def slow_reads(cluster):
    flags = ["-f", "-qq", "-o", "/dev/null", "-e", "trace=pread64", "-e", "inject=pread64:delay_enter=5000"]
    tracers = [subprocess.Popen(["strace", *flags, "-p", str(cluster.pid(node))]) for node in NODES]
    try:
        time.sleep(1)
        if any(tracer.poll() is not None for tracer in tracers):
            raise SystemExit("strace cannot attach to the nodes")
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
    with subprocess.Popen([options.program, "repair", "--data", cluster.data], stdout=subprocess.DEVNULL) as repair:
        try:
            time.sleep(1)
            yield
            if repair.poll() is not None:
                raise SystemExit("the repair ended before the measurement: store more keys")
        finally:
            repair.terminate()


def latencies(connection, *request):
    times, end = [], time.monotonic() + 5
    while (start := time.monotonic()) < end:
        send(connection, *request)
        times.append(1000 * (time.monotonic() - start))
    percentiles = statistics.quantiles(times, n=100, method="inclusive")
    return [number(percentiles[49]), number(percentiles[98])]


def beside_cold_reads(cluster):
    requests = {"cached GET": ("GET", "/kv/cached"), "publish": ("POST", "/topics/beside/records", {"records": [{"value": 1}]})}
    loads = {"nothing": contextlib.nullcontext, "four clients that list cold keys": listing,
             "a consumer of old records": replaying, "`stormo repair`": repairing}
    rows = [["beside", *(f"{name}, {column}" for name in requests for column in ("p50 ms", "p99 ms"))]]
    create_topics(cluster, ["beside", "old"])
    cluster.bench("topic publish", "--topic", "old", "--batch", 100, "--concurrency", 32, "--duration", "10s")
    with contextlib.closing(cluster.connect()) as connection:
        send(connection, "PUT", "/kv/cached", {"value": 1})
        send(connection, *requests["publish"])
        with slow_reads(cluster):
            for name, load in loads.items():
                with load(cluster):
                    rows.append([name, *(ms for request in requests.values() for ms in latencies(connection, *request))])
    return rows


def cold():
    with filled(options.keys, options.data) as cluster:
        return beside_cold_reads(cluster)


def keys():
    rows = [["stored keys", "puts per second", "p99 ms", "CPU µs per node", "peak MiB per node"]]
    for count, data in ((FEW_KEYS, None), (options.keys, options.data)):
        with filled(count, data) as cluster:
            rows.append(puts(cluster, count))
    return rows


SECTIONS = {section.__name__: section for section in (idle, keys, cold)}

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("program", type=lambda path: pathlib.Path(path).absolute())
parser.add_argument("--only", choices=SECTIONS, help="measure one table")
parser.add_argument("--keys", type=int, default=10_000_000, help="keys of the large cluster (default: 10000000)")
parser.add_argument("--data", type=pathlib.Path, help="keep the large cluster in this folder, and reuse it if it exists")
options = parser.parse_args()

prepare_process()
with contextlib.ExitStack() as stack:
    options.data = options.data or pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()), "data")
    for name in [options.only] if options.only else SECTIONS:
        progress(name)
        print(markdown(SECTIONS[name]()), flush=True)
