#!/usr/bin/env python3
"""Measures the console on a large cluster: the time to each page's first screen, and how much a search slows other clients.

    Tests/Benchmarks/console.py .build/release/stormo --keys 1000000 --records 10000000 --queues 1000

A page's time runs from its navigation until Chromium has the named element. The other client is `stormo bench kv mixed`, in
alternating runs without and with a search that never finds anything.
"""

import argparse
import concurrent.futures
import contextlib
import json
import pathlib
import statistics
import sys
import threading
import time

from figures_kit import (
    absolute,
    build_and_machine,
    local_cluster,
    markdown,
    number,
    positive,
    progress,
    report,
)

sys.path.append(str(pathlib.Path(__file__).parents[1] / "Process/BrowserTests"))
from browser import Browser

TOKEN = "a-token-for-the-console-benchmark"
PASSWORD = "a password for the benchmark"
BATCH = 1000
PAGES = {
    "search?q=order-{last}": "#history [aria-current]",
    "search?topic=orders&id=0@0": "#history [aria-current]",
    "search?q=q0000": "#results [data-key^=queue]",
    "keys": "#keys .folder",
    "keys?key=key/7": "#key:not([hidden])",
    "keys?prefix=tenant/": "#keys .folder",
    "keys?prefix=key/": "#keys tbody tr",
    "topics": "#topics tbody tr",
    "topics?topic=orders&before=2100-01-01T00:00:00Z": "#records tbody tr",
    "topics?topic=orders": "#records tbody tr",
    "queues": "#queues tbody tr",
    "queues?filter=00&sort=ready": "#queues tbody tr",
    "queues?queue=orders": "#ready tbody tr",
    "access": "#users tbody tr",
    "cluster": "#queue-rows tr",
}
APPEARANCE = """new Promise((resolve) => {
    const timer = setInterval(() => document.querySelector(%s) && (clearInterval(timer), resolve(performance.now())), 5);
})"""


def request(cluster, method, path, body=None):
    with contextlib.closing(cluster.connect()) as connection:
        headers = {"Content-Type": "application/json", "Authorization": f"Bearer {TOKEN}"}
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        text = response.read().decode()
    if response.status >= 300:
        raise SystemExit(f"{method} {path}: {text}")
    return json.loads(text)


def key_name(n):
    """Half of the keys lie in one folder, and the others in 500."""
    return f"key/{n}" if n % 2 else f"tenant/{n % 1000}/{n}"


def fill(cluster, arguments):
    def keys(start):
        writes = [{"key": key_name(n), "value": {"n": n}} for n in range(start, min(start + BATCH, arguments.keys))]
        request(cluster, "POST", "/kv/batch/write", {"writes": writes})

    def records(start):
        numbers = range(start, min(start + BATCH, arguments.records))
        batch = [{"key": f"customer-{n % 9973}", "value": {"order": f"order-{n}", "note": f"{n * 7919:x}" * 6}} for n in numbers]
        request(cluster, "POST", "/topics/orders/records", {"records": batch})

    def queue(index):
        request(cluster, "PUT", f"/queues/q{index:04}", {"topic": f"q{index:04}", "owns_topic": True})
        request(cluster, "POST", f"/topics/q{index:04}/records", {"records": [{"value": index}]})

    request(cluster, "PUT", "/users/reader", {"role": "admin", "password": PASSWORD})
    request(cluster, "PUT", "/topics/orders", {"partitions": 8})
    request(cluster, "PUT", "/queues/orders", {"topic": "orders"})
    steps = {queue: range(arguments.queues - 1), keys: range(0, arguments.keys, BATCH), records: range(0, arguments.records, BATCH)}
    for step, items in steps.items():
        progress(f"storing: {step.__name__}")
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(step, items))


def page_rows(cluster, arguments):
    rows = [["page", "median, ms", "slowest of 5, ms"]]
    with Browser() as browser:
        browser.open(f"{cluster.url}/dashboard/api")
        Browser.expect("the page", lambda: browser.on("body", "dataset.ready"), "yes")
        body = json.dumps({"username": "reader", "password": PASSWORD})
        options = json.dumps({"method": "POST", "headers": {"Content-Type": "application/json"}, "body": body})
        browser.evaluate(f"fetch('/login', {options}).then((response) => response.status)")
        for pattern, selector in PAGES.items():
            page, times = pattern.format(last=arguments.records - 1), []
            for _ in range(5):
                browser.open(f"{cluster.url}/dashboard/{page}")
                times.append(browser.evaluate(APPEARANCE % json.dumps(selector)))
                browser.open("about:blank")
                # The gateway shares its view of the cluster for a moment, and a search's pause outlasts its page.
                time.sleep(2)
            rows.append([f"`{page}`", number(statistics.median(times)), number(max(times))])
    return rows


def search_until(cluster, stop):
    """Returns the records searched per second."""
    cursor, searched, start = "", 0, time.monotonic()
    while not stop.is_set():
        page = request(cluster, "GET", f"/topics/orders/search?contains=order-none&cursor={cursor}")
        cursor, searched = page["next_cursor"] or "", searched + page["searched"]
    return searched / (time.monotonic() - start)


def search_rows(cluster, arguments):
    def operations_per_second():
        flags = ["--data", cluster.data, "--concurrency", 32, "--duration", f"{arguments.seconds}s"]
        return report(cluster.program, "bench", "kv", "mixed", *flags)["runs"][0]["per_second"]

    rows = [["operations/s alone", "beside a search", "ratio", "records searched/s"]]
    for _ in range(arguments.rounds):
        alone, stop = operations_per_second(), threading.Event()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            speed = pool.submit(search_until, cluster, stop)
            try:
                beside = operations_per_second()
            finally:
                stop.set()
        rows.append([number(alone), number(beside), f"{beside / alone:.2f}", number(speed.result())])
    return rows


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    for name, default in {"keys": 1_000_000, "records": 10_000_000, "queues": 1000, "rounds": 3, "seconds": 10}.items():
        parser.add_argument(f"--{name}", type=positive, default=default)
    arguments = parser.parse_args()
    with local_cluster(arguments.program, "--apps", "none", STORMO_GATEWAY_ADMIN_TOKEN=TOKEN) as cluster:
        fill(cluster, arguments)
        print(build_and_machine(arguments.program), markdown(page_rows(cluster, arguments)), sep="\n\n", flush=True)
        print(f"\n{markdown(search_rows(cluster, arguments))}")


if __name__ == "__main__":
    main()
