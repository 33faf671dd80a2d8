"""Checks that a build reads everything that a release stored.

    stored_data.py open|restore|salvage|celery PROGRAM FOLDER

`open` starts the killed cluster of the fixture in FOLDER, `restore` restores its backup into one new node, and `salvage` does
the same with a backup salvaged from two of its three data directories. The wall clock must stand shortly after FOLDER/written-at,
or expiry and retention remove data; ReleasedTests sets it. `celery` starts the killed cluster and a worker, so it needs the Python of
`make http-clients`.
"""

import json
import sys
import tarfile
import tempfile
import time
from datetime import UTC, datetime
from pathlib import Path

import fifth_release_data
import fourth_release_data
import later_data
import sixth_release_data
import third_release_data
from programs import Programs, eventually, free_port

# The stored ring names these addresses. They lie between the ports of the other tests and the ephemeral ones.
NODES = {"n1": "127.0.0.1:31501", "n2": "127.0.0.1:31502", "n3": "127.0.0.1:31503"}
SEEDS = ",".join(NODES.values())
ADMIN_TOKEN = "the-token-of-the-fixture"
# These are stored in the cluster's time. While that is ahead of the time of day, it stands still when all nodes are off, so they move.
CLUSTER_TIMES = ("/expires_at", "/deliver_at", "/dead_at")
APPLICATION_PATHS = (
    "/deliveries",
    "/drones",
    "/drones/vehicle-1/mission",
    "/zones",
    "/floors",
    "/floors/1/readings",
    "/floors/2/readings",
    "/floors/1/baseline",
    "/admin/thresholds",
    "/notifications",
    "/silences",
)


def start_node(programs, name, *extra, founders=3, **variables):
    """Without `founders` the node waits to be added, or resumes."""
    expect = ["--bootstrap-expect", str(founders)] if founders else []
    seeds = NODES[name] if founders == 1 else SEEDS
    programs.start(name, "node", "--name", name, "--listen", NODES[name], "--seeds", seeds, *expect, "--data", name, *extra, **variables)


def reading(floor, seconds, register_kwh, power_kw):
    return {
        "piano": floor,
        "sensore1_kwh": register_kwh,
        "sensore2_kw": power_kw,
        "sensore3_corrente": 16.8,
        "sensore3_tensione": 231.5,
        "timestamp": datetime.fromtimestamp(seconds, UTC).isoformat(timespec="seconds"),
    }


def read_keys(gateway):
    keys, cursor = {}, ""
    while cursor is not None:
        page = gateway.get(f"/kv?limit=1000{cursor and '&cursor=' + cursor}")
        keys, cursor = keys | {item["key"]: item for item in page["items"]}, page["next_cursor"]
    return keys


def read_topic(gateway, name):
    topic = gateway.get(f"/topics/{name}")
    partitions = []
    for partition in range(topic["configuration"]["partitions"]):
        records, offset = [], None
        while True:
            start = "" if offset is None else f"&offset={offset}"
            page = gateway.get(f"/topics/{name}/records?partition={partition}{start}&limit=1000")
            records += page["records"]
            if page["next_offset"] == offset:
                break
            offset = page["next_offset"]
        partitions.append({"records": records, "end": offset})
    return {"configuration": topic["configuration"], "partitions": partitions}


def read_group(gateway, name):
    partitions = gateway.get(f"/groups/{name}")["partitions"]
    return {
        f"{p['topic']}/{p['partition']}": p["committed_offset"] for p in partitions if p["committed_offset"] is not None
    }


def read_accounts(programs, gateway, seeds, accounts):
    def session(token):
        return gateway.attempt("GET", "/session", token=token)[1].get("role")

    def sign_in(name, password):
        return session(gateway.call("POST", "/login", {"username": name, "password": password})["token"])

    tokens = json.loads(programs.output("token", "list", "-o", "json", "--seeds", seeds))
    return {
        "users": json.loads(programs.output("user", "list", "-o", "json", "--seeds", seeds)),
        # Reading a token's role is a use of it.
        "tokens": [{field: value for field, value in token.items() if field != "last_used"} for token in tokens],
        "roles by password": {name: sign_in(name, password) for name, password in accounts["passwords"].items()},
        "roles by token": {name: session(token) for name, token in accounts["tokens"].items()},
    }


