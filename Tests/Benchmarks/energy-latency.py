#!/usr/bin/env python3
"""From reading to alert: meters report at an even rate, and now and then one is overloaded.

    stormo up --apps energy --http 8080
    Tests/Benchmarks/energy-latency.py http://127.0.0.1:8080 --floors 100000 --interval 30 --seconds 120

Prints the time from the call that brings the overload to its event on the stream of alerts, and how much processor time and memory each
process of the cluster took (on this machine).

For full baselines, set STORMO_ENERGY_TIME_ZONE to a zone where the day is about to end, and give
`--past 59 --past-hours 24 --warm-up 60 --seconds 300`. For meters that all return after an outage, give
`--warm-up 260 --outage 195 --seconds 80`."""
import argparse
import http.client
import json
import multiprocessing
import os
import random
import sys
import threading
import time
import urllib.parse
from datetime import UTC, datetime

from processes import usage

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("gateway")
parser.add_argument("--floors", type=int, default=100_000)
parser.add_argument("--interval", type=float, default=30, help="seconds between two readings of a floor")
parser.add_argument("--seconds", type=float, default=120)
parser.add_argument("--warm-up", type=float, default=30, help="seconds that are not measured")
parser.add_argument("--batches", type=float, default=10, help="a second, in which the readings come")
parser.add_argument("--outage", type=float, default=0, help="seconds at the end of the warm-up in which no meter reports")
parser.add_argument("--past", type=int, default=0, help="readings of each floor that are brought in first: from 60 on baselines are written")
parser.add_argument("--past-hours", type=float, help="that those are spread over; 24 makes the baseline of a weekday as large as it gets")
parser.add_argument("--token", default=os.environ.get("TOKEN"))
options = parser.parse_args()
address = urllib.parse.urlparse(options.gateway)
headers = {"Content-Type": "application/json"}
if options.token: headers["Authorization"] = "Bearer " + options.token

def connect(): return http.client.HTTPConnection(address.hostname, address.port, timeout=60)

def readings(floors, moment, kw=None):
    """Floors draw about 5 kW, with the noise and the digits of real meters."""
    stamp = datetime.fromtimestamp(moment, UTC).isoformat(timespec="milliseconds")
    kwh = 5 * (moment - 1.7e9) / 3600
    def one(floor):
        noise = random.random()
        power = kw or 4.5 + noise
        return (f'{{"piano":{floor},"sensore1_kwh":{kwh + noise / 200:.3f},"sensore2_kw":{power:.3f},"sensore3_corrente":{power * 4.3:.2f},'
                f'"sensore3_tensione":{232 - 4 * noise:.1f},"timestamp":"{stamp}"}}')
    return "[" + ",".join(map(one, floors)) + "]"

def post(connection, body):
    connection.request("POST", "/readings", body, headers)
    answer = connection.getresponse()
    body = answer.read()
    if answer.status != 202: raise SystemExit(f"{answer.status}: {body[:300]}")

def bring_in_past():
    """25,000 readings a second; the first ones of each floor take longer."""
    connection, end = connect(), time.time()
    pause = 3600 * options.past_hours / options.past if options.past_hours else options.interval
    for turn in range(options.past):
        if sys.stderr.isatty(): print(f"the past: {turn + 1} of {options.past}", end="\r", file=sys.stderr, flush=True)
        for first in range(4, options.floors + 1, 2000):
            floors, began = range(first, min(first + 2000, options.floors + 1)), time.monotonic()
            post(connection, readings(floors, end - (options.past - turn) * pause))
            time.sleep(max(0, began + len(floors) / (25_000 if turn else 4_000) - time.monotonic()))

def ticks():
    """Of all processors so far: in all, and those in which the host of a virtual machine ran something else ("steal" in proc(5))."""
    with open("/proc/stat") as file: counts = [int(count) for count in file.readline().split()[1:9]]
    return sum(counts), counts[7]

def is_outage(second): return 0 < options.warm_up - second <= options.outage

def send(report):
    """All floors report at an even rate."""
    connection = connect()
    batches = max(1, int(options.interval * options.batches))
    size = -(-options.floors // batches)
    begin = time.monotonic()
    late = sent = number = 0
    while time.monotonic() < begin + options.warm_up + options.seconds:
        first = number % batches * size
        if is_outage(time.monotonic() - begin): connection.close()
        else: post(connection, readings(range(1 + first, 1 + min(first + size, options.floors)), time.time()))
        sent += size
        number += 1
        pause = begin + number * options.interval / batches - time.monotonic()
        if pause > 0: time.sleep(pause)
        else: late = max(late, -pause)
    report.put((sent / (time.monotonic() - begin), late))

probes, delays = {}, []
def listen():
    connection = connect()
    connection.request("GET", "/anomalies/stream", headers={**headers, "Accept": "text/event-stream"})
    answer = connection.getresponse()
    while True:
        line = answer.readline()
        if not line: return
        if line.startswith(b"data:") and b'"kw_over"' in line and b'"began"' in line:
            event = json.loads(line[5:])
            began = probes.pop(event["piano"], None)
            if began: delays.append(time.monotonic() - began)

bring_in_past()
# In a process of its own: this one would notice alerts late while it writes thousands of readings.
report = multiprocessing.Queue()
multiprocessing.Process(target=send, args=(report,), daemon=True).start()
threading.Thread(target=listen, daemon=True).start()
connection, number, before = connect(), 0, None
begin = time.monotonic()
while (now := time.monotonic()) < begin + options.warm_up + options.seconds:
    if before is None and now > begin + options.warm_up: before, delays[:] = (now, usage(), ticks()), []
    if is_outage(now - begin):
        connection.close()
        time.sleep(0.1)
        continue
    # A floor has an overload, which its next reading ends; again after more than a minute, since what comes sooner is notified only then.
    # The first three have simulated meters.
    floor = 4 + number % 900 * (options.floors // 900)
    probes[floor] = time.monotonic()
    post(connection, readings([floor], time.time(), kw=18))
    number += 1
    time.sleep(random.uniform(0, 0.2))
rate, late = report.get()
time.sleep(3)
elapsed, after = time.monotonic() - before[0], usage()
delays.sort()
def at(share): return f"{1000 * delays[min(len(delays) - 1, int(share * len(delays)))]:.0f} ms"
print(f"{rate:.0f} readings a second of {options.floors} floors, sender late by at most {late:.1f} s")
if delays: print(f"{len(delays)} alerts, {len(probes)} missing: p50 {at(.5)}, p90 {at(.9)}, p99 {at(.99)}, longest {at(1)}")
else: print("no alert came")
total, stolen = (last - first for first, last in zip(before[2], ticks()))
print(f"the host has withheld {100 * stolen / total:.0f} % of the processors' time")
for name, (seconds, memory) in sorted(after.items()):
    if name in before[1]: print(f"{name:28} {100 * (seconds - before[1][name][0]) / elapsed:5.0f} % of a core {memory:6} MiB")
