"""Writes and checks what release 0.5.0 added: narrow grants, a rotated token, sessions, a revoked certificate, leads of the time of day,
log cuts, a restored topic and scheduled backups. It also leaves partitions whose min_in_sync dates from a ring of one node."""

import contextlib
import json
import re
import time
import urllib.request
from datetime import datetime

from fourth_release_data import call_sqs
from programs import WAIT_SECONDS, eventually, wire_client
from third_release_data import read_records, read_values, receive

# What the fixture holds beside the nodes and the backup. The authority's key is not kept.
FOLDERS = ("tls-host", "tls-valid", "tls-revoked", "scheduled")
TLS_FLAGS = ("--tls", "tls-host", "--tls-optional")
# The next change forgets a lead that is still on probation.
LEAP_FLAGS = ("--clock-leap-wait", "5s")
GRANTS = ("publish:topic:team.in", "manage:topic:team.own*", "view:topic:cut", "view:queue:cut", "manage:queue:team")
# The topics that are created on one node, with their replication factors. A majority of either is 2.
GROWN_TOPICS = {"grown": 3, "grown-pair": 2}
BACKUP_INTERVAL_SECONDS = 7 * 86400


def publish(gateway, topic, *values):
    return gateway.attempt("POST", f"/topics/{topic}/records", {"records": [{"value": value} for value in values]})


def open_text(gateway, path):
    request = urllib.request.Request(f"http://127.0.0.1:{gateway.port}{path}", headers={"Authorization": f"Bearer {gateway.token}"})
    return gateway.opener.open(request, timeout=WAIT_SECONDS)


def first_event(gateway, path):
    """Returns the fields of a stream's first event that has data, other than `position`."""
    fields = {}
    with open_text(gateway, path) as stream:
        while (line := stream.readline().decode()) and (line != "\n" or "data" not in fields or fields["event"] == "position"):
            name, _, value = line.partition(":")
            fields[name] = value.strip()
    return fields


def backup_metrics(gateway):
    with open_text(gateway, "/metrics") as response:
        return {name: float(value) for name, value in re.findall(r"^stormo_backup_(\w+)_seconds (.+)", response.read().decode(), re.MULTILINE)}


def in_sync(gateway, topic, count):
    """Waits until the topic's only partition has so many in-sync replicas, and returns them with the primary first."""

    def replicas():
        [partition] = gateway.get(f"/topics/{topic}")["partitions"]
        return len(partition["in_sync"]) == count and sorted(partition["in_sync"], key=lambda node: node != partition["primary"])

    return eventually(f"{topic} has {count} in-sync replicas", replicas)


def issue_certificates(programs):
    programs.output("cert", "init")
    programs.output("cert", "node", "tls-host", "127.0.0.1")
    for name in ("tls-valid", "tls-revoked"):
        programs.output("cert", "client", name)


def grow_ring(programs, start_node, seeds):
    """Founds the cluster on one node, creates topics there, and adds two nodes."""
    start_node("n1", founders=1)
    for topic, replicas in GROWN_TOPICS.items():
        programs.output("topic", "create", topic, "--partitions", "1", "--replication-factor", str(replicas), "--seeds", seeds, "--timeout", "60s")
    for name in ("n2", "n3"):
        start_node(name, founders=None)
        eventually(f"{name} joins the ring", lambda name=name: [programs.output("ring", "add", name, "--wait", "--seeds", seeds)])


def read_clocks(seeds):
    client = wire_client(seeds)
    return client.ask(lambda: list(client.addresses), "timeRequest", {})


def write_leads(programs, gateway, seeds, clock):
    """Leaves two records whose append times need different leads. The nodes need `LEAP_FLAGS`."""
    gateway.call("PUT", "/topics/dated", {"partitions": 1})
    for ahead_seconds in (-1800, 0):
        clock.set(ahead_seconds)

        def has_moved(ahead_seconds=ahead_seconds):
            expiry = datetime.fromisoformat(gateway.call("PUT", "/kv/probe", {"value": 1, "ttl": 1})["expires_at"])
            return abs(expiry.timestamp() - time.time() - ahead_seconds) < 60

        eventually("the time of day follows the clocks", has_moved)
        eventually("the lead has outlasted its probation", lambda: (reading := read_clocks(seeds))["time_ms"] >= reading["leads"]["settles_ms"])
        assert publish(gateway, "dated", ahead_seconds)[0] == 200
    earlier, later = (datetime.fromisoformat(record["timestamp"]) for record in read_records(gateway, "dated"))
    assert 1800 <= (later - earlier).total_seconds() < 1900, (earlier, later)
    assert len(read_clocks(seeds)["leads"]["periods"]) >= 2, read_clocks(seeds)


