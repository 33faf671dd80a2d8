#!/usr/bin/env python3
"""Measures what a cluster's past costs: a listing among expired keys, and the memory that publishes and queues leave.

    Tests/Benchmarks/old-cluster.py .build/release/stormo listing
    Tests/Benchmarks/old-cluster.py .build/release/stormo publishes
    Tests/Benchmarks/old-cluster.py .build/release/stormo queues

The past is written over the wire protocol, where each publish is a producer of its own, as one with a write id is.
The Python client is this checkout's, and needs httptools."""

import argparse
import contextlib
import importlib
import json
import os
import pathlib
import signal
import statistics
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
)
from queue_kit import cpu_seconds
from storage_kit import NODES

sys.path.insert(0, str(HERE.parents[1] / "proto-spec"))
protocol = importlib.import_module("stormo_client")
sys.path.insert(0, str(HERE.parents[1] / "clients/python/src"))
stormo = importlib.import_module("stormo")

IDLE_SECONDS = 30
LIVE_KEYS = 10
PARTITIONS = 128
# Longer than `node.operation-age-max`, after which a listing may omit a dead key, and than an eviction of producers takes.
SETTLE_SECONDS = 70


def connect(cluster):
    seeds = [f"127.0.0.1:{port}" for port in cluster.state["node_ports"]]
    client = protocol.Client(seeds, secret=(cluster.data / "secret").read_bytes().strip())
    client.refresh()
    return client


def pipeline(connection, name, requests):
    """Sends requests in one write, and returns those that were refused."""
    stamp = {"time": connection.now(), "epoch": connection.epoch}
    frames = (protocol.wire.encode_frame(name, request, request_id=index + 1, **stamp) for index, request in enumerate(requests))
    connection.socket.sendall(b"".join(frames))
    responses = [connection.receive() for _ in requests]
    return [requests[header["request_id"] - 1] for header, kind, _ in responses if kind == "error"]


def listing_ms(cluster, times):
    """Returns the median CPU time of all nodes for listing the live keys over HTTP."""
    pids, costs = [cluster.pid(node) for node in NODES], []
    for _ in range(times):
        before, count, cursor = cpu_seconds(pids), 0, ""
        with contextlib.closing(cluster.connect()) as connection:
            while cursor is not None:
                connection.request("GET", "/kv?prefix=s/" + (cursor and f"&cursor={cursor}"))
                page = json.load(connection.getresponse())
                count, cursor = count + len(page["items"]), page.get("next_cursor")
        if count != LIVE_KEYS:
            raise SystemExit(f"a listing has {count} keys instead of {LIVE_KEYS}")
        costs.append(1000 * (cpu_seconds(pids) - before))
    return number(statistics.median(costs))


