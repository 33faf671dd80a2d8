#!/usr/bin/env python3
"""Writes real meter series in the format of NAB, in local time and without labels, to count the alerts that they raise.

    Tests/Benchmarks/meter-corpus.py CORPUS DATA
    stormo energy score --nab CORPUS --detections

DATA has the folders vic-electricity, steel-plant and combed-floors."""
import argparse
import collections
import csv
import gzip
import json
import pathlib
import statistics
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo


def rows(path):
    with gzip.open(path, "rt", encoding="utf-8-sig") as file:
        return list(csv.DictReader(file))


def victoria(path):
    zone = ZoneInfo("Australia/Melbourne")
    return [(datetime.fromisoformat(row["Time"]).astimezone(zone), float(row["Demand"])) for row in rows(path)]


def steel(path):
    """The file dates the last interval of each day a day early, so the times come from the order of its rows."""
    first = datetime(2018, 1, 1, 0, 15, tzinfo=UTC)
    return [(first + index * timedelta(minutes=15), 4 * float(row["Usage_kWh"])) for index, row in enumerate(rows(path))]


def combed(path):
    """Five-minute means, in kW."""
    steps = collections.defaultdict(list)
    for row in rows(path):
        steps[int(row["t_ms"]) // 300_000].append(float(row["power_w"]) / 1000)
    zone = ZoneInfo("Asia/Kolkata")
    return [(datetime.fromtimestamp(step * 300, zone), statistics.fmean(steps[step])) for step in sorted(steps)]


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("corpus", type=pathlib.Path)
parser.add_argument("data", type=pathlib.Path)
options = parser.parse_args()
for folder in ("meters", "labels"):
    (options.corpus / folder).mkdir(parents=True, exist_ok=True)
labels = {}
for folder, read in {"vic-electricity": victoria, "steel-plant": steel, "combed-floors": combed}.items():
    for path in sorted((options.data / folder).glob("*.csv.gz")):
        name = f"meters/{path.stem}"
        (options.corpus / name).write_text("timestamp,value\n" + "".join(f"{at:%F %T},{value}\n" for at, value in read(path)))
        labels[name] = []
(options.corpus / "labels/combined_windows.json").write_text(json.dumps(labels, indent=1))
