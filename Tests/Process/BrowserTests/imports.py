#!/usr/bin/env python3
"""Imports, replaces and undoes files by command, over HTTP and on the page, in a cluster of `stormo up`.

    imports.py http://127.0.0.1:8080 .build/release/stormo DATA-DIRECTORY [SCREENSHOT-DIRECTORY]

Uses floor 1 and the floors from 901 on. Exits 1 with the first thing that does not hold.
"""

import json
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from datetime import UTC, datetime, timedelta
from pathlib import Path

from browser import Browser
from dashboards import is_fault, wait_for

URL, STORMO, DATA, *SCREENSHOTS = sys.argv[1:]
TIMEOUT_SECONDS = 60
START = datetime(2025, 11, 3, tzinfo=UTC)
FILE_TYPE = "application/octet-stream"


def call(method, path, body=None, content_type=FILE_TYPE, token=None):
    """Returns the status and the JSON of a response."""
    headers = {"Content-Type": content_type} | ({"Authorization": f"Bearer {token}"} if token else {})
    request = urllib.request.Request(URL + path, body and body.encode(), headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
            return response.status, json.loads(response.read() or "null")
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def stormo(*arguments):
    result = subprocess.run([STORMO, *arguments, "--data", DATA, "-o", "json"], stdout=subprocess.PIPE, check=True)
    return json.loads(result.stdout)


def expect(what, read, wanted):
    wait_for(None, TIMEOUT_SECONDS, lambda: read() == wanted)
    check(what, read(), wanted)


def check(what, found, wanted):
    if found != wanted:
        sys.exit(f"{what}: expected {wanted!r}, found {found!r}")


def table(kw, days=2, minutes=60, time_format="%Y-%m-%dT%H:%M:%SZ"):
    """A file of a meter that draws `kw` and exports half a kilowatt, from START on."""
    rows = ["Time,Import register (kWh),Export register (kWh),Power (kW)"]
    for minute in range(0, days * 1_440 + 1, minutes):
        time = (START + timedelta(minutes=minute)).strftime(time_format)
        rows.append(f"{time},{5_000 + kw * minute / 60:.4f},{700 + minute / 120:.4f},{kw}")
    return "\n".join(rows) + "\n"


def days(floor, member="kwh", count=2):
    span = f"from={START.timestamp():.0f}&to={(START + timedelta(days=count)).timestamp():.0f}"
    status, body = call("GET", f"/floors/{floor}/consumption?{span}")
    return [item[member] for item in body["items"]] if status == 200 else status


def imports(floor):
    return call("GET", f"/imports?floor={floor}")[1]["items"]


def listed(floor):
    return call("GET", f"/floors?floors={floor}")[1]["items"]


def powers(floor):
    return {item["sensore2_kw"] for item in call("GET", f"/floors/{floor}/readings")[1]["items"]}


def check_command(file):
    def run(text, *flags):
        file.write_text(text)
        return stormo("energy", "import", str(file), "--floor", "901", *flags)

    first = run(table(kw=2))
    check("the days of a file", (days(901), days(901, "exported_kwh")), ([48, 48], [12, 12]))
    check("whether the floor's newest reading is imported", listed(901)[0]["imported"]["newest"], True)
    expect("the status of the baseline", lambda: call("GET", "/floors/901/baseline")[0], 200)
    check("the same file again", run(table(kw=2)), first | {"repeated": True})
    run(table(kw=14), "--replace", first["import"])
    check("the days and the history of the correction", (days(901), powers(901)), ([336, 336], {14}))
    expect("whether the correction is learned", lambda: "'mean': 14" in str(call("GET", "/floors/901/baseline")), True)
    check("the alerts of the past", call("GET", "/notifications?piano=901")[1]["items"], [])
    check("the proposed limit", call("GET", "/floors/901/proposed-limits")[1]["limits"]["kw"], 21)
    [item] = stormo("energy", "imports", "--floor", "901")
    check("the list", (item["id"], item["name"], item["floors"][0]["kwh"]), (first["import"], file.name, 672))
    stormo("energy", "imports", "undo", first["import"])
    check("what an undo leaves", (days(901), powers(901), listed(901), imports(901)), (404, set(), [], []))


def check_killed_command(file):
    file.write_text(table(kw=3, days=4, minutes=1))
    arguments = ["energy", "import", str(file), "--floor", "902"]
    with subprocess.Popen([STORMO, *arguments, "--data", DATA], stdout=subprocess.DEVNULL) as command:
        while not imports(902) and command.poll() is None:
            pass
        command.kill()
    check("the days of a killed import", days(902, count=4), [72] * 4)
    stormo(*arguments)
    check("the import after a second run", [item["state"] for item in imports(902)], ["complete"])
    check("the deletion of its floor", (call("DELETE", "/floors/902")[0], imports(902), days(902)), (204, [], 404))


def check_routes():
    live = [{"floor": 903, "kw": 5, "timestamp": (START + timedelta(hours=hour)).isoformat()} for hour in range(25)]
    call("POST", "/readings", json.dumps(live), "application/json")
    expect("the days of a meter without a register", lambda: (days(903), powers(903)), ([120, None], {5}))
    status, preview = call("POST", "/imports/preview?floor=903", table(kw=2))
    check("a preview", (status, preview["floors"][0]["kwh"], imports(903)), (200, 96, []))
    check("a form's type", call("POST", "/imports?floor=903", table(kw=2), "text/plain")[0], 415)
    check("a file that is none", call("POST", "/imports?floor=903", "\0\1\2")[1]["code"], "file_refused")

    own, other = (stormo("token", "create", f"t{n}", "--allow", f"write:floor:{n}")["token"] for n in (903, 904))
    status, item = call("POST", "/imports?floor=903&name=a.csv", table(kw=2), token=own)
    check("an upload", (status, item["name"], days(903), powers(903)), (201, "a.csv", [48, 48], {2, 5}))
    path = f"/imports/{item['id']}"
    for method, target in [("POST", "/imports?floor=903"), ("PUT", f"{path}?floor=904"), ("DELETE", path)]:
        body = None if method == "DELETE" else table(kw=9)
        check(f"{method} with another floor's token", call(method, target, body, token=other)[0], 403)
    check("the list of another floor's token", call("GET", "/imports", token=other)[1].get("items", []), [])
    check("a correction", (call("PUT", path, table(kw=3), token=own)[0], days(903)), (200, [72, 72]))
    check("an undo", [call("DELETE", path, token=own)[0] for _ in range(2)], [204, 404])
    check("the live readings after it", (days(903), powers(903)), ([120, None], {5}))
    check("the newest of them", listed(903)[0]["latest"]["sensore2_kw"], 5)


def check_override():
    """Floor 1 is simulated until it has real readings."""
    expect("whether floor 1 is simulated", lambda: bool(powers(1)), True)
    expect("whether the detector knows it", lambda: "isSimulated" in str(call("GET", "/kv/energy:p1:detector")), True)
    stormo("energy", "backfill", "--floors", "1", "--days", "1")
    for _ in range(2):
        newest = listed(1)[0]["latest"]
        expect("whether the simulation outlasts a backfill", lambda known=newest: listed(1)[0]["latest"] != known, True)
    live = [{"floor": 1, "kwh": 5 * hour, "timestamp": (START + timedelta(hours=hour)).isoformat()} for hour in range(49)]
    call("POST", "/readings", json.dumps(live), "application/json")
    expect("the real days, with nothing made up after them", lambda: days(1, count=3), [120, 120, None])
    item = call("POST", "/imports?floor=1", table(kw=2))[1]
    check("a file beside live values", (days(1), "override" in item["warnings"][0]), ([120, 120], True))
    call("DELETE", f"/imports/{item['id']}")
    item = call("POST", "/imports?floor=1&override=true", table(kw=2))[1]
    check("an overriding file", (days(1), item["warnings"]), ([48, 48], []))
    call("DELETE", f"/imports/{item['id']}")
    check("the live values after its undo", days(1), [120, 120])


def check_page(width, floor):
    def text():
        return browser.evaluate("document.querySelector('.import')?.innerText ?? ''")

    def press(label):
        button = f"""[...document.querySelectorAll('.import button')].find(
            (button) => button.checkVisibility() && button.textContent.includes({json.dumps(label)}))"""
        expect(f"whether there is a button {label!r}", lambda: browser.evaluate(f"Boolean({button})"), True)
        check("the page's overflow", browser.evaluate("document.documentElement.scrollWidth > innerWidth"), False)
        for directory in SCREENSHOTS:
            browser.screenshot(f"{directory}/{width} {label}.png", whole_page=True)
        browser.evaluate(f"{button}.click()")

    def expect_listed(name):
        """The name also stands twice on a panel that is still importing, so the result is waited for too."""
        expect(f"the panel after importing {name}", lambda: (f"from {name}" in text() and text().count(name) == 2) or text(), True)

    def drop(name, content, is_bytes=False):
        part = f"new Uint8Array({list(content.encode('latin-1'))})" if is_bytes else json.dumps(content)
        browser.evaluate(f"""(() => {{
            const dataTransfer = new DataTransfer();
            dataTransfer.items.add(new File([{part}], {json.dumps(name)}));
            document.querySelector('.import-drop').dispatchEvent(new DragEvent('drop', {{dataTransfer, bubbles: true}}));
        }})()""")

    with Browser(width=width) as browser:
        browser.open(f"{URL}/dashboard/energy?view=import")
        expect("whether the panel is there", lambda: "No file has been imported" in text(), True)
        # 03/11 may be in November or in March.
        rows = table(kw=2, days=1, time_format="%d/%m/%Y %H:%M").splitlines(keepends=True)[:-1]
        drop("<b>november.csv", "".join(rows))
        press("November")
        expect("the field that is asked for", lambda: browser.evaluate("document.activeElement.name"), "floor")
        check("whether the page names a flag", "--" in text(), False)
        browser.evaluate(f"window.confirm = () => true; document.activeElement.value = {floor}")
        browser.evaluate("document.activeElement.dispatchEvent(new Event('change', {bubbles: true}))")
        expect("whether the page asks for the zone", lambda: "times are local" in text(), True)
        check("an unanswered import", browser.evaluate("document.querySelector('.import .primary').checkVisibility()"), False)
        press("UTC")
        press("Import")
        expect("the days of a dropped file", lambda: days(floor), [46, None])
        expect_listed("<b>november.csv")
        press("Replace")
        drop("corrected.csv", table(kw=3))
        press("Replace <b>november.csv")
        expect("the days of the correction", lambda: days(floor), [72, 72])
        expect_listed("corrected.csv")
        press("Undo")
        expect("the imports after an undo", lambda: imports(floor), [])
        hours = [f"2025-11-0{3 + hour // 24}T{hour % 24:02}:00:00+01:00,{1 + hour % 2}" for hour in range(96)]
        drop("twice.csv", "\n".join(["Start,Usage (kWh)", *hours, *(row + ".5" for row in hours[:24]), ""]))
        press("add: about 192")
        expect("the total of the answer", lambda: ": 192 kWh" in text() or text(), True)
        drop("polish.csv", "Start,Usage (kWh),Place\n" + "".join(f"{row},\xa3\xf3d\x9f\n" for row in hours), is_bytes=True)
        press("windows-1250: Łódź")
        expect("the total in that encoding", lambda: ": 144 kWh" in text() or text(), True)
        drop("one.csv", "Start,Usage (kWh)\n2025-11-03T00:00:00Z,1\n")
        expect("the refusal of one row", lambda: "fill in “Interval length”" in text() or text(), True)
        press("Cancel")
        check("the page's faults", [message for message in browser.messages if is_fault(message)], [])


def check_zone_page():
    panel = "document.querySelector('[data-panel=zone]')"
    with Browser(width=1_280) as browser:
        browser.open(f"{URL}/dashboard/energy?view=setup")
        expect("whether the lack of a zone is shown", lambda: "None is set" in browser.evaluate(f"{panel}?.innerText ?? ''"), True)
        for directory in SCREENSHOTS:
            browser.screenshot(f"{directory}/setup.png", whole_page=True)


with tempfile.TemporaryDirectory() as scratch:
    check_command(Path(scratch, "meter.csv"))
    check_killed_command(Path(scratch, "minutes.csv"))
check_routes()
check_override()
check_page(width=1_280, floor=905)
check_page(width=390, floor=906)
check_zone_page()
