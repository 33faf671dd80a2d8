#!/usr/bin/env python3
"""Opens a building with a solar roof on the first day of a month, on a laptop and on a phone.

    first_screens.py http://127.0.0.1:8080 ADMIN-PASSWORD

The cluster must have no meters, its time zone must be UTC, and its clock must show a time from 02:30 to 02:45 on 1 March 2027.
Exits 1 with the first thing that does not hold.
"""

import json
import sys
import urllib.request
from datetime import UTC, datetime, timedelta

from browser import Browser
from dashboards import is_fault

URL, PASSWORD = sys.argv[1:]
PAGE = URL + "/dashboard/energy"
START, NOW = datetime(2027, 1, 1, tzinfo=UTC), datetime(2027, 3, 1, 2, 30, tzinfo=UTC)
MAIN, OFFICE, EAST, WEST, NEW, COARSE = 100, 1, 101, 102, 2, 3
SUNNY_HOURS = range(10, 14)
CHART = "Chart.getChart(document.querySelector('%s canvas'))"
LACKING = "Too little data from %s. A meter needs two weeks of at least hourly readings first."

# Runs before the page's scripts, and changes one field of `GET /session`.
SET_DEMO = """{
    const original = fetch;
    window.fetch = async (...request) => {
        const response = await original(...request);
        return String(request[0]).endsWith("/session") ? Response.json({ ...await response.json(), demo: %s }) : response;
    };
}"""

# Runs before the page's scripts, and keeps the greatest height that the styled header has while the page connects.
MEASURE_HEADER = """
    window.connectingHeight = 0;
    new MutationObserver(() => {
        const header = document.querySelector("[data-connection=connecting] .top");
        if (header && getComputedStyle(header).display === "flex") connectingHeight = Math.max(connectingHeight, header.offsetHeight);
    }).observe(document, { subtree: true, childList: true, characterData: true });
"""