def measure_listing(cluster, options):
    client = connect(cluster)
    for index in range(LIVE_KEYS):
        client.put(b"s/%09d-live" % (index * options.keys // LIVE_KEYS), b"1")
    rows = [["a listing of ten keys", "CPU ms"], ["new cluster", listing_ms(cluster, 5)]]
    change = {"kind": "put", "value": b"1".hex(), "ttl_ms": 1000, "condition": {"kind": "none"}}
    for first in range(0, options.keys, 200):
        keys = [b"s/%09d" % index for index in range(first, first + 200)]
        requests = [{"key": key.hex(), "consistency": protocol.CONSISTENCY["quorum"], "change": change} for key in keys]
        for request in pipeline(client.connect(client.seeds[0]), "writeRequest", requests):
            client.write(bytes.fromhex(request["key"]), change)
        if first % 100_000 == 0:
            progress(f"{first:,} keys")
    time.sleep(SETTLE_SECONDS)
    rows.append([f"the first among {options.keys:,} expired keys", listing_ms(cluster, 1)])
    rows.append(["later ones", listing_ms(cluster, 3)])
    os.kill(cluster.pid(NODES[-1]), signal.SIGSTOP)
    try:
        cluster.wait_until(lambda: not cluster.is_healthy())
        return [*rows, ["the same while a node is down", listing_ms(cluster, 1)]]
    finally:
        os.kill(cluster.pid(NODES[-1]), signal.SIGCONT)


def largest_mib(cluster, field):
    statuses = [pathlib.Path(f"/proc/{cluster.pid(node)}/status").read_text() for node in NODES]
    return number(max(int(*groups(rf"{field}:\s+(\d+)", status)) for status in statuses) / 1024)


def measure_publishes(cluster, options):
    cluster.run("topic", "create", "t", "--partitions", PARTITIONS, "--retention", "2s")
    client = connect(cluster)
    rows = [["largest node", "MiB"], ["new cluster", largest_mib(cluster, "VmRSS")]]
    record = {"timestamp_ms": 1, "key": None, "value": "31", "headers": []}
    for producer in range(1, options.publishes + 1):
        topic, batch = client.topic("t"), protocol.wire.make_batch([record], producer_id=producer, sequence=0)
        for node, address in list(client.addresses.items()):
            led = [index for index, partition in enumerate(topic["partitions"]) if partition["primary"] == node]
            requests = [{"partition": {"topic": topic["id"], "index": index}, "batch": batch} for index in led]
            for request in pipeline(client.connect(address), "produce", requests):
                client.of_partition("t", request["partition"]["index"], "produce", lambda _, request=request: request)
        if producer % 1000 == 0:
            progress(f"{producer:,} publishes to each partition, {largest_mib(cluster, 'VmRSS')} MiB")
    time.sleep(SETTLE_SECONDS)
    return [*rows, ["peak", largest_mib(cluster, "VmHWM")], [f"{SETTLE_SECONDS} s later", largest_mib(cluster, "VmRSS")]]


def idle_row(cluster, title):
    time.sleep(15)
    pids = [cluster.pid(node) for node in NODES]
    before = cpu_seconds(pids)
    time.sleep(IDLE_SECONDS)
    idle_ms = 1000 * (cpu_seconds(pids) - before) / IDLE_SECONDS / len(NODES)
    with contextlib.closing(cluster.connect()) as connection:
        connection.request("GET", "/stats")
        nodes = [node["stats"] for node in json.load(connection.getresponse())["nodes"]]
    buffers = max(node["storage_memtable_bytes"] + node["storage_cache_bytes"] for node in nodes)
    return [title, largest_mib(cluster, "RssAnon"), number(buffers / 2**20), number(idle_ms)]


def measure_queues(cluster, options):
    rows = [["lives of queues", "MiB of the largest node", "its memtables and key cache", "idle CPU ms per second"]]
    with stormo.Client(cluster.url) as client:
        for life in range(1, options.lives + 1):
            name = f"q{life}"
            client.create_queue(name, name, owns_topic=True)
            client.publish(name, 1)
            client.ack(name, client.receive(name, wait=10))
            client.delete_queue(name)
            if life % 1000 == 0:
                rows.append(idle_row(cluster, f"{life:,}"))
                progress(", ".join(rows[-1]))
    return rows


def main():
    measurements = {"listing": measure_listing, "publishes": measure_publishes, "queues": measure_queues}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("measurement", choices=measurements)
    parser.add_argument("--keys", type=positive, default=1_000_000, help="keys that expire")
    parser.add_argument("--publishes", type=positive, default=10_000, help="publishes to each partition")
    parser.add_argument("--lives", type=positive, default=3000, help="queues that are created, used and deleted")
    parser.add_argument("--memory", default="256MiB", help="each node's budget")
    options = parser.parse_args()
    with local_cluster(options.program, "--apps", "none", STORMO_NODE_MEMORY=options.memory) as cluster:
        print(markdown(measurements[options.measurement](cluster, options)))


if __name__ == "__main__":
    main()
