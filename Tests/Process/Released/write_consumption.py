"""Records how a release stores consumption, and what it answers: write_consumption.py PROGRAM FILE."""

import json
import sys
import tempfile
from datetime import UTC, datetime
from pathlib import Path

from programs import Programs, eventually, free_port
from stored_data import ADMIN_TOKEN, reading

START = int(datetime(2026, 10, 29, tzinfo=UTC).timestamp())
RANGE = "from=2026-10-29T00:00:00Z&to=2026-11-03T00:00:00Z"
# The minutes of each floor's deliveries, in the order of sending.
DELIVERIES = {
    # A long gap, a short one with its backlog, a reset, a new month, and an end inside a quarter.
    1: [range(2, 700, 5), range(1302, 2000, 5), range(2042, 2100, 5), range(2002, 2042, 5), range(2102, 6010, 5)],
    # So few readings that the baseline has learned none.
    2: [range(4, 52)],
    # One reading a day.
    3: [range(0, 5761, 1440)],
    # The past is imported later.
    4: [range(3000, 3200), range(0, 2990, 15)],
}


def register(floor, minute):
    used = minute / 10 + max(0, minute % 240 - 120) / 20 + minute // 240 * 6
    return round(used - 420 if floor == 1 and minute > 3400 else 5000 + used, 3)


def main(binary, destination):
    with tempfile.TemporaryDirectory() as name, Programs(binary, Path(name)) as programs:
        seeds = f"127.0.0.1:{free_port()}"
        addresses = ["--listen", seeds, "--seeds", seeds]
        programs.start("n1", "node", "--name", "n1", *addresses, "--bootstrap-expect", "1", "--data", "n1")
        gateway = programs.start_gateway(seeds, ADMIN_TOKEN)
        gateway.get("/ready")
        for agent in ("ingestor", "detector"):
            programs.start(agent, "agent", agent, "--seeds", seeds)
        eventually("the detector reads", lambda: gateway.get("/groups/energyguard-detector")["members"])
        for floor, deliveries in DELIVERIES.items():
            for minutes in deliveries:
                readings = [reading(floor, START + 60 * minute, register(floor, minute), 6) for minute in minutes]
                gateway.call("POST", "/readings", readings)
        eventually("the detector has caught up", lambda: gateway.get("/groups/energyguard-detector")["lag"] == 0)
        eventually("all floors are listed", lambda: gateway.get("/floors")["count"] == len(DELIVERIES))
        floors = {}
        for floor in DELIVERIES:
            prefix = f"energy:p{floor}:"
            items = [
                item
                for kind in ("detector", "baseline", "kwh:")
                for item in gateway.get(f"/kv?prefix={prefix}{kind}")["items"]
                if "baseline:" not in item["key"]
            ]
            floors[floor] = {"keys": {item["key"].removeprefix(prefix): json.dumps(item["value"]) for item in items}}
            for period in ("hour", "day"):
                answer = gateway.get(f"/floors/{floor}/consumption?by={period}&{RANGE}")["items"]
                floors[floor][period] = [f"{item.get('kwh')} {item['complete']}" for item in answer]
        destination.write_text(json.dumps(floors, separators=(",", ":")) + "\n")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
