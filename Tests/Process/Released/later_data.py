"""Writes and checks what release 0.1.0 could not store: queues, grants, imports, a tariff, a meter tree and closures."""

from datetime import UTC, datetime, timedelta

from programs import eventually

IMPORTED_FLOOR = 5
PRICE, HOURLY_KWH = 0.25, 2
GRANTS = ("write:key:granted/*", "read:queue:mail")
# A place that is far from the vehicle's deliveries.
CLOSED = {"lat": 41.93, "lon": 12.45}
JOBS = ("acknowledged", "dead", "delayed", "in flight", "pending 1", "pending 2")


def write_grants(programs, seeds):
    """Returns a token that has grants instead of a role."""
    allowed = [word for grant in GRANTS for word in ("--allow", grant)]
    programs.output("user", "add", "fixture-guest", "--read-only", "--seeds", seeds, text="the third password\n")
    return programs.output("token", "create", "granted", *allowed, "--seeds", seeds).strip()


def write_queues(gateway):
    """Leaves each of `JOBS` in the state that it names, and returns the receipt of the one in flight."""
    gateway.call("PUT", "/topics/jobs", {"partitions": 1})
    gateway.call("PUT", "/queues/mail", {"topic": "jobs", "ack_wait_sec": 43200, "max_attempts": 3, "backoff_sec": [5, 50]})
    gateway.call("PUT", "/queues/by-customer", {"topic": "orders", "ordered": True, "dead_letter_topic": "refused"})
    gateway.call("POST", "/topics/jobs/records", {"records": [{"key": job, "value": job} for job in JOBS]})
    messages = gateway.call("POST", "/queues/mail/receive", {"max": 4, "wait_ms": 30000})["messages"]
    receipts = {message["value"]: message["receipt"] for message in messages}
    gateway.call("POST", "/queues/mail/ack", {"receipts": [receipts["acknowledged"]]})
    gateway.call("POST", "/queues/mail/reject", {"receipts": [receipts["dead"]], "reason": "no such template"})
    gateway.call("POST", "/queues/mail/nack", {"receipts": [receipts["delayed"]], "delay_sec": 7200})
    counts = {"ready": 2, "in_flight": 1, "delayed": 1, "dead": 1}
    eventually("every job has its state", lambda: counts.items() <= gateway.get("/queues/mail").items())
    return receipts["in flight"]


def write_building(programs, gateway, seeds):
    """Imports one day of a floor, and returns the query of that day."""
    day = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0) - timedelta(days=3)
    rows = [f"{day + timedelta(hours=hour):%FT%TZ},{500 + HOURLY_KWH * hour}" for hour in range(25)]
    (programs.folder / "meter.csv").write_text("\n".join(["timestamp,energy_kwh", *rows, ""]))
    programs.output("energy", "import", "meter.csv", "--floor", str(IMPORTED_FLOOR), "--seeds", seeds)
    bands = [{"name": "Night", "price": PRICE / 2, "from": "00:00", "to": "06:00"}]
    gateway.call("PUT", "/admin/time-zone", {"name": "UTC"})
    gateway.call("PUT", "/admin/tariff", {"currency": "EUR", "price": PRICE, "export_price": 0.08, "bands": bands})
    gateway.call("PUT", "/admin/meters", {"name": "Head office", "nodes": [{"group": "Annex"}, {"floor": 2, "parent": "Annex"}]})
    return f"from={day:%FT%TZ}&to={day + timedelta(days=1):%FT%TZ}"


def write_closures(gateway):
    """Closes a circle from now on, and a polygon from tomorrow on."""
    gateway.call("POST", "/fleet/closures", {"name": "Fire", "center": CLOSED, "radius": 300, "duration_ms": 86_400_000})
    start = (datetime.now(UTC) + timedelta(days=1)).isoformat(timespec="seconds")
    polygon = [[12.52, 41.87], [12.53, 41.87], [12.53, 41.875]]
    gateway.call("POST", "/fleet/closures", {"name": "Parade", "polygon": polygon, "start": start, "duration_ms": 7_200_000})
    eventually("the gateway serves the closures", lambda: gateway.get("/zones").get("upcoming"))


def write(programs, gateway, seeds):
    """Returns what `require_work_goes_on` needs, and under "paths" the views that a snapshot must include."""
    day = write_building(programs, gateway, seeds)
    write_closures(gateway)
    paths = ["/imports", "/admin/tariff", "/admin/meters", "/fleet/closures"]
    paths += [f"/floors/{IMPORTED_FLOOR}/readings", f"/floors/{IMPORTED_FLOOR}/consumption?by=hour&{day}"]
    return {"day": day, "paths": paths, "receipt": write_queues(gateway), "token": write_grants(programs, seeds)}


def read_queues(gateway):
    """Returns each queue's settings and counts, without the age that grows with the clock."""
    queues = {queue["name"]: gateway.get(f"/queues/{queue['name']}") for queue in gateway.get("/queues")["items"]}
    return {name: {field: value for field, value in queue.items() if "_age_" not in field} for name, queue in queues.items()}


def choose_missing_zone(gateway, stored):
    """Takes the upgrade step for a building without a zone, and returns the keys that this adds."""
    if gateway.get("/admin/time-zone")["name"] is not None:
        return set()
    [meter] = gateway.get(f"/building/report?floor={IMPORTED_FLOOR}&{stored['day']}")["nodes"]
    assert meter.get("cost") is None, "the tariff has a band, and nobody has chosen a zone"
    gateway.call("PUT", "/admin/time-zone", {"name": "UTC"})
    return {"energy:time-zone"}


def require_work_goes_on(gateway, stored):
    """Uses the stored grants, receipt, jobs, closure, tariff and import."""
    statuses = [gateway.attempt("PUT", f"/kv/{key}", {"value": 1}, stored["token"])[0] for key in ("granted/a", "other")]
    assert statuses == [200, 403], f"the token with grants gets {statuses}"

    status, received = gateway.attempt("POST", "/queues/mail/receive", {"max": 10, "wait_ms": 30000}, stored["token"])
    assert status == 200, received
    jobs = [(message["value"], message["attempt"]) for message in received["messages"]]
    assert jobs == [("pending 1", 1), ("pending 2", 1)], jobs
    assert not gateway.call("POST", "/queues/mail/ack", {"receipts": [stored["receipt"]]})["stale"]
    assert gateway.get("/queues/mail")["in_flight"] == 2

    status, route = gateway.attempt("GET", f"/fleet/route?from=41.9028,12.4964&to={CLOSED['lat']},{CLOSED['lon']}")
    assert "Fire" in str(route), f"a route into the closure answers {status} {route}"

    report = f"/building/report?floor={IMPORTED_FLOOR}&{stored['day']}"
    [meter] = gateway.get(report)["nodes"]
    # Six hours are in the night's band, at half the price.
    assert (meter["kwh"], meter["cost"]["total"]) == (24 * HOURLY_KWH, (18 + 6 / 2) * HOURLY_KWH * PRICE), meter

    [imported] = gateway.get("/imports")["items"]
    gateway.call("DELETE", f"/imports/{imported['id']}")
    assert not gateway.get("/imports")["items"], "the import was not undone"
