#!/usr/bin/env python3
"""Sends 100 requests of one kind at once to a gateway, over 24 values of 1 MB, and prints their statuses as JSON.

    Tests/Benchmarks/memory-burst.py --port 8080 --token TOKEN fill
    Tests/Benchmarks/memory-burst.py --port 8080 --token TOKEN --pids 101,102,103,104 listings

Each client waits a second before it reads its response, so that unread responses pile up. With --pids the output also has the peak
resident memory of these processes since their start, in MiB."""

import argparse
import base64
import collections
import concurrent.futures
import http.client
import json
import random
import re
import threading
import time
from pathlib import Path

VALUES = 24
VALUE_BYTES = 1_000_000
CLIENTS = 100
# Text that LZ4 cannot shrink.
VALUE = base64.b64encode(random.Random(1).randbytes(VALUE_BYTES * 3 // 4)).decode()
PUT_BODY = json.dumps({"value": VALUE}).encode()
KINDS = {
    "listings": lambda _: ("GET", "/kv?prefix=big/", None),
    "watches": lambda _: ("GET", "/watch?prefix=big/", None),
    "gets": lambda n: ("GET", f"/kv/big/{n % VALUES}", None),
    "fetches": lambda n: ("GET", f"/topics/big/records?partition=0&offset={n % VALUES}", None),
    "puts": lambda n: ("PUT", f"/kv/big/{n % VALUES}", PUT_BODY),
}


def call(options, method, path, body, pause=0):
    """Returns 'ok', or the code of the problem. A watch is read for three values."""
    connection = http.client.HTTPConnection("127.0.0.1", options.port, timeout=120)
    try:
        headers = {"Authorization": f"Bearer {options.token}", "Content-Type": "application/json"}
        connection.request(method, path, body, headers)
        time.sleep(pause)
        response = connection.getresponse()
        if response.status >= 300:
            return json.load(response)["code"]
        left = 3 * VALUE_BYTES if path.startswith("/watch") else 1 << 30
        while left > 0 and (piece := response.read(min(left, 1 << 18))):
            left -= len(piece)
        return "ended early" if path.startswith("/watch") and left > 0 else "ok"
    except (OSError, http.client.HTTPException) as error:
        return type(error).__name__
    finally:
        connection.close()


def fill(options):
    record = json.dumps({"records": [{"value": VALUE}]}).encode()
    requests = [("PUT", "/topics/big", b'{"partitions":1}')]
    for n in range(VALUES):
        requests += [("PUT", f"/kv/big/{n}", PUT_BODY), ("POST", "/topics/big/records", record)]
    for request in requests:
        outcomes = (call(options, *request) for _ in range(10))
        yield next((outcome for outcome in outcomes if outcome == "ok"), "failed")


def burst(options):
    start = threading.Barrier(CLIENTS)

    def client(n):
        start.wait()
        return call(options, *KINDS[options.kind](n), pause=1)

    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        return list(pool.map(client, range(CLIENTS)))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=["fill", *KINDS])
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--token", required=True)
    parser.add_argument("--pids", default="")
    options = parser.parse_args()
    result = dict(collections.Counter(fill(options) if options.kind == "fill" else burst(options)))
    if options.pids:
        statuses = [Path(f"/proc/{pid}/status").read_text() for pid in options.pids.split(",")]
        result["peak_mib"] = [int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10 for status in statuses]
    print(json.dumps(result))


if __name__ == "__main__":
    main()
