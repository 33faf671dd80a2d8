"""Writes and checks what release 0.6.0 added: layered backups, the floor of promises, closed letters after an unclean election, copied
jobs, the outcomes of purged messages and several overlaps of a token. Celery's large values are in celery_data.py."""

import contextlib
import json
import shutil
import sqlite3
import tempfile

from fifth_release_data import losing_records, role
from programs import Programs, eventually, wire_client
from third_release_data import receive

PROMISES_FACT = 13
# A laggard gets a copy once 100 later jobs are settled.
LATER_JOBS = 120


def publish(gateway, topic, *values):
    """The records share a key, and so a partition."""
    gateway.call("POST", f"/topics/{topic}/records", {"records": [{"key": "k", "value": value} for value in values]})


def partitions(gateway, topic):
    return gateway.get(f"/topics/{topic}")["partitions"]


def is_empty(gateway, topic):
    return not any(gateway.get(f"/topics/{topic}/records?partition={item['partition']}")["records"] for item in partitions(gateway, topic))


def wait_for_replicas(gateway, topic, count):
    eventually(f"{topic} has {count} in-sync replicas", lambda: all(len(item["in_sync"]) == count for item in partitions(gateway, topic)))


def settle(gateway, queue, action, messages, **members):
    assert not gateway.call("POST", f"/queues/{queue}/{action}", {"receipts": [message["receipt"] for message in messages], **members})["stale"]


def listed_values(gateway, queue, state):
    return [item["value"] for item in gateway.get(f"/queues/{queue}/messages?state={state}")["items"]]


def read_system_key(seeds, name):
    return wire_client(seeds).read(b"\0" + name.encode())[0]


def write_closed_letters(programs, gateway, seeds, start_node):
    """Closes two letters that an unclean election then loses. Of the two that take their offsets, the first is closed."""

    def reject(*values):
        publish(gateway, "closing", *values)
        settle(gateway, "closing", "reject", receive(gateway, "closing", len(values)), reason="no such customer")
        eventually("the letters are written", lambda: listed_values(gateway, "closing", "dead") == list(values))

    def discard(*values):
        letters = [item["id"] for item in gateway.get("/queues/closing/messages?state=dead")["items"] if item["value"] in values]
        assert gateway.call("POST", "/queues/closing/discard", {"ids": letters})["count"] == len(values)

    gateway.call("PUT", "/topics/closing.dead", {"partitions": 1, "replication_factor": 2, "min_in_sync": 1, "retention_ms": 0})
    wait_for_replicas(gateway, "closing.dead", 2)
    unmarked_bytes = len(read_system_key(seeds, "topic/closing.dead"))
    gateway.call("PUT", "/queues/closing", {"topic": "closing", "owns_topic": True})
    reject("first")
    discard("first")
    with losing_records(programs, gateway, seeds, start_node, "closing.dead"):
        wait_for_replicas(gateway, "closing", 2)
        reject("lost 1", "lost 2")
        discard("lost 1", "lost 2")
    wait_for_replicas(gateway, "closing", 3)
    reject("closed", "open")
    discard("closed")
    eventually("the settled jobs have left the topic", lambda: is_empty(gateway, "closing"))
    queue_id = int.from_bytes(read_system_key(seeds, "queue/closing/definition")[1:9], "little")
    assert read_system_key(seeds, f"queue/closing/{queue_id:016x}/letters")[0] == 2, "the closed letters have no epoch"
    # A new gateway sweeps the queue at its first use, and marks the closed letters in their topic's register.
    with Programs(programs.binary, programs.folder) as others:
        other = others.start_gateway(seeds, gateway.token)
        other.get("/ready")
        other.call("POST", "/queues/closing/receive", {})
        eventually("the closed letters have begun to age", lambda: len(read_system_key(seeds, "topic/closing.dead")) > unmarked_bytes)


