"""Sends every sample through each way in, without flags and in a zone other than UTC: ways_in.py PROGRAM PORT

Only the cluster has the zone, which it takes from its host. The page sends what `POST /imports` gets here.
"""

import json
import os
import pty
import re
import subprocess
import sys
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from datetime import UTC, datetime, timedelta
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TESTS / "Process/Released"))

from programs import WAIT_SECONDS, Gateway, Programs, eventually

FILES = TESTS / "Agents/MeterFiles"
ZONE = "Australia/Adelaide"
TOKEN = "the-token-of-this-test"
REFUSED = 78
PAGE_MAX = 1000


def upload(gateway, path, floor):
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/octet-stream"}
    request = urllib.request.Request(f"http://127.0.0.1:{gateway.port}/imports?floor={floor}", path.read_bytes(), headers)
    try:
        with gateway.opener.open(request, timeout=WAIT_SECONDS) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        assert error.code == 422, (path.name, error.code)
        return None


def readings(gateway, floor):
    """Returns all of a floor's readings, newest first. The route's bounds are inclusive, and its times have milliseconds."""
    items, query = [], {"limit": PAGE_MAX}
    while True:
        page = gateway.get(f"/floors/{floor}/readings?{urllib.parse.urlencode(query)}")["items"]
        items += [{**item, "piano": None} for item in page]
        if len(page) < PAGE_MAX:
            return items
        query["to"] = (datetime.fromisoformat(page[-1]["timestamp"]) - timedelta(milliseconds=1)).isoformat()


def times(gateway, floor):
    """A simulated meter always has a register, so a replay leaves out the rows that lack the file's."""
    stored = readings(gateway, floor)
    counted = [item for item in stored if "sensore1_kwh" in item]
    return {datetime.fromisoformat(item["timestamp"]).timestamp() for item in counted or stored}


def without_floors(lines):
    return [re.sub(r"floor \d+", "floor", line) for line in lines]


def check_sample(programs, gateway, path, floor):
    """Returns whether the file is read without flags."""
    uploaded = upload(gateway, path, floor)
    imported = programs.attempt("energy", "import", str(path), "--floor", str(floor + 1), "-o", "json")
    filled = programs.attempt("energy", "backfill", "--file", str(path), "--floors", str(floor + 2))
    if uploaded is None:
        assert imported.returncode == REFUSED and filled.returncode != 0, (path.name, imported.stderr, filled.stderr)
        return False
    warnings = without_floors(uploaded["warnings"])
    assert without_floors(json.loads(imported.stdout)["summary"]["warnings"]) == warnings, (path.name, imported.stderr, warnings)
    if any("The messages have no time" in line for line in warnings):
        # Each way stamps these with the moment at which it reads them.
        assert len(readings(gateway, floor + 1)) == len(readings(gateway, floor)) > 0, path.name
        return True
    assert readings(gateway, floor + 1) == readings(gateway, floor), path.name
    if "needs energy or power" in filled.stderr:
        return True
    expected = times(gateway, floor)
    assert filled.returncode == 0, (path.name, filled.stderr)
    # A backfill moves the file to the present, so its zone shows only in the lack of a warning.
    assert without_floors(line for line in filled.stderr.splitlines() if "lines of the file" not in line) == warnings, (path.name, filled.stderr)
    eventually(f"{path.name} is filled in", lambda: len(times(gateway, floor + 2)) == int(filled.stdout.split()[0]) > 0)
    replay = ["--replay", str(path), "--floors", str(floor + 3), "--stamps", "original", "--replay-speed", "1000000"]
    programs.start("replay", "agent", "sensor-sim", *replay)
    eventually(f"{path.name} is replayed", lambda: times(gateway, floor + 3) == expected)
    programs.kill("replay")
    return True


def check_long_file(programs, gateway):
    """A backfill leaves out up to a week, depending on the weekday. Three weeks of quarter hours fill more than a page on every day."""
    path, floor, rows = programs.folder / "three weeks.csv", 20, 21 * 96
    start = datetime(2025, 6, 2, tzinfo=UTC)
    lines = (f"{(start + timedelta(minutes=15 * row)).isoformat()},{1000 + row / 4}\n" for row in range(rows))
    path.write_text("Time,Meter reading (kWh)\n" + "".join(lines))
    assert check_sample(programs, gateway, path, floor)
    uploaded, imported, filled, replayed = (len(readings(gateway, floor + way)) for way in range(4))
    assert uploaded == imported == replayed == rows >= filled > rows - 7 * 96, (uploaded, imported, filled, replayed)


