#!/usr/bin/env python3
"""Measures the figures of docs/benchmarks and prints their tables.

    Tests/Benchmarks/figures.py .build/release/stormo [SECTION...]

Each section starts a cluster of its own on this machine. All of them take about a quarter of an hour, in which the machine should
be otherwise idle. The section `simulator` needs stormo-sim in the program's folder."""

import argparse
import itertools
import json
import os
import pathlib
import re
import signal
import statistics
import threading
import time

from figures_kit import (
    HERE,
    PAGE,
    groups,
    local_cluster,
    markdown,
    number,
    output,
    progress,
)
from queue_kit import prepare_process

# A killed node stays down this long: longer than an election, and than a gateway's wait for a lost write.
DOWN_SECONDS = 4


def sized(full, quick):
    return quick if options.quick else full


def bench(cluster, workload, *flags):
    progress(f"  bench {workload} {' '.join(flags)}")
    times = sized(["--duration", "4s"], ["--duration", "100ms", "--warm-up", "100ms", "--keys", "100"])
    return cluster.bench(workload, *flags, *times)


def latency(run):
    return [number(run["p50_us"] / 1000), number(run["p99_us"] / 1000)]


def cpu_us(run, prefix):
    """Returns the mean CPU time per operation of the processes whose names have a prefix."""
    times = run["processor_us_per_operation"]
    return number(statistics.fmean(us for name, us in times.items() if name.startswith(prefix)))


def keys():
    rows = [["operation", "in flight", "per second", "p50 ms", "p99 ms", "CPU µs per node"]]
    with local_cluster(options.program, "--apps", "none") as cluster:
        for operation in ("put", "get", "cas"):
            for run in bench(cluster, f"kv {operation}", "--concurrency", "1,32,256"):
                rows.append([operation, run["concurrency"], number(run["per_second"]), *latency(run), cpu_us(run, "node")])
    return [rows]


def topics():
    rows = [["operation", "in flight", "records per second", "p50 ms", "p99 ms"]]
    flow = [["records per second", "publish to consumer, p50 ms", "p99 ms"]]
    with local_cluster(options.program, "--apps", "none") as cluster:
        for run in bench(cluster, "topic flow", "--topic", "flow", "--rate", sized("2000,50000", "200")):
            flow.append([number(run["rate"]), *latency(run["delivery"])])
        for name, workload, flags in (
            ("publish 1 record", "topic publish", ["--concurrency", "1,256"]),
            ("publish 100 records", "topic publish", ["--batch", "100", "--concurrency", "32"]),
            ("fetch 256 KiB", "topic consume", ["--concurrency", "1"]),
        ):
            for run in bench(cluster, workload, *flags):
                rows.append([name, run["concurrency"], number(run["items_per_second"]), *latency(run)])
    return [rows, flow]


def gateway():
    rows = [["request", "per second", "p50 ms", "p99 ms", "gateway CPU µs"]]
    with local_cluster(options.program, "--apps", "none") as cluster:
        for method in ("get", "put"):
            (run,) = bench(cluster, f"http {method}", "--concurrency", "64")
            rows.append([f"{method.upper()} of a single key", number(run["per_second"]), *latency(run), cpu_us(run, "gateway")])
    return [rows]


class Client(threading.Thread):
    """Sends one request after another, over 100 keys in turn, and records when each succeeds."""

    def __init__(self, connection, request, stop):
        super().__init__(daemon=True)
        self.connection, self.request, self.stop = connection, request, stop
        self.successes = []
        self.failures = 0

    def send(self, key):
        method, path, body = self.request(key)
        self.connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        response.read()
        if response.status == 200:
            self.successes.append(time.monotonic())
        else:
            self.failures += 1

    def run(self):
        for key in itertools.cycle(range(100)):
            if self.stop.wait(0.002):
                return
            self.send(key)

    def longest_pause_ms(self, start, end):
        """Returns the longest time between two successes that overlaps an interval."""
        pairs = itertools.pairwise(list(self.successes))
        return 1000 * max(after - before for before, after in pairs if after > start and before < end)


def failover():
    requests = {
        "PUT of a key": lambda key: ("PUT", f"/kv/failover/{key}", {"value": key}),
        "GET of a key": lambda key: ("GET", f"/kv/failover/{key}", None),
        "publish": lambda key: ("POST", "/topics/failover/records", {"records": [{"key": str(key), "value": key}]}),
    }
    stop, kills, pause = threading.Event(), [], f"{DOWN_SECONDS}s"
    with local_cluster(options.program, "--apps", "none", "--restart-pause", pause, "--restart-pause-max", pause) as cluster:
        cluster.run("topic", "create", "failover", "--partitions", "6")
        writer = Client(cluster.connect(), requests["PUT of a key"], stop)
        for key in range(100):
            writer.send(key)
        clients = {name: [Client(cluster.connect(), request, stop) for _ in range(4)] for name, request in requests.items()}
        everyone = list(itertools.chain(*clients.values()))
        for client in everyone:
            client.start()

        def settle():
            cluster.wait_until(cluster.is_healthy)
            since = time.monotonic()
            cluster.wait_until(lambda: all(client.successes and client.successes[-1] > since for client in everyone))

        settle()
        for index in range(sized(9, 1)):
            node = f"node-{index % 3 + 1}"
            progress(f"  kill {index + 1}: {node}")
            kills.append(time.monotonic())
            os.kill(cluster.pid(node), signal.SIGKILL)
            time.sleep(DOWN_SECONDS)
            settle()
        stop.set()
        for client in everyone:
            client.join()
    rows = [["request", "longest pause, median ms", "worst ms", "requests", "failed"]]
    for name, group in clients.items():
        pauses = [max(client.longest_pause_ms(at, at + DOWN_SECONDS) for client in group) for at in kills]
        failed = sum(client.failures for client in group)
        sent = failed + sum(len(client.successes) for client in group)
        rows.append([name, number(statistics.median(pauses)), number(max(pauses)), f"{sent:,}", f"{failed:,}"])
    return [rows]


