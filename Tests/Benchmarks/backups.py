#!/usr/bin/env python3
"""Measures a series of backups, before each of which a hundredth of the keys changes and a hundredth of new records arrives.

    Tests/Benchmarks/backups.py .build/release/stormo
    Tests/Benchmarks/backups.py .build/release/stormo --keys 5000000 --backups 10 --baseline OTHER-PROGRAM

The backup with the most layers is restored. A baseline saves the same cluster after every fifth backup."""

import argparse
import base64
import json
import pathlib
import random
import statistics
import subprocess
import tempfile
import time

from figures_kit import absolute, local_cluster, markdown, number, positive, progress
from queue_kit import cpu_seconds
from storage_kit import NODES

RECORDS = 200_000


def feed(cluster, arguments, lines):
    command = [cluster.program, *arguments, "--data", cluster.data]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as process:
        process.stdin.writelines(lines)
    if process.returncode:
        raise SystemExit(f"stormo {' '.join(arguments)} has failed")


def write(cluster, keys, records):
    def value():
        return base64.b64encode(random.randbytes(75))

    feed(cluster, ["kv", "import"], (b'{"key":"k/%08d","value":"%b"}\n' % (key, value()) for key in keys))
    feed(cluster, ["topic", "publish", "events"], (value() + b"\n" for _ in range(records)))


def measure(program, cluster, *arguments):
    """Returns the command's report with its costs. GNU time starts it, because a child inherits its parent's peak of memory."""
    pids = [cluster.pid(node) for node in NODES]
    before, began = cpu_seconds(pids), time.monotonic()
    command = ["/usr/bin/time", "-f", "%U %S %M", program, "backup", *arguments, "--data", cluster.data, "-o", "json"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise SystemExit(done.stderr)
    user, system, kib = map(float, done.stderr.split()[-3:])
    costs = {"own": user + system, "cpu": user + system + cpu_seconds(pids) - before, "seconds": time.monotonic() - began}
    return json.loads(done.stdout) | costs | {"mib": kib / 1024}


def row(title, runs):
    shares = [100 * run["written_bytes"] / run["full"] for run in runs if "full" in run]
    written = [number(summary(shares)) if shares else "" for summary in (statistics.mean, statistics.median, max)]
    medians = [number(statistics.median(run[cost] for run in runs)) for cost in ("seconds", "cpu", "own")]
    return [title, *written, *medians, number(max(run["mib"] for run in runs))]


def save_series(options, programs, folder):
    saves = {name: [] for name in programs}
    with local_cluster(options.program, "--apps", "none") as cluster:
        cluster.run("topic", "create", "events")
        write(cluster, range(options.keys), RECORDS)
        full = {name: measure(program, cluster, "save", folder / name)["bytes"] for name, program in programs.items()}
        for count in range(1, options.backups + 1):
            write(cluster, random.sample(range(options.keys), options.keys // 100), RECORDS // 100)
            for name in programs if count % 5 == 0 or count == options.backups else ["program"]:
                saves[name].append(measure(programs[name], cluster, "save", folder / name) | {"full": full[name]})
            progress(f"backup {count} wrote {saves['program'][-1]['written_bytes']:,} bytes; the first had {full['program']:,}")
    return saves


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--baseline", type=absolute)
    parser.add_argument("--keys", type=positive, default=500_000)
    parser.add_argument("--backups", type=positive, default=60)
    options = parser.parse_args()
    random.seed(1)
    programs = {"program": options.program} | ({"baseline": options.baseline} if options.baseline else {})
    rows = [["", "% of the first backup: mean", "median", "most", "seconds", "CPU seconds", "of the command", "its peak MiB"]]
    with tempfile.TemporaryDirectory(prefix="stormo-backups-") as path:
        for name, saves in save_series(options, programs, pathlib.Path(path)).items():
            largest = max(saves, key=lambda save: save["bytes"])
            with local_cluster(options.program, "--apps", "none") as cluster:
                restore = measure(programs[name], cluster, "restore", f"{path}/{name}/{largest['name']}")
            rows += [row(f"save, {name}", saves), row(f"restore, {name}", [restore])]
    print(markdown(rows))


if __name__ == "__main__":
    main()
