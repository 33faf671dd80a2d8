"""Every action, with its refusals. These tests run once in each protocol."""

import base64
import concurrent.futures
import hashlib
import json
import struct
import uuid

import botocore
import kit
import pytest
from botocore.exceptions import ClientError, ReadTimeoutError

MISSING, UNSUPPORTED = "AWS.SimpleQueueService.NonExistentQueue", "AWS.SimpleQueueService.UnsupportedOperation"
COUNTS = [f"ApproximateNumberOfMessages{kind}" for kind in ("", "NotVisible", "Delayed")]
ATTRIBUTES = {
    "b.bytes": {"DataType": "Binary.gif", "BinaryValue": b"\0\xff"},
    "größe": {"DataType": "Number", "StringValue": "2"},
    "a": {"DataType": "String", "StringValue": "<è>\r"},
    "b.number": {"DataType": "Number", "StringValue": "-1.5"},
}


def error(call, *arguments, **parameters):
    """Returns the code of a call's error, or None."""
    try:
        call(*arguments, **parameters)
    except ClientError as refusal:
        return refusal.response["Error"]["Code"]
    return None


def create(sqs, name, **attributes):
    return sqs.create_queue(QueueName=name, Attributes={key: str(value) for key, value in attributes.items()})["QueueUrl"]


def receive(sqs, url, count=1, **parameters):
    messages = []
    while len(messages) < count:
        options = {"AttributeNames": ["All"], "MessageAttributeNames": ["All"], "WaitTimeSeconds": 20} | parameters
        messages += sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=count - len(messages), **options)["Messages"]
    return messages


def attributes(sqs, url):
    return sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]


def counts(sqs, url):
    return [int(count) for count in map(attributes(sqs, url).get, COUNTS)]


def entries(members):
    return [{"Id": f"e{number}", **entry} for number, entry in enumerate(members)]


def failures(response):
    return {entry["Id"]: entry["Code"] for entry in response.get("Failed", [])}


def digest(attributes):
    def field(data):
        return struct.pack(">I", len(data)) + data

    text = b""
    for name, value in sorted(attributes.items()):
        text += field(name.encode()) + field(value["DataType"].encode())
        text += b"\2" + field(value["BinaryValue"]) if "BinaryValue" in value else b"\1" + field(value["StringValue"].encode())
    return hashlib.md5(text).hexdigest()


def test_a_message_arrives_as_it_was_sent(sqs, name):
    url, body = create(sqs, name), ' </Body>&amp; ]]> "+%41\r\n\te\u0300 \U0001f681 '
    trace = {"AWSTraceHeader": {"DataType": "String", "StringValue": "Root=1"}}
    sent = sqs.send_message(QueueUrl=url, MessageBody=body, MessageAttributes=ATTRIBUTES, MessageSystemAttributes=trace)
    (first,) = receive(sqs, url, VisibilityTimeout=0)
    assert (first["Body"], first["MessageAttributes"], first["Attributes"]["AWSTraceHeader"]) == (body, ATTRIBUTES, "Root=1")
    assert first["MessageId"] == sent["MessageId"] == str(uuid.UUID(sent["MessageId"], version=4))
    assert first["MD5OfBody"] == sent["MD5OfMessageBody"] == hashlib.md5(body.encode()).hexdigest()
    assert first["MD5OfMessageAttributes"] == sent["MD5OfMessageAttributes"] == digest(ATTRIBUTES)
    (second,) = receive(sqs, url, MessageAttributeNames=["b.*"], AttributeNames=["ApproximateReceiveCount"])
    assert second["Attributes"] == {"ApproximateReceiveCount": "2"}
    assert second["MD5OfMessageAttributes"] == digest({key: ATTRIBUTES[key] for key in ("b.bytes", "b.number")})
    stale = {"QueueUrl": url, "ReceiptHandle": first["ReceiptHandle"]}
    sqs.change_message_visibility(**stale, VisibilityTimeout=0)
    (third,) = receive(sqs, url, MessageAttributeNames=["ALL"], AttributeNames=["ALL"])
    assert (third["MessageAttributes"], third["Attributes"]["ApproximateReceiveCount"]) == (ATTRIBUTES, "3")
    sqs.change_message_visibility(**stale, VisibilityTimeout=600)
    assert [error(sqs.delete_message, **stale) for _ in range(2)] == [None, None]
    assert counts(sqs, url) == [0, 0, 0]
    assert "Messages" not in sqs.receive_message(QueueUrl=url)


