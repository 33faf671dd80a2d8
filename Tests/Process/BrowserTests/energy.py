#!/usr/bin/env python3
"""Uses the energy page of a large building as its manager does.

    energy.py http://127.0.0.1:8080 ADMIN-PASSWORD

Adds 1,200 floors and changes thresholds. Exits 1 with the first thing that does not hold.
"""

import json
import sys
import urllib.request
from datetime import datetime, timedelta, timezone

from browser import Browser
from dashboards import SIGN_IN, is_fault

URL, PASSWORD = sys.argv[1:]
SILENT, EDITED, OVERLOADED, STOPPED = 13, 14, 1_190, 2_000


def call(path, body=None):
    data = json.dumps(body).encode() if body else None
    with urllib.request.urlopen(urllib.request.Request(URL + path, data, {"Content-Type": "application/json"})) as answer:
        return json.load(answer)


def reading(floor, kw=2, minutes_ago=0):
    moment = datetime.now(timezone.utc) - timedelta(minutes=minutes_ago)
    return {
        "piano": floor, "sensore1_kwh": 100, "sensore2_kw": kw, "sensore3_corrente": 9, "sensore3_tensione": 230,
        "timestamp": moment.isoformat(timespec="milliseconds")}


def state_of(floor):
    on(f'[data-floor="{floor}"]', "scrollIntoView()")
    return on(f'[data-floor="{floor}"] .chip', "textContent")


def find(text, first):
    enter("#floor", text)
    on("#find-floor", "requestSubmit()")
    expect(f"the first card when {text!r} is looked for", lambda: on("#floors > article", "dataset.floor"), str(first))


def check_cards():
    expect("a meter that has stopped", lambda: state_of(SILENT), "silent")
    expect("a meter that reports", lambda: call("/readings", reading(EDITED)) and state_of(EDITED), "normal")


def check_thresholds():
    browser.evaluate(SIGN_IN % ('"admin"', json.dumps(PASSWORD)))
    expect("whether the form is hidden after signing in", lambda: on("#thresholds-form", "hidden"), False)
    enter("#thresholds-scope", EDITED)
    enter("#thresholds-form [name=kw]", "1,000")
    on("#thresholds-form", "requestSubmit()")
    expect("whether 1,000 is refused", lambda: bool(on("#problem-kw", "textContent")), True)
    enter("#thresholds-form [name=kw]", "12,5")
    find(OVERLOADED, first=OVERLOADED)
    on("#thresholds-form", "requestSubmit()")
    default = call("/admin/thresholds")["default"]
    aliases = {"kw_max": 12.5, "corrente_max": default["amp"], "tensione_max": default["volt_max"], "delta_kwh_max": default["dkwh"]}
    edited = {"kw": 12.5, **aliases, "as_read": list(aliases.values())}
    expect("the floors' own limits", lambda: call("/admin/thresholds")["per_floor"], {str(EDITED): edited})
    find("", first=1)


def check_order():
    call("/readings", reading(OVERLOADED, kw=900))
    enter("#floor-order", "state")
    expect("the first of the problems", lambda: on("#floors > article", "dataset.floor"), str(OVERLOADED))
    expect("its state", lambda: state_of(OVERLOADED), "power over")
    expect("a meter that stopped hours ago", lambda: state_of(STOPPED), "silent")
    for excluded, count in [("no_data", 1), ("kw_over", 0)]:
        path = f"/notifications?piano={OVERLOADED}&type=kw_over&exclude_type={excluded}"
        expect(path, lambda: call(path)["count"], count)


def check_reload():
    on("#reading-count [value='10']", "click()")
    browser.open(browser.evaluate("location.href"))
    expect("the first card after a reload", lambda: on("#floors > article", "dataset.floor"), str(OVERLOADED))
    expect("the number of readings", lambda: on("#reading-count :checked", "value"), "10")
    browser.open(URL + "/dashboard/energy?order=none&readings=7&find=15")
    expect("the card that an address asks for", lambda: on("#floors > article", "dataset.floor"), "15")
    expect("the order in place of an unknown one", lambda: on("#floor-order", "value"), "number")


def listed():
    return browser.evaluate("document.querySelectorAll('#alerts > li').length")


def check_many_alerts():
    overloaded = range(1_000, 1_100)
    call("/readings", [reading(floor, kw=11) for floor in overloaded])
    find("", first=1)
    expect("whether floors without a card are counted", lambda: int(on("#floors-breached", "textContent").strip("+–") or 0) > len(overloaded), True)
    expect("the alerts at first", listed, 60)
    on("#more-alerts", "click()")
    expect("whether there are more", lambda: listed() > len(overloaded), True)
    on(f'#alerts [data-find="{OVERLOADED}"]', "click()")
    expect("the card that an alert leads to", lambda: on("#floors > article", "dataset.floor"), str(OVERLOADED))
    floors = "[...new Set([...document.querySelectorAll('#alerts [data-find]')].map(({ dataset }) => dataset.find))]"
    expect("the floors of the alerts beside it", lambda: browser.evaluate(floors), [str(OVERLOADED)])


def check_chart():
    on("#floors > article h3 button", "click()")
    expect("whether the chart has the overload", lambda: "900" in (on("#floor-details canvas", "ariaLabel") or ""), True)
    on("#floor-details", "close()")


def check_ended_session():
    browser.evaluate("""import("/web/api.js").then(({ session, get }) => {
        session.token = "ended";
        get("/notifications").catch(() => {});
    })""")
    expect("the header's button", lambda: on("#sign-in", "textContent"), "Sign in")


call("/readings", [reading(SILENT, minutes_ago=minutes) for minutes in [12, 11, 10]])
call("/readings", [reading(floor) for floor in range(EDITED, EDITED + 1_200)])
call("/readings", reading(STOPPED, minutes_ago=300))
with Browser(1400, 900) as browser:
    expect, on, enter = browser.expect, browser.on, browser.enter
    browser.open(URL + "/dashboard/energy?view=live")
    check_cards()
    check_thresholds()
    check_order()
    check_reload()
    check_many_alerts()
    check_chart()
    faults = list(filter(is_fault, browser.messages))
    check_ended_session()
    sys.exit("\n".join(faults) or None)
