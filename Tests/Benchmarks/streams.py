#!/usr/bin/env python3
"""Many clients of event streams on one gateway: what each takes, and how late events are.

    STORMO_GATEWAY_STREAMS_MAX=15000 STORMO_GATEWAY_CONNECTIONS_MAX=15000 stormo up --http 8080
    Tests/Benchmarks/streams.py http://127.0.0.1:8080 --idle 10000 --active 1000

Idle clients follow the alerts, active ones the fleet. Prints the memory of the gateway before and after, and the events that came (on this
machine)."""
import argparse
import os
import pathlib
import resource
import selectors
import socket
import time
import urllib.parse
from datetime import datetime

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("gateway")
parser.add_argument("--idle", type=int, default=10_000)
parser.add_argument("--active", type=int, default=1_000)
parser.add_argument("--seconds", type=float, default=20)
options = parser.parse_args()
address = urllib.parse.urlparse(options.gateway)
hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))

def gateway_mib():
    for process in filter(str.isdigit, os.listdir("/proc")):
        try:
            if b"gateway\0--name" in pathlib.Path(f"/proc/{process}/cmdline").read_bytes():
                return int(pathlib.Path(f"/proc/{process}/statm").read_text().split()[1]) * 4 / 1024
        except OSError: pass
    raise SystemExit("no gateway runs on this machine")

selector = selectors.DefaultSelector()
begun = set()
count = delays = 0
worst = 0.0

def connect(path, number):
    """Opens streams in small groups, so that the queue of the socket does not overflow."""
    for index in range(number):
        client = socket.create_connection((address.hostname, address.port))
        client.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n".encode())
        client.setblocking(False)
        selector.register(client, selectors.EVENT_READ, path)
        if index % 100 == 99: read(0.01)

def read(seconds):
    global count, worst
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0:
        for key, _ in selector.select(left):
            data = key.fileobj.recv(1 << 18)
            if not data: raise SystemExit(f"a client of {key.data} was dropped")
            if b" 200 OK" in data: begun.add(key.fd)
            found = data.count(b"event: drone")
            count += found
            if found and (place := data.rfind(b'"updated_at":"')) >= 0:
                text = data[place + 14:place + 38].decode()
                if len(text) == 24: worst = max(worst, time.time() - datetime.fromisoformat(text).timestamp())

before = gateway_mib()
connect("/anomalies/stream", options.idle)
while len(begun) < options.idle: read(0.2)
idle = gateway_mib()
connect("/fleet/stream", options.active)
while len(begun) < options.idle + options.active: read(0.2)
count, worst = 0, 0.0
read(options.seconds)
after = gateway_mib()
print(f"gateway: {before:.0f} MiB, {idle:.0f} with {options.idle} idle clients ({(idle - before) * 1024 / max(1, options.idle):.0f} KiB each), "
      f"{after:.0f} with {options.active} active ones ({(after - idle) * 1024 / max(1, options.active):.0f} KiB each)")
print(f"events to active clients: {count / options.seconds:,.0f} a second, the latest {worst * 1000:.0f} ms after the drone's report")
