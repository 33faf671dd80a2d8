import enum
import itertools
import random

import pytest
import stormo
from kit import in_background

KEYS = [".", "..", "/", "a/../b", "a//b/", "cas", "increment", "batch/read", "%2E%zz", "a b+c?d#e&f=g", "é", "e\u0301", "鍵🔑"]
KEYS += ["line\r\nbreak\t\0", '"\\', "\u2028", "k" * 512]
JSON_VALUES = [None, True, 0, -(2**80), 1.5, "", "null", "a\u2028\n\0🔑", [], {"value": {"items": [1], "value_base64": "x"}}]
NOT_JSON = [b"", b"plain", b"NaN", b"\xff\x00", bytes(range(256)), b"\xef\xbb\xbf1", b'"\xff"', b"1 2"]
JSON_BYTES = [b"123", b" 1.50\t", b"null", b'{"a":1,\n"a":2}\r\n', b'"\\ud800"', b"9" * 5000, b"1e999"]


def test_keys_with_any_characters_round_trip(plain):
    for key in KEYS:
        version = plain.put(key, key)
        assert plain.get(key) == stormo.Entry(key, plain.get(key).data, version, None)
    for key in KEYS:
        assert plain.get(key).value == key
        assert key in [entry.key for entry in plain.scan(key)]
    for key in KEYS:
        plain.delete(key)
        assert plain.get(key) is None


def test_values_round_trip(plain, name):
    for value in JSON_VALUES + NOT_JSON:
        plain.put(name, value)
        found = plain.get(name).value
        assert (found, type(found)) == (value, type(value))
    for data in JSON_BYTES + NOT_JSON + [random.Random(1).randbytes(1 << 20)]:
        plain.put(name, data)
        assert plain.get(name).data == data
        assert [entry.data for entry in plain.scan(name)] == [data]


def test_bad_input_names_its_cause(plain, name):
    with pytest.raises(stormo.Refused, match="512 bytes") as refusal:
        plain.put("k" * 513, 1)
    assert (refusal.value.status, refusal.value.code) == (422, "invalid_key")
    with pytest.raises(stormo.Refused, match="invalid_key"):
        plain.get("")
    with pytest.raises(stormo.Refused, match="ttl"):
        plain.put(name, 1, ttl=0)
    with pytest.raises(stormo.Refused, match="body_too_large"):
        plain.put(name, bytes((1 << 20) + 1))
    with pytest.raises(ValueError, match="JSON"):
        plain.put(name, float("nan"))
    with pytest.raises(TypeError, match="set"):
        plain.put(name, {1})
    assert plain.get(name) is None


def test_conditions(plain, name):
    first = plain.put(name, 1, if_absent=True, ttl=600)
    assert plain.get(name).expires_at.tzinfo is not None
    with pytest.raises(stormo.Conflict):
        plain.put(name, 2, if_absent=True)
    second = plain.put(name, 2, if_version=first)
    with pytest.raises(stormo.Conflict) as conflict:
        plain.delete(name, if_version=first)
    assert conflict.value.problem["version"] == second
    assert not plain.compare_and_set(name, 1, 3)
    assert plain.compare_and_set(name, 2, b"\xff")
    assert plain.compare_and_set(name, b"\xff", 4)
    plain.delete(name, if_version=plain.get(name).version)
    assert plain.compare_and_set(name, None, 5)


def test_concurrent_updates_lose_nothing(client, name):
    def append(worker):
        return in_background(lambda: [client.update(name, lambda seen, n=n: [*seen, [worker, n]], default=[]) for n in range(5)])

    for finish in [append(worker) for worker in range(3)]:
        finish()
    assert sorted(client.get(name).value) == [[worker, n] for worker in range(3) for n in range(5)]


def test_increment_and_touch(plain, name):
    assert [plain.increment(name, 2**60, ttl=600), plain.increment(name, -1)] == [2**60, 2**60 - 1]
    plain.touch(name, None)
    assert plain.get(name).expires_at is None
    plain.touch(name, 600)
    assert plain.get(name).expires_at is not None
    with pytest.raises(stormo.NotFound):
        plain.touch(f"{name}missing", 1)
    plain.put(name, "text")
    with pytest.raises(stormo.Conflict, match="not_an_integer"):
        plain.increment(name)


def test_each_write_of_a_batch_has_its_own_outcome(plain, name):
    a, b, c = (name + letter for letter in "abc")
    plain.write_many([stormo.Put(a, 1), stormo.Put(c, 3)])
    refused, written, deleted = plain.write_many([stormo.Put(a, 0, if_absent=True), stormo.Put(b, b" 2 "), stormo.Delete(c)])
    assert isinstance(refused.error, stormo.Conflict)
    assert (written, deleted) == (stormo.WriteResult(b, plain.get(b).version, None), stormo.WriteResult(c, None, None))
    assert {key: entry.data for key, entry in plain.get_many([a, b, c]).items()} == {a: b"1", b: b" 2 "}


def test_more_keys_and_bytes_than_one_page_holds(other, name):
    keys = [f"{name}{number:04}" for number in range(1100)]
    for part in (keys[:1000], keys[1000:]):
        assert not any(result.error for result in other.write_many(stormo.Put(key, key) for key in part))
    for key in keys[:6]:
        other.put(key, "x" * 1_000_000)
    assert [entry.key for entry in other.scan(name)] == keys
    assert sorted(other.get_many(keys)) == keys
    assert other.delete_prefix(name) == len(keys)
    assert list(other.scan(name)) == []


def test_a_watch_continues_when_its_gateway_is_killed(client, other, cluster, name):
    other.put(f"{name}a", b"\xff")
    watch = client.watch(name)
    assert [(event.kind, event.entry and event.entry.value) for event in itertools.islice(watch, 2)] == [
        ("put", b"\xff"),
        ("synced", None),
    ]
    cluster.gateways[0].kill()
    other.delete(f"{name}a")
    other.put(f"{name}b", 2)
    seen = set()
    while not seen >= {("delete", f"{name}a"), ("put", f"{name}b")}:
        event = next(watch)
        seen.add((event.kind, event.key))
    assert ("synced", "") not in seen
    watch.close()


def test_snapshots_begin_complete(client, other, name):
    empty = client.snapshots(name)
    assert next(empty) == {}
    empty.close()
    state = {f"{name}{number}": number for number in range(5)}
    other.write_many(stormo.Put(*item) for item in state.items())
    snapshots = client.snapshots(name)
    assert next(snapshots) == state
    other.delete(state.popitem()[0])
    assert next(snapshots) == state
    snapshots.close()


def test_an_enum_names_the_same_key_and_topic_as_its_text_alone_and_among_concurrent_calls(client, other, topic):
    member = enum.Enum("Name", {"LIMIT": topic}, type=str).LIMIT
    client.put(member, 5)
    assert client.get(member).value == 5
    assert client.update(member, lambda limit: limit + 1) == 6
    assert [(entry.key, entry.value) for entry in client.scan(member)] == [(topic, 6)]
    reads = [in_background(lambda name=name: client.get(name).value) for name in [member, topic] * 10]
    publishes = [in_background(lambda name=name: client.publish(name, 1).offset) for name in [member, topic] * 10]
    assert ({read() for read in reads}, {publish() for publish in publishes}) == ({6}, set(range(20)))
    assert other.get("Name.LIMIT") is None