def snapshot(programs, gateway, seeds, accounts, paths):
    """Reads all keys, records, group positions, queues and accounts, and the applications' views at `paths`."""
    groups = {group["name"]: read_group(gateway, group["name"]) for group in gateway.get("/groups")["items"]}
    return {
        "keys": read_keys(gateway),
        "topics": {topic["name"]: read_topic(gateway, topic["name"]) for topic in gateway.get("/topics")["items"]},
        "groups": {name: positions for name, positions in groups.items() if positions},
        "queues": later_data.read_queues(gateway),
        "accounts": read_accounts(programs, gateway, seeds, accounts),
        "applications": {path: gateway.get(path) for path in paths},
    }


def differences(expected, found, path="", drift_seconds=0):
    """Yields where `found` differs. It may have fields that the release did not have, and ends of durations that have drifted."""
    if isinstance(expected, dict) and isinstance(found, dict):
        for name, value in expected.items():
            yield from differences(value, found.get(name, "(absent)"), f"{path}/{name}", drift_seconds)
    elif isinstance(expected, list) and isinstance(found, list) and len(expected) == len(found):
        for index, pair in enumerate(zip(expected, found, strict=True)):
            yield from differences(*pair, f"{path}/{index}", drift_seconds)
    elif expected != found and not (path.endswith(CLUSTER_TIMES) and is_near(expected, found, drift_seconds)):
        yield f"{path}: expected {str(expected)[:200]}, found {str(found)[:200]}"


def is_near(expected, found, seconds):
    return found != "(absent)" and abs(datetime.fromisoformat(found) - datetime.fromisoformat(expected)).total_seconds() <= seconds


def accept_rewritten_keys(expected, found):
    """A restore writes each key again: it gets a new version, and its expiry moves by the duration of the write."""
    for name in expected["keys"].keys() & found["keys"].keys():
        before, after = expected["keys"][name], found["keys"][name]
        before.pop("version", None)
        if "expires_at" in before and "expires_at" in after:
            moved = datetime.fromisoformat(after["expires_at"]) - datetime.fromisoformat(before["expires_at"])
            if abs(moved.total_seconds()) < 60:
                del before["expires_at"]


def restore(programs, backups, flags):
    seeds = f"127.0.0.1:{free_port()}"
    programs.start(
        "new", "node", "--name", "new", "--listen", seeds, "--seeds", seeds, "--bootstrap-expect", "1", "--data", "new", *flags
    )
    programs.output("backup", "restore", backups, "--seeds", seeds, "--timeout", "60s")
    return seeds


def require_work_goes_on(programs, gateway, seeds, expected):
    """Publishes after the stored records, and lets both applications continue from their stored state."""
    [place] = gateway.call("POST", "/topics/orders/records", {"records": [{"key": "marker", "value": 1}]})["offsets"]
    assert place["offset"] == expected["topics"]["orders"]["partitions"][place["partition"]]["end"], place

    programs.start("ingestor", "agent", "ingestor", "--name", "ingestor", "--seeds", seeds)
    programs.start("detector", "agent", "detector", "--name", "detector", "--seeds", seeds)

    def consumption():
        return round(sum(hour.get("kwh") or 0 for hour in gateway.get("/floors/1/consumption?by=hour")["items"]), 2)

    assert consumption() == 1.9, consumption()
    gateway.call("POST", "/readings", reading(1, time.time(), 1002.1, 6))
    eventually("the new reading adds to the stored consumption", lambda: consumption() == 2.1)
    stored = expected["applications"]["/floors/1/readings"]["count"]
    eventually("the new reading is stored", lambda: gateway.get("/floors/1/readings")["count"] == stored + 1)

    delivery = expected["applications"]["/drones/vehicle-1/mission"]["delivery_id"]
    for event in ("picked_up", "delivered"):
        gateway.call("POST", "/drones/vehicle-1/mission", {"delivery_id": delivery, "event": event})
    assert gateway.get(f"/deliveries/{delivery}")["status"] == "delivered"


