#!/usr/bin/env python3
"""Kills gateways behind HAProxy while others read streams, write keys, publish records and place orders: does anybody notice?

    stormo up --gateways 3 --lb
    Tests/Benchmarks/gateway-kills.py http://127.0.0.1:8080 --seconds 300 --token "$(cat stormo-data/admin-token)"

The address is the balancer's. Readers go on where they were (`Last-Event-ID`), writers send a request without an answer again: keys as
they are, records and orders under the same `Idempotency-Key`. Exits with 1 when an event was lost or came twice, a write that was
acknowledged is gone, or an order stands twice. It kills any gateway on this machine. Standard library only."""
import argparse
import collections
import http.client
import json
import os
import pathlib
import random
import signal
import socket
import threading
import time
import urllib.parse

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("balancer")
parser.add_argument("--seconds", type=float, default=300)
parser.add_argument("--streams", type=int, default=200)
parser.add_argument("--writers", type=int, default=200)
parser.add_argument("--pause", type=float, default=0.5, help="seconds between two writes of one writer")
parser.add_argument("--kill-every", type=float, default=4, help="mean seconds between two kills")
parser.add_argument("--token", help="a bearer token of an administrator")
options = parser.parse_args()
address = urllib.parse.urlparse(options.balancer)
run = f"{random.getrandbits(40):010x}"
topic = f"kills-{run}"
headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {options.token}"} if options.token else {})
began = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())
ending = threading.Event()
counts = collections.Counter()
faults = []
lock = threading.Lock()


def fault(text):
    with lock:
        counts["faults"] += 1
        if len(faults) < 20: faults.append(text)


class Connection(http.client.HTTPConnection):
    """Sends head and body in one piece: between two this process, with hundreds of threads, rests for longer than a balancer waits."""
    pieces = None

    def send(self, data):
        if self.pieces is None: super().send(data)
        else: self.pieces.append(data)

    def request(self, *call):
        self.pieces = []
        try: super().request(*call)
        finally: whole, self.pieces = b"".join(self.pieces), None
        self.send(whole)


class Caller:
    """One connection that is made again when it is lost."""
    def __init__(self): self.connection = None

    def once(self, method, path, body, key):
        self.connection = self.connection or Connection(address.hostname, address.port, timeout=20)
        more = {"Idempotency-Key": key} if key else {}
        self.connection.request(method, path, json.dumps(body) if body is not None else None, headers | more)
        answer = self.connection.getresponse()
        text = answer.read()
        # What the balancer says itself, when it knows of no gateway, is no JSON.
        return answer.status, json.loads(text) if text.startswith(b"{") else {"code": "no_gateway"}

    def call(self, method, path, body=None, key=None):
        """The answer, asked for until there is one that says what became of the request."""
        while True:
            try:
                status, document = self.once(method, path, body, key)
                if status < 500: return status, document
                counts[f"answers {status} {document.get('code')}"] += 1
            except (OSError, http.client.HTTPException) as error:
                counts[f"connections lost ({type(error).__name__})"] += 1
                if self.connection: self.connection.close()
                self.connection = None
            time.sleep(0.1)


acknowledged = set()
keys = {}
orders = {}


def write(number):
    caller, counter = Caller(), 0
    time.sleep(random.random() * options.pause)
    while not ending.is_set():
        counter += 1
        name = f"{number}-{counter}"
        key = f"{run}-{name}"
        if number % 4 == 0:
            status, answer = caller.call("PUT", f"/kv/{topic}/{number}", {"value": counter})
            if status == 200: keys[number] = counter
        elif number % 4 == 1 and number < 40:
            # No other order of this run has its weight: a second delivery of the same order is recognised by that.
            weight = round(0.1 + (number * 1_000 + counter) * 0.00001, 5)
            order = {"origin": {"lat": 41.905, "lon": 12.47}, "destination": {"lat": 41.885, "lon": 12.5}, "weight": weight}
            status, answer = caller.call("POST", "/deliveries", order, key)
            if status in (200, 201): orders[weight] = answer["id"]
        else:
            body = {"records": [{"key": str(number), "value": {"name": name}}]}
            status, answer = caller.call("POST", f"/topics/{topic}/records", body, key)
            if status == 200:
                with lock: acknowledged.add(name)
        if status not in (200, 201): fault(f"{name}: {status} {answer}")
        counts["writes"] += 1
        ending.wait(options.pause)


