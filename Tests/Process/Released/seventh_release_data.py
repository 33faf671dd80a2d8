"""Writes and checks what release 0.7.0 added, in a cluster of its own: five replicas on seven nodes in three zones, the copies of the
accounts, the claims of idempotency keys, and the ids of a watch and of a topic's stream. From 0.8.0 on, the ring has zone parts.

    seventh_release_data.py write|open PROGRAM FOLDER

`write` stores the killed cluster as FOLDER/zones.tar.xz, just before write_fixture.py runs. `open` needs the clock that stored_data.py needs.
"""

import contextlib
import itertools
import json
import sys
import tarfile
import tempfile
import threading
from pathlib import Path

from fifth_release_data import first_event, open_text, role
from programs import Programs, eventually, wire_client
from stored_data import ADMIN_TOKEN, differences, read_keys, read_topic
from write_fixture import without_owner

ZONES = dict(zip((f"z{number}" for number in range(1, 8)), "aaabbcc", strict=True))
# The stored ring names these addresses, which follow those of stored_data.py.
ADDRESSES = {name: f"127.0.0.1:{31511 + index}" for index, name in enumerate(ZONES)}
SEEDS = ",".join(ADDRESSES.values())
REPLICAS = 5
ACCOUNTS = b"\0gateway/accounts"
COPIES = [b"\0gateway/copy/%d/accounts" % number for number in range(7)]
CLAIMS = b"\0idempotent/"
# Requests with an idempotency key: a stored response, a stored refusal, and one whose gateway dies while it holds the claim.
INCREMENT = ("POST", "/kv/increment", {"key": "counter", "by": 5}, None, {"Idempotency-Key": "increment"})
REFUSED = ("PUT", "/kv/seat", {"value": "late"}, None, {"If-None-Match": "*", "Idempotency-Key": "refused", "Idempotency-Scope": "retried"})
WAITING = ("POST", "/lock/acquire", {"name": "door", "owner": "second", "wait_ms": 60000}, None, {"Idempotency-Key": "waiting"})


def start_nodes(programs, names):
    for name in names:
        flags = ("--zone", ZONES[name], "--replication-factor", str(REPLICAS), "--bootstrap-expect", str(len(ZONES)))
        programs.start(name, "node", "--name", name, "--listen", ADDRESSES[name], "--seeds", SEEDS, "--data", name, *flags)
    # The placement of 0.7.0 lets the zone a hold a majority, which later programs report.
    eventually("the cluster works", lambda: problem_kinds(programs) <= {"shared_zone"})


def problem_kinds(programs):
    report = json.loads(programs.attempt("status", "--seeds", SEEDS, "-o", "json").stdout or "{}")
    return {problem["kind"] for problem in report.get("problems", [{"kind": "no report"}])}


def read_placement(gateway, keys):
    return {
        "keys": {key: [replica["name"] for replica in gateway.get(f"/sharding/locate?key={key}")["replicas"]] for key in keys},
        "partitions": [sorted(partition["replicas"]) for partition in gateway.get("/topics/orders")["partitions"]],
    }


def read_events(gateway, path, last):
    """Returns a stream's events, up to the first for which `last` is true."""
    events = [{}]
    with open_text(gateway, path) as stream:
        # A comment means that the stream has been silent for long.
        while (line := stream.readline().decode()) not in ("", ":\n"):
            name, _, value = line.partition(":")
            if line != "\n":
                events[-1][name] = json.loads(value) if name == "data" else value.strip()
            elif "data" in events[-1]:
                if last(events[-1]):
                    return events
                events.append({})
    raise AssertionError(f"{path} has nothing after {events}")


def write_ids(gateway):
    """Returns the ids that a reader had before the last changes."""
    gateway.call("PUT", "/topics/orders", {"partitions": 6, "replication_factor": REPLICAS, "retention_ms": 0})
    gateway.call("POST", "/topics/orders/records", {"records": [{"key": f"customer-{n}", "value": n} for n in range(30)]})
    for name in ("kept", "changed", "deleted"):
        gateway.call("PUT", f"/kv/watched/{name}", {"value": "before"})
    count = itertools.count(1)
    ids = {
        "stream": read_events(gateway, "/topics/orders/stream?from=earliest", lambda event: event["event"] == "record" and next(count) == 30)[-1]["id"],
        "watch": read_events(gateway, "/watch?prefix=watched/&synced=true", lambda event: event["event"] == "synced")[-1]["id"],
    }
    gateway.call("POST", "/topics/orders/records", {"records": [{"key": "customer-0", "value": "after"}]})
    gateway.call("PUT", "/kv/watched/changed", {"value": "after"})
    gateway.call("DELETE", "/kv/watched/deleted")
    return ids


def require_ids_resume(gateway, ids):
    event = first_event(gateway, f"/topics/orders/stream?last_event_id={ids['stream']}")
    assert (event["event"], json.loads(event["data"]).get("value")) == ("record", "after"), event
    known = {f"watched/{name}": "before" for name in ("kept", "changed", "deleted")}

    def is_current(event):
        assert event["event"] != "reset"
        if event["event"] != "position":
            known[event["data"]["key"]] = event["data"]["value"]
        return known == {"watched/kept": "before", "watched/changed": "after", "watched/deleted": None}

    read_events(gateway, f"/watch?prefix=watched/&last_event_id={ids['watch']}", is_current)


