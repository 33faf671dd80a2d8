"""Writes and checks what release 0.4.0 added: a cluster time with a lead, owning and SQS queues, access keys, write ids, batches of
imported readings, qualities, waste, occupancy and the checkpoint of orders."""

import hashlib
import hmac
import json
import os
import shutil
import subprocess
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

from programs import eventually
from third_release_data import read_values, receive

LEAD_SECONDS = 3600
FILE_FLOOR, LIVE_FLOOR = 8, 9
# More readings than one batch holds.
FILE_HOURS = 1200
BASE_KW, WASTED_KW = 20, 12


class HostClock:
    """The wall clock of the processes that get `variables`."""

    def __init__(self, folder):
        source = Path(__file__).parents[1] / "Soak/host.c"
        subprocess.run([shutil.which("cc") or "clang", "-shared", "-fPIC", "-o", folder / "host.so", source], check=True)
        self.file = folder / "host"
        self.file.write_bytes(bytes(12))
        self.variables = {"LD_PRELOAD": str(folder / "host.so"), "SOAK_HOST": str(self.file)}

    def set(self, ahead_seconds):
        with self.file.open("r+b") as file:
            file.seek(4)
            file.write(ahead_seconds.to_bytes(4, "little", signed=True))


def cluster_seconds(gateway):
    """The time that versions carry, in seconds since 1970."""
    gateway.call("GET", "/kv?limit=1")
    return (int(gateway.headers["Stormo-Time"], 16) >> 16) / 1000


def give_lead(programs, clock, seeds):
    """Sets right the clocks with which the nodes have started."""

    def has_lead():
        return "ahead of the time of day" in programs.attempt("status", "--seeds", seeds).stdout

    eventually("the cluster has begun", lambda: programs.attempt("kv", "put", "begun", "1", "--seeds", seeds).returncode == 0)
    clock.set(0)
    eventually("the cluster has a lead", has_lead)


def call_sqs(gateway, key, action, **members):
    """Sends an action of the JSON protocol with Signature Version 4."""
    stamp = f"{datetime.now(UTC):%Y%m%dT%H%M%SZ}"
    scope = f"{stamp[:8]}/eu-south-1/sqs/aws4_request"
    signed = {"host": f"127.0.0.1:{gateway.port}", "x-amz-date": stamp, "x-amz-target": f"AmazonSQS.{action}"}
    lines = [f"{name}:{value}" for name, value in signed.items()]
    request = "\n".join(["POST", "/", "", *lines, "", ";".join(signed), hashlib.sha256(json.dumps(members).encode()).hexdigest()])
    signature = f"AWS4{key['secret_access_key']}".encode()
    for text in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"):
        signature = hmac.digest(signature, text.encode(), "sha256")
    credential = f"Credential={key['access_key_id']}/{scope}, SignedHeaders={';'.join(signed)}, Signature={signature.hex()}"
    headers = signed | {"Authorization": f"AWS4-HMAC-SHA256 {credential}", "Content-Type": "application/x-amz-json-1.0"}
    status, response = gateway.attempt("POST", "/", members, headers=headers)
    assert status == 200, f"{action}: {status} {response}"
    return response


def write_sqs(programs, gateway, seeds):
    """Leaves a standard queue with a message in flight and a waiting one, and a FIFO queue with two messages of one group."""
    key = json.loads(programs.output("token", "create", "sqs", "--role", "operator", "--sqs", "-o", "json", "--seeds", seeds))
    eventually("the gateway knows the access key", lambda: [call_sqs(gateway, key, "ListQueues")])
    standard = call_sqs(gateway, key, "CreateQueue", QueueName="mails", Attributes={"VisibilityTimeout": "43200"}, tags={"team": "a"})
    call_sqs(gateway, key, "SendMessage", **standard, MessageBody="in flight")
    [message] = call_sqs(gateway, key, "ReceiveMessage", **standard, WaitTimeSeconds=20)["Messages"]
    attributes = {"kind": {"DataType": "String", "StringValue": "welcome"}}
    call_sqs(gateway, key, "SendMessage", **standard, MessageBody="waiting", MessageAttributes=attributes)
    fifo = call_sqs(gateway, key, "CreateQueue", QueueName="payments.fifo", Attributes={"FifoQueue": "true"})
    first, _ = (send_payment(gateway, key, fifo, body) for body in ("first", "second"))
    return {"key": key, "receipt": message["ReceiptHandle"], "first_payment": first}


def send_payment(gateway, key, queue, body):
    return call_sqs(gateway, key, "SendMessage", **queue, MessageBody=body, MessageGroupId="g", MessageDeduplicationId=body)["MessageId"]


def read_owned(gateway):
    partitions = range(gateway.get("/topics/owned")["configuration"]["partitions"])
    return [record["value"] for number in partitions for record in gateway.get(f"/topics/owned/records?partition={number}")["records"]]


