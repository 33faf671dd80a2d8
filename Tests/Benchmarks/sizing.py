#!/usr/bin/env python3
"""Measures CPU time per operation with 3, 6 and 12 nodes, for the section "Cluster size" of docs/benchmarks/README.md.

    Tests/Benchmarks/sizing.py .build/release/stormo

Each cluster runs on this machine as three hosts with 1, 2 or 4 nodes. The figure is CPU time, because the nodes may have to share
few cores."""

import argparse
import contextlib
import json
import pathlib
import statistics
import sys
import tempfile
from collections.abc import Iterator

from figures_kit import launcher, output

HOSTS = 3
NODE_COUNTS = (3, 6, 12)
# The name in the tables, and the arguments of `stormo bench`.
WORKLOADS = {"put": ["kv", "put"], "get": ["kv", "get"], "publish": ["topic", "publish"]}
# The load grows with the cluster, so that every node has as much to batch.
IN_FLIGHT_PER_NODE = 64
PARTITIONS = 12


@contextlib.contextmanager
def cluster(program: str, count: int) -> Iterator[tuple[str, list[int]]]:
    """Yields the seeds and process ids of a healthy cluster."""
    addresses = launcher.free_addresses(count)
    seeds = ",".join(addresses)
    with tempfile.TemporaryDirectory(prefix="stormo-sizing-") as folder, contextlib.ExitStack() as stack:
        nodes = []
        for index, address in enumerate(addresses):
            host = f"h{index % HOSTS + 1}"
            name = f"{host}@{index // HOSTS + 1}"
            command = launcher.node_command(program, name, address, seeds, f"{folder}/{name}", founders=count)
            nodes.append(launcher.Process([*command, "--zone", host], pathlib.Path(folder, f"{name}.log")).start())
            stack.callback(nodes[-1].kill)
        launcher.wait_until(lambda: launcher.is_healthy(program, "--seeds", seeds), nodes)
        yield seeds, [node.pid for node in nodes]


def measure(program: str, count: int, duration: str) -> dict[str, float]:
    """Returns the CPU time of all nodes together for one operation of each workload, in microseconds."""
    costs = {}
    with cluster(program, count) as (seeds, pids):
        output(program, "topic", "create", "bench", "--partitions", str(PARTITIONS), "--seeds", seeds)
        for name, workload in WORKLOADS.items():
            flags = ["--seeds", seeds, "--pids", ",".join(map(str, pids)), "--duration", duration, "-o", "json"]
            report = output(program, "bench", *workload, "--concurrency", str(IN_FLIGHT_PER_NODE * count), *flags)
            (result,) = json.loads(report)["runs"]
            times = result["processor_us_per_operation"]
            of_nodes = [times[f"pid-{pid}"] for pid in pids if f"pid-{pid}" in times]
            if result["errors"] or len(of_nodes) != count:
                raise SystemExit(f"{name} on {count} nodes failed, or a node was not measured: {result}")
            costs[name] = sum(of_nodes)
            print(f"{count} nodes, {name}: {costs[name]:.0f} µs, {result['per_second']:.0f} per second", file=sys.stderr)
    return costs


def print_table(rows: list[list[str]]) -> None:
    for row in [rows[0], ["---"] * len(rows[0]), *rows[1:]]:
        print(f"| {' | '.join(row)} |")
    print()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="a release build of stormo")
    parser.add_argument("--duration", default="4s", help="of each measurement (default: 4s)")
    parser.add_argument("--rounds", type=int, default=3, choices=range(1, 10), help="the median counts (default: 3)")
    options = parser.parse_args()
    rounds = [
        {count: measure(options.program, count, options.duration) for count in NODE_COUNTS} for _ in range(options.rounds)
    ]
    samples = {count: {name: [each[count][name] for each in rounds] for name in WORKLOADS} for count in NODE_COUNTS}

    measured = [["nodes", *(f"{name}, µs" for name in WORKLOADS)]]
    for count in NODE_COUNTS:
        cells = [f"{statistics.median(us):.0f} ({min(us):.0f}-{max(us):.0f})" for us in samples[count].values()]
        measured.append([str(count), *cells])
    print_table(measured)


if __name__ == "__main__":
    main()
