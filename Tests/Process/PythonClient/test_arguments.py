"""The error of a wrong argument names that argument, and keeps the type that programs may catch."""

import inspect
import math
import re
from datetime import timedelta
from decimal import Decimal

import kit
import pytest
import stormo
from stormo import DelayedRecord, Increment, NewRecord, Publish, Put

MINUTE = timedelta(minutes=1)
METHODS = [name for name in dir(stormo.Client) if not name.startswith("_") and name != "close"]
# Each is a method, its arguments, the beginning of the message, and a type of the exception.
CASES = [
    ("get", [5], {}, "key must be a string, not int", TypeError),
    ("get", ["k"], {"consistency": "all"}, "consistency must be 'quorum' or 'one', not 'all'", stormo.Refused),
    ("put", ["k", 1], {"ttl": MINUTE}, "ttl must be an int or a float or None, not timedelta", TypeError),
    ("put", ["k", 1], {"ttl": Decimal(5)}, "ttl must be an int or a float or None, not Decimal", TypeError),
    ("put", ["k", 1], {"ttl": "5"}, "ttl must be an int or a float or None, not str", stormo.Refused),
    ("put", ["k", 1], {"ttl": math.inf}, "ttl must be finite, not inf", ValueError),
    ("put", ["k", {"tags": {1}}], {}, "value must be bytes or a JSON value (Object of type set", TypeError),
    ("put", ["k", math.nan], {}, "value must be bytes or a JSON value", ValueError),
    ("put", [5, 1], {"ttl": MINUTE}, "key must be a string, not int; ttl must be", TypeError),
    ("compare_and_set", ["k", 1, MINUTE], {}, "new must be bytes or a JSON value", TypeError),
    ("get_many", ["k"], {}, "keys must be a list, not str", TypeError),
    ("write_many", [[Put("a", 1), Put("b", 1, ttl=MINUTE)]], {}, "writes[1].ttl must be", TypeError),
    ("write_many", [[("a", 1)]], {}, "writes[0] must be Put or Delete, not tuple", AttributeError),
    ("write_many", [[("a", 1)]], {}, "writes[0] must be Put or Delete, not tuple", TypeError),
    ("transact", [], {"writes": [Increment("a", Decimal(1))]}, "writes[0].by must be an int, not Decimal", TypeError),
    ("transact", [], {"records": [Publish("t", {1})]}, "records[0].value must be bytes or a JSON value", TypeError),
    ("publish", ["t", 1], {"headers": {"n": 5}}, "headers['n'] must be a string or bytes or a list, not int", TypeError),
    ("publish_many", ["t", [{"a": 1}]], {}, "records[0] must be NewRecord, not dict", AttributeError),
    ("read", ["t", 0], {"wait": math.inf}, "wait must be finite, not inf", OverflowError),
    ("follow", ["t"], {"key": 1042}, "key must be a string or None, not int", TypeError),
    ("follow", ["t"], {"key": b"\xff"}, "key must be a string or None, not bytes", TypeError),
    ("lock", ["l"], {"wait": MINUTE}, "wait must be", TypeError),
    ("ack", ["q", ["receipt"]], {}, "messages[0] must be Message, not str", AttributeError),
    ("create_queue", ["q", "t"], {"max_run": math.inf, "ack_wait": 0}, "ack_wait must be a number of seconds", ValueError),
]
# A valid value for each required parameter that takes no name.
VALID = {
    "value": 1, "old": 1, "new": 1, "change": str, "ttl": 60, "keys": ["k"], "writes": [Put("k", 1)], "decide": lambda _: None,
    "partition": 0, "cron": "0 0 1 1 *", "to": "latest", "state": "dead", "handler": id, "reason": "none", "path": "/watch",
    "messages": [stormo.Message(0, 0, None, None, b"", {}, "receipt", 1)],
}
# With these, a call uses all its arguments and ends.
OPTIONS = {
    "transact": {"writes": [Put("k", 1)]},
    "publish_many": {"records": [NewRecord(1)]},
    "publish_later": {"delay": 60},
    "publish_many_later": {"records": [DelayedRecord(1, delay=60)]},
    "work": {"idle": 0},
    "consume": {"idle": 0},
    "follow": {"start": "earliest"},
}
# Any object serves as these: as a flag, as text, or as a function that is never called.
ANYTHING = {"default", "reason", "prefix", "on_lost", "on_loss", "put.if_absent", "watch_key.key", "watch_lock.name", "lock_owner.name"}


def perform(client, method, *args, **kwargs):
    result = getattr(client, method)(*args, **kwargs)
    if hasattr(result, "__enter__"):
        with result:
            pass
    elif inspect.isgenerator(result) or method == "consume":
        next(iter(result), None)


@pytest.mark.parametrize(("method", "args", "kwargs", "beginning", "kind"), CASES)
def test_a_usual_mistake_is_explained(client, method, args, kwargs, beginning, kind):
    with pytest.raises(kind, match=f"^{re.escape(beginning)}"):
        perform(client, method, *args, **kwargs)


@pytest.mark.parametrize("method", METHODS)
def test_every_argument_of_every_call_is_named(client, other, topic, method):
    other.create_queue(topic, topic)
    other.publish(topic, 1)
    _, *parameters = inspect.signature(getattr(stormo.Client, method)).parameters.values()
    valid = {one.name: VALID.get(one.name, topic) for one in parameters if one.default is one.empty} | OPTIONS.get(method, {})
    for name in (one.name for one in parameters if not {one.name, f"{method}.{one.name}"} & ANYTHING):
        with pytest.raises((TypeError, ValueError, stormo.Refused), match=f"^{name} must be "):
            perform(client, method, **valid | {name: MINUTE})


@pytest.mark.parametrize("kind", [stormo.Client, stormo.AsyncClient])
@pytest.mark.parametrize("name", ["gateways", "token", "ca", "timeout"])
def test_every_argument_of_a_client_is_named(kind, name):
    with pytest.raises(TypeError, match=f"^{name} must be "):
        kind(**{"gateways": "http://127.0.0.1:1", "token": kit.TOKEN, name: MINUTE})


def test_an_argument_that_works_despite_its_annotation_is_accepted(client, topic):
    client.put(topic.encode(), 1, if_absent=1)
    assert client.get(topic.encode()).value == 1
    client.publish(topic, 2)
    client.publish_many(topic, client.read(topic, "0", limit="1").records)
    assert [record.value for record in client.read(topic, 0).records] == [2, 2]


def test_the_error_of_the_programs_own_code_is_unchanged(client, name):
    error = TypeError("its own")

    def fail(*_):
        raise error

    with pytest.raises(TypeError) as in_function:
        client.update(name.encode(), fail)
    with pytest.raises(TypeError) as in_block, client.lock(name, on_lost=0):
        fail()
    assert in_function.value is in_block.value is error
    assert error.args == ("its own",)


def test_a_list_is_not_taken_for_a_prefix(client, name):
    key = f"{[name]}x"
    client.put(key, 1)
    with pytest.raises(TypeError, match=r"^prefix must be a string, not list"):
        client.delete_prefix([name])
    with pytest.raises(TypeError, match=r"^prefix must be a string, not tuple"):
        list(client.scan((name,)))
    assert client.delete_prefix(str([name])) == 1