def main(way, binary, fixture):
    age = time.time() - int((fixture / "written-at").read_text())
    assert 0 <= age < 1800, f"the wall clock stands {age:.0f} s after the fixture was written"
    with tempfile.TemporaryDirectory() as name, Programs(binary, Path(name)) as programs:
        with tarfile.open(fixture / "data.tar.xz") as archive:
            archive.extractall(name)
        stored = json.loads(Path(name, "expected.json").read_text())
        flags = fifth_release_data.TLS_FLAGS if "fifth" in stored else ()
        if way in ("open", "celery"):
            for node in NODES:
                start_node(programs, node, *flags)
            seeds = SEEDS
        elif way == "salvage":
            print(programs.output("backup", "salvage", "n1", "n3", "--to", "salvaged"))
            seeds = restore(programs, "salvaged", flags)
        else:
            seeds = restore(programs, "backups", flags)
        gateway = programs.start_gateway(seeds, ADMIN_TOKEN, STORMO_GATEWAY_SQS="true")
        gateway.get("/ready")
        if way == "celery":
            import celery_data

            celery_data.require_work_goes_on(gateway, stored["celery"])
            print("Celery's tasks and results are as stored")
            return
        expected = stored["snapshot"]
        if "fourth" in stored and way != "open":
            fourth_release_data.accept_restored_letters(expected)
        has_lost_lead = "fourth" in stored and "fifth" not in stored and way != "open"
        if has_lost_lead:
            fourth_release_data.expect_lead_of_backup(expected, stored["fourth"], is_salvaged=way == "salvage")
        if "batched" in stored.get("fourth", {}):
            fourth_release_data.expect_readings_as_keys(gateway, read_keys, expected, stored["fourth"])
        added = later_data.choose_missing_zone(gateway, stored["later"]) if "later" in stored else set()
        found = snapshot(programs, gateway, seeds, stored["accounts"], expected["applications"])
        if way != "open":
            accept_rewritten_keys(expected, found)
        problems = list(differences(expected, found, drift_seconds=120 if "fourth" in stored else 0))
        problems += [f"/keys/{key}: unexpected" for key in found["keys"].keys() - expected["keys"].keys() - added]
        problems += ["/topics/deleted: unexpected"] if "deleted" in found["topics"] else []
        assert not problems, "\n".join([f"{len(problems)} differences:", *problems[:40]])
        # A backup has no locks.
        status, _ = gateway.attempt("POST", "/lock/acquire", {"name": "report", "owner": "other"})
        assert status == (409 if way == "open" else 200), f"acquiring the stored lock answers {status}"
        require_work_goes_on(programs, gateway, seeds, expected)
        if "third" in stored:
            third_release_data.require_work_goes_on(programs, gateway, seeds, stored["third"], is_restored=way != "open", is_copy_due=not has_lost_lead)
        if "fourth" in stored:
            fourth_release_data.require_work_goes_on(gateway, stored["fourth"], is_restored=way != "open")
        if "later" in stored:
            later_data.require_work_goes_on(gateway, stored["later"])
        if "sixth" in stored:
            sixth_release_data.require_work_goes_on(gateway, stored["sixth"])
        if "fifth" in stored:
            fifth_release_data.require_work_goes_on(programs, gateway, seeds, stored["fifth"], is_restored=way != "open", has_right_minimum="sixth" in stored)
        if "sixth" in stored and way == "open":
            sixth_release_data.require_floor_has_risen(programs, seeds, stored["sixth"]["floors"], lambda node: start_node(programs, node, *flags))
        records = sum(len(p["records"]) for topic in expected["topics"].values() for p in topic["partitions"])
        print(f"{len(expected['keys'])} keys, {records} records and {len(expected['groups'])} groups are as stored")


if __name__ == "__main__":
    if len(sys.argv) != 4 or sys.argv[1] not in ("open", "restore", "salvage", "celery"):
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2], Path(sys.argv[3]))