def answer_at_terminal(programs, path, floor, answers):
    """Returns the exit code and what the terminal showed."""
    child, terminal = pty.fork()
    if child == 0:
        os.chdir(programs.folder)
        os.execve(programs.binary, [programs.binary, "energy", "import", str(path), "--floor", str(floor)], programs.environment)
    os.write(terminal, "".join(f"{answer}\n" for answer in answers).encode())
    shown = subprocess.run(["cat"], stdin=terminal, capture_output=True, timeout=WAIT_SECONDS, check=False).stdout.decode()
    os.close(terminal)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), shown


def check_terminal(programs, gateway):
    charger = FILES / "doubtful/charger.csv"
    code, shown = answer_at_terminal(programs, charger, 10, [""])
    assert code == REFUSED and "--unit kW (about 222.5" in shown and not gateway.get("/imports?floor=10")["items"], shown
    code, shown = answer_at_terminal(programs, charger, 10, ["99", "kW"])
    assert code == 0 and "your answers are: --unit kW" in shown, shown
    assert round(gateway.get("/imports?floor=10")["items"][0]["floors"][0]["kwh"], 1) == 222.5
    code, shown = answer_at_terminal(programs, FILES / "doubtful/office.csv", 11, [])
    assert code == 0 and f"in {ZONE}" in shown, shown


def check_answers_as_flags(programs, gateway):
    """The second answer replaces the first, and the printed flags must give the same total."""
    path = programs.folder / "two columns.csv"
    path.write_text("Time,Import,Consumption\n" + "".join(f"2026-11-16 {row // 4:02}:{row % 4 * 15:02},{1 + row % 3},{5 - row % 2}\n" for row in range(96)))
    code, shown = answer_at_terminal(programs, path, 12, ["2", "4"])
    flags = re.search(r"your answers are: (.*)", shown)[1].split()
    assert code == 0 and flags == ["--mean-power", "Consumption:kW"], shown
    programs.output("energy", "import", str(path), "--floor", "13", *flags)
    assert readings(gateway, 13) == readings(gateway, 12)
    both = programs.attempt("energy", "import", str(path), "--floor", "14", "--dry-run", "--usage", "Consumption", *flags)
    assert both.returncode != 0 and "name the same column" in both.stderr, both.stderr


def check_flag_and_unknown_zone(programs):
    office = ["energy", "import", str(FILES / "doubtful/office.csv"), "--floor", "1", "--dry-run"]
    assert "in Europe/Rome" in programs.attempt(*office, "--time-zone", "Europe/Rome").stderr
    assert "in Asia/Tokyo" in programs.attempt(*office, STORMO_ENERGY_TIME_ZONE="Asia/Tokyo").stderr
    alone = programs.attempt(*office, "--data", "nowhere")
    assert alone.returncode == REFUSED and "give --time-zone" in alone.stderr, alone.stderr


def main():
    program, port = sys.argv[1:]
    with tempfile.TemporaryDirectory() as name, Programs(program, Path(name)) as programs:
        programs.start("up", "up", "--apps", "energy", "--http", port, ADMIN_TOKEN=TOKEN, TZ=ZONE)
        gateway = Gateway(port, TOKEN)
        assert gateway.get("/kv/energy:time-zone")["value"] == {"name": ZONE}
        assert gateway.get("/session")["demo"]
        samples = [path for folder in ("samples", "doubtful") for path in sorted((FILES / folder).iterdir()) if path.name != "expected.json"]
        read = [check_sample(programs, gateway, path, 100 + 4 * index) for index, path in enumerate(samples)]
        assert 2 * sum(read) > len(samples), "refusing every file would satisfy the rest"
        check_long_file(programs, gateway)
        check_terminal(programs, gateway)
        check_answers_as_flags(programs, gateway)
        check_flag_and_unknown_zone(programs)
        programs.stop("up")
    print(f"{sum(read)} of {len(samples)} files are read alike, and the others are refused alike")


if __name__ == "__main__":
    main()
