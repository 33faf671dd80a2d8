#!/usr/bin/env python3
"""Plants waste in the load of real buildings, and counts what the detector finds.

    planted-waste.py .build/release/stormo BUILDING.csv...

Each file has a header, and a year of rows with a local time and a load. A load of zero counts as missing, and a building that lacks
over 5 % of its hours is left out. Each building is scored three times:

    unchanged  as it is
    nights     eight nights, 43 days apart so that the weekday varies, are raised by half from 20:00 to 07:00
    creep      for 26 weeks, every hour gains 2 % of the median night a week; buildings begin in weeks 6, 12, 18 or 24 in turn
"""

import csv
import json
import subprocess
import sys
import tempfile
from collections import Counter
from datetime import datetime, timedelta
from pathlib import Path
from statistics import median

HOUR, DAY, WEEK = timedelta(hours=1), timedelta(days=1), timedelta(weeks=1)


def read(path):
    rows = list(csv.reader(Path(path).read_text().splitlines()))[1:]
    return [(datetime.fromisoformat(time), float(kw)) for time, kw, *_ in rows if float(kw or 0) > 0]


def alerts(program, load):
    """Returns the time and the kind of each alert."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "labels").mkdir()
        Path(folder, "labels/combined_windows.json").write_text('{"load.csv": []}')
        Path(folder, "load.csv").write_text("timestamp,value\n" + "".join(f"{time},{kw}\n" for time, kw in load))
        report = json.loads(subprocess.check_output([program, "energy", "score", "--nab", folder, "--detections", "-o", "json"]))
    return [(load[found["row"]][0], found.get("anomaly", found["type"])) for found in report["files"][0]["detections"]]


def score(program, load, index):
    """Returns the counts of one building, and the kinds of its alerts without planted waste."""
    start = load[0][0].replace(hour=0, minute=0)
    unchanged = alerts(program, load)

    def new_alerts(changed):
        return set(alerts(program, changed)) - set(unchanged)

    nights = {start + (30 + index % 20 + 43 * count) * DAY for count in range(8)}
    hours = {night + hour * HOUR for night in nights for hour in range(-4, 7)}
    raised = alerts(program, [(time, kw * 1.5 if time.replace(minute=0) in hours else kw) for time, kw in load])
    found = sum(any(kind != "idle_day" and -4 * HOUR <= time - night <= 10 * HOUR for time, kind in raised) for night in nights)

    onset = start + 6 * (1 + index % 4) * WEEK
    base = median(kw for time, kw in load if time.hour < 5)
    crept = new_alerts([(time, kw + 0.02 * base * max(0, (time - onset) / WEEK)) for time, kw in load if time < onset + 26 * WEEK])
    counts = Counter(buildings=1, nights=len(nights), found=found, drifts=int(any(kind == "drift" for _, kind in crept)))
    counts["months"] = (load[-1][0] - start) / DAY / 30.44
    return counts, Counter(kind for _, kind in unchanged)


def main():
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    loads = [load for load in map(read, sys.argv[2:]) if len(load) >= 0.95 * 8760]
    if not loads:
        sys.exit("no file has 95 % of a year's hours")
    results = [score(sys.argv[1], load, index) for index, load in enumerate(loads)]
    total, kinds = (sum(counters, Counter()) for counters in zip(*results, strict=True))
    print(f"nights with an alert by 10:00: {total['found']} of {total['nights']} ({total['found'] / total['nights']:.1%})")
    print(f"creeping base loads with a new drift alert: {total['drifts']} of {total['buildings']}")
    print(f"alerts per building and month, unchanged: {kinds.total() / total['months']:.2f}")
    print(", ".join(f"{kind} {count / total['months']:.2f}" for kind, count in kinds.most_common()))


if __name__ == "__main__":
    main()
