#!/usr/bin/env python3
"""Measures whether the rate on one busy key returns after a stall, on three distant sites.

    unshare --net .build/python/bin/python Tests/Benchmarks/backlog.py .build/release/stormo

Clients at one site repeat a call through the Python package, with pauses of up to a second. Two nodes are then frozen for two seconds.
The script needs root and httptools, and exits with 1 if a rate is below four fifths of the earlier one ten seconds after the stall."""

import argparse
import asyncio
import contextlib
import os
import random
import signal
import sys
import tempfile
import time
from pathlib import Path

import sites
from figures_kit import HERE, absolute, markdown, positive, progress

sys.path[:0] = [str(HERE.parent / "Support"), str(HERE.parents[1] / "clients/python/src")]
import launcher
import stormo

TOKEN = os.urandom(16).hex()
GATEWAY = "127.0.0.1:8080"
STALL_SECONDS = 2
RECOVERY_SECONDS = 10
WINDOW_SECONDS = 10


async def transaction(client):
    await client.transact(writes=[stormo.Increment("stock")], records=[stormo.Publish("sales", 1)])


async def lock(client):
    async with client.lock("shop"):
        pass


async def counter(client):
    await client.increment("visits")


async def queue(client):
    await client.publish("jobs", 1)
    await client.ack("jobs", await client.receive("jobs", wait=10))


CALLS = {call.__name__: call for call in (transaction, lock, counter, queue)}


@contextlib.contextmanager
def cluster(program, round_trip_ms):
    """Yields the nodes."""
    environment = {"PATH": os.environ["PATH"], "STORMO_SECRET": os.urandom(32).hex(), "ADMIN_TOKEN": TOKEN}
    addresses = [f"{host}:7400" for host in sites.ADDRESSES]
    seeds = ",".join(addresses)
    with tempfile.TemporaryDirectory() as name, sites.connected([round_trip_ms] * 3) as prefixes, contextlib.ExitStack() as stack:
        commands = [
            [*prefix, *launcher.node_command(program, f"n{site}", address, seeds, f"{name}/n{site}"), "--zone", f"z{site}", "--insecure"]
            for site, (prefix, address) in enumerate(zip(prefixes, addresses, strict=True))
        ]
        commands.append(launcher.gateway_command(program, GATEWAY, seeds))
        processes = [launcher.Process(command, Path(name, f"{index}.log"), env=environment) for index, command in enumerate(commands)]
        for process in processes:
            stack.callback(process.start().kill)
        flags = ("--seeds", seeds)
        launcher.wait_until(lambda: launcher.is_healthy(program, *flags, env=environment), processes)
        yield processes[:3]


async def measure(client, call, nodes, clients):
    """Returns the calls per second before the stall and after the recovery, and the calls that have failed."""
    ends, failures = [], []

    async def repeat():
        while True:
            await asyncio.sleep(random.random())
            try:
                await call(client)
                ends.append(time.monotonic())
            except stormo.StormoError as error:
                failures.append(error)

    async def rate(after_seconds):
        await asyncio.sleep(after_seconds)
        earlier = len(ends)
        await asyncio.sleep(WINDOW_SECONDS)
        return (len(ends) - earlier) / WINDOW_SECONDS

    tasks = [asyncio.create_task(repeat()) for _ in range(clients)]
    before = await rate(8)
    # Whichever node coordinates the key, it then has no quorum.
    for node in nodes[1:]:
        node.child.send_signal(signal.SIGSTOP)
    await asyncio.sleep(STALL_SECONDS)
    for node in nodes[1:]:
        node.child.send_signal(signal.SIGCONT)
    after = await rate(RECOVERY_SECONDS)
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    return before, after, len(failures)


async def measure_all(nodes, options):
    results = {}
    async with stormo.AsyncClient(f"http://{GATEWAY}", token=TOKEN, timeout=15) as client:
        for topic in ("sales", "jobs"):
            await client.create_topic(topic, partitions=1)
        await client.create_queue("jobs", "jobs")
        for name in options.only:
            progress(name)
            results[name] = await measure(client, CALLS[name], nodes, options.clients)
    return results


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--only", nargs="+", choices=CALLS, default=CALLS, metavar="CALL", help=", ".join(CALLS))
    parser.add_argument("--rtt-ms", type=positive, default=100, help="the round trip between any two sites (default: 100)")
    parser.add_argument("--clients", type=positive, default=32, help="concurrent callers (default: 32)")
    options = parser.parse_args()
    with cluster(options.program, options.rtt_ms) as nodes:
        results = asyncio.run(measure_all(nodes, options))
    rows = [[name, f"{before:.1f}", f"{after:.1f}", str(failed)] for name, (before, after, failed) in results.items()]
    print(markdown([["call", "before the stall, 1/s", "ten seconds after it, 1/s", "failed calls"], *rows]))
    if slow := [name for name, (before, after, _) in results.items() if after < 0.8 * before]:
        sys.exit(f"the rate has not returned: {', '.join(slow)}")


if __name__ == "__main__":
    main()
