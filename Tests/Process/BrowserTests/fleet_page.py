#!/usr/bin/env python3
"""Uses the fleet's page as an operator does.

    fleet_page.py http://127.0.0.1:8080

The cluster must have the default city and no orders, and the gateway's --tiles must name a free port of 127.0.0.1, on which
this script serves tiles. Exits 1 with the first thing that does not hold.
"""

import http.server
import json
import sys
import threading
import urllib.parse
import urllib.request
from datetime import UTC, datetime, timedelta

from browser import Browser
from dashboards import is_fault

URL = sys.argv[1]
MARKUP = "<b>Fire</b> & smoke"
CENTRE, AIRPORT = {"lat": 41.9, "lon": 12.49}, {"lat": 41.8, "lon": 12.595}


class Tiles(http.server.BaseHTTPRequestHandler):
    """Serves one picture as every tile, but like a public server only to requests with a referrer."""

    is_down = True

    def do_GET(self):
        if Tiles.is_down or "Referer" not in self.headers:
            self.send_error(503)
            return
        self.send_response(200)
        self.send_header("Content-Type", "image/svg+xml")
        self.end_headers()
        self.wfile.write(b'<svg xmlns="http://www.w3.org/2000/svg" width="256" height="256"/>')

    def log_message(self, *_):
        pass