@contextlib.contextmanager
def losing_records(programs, gateway, seeds, start_node, topic):
    """An unclean election loses what is published meanwhile. The topic has one partition, two replicas and a min_in_sync of 1."""
    primary, follower = in_sync(gateway, topic, 2)
    programs.kill(follower)
    in_sync(gateway, topic, 1)
    yield
    programs.kill(primary)
    start_node(follower, founders=None)
    eventually("the follower is elected", lambda: programs.output("topic", "elect", topic, "0", "--node", follower, "--unclean", "--seeds", seeds))
    start_node(primary, founders=None)
    in_sync(gateway, topic, 2)


def write_cut(programs, gateway, seeds, start_node):
    """Loses two records in an unclean election. Both queues have received them, and only `cut` has received since. Returns a void receipt."""
    gateway.call("PUT", "/topics/cut", {"partitions": 1, "replication_factor": 2, "min_in_sync": 1})
    in_sync(gateway, "cut", 2)
    assert publish(gateway, "cut", "kept")[0] == 200
    with losing_records(programs, gateway, seeds, start_node, "cut"):
        assert publish(gateway, "cut", "lost 1", "lost 2")[0] == 200
        for queue in ("cut-idle", "cut"):
            gateway.call("PUT", f"/queues/{queue}", {"topic": "cut", "ack_wait_sec": 43200})
            *finished, void = (message["receipt"] for message in receive(gateway, queue, 3))
            gateway.call("POST", f"/queues/{queue}/ack", {"receipts": finished})
    assert publish(gateway, "cut", "new 1")[0] == 200
    gateway.call("POST", "/queues/cut/ack", {"receipts": [receive(gateway, "cut", 1)[0]["receipt"]]})
    assert publish(gateway, "cut", "new 2")[0] == 200
    assert read_values(gateway, "cut") == ["kept", "new 1", "new 2"]
    return void


def write_restored_topic(programs, gateway, seeds):
    """Sets a topic back to a scheduled backup, and returns a stream position from before."""
    gateway.call("PUT", "/topics/restored", {"partitions": 1})
    assert publish(gateway, "restored", "first", "second")[0] == 200
    position = first_event(gateway, "/topics/restored/stream?from=earliest")["id"]
    programs.start("backup", "backup", "run", "scheduled", "--cron", "0 3 * * 0", "--keep", "24h,14d", "--then", "true", "--seeds", seeds)
    eventually("the backup is saved and copied", lambda: "copy_age" in backup_metrics(gateway) and "age" in backup_metrics(gateway))
    programs.stop("backup")
    assert publish(gateway, "restored", "undone")[0] == 200
    programs.output("backup", "restore", "scheduled", "--topic", "restored", "--overwrite", "--seeds", seeds)
    return position


def write_credentials(programs, gateway, seeds):
    def token(*arguments):
        return json.loads(programs.output("token", *arguments, "-o", "json", "--seeds", seeds))

    gateway.call("PUT", "/topics/team.in", {"partitions": 1})
    gateway.call("PUT", "/queues/team", {"topic": "team.in"})
    account = {"username": "fixture-operator", "password": "the fourth password"}
    gateway.call("PUT", "/users/fixture-operator", {"role": "operator", "password": account["password"]})
    team = token("create", "team", *(word for grant in GRANTS for word in ("--allow", grant)))["token"]
    eventually("the gateway knows the accounts", lambda: role(gateway, team))
    sessions = [gateway.call("POST", "/login", account)["token"] for _ in range(2)]
    assert gateway.attempt("POST", "/logout", token=sessions[1])[0] == 204
    programs.output("cert", "revoke", "tls-revoked", "--tls", "tls-valid", "--seeds", seeds)
    require_certificate_is_revoked(programs, seeds)
    rotated = [token("create", "rotated", "--role", "client", "--sqs"), token("rotate", "rotated", "--overlap", "7d")]
    return {"team": team, "sessions": sessions, "rotated": rotated}


