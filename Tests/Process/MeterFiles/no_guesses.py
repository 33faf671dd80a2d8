"""Bills, airspace and orders under default settings, on a host in UTC: no_guesses.py PROGRAM PORT"""

import json
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Released"))

from programs import Gateway, Programs, eventually

TOKEN = "the-token-of-this-test"
LATER = f"{datetime.now(UTC) + timedelta(days=2):%FT%TZ}"
TARIFF = {"currency": "EUR", "price": 0.1, "export_price": 0.05, "bands": [{"name": "Day", "price": 0.3, "from": "08:00", "to": "18:00"}]}


def write(programs, name, content):
    (programs.folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    return name


def bill(gateway, day):
    return gateway.get(f"/building/report?floor=30&from=2025-06-{day}&to=2025-06-{day + 1}")["nodes"][0]["cost"]


def check_bills(programs, gateway):
    status, problem = gateway.attempt("PUT", "/admin/tariff", TARIFF)
    assert (status, problem["code"]) == (409, "time_zone_unknown"), problem
    gateway.call("PUT", "/admin/tariff", {"currency": "EUR", "price": 0.1})
    rows = [f"2025-06-{day} {hour}:00,{10 if 8 <= hour < 18 else hour % 2},{'' if day == 17 else hour % 2}\n" for day in (16, 17) for hour in range(24)]
    arguments = ["energy", "import", write(programs, "office.csv", "Start,Import (kWh),Export (kWh)\n" + "".join(rows)), "--floor", "30"]
    refused = programs.attempt(*arguments)
    assert refused.returncode == 78 and "--time-zone" in refused.stderr and not gateway.get("/imports")["items"], refused.stderr

    assert gateway.attempt("PUT", "/admin/time-zone", {"name": "Europe/Nowhere"})[0] == 422
    gateway.call("PUT", "/admin/time-zone", {"name": "Europe/Rome"})
    gateway.call("PUT", "/admin/tariff", TARIFF)
    programs.output(*arguments)
    assert (bill(gateway, 16)["total"], bill(gateway, 16)["complete"]) == (30.1, True), bill(gateway, 16)
    assert (bill(gateway, 17)["total"], bill(gateway, 17)["complete"]) == (30.7, False), bill(gateway, 17)
    log = next(programs.folder.glob("*/logs/detector*.log"))
    eventually("the detector follows the zone", lambda: "zone=Europe/Rome" in log.read_text())


def collection(*features):
    return json.dumps({"type": "FeatureCollection", "features": [{"type": "Feature", "properties": p, "geometry": g} for p, g in features]})


def square(lon, lat, half):
    corners = [(-1, -1), (1, -1), (1, 1), (-1, 1), (-1, -1)]
    return {"type": "Polygon", "coordinates": [[[lon + x * half, lat + y * half] for x, y in corners]]}


def write_city(programs, lon):
    depot = ({"kind": "charge_point", "name": "Depot"}, {"type": "Point", "coordinates": [lon, 45.01]})
    return write(programs, "city.geojson", collection(({"kind": "zone", "name": "Centre"}, square(lon, 45, 0.05)), depot))


def write_orders(programs, lon, *rows):
    """Each row is a reference and the destination's latitude. The orders wait for two days."""
    lines = [f"{reference},45.01,{lon},{lat},{lon},0.5,{LATER}\n" for reference, lat in rows]
    return write(programs, "orders.csv", "reference,origin_lat,origin_lon,destination_lat,destination_lon,weight_kg,earliest\n" + "".join(lines))


def statuses(gateway, reference):
    return sorted(item["status"] for item in gateway.get(f"/deliveries?reference={reference}")["items"])


def check_orders_after_city(programs, gateway):
    for lon in (7, 8, 9):
        programs.output("fleet", "city", write_city(programs, lon))
        programs.output("deliveries", "import", write_orders(programs, lon, (f"city-{lon}", 45.02)))
        gateway.call("POST", "/deliveries", {"origin": {"lat": 45.01, "lon": lon}, "destination": {"lat": 45.02, "lon": lon}, "weight": 0.5})
        eventually("the order is judged", lambda lon=lon: gateway.get(f"/deliveries?reference=city-{lon}")["items"][0].get("reason"))
        assert statuses(gateway, f"city-{lon}") == ["pending"]


def check_airspace(programs, gateway):
    prison = write(programs, "prison.geojson", collection(({"name": "Prison", "type": "PROHIBITED"}, square(9.03, 45.03, 0.005))))
    programs.output("fleet", "city", "city.geojson", prison)
    for flags in ([], ["--check"]):
        refused = programs.attempt("fleet", "city", "city.geojson", *flags)
        assert refused.returncode != 0 and '"Prison"' in refused.stderr and "--replace" in refused.stderr, refused.stderr
    assert "1 no-fly areas" in programs.output("fleet", "city")
    programs.output("fleet", "city", "city.geojson", prison)
    assert "0 no-fly areas" in programs.output("fleet", "city", "city.geojson", "--replace")

    airfield = write(programs, "airfield.geojson", collection(({"name": "Airfield", "radius": 1}, {"type": "Point", "coordinates": [9.04, 44.96]})))
    assert "radius=radius_km" in programs.attempt("fleet", "city", airfield).stderr
    programs.output("fleet", "city", airfield, "--property", "radius=radius_km")
    eventually("a place 500 m away is closed", lambda: "Airfield" in str(gateway.attempt("GET", "/fleet/route?from=45.01,9&to=44.9645,9.04")))


def check_corrected_rows(programs, gateway):
    def place(*rows, flags=()):
        return programs.attempt("deliveries", "import", write_orders(programs, 9, *rows), *flags)

    assert place(("A", 45.02), ("A", 45.02), ("B", 45.03)).returncode == 0
    assert place(("A", 45.02), ("A", 45.02), ("A", 45.025), ("B", 45.03)).returncode == 0, "a further parcel is added"
    [old] = gateway.get("/deliveries?reference=B")["items"]
    refused = place(("B", 45.035), ("C", 45.03))
    assert refused.returncode != 0 and old["id"] in refused.stderr and not statuses(gateway, "C"), refused.stderr
    programs.output("deliveries", "cancel", old["id"])
    assert place(("B", 45.035)).returncode == 0 and place(("A", 45.04), flags=["--more-parcels"]).returncode == 0
    assert (statuses(gateway, "A"), statuses(gateway, "B")) == (["pending"] * 4, ["cancelled", "pending"])

    assert place(("00123", 45.02), ("45", 45.02)).returncode == 0 and place(("00123", 45.02), ("45", 45.02)).returncode == 0
    for saved_again in ("123", "0123", "045"):
        assert "--more-parcels" in place((saved_again, 45.02)).stderr and not statuses(gateway, saved_again)
    assert place(("1230", 45.02), ("00123", 45.02), ("123", 45.03)).returncode == 0, "a file may have both"
    assert statuses(gateway, "00123") == statuses(gateway, "123") == ["pending"]

    polish = (programs.folder / write_orders(programs, 9, ("Łódź", 45.02))).read_text().encode("cp1250")
    assert "line 2 is not UTF-8" in programs.attempt("deliveries", "import", write(programs, "orders.csv", polish)).stderr
    assert "Łódź" in programs.output("deliveries", "import", "orders.csv", "--encoding", "windows-1250")


def main():
    program, port = sys.argv[1:]
    with tempfile.TemporaryDirectory() as name, Programs(program, Path(name)) as programs:
        up = ("up", "up", "--http", port)
        programs.start(*up, ADMIN_TOKEN=TOKEN, TZ="UTC")
        gateway = Gateway(port, TOKEN)
        gateway.get("/ready")
        check_bills(programs, gateway)
        check_orders_after_city(programs, gateway)
        check_airspace(programs, gateway)
        check_corrected_rows(programs, gateway)
        programs.stop("up")
        programs.start(*up, ADMIN_TOKEN=TOKEN, TZ="UTC")
        assert bill(gateway, 16)["total"] == 30.1, "processes without the setting keep the stored zone"
        programs.stop("up")


if __name__ == "__main__":
    main()