seen = [collections.Counter() for _ in range(options.streams)]


def follow(number, until):
    last = None
    while not until.is_set():
        try:
            stream = socket.create_connection((address.hostname, address.port), timeout=40)
            more = "".join(f"{name}: {value}\r\n" for name, value in headers.items()) + (f"Last-Event-ID: {last}\r\n" if last else "")
            stream.sendall(f"GET /topics/{topic}/stream?from=earliest HTTP/1.0\r\nHost: {address.netloc}\r\n{more}\r\n".encode())
            stream.settimeout(1)
            reader, text = b"", ""
            while not until.is_set():
                try: data = stream.recv(1 << 16)
                except TimeoutError: continue
                if not data: break
                reader += data
                *lines, reader = reader.split(b"\n")
                for line in lines:
                    line = line.rstrip(b"\r")
                    if line.startswith(b"event: reset"): fault(f"stream {number} was reset")
                    if line.startswith(b"data: "): text = line[6:]
                    # The event counts with its id, which is what the next connection goes on behind.
                    if line.startswith(b"id: "): identifier = line[4:].decode()
                    if line == b"" and text:
                        value = json.loads(text).get("value")
                        if isinstance(value, dict) and "name" in value: seen[number][value["name"]] += 1
                        last, text = identifier, ""
            stream.close()
        except OSError: time.sleep(0.1)
        if not until.is_set(): counts["streams resumed"] += 1


def gateways():
    """The processes with the times of their starts."""
    for process in filter(str.isdigit, os.listdir("/proc")):
        try:
            if b"gateway\0--name" in pathlib.Path(f"/proc/{process}/cmdline").read_bytes():
                yield int(process), os.stat(f"/proc/{process}").st_ctime
        except OSError: pass


status, answer = Caller().call("PUT", f"/topics/{topic}", {"partitions": 4})
if status not in (200, 201): raise SystemExit(f"cannot make a topic: {answer}")
read = threading.Event()
readers = [threading.Thread(target=follow, args=(number, read), daemon=True) for number in range(options.streams)]
writers = [threading.Thread(target=write, args=(number,), daemon=True) for number in range(options.writers)]
for thread in readers + writers: thread.start()

begun = time.monotonic()
while (passed := time.monotonic() - begun) < options.seconds:
    time.sleep(min(options.seconds - passed, random.uniform(0.5, 1.5) * options.kill_every))
    running = list(gateways())
    random.shuffle(running)
    # One that serves stays: where all are gone nobody can answer.
    if any(time.time() - started > 3 for _, started in running[1:]):
        os.kill(running[0][0], signal.SIGKILL)
        counts["gateways killed"] += 1
    print(f"\r{time.monotonic() - begun:4.0f} s: {counts['gateways killed']} gateways killed, {counts['writes']:,} writes, "
          f"{sum(map(len, seen)):,} events read, {counts['faults']} faults ", end="", flush=True)
ending.set()
for thread in writers: thread.join(60)
deadline = time.monotonic() + 60
while time.monotonic() < deadline and any(len(acknowledged - found.keys()) for found in seen): time.sleep(0.5)
read.set()
for thread in readers: thread.join(5)

print()
for number, found in enumerate(seen):
    if lost := acknowledged - found.keys(): fault(f"stream {number} misses {len(lost)} events, as {min(lost)}")
    if twice := [name for name, count in found.items() if count > 1]: fault(f"stream {number} has {len(twice)} events twice, as {twice[0]}")
caller = Caller()
for number, counter in keys.items():
    _, answer = caller.call("GET", f"/kv/{topic}/{number}")
    if answer.get("value") != counter: fault(f"key {number} is {answer.get('value')}, not {counter}")
placed, cursor = collections.Counter(), ""
while cursor is not None:
    _, page = caller.call("GET", f"/deliveries?limit=1000{cursor}")
    placed.update(item["weight"] for item in page["items"] if item["timestamp"] >= began)
    cursor = f"&cursor={page['next_cursor']}" if page.get("next_cursor") else None
for weight, identifier in orders.items():
    if placed[weight] != 1: fault(f"order {identifier} stands {placed[weight]} times")
for name, count in sorted(counts.items()): print(f"{count:9,} {name}")
print(f"{len(acknowledged):9,} records, read by {options.streams} streams; {len(keys)} keys; {len(orders)} orders")
for text in faults: print(f"fault: {text}")
raise SystemExit(1 if faults else 0)
