"""Writes a release's fixture: the data directories of a killed cluster, a backup, and what the release read from them.

    write_fixture.py PROGRAM FOLDER

FOLDER gets data.tar.xz and written-at (seconds since 1970). A fixture is written once, by the release itself.
It needs the Python of `make http-clients`.
"""

import base64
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
from programs import Programs, eventually
from stored_data import (
    ADMIN_TOKEN,
    APPLICATION_PATHS,
    NODES,
    SEEDS,
    differences,
    read_keys,
    reading,
    snapshot,
    start_node,
)

OLD, NEW = "written-first-and-flushed", "written-last-into-the-journal"


def write_accounts(programs):
    """Returns the passwords and tokens; the last token is revoked."""
    passwords = {"fixture-admin": "the first password", "fixture-client": "the second password"}
    for name, password in passwords.items():
        programs.output("user", "add", name, "--role", name.split("-")[1], "--seeds", SEEDS, text=f"{password}\n")
    tokens = {}
    for name, extra in (("unlimited", []), ("limited", ["--lifetime", "90d"]), ("revoked", [])):
        tokens[name] = programs.output("token", "create", name, "--role", "operator", *extra, "--seeds", SEEDS).strip()
    programs.output("token", "revoke", "revoked", "--seeds", SEEDS)
    return {"passwords": passwords, "tokens": tokens}


def write_keys(gateway):
    gateway.call("PUT", "/kv/marker/old", {"value": OLD})
    gateway.call("PUT", "/kv/binary", {"value_base64": base64.b64encode(bytes(range(256))).decode()})
    gateway.call("PUT", "/kv/K%C3%B6ln", {"value": {"list": [1, 2.5, None, True], "text": "a\nb"}})
    gateway.call("PUT", "/kv/expiring", {"value": 1, "ttl": 365 * 86400})
    for number in range(100):
        gateway.call("PUT", f"/kv/item/{number:03}", {"value": {"number": number, "padding": "x" * 600}})
    gateway.call("DELETE", "/kv/item/001")


def write_topics(gateway):
    gateway.call("PUT", "/topics/orders", {"partitions": 3, "retention_ms": 0})
    gateway.call("PUT", "/topics/settings", {"partitions": 1, "cleanup": "compact"})
    gateway.call("PUT", "/topics/unused", {"partitions": 2, "retention_bytes": 1 << 30})
    gateway.call("PUT", "/topics/deleted", {"partitions": 1})
    publish(gateway, "deleted", [{"value": 1}])
    gateway.call("DELETE", "/topics/deleted")
    publish(gateway, "orders", [{"key": "marker", "value": OLD}])
    publish(gateway, "orders", [{"value_base64": "AAH+/w==", "headers": {"kind": "binary"}}])
    for batch in range(10):
        publish(gateway, "orders", [{"key": f"customer-{n}", "value": {"order": batch * 12 + n}} for n in range(12)])
    publish(gateway, "settings", [{"key": f"setting-{n}", "value": n} for n in range(5)])
    gateway.call("POST", "/groups/billing/seek", {"topic": "orders", "offset": 5})


def publish(gateway, topic, records):
    gateway.call("POST", f"/topics/{topic}/records", {"records": records})


def write_fleet(gateway):
    """Leaves one delivery delivered, one assigned and one cancelled."""
    origin, destination = {"lat": 41.9028, "lon": 12.4964}, {"lat": 41.8902, "lon": 12.4922}
    order = {"origin": origin, "destination": destination, "weight": 0.8}
    gateway.call("POST", f"/deliveries/{gateway.call('POST', '/deliveries', order)['id']}/cancel")
    gateway.call("PUT", "/drones/vehicle-1", {"type": "light", "position": origin, "battery": 98})
    for events in (["accepted", "picked_up", "delivered"], ["accepted"]):
        delivery = gateway.call("POST", "/deliveries", order)["id"]

        def is_assigned(delivery=delivery):
            mission = gateway.call("POST", "/drones/vehicle-1/telemetry", {"position": origin, "battery": 98})
            return mission and mission["delivery_id"] == delivery

        eventually("the vehicle has a mission", is_assigned)
        for event in events:
            gateway.call("POST", "/drones/vehicle-1/mission", {"delivery_id": delivery, "event": event})


def write_energy(gateway):
    """Leaves two floors with readings, limits, a silence and an alert."""
    limits = {"kw": 10, "amp": 40, "volt_min": 207, "volt_max": 253, "dkwh": 1}
    gateway.call("PUT", "/admin/thresholds", {"default": limits, "per_floor": {"2": {"kw": 15}}})
    until = datetime.fromtimestamp(time.time() + 7 * 86400, UTC).isoformat(timespec="seconds")
    gateway.call("POST", "/silences", {"piano": 3, "until": until, "comment": "the meter is being replaced"})
    start = time.time() - 1200
    readings = [
        reading(floor, start + 60 * n, 1000 + n / 10, 12 if n == 19 else 6) for n in range(20) for floor in (1, 2)
    ]
    gateway.call("POST", "/readings", readings)
    eventually(
        "the readings are stored", lambda: all(gateway.get(f"/floors/{n}/readings")["count"] == 20 for n in (1, 2))
    )
    eventually("there is an alert", lambda: gateway.get("/notifications")["count"] > 0)
    gateway.call("PUT", "/floors/1", {"name": "Kitchen"})