def call(method, path, body=None):
    data = json.dumps(body).encode() if body else None
    request = urllib.request.Request(URL + path, data, {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request) as response:
        return json.load(response)


def in_hours(hours):
    return (datetime.now(UTC) + timedelta(hours=hours)).isoformat(timespec="seconds")


def expect_text(selector, part):
    page.expect(f"{selector} with {part!r}", lambda: next((part for text in page.texts(selector) if part in text), page.texts(selector)), part)


def press(selector):
    page.on(selector, "click()")


def click_map(*points):
    """Clicks at pixels from the map's centre, which keeps its place when a form narrows the map."""
    # The map takes a frame to change its size when a form opens or closes.
    page.evaluate("new Promise((resume) => requestAnimationFrame(() => requestAnimationFrame(resume)))")
    box = page.on("#map", "getBoundingClientRect().toJSON()")
    for x, y in points:
        page.click(box["x"] + box["width"] / 2 + x, box["y"] + box["height"] / 2 + y)


def check_layout():
    share = """(() => {
        const zones = [...document.querySelectorAll('#map path.zone')].map((zone) => zone.getBoundingClientRect());
        return Math.max(0, Math.max(...zones.map((box) => box.bottom)) - Math.min(...zones.map((box) => box.top)));
    })() / (document.querySelector('#map')?.clientHeight || 1)"""
    # No-fly areas are drawn on a canvas, so their extent follows from that of the zones.
    city = call("GET", "/zones")
    zones, no_fly = ([lat for area in city[kind] for _, lat in area["polygon"]] for kind in ("zones", "no_fly"))
    widening = (max(zones + no_fly) - min(zones + no_fly)) / (max(zones) - min(zones))
    page.expect("the zones and the no-fly area fill the map's height", lambda: 0.8 < page.evaluate(share) * widening < 1.02, True)
    sides = page.evaluate("""import('/web/height-labels.js').then(({ HeightLabels }) => new HeightLabels().place(
        [1, 2, 3, 4, 5].map((id) => ({ id, x: 0, y: 0, altitude: 60 })), [{ x: 40, y: 0, half: 20, tall: 9 }], () => 24,
    ).map(({ side }) => side))""")
    page.expect("the heights of five drones left of a name", lambda: sides, [[-1, 0], [0, 1], [0, -1]])


def check_tiles():
    with urllib.request.urlopen(URL + "/dashboard") as response:
        page.expect("the policy", lambda: f"img-src 'self' data: http://{server.netloc};" in response.headers["Content-Security-Policy"], True)
    expect_text("#tiles-warning", f"{server.netloc} did not load")
    Tiles.is_down = False
    press(".leaflet-control-zoom-in")
    page.expect("tiles are shown", lambda: bool(page.texts(".leaflet-tile-loaded")), True)
    page.expect("the warning", lambda: page.texts("#tiles-warning"), [""])
    expect_text(".attribution", "<i>Tiles</i>")


def check_closures():
    press("#closure-open")
    press("#closure [value=polygon]")
    page.enter("#closure [name=name]", MARKUP)
    click_map((40, -105), (120, 25), (120, -105), (40, 0))
    press("#closure-submit")
    expect_text("#closure-message.alarm", "crosses itself")
    press("#closure [value=circle]")
    # Outside the zones, no drone stands that would take the click.
    click_map((65, 200), (100, 200))
    press("#closure-submit")
    page.expect("the closures", lambda: page.texts("#closures-list .link"), [MARKUP])
    click_map((65, 200))
    expect_text(".area-popup", MARKUP)

    press("#closures-list .small")
    press("#confirm [value=yes]")
    page.expect("the closures after reopening", lambda: page.texts("#closures-list .link"), [])
    call("POST", "/fleet/closures", {"name": "Parade", "center": CENTRE, "radius": 300, "start": in_hours(2), "end": in_hours(3)})
    expect_text("#closures-list", "Parade")
    press("#closures-list .link")
    expect_text(".area-popup", "not yet active")


def check_vehicles():
    def grounded():
        return {drone.get("grounded", False) for drone in call("GET", "/drones")["items"]}

    call("PUT", "/drones/stray", {"type": "light", "position": CENTRE, "battery": 80})
    call("POST", "/drones/stray/telemetry", {"position": AIRPORT, "altitude": 50, "battery": -1})
    expect_text("#alerts-list", "stray is in a no-fly area")
    press('#alerts-list .alert[title="stray"]')
    expect_text("#details-battery-text", "unknown")
    expect_text("#drone-rows tr:first-child", "stray")
    expect_text("#drone-rows tr:first-child", "unknown")
    expect_text("#drone-rows tr:last-child", "%")
    expect_text("#details-drone", "50 m")
    expect_text("#alerts-list li:first-child .breach", "no-fly area")
    press("#drone-commands [data-command=ground]")
    page.expect("whether the vehicle is grounded", lambda: call("GET", "/drones/stray").get("grounded"), True)
    for command, answer, wanted in [("resume", "no", {True, False}), ("recall", "yes", {True}), ("resume", "yes", {False})]:
        press(f"#fleet-commands [data-command={command}]")
        press(f"#confirm [value={answer}]")
        page.expect("the dialog", lambda: page.texts("#confirm"), [])
        page.expect(f"the drones' `grounded` after {answer} to {command}", grounded, wanted)


def check_occupancy():
    call("PUT", "/drones/lost", {"type": "light", "position": CENTRE, "battery": 80})
    call("POST", "/drones/lost/recall")
    report = {"position": {"lat": 41.92, "lon": 12.52}, "altitude": 60, "battery": 80}
    page.expect("a route", lambda: bool((call("POST", "/drones/lost/telemetry", report) or {}).get("route")), True)
    call("POST", "/drones/lost/telemetry", {**report, "link_lost": True})
    expect_text("#alerts-list", "lost does not report")
    press('#alerts-list .alert[title="lost"]')
    expect_text("#details-occupancy", "the rest of its leg")
    page.expect("the blocked air is drawn", lambda: page.evaluate("document.querySelectorAll('path.occupied').length >= 4"), True)
    press("#drone-commands [data-command=remove]")
    press("#confirm [value=yes]")
    page.expect("the details are shown after the removal", lambda: page.on("#details-occupancy", "checkVisibility()"), False)
    page.expect("the vehicle is in the fleet", lambda: "lost" in {drone["id"] for drone in call("GET", "/drones")["items"]}, False)


def check_orders():
    order = {"origin": {"lat": 41.88, "lon": 12.47}, "destination": {"lat": 41.89, "lon": 12.46}, "weight": 1}
    call("POST", "/deliveries", order)
    placed = call("POST", "/deliveries", {**order, "reference": MARKUP, "priority": "urgent", "earliest": in_hours(1)})
    page.enter("#delivery-reference", MARKUP)
    page.expect("the filtered table", lambda: page.texts("#delivery-rows .link"), [MARKUP])
    expect_text("#delivery-rows .terms", "urgent")
    press("#delivery-rows .link")
    expect_text("#details-delivery-list", "its earliest time has not come")
    page.expect("the tracking link", lambda: page.on("#details-tracking", "href"), URL + placed["tracking_path"])
    export = page.evaluate("fetch(document.querySelector('#delivery-export').href).then((response) => response.text())")
    page.expect("the lines of the export", lambda: len(export.splitlines()), 2)


def rows_in_view(body):
    """Counts the rows of a table of which nothing is covered or scrolled away."""
    return page.evaluate(f"""[...document.querySelectorAll('{body} tr')].filter((row) => {{
        const {{ left, top, bottom }} = row.getBoundingClientRect();
        return [top + 2, bottom - 2].every((y) => row.contains(document.elementFromPoint(left + 20, y)));
    }}).length""")


def check_laptop():
    """Alerts, closures and rows of two lines leave six deliveries in view."""
    order = {"origin": {"lat": 41.88, "lon": 12.47}, "destination": {"lat": 41.89, "lon": 12.46}, "weight": 1}
    for number in range(8):
        call("POST", "/deliveries", {**order, "priority": "urgent", "earliest": in_hours(1)})
        call("POST", "/fleet/closures", {"name": f"Fair {number}", "center": CENTRE, "radius": 300, "start": in_hours(2), "end": in_hours(3)})
        call("PUT", f"/drones/stray-{number}", {"type": "light", "position": CENTRE, "battery": 80})
        call("POST", f"/drones/stray-{number}/telemetry", {"position": AIRPORT, "altitude": 50, "battery": 80})
    page.open(URL + "/dashboard")
    expect_text("#alerts-list", "stray-7")
    expect_text("#closures-list", "Fair 7")
    page.expect("the deliveries in view, up to six", lambda: min(6, rows_in_view("#delivery-rows")), 6)
    page.expect("the map has over 60 % of the height", lambda: page.on("#map", "clientHeight") > 0.6 * 768, True)
    press("#drones-title")
    page.expect("the drones in view, up to six", lambda: min(6, rows_in_view("#drone-rows")), 6)
    page.on("#drones-title", "dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowRight' }))")
    page.expect("the lines of the charts", lambda: len(page.texts("#hour:not([hidden]) .series")), 6)
    page.open(URL + "/dashboard#drone-table")
    page.expect("the tab of a fragment", lambda: page.texts("#list-tabs [aria-selected=true]"), ["Drones"])


def check_phone():
    expect_text("#fleet-commands", "Release all")
    expect_text("#delivery-rows", "urgent")
    for tab in ["#deliveries-title", "#drones-title", "#hour-title"]:
        press(tab)
        page.expect(f"the controls that are cut off under {tab}", page.cut_off_controls, [])


server = urllib.parse.urlsplit(call("GET", "/fleet/tiles")["url"])
threading.Thread(target=http.server.ThreadingHTTPServer(("127.0.0.1", server.port), Tiles).serve_forever, daemon=True).start()
with Browser(1400, 900) as page:
    page.open(URL + "/dashboard")
    check_layout()
    check_tiles()
    check_closures()
    check_occupancy()
    check_vehicles()
    check_orders()
    faults = list(filter(is_fault, page.messages))
with Browser(1366, 768) as page:
    check_laptop()
    faults += filter(is_fault, page.messages)
with Browser(390, 800) as page:
    page.open(URL + "/dashboard")
    expect_text("#connection-label", "Live")
    page.expect("the map is on a phone's first screen", lambda: page.on("#map", "getBoundingClientRect().bottom <= 800"), True)
    check_phone()
sys.exit("\n".join(faults) or None)