def write_owning_queue(gateway):
    """Leaves a queue whose settled job has left its topic, with a job that waits."""
    gateway.call("PUT", "/queues/owner", {"topic": "owned", "owns_topic": True})
    gateway.call("POST", "/topics/owned/records", {"records": [{"key": "k", "value": "settled"}]})
    gateway.call("POST", "/queues/owner/ack", {"receipts": [receive(gateway, "owner", 1)[0]["receipt"]]})
    gateway.call("POST", "/topics/owned/records", {"records": [{"key": "k", "value": "waiting"}]})
    eventually("the settled job has left the topic", lambda: read_owned(gateway) == ["waiting"])


def publish_once(gateway, query):
    return gateway.attempt("POST", f"/topics/once/records?{query}", {"records": [{"value": "once"}]})


def write_with_ids(gateway):
    """Leaves a publish whose first attempt has stored no response, and returns its write id."""
    gateway.call("PUT", "/topics/once", {"partitions": 1})
    eventually("the gateway takes write ids", lambda: gateway.get("/topics/once") and gateway.headers["Stormo-Time"])
    write_id = f"w1.{gateway.headers['Stormo-Time']}.0.{os.urandom(16).hex()}"
    assert publish_once(gateway, f"first={write_id}")[0] == 200
    return write_id


def meter_hours(end, count):
    """Yields the time, register and power of a steady meter, which has a load left on in its last night but one."""
    register = 1000
    for hour in range(count, -1, -1):
        moment = end - timedelta(hours=hour)
        power = BASE_KW + (WASTED_KW if 38 < hour <= 52 else 0) + (15 if 8 <= moment.hour < 18 else 0)
        yield moment, register, power
        register += power


def write_meters(programs, gateway, seeds):
    """Imports a long file whose register stalls for a day, and sends three weeks of live readings. Both have a wasteful night."""
    end = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
    rows = list(meter_hours(end, FILE_HOURS))
    stalled = rows[524][1] - rows[500][1]
    lines = [f"{at:%FT%TZ},{kwh if n <= 500 else max(kwh - stalled, rows[500][1])},{kw}" for n, (at, kwh, kw) in enumerate(rows)]
    (programs.folder / "long.csv").write_text("\n".join(["timestamp,energy_kwh,power_kw", *lines, ""]))
    programs.attempt("energy", "import", "long.csv", "--floor", str(FILE_FLOOR), "--seeds", seeds)
    span = f"from={rows[0][0]:%FT%TZ}&to={end:%FT%TZ}"
    report = f"/building/report?floor={FILE_FLOOR}&{span}"
    assert [item["cause"] for item in gateway.get(report)["nodes"][0]["review"]] == ["stall"], gateway.get(report)

    limits = gateway.get("/admin/thresholds")
    gateway.call("PUT", "/admin/thresholds", {"default": limits["default"], "per_floor": limits["per_floor"] | {LIVE_FLOOR: {"kw": 99, "dkwh": 99}}})
    readings = [{"piano": LIVE_FLOOR, "timestamp": f"{at:%FT%TZ}", "sensore1_kwh": kwh, "sensore2_kw": kw} for at, kwh, kw in meter_hours(end, 500)]
    gateway.call("POST", "/readings", readings)
    eventually("the readings are stored", lambda: gateway.get(f"/floors/{LIVE_FLOOR}/readings?limit=1000")["count"] == len(readings))
    eventually("there is an alert about waste", lambda: any(item["type"] == "waste" for item in gateway.get("/notifications")["items"]))
    waste = f"/building/waste?floor={FILE_FLOOR}&{span}"
    assert gateway.get(waste)["count"] == 1, gateway.get(waste)
    return {"report": report, "paths": [waste, f"/floors/{FILE_FLOOR}/readings?limit=1000", f"/floors/{FILE_FLOOR}/consumption?by=day&{span}"]}


def write_fleet(gateway):
    """Leaves a vehicle that fell silent in the air, and a checkpoint with the open order. Returns the paths of their views."""
    position = {"lat": 41.88, "lon": 12.47}
    rates = {"climb_speed": 3, "descent_speed": 1.5, "landing_speed": 0.5}
    gateway.call("PUT", "/drones/vehicle-2", {"type": "light", "position": position, "battery": 90, **rates})

    def has_leg():
        gateway.call("POST", "/drones/vehicle-2/telemetry", {"position": position, "battery": 90, "altitude": 60})
        return "leg" in gateway.get("/kv/drone:vehicle-2")["value"]

    eventually("the vehicle occupies its leg", has_leg)
    delivery = gateway.get("/drones/vehicle-1/mission")["delivery_id"]
    eventually("the checkpoint has the open order", lambda: delivery in json.dumps(gateway.get("/kv/deliveries_open")))
    return ["/drones/vehicle-2", "/deliveries?status=assigned"]


def write(programs, gateway, seeds):
    """Returns what `require_work_goes_on` needs, and under "paths" the views that a snapshot must include."""
    write_owning_queue(gateway)
    return write_meters(programs, gateway, seeds)


def write_last(programs, gateway, seeds):
    """Writes what lasts only for minutes."""
    return {"sqs": write_sqs(programs, gateway, seeds), "write_id": write_with_ids(gateway), "cluster_seconds": cluster_seconds(gateway)}