def call(method, path, body=None, token=None):
    headers = {"Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})}
    request = urllib.request.Request(URL + path, json.dumps(body).encode() if body else None, headers, method=method)
    with urllib.request.urlopen(request) as response:
        return json.load(response)


def send_meter(floor, drawn_kw, sunny_kw=0, start=START, step=timedelta(hours=1)):
    """Sends readings until now of a meter that draws `drawn_kw[month]`, and exports `sunny_kw` in the sunny hours."""
    readings, kwh, exported, time = [], 500, 500, start
    while True:
        export = {"exported_kwh": exported} if sunny_kw else {}
        readings.append({"floor": floor, "kwh": kwh, "kw": drawn_kw[time.month], "timestamp": time.isoformat(), **export})
        if time == NOW:
            break
        end = min(time + step, NOW)
        kwh += drawn_kw[time.month] * ((end - time) / timedelta(hours=1))
        exported += sunny_kw * (time.hour in SUNNY_HOURS)
        time = end
    for first in range(0, len(readings), 500):
        call("POST", "/readings", readings[first:first + 500])

    def end_of_data():
        return [node["data"]["to"] for node in call("GET", "/building")["nodes"] if node.get("floor") == floor and node["data"]]

    Browser.expect(f"the end of the data of floor {floor}", end_of_data, ["2027-03-01T02:30:00Z"])


def set_up():
    send_meter(MAIN, {1: 10, 2: 8, 3: 6}, sunny_kw=1)
    send_meter(OFFICE, {1: 4, 2: 4, 3: 4})
    send_meter(EAST, {1: 0, 2: 0, 3: 0}, sunny_kw=3)
    send_meter(WEST, {1: 0, 2: 0, 3: 0}, sunny_kw=2)
    token = call("POST", "/login", {"username": "admin", "password": PASSWORD})["token"]
    # The building's report has no periods of a generator that is two levels down.
    call("PUT", "/admin/meters", {"main": MAIN, "nodes": [{"group": "Roof"}, {"floor": WEST, "parent": "Roof"}]}, token)


def open_page(query=""):
    page.open(PAGE + query)
    page.expect("the query", lambda: page.evaluate("location.search"), query)


def bars(selector):
    return page.evaluate(f"""window.Chart && document.querySelector('{selector} canvas') &&
        Object.fromEntries({CHART % selector}.data.datasets.map(({{ label, data }}) => [label, data]))""")


def check_first_screen():
    page.before_each_page(MEASURE_HEADER)
    open_page()
    wanted = {"Imported": [192] * 27 + [15], "Self-consumed solar": [16] * 27 + [0], "Exported": [-4] * 27 + [0]}
    page.expect("the bars", lambda: bars("#range-chart"), wanted)
    page.expect("the pressed range", lambda: page.texts("#range-units [aria-pressed=true]"), ["4 weeks"])
    chart = "document.querySelector('#range-chart').getBoundingClientRect()"
    page.expect("the chart's pixels below the view that a browser's bars leave", lambda: max(0, page.evaluate(chart + ".bottom") - 640), 0)
    above = f"[...document.querySelectorAll('#building-content .value')].filter((node) => node.getBoundingClientRect().bottom <= {chart}.top)"
    page.expect("the figures above the chart", lambda: page.evaluate(above + ".length"), 0)
    page.expect("the controls that are cut off", page.cut_off_controls, [])
    page.expect("the connection", lambda: page.on("body", "dataset.connection"), "live")
    page.expect("how far the header shrank on going live", lambda: page.evaluate("connectingHeight") - page.on(".top", "offsetHeight"), 0)


def row(table, name):
    """The energy, the previous energy and the change in a row of the meters."""
    return page.evaluate(f"""[...document.querySelectorAll('{table} tbody tr')].filter((row) => row.cells[0].textContent === '{name}')
        .flatMap(({{ cells }}) => [cells[2].firstChild.textContent, cells[4].innerText, cells[5].textContent])""")


def check_previous():
    """A change compares both periods up to 01:30, an hour before now."""
    for query, table, main, rest in [
        ("", "#range-meters", ["5,199", "6,492", "-20%"], "4,326"),
        ("?from=2027-03-01&to=2027-04-01", "#range-meters", ["15.00", "12.00\nagainst 9.00", "-25%"], "6.00"),
        ("?view=report&month=2027-03", "#report-sheet", ["15.00", "12.00\nagainst 9.00", "-25%"], "6.00"),
        ("?view=report&month=2027-02", "#report-sheet", ["5,376", "7,440", "-28%"], "4,960"),
    ]:
        open_page(query)
        page.expect(f"the main meter at {query!r}", lambda table=table: row(table, "Floor 100"), main)
        page.expect("the previous rest", lambda table=table: row(table, "Unmetered rest")[1], rest)
        page.expect("the key figure's previous", lambda main=main: main[1].split()[0] + " kWh" in page.texts(".figure .muted")[0], True)
    page.expect("the report's solar energy", lambda: bars("#report-sheet")["Self-consumed solar"], [16] * 28)


def check_waste_notes(wanted):
    for query, box in [("", "#range-waste"), ("?view=report", "#report-waste"), ("?view=report&month=2027-03", "#report-waste")]:
        open_page(query)
        page.expect(f"the waste at {query!r}", lambda box=box: page.texts(box + " p"), ["No waste was found.", wanted])


def check_lacking_data():
    check_waste_notes("")
    send_meter(NEW, {2: 1, 3: 1}, start=datetime(2027, 2, 25, tzinfo=UTC))
    send_meter(COARSE, {1: 1, 2: 1, 3: 1}, step=timedelta(days=1))
    check_waste_notes(LACKING % "Floor 2, Floor 3")


def check_sign_in():
    for is_demo in [True, False]:
        page.before_each_page(SET_DEMO % json.dumps(is_demo))
        open_page(f"?view=building&demo={is_demo}")
        page.expect("the page", lambda: page.on("body", "dataset.building"), "shown")
        page.on("#sign-in", "click()")
        page.expect("whether the sign-in says where the password is", lambda: "in the terminal" in page.on("#sign-in-dialog", "innerText"), is_demo)


set_up()
with Browser(390, 800, flags=["--lang=en-US"]) as page:
    check_first_screen()
    check_sign_in()
    faults = list(filter(is_fault, page.messages))
with Browser(1366, 768, flags=["--lang=en-US"]) as page:
    check_first_screen()
    check_previous()
    check_lacking_data()
    faults += filter(is_fault, page.messages)
sys.exit("\n".join(faults) or None)
