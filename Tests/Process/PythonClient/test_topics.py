import contextlib
import itertools
import time

import callers
import drivers
import kit
import pytest
import stormo
from kit import eventually, in_background
from stormo._streams import PROMPT_FAILOVER


def test_records_round_trip(client, topic):
    headers = {"text": "é", "binary": b"\xff", "repeated": ["a", "b"], "mixed": ["a", b"\xfe"], "value": "x"}
    records = [
        stormo.NewRecord({"id": 1}, key="a/é\n", headers=headers),
        stormo.NewRecord(b"\x00\xff", key=b"\xff"),
        stormo.NewRecord(None),
        stormo.NewRecord(b""),
        stormo.NewRecord(None, key="deleted"),
        stormo.NewRecord("\u2028\n", key=""),
    ]
    assert client.publish_many(topic, records) == [stormo.Published(0, offset) for offset in range(6)]
    page = client.read(topic, 0)
    stream = client.follow(topic, start="earliest")
    for found in (page.records, itertools.islice(stream, 6)):
        assert [stormo.NewRecord(record.value, key=record.key, headers=record.headers or None) for record in found] == records
    stream.close()
    client.publish(topic, b" null ", key="k")
    assert [record.data for record in client.read(topic, 0, offset=page.next_offset, wait=5).records] == [b" null "]


def test_settings_and_missing_topics(plain, name):
    plain.create_topic(name, partitions=2)
    assert plain.describe_topic(name)["configuration"]["retention_ms"] == 7 * 86_400_000
    plain.create_topic(name, retention=60)
    configuration = plain.describe_topic(name)["configuration"]
    assert (configuration["retention_ms"], configuration["partitions"]) == (60_000, 2)
    plain.delete_topic(name)
    with pytest.raises(stormo.NotFound, match="topic_not_found"):
        next(plain.follow(name))
    for bad in ("..", "a/b", "a?b"):
        with pytest.raises(stormo.Refused, match="invalid_topic"):
            plain.publish(bad, 1)


def test_nothing_is_lost_or_repeated_when_a_gateway_is_killed(client, cluster, name):
    client.create_topic(name, partitions=3)
    finish = in_background(lambda: [client.publish(name, number, key=str(number % 5)) for number in range(40)])
    stream = client.follow(name, start="earliest")
    values = [record.value for record in itertools.islice(stream, 10)]
    cluster.gateways[0].kill()
    values += [record.value for record in itertools.islice(stream, 30)]
    stream.close()
    finish()
    for key in range(5):
        assert [value for value in values if value % 5 == key] == list(range(key, 40, 5))
    assert sum(partition["next_offset"] for partition in client.describe_topic(name)["partitions"]) == 40


def test_a_saved_position_continues_and_a_gap_is_reported(plain, topic):
    def first(**options):
        stream = plain.follow(topic, start="earliest", **options)
        try:
            return next(stream)
        finally:
            stream.close()

    plain.publish_many(topic, map(stormo.NewRecord, ["a", "b"]))
    position = first().position
    assert first(after=position).value == "b"
    plain.delete_topic(topic)
    plain.create_topic(topic, partitions=1)
    plain.publish(topic, "new")
    with pytest.raises(stormo.RecordsLost) as loss:
        first(after=position)
    assert first(after=loss.value.position).value == "new"
    losses = []
    assert (first(after=position, on_loss=losses.append).value, len(losses)) == ("new", 1)


@pytest.mark.parametrize("package", ["sync", "asyncio", "node"])
def test_a_stream_has_what_is_published_while_it_first_connects(cluster, other, node_project, topic, package):
    shells = {"sync": stormo.Client, "asyncio": kit.Blocking}
    driver = drivers.Python(shells[package], None) if package in shells else drivers.TypeScript(["node"], node_project)
    other.publish(topic, "old")
    # A position by time has whole seconds, and the request for that time adds its own delay.
    time.sleep(3)
    with contextlib.closing(driver), contextlib.closing(callers.ScriptedProxy(cluster.gateways[1])) as outage:
        outage.rule = lambda _: outage.released.wait() and None
        driver.perform("connect", [[outage.url, cluster.urls[1]]], {})
        driver.perform("follow", [topic], {}, "records")
        first = in_background(lambda: driver.perform("next", [drivers.Kept("records")], {}))
        eventually(lambda: outage.seen)
        other.publish(topic, "meanwhile")
        time.sleep(PROMPT_FAILOVER)
        outage.released.set()
        assert first()["gives"]["value"] == "meanwhile"
