#!/usr/bin/env python3
"""Measures the time and memory of importing minute data into a running cluster, of reading it back, and of undoing it.

    stormo up --apps energy --data DIR
    Tests/Benchmarks/energy-import.py .build/release/stormo DIR --days 365 3650
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
import urllib.request
from datetime import UTC, datetime, timedelta

END = datetime(2026, 1, 1, tzinfo=UTC)


def write_minutes(file, days):
    """Writes an office's register and power, and returns the energy in kWh."""
    file.write("Time,Register (kWh),Power (kW)\n")
    watt_minutes = 0
    for minute in range(-days * 1_440, 1):
        moment = END + timedelta(minutes=minute)
        watts = (6_000 if 8 <= moment.hour < 18 else 1_000) + minute * 37 % 400
        file.write(f"{moment:%Y-%m-%dT%H:%M:%SZ},{1_000 + watt_minutes / 60_000:.3f},{watts / 1_000}\n")
        watt_minutes += watts if minute < 0 else 0
    file.flush()
    return watt_minutes / 60_000


def measure(command):
    """Returns a command's JSON, its duration in seconds, and its peak memory in MiB."""
    began = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        sys.exit(f"{command} has failed")
    return json.loads(output), time.monotonic() - began, usage.ru_maxrss / 1_024


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("stormo")
    parser.add_argument("data", help="the directory of stormo up")
    parser.add_argument("--url", default="http://127.0.0.1:8080")
    parser.add_argument("--days", type=int, nargs="+", default=[365, 3_650])
    parser.add_argument("--undo", action="store_true", help="undo each import, and measure that too")
    arguments = parser.parse_args()
    common = ["--data", arguments.data, "-o", "json"]
    for floor, days in enumerate(arguments.days, start=900):
        with tempfile.NamedTemporaryFile("w", suffix=".csv") as file:
            expected = write_minutes(file, days)
            result, seconds, mib = measure([arguments.stormo, "energy", "import", file.name, "--floor", str(floor), *common])
        print(f"{days} days: {result['published']} readings imported in {seconds:.1f} s with {mib:.0f} MiB")
        began = time.monotonic()
        span = f"from={(END - timedelta(days=days)).timestamp():.0f}&to={END.timestamp():.0f}"
        with urllib.request.urlopen(f"{arguments.url}/floors/{floor}/consumption?by=year&{span}") as response:
            kwh = sum(item["kwh"] or 0 for item in json.load(response)["items"])
        print(f"{days} days: {kwh:.2f} of {expected:.2f} kWh read back in {time.monotonic() - began:.2f} s")
        if arguments.undo:
            _, seconds, mib = measure([arguments.stormo, "energy", "imports", "undo", result["import"], *common])
            print(f"{days} days: undone in {seconds:.1f} s with {mib:.0f} MiB")


main()
