"""Writes and checks what release 0.3.0 added: large values, transactions, timers, states of queues, corrections, prices and wind."""

import signal
import time
from datetime import UTC, datetime, timedelta

from later_data import IMPORTED_FLOOR
from programs import eventually

LARGE = "a value that is stored beside the runs. " * 1000
# More delayed messages than the register of a queue's partition holds, so that some move to a key of their own.
SHELVED_COUNT = 1100
CORRECTED_KWH, NEW_PRICE, MARKET_PRICE = 48, 0.4, 0.1
# Requests by their idempotency keys. Backups have only the outcomes of transactions.
KEYED_REQUESTS = {
    "committed": ("/txn", {"reads": ["marker/old"], "writes": [{"key": "seats", "increment": 5}]}),
    "refused": ("/txn", {"writes": [{"key": "seats", "increment": -6, "min": 0}]}),
    "increment": ("/kv/increment", {"key": "seats", "by": 10}),
    "publish": ("/topics/orders/records", {"records": [{"key": "keyed", "value": 1}]}),
}


def send_keyed(gateway, key):
    return list(gateway.attempt("POST", *KEYED_REQUESTS[key], headers={"Idempotency-Key": key}))


def read_records(gateway, topic):
    return gateway.get(f"/topics/{topic}/records?partition=0&limit=1000")["records"]


def read_values(gateway, topic):
    return [record["value"] for record in read_records(gateway, topic)]


def receive(gateway, queue, count):
    messages = []
    while len(messages) < count:
        batch = gateway.call("POST", f"/queues/{queue}/receive", {"max": 1000, "wait_ms": 30000})["messages"]
        assert batch, f"queue {queue} delivered {len(messages)} of {count} messages"
        messages += batch
    return messages


def fill_and_settle(gateway, queue, values, action, topic_settings, **members):
    """Creates a queue with a topic of its name, and settles all of its messages in one way."""
    gateway.call("PUT", f"/topics/{queue}", {"partitions": 1, **topic_settings})
    gateway.call("PUT", f"/queues/{queue}", {"topic": queue})
    gateway.call("POST", f"/topics/{queue}/records", {"records": [{"value": value} for value in values]})
    receipts = [message["receipt"] for message in receive(gateway, queue, len(values))]
    for first in range(0, len(receipts), 1000):
        assert not gateway.call("POST", f"/queues/{queue}/{action}", {"receipts": receipts[first : first + 1000], **members})["stale"]


def write_queues(gateway):
    """Leaves a paused queue whose only message is a copy, a queue with a shelf, and one with a letter in each state."""
    fill_and_settle(gateway, "paused", ["copied"], "nack", {"retention_bytes": 1 << 30}, delay_sec=1)
    gateway.call("PATCH", "/queues/paused", {"paused": True, "max_run_sec": 900})
    gateway.call("PUT", "/topics/paused", {"retention_ms": 1000})
    eventually("retention has removed the original", lambda: not read_records(gateway, "paused"))

    fill_and_settle(gateway, "shelved", range(SHELVED_COUNT), "nack", {"retention_ms": 0}, delay_sec=7200)

    fill_and_settle(gateway, "letters", ["redriven", "discarded", "open"], "reject", {}, reason="no such customer")
    eventually("the letters are written", lambda: gateway.get("/queues/letters")["dead_open"] == 3)
    for action, letter in (("redrive", "0@0"), ("discard", "0@1")):
        assert gateway.call("POST", f"/queues/letters/{action}", {"ids": [letter]})["count"] == 1
    return ["/queues/letters/messages?state=dead", "/queues/shelved/messages?state=delayed&limit=5"]


def write_timers(gateway):
    """Leaves records and a schedule that are not due during a test."""
    gateway.call("PUT", "/topics/reminders", {"partitions": 1})
    records = [{"value": name, "id": name, "delay_sec": 86400} for name in ("to-cancel", "to-replace", "cancelled")]
    records.append({"key": "k", "value": "without an id", "headers": {"kind": "reminder"}, "delay_sec": 400 * 86400})
    gateway.call("POST", "/topics/reminders/records", {"records": records})
    gateway.call("DELETE", "/topics/reminders/scheduled/cancelled")
    cron = f"30 2 1 {(datetime.now(UTC) + timedelta(days=180)).month} *"
    gateway.call("PUT", "/schedules/yearly", {"topic": "reminders", "cron": cron, "time_zone": "Europe/Rome", "record": {"value": 1}})
    return ["/topics/reminders/scheduled", "/schedules/yearly"]