def fill_memtables(gateway):
    """Writes more than two memtables hold, so that the earlier data reaches SQLite and the topic files."""
    for number in range(30):
        gateway.call("PUT", f"/kv/large/{number:02}", {"value": f"{number} " * 4000})


def write_last_changes(programs, gateway):
    """Overwrites and deletes data that is in SQLite and in topic files, so that only a replayed journal gives the result."""
    gateway.call("PUT", "/kv/item/002", {"value": NEW})
    gateway.call("DELETE", "/kv/item/003")
    publish(gateway, "orders", [{"key": "marker", "value": NEW}])
    programs.output("topic", "consume", "orders", "--group", "shipping", "--seeds", SEEDS)
    gateway.call("POST", "/lock/acquire", {"name": "report", "owner": "fixture", "ttl_sec": 3600})


def require_content_in_every_layer(folder):
    def has(node, pattern, text):
        return any(text.encode() in file.read_bytes() for file in (folder / node).glob(pattern))

    for node in NODES:
        third_release_data.require_runs_and_large_values(folder / node)
        assert has(node, "logs/**/*.log", OLD), f"{node} has flushed nothing"
    assert all(has(node, "journal/*", NEW) for node in NODES)
    assert any(not has(node, "state.sqlite*", NEW) and not has(node, "logs/**/*.log", NEW) for node in NODES)


def without_owner(member):
    member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
    return member


def main(binary, destination):
    # Other scripts import this file without the environment that has Celery.
    import celery_data

    with tempfile.TemporaryDirectory() as name, Programs(binary, Path(name)) as programs:
        folder = Path(name)
        clock = fourth_release_data.HostClock(folder)
        clock.set(fourth_release_data.LEAD_SECONDS)

        def start(node, founders):
            # The small syncs after the last changes must not fill so many segments that these changes are flushed.
            sizes = ("--memtable-bytes", "128KiB", "--journal-segment-bytes", "1MiB")
            flags = (*sizes, *fifth_release_data.TLS_FLAGS, *fifth_release_data.LEAP_FLAGS)
            start_node(programs, node, *flags, founders=founders, **clock.variables)

        fifth_release_data.issue_certificates(programs)
        fifth_release_data.grow_ring(programs, start, SEEDS)
        fourth_release_data.give_lead(programs, clock, SEEDS)
        gateway = programs.start_gateway(SEEDS, ADMIN_TOKEN, STORMO_GATEWAY_SQS="true")
        gateway.get("/ready")
        fifth_release_data.write_leads(programs, gateway, SEEDS, clock)
        fifth = fifth_release_data.write(programs, gateway, SEEDS, start)
        sixth = sixth_release_data.write(programs, gateway, SEEDS, start)
        celery = celery_data.write(gateway)
        accounts = write_accounts(programs)
        write_keys(gateway)
        write_topics(gateway)
        agents = ("dispatcher", "ingestor", "detector")
        for agent in agents:
            programs.start(agent, "agent", agent, "--name", agent, "--seeds", SEEDS)
        write_energy(gateway)
        later = later_data.write(programs, gateway, SEEDS)
        third = third_release_data.write(gateway)
        fourth = fourth_release_data.write(programs, gateway, SEEDS)
        # The fleet comes last, because a vehicle loses its mission after 30 s of silence.
        write_fleet(gateway)
        paths = [*APPLICATION_PATHS, *later["paths"], *third["paths"], *fourth["paths"], *sixth["paths"], *celery["paths"]]
        paths += fourth_release_data.write_fleet(gateway)
        programs.stop(*agents)
        fourth |= fourth_release_data.write_last(programs, gateway, SEEDS)
        fill_memtables(gateway)
        # The next backup stores only its changes from this one.
        programs.output("backup", "save", "backups", "--seeds", SEEDS)
        write_last_changes(programs, gateway)
        expected = snapshot(programs, gateway, SEEDS, accounts, paths)
        changes = list(differences(expected, snapshot(programs, gateway, SEEDS, accounts, paths), drift_seconds=1))
        assert not changes, f"the data is still changing: {changes}"
        third |= third_release_data.leave_work_unfinished(programs, gateway)
        expected["keys"] = read_keys(gateway)
        programs.output("backup", "save", "backups", "--seeds", SEEDS)
        third_release_data.require_work_is_unfinished(gateway)
        programs.kill(*programs.running)
        require_content_in_every_layer(folder)
        sixth_release_data.require_layers(folder / "backups")
        sixth["floors"] = {node: sixth_release_data.read_floor(folder / node) for node in NODES}
        assert any(sixth["floors"].values()), "no node has a floor of promises"

        stored = {"accounts": accounts, "later": later, "third": third, "fourth": fourth, "fifth": fifth, "sixth": sixth}
        stored |= {"celery": celery, "snapshot": expected}
        (folder / "expected.json").write_text(json.dumps(stored, indent=1))
        destination.mkdir(parents=True, exist_ok=True)
        (destination / "written-at").write_text(f"{int(time.time()) + 1}\n")
        with tarfile.open(destination / "data.tar.xz", "w:xz") as archive:
            for member in (*NODES, *fifth_release_data.FOLDERS, "backups", "expected.json"):
                archive.add(folder / member, member, filter=without_owner)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], Path(sys.argv[2]))