def write_copied_jobs(gateway):
    """Leaves a delayed job and one in its fourth attempt, whose records are gone. Returns the second one's receipt."""
    gateway.call("PUT", "/queues/lagging", {"topic": "lagging", "owns_topic": True, "ack_wait_sec": 43200, "max_attempts": 10})
    publish(gateway, "lagging", "delayed")
    settle(gateway, "lagging", "nack", receive(gateway, "lagging", 1), delay_sec=7200)
    publish(gateway, "lagging", "failing")
    for _ in range(3):
        settle(gateway, "lagging", "nack", receive(gateway, "lagging", 1), delay_sec=0)
    [failing] = receive(gateway, "lagging", 1)
    publish(gateway, "lagging", *range(LATER_JOBS))
    settle(gateway, "lagging", "ack", receive(gateway, "lagging", LATER_JOBS))

    def is_log_free():
        assert not gateway.call("POST", "/queues/lagging/receive", {})["messages"]
        return is_empty(gateway, "lagging")

    eventually("the copies have freed the log", is_log_free)
    return failing["receipt"]


def write_purge(gateway):
    gateway.call("PUT", "/topics/purged", {"partitions": 1})
    gateway.call("PUT", "/queues/purged", {"topic": "purged"})
    publish(gateway, "purged", "acknowledged")
    settle(gateway, "purged", "ack", receive(gateway, "purged", 1))
    publish(gateway, "purged", "purged")
    gateway.call("POST", "/queues/purged/purge")


def write_overlaps(programs, seeds):
    commands = [("create", "overlapping", "--role", "client"), *[("rotate", "overlapping", "--overlap", "7d")] * 2]
    return [json.loads(programs.output("token", *command, "-o", "json", "--seeds", seeds))["token"] for command in commands]


def write(programs, gateway, seeds, start_node):
    """Returns what `require_work_goes_on` needs, and under "paths" the views that a snapshot must include."""
    write_closed_letters(programs, gateway, seeds, start_node)
    write_purge(gateway)
    paths = ["/queues/lagging/messages?state=copied", "/queues/purged/messages/0@0", "/queues/purged/messages/0@1"]
    return {"receipt": write_copied_jobs(gateway), "tokens": write_overlaps(programs, seeds), "paths": paths}


def read_floor(directory):
    """Returns the time of a stopped node's floor of promises. SQLite opens a copy, because it would write to the original."""
    with tempfile.TemporaryDirectory() as name:
        for file in directory.glob("state.sqlite*"):
            shutil.copy(file, name)
        with contextlib.closing(sqlite3.connect(f"{name}/state.sqlite")) as database:
            [[fact]] = database.execute("SELECT value FROM facts WHERE fact = ?", [PROMISES_FACT])
    assert fact[0] == 1, fact
    return int.from_bytes(fact[1:9], "little")


def require_layers(backups):
    """The newest backup must need its layers."""
    heading, _, text = max(backups.glob("*/manifest")).read_text().partition("\n")
    assert heading.startswith("stormo-backup 2 ") and json.loads(text)["layers"], heading


def require_floor_has_risen(programs, seeds, floors, start_node):
    """The floor goes on from the stored one. A planned stop stores it, and a compaction moves it to SQLite."""
    node = min(floors.keys() & programs.running.keys())
    programs.stop(node)
    start_node(node)
    eventually(f"{node} has flushed", lambda: programs.output("node", "compact", node, "--seeds", seeds))
    programs.stop(node)
    assert read_floor(programs.folder / node) > max(floors.values()), f"the floor of {node} has not risen"


def require_work_goes_on(gateway, stored):
    assert [role(gateway, token) for token in stored["tokens"]] == ["client"] * 3

    assert listed_values(gateway, "closing", "dead") == ["open"]
    assert gateway.call("POST", "/queues/closing/redrive", {})["count"] == 1
    assert [message["value"] for message in receive(gateway, "closing", 1)] == ["open"]

    settle(gateway, "lagging", "nack", [stored], delay_sec=0)
    [message] = receive(gateway, "lagging", 1)
    assert (message["value"], message["attempt"]) == ("failing", 5), message
    settle(gateway, "lagging", "ack", [message])
    assert listed_values(gateway, "lagging", "copied") == listed_values(gateway, "lagging", "delayed") == ["delayed"]
