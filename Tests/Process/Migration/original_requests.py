"""Requests in the forms that the originals' clients and scripts send."""

import json
import time
from datetime import UTC, datetime

from programs import WAIT_SECONDS, eventually

LIMITS = {"kw_max": 11, "corrente_max": 60, "tensione_max": 250, "delta_kwh_max": 0.5}
PLACE = {"lat": 41.9, "lon": 12.48}


def reading(floor, seconds, kw=4, kwh=100):
    stamp = datetime.fromtimestamp(seconds, UTC).isoformat()
    return {"piano": floor, "sensore1_kwh": kwh, "sensore2_kw": kw, "sensore3_corrente": 10, "sensore3_tensione": 230, "timestamp": stamp}


def publish(gateway, value):
    gateway.call("POST", "/topics/energyguard.readings/records", {"records": [{"value": value}]})


def check_fleet(gateway):
    city = gateway.get("/zones")
    assert city["bounds"]["lat_min"] == city["bounds"]["min_lat"] and city["rows"] * city["cols"] == len(city["zones"])
    assert city["zones"][0]["bounds"] == {"lat_min": 41.884, "lat_max": 41.911, "lon_min": 12.464, "lon_max": 12.506}
    assert city["zones"][0]["charge"] == city["charge_points"][0]["position"]
    assert all(drone["pos"] == drone["position"] for drone in gateway.get("/drones")["items"])
    assert gateway.call("PATCH", "/drones/d00001", {"pos": PLACE})["position"] == PLACE
    order = gateway.call("POST", "/deliveries", {"origin": PLACE, "destination": {"lat": 41.88, "lon": 12.55}, "weight": 1})
    [listed] = gateway.get("/deliveries?limit=1")["items"]
    assert listed["origin_zone"] == order["zone"] and listed["destination_zone"] in {zone["id"] for zone in city["zones"]} - {order["zone"]}
    eventually("a drone shows the order", lambda: any(drone["current_delivery"] == order["id"] for drone in gateway.get("/drones")["items"]))
    assert any(drone["zone"] for drone in gateway.get("/drones")["items"])
    assert gateway.attempt("PATCH", "/drones/d00001", {"pos": {"lat": 1, "lon": 1}})[1]["errors"][0]["field"] == "pos"
    assert [gateway.attempt("GET", f"/deliveries?status={word}")[0] for word in ("in-flight", "inflight")] == [200, 422]


def check_keys(gateway):
    # A time that is still to come would be stored as the time of arrival.
    sent = reading(43, int(time.time()) - 1 + 0.123956)
    key = f"/key/energy:p43:{sent['timestamp']}"
    assert gateway.attempt("GET", key)[0] == 404
    publish(gateway, sent)
    assert gateway.get(key)["value"]["piano"] == 43
    gateway.call("PUT", key, {"value": "own"})
    assert gateway.get(key)["value"] == "own"
    gateway.call("DELETE", key)


def check_readings_without_keys(gateway):
    floors, start = range(100, 115), time.time() - 24 * 30
    powers = [4] * 8 + [20] * 4 + [4] * 12
    for floor in floors:
        for index, kw in enumerate(powers):
            publish(gateway, reading(floor, start + 30 * index, kw, 100 + sum(powers[: index + 1]) / 120))

    def alerts():
        return sorted((item["floor"], item["type"], item["state"]) for item in gateway.get("/notifications")["items"] if item["floor"] in floors)

    eventually("each floor has had one alert", lambda: alerts() == [(floor, "kw_over", "resolved") for floor in floors])