def leave_claim_open(gateway):
    """The lock's request waits under its claim until the gateway is killed."""

    def wait():
        with contextlib.suppress(OSError):
            gateway.attempt(*WAITING)

    def count_claims():
        request = {"prefix": CLAIMS.hex(), "after": "", "limit": 1000, "keys_only": True, "descending": False}
        return len(client.ask(lambda: list(client.addresses), "scanRequest", request)["items"])

    client = wire_client(SEEDS)
    before = count_claims()
    threading.Thread(target=wait, daemon=True).start()
    # The other request would take the key if it came first.
    eventually("the request has its claim", lambda: count_claims() > before)
    eventually("the request waits", lambda: gateway.attempt(*WAITING[:2], {**WAITING[2], "owner": "other", "wait_ms": 0}, *WAITING[3:])[0] == 422)


def require_claims_hold(gateway, stored):
    assert list(gateway.attempt(*INCREMENT)) == stored["increment"]
    assert gateway.get("/kv/counter")["value"] == 5
    assert gateway.attempt(*REFUSED)[0] == 412 and gateway.attempt("GET", "/kv/seat")[0] == 404
    assert gateway.attempt(*WAITING[:2], {**WAITING[2], "owner": "other"}, *WAITING[3:])[0] == 422
    gateway.call("POST", "/lock/release", {"name": "door", "token": stored["door"]})
    status, granted = gateway.attempt(*WAITING)
    assert status == 200 and gateway.get("/lock?name=door")["owner"] == "second", granted


def choose_outage():
    """Returns three nodes without which the accounts have no majority, while most of their copies do."""
    client = wire_client(SEEDS)
    client.refresh()
    names = {address: name for name, address in ADDRESSES.items()}
    placed = {key: [names[client.addresses[node]] for node in client.replicas(key)[:REPLICAS]] for key in (ACCOUNTS, *COPIES)}
    return next(
        lost for lost in itertools.combinations(placed[ACCOUNTS], 3)
        if sum(not set(lost) <= set(placed[copy]) for copy in COPIES) > len(COPIES) / 2
    )


def read_zone_parts():
    client = wire_client(SEEDS)
    client.refresh()
    return {member["name"]: member["zone"] for member in client.ring["layout"]["members"] if "@" in member["zone"]}


def write(programs, destination):
    start_nodes(programs, ZONES)
    gateway = programs.start_gateway(SEEDS, ADMIN_TOKEN)
    gateway.get("/ready")
    stored = {"token": programs.output("token", "create", "copied", "--role", "operator", "--seeds", SEEDS).strip(), "outage": choose_outage()}
    for number in range(100):
        gateway.call("PUT", f"/kv/item/{number:03}", {"value": number})
    stored["ids"] = write_ids(gateway)
    stored["increment"] = gateway.attempt(*INCREMENT)
    gateway.call("PUT", "/kv/seat", {"value": "first"})
    assert (stored["increment"][0], gateway.attempt(*REFUSED)[0]) == (200, 412), stored
    gateway.call("DELETE", "/kv/seat")
    stored["door"] = gateway.call("POST", "/lock/acquire", {"name": "door", "owner": "first", "ttl_sec": 3600})["token"]
    stored["data"] = {"keys": read_keys(gateway), "orders": read_topic(gateway, "orders")}
    stored["placement"] = read_placement(gateway, stored["data"]["keys"])
    stored["zone parts"] = read_zone_parts()
    assert stored["zone parts"], "no zone is split"
    leave_claim_open(gateway)
    programs.kill(*programs.running)
    (programs.folder / "expected.json").write_text(json.dumps(stored, indent=1))
    destination.mkdir(parents=True, exist_ok=True)
    with tarfile.open(destination / "zones.tar.xz", "w:xz") as archive:
        for member in (*ZONES, "expected.json"):
            archive.add(programs.folder / member, member, filter=without_owner)


def check(programs, fixture):
    with tarfile.open(fixture / "zones.tar.xz") as archive:
        archive.extractall(programs.folder)
    stored = json.loads((programs.folder / "expected.json").read_text())
    start_nodes(programs, ZONES)
    # No gateway has run yet, so only the release's copies can prove the token.
    programs.kill(*stored["outage"])
    gateway = programs.start_gateway(SEEDS, ADMIN_TOKEN)
    eventually("the copies prove the token", lambda: role(gateway, stored["token"]) == "operator")
    start_nodes(programs, stored["outage"])
    # An outdated ring spreads itself once all nodes have been alive for ten seconds.
    placement = read_placement(gateway, stored["data"]["keys"])
    found = {"data": {"keys": read_keys(gateway), "orders": read_topic(gateway, "orders")}, "placement": placement}
    problems = list(differences({name: stored[name] for name in found}, found))
    assert not problems and found["data"]["keys"].keys() == stored["data"]["keys"].keys(), problems[:40]
    require_ids_resume(gateway, stored["ids"])
    require_claims_hold(gateway, stored)
    before = read_keys(gateway)
    assert read_zone_parts() == stored.get("zone parts", {})
    eventually("the cluster is healthy", lambda: not problem_kinds(programs))
    assert read_keys(gateway) == before
    print("the ring, the accounts' copies, the claims and the ids are as stored")


if __name__ == "__main__":
    if len(sys.argv) != 4 or sys.argv[1] not in ("write", "open"):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as scratch, Programs(sys.argv[2], Path(scratch)) as processes:
        (write if sys.argv[1] == "write" else check)(processes, Path(sys.argv[3]))
