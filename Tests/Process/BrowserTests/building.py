#!/usr/bin/env python3
"""Describes a building on the energy page, and reads its figures, as its manager does.

    building.py http://127.0.0.1:8080 ADMIN-PASSWORD

The cluster must have no meters, and its time zone must be Europe/Rome. Exits 1 with the first thing that does not hold.
"""

import json
import sys
import urllib.error
import urllib.request
from datetime import UTC, datetime, timedelta

from browser import Browser
from dashboards import SIGN_IN, is_fault

URL, PASSWORD = sys.argv[1:]
PAGE = URL + "/dashboard/energy"
# Midnight in Rome before 30 March 2024. The next day has 23 hours.
START = datetime(2024, 3, 29, 23, tzinfo=UTC)
QUARTERS = 47 * 4
MAIN, OFFICE, SERVERS = 100, 1, 11
POWER_KW = {MAIN: 10, OFFICE: 6, SERVERS: 2}


def request(path, body=None):
    data = json.dumps(body).encode() if body else None
    try:
        with urllib.request.urlopen(urllib.request.Request(URL + path, data, {"Content-Type": "application/json"})) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()


def save(panel, message):
    on(f"[data-panel={panel}] form", "requestSubmit()")
    expect(f"the message of the {panel}", lambda: on(f"[data-panel={panel}] [role=status]", "textContent"), message)


def check_old_data():
    browser.open(PAGE)
    expect("a building without meters", lambda: on("body", "dataset.building"), "empty")
    request("/readings", [
        {"floor": floor, "kwh": 500 + kw * quarter / 4, "kw": kw, "timestamp": (START + timedelta(minutes=15 * quarter)).isoformat()}
        for floor, kw in POWER_KW.items() for quarter in range(QUARTERS + 1)])
    expect("the sum of all floors", lambda: json.loads(request("/building/report?from=2024-03-01")[1])["nodes"][0]["kwh"], 18 * 47)
    expect("the listed meters", lambda: len(json.loads(request("/building")[1])["nodes"]), 4)
    browser.open(PAGE)
    expect("the last day, its month and the month before", lambda: texts("#glance .value"), ["414.0 kWh", "846.0 kWh", "unknown"])
    expect("the range", lambda: [on(f"#range-{end}", "value") for end in ["first", "last"]], ["2024-03-30", "2024-03-31"])


def check_tree():
    on("[data-tab=setup]", "click()")
    browser.evaluate(SIGN_IN % ('"admin"', json.dumps(PASSWORD)))
    expect("whether the form is disabled", lambda: on("[data-panel=tree] fieldset", "disabled"), False)
    expect("the meters of the form", lambda: len(texts(".tree tbody tr")), 3)
    enter("[data-panel=tree] [name=main]", f"Floor {MAIN}")
    enter(f"[data-meter='{SERVERS}'] select", f"Floor {OFFICE}")
    enter(f"[data-meter='{OFFICE}'] select", f"Floor {SERVERS}")
    save("tree", "Floor 1: the tree has a cycle: floor 1 is under floor 11 is under floor 1.")
    enter(f"[data-meter='{OFFICE}'] select", "The main meter")
    enter(f"[data-meter='{SERVERS}'] input", "=<b>Servers</b>")
    save("tree", "Saved.")


def check_tariff():
    enter("[data-panel=tariff] [name=currency]", "eur")
    enter("[data-panel=tariff] [name=price]", "0,1")
    enter("[data-panel=tariff] [name=demand_price]", "31")
    for name in ["Day", "Evening"]:
        on("[data-panel=tariff] .buttons button", "click()")
        enter(".band:last-child [name=name]", name)
        enter(".band:last-child [name=price]", "0.5")
    save("tariff", 'Band 2: "Evening" overlaps "Day": both apply on mon at 08:00.')
    on(".band:last-child > button", "click()")
    save("tariff", "Saved.")


def check_figures():
    on("[data-tab=building]", "click()")
    names = ["Floor 100", "Floor 1", "=<b>Servers</b>", "Unmetered rest", "Unmetered rest"]
    expect("the meters", lambda: texts("#range-meters tbody th"), names)
    expect("their energy", lambda: texts("#range-meters tbody td:nth-child(3)"), ["470.0", "282.0", "94.00", "188.0", "188.0"])
    # 24 hours by day, 23 at other times, and two days' share of the demand charge on 10 kW.
    expect("the bill", lambda: texts("#range-cost td"), ["€120.00", "€23.00", "€20.00", "€163.00"])
    lines = request("/building/consumption.csv?from=2024-03-31&to=2024-04-01&floor=11")[1].splitlines()[1:]
    expect("the CSV file", lambda: lines, ["meter,11,\"'=<b>Servers</b>\",,0,2024-03-31T00:00:00+01:00,2024-04-01T00:00:00+02:00,46.0,,true,measured"])
    for query, status in [("from=2024-02-30", 422), ("from=2024-01-01&to=2025-01-01&by=15m", 422), ("floor=5", 404)]:
        expect(query, lambda query=query: request("/building/report?" + query)[0], status)


