#!/usr/bin/env python3
"""What many event streams cost, beside nginx with Nchan.

    Tests/Benchmarks/fan-out.py .build/release/stormo [--streams 1,10000] [--rows topic,own_records] [--rounds 3] [--tickets]
    Tests/Benchmarks/fan-out.py .build/release/stormo --beside EARLIER --streams 1 --rows topic,key,prefix --rate 50

Stormo runs three nodes and one gateway with their defaults, and all streams use one token. Nchan has two workers and keeps its messages
in memory. A program in C holds the streams, while this script writes events of 200 bytes at a steady pace:

  topic        every stream follows one topic of eight partitions, which gets five records a second
  own_records  each stream follows one record key of a topic, which gets 200 records a second
  key          every stream watches one key, which is written five times a second
  own_key      each stream watches a key of its own, and 200 of them are written each second
  prefix       every stream watches one prefix, whose key is written five times a second; only if --rows names it

It needs root, makes its own network namespace, and installs Debian's nginx-light and libnginx-mod-nchan."""

import argparse
import contextlib
import http.client
import json
import os
import resource
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from figures_kit import HERE, launcher, markdown, number, positive, progress

PORT = 8080
TOKEN = os.urandom(16).hex()
FILES = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
PER_SECOND = {"topic": 5, "own_records": 200, "key": 5, "own_key": 200, "prefix": 5}
connections = threading.local()