def test_every_delivery_names_the_first_one_and_the_trace_of_its_request(cluster, sqs, name):
    url, tracer = create(sqs, name, VisibilityTimeout=0), cluster.connect()
    tracer.meta.events.register("before-send", lambda request, **_: request.headers.update({"X-Amzn-Trace-Id": "Root=2"}))
    tracer.send_message(QueueUrl=url, MessageBody="x")
    deliveries = [receive(sqs, url)[0]["Attributes"] for _ in range(4)]
    ((first, trace),) = {(found["ApproximateFirstReceiveTimestamp"], found["AWSTraceHeader"]) for found in deliveries}
    assert abs(int(first) - int(deliveries[0]["SentTimestamp"])) < 60_000
    assert trace == "Root=2"


def test_failing_messages_starve_no_others(sqs, name):
    url, done = create(sqs, name, VisibilityTimeout=0), set()

    def work():
        (message,) = receive(sqs, url, AttributeNames=[])
        if message["Body"] != "bad":
            sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
            done.add(message["Body"])
        return len(done) == 8

    sqs.send_message_batch(QueueUrl=url, Entries=entries([{"MessageBody": "bad"}] * 4))
    for _ in range(16):
        work()
    for number in range(8):
        sqs.send_message(QueueUrl=url, MessageBody=str(number))
    kit.eventually(lambda: any(work() for _ in range(10)))


def test_a_fifo_receive_takes_a_run_of_one_group(sqs, name):
    url = create(sqs, f"{name}.fifo", FifoQueue=True, ContentBasedDeduplication=True, VisibilityTimeout=600)
    sqs.send_message_batch(QueueUrl=url, Entries=entries({"MessageBody": body, "MessageGroupId": "g"} for body in "abcd"))
    run = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=3, WaitTimeSeconds=20)["Messages"]
    assert [message["Body"] for message in run] == ["a", "b", "c"]
    sqs.delete_message(QueueUrl=url, ReceiptHandle=run[0]["ReceiptHandle"])
    for message in run[1:]:
        assert "Messages" not in sqs.receive_message(QueueUrl=url)
        sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"], VisibilityTimeout=0)
    assert [message["Body"] for message in receive(sqs, url, 3)] == ["b", "c", "d"]


def test_the_largest_message_can_be_delayed(sqs, name):
    url, body = create(sqs, name), "è" * 20_000 + "x" * 950_000
    sqs.send_message(QueueUrl=url, MessageBody=body, DelaySeconds=1)
    assert receive(sqs, url)[0]["Body"] == body


def test_each_entry_of_a_batch_has_its_own_result(sqs, name):
    url = create(sqs, name)
    sent = sqs.send_message_batch(QueueUrl=url, Entries=entries({"MessageBody": body} for body in ("a", "\0", "b", "c")))
    assert failures(sent) == {"e1": "InvalidMessageContents"}
    messages = receive(sqs, url, 3)
    receipts = [{"ReceiptHandle": handle} for handle in ("x", "0" * 48, *(message["ReceiptHandle"] for message in messages))]
    changes = entries(receipt | {"VisibilityTimeout": seconds} for receipt, seconds in zip(receipts, (60, 60, 60, 0, -1), strict=True))
    foreign = dict.fromkeys(("e0", "e1"), "ReceiptHandleIsInvalid")
    assert failures(sqs.change_message_visibility_batch(QueueUrl=url, Entries=changes)) == foreign | {"e4": "InvalidParameterValue"}
    assert receive(sqs, url)[0]["Body"] == messages[1]["Body"]
    assert failures(sqs.delete_message_batch(QueueUrl=url, Entries=entries(receipts))) == foreign
    assert counts(sqs, url) == [0, 0, 0]


