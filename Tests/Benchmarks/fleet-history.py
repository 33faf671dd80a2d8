#!/usr/bin/env python3
"""Times a dispatcher's takeover and the list of pending orders, before and after finished orders are imported.

    Tests/Benchmarks/fleet-history.py .build/release/stormo --finished 1000000

A takeover lasts from the start of a dispatcher, with the lease free, until it has assigned an order that was waiting."""

import argparse
import contextlib
import json
import statistics
import subprocess
import time
import urllib.request

from figures_kit import (
    absolute,
    local_cluster,
    machine,
    markdown,
    number,
    positive,
    progress,
)
from storage_kit import Store

ORDER = {"origin": {"lat": 41.9028, "lon": 12.4964}, "destination": {"lat": 41.8902, "lon": 12.4922}, "weight": 0.5}
SCHEDULED = 20
ASSIGNED_SECONDS_MAX = 60


def call(cluster, method, path, body=None):
    data = json.dumps(body).encode() if body else None
    request = urllib.request.Request(cluster.url + path, data, {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=60) as response:
        return json.loads(response.read() or "null")


@contextlib.contextmanager
def dispatcher(cluster):
    command = [cluster.program, "agent", "dispatcher", "--data", cluster.data]
    with cluster.log.open("a") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            yield
        finally:
            process.terminate()


def takeover_seconds(cluster):
    call(cluster, "PUT", "/drones/probe", {"type": "medium", "position": ORDER["origin"], "battery": 100})
    path = f"/deliveries/{call(cluster, 'POST', '/deliveries', ORDER)['id']}"
    start = time.monotonic()
    with dispatcher(cluster):
        while call(cluster, "GET", path)["status"] == "pending":
            if time.monotonic() > start + ASSIGNED_SECONDS_MAX:
                raise SystemExit(f"the order was not assigned:\n{cluster.log.read_text()}")
            time.sleep(0.005)
        seconds = time.monotonic() - start
        call(cluster, "POST", f"{path}/cancel")
        cluster.wait_until(lambda: call(cluster, "GET", "/drones/probe")["status"] != "busy")
    call(cluster, "DELETE", "/drones/probe")
    return seconds


def list_seconds(read):
    start = time.monotonic()
    if len(found := read()) != SCHEDULED:
        raise SystemExit(f"{len(found)} of {SCHEDULED} pending orders were listed")
    return time.monotonic() - start


def medians_ms(cluster, runs):
    timers = [
        lambda: takeover_seconds(cluster),
        lambda: list_seconds(lambda: call(cluster, "GET", "/deliveries?status=pending")["items"]),
        lambda: list_seconds(lambda: json.loads(cluster.run("deliveries", "list", "--status", "pending", "-o", "json"))),
    ]
    return [number(1_000 * statistics.median(timer() for _ in range(runs))) for timer in timers]


def import_finished(cluster, count):
    """Copies a cancelled order under ids that are newer than those of the pending ones."""
    model = call(cluster, "GET", "/deliveries?status=cancelled")["items"][0]["id"]
    line = json.dumps({"key": f"delivery:{model}", "value": call(cluster, "GET", f"/kv/delivery:{model}")["value"]}) + "\n"
    command = [cluster.program, "kv", "import", "--values", "json", "--data", cluster.data]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as process:
        process.stdin.writelines(line.replace(model, f"{model[:10]}{index:016}") for index in range(count))
    if process.returncode:
        raise SystemExit("the import failed")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--finished", type=positive, default=1_000_000)
    parser.add_argument("--runs", type=positive, default=9)
    options = parser.parse_args()
    with local_cluster(options.program, "--apps", "none") as cluster:
        tomorrow = time.strftime("%FT%TZ", time.gmtime(time.time() + 86_400))
        for _ in range(SCHEDULED):
            call(cluster, "POST", "/deliveries", {**ORDER, "earliest": tomorrow})
        with dispatcher(cluster):
            cluster.wait_until(lambda: call(cluster, "GET", "/kv?prefix=deliveries_open")["items"])
        rows = [["finished orders", "takeover, ms", "list by HTTP, ms", "list by command, ms"], [0, *medians_ms(cluster, options.runs)]]
        progress(f"importing {options.finished:,} finished orders")
        import_finished(cluster, options.finished)
        Store(cluster, options.program, options.finished, 0).settle()
        rows.append([f"{options.finished:,}", *medians_ms(cluster, options.runs)])
    print(f"Medians of {options.runs} runs with {SCHEDULED} pending orders, on {machine()}.\n\n{markdown(rows)}")


if __name__ == "__main__":
    main()