def write_building(gateway):
    """Gives the day after the imported one corrected energy, a tariff of its own and market prices, and returns its report's path."""
    day = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0) - timedelta(days=2)
    start, end = f"{day:%FT%TZ}", f"{day + timedelta(days=1):%FT%TZ}"
    gateway.call("POST", f"/floors/{IMPORTED_FLOOR}/corrections", {"kind": "energy", "from": start, "to": end, "kwh": CORRECTED_KWH})
    gateway.call("PUT", "/floors/2", {"factor": 40, "valid_from": f"{day:%F}", "comment": "current transformers"})
    gateway.call("PUT", "/admin/tariff", {"currency": "EUR", "price": NEW_PRICE, "dynamic": True, "valid_from": f"{day:%F}"})
    prices = [{"start": f"{day + timedelta(hours=hour):%FT%TZ}", "price": MARKET_PRICE} for hour in range(24)]
    status, coverage = gateway.attempt("PUT", "/admin/prices?unit=kwh", prices, headers={"Content-Type": "application/octet-stream"})
    assert status == 200, coverage
    return f"/building/report?floor={IMPORTED_FLOOR}&from={start}&to={end}"


def write(gateway):
    """Returns what `require_work_goes_on` needs, and under "paths" the views that a snapshot must include."""
    for name in ("kept", "overwritten"):
        gateway.call("PUT", f"/kv/separate/{name}", {"value": LARGE + name})
    outcomes = {key: send_keyed(gateway, key) for key in KEYED_REQUESTS}
    assert [status for status, _ in outcomes.values()] == [200, 409, 200, 200], outcomes
    gateway.call("PUT", "/fleet/wind", {"speed": 4, "from": 270})
    paths = ["/fleet/wind", "/admin/prices", "/floors/2/corrections", f"/floors/{IMPORTED_FLOOR}/corrections"]
    return {"outcomes": outcomes, "report": write_building(gateway), "paths": paths + write_queues(gateway) + write_timers(gateway)}


def send_audited(gateway, key):
    transaction = {"writes": [{"key": key, "increment": 1}], "records": [{"topic": "audit", "value": key}]}
    return gateway.attempt("POST", "/txn", transaction, headers={"Idempotency-Key": key})[0]


def leave_work_unfinished(programs, gateway):
    """Kills a node, and leaves pending transactions and timers that fall due within a minute. No snapshot has their topics."""
    gateway.call("PUT", "/topics/audit", {"partitions": 1, "replication_factor": 2})
    gateway.call("POST", "/topics/audit/records", {"records": [{"value": "first"}]})
    for topic in ("due", "ticks"):
        gateway.call("PUT", f"/topics/{topic}", {"partitions": 1})
    [partition] = gateway.get("/topics/audit")["partitions"]
    [follower] = set(partition["replicas"]) - {partition["primary"]}
    programs.running[follower].send_signal(signal.SIGSTOP)
    # The record of the second transaction reaches no log, because the primary has missed its follower by then.
    statuses = {key: send_audited(gateway, key) for key in ("pending/1", "pending/2")}
    pending = [key for key, status in statuses.items() if status == 202]
    assert pending, f"no transaction is pending: {statuses}. After a 504 the stopped node was the coordinator, so write the fixture again"
    programs.kill(follower)
    schedule = gateway.call("PUT", "/schedules/tick", {"topic": "ticks", "cron": "* * * * *", "missed": "all", "record": {"value": 1}})
    gateway.call("POST", "/topics/due/records", {"records": [{"value": "due", "delay_sec": 55}]})
    return {"pending": pending, "first_tick": schedule["next"][0]}


def require_work_is_unfinished(gateway):
    assert gateway.get("/topics/audit")["partitions"][0]["next_offset"] == 1, "a pending transaction has finished"
    assert not read_records(gateway, "due"), "the delayed record has fired"


def require_runs_and_large_values(directory):
    assert len(list(directory.glob("runs/*.run"))) > 1, f"{directory.name} has too few runs"
    assert any(LARGE.encode() in file.read_bytes() for file in directory.glob("runs/*")), f"{directory.name} has no large value"