def test_bad_input_changes_nothing(sqs, name):
    url, one = create(sqs, name), {"MessageBody": "x"}
    before = attributes(sqs, url)
    for call, parameters, code in [
        (sqs.send_message, {"MessageBody": ""}, "MissingParameter"),
        (sqs.send_message, {"MessageBody": "\uffff"}, "InvalidMessageContents"),
        (sqs.send_message, {"MessageBody": "x" * 990_001}, "InvalidParameterValue"),
        (sqs.send_message, one | {"DelaySeconds": 901}, "InvalidParameterValue"),
        (sqs.send_message, one | {"MessageDeduplicationId": "x"}, "InvalidParameterValue"),
        (sqs.send_message, one | {"MessageAttributes": {"AWS.x": ATTRIBUTES["a"]}}, "InvalidParameterValue"),
        (sqs.send_message, one | {"MessageAttributes": {"n": {"DataType": "Number", "StringValue": "nan"}}}, "InvalidParameterValue"),
        (sqs.send_message, one | {"QueueUrl": f"{url}-not"}, MISSING),
        (sqs.send_message_batch, {"Entries": []}, ".EmptyBatchRequest"),
        (sqs.send_message_batch, {"Entries": entries([one] * 11)}, ".TooManyEntriesInBatchRequest"),
        (sqs.send_message_batch, {"Entries": entries([one]) * 2}, ".BatchEntryIdsNotDistinct"),
        (sqs.send_message_batch, {"Entries": [one | {"Id": "<\1"}]}, ".InvalidBatchEntryId"),
        (sqs.send_message_batch, {"Entries": entries([{"MessageBody": "x" * 500_000}] * 2)}, ".BatchRequestTooLong"),
        (sqs.receive_message, {"MaxNumberOfMessages": 11}, "InvalidParameterValue"),
        (sqs.receive_message, {"QueueUrl": f"{url}-not"}, MISSING),
        (sqs.get_queue_attributes, {"AttributeNames": ["Colour"]}, "InvalidAttributeName"),
        (sqs.set_queue_attributes, {"Attributes": {"DelaySeconds": "5", "VisibilityTimeout": "-1"}}, "InvalidAttributeValue"),
        (sqs.set_queue_attributes, {"Attributes": {"MessageRetentionPeriod": "60", "Policy": "{}"}}, UNSUPPORTED),
        (sqs.set_queue_attributes, {"Attributes": {"SqsManagedSseEnabled": "true"}}, UNSUPPORTED),
        (sqs.set_queue_attributes, {"Attributes": {"ContentBasedDeduplication": "true"}}, "InvalidAttributeName"),
        (sqs.tag_queue, {"Tags": {str(number): "" for number in range(51)}}, "InvalidParameterValue"),
        (sqs.remove_permission, {"Label": "x"}, UNSUPPORTED),
    ]:
        assert str(error(call, **{"QueueUrl": url} | parameters)).endswith(code), str(parameters)[:200]
    assert attributes(sqs, url) == before
    assert {error(create, sqs, bad) for bad in (f"{name}.fifo", f"{name}/x", name * 9)} == {"InvalidParameterValue"}
    assert error(create, sqs, f"{name}.fifo", FifoQueue=True, DelaySeconds=1) == UNSUPPORTED
    assert sqs.list_queues(QueueNamePrefix=name)["QueueUrls"] == [url]


def test_a_queue_is_managed_through_any_gateway(cluster, sqs, name):
    given = {"VisibilityTimeout": "600", "MessageRetentionPeriod": "1200", "DelaySeconds": "900", "KmsDataKeyReusePeriodSeconds": "300"}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        (url,) = set(pool.map(lambda _: create(sqs, name, **given, Policy=""), range(4)))
    assert url == f"{cluster.url}/000000000000/{name}" == sqs.get_queue_url(QueueName=name)["QueueUrl"] == create(sqs, name)
    assert attributes(sqs, url).items() >= given.items()
    assert {error(create, sqs, name, **{key: 61}) for key in given} == {"QueueAlreadyExists"}
    sqs.tag_queue(QueueUrl=url, Tags={"a": "<1>", "b": "", "c": "3"})
    sqs.untag_queue(QueueUrl=url, TagKeys=["c"])
    assert sqs.list_queue_tags(QueueUrl=url)["Tags"] == {"a": "<1>", "b": ""}
    sqs.send_message_batch(QueueUrl=url, Entries=entries([{"MessageBody": "later"}, *[{"MessageBody": "now", "DelaySeconds": 0}] * 3]))
    receive(sqs, url)
    kit.eventually(lambda: counts(sqs, url) == [2, 1, 1])
    sqs.purge_queue(QueueUrl=url)
    kit.eventually(lambda: counts(sqs, url) == [0, 0, 0])
    first, second = (cluster.connect(url=gateway) for gateway in cluster.urls)
    second.send_message(QueueUrl=url, MessageBody="old", DelaySeconds=0)
    first.delete_queue(QueueUrl=url)
    with pytest.raises(first.exceptions.QueueDoesNotExist):
        first.delete_queue(QueueUrl=url)
    create(first, name)
    second.send_message(QueueUrl=url, MessageBody="new")
    assert receive(second, url)[0]["Body"] == "new"