def write(programs, gateway, seeds, start_node):
    """Returns what `require_work_goes_on` needs."""
    for topic, replicas in GROWN_TOPICS.items():
        in_sync(gateway, topic, replicas)
        assert publish(gateway, topic, "grown")[0] == 200
    return {
        "void_receipt": write_cut(programs, gateway, seeds, start_node),
        "position": write_restored_topic(programs, gateway, seeds),
        **write_credentials(programs, gateway, seeds),
    }


def role(gateway, token):
    return gateway.attempt("GET", "/session", token=token)[1]["role"]


def require_certificate_is_revoked(programs, seeds):
    def connects(certificate):
        return programs.attempt("kv", "get", "begun", "--tls", certificate, "--seeds", seeds, "--timeout", "3s").returncode == 0

    eventually("only the valid certificate connects", lambda: not connects("tls-revoked") and connects("tls-valid"))


def require_grants_hold(gateway, token):
    for method, path, body, expected in (
        ("POST", "/topics/team.in/records", {"records": [{"value": 1}]}, 200),
        ("GET", "/topics/team.in/records?partition=0", None, 403),
        ("GET", "/topics/cut", None, 200),
        ("GET", "/topics/cut/records?partition=0", None, 403),
        ("GET", "/queues/cut", None, 200),
        ("POST", "/queues/cut/purge", None, 403),
        ("POST", "/queues/team/purge", None, 204),
        ("POST", "/queues/team/receive", {}, 403),
        ("PUT", "/topics/team.own", {"partitions": 1}, 201),
        ("PUT", "/topics/team.other", {"partitions": 1}, 403),
    ):
        status, response = gateway.attempt(method, path, body, token)
        assert status == expected, f"{method} {path}: {status} {response}"


def require_overlap_holds(gateway, stored):
    """The stored overlap also outlasts a further rotation."""
    newest = gateway.call("POST", "/tokens/rotated/rotate", {"overlap_sec": 600})
    eventually("the gateway knows the rotation", lambda: role(gateway, newest["token"]))
    for secret in stored:
        assert role(gateway, secret["token"]) == "client"
        call_sqs(gateway, secret, "ListQueues")


def require_queues_follow_cut(gateway, void_receipt):
    for queue, values in (("cut", ["new 2"]), ("cut-idle", ["new 1", "new 2"])):
        assert [message["value"] for message in receive(gateway, queue, len(values))] == values
    gateway.attempt("POST", "/queues/cut/ack", {"receipts": [void_receipt]})
    assert gateway.get("/queues/cut")["in_flight"] == 1, "the receipt of a lost record has settled its successor"


def require_minimum_is_corrected(programs, gateway, is_stored_right):
    """Kills a node. Release 0.5.0 then acknowledges a record that only the primary has."""

    def is_stored(topic):
        pattern = rf"min_in_sync changed from 1 to 2 for .*\b{topic}(?!-)"
        return any(re.search(pattern, log.read_text()) for log in programs.folder.glob("n?.log"))

    eventually("the primaries have stored a majority", lambda: is_stored_right or all(map(is_stored, GROWN_TOPICS)))
    _, follower = in_sync(gateway, "grown-pair", 2)
    in_sync(gateway, "grown", 3)
    programs.kill(follower)
    in_sync(gateway, "grown", 2)
    assert publish(gateway, "grown", "on two disks")[0] == 200
    status, response = publish(gateway, "grown-pair", "on one disk")
    assert status == 503 and "2 in-sync replicas are needed" in response["detail"], (status, response)


def require_work_goes_on(programs, gateway, seeds, stored, is_restored, has_right_minimum):
    require_grants_hold(gateway, stored["team"])
    require_certificate_is_revoked(programs, seeds)
    require_queues_follow_cut(gateway, stored["void_receipt"])
    event = first_event(gateway, f"/topics/restored/stream?last_event_id={stored['position']}")
    assert (event["event"], json.loads(event["data"]).get("value")) == ("record", "second"), event
    programs.output("backup", "verify", "scheduled")
    require_overlap_holds(gateway, stored["rotated"])
    if not is_restored:
        assert [role(gateway, session) for session in stored["sessions"]] == ["operator", None]
        metrics = eventually("the gateway reports the backups", lambda: backup_metrics(gateway))
        assert metrics["interval"] == BACKUP_INTERVAL_SECONDS and max(metrics["age"], metrics["copy_age"]) < 1800, metrics
        require_minimum_is_corrected(programs, gateway, has_right_minimum)
