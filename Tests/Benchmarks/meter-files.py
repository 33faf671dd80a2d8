#!/usr/bin/env python3
"""Prints how `stormo energy import --dry-run` reads the sample files, and the time and memory of reading minute data."""

import argparse
import bisect
import json
import os
import subprocess
import sys
import tempfile
import time
from collections import Counter
from datetime import UTC, datetime, timedelta
from pathlib import Path

SAMPLES = Path(__file__).parent.parent / "Agents/MeterFiles"
TOLERANCE_KWH = 0.003


def command(stormo, path, zone, flags=()):
    return [
        stormo,
        "energy",
        "import",
        str(path),
        "--floor",
        "1",
        "--time-zone",
        zone,
        "--dry-run",
        *flags,
    ]


def kwh_in_hour(readings, hour):
    """The rise of the register in an hour of UTC. A register that shows 0 after it has run is a fault."""
    points = [
        (
            datetime.fromisoformat(reading["timestamp"]).timestamp(),
            reading.get("sensore1_kwh", 0),
        )
        for index, reading in enumerate(readings)
        if index == 0 or reading.get("sensore1_kwh", 0) > 0
    ]

    def register(moment):
        index = bisect.bisect_left(points, (moment,))
        if index in (0, len(points)):
            return points[min(index, len(points) - 1)][1]
        (before, low), (after, high) = points[index - 1 : index + 1]
        return low + (high - low) * (moment - before) / (after - before)

    start = datetime.fromisoformat(hour + ":00Z").timestamp()
    return register(start + 3600) - register(start)


def verdict(stormo, folder, case):
    # Flags that no refusal asks for are a user's choice, and the expected result depends on them.
    chosen = {} if "refusal" in case else case.get("flags", {})
    flags = [f"--{name}" if value == "true" else f"--{name}={value}" for name, value in chosen.items()]
    result = subprocess.run(
        command(stormo, folder / case["file"], case["time_zone"], flags),
        capture_output=True,
        text=True,
        check=False,
    )
    if result.returncode not in (0, 2):
        return "refused", result.stderr.strip().split("nothing was published: ")[-1]
    readings = [json.loads(line) for line in result.stdout.splitlines()]
    rows = [
        line.split() for line in result.stderr.splitlines() if line.startswith("1  ")
    ]
    days = {row[1]: float(row[2]) for row in rows if row[1] != "total" and row[2] != "unknown"}
    pairs = [
        (day, days.get(day, 0), case["kwh_by_local_day"].get(day, 0))
        for day in {*days, *case["kwh_by_local_day"]}
    ]
    pairs += [
        (hour, kwh_in_hour(readings, hour), kwh)
        for hour, kwh in case.get("kwh_by_utc_hour", {}).items()
    ]
    if "latest_kw" in case:
        pairs.append(
            ("the latest power", readings[-1].get("sensore2_kw", 0), case["latest_kw"])
        )
    for what, found, expected in pairs:
        if abs(found - expected) > TOLERANCE_KWH:
            return "wrong", f"{what}: {found:.3f} for {expected}"
    return "right", f"{sum(days.values()):.3f} kWh"


def print_samples(stormo):
    """Returns whether no file was wrong."""
    counts = Counter()
    print("| file | result | |\n|---|---|---|")
    for folder in sorted(path.parent for path in SAMPLES.glob("*/expected.json")):
        for case in json.loads((folder / "expected.json").read_text()):
            result, detail = verdict(stormo, folder, case)
            counts[result] += 1
            print(f"| {folder.name}/{case['file']} | {result} | {detail} |")
    print(
        f"\n{counts['right']} right, {counts['refused']} refused, {counts['wrong']} wrong\n"
    )
    return counts["wrong"] == 0


def print_scaling(stormo, years):
    print("| years | rows | file | time | peak memory |\n|---|---|---|---|---|")
    for count in years:
        minutes = int(count * 365 * 1440)
        start = datetime(2015, 1, 1, tzinfo=UTC)
        with tempfile.NamedTemporaryFile("w", suffix=".csv") as file:
            file.write("Time,Consumption (kWh),Voltage (V)\n")
            for minute in range(minutes):
                file.write(
                    f"{start + timedelta(minutes=minute):%FT%TZ},{minute * 7 % 90 / 1000},{228 + minute % 5}\n"
                )
            file.flush()
            began = time.monotonic()
            process = subprocess.Popen(
                command(stormo, file.name, "Europe/Rome"),
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
            )
            _, status, usage = os.wait4(process.pid, 0)
            if status != 0:
                sys.exit(f"the import of {count} years failed")
            size, seconds = (
                Path(file.name).stat().st_size >> 20,
                time.monotonic() - began,
            )
            print(
                f"| {count:g} | {minutes:,} | {size} MiB | {seconds:.1f} s | {usage.ru_maxrss >> 10} MiB |"
            )


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stormo", help="the program")
    parser.add_argument(
        "--years",
        type=float,
        nargs="*",
        default=[1, 10],
        help="lengths of minute data; none skips them",
    )
    arguments = parser.parse_args()
    is_right = print_samples(arguments.stormo)
    if arguments.years:
        print_scaling(arguments.stormo, arguments.years)
    sys.exit(0 if is_right else 1)


if __name__ == "__main__":
    main()