def require_transactions_go_on(gateway, stored, is_restored):
    records = ["first", *stored["pending"]]
    eventually("the pending transactions have published once", lambda: sorted(read_values(gateway, "audit")) == records)
    for key in stored["pending"]:
        assert send_audited(gateway, key) in (200, 202)
        assert gateway.call("POST", "/txn", {"writes": [{"key": key, "increment": 1}]})["writes"][0]["value"] == 2
    for key, outcome in stored["outcomes"].items():
        if not is_restored or KEYED_REQUESTS[key][0] == "/txn":
            status, response = send_keyed(gateway, key)
            facts = {name: value for name, value in outcome[1].items() if name in ("reads", "writes", "value", "offsets", "code")}
            assert status == outcome[0] and facts.items() <= response.items(), f"{key}: {status} {response} instead of {outcome}"
    assert gateway.get("/kv/seats")["value"] == 15
    assert sorted(read_values(gateway, "audit")) == records


def require_timers_go_on(gateway, stored):
    eventually("the overdue record has fired once", lambda: read_values(gateway, "due") == ["due"])
    ticks = eventually("the schedule has caught up", lambda: read_records(gateway, "ticks"))
    first = datetime.fromisoformat(stored["first_tick"])
    times = sorted(datetime.fromisoformat(tick["headers"]["scheduled-for"]) for tick in ticks)
    assert times == [first + timedelta(minutes=number) for number in range(len(ticks))], times
    assert times[-1].timestamp() <= time.time(), times

    gateway.call("DELETE", "/topics/reminders/scheduled/to-cancel")
    gateway.call("POST", "/topics/reminders/records", {"records": [{"value": "replaced", "id": "to-replace", "delay_sec": 0.1}]})
    eventually("the replacement has fired", lambda: read_values(gateway, "reminders") == ["replaced"])
    eventually("one record waits", lambda: [item["value"] for item in gateway.get("/topics/reminders/scheduled")["items"]] == ["without an id"])
    gateway.call("DELETE", "/schedules/yearly")
    assert [schedule["name"] for schedule in gateway.get("/schedules")["items"]] == ["tick"]


def require_queues_go_on(gateway, is_copy_due):
    def finish_next(queue):
        [message] = receive(gateway, queue, 1)
        gateway.call("POST", "/txn", {"acks": [{"queue": queue, "receipt": message["receipt"]}]})
        return message["value"], message["attempt"]

    assert not gateway.call("POST", "/queues/paused/receive", {})["messages"], "the paused queue delivers"
    gateway.call("PATCH", "/queues/paused", {"paused": False})
    if is_copy_due:
        assert finish_next("paused") == ("copied", 2)
    else:
        assert [item["value"] for item in gateway.get("/queues/paused/messages?state=delayed")["items"]] == ["copied"]

    assert finish_next("letters") == ("redriven", 1)
    assert gateway.call("POST", "/queues/letters/redrive", {})["count"] == 1
    assert finish_next("letters") == ("open", 1)

    values, cursor = [], ""
    while cursor is not None:
        page = gateway.get(f"/queues/shelved/messages?state=delayed&limit=1000{cursor and '&cursor=' + cursor}")
        values, cursor = values + [item["value"] for item in page["items"]], page["next_cursor"]
    assert sorted(values) == list(range(SHELVED_COUNT)), f"{len(values)} messages are delayed"


def require_applications_go_on(gateway, stored):
    def consumption():
        return round(sum(hour.get("kwh") or 0 for hour in gateway.get("/floors/2/consumption?by=hour")["items"]), 1)

    [meter] = gateway.get(stored["report"])["nodes"]
    assert (meter["kwh"], meter["cost"]["total"]) == (CORRECTED_KWH, CORRECTED_KWH * (NEW_PRICE + MARKET_PRICE)), meter
    assert consumption() == 76, consumption()
    gateway.call("DELETE", "/floors/2/corrections/1")
    eventually("the factor is undone", lambda: consumption() == 1.9)
    gateway.call("PUT", "/fleet/wind", {"speed": 6, "from": 90})
    eventually("the new wind replaces the stored one", lambda: gateway.get("/fleet/wind")["from"] == 90)


def require_work_goes_on(programs, gateway, seeds, stored, is_restored, is_copy_due):
    require_transactions_go_on(gateway, stored, is_restored)
    require_timers_go_on(gateway, stored)
    require_queues_go_on(gateway, is_copy_due)
    require_applications_go_on(gateway, stored)
    gateway.call("PUT", "/kv/separate/overwritten", {"value": 1})
    programs.output("node", "compact", "--seeds", seeds)
    assert [item["value"] for item in gateway.get("/kv?prefix=separate/")["items"]] == [LARGE + "kept", 1]