def expect_lead_of_backup(expected, stored, is_salvaged):
    """Release 0.4.0 does not record the lead, so the deadlines of queues end that much later, as do a salvage's expiries
    (docs/operations/backup.md). The test pins the amount."""

    def postpone(items, field):
        for item in items:
            if field in item:
                moved = datetime.fromisoformat(item[field]) + timedelta(seconds=LEAD_SECONDS)
                item[field] = moved.isoformat(timespec="milliseconds")

    views = expected["applications"]
    postpone(views["/queues/shelved/messages?state=delayed&limit=5"]["items"], "deliver_at")
    expected["queues"]["paused"] |= {"ready": 0, "delayed": 1}
    if is_salvaged:
        postpone([*expected["keys"].values(), *stored["batched"].values()], "expires_at")


def accept_restored_letters(expected):
    """The end of the listing names the topic's id, and append times that lie ahead become the time of the restore."""
    letters = expected["applications"]["/queues/letters/messages?state=dead"]
    del letters["until"], letters["items"][0]["dead_at"]


def expect_readings_as_keys(gateway, read_keys, expected, stored):
    """Waits for the migration, and replaces the batches among the expected keys by their readings, which expire with them."""
    eventually("no batch is left", lambda: not any(":batch:" in key for key in read_keys(gateway)))
    found = read_keys(gateway)
    expected["keys"] = {key: item for key, item in expected["keys"].items() if ":batch:" not in key}
    for key, reading in stored["batched"].items():
        moved = datetime.fromisoformat(found[key]["expires_at"]) - datetime.fromisoformat(reading["expires_at"])
        assert abs(moved.total_seconds()) < 120, f"the expiry of {key} has moved by {moved}"
        expected["keys"][key] = {"value": reading["value"]}


def require_sqs_goes_on(gateway, stored, is_restored):
    key = stored["key"]
    standard, fifo = (call_sqs(gateway, key, "GetQueueUrl", QueueName=name) for name in ("mails", "payments.fifo"))

    def finish_next(queue):
        [message] = call_sqs(gateway, key, "ReceiveMessage", **queue, WaitTimeSeconds=20, MessageAttributeNames=["All"])["Messages"]
        call_sqs(gateway, key, "DeleteMessage", **queue, ReceiptHandle=message["ReceiptHandle"])
        return message

    assert call_sqs(gateway, key, "ListQueueTags", **standard)["Tags"] == {"team": "a"}
    message = finish_next(standard)
    assert (message["Body"], message["MessageAttributes"]["kind"]["StringValue"]) == ("waiting", "welcome"), message
    # A restore forgets deduplication ids.
    if not is_restored:
        call_sqs(gateway, key, "DeleteMessage", **standard, ReceiptHandle=stored["receipt"])
        assert gateway.get("/queues/mails")["in_flight"] == 0
        assert send_payment(gateway, key, fifo, "first") == stored["first_payment"]
    assert [finish_next(fifo)["Body"] for _ in range(2)] == ["first", "second"]
    assert gateway.get("/queues/payments.fifo")["ready"] == 0


def require_readings_are_keys(gateway, stored):
    [meter] = gateway.get(stored["report"])["nodes"]
    assert (meter["quality"], [item["cause"] for item in meter["review"]]) == ("estimated", ["stall"]), meter
    prefix = f"energy:p{FILE_FLOOR}:2"
    key = gateway.get(f"/kv?prefix={prefix}&limit=1")["items"][0]["key"]
    gateway.call("DELETE", f"/kv/{key}")
    assert gateway.attempt("GET", f"/kv/{key}")[0] == 404
    [imported] = [item for item in gateway.get("/imports")["items"] if "long.csv" in item.values()]
    gateway.call("DELETE", f"/imports/{imported['id']}")
    assert not gateway.get(f"/kv?prefix={prefix}")["items"], "the undo has left migrated readings"


def require_work_goes_on(gateway, stored, is_restored):
    if not is_restored:
        eventually("versions continue after the stored ones", lambda: cluster_seconds(gateway) >= stored["cluster_seconds"])
    expiry = datetime.fromisoformat(gateway.call("PUT", "/kv/brief", {"value": 1, "ttl": 600})["expires_at"])
    assert abs(expiry.timestamp() - time.time() - 600) < 60, f"the lead shows in the expiry {expiry}"

    status, response = publish_once(gateway, f"retry={stored['write_id']}")
    assert status == 200 and response["offsets"][0]["offset"] == 0 or is_restored and status == 504, (status, response)
    assert read_values(gateway, "once") == ["once"]

    [job] = receive(gateway, "owner", 1)
    assert job["value"] == "waiting", job
    gateway.call("POST", "/queues/owner/ack", {"receipts": [job["receipt"]]})
    require_sqs_goes_on(gateway, stored["sqs"], is_restored)
    require_readings_are_keys(gateway, stored)
    assert not gateway.get("/deliveries?status=assigned")["items"], "the checkpoint's order has been delivered"
    eventually("the owned topic is empty", lambda: not read_owned(gateway))
