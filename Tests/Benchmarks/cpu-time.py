#!/usr/bin/env python3
"""Compares the CPU time per operation of several builds, summed over the nodes, the gateway and the load generator.

    Tests/Benchmarks/cpu-time.py EARLIER .build/release/stormo

Each program runs its own cluster and its own `stormo bench`. A shared machine's speed changes within seconds, so the load generators
take turns of 60 ms, and are stopped in between. A ratio is the median over the rounds of a program's time divided by the first
program's. wrk comes from the folder of `make bench-peers`. The Python client needs httptools. It is this checkout's, unless --packages names
one for each program."""

import argparse
import collections
import contextlib
import itertools
import json
import os
import signal
import statistics
import subprocess
import sys
import time

from figures_kit import (
    HERE,
    absolute,
    groups,
    local_cluster,
    markdown,
    number,
    positive,
    progress,
    python_package,
)
from peer_systems import HTTP_KEYS, VALUE_BYTES
from peer_values import endless_values
from queue_kit import cpu_seconds, prepare_process

TURN_SECONDS = 0.06
PYTHON_CALLS = """
import os, sys, time
sys.path.insert(0, {source!r})
import stormo
with stormo.Client({url!r}) as client:
    client.create_queue("python", "python", owns_topic=True)
    client.put("python", 0)
    count, end, start = 0, time.monotonic() + {seconds}, time.process_time()
    while time.monotonic() < end:
        client.{call}
        count += 1
    print(count, time.process_time() - start)
"""
PYTHON_JOBS = """
import sys, time
sys.path.insert(0, {source!r})
import stormo
with stormo.Client({url!r}) as client:
    client.create_queue("jobs", "jobs", owns_topic=True)
    count, end, start = 0, time.monotonic() + {seconds}, time.process_time()
    while time.monotonic() < end:
        if messages := client.receive("jobs", limit=10, wait=0):
            client.ack("jobs", messages)
            count += len(messages)
        else:
            client.publish_many("jobs", [stormo.NewRecord(1)] * 500)
    print(count, time.process_time() - start)
"""

# A workload is a generator. It yields its command, receives the command's output and CPU time, and yields each process's µs per operation.


def bench(workload, in_flight, *flags):
    def measure(cluster, seconds, *_):
        times = ["--duration", f"{seconds}s", "--warm-up", "300ms"]
        text, _ = yield [cluster.program, "bench", *workload.split(), "--data", cluster.data, "--concurrency", in_flight, *times, *flags, "-o", "json"]
        (run,) = json.loads(text)["runs"]
        if run["errors"]:
            raise SystemExit(f"operations of bench {workload} failed: {run}")
        yield run["processor_us_per_operation"]

    return measure


def used(cluster):
    return collections.Counter({process["name"]: cpu_seconds([process["pid"]]) for process in cluster.state["processes"]})


def per_operation(servers, client_seconds, count):
    return {name: seconds * 1e6 / int(count) for name, seconds in {**servers, "client": float(client_seconds)}.items()}


def http(method):
    def measure(cluster, seconds, tools, _):
        values = cluster.log.with_name("values.jsonl")
        if not values.exists():
            rows = list(itertools.islice(endless_values(VALUE_BYTES), HTTP_KEYS))
            values.write_bytes(b"\n".join(rows))
            cluster.put_over_http(rows)
        flags = ["-t", 1, "-c", 64, "-d", seconds, "--timeout", 30, "-s", HERE / "peers-wrk.lua"]
        before = used(cluster)
        text, client_seconds = yield [tools / "bin/wrk", *flags, cluster.url, "--", method, values]
        if "Non-2xx" in text or "Socket errors" in text:
            raise SystemExit(f"requests failed:\n{text}")
        yield per_operation(used(cluster) - before, client_seconds, *groups(r"(\d+) requests in", text))

    return measure


def python(program, call=None):
    def measure(cluster, seconds, _, package):
        source, before = str(package), used(cluster)
        text, _ = yield [sys.executable, "-c", program.format(source=source, url=cluster.url, seconds=seconds, call=call)]
        count, client_seconds = text.split()
        yield per_operation(used(cluster) - before, client_seconds, count)

    return measure


