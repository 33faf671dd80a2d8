#!/usr/bin/env python3
"""A fleet at work: how many ticks its drones keep, how soon orders have a drone, and what each process takes.

    STORMO_FLEET_FLIGHT_SPEED=10 stormo up --drones 10000 --orders 300 --apps fleet --http 8080
    Tests/Benchmarks/fleet.py http://127.0.0.1:8080 --seconds 120 --page

Every drone that flies or charges is moved once a second, and its document says when. A tick is kept when the document of a flying drone
is renewed within two seconds. `--page` also opens the fleet's page in headless Chromium and counts its frames."""
import argparse
import http.client
import json
import pathlib
import sys
import threading
import time
import urllib.parse

from processes import usage

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("gateway")
parser.add_argument("--seconds", type=float, default=120)
parser.add_argument("--page", action="store_true")
options = parser.parse_args()
address = urllib.parse.urlparse(options.gateway)

def get(path):
    connection = http.client.HTTPConnection(address.hostname, address.port, timeout=60)
    connection.request("GET", path)
    return json.loads(connection.getresponse().read())

# The stream tells of every change; of a drone the time between two of them is that of its ticks.
streamed = 0
gaps, last = [], {}
def listen():
    global streamed
    connection = http.client.HTTPConnection(address.hostname, address.port, timeout=60)
    connection.request("GET", "/fleet/stream", headers={"Accept": "text/event-stream"})
    answer = connection.getresponse()
    while line := answer.readline():
        streamed += len(line)
        if not line.startswith(b"data:") or line.strip() == b"data: {}": continue
        drone = json.loads(line[5:])
        if drone.get("status") != "busy":
            last.pop(drone.get("id"), None)
            continue
        now = time.monotonic()
        if drone["id"] in last: gaps.append(now - last[drone["id"]])
        last[drone["id"]] = now

threading.Thread(target=listen, daemon=True).start()

time.sleep(5)
begin, before, gaps[:], bytes_before = time.monotonic(), usage(), [], streamed
frames = None
if options.page:
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Tests/Process/BrowserTests"))
    from browser import Browser
    with Browser(1920, 1080) as page:
        page.open(f"{options.gateway}/fleet")
        time.sleep(10)
        page.evaluate("window.frames_ = 0; (function count() { window.frames_++; requestAnimationFrame(count); })(); 0")
        since = time.monotonic()
        time.sleep(20)
        frames = page.evaluate("window.frames_") / (time.monotonic() - since)
while time.monotonic() < begin + options.seconds: time.sleep(0.5)
elapsed, after = time.monotonic() - begin, usage()
print(f"drones {json.dumps(get('/fleet/stats').get('drones'))}")
# Others are added meanwhile.
ticks = sorted(gaps)
if ticks:
    print(f"{len(ticks)} ticks of flying drones, {100 * sum(gap < 2 for gap in ticks) / len(ticks):.2f} % within two seconds, the longest gap {ticks[-1]:.1f} s")
print(f"{(streamed - bytes_before) / elapsed / 1000:.0f} KB/s of /fleet/stream")
if frames: print(f"{frames:.0f} frames a second on the page")
for name, (seconds, memory) in sorted(after.items()):
    if name in before: print(f"{name:28} {100 * (seconds - before[name][0]) / elapsed:5.0f} % of a core {memory:6} MiB")
print("service levels, by the minute:")
for minute in get("/fleet/service-levels").get("items", [])[-4:]: print(" ", json.dumps(minute))