def test_a_fifo_queue_orders_and_deduplicates(sqs, name):
    url = create(sqs, f"{name}.fifo", FifoQueue=True, ContentBasedDeduplication=True)

    def send(bodies, *more):
        batch = entries([*({"MessageBody": body, "MessageGroupId": "g"} for body in bodies), *more])
        return sqs.send_message_batch(QueueUrl=url, Entries=batch)["Successful"]

    assert error(send, "z", {"MessageBody": "no group"}) == "MissingParameter"
    a, b, a_again, b_again, c = send("aba") + send("bc")
    assert (a_again["MessageId"], b_again["MessageId"]) == (a["MessageId"], b["MessageId"])
    assert int(a["SequenceNumber"]) < int(b["SequenceNumber"]) < int(c["SequenceNumber"])
    assert send("c") == [c | {"Id": "e0"}]
    (stale,) = receive(sqs, url, VisibilityTimeout=0)
    for sent in (a, b, c):
        (message,) = receive(sqs, url)
        assert (message["MessageId"], message["Attributes"]["SequenceNumber"]) == (sent["MessageId"], sent["SequenceNumber"])
        assert "Messages" not in sqs.receive_message(QueueUrl=url)
        assert error(sqs.delete_message, QueueUrl=url, ReceiptHandle=stale["ReceiptHandle"]) == ("InvalidParameterValue" if sent is a else None)
        sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
    assert counts(sqs, url) == [0, 0, 0]
    sqs.purge_queue(QueueUrl=url)
    assert send("a")[0]["MessageId"] == receive(sqs, url)[0]["MessageId"] != a["MessageId"]
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"DeduplicationScope": "messageGroup"})
    assert len({sent["MessageId"] for sent in send("dd", {"MessageBody": "d", "MessageGroupId": "h"})}) == 2


def test_a_dead_letter_keeps_its_id_and_attributes(sqs, name):
    policy = json.dumps({"maxReceiveCount": 2, "deadLetterTargetArn": f"arn:aws:sqs:eu-west-1:123456789012:{name}-dead"})
    assert error(create, sqs, name, RedrivePolicy=policy) == "InvalidParameterValue"
    dead, url = create(sqs, f"{name}-dead"), create(sqs, name, RedrivePolicy=policy, VisibilityTimeout=0)
    assert attributes(sqs, url)["RedrivePolicy"] == policy
    assert sqs.list_dead_letter_source_queues(QueueUrl=dead)["queueUrls"] == [url]
    pages = sqs.get_paginator("list_queues").paginate(QueueNamePrefix=name, PaginationConfig={"PageSize": 1})
    assert [page["QueueUrls"] for page in pages] == [[url], [dead]]
    sent = sqs.send_message(QueueUrl=url, MessageBody="poison", MessageAttributes=ATTRIBUTES)
    receive(sqs, url, 2)
    assert "Messages" not in sqs.receive_message(QueueUrl=url)
    (letter,) = receive(sqs, dead)
    assert (letter["MessageId"], letter["MessageAttributes"]) == (sent["MessageId"], ATTRIBUTES)
    assert letter["Attributes"]["ApproximateReceiveCount"] == "3"
    assert letter["Attributes"]["DeadLetterQueueSourceArn"] == attributes(sqs, url)["QueueArn"]
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"RedrivePolicy": ""})
    assert "RedrivePolicy" not in attributes(sqs, url)


def test_a_native_queue_can_be_read(cluster, sqs, name):
    topic = f"sqs.{name}"
    cluster.command("topic", "create", topic, "--partitions", "1")
    assert error(create, sqs, name) == "InvalidParameterValue"
    cluster.native.put(f"/queues/{name}", json={"topic": topic}).raise_for_status()
    cluster.native.post(f"/topics/{topic}/records", json={"records": [{"value_base64": "AP8="}]}).raise_for_status()
    url = sqs.get_queue_url(QueueName=name)["QueueUrl"]
    first, second = receive(sqs, url, 2, VisibilityTimeout=0)
    assert (base64.b64decode(first["Body"]), first["MessageAttributes"]["stormo-encoding"]["StringValue"]) == (b"\0\xff", "base64")
    assert uuid.UUID(first["MessageId"]) == uuid.UUID(second["MessageId"])
    assert error(sqs.delete_message, QueueUrl=url, ReceiptHandle=first["ReceiptHandle"]) == "InvalidParameterValue"
    assert error(sqs.send_message, QueueUrl=url, MessageBody="x") == UNSUPPORTED
    sqs.delete_queue(QueueUrl=url)
    cluster.native.get(f"/topics/{topic}").raise_for_status()


