"""The names, and the ledger of received messages, under seeded random input."""

import collections
import itertools
import random
import re
from datetime import UTC, datetime

import pytest
from stormo import Message
from stormo.celery._address import parse_urls
from stormo.celery._ledger import Ledger


def test_different_things_have_different_valid_names():
    address = parse_urls(["stormo://host"])
    parts = [".", "a", "x", "p1", "2e", "@", "40", "ü", "rejected"]
    names = {"".join(chosen) for length in range(1, 5) for chosen in itertools.product(parts, repeat=length)}
    kinds = [address.queue, lambda name: address.queue(name, 1), address.dead_letters, address.broadcasts]
    mapped = [kind(name) for name in names for kind in kinds]
    assert len(set(mapped)) == len(mapped)
    assert all(re.fullmatch(r"celery\.[A-Za-z0-9_.-]+", name) for name in mapped)
    assert address.queue("mail.high-1_a") == "celery.mail.high-1_a"


@pytest.mark.parametrize(
    "url",
    [
        "stormo://",
        "http://host",
        "stormo://secret@host",
        "stormo://:secret",
        "stormo://host:0",
        "stormo://host/a.b",
        "stormo://host?ssl_ca_certs=ca.crt",
        "stormos://host?token=secret",
        "stormos://a/n;stormo://b",
        "stormo://:secret@a/n;stormo://:other@b",
        "stormo://a/n;stormo://b/m",
    ],
)
def test_an_invalid_url_is_refused_without_its_token(url):
    with pytest.raises(ValueError) as refusal:
        parse_urls(url.split(";"))
    assert "secret" not in str(refusal.value)


def test_a_url_is_read_whole():
    address = parse_urls(["stormos://:a%2Fb@[::1]/shop?ssl_ca_certs=/ca.crt", "stormos://other:1"])
    assert (address.gateways, address.token, address.ca) == (("https://[::1]:8080", "https://other:1"), "a/b", "/ca.crt")
    assert address.key("k") == "shop/k"


@pytest.mark.parametrize("seed", range(20))
def test_a_message_runs_again_only_after_it_was_returned(seed):
    """Leases end at random, and confirmations of settlements come late."""
    chance, ledger, now = random.Random(seed), Ledger(), datetime.now(UTC)
    unsettled, running, finished, in_flight = set(range(30)), {}, collections.Counter(), []
    for step in itertools.count():
        if not unsettled:
            break
        assert step < 100_000, "a message was dropped without a settlement"
        match chance.randrange(4):
            case 0:
                number = chance.choice(sorted(unsettled))
                message = Message(0, number, now, None, b"", {}, f"receipt{step}", 1, queue="q", id=f"0@{number}")
                if (tag := ledger.admit(message)) and ledger.deliver(tag):
                    assert number not in running and not finished[number]
                    running[number] = tag
            case 1 if running:
                number, verb = chance.choice(sorted(running)), chance.choice(["ack", "nack"])
                ledger.settle(running.pop(number), verb)
                finished[number] += verb == "ack"
            case 2:
                in_flight = ledger.settlements()
            case 3:
                unsettled -= {settlement.message.offset for settlement in in_flight if settlement.verb == "ack"}
                ledger.confirm(in_flight)
        assert {message.offset for message in ledger.held()} == set(running)
    assert list(finished.values()) == [1] * 30
