#!/usr/bin/env python3
"""Runs the largest cluster that Stormo allows, as real processes on this machine, and prints the seconds of each step.

    .build/python/bin/python Tests/Benchmarks/largest.py .build/release/stormo --nodes 64

All nodes are seeds, and found the cluster together. The script writes keys and a topic through a gateway, kills a node, and writes
again. It then kills and restarts all processes, and exits with 1 unless it reads everything back.
The Python client is this checkout's, and needs httptools."""

import argparse
import contextlib
import functools
import os
import pathlib
import sys
import tempfile
import time

from figures_kit import (
    HERE,
    absolute,
    build_and_machine,
    markdown,
    number,
    positive,
    progress,
)
from many_nodes import Cluster

sys.path.append(str(HERE.parents[1] / "clients/python/src"))
import stormo

TOPIC = "largest"
# Both before and after the kill. With this many keys, every one of 64 nodes holds some.
WRITES = 500
IDLE_SECONDS = 10


def cpu_seconds(process):
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def idle_cores(nodes):
    began, before = time.monotonic(), sum(map(cpu_seconds, nodes))
    time.sleep(IDLE_SECONDS)
    return (sum(map(cpu_seconds, nodes)) - before) / (time.monotonic() - began)


def persist(cluster, action):
    """Repeats an action through outages, so that a step's time includes the recovery."""

    def outage():
        try:
            action()
        except (stormo.Unavailable, stormo.OutcomeUnknown) as error:
            return str(error)
        return None

    cluster.wait_for(outage)


def write(cluster, client, numbers):
    for value in numbers:
        persist(cluster, functools.partial(client.put, f"largest/{value}", value))
        persist(cluster, functools.partial(client.publish, TOPIC, value, key=str(value), idempotency_key=f"record-{value}"))


def read_back(client, numbers):
    keys = {entry.key: entry.value for entry in client.scan("largest/")}
    if keys != {f"largest/{value}": value for value in numbers}:
        raise SystemExit(f"the {len(keys)} keys that were read differ from the {len(numbers)} that were written")
    values = sorted(record.value for record in client.read_range(TOPIC))
    if values != list(numbers):
        raise SystemExit(f"the {len(values)} records that were read differ from the {len(numbers)} that were published")


def measure(cluster, client):
    rows = []

    @contextlib.contextmanager
    def step(title):
        progress(title)
        began = time.monotonic()
        yield
        rows.append([title, f"{time.monotonic() - began:.1f} s"])
        progress(f"  took {rows[-1][1]}")

    with step("found the cluster"):
        cluster.start()
    with step("create a topic"):
        persist(cluster, functools.partial(client.create_topic, TOPIC))
    with step(f"write {WRITES} keys and records, one at a time"):
        write(cluster, client, range(WRITES))
    progress(f"idle for {IDLE_SECONDS} s")
    idle = ["CPU time of all idle nodes", f"{number(100 * idle_cores(cluster.nodes))} % of a core"]
    progress(f"  {idle[1]}")
    # The loss of a primary needs an election.
    primary = client.describe_topic(TOPIC)["partitions"][0]["primary"]
    with step("kill a primary, and write as many again"):
        next(node for node in cluster.nodes if node.log.stem == primary).kill()
        write(cluster, client, range(WRITES, 2 * WRITES))
    with step("kill and restart all"):
        cluster.kill()
        cluster.start()
    with step("read everything back"):
        persist(cluster, functools.partial(read_back, client, range(2 * WRITES)))
    return [*rows, idle]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute, help="a release build of stormo")
    parser.add_argument("--nodes", type=positive, default=64, help="default: 64")
    parser.add_argument("--wait", type=positive, default=300, help="seconds after which a start or a request has failed (default: 300)")
    options = parser.parse_args()
    if options.nodes < 3:
        parser.error(f"the loss of a node needs --nodes 3 or more, found {options.nodes}")
    names = [f"n{index}" for index in range(1, options.nodes + 1)]
    with (
        tempfile.TemporaryDirectory(prefix="stormo-largest-") as folder,
        Cluster(options.program, pathlib.Path(folder), names, options.wait) as cluster,
        stormo.Client(f"http://{cluster.gateway_address}", token=cluster.token) as client,
    ):
        rows = measure(cluster, client)
    print(f"With {build_and_machine(options.program)}.\n\n{markdown([['step', f'{options.nodes} nodes'], *rows])}", end="")


if __name__ == "__main__":
    main()