def alerts():
    floors, warm_up, seconds = sized((100_000, 45, 90), (1_000, 1, 2))
    with local_cluster(options.program, "--apps", "energy") as cluster:
        text = output(HERE / "energy-latency.py", cluster.url, "--floors", floors, "--warm-up", warm_up, "--seconds", seconds)
        memory = cluster.memory_mib("detector")
    progress(text)
    (rate,) = groups(r"(\d+) readings a second", text)
    count, missing, p50, p99 = groups(r"(\d+) alerts, (\d+) missing: p50 (\d+) ms, p90 \d+ ms, p99 (\d+) ms", text)
    header = ["meters", "readings per second", "alerts", "missing", "p50 ms", "p99 ms", "detector MiB"]
    return [[header, [f"{floors:,}", number(int(rate)), count, missing, p50, p99, number(memory)]]]


def assignment_times(look_ahead):
    drones, seconds = sized((10_000, 180), (100, 3))
    # Orders also arrive at ten times their rate: 50 per second.
    flags = ["--apps", "fleet", "--flight-speed", 10, "--drones", drones, "--orders", 300]
    with local_cluster(options.program, *flags, STORMO_FLEET_LOOK_AHEAD=look_ahead) as cluster:
        time.sleep(seconds)
        connection = cluster.connect()
        connection.request("GET", "/fleet/service-levels")
        minutes = json.load(connection.getresponse())["items"]
    # The last minute is incomplete. In the first one the fleet is being activated.
    minute = minutes[sized(-2, -1)]
    times = minute["assignment_ms"]
    counts = [minute["placed"], minute["assigned"], times["p50"], times["p99"]]
    return [f"{drones:,}", look_ahead, *(f"{count:,}" for count in counts)]


def fleet():
    header = ["drones", "`--look-ahead`", "orders in the minute", "assigned", "p50 ms", "p99 ms"]
    return [[header, assignment_times("0s"), assignment_times("5m")]]


def simulator():
    rows = [["workload", "seeds", "histories per minute"]]
    seeds = sized(300, 2)
    for name, flags in (("keys", []), ("topics", ["--logs"]), ("consumer groups", ["--groups"]), ("work queues", ["--queues"])):
        progress(f"  {name}")
        text = output(options.program.with_name("stormo-sim"), "run", *flags, "--seeds", seeds)
        (rate,) = groups(r"(\d+) histories per minute", text)
        rows.append([name, seeds, number(int(rate))])
    return [rows]


def replace_in_page(table):
    """Replaces the one table in docs/benchmarks that has the same header."""
    header = table.partition("\n")[0]
    pattern = re.compile(rf"(?m)^{re.escape(header)}\n(\|.*\n)+")
    pages = [page for page in PAGE.parent.glob("*.md") for _ in pattern.finditer(page.read_text())]
    if len(pages) != 1:
        raise SystemExit(f"{PAGE.parent} has {len(pages)} tables with the header {header}")
    pages[0].write_text(pattern.sub(lambda _: table, pages[0].read_text()))


SECTIONS = {section.__name__: section for section in (keys, topics, gateway, failover, alerts, fleet, simulator)}
# The page takes the rates of keys and of HTTP from peers.py, and the simulator's speed matters only to contributors.
UNPUBLISHED = {"keys", "gateway", "simulator"}

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("program", type=lambda path: pathlib.Path(path).absolute())
parser.add_argument("sections", nargs="*", metavar="SECTION", help=f"{', '.join(SECTIONS)}; default: all")
mode = parser.add_mutually_exclusive_group()
mode.add_argument("--update", action="store_true", help="also replace the tables in the page")
mode.add_argument("--quick", action="store_true", help="use tiny sizes and durations, to test this script")
options = parser.parse_intermixed_args()
if unknown := [name for name in options.sections if name not in SECTIONS]:
    parser.error(f"unknown section {unknown[0]}: expected {', '.join(SECTIONS)}")
if not os.access(options.program, os.X_OK):
    parser.error(f"{options.program} is not a program")

prepare_process()
chosen = options.sections or list(SECTIONS)
for position, name in enumerate(chosen, 1):
    progress(f"{name} ({position} of {len(chosen)})")
    for table in map(markdown, SECTIONS[name]()):
        print(table, flush=True)
        if options.update and name not in UNPUBLISHED:
            replace_in_page(table)