def check_zoom_and_report():
    enter("#range-by", "Days")
    expect("the bars", lambda: on("#range-chart canvas", "ariaLabel").endswith("in 2 bars."), True)
    on("#range-chart", "scrollIntoView()")
    box = on("#range-chart canvas", "getBoundingClientRect().toJSON()")
    browser.click(box["right"] - 40, box["top"] + box["height"] / 2)
    expect("the day with 23 hours", lambda: on("#range-chart canvas", "ariaLabel").endswith("230.0 kWh in 92 bars."), True)
    on("#building-actions a", "click()")
    expect("the month of the report", lambda: on("body", "dataset.report"), "2024-03")
    expect("its note", lambda: "incomplete" in on("#report-sheet .notes", "textContent"), True)
    expect("the width beyond the window", lambda: on("html", "scrollWidth") - on("html", "clientWidth"), 0)


def office():
    return json.loads(request(f"/building/report?from=2024-03-01&floor={OFFICE}")[1])["nodes"][0]


def check_corrections():
    browser.open(PAGE + "?view=setup")
    expect("whether the form is locked", lambda: on("[data-panel=corrections] fieldset", "disabled"), False)
    for name, text in [("floor", OFFICE), ("kind", "factor"), ("factor", "2"), ("valid_from", "2999-01-01T00:00")]:
        enter(f"[data-panel=corrections] [name={name}]", text)
    save("corrections", "From (empty: always): is in the future, or the clocks skipped it; only the past can be corrected.")
    enter("[data-panel=corrections] [name=valid_from]", "2024-03-31T00:00")
    save("corrections", "Corrected.")
    expect("the corrected energy", lambda: office()["kwh"], 6 * 24 + 12 * 23)
    on("[data-panel=corrections] .history button", "click()")
    expect("the energy after the undo", lambda: office()["kwh"], 6 * 47)


def check_new_prices():
    expect("the periods", lambda: texts(".period summary"), ["All dates"])
    on("[data-panel=tariff] .content .link", "click()")
    enter(".period [name=valid_from]", "2024-03-31")
    enter(".period [name=price]", "1")
    save("tariff", "Saved.")
    expect("the prices of both days", lambda: [line["price"] for line in office()["cost"]["lines"]], [0.5, 0.1, 0.5, 1])


def check_review():
    request("/readings", [
        {"floor": 50, "kwh": 500.5 + 1.5 * quarter + 70 * (quarter > 40), "kw": 6, "timestamp": (START + timedelta(minutes=15 * quarter)).isoformat()}
        for quarter in range(97)])

    def day():
        return [(node["kwh"], node["quality"]) for node in json.loads(request("/building/report?from=2024-03-30&to=2024-03-31&floor=50")[1]).get("nodes", [])]

    expect("a day with a jump", day, [(144, "disputed")])
    browser.open(PAGE + "?meter=50")
    expect("the decisions", lambda: texts("#range-review button"), ["Accept", "Reject"])
    on("#range-review button:last-child", "click()")
    expect("the day with the register's own step", day, [(214, "measured")])
    expect("whether the review is hidden", lambda: on("#range-review", "hidden"), True)


def check_waste():
    """A meter draws 2 kW for 17 days, and 3 kW in the last night from 00:00 to 06:00, when a kWh costs 1."""
    start, night = datetime(2024, 4, 30, 22, tzinfo=UTC), 16 * 24
    request("/readings", [
        {"floor": 2, "kwh": 500 + 2 * hour + min(6, max(0, hour - night)), "kw": 3 if 0 <= hour - night < 6 else 2,
         "timestamp": (start + timedelta(hours=hour)).isoformat()} for hour in range(night + 12)])

    def items(path):
        return json.loads(request(path)[1])["items"]

    expect("the cost by 05:00", lambda: [alert["waste"]["cost"] for alert in items("/notifications?type=waste")], [5])
    expect("the wasted energy", lambda: [waste["kwh"] for waste in items("/building/waste?from=2024-05-01")], [6])
    for query, table in [("", "#range-waste"), ("&view=report", "#report-waste")]:
        browser.open(PAGE + "?meter=2" + query)
        expect(table, lambda table=table: texts(table + " td"), ["6.00 kWh", "€6.00"])
        expect("the width beyond the window", lambda: on("html", "scrollWidth") - on("html", "clientWidth"), 0)


with Browser(390, 900, flags=["--lang=en-US"]) as browser:
    expect, on, texts, enter = browser.expect, browser.on, browser.texts, browser.enter
    check_old_data()
    check_tree()
    check_tariff()
    check_figures()
    check_zoom_and_report()
    check_corrections()
    check_new_prices()
    check_review()
    check_waste()
    sys.exit("\n".join(filter(is_fault, browser.messages)) or None)