def check_limits(gateway):
    def put(document):
        return gateway.call("PUT", "/admin/thresholds", document)

    own = {"kw": 9, "amp": 50, "volt_min": 200, "volt_max": 255, "dkwh": 1}
    put({"default": own, "per_floor": {"1": {"kw": 8, "volt_min": 190}}})
    saved = put({"default": LIMITS, "per_floor": {"2": LIMITS | {"kw_max": 14}}})
    assert [saved["default"][name] for name in own] == [11, 60, 200, 250, 0.5] and saved["per_floor"]["2"]["kw"] == 14
    assert [saved["per_floor"]["1"].get(name) for name in ("kw", "kw_max", "volt_min")] == [None, 11, 190]
    assert put(saved) == saved
    assert put({"default": LIMITS}) == saved
    assert "kw" not in put(saved | {"per_floor": {"2": saved["per_floor"]["2"] | {"kw_max": None}}})["per_floor"]["2"]
    for name in ("kw", "kw_max", "kw"):
        changed = put(saved | {"default": saved["default"] | {name: 12}})
        assert changed["default"]["kw"] == changed["per_floor"]["1"]["kw_max"] == 12
    del saved["per_floor"]["2"]["kw"]
    assert "kw" not in put(saved)["per_floor"]["2"]
    for bad in (LIMITS | {"kw_max": -1}, LIMITS | {"kw_max": "x"}, LIMITS | {"kw_maks": 1}, {"kw": 5}, {}, saved["default"] | {"kw": 15, "kw_max": 16}):
        assert gateway.attempt("PUT", "/admin/thresholds", {"default": bad})[0] == 422, bad


def check_broadcast(gateway):
    now = int(time.time())
    events = [{"tipo": "kw_over", "valore": 20, "threshold": 11}, {"tipo": "volt_over", "valore": 260}]
    body = {"_token": "shared", "piano": 44, "timestamp": now + 1.5, "raw": reading(44, now), "eventi": events}
    for change, status in (({"_token": "other"}, 403), ({"eventi": []}, 422), ({"eventi": [*events, {"tipo": "x", "valore": 1}]}, 422)):
        assert gateway.attempt("POST", "/internal/broadcast", body | change)[0] == status
    with gateway.opener.open(f"http://127.0.0.1:{gateway.port}/anomalies/stream", timeout=WAIT_SECONDS) as stream:
        assert gateway.call("POST", "/internal/broadcast", body)["published"] == 2
        event = next(json.loads(line[5:]) for line in stream if b'"piano":44' in line)
    assert (event["floor"], event["timestamp_ms"], event["message"]) == (44, now * 1000, "kw_over: 20, limit 11")
    assert gateway.get(f"/key/alerts:44:{now}")["value"]["id"] == event["id"]
    gateway.call("PUT", f"/key/alerts:44:{now}", {"value": {"eventi": events}})
    assert gateway.get("/notifications?piano=44")["total"] == 2
    assert "problems" not in gateway.get("/health")
    assert gateway.call("POST", "/notifications/mark_read", {"ids": [event["id"]]})["unread"] > 0


def check_unreadable(gateway, application, path, key, value):
    assert "unreadable" not in gateway.get(path)
    gateway.call("PUT", f"/kv/{key}", {"value": value})
    if application == "fleet":
        eventually("the write alone is noticed", lambda: "problems" in gateway.get("/health"))
    assert gateway.get(path)["unreadable"] == {"count": 1, "first_key": key}
    health = gateway.get("/health")
    assert health["status"] == "degraded" and key in health["problems"][f"unreadable_{application}_documents"]
    gateway.call("DELETE", f"/kv/{key}")
    eventually("all is well again", lambda: gateway.get("/health")["status"] == "ok" and "unreadable" not in gateway.get(path))


def check(_programs, gateway):
    for step in (check_fleet, check_keys, check_readings_without_keys, check_limits, check_broadcast):
        step(gateway)
    order = gateway.call("POST", "/deliveries", {"origin": PLACE, "destination": PLACE | {"lat": 41.89}, "weight": 1})
    check_unreadable(gateway, "fleet", "/deliveries", f"delivery:{order['id']}", order | {"status": "delivered", "delivered_at": time.time()})
    check_unreadable(gateway, "fleet", "/drones", "drone:x", {"id": "x"})
    check_unreadable(gateway, "energy", "/notifications", "alerts:1:5:kw_over", {})
    check_unreadable(gateway, "energy", "/floors/43/readings", "energy:p43:2026-01-01T00:00:00.000Z", {})