def test_an_abandoned_poll_takes_no_message(cluster, sqs, name):
    url = create(sqs, name)
    with pytest.raises(ReadTimeoutError):
        receive(cluster.connect(read_timeout=0.3, retries={"max_attempts": 0}), url)
    kit.eventually(lambda: all("requests_waiting 0" in cluster.native.get(f"{gateway}/metrics").text for gateway in cluster.urls))
    sqs.send_message(QueueUrl=url, MessageBody="x")
    assert receive(sqs, url)[0]["Attributes"]["ApproximateReceiveCount"] == "1"


def test_a_queue_needs_room_among_the_partitions_that_its_creator_manages(cluster, name):
    grants = [f"manage:topic:sqs.{name}*", f"write:topic:sqs.{name}*", f"write:queue:{name}*"]
    team = cluster.connect(cluster.create_key(name, *(word for grant in grants for word in ("--allow", grant))))
    cluster.command("topic", "create", f"sqs.{name}", "--partitions", "1")
    for _ in range(2):
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            errors = pool.map(lambda number: error(team.create_queue, QueueName=f"{name}-{number}"), range(3))
        assert sorted(errors, key=bool) == [None, "AccessDenied", "AccessDenied"]
    cluster.command("topic", "delete", f"sqs.{name}")


def test_a_key_has_the_rights_of_its_token(cluster, sqs, name):
    url, other = create(sqs, name), create(sqs, f"{name}-other")
    send, manage = ["--allow", f"write:topic:sqs.{name}"], ["--allow", f"write:queue:{name}"]
    rights = {"client": ["--role", "client"], "sender": send, "worker": ["--allow", f"read:queue:{name}"], "owner": send + manage, "guest": ["--read-only"]}
    with concurrent.futures.ThreadPoolExecutor(len(rights)) as pool:
        keys = dict(zip(rights, pool.map(lambda who: cluster.create_key(f"{name}-{who}", *rights[who]), rights), strict=True))
    clients = {who: cluster.connect(key) for who, key in keys.items()}
    policy = json.dumps({"maxReceiveCount": 1, "deadLetterTargetArn": attributes(sqs, other)["QueueArn"]})
    for action, parameters, allowed in [
        ("send_message", {"MessageBody": "x"}, {"client", "sender", "owner"}),
        ("receive_message", {}, {"client", "worker", "owner"}),
        ("get_queue_attributes", {}, set(rights)),
        ("get_queue_attributes", {"QueueUrl": other}, {"client", "guest"}),
        ("purge_queue", {}, {"owner"}),
        ("set_queue_attributes", {"Attributes": {"RedrivePolicy": policy}}, set()),
    ]:
        for who, client in clients.items():
            assert error(getattr(client, action), **{"QueueUrl": url} | parameters) == (None if who in allowed else "AccessDenied"), (who, action)
    assert clients["sender"].list_queues()["QueueUrls"] == clients["worker"].list_queues()["QueueUrls"] == [url]
    key_id, secret = keys["owner"]
    assert error(cluster.connect((key_id, secret[::-1])).list_queues) == "SignatureDoesNotMatch"
    assert error(cluster.connect(signature_version=botocore.UNSIGNED).list_queues) == "MissingAuthenticationToken"
    assert error(cluster.connect(("test", "test")).list_queues) is None
    assert cluster.native.get("/queues", headers={"Authorization": f"Bearer {secret}"}).status_code == 401
    logs = "".join(process.log.read_text() for process in cluster.gateways + cluster.nodes)
    assert f"{name}-owner (limited) at 127.0.0.1: POST sqs:PurgeQueue {name}: 200 done" in logs
    assert secret not in logs + cluster.command("token", "list", "-o", "json")
    cluster.command("token", "revoke", f"{name}-owner")
    kit.eventually(lambda: error(clients["owner"].list_queues) == "InvalidClientTokenId")