def ask(method, path, body):
    if not hasattr(connections, "one"):
        connections.one = http.client.HTTPConnection("127.0.0.1", PORT, timeout=60)
    try:
        connections.one.request(method, path, json.dumps(body), {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"})
        response = connections.one.getresponse()
        text = response.read()
    except OSError:
        del connections.one
        raise
    if response.status >= 300:
        raise OSError(text)
    return text


class Stormo:
    def __init__(self, program):
        self.program = program

    def path(self, row):
        return {
            "topic": "/topics/news/stream", "own_records": "/topics/news/stream?key=page/%d",
            "key": "/watch?key=page/all", "own_key": "/watch?key=page/%d", "prefix": "/watch?prefix=page/",
        }[row]

    def token_and_path(self, row, streams, folder):
        """Returns the arguments of `sse_load`."""
        if not options.tickets:
            return TOKEN, self.path(row)
        # Tickets for one path differ only in their expiry.
        bodies = [{"path": self.path(row).replace("%d", str(index)), "ttl_sec": 3_600 + index} for index in range(streams)]
        (folder / "paths").write_text("\n".join(json.loads(ask("POST", "/stream-tickets", body))["url"] for body in bodies))
        return "", f"@{folder}/paths"

    def commands(self, folder):
        addresses = [f"127.0.0.1:{7401 + index}" for index in range(3)]
        seeds = ",".join(addresses)
        nodes = [launcher.node_command(self.program, f"n{index}", address, seeds, folder / f"n{index}") for index, address in enumerate(addresses)]
        return [*nodes, [*launcher.gateway_command(self.program, f"127.0.0.1:{PORT}", seeds), *options.gateway_flags.split()]]

    def prepare(self):
        ask("PUT", "/topics/news", {})

    def send(self, row, name, text):
        if row in ("key", "own_key", "prefix"):
            ask("PUT", f"/kv/page/{name}", {"value": text})
        else:
            ask("POST", "/topics/news/records", {"records": [{"value": text} if row == "topic" else {"key": f"page/{name}", "value": text}]})


class Nchan:
    def token_and_path(self, row, streams, folder):
        return TOKEN, "/sub?c=%d" if row.startswith("own") else "/sub?c=all"

    def commands(self, folder):
        (folder / "nginx.conf").write_text(f"""
            load_module /usr/lib/nginx/modules/ngx_nchan_module.so; daemon off; worker_processes 2; pid {folder}/pid; error_log /dev/null;
            events {{ worker_connections {FILES}; }}
            http {{ access_log off; server {{ listen 127.0.0.1:{PORT} reuseport backlog=4096; nchan_channel_id $arg_c;
              location /sub {{ nchan_subscriber eventsource; nchan_subscriber_first_message newest; }} location /pub {{ nchan_publisher; }} }} }}""")
        return [["nginx", "-c", folder / "nginx.conf"]]

    def prepare(self):
        ask("POST", "/pub?c=nobody", "")

    def send(self, row, name, text):
        ask("POST", f"/pub?c={name}", text)


def usage(servers):
    """Returns the CPU seconds and the KiB of the servers and their children."""
    pids = [server.pid for server in servers]
    pids += [child for pid in pids for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    seconds = sum(int(file.read_text().split()[0]) for pid in pids for file in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9
    lines = [line for pid in pids for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()]
    return seconds, sum(int(line.split()[1]) for line in lines if line.startswith("Pss:"))


@contextlib.contextmanager
def running(system):
    def is_prepared():
        with contextlib.suppress(OSError):
            system.prepare()
            return True

    with tempfile.TemporaryDirectory() as name:
        folder, environment = Path(name), os.environ | {"ADMIN_TOKEN": TOKEN}
        servers = [launcher.Process(command, folder / "log", env=environment, start_new_session=True).start() for command in system.commands(folder)]
        try:
            launcher.wait_until(is_prepared, servers)
            yield servers
        finally:
            for server in servers:
                os.killpg(server.pid, signal.SIGKILL)
                server.kill()
            vars(connections).clear()


def measure(system, row, streams, load):
    rate = options.rate or PER_SECOND[row]
    is_own, count = row.startswith("own"), rate * options.seconds
    with running(system) as servers:
        token, path = system.token_and_path(row, streams, load.parent)
        time.sleep(2)
        (_, empty_kib), began = usage(servers), time.monotonic()
        command = [load, str(PORT), token, str(streams), path]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1) as reader:
            opened = int(reader.stdout.readline().split()[1])
            opening_seconds = time.monotonic() - began
            time.sleep(2)
            (seconds_before, _), began = usage(servers), time.monotonic()

            def send(index):
                time.sleep(max(0, began + index / rate - time.monotonic()))
                # Where some streams were refused, the last 64 that were opening together may be any of them.
                system.send(row, index * 7919 % max(opened - 64, 1) if is_own else "all", f"t={time.time_ns() // 1000}.".ljust(200, "x"))

            with ThreadPoolExecutor(16 if is_own else 1) as pool:
                list(pool.map(send, range(count)))
            time.sleep(1)
            seconds, kib = usage(servers)
            print(file=reader.stdin)
            events, median_ms, slow_ms = map(float, reader.stdout.readline().split()[1::2])
    return {
        "open": opened, "opening s": opening_seconds, "arrived %": 100 * events / max(count * (1 if is_own else opened), 1),
        "p50 ms": median_ms, "p99 ms": slow_ms, "CPU µs per event": 1e6 * (seconds - seconds_before) / max(events, 1),
        "KiB per stream": (kib - empty_kib) / max(opened, 1),
    }


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, FILES))
    systems, table = {"Stormo": Stormo(options.program)}, []
    systems |= {options.beside: Stormo(options.beside)} if options.beside else {"Nchan": Nchan()}
    with tempfile.TemporaryDirectory() as tools:
        subprocess.run(["cc", "-O2", "-o", f"{tools}/sse_load", HERE / "sse_load.c"], check=True)
        for row in options.rows.split(","):
            for streams in map(int, options.streams.split(",")):
                progress(f"{row}, {streams:,} streams")
                runs = [{name: measure(system, row, streams, Path(tools, "sse_load")) for name, system in systems.items()} for _ in range(options.rounds)]
                for name in systems:
                    medians = {column: statistics.median(run[name][column] for run in runs) for column in runs[0][name]}
                    table = table or [["row", "streams", "system", *medians]]
                    table.append([row, f"{streams:,}", name, *map(number, medians.values())])
    print(markdown(table))


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("program", type=os.path.abspath)
parser.add_argument("--streams", default="10000")
parser.add_argument("--rows", default="topic,own_records,key,own_key")
parser.add_argument("--seconds", type=positive, default=6)
parser.add_argument("--rounds", type=positive, default=3)
parser.add_argument("--rate", type=positive, help="writes per second, in place of the row's; a watch skips values that follow too quickly")
parser.add_argument("--tickets", action="store_true", help="each of Stormo's streams has a ticket of its own instead of the token")
parser.add_argument("--beside", type=os.path.abspath, metavar="PROGRAM", help="a second program of Stormo, which replaces Nchan")
parser.add_argument("--gateway-flags", default="", help="such as '--connections-max 80000 --memory 4GiB'")
options = parser.parse_args()
if unknown := set(options.rows.split(",")) - PER_SECOND.keys():
    parser.error(f"unknown row {min(unknown)}: expected {', '.join(PER_SECOND)}")
if "FAN_OUT_INSIDE" in os.environ:
    main()
else:
    subprocess.run([HERE.parents[1] / ".ci/packages", "iproute2", *([] if options.beside else ["nginx-light", "libnginx-mod-nchan"])], check=True)
    inside = ["sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable, *sys.argv]
    os.execvpe("unshare", ["unshare", "--net", *inside], os.environ | {"FAN_OUT_INSIDE": "1"})
