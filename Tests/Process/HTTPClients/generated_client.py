#!/usr/bin/env python3
"""Makes a client from a gateway's description with openapi-python-client, and uses it as a program of somebody else would.

    generated_client.py http://127.0.0.1:8080 --token WORD

Runs with the Python that has the generator. Exits 0 when everything comes back as it was sent.
"""

import argparse
import importlib
import json
import pathlib
import subprocess
import sys
import tempfile
import urllib.request


def check_width(schema):
    """Python has no use for the width of a number, but other languages take 32 bits unless it is stated."""
    types = schema["type"] if isinstance(schema.get("type"), list) else [schema.get("type")]
    if "integer" in types:
        is_narrow = all(-2**31 <= schema.get(bound, 2**63) < 2**31 for bound in ("minimum", "maximum"))
        assert schema.get("format") == ("int32" if is_narrow else "int64"), schema
    assert "number" not in types or schema.get("format") == "double", schema
    return schema


def generate(gateway, folder):
    """The package that the generator makes of the description."""
    description = folder / "openapi.json"
    with urllib.request.urlopen(f"{gateway}/openapi.json", timeout=10) as answer:
        description.write_bytes(answer.read())
    json.loads(description.read_bytes(), object_hook=check_width)
    generator = pathlib.Path(sys.executable).parent / "openapi-python-client"
    output = subprocess.run(
        [generator, "generate", "--path", description, "--output-path", folder / "described", "--meta", "none"],
        check=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout
    # It skips what it does not understand, and says so.
    assert "Unable" not in output and "Unsupported" not in output, output
    sys.path.insert(0, str(folder))
    return importlib.import_module("described")


def use(gateway, token):
    from described import AuthenticatedClient, models
    from described.api.deliveries import cancel_delivery, list_deliveries, place_order, read_delivery
    from described.api.keys import delete_key, read_key, write_key
    from described.api.topics import publish_records, put_topic, read_records

    with AuthenticatedClient(base_url=gateway, token=token) as client:
        written = write_key.sync(client=client, key="a/b è", body=models.NewValue(value={"x": [1, None]}))
        read = read_key.sync(client=client, key="a/b è")
        assert (read.value, read.version) == ({"x": [1, None]}, written.version), read
        assert delete_key.sync_detailed(client=client, key="a/b è").status_code == 204
        assert read_key.sync(client=client, key="a/b è").code == "key_not_found"

        order = models.PlaceOrderBody(
            origin=models.Position(lat=41.9028, lon=12.4964), destination=models.Position(lat=41.8902, lon=12.4922),
            weight=0.8)
        first = place_order.sync(client=client, body=order, idempotency_key="order-1")
        assert place_order.sync(client=client, body=order, idempotency_key="order-1").id == first.id
        assert read_delivery.sync(client=client, id=first.id).weight == 0.8
        assert first.id in [delivery.id for delivery in list_deliveries.sync(client=client).items]
        assert cancel_delivery.sync(client=client, id=first.id).status == "cancelled"

        put_topic.sync(client=client, topic="described", body=models.PutTopicBody(partitions=1))
        body = models.PublishRecordsBody(records=[models.NewRecord(value={"n": 1}, key="k")])
        places = [publish_records.sync(client=client, topic="described", body=body, idempotency_key="r") for _ in "ab"]
        assert places[0].offsets[0].offset == places[1].offsets[0].offset == 0, places
        records = read_records.sync(client=client, topic="described", partition=0).records
        assert [(record.key, record.value) for record in records] == [("k", {"n": 1})], records


def use_large_numbers(gateway, token):
    from described import AuthenticatedClient, models
    from described.api.keys import read_key, transact
    from described.api.queues import put_queue, read_queue, receive_messages
    from described.api.topics import list_topics, put_topic

    large, year_ms = 2**53 + 1, 365 * 86_400_000
    with AuthenticatedClient(base_url=gateway, token=token) as client:
        put_topic.sync(client=client, topic="large", body=models.PutTopicBody(partitions=1, retention_ms=year_ms))
        topics = {topic.name: topic for topic in list_topics.sync(client=client).items}
        assert topics["large"].configuration.retention_ms == year_ms, topics
        put_queue.sync(client=client, name="large", body=models.PutQueueBody(topic="large", ordered=True))
        records = [models.TopicRecord(topic="large", key="k", value=value) for value in (large, 2)]
        transact.sync(client=client, body=models.Transaction(records=records))

        demand = models.ReceiveMessagesBody(max_=10, max_per_key=10, wait_ms=20_000)
        messages = receive_messages.sync(client=client, name="large", body=demand).messages
        assert [message.value for message in messages] == [large, 2], messages
        result = transact.sync(client=client, body=models.Transaction(
            writes=[models.TransactionWriteType2(key="large", increment=large)],
            acks=[models.TransactionAck(queue="large", receipt=message.receipt) for message in messages]))
        assert result.writes[0].value == read_key.sync(client=client, key="large").value == large, result
        assert read_queue.sync(client=client, name="large").settled == 2


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("gateway")
    parser.add_argument("--token", required=True)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        generate(arguments.gateway, pathlib.Path(folder))
        use(arguments.gateway, arguments.token)
        use_large_numbers(arguments.gateway, arguments.token)
    print("everything came back as it was sent")


if __name__ == "__main__":
    main()
