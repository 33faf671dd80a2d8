#!/usr/bin/env python3
"""Measures the traffic of a scrape and of pages, among topics that each have a queue, a group, a schedule and a backlog.

    Tests/Benchmarks/listings.py .build/release/stormo --topics 100 1000

It counts all bytes on the loopback interface, so nothing else should use that. Each figure is the least of five requests.
"""

import argparse
import concurrent.futures
import contextlib
import json
import pathlib
import time

from figures_kit import absolute, groups, local_cluster, markdown, number, positive

TOKEN = "a-token-for-the-listings-benchmark"
PATHS = ["/metrics", *(f"/{name}?limit=5" for name in ("topics", "queues", "groups", "schedules"))]


def request(cluster, method, path, body=None):
    with contextlib.closing(cluster.connect()) as connection:
        headers = {"Content-Type": "application/json", "Authorization": f"Bearer {TOKEN}"}
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        text = response.read().decode()
    if response.status >= 300:
        raise SystemExit(f"{method} {path}: {text}")
    return text


def add_topic(cluster, index):
    name = f"t{index:05}"
    request(cluster, "PUT", f"/topics/{name}", {})
    request(cluster, "POST", f"/topics/{name}/records", {"records": [{"key": str(key), "value": key} for key in range(8)]})
    request(cluster, "PUT", f"/queues/{name}", {"topic": name})
    request(cluster, "POST", f"/groups/{name}/seek", {"topic": name, "offset": 0})
    request(cluster, "PUT", f"/schedules/{name}", {"topic": name, "cron": "0 0 29 2 *", "record": {"value": 1}})


def loopback_bytes():
    return int(groups(r"lo:\s*(\d+)", pathlib.Path("/proc/net/dev").read_text())[0])


def cost(cluster, path):
    samples = []
    for _ in range(5):
        before, start = loopback_bytes(), time.monotonic()
        request(cluster, "GET", path)
        samples.append(((loopback_bytes() - before) / 1024, (time.monotonic() - start) * 1000))
    kib, ms = map(min, zip(*samples, strict=True))
    return f"{number(kib)} KiB, {number(ms)} ms"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--topics", type=positive, nargs="+", default=[100, 1000])
    arguments = parser.parse_args()
    rows, counts = [["topics", "groups in `/metrics`", *(f"`{path}`" for path in PATHS)]], sorted(arguments.topics)
    with local_cluster(arguments.program, "--apps", "none", STORMO_GATEWAY_ADMIN_TOKEN=TOKEN) as cluster:
        for present, count in zip([0, *counts], counts, strict=False):
            with concurrent.futures.ThreadPoolExecutor(4) as pool:
                list(pool.map(lambda index: add_topic(cluster, index), range(present, count)))
            # New partitions exchange heartbeats until they rest.
            time.sleep(5)
            reported = request(cluster, "GET", "/metrics").count("\nstormo_group_lag_seconds{")
            rows.append([count, reported, *(cost(cluster, path) for path in PATHS)])
    print(markdown(rows))


if __name__ == "__main__":
    main()