WORKLOADS = {
    "get-256": bench("kv get", 256, "--keys", 10_000),
    "http-get": http("GET"),
    "http-put": http("PUT"),
    "put-1": bench("kv put", 1, "--keys", 100_000),
    "put-32": bench("kv put", 32, "--keys", 100_000),
    "put-256": bench("kv put", 256, "--keys", 100_000),
    "cas-256": bench("kv cas", 256),
    "publish-1000": bench("topic publish", 1_000, "--batch", 1),
    "python-own-key": python(PYTHON_CALLS, "put(f'python:{count}', count, idempotency_key=os.urandom(16).hex())"),
    "python-default": python(PYTHON_CALLS, "put(f'python:{count}', count)"),
    "python-no-key": python(PYTHON_CALLS, "put(f'python:{count}', count, idempotency_key=False)"),
    "python-create": python(PYTHON_CALLS, "put(os.urandom(8).hex(), count, if_absent=True)"),
    "python-publish": python(PYTHON_CALLS, "publish('python', count)"),
    "python-update": python(PYTHON_CALLS, "update('python', lambda value: value + 1)"),
    "python-get-and-put-if": python(PYTHON_CALLS, "put('python', count, if_version=client.get('python').version)"),
    "python-jobs": python(PYTHON_JOBS),
}


def run_in_turns(commands):
    """Returns the output and the CPU time of each command."""
    with contextlib.ExitStack() as stack:
        processes, results = [], {}
        for command in commands:
            processes.append(stack.enter_context(subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, text=True)))
            stack.callback(processes[-1].kill)
            os.kill(processes[-1].pid, signal.SIGSTOP)
        while running := [process for process in processes if process not in results]:
            for process in running:
                os.kill(process.pid, signal.SIGCONT)
                time.sleep(TURN_SECONDS)
                os.kill(process.pid, signal.SIGSTOP)
                ended, status, usage = os.wait4(process.pid, os.WNOHANG)
                if ended:
                    results[process] = (process.stdout.read(), usage.ru_utime + usage.ru_stime)
                    if status:
                        raise SystemExit(f"{' '.join(process.args)} failed:\n{results[process][0]}")
        return [results[process] for process in processes]


def compare(name, clusters, options):
    rounds = []
    for _ in range(options.rounds):
        seconds = options.seconds * len(clusters)
        loads = [WORKLOADS[name](cluster, seconds, options.tools, package) for cluster, package in zip(clusters, options.packages, strict=True)]
        results = [load.send(result) for load, result in zip(loads, run_in_turns([next(load) for load in loads]), strict=True)]
        rounds.append([sum(parts.values()) for parts in results])
        for cluster, parts in zip(clusters, results, strict=True):
            progress(f"{name}, {cluster.program}: µs of " + ", ".join(f"{part} {us:.1f}" for part, us in sorted(parts.items())))
    cells = [number(statistics.median(times)) for times in zip(*rounds, strict=True)]
    for index in range(1, len(clusters)):
        ratios = [times[index] / times[0] for times in rounds]
        cells.append(f"{statistics.median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f})")
    return [name, *cells]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+", type=absolute)
    parser.add_argument("--packages", nargs="+", type=python_package, metavar="FOLDER", help="each program's Python package (default: clients/python)")
    parser.add_argument("--only", nargs="+", choices=WORKLOADS, default=WORKLOADS, metavar="WORKLOAD", help=", ".join(WORKLOADS))
    parser.add_argument("--rounds", type=positive, default=5, help="runs of each workload (default: 5)")
    parser.add_argument("--seconds", type=positive, default=2, help="each program's share of a run (default: 2)")
    parser.add_argument("--tools", type=absolute, default=HERE.parents[1] / ".build/peers", help="a folder with bin/wrk (default: .build/peers)")
    options = parser.parse_args()
    options.packages = options.packages or [HERE.parents[1] / "clients/python/src"] * len(options.programs)
    if len(options.packages) != len(options.programs):
        parser.error("--packages needs one folder for each program")
    prepare_process()
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(local_cluster(program, "--apps", "none")) for program in options.programs]
        head = ["workload", *(f"µs, {program}" for program in options.programs), *(f"ratio, {program}" for program in options.programs[1:])]
        print(markdown([head, *(compare(name, clusters, options) for name in options.only)]))


if __name__ == "__main__":
    main()
