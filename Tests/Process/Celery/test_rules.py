"""The names, and the ledger of received messages, under seeded random input."""

import collections
import itertools
import random
import re
from datetime import UTC, datetime

import pytest
import stormo_wire
from stormo import Message
from stormo.celery._address import parse_urls
from stormo.celery._broadcasts import KEY_HASHES, RECORD_KEY, WORKERS_KEY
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


def test_the_hashes_of_the_broadcasts_keys_are_those_of_the_protocol():
    assert KEY_HASHES == {key: stormo_wire.xxh64(key.encode()) for key in (RECORD_KEY, WORKERS_KEY)}


def test_a_url_is_read_whole():
    address = parse_urls(["stormos://:a%2Fb@[::1]/shop?ssl_ca_certs=/ca.crt", "stormos://other:1"])
    assert (address.gateways, address.token, address.ca) == (("https://[::1]:8080", "https://other:1"), "a/b", "/ca.crt")
    assert address.key("k") == "shop/k"


@pytest.mark.parametrize("seed", range(20))
def test_a_message_starts_only_under_its_lease_and_runs_again_only_after_it_was_returned(seed):
    """Leases end and channels close at random, and confirmations of settlements come late."""
    chance, ledger, published, channel = random.Random(seed), Ledger(), datetime.now(UTC), 0
    unsettled, reserved, running, finished, in_flight, lease_ends = set(range(30)), [], {}, collections.Counter(), [], {}
    for now in itertools.count():
        if not unsettled:
            break
        assert now < 100_000, "a message was dropped without a settlement"
        match chance.randrange(7):
            case 0:
                number = chance.choice(sorted(unsettled))
                message = Message(0, number, published, None, b"", {}, f"receipt{now}", 1, queue="q", id=f"0@{number}")
                lease_ends[number] = now + 20
                if (tag := ledger.admit(message, channel, 20, now)) and ledger.deliver(tag, channel):
                    reserved.append((number, tag, channel))
            case 1 if reserved:
                number, tag, owner = reserved.pop(chance.randrange(len(reserved)))
                if ledger.may_start(tag, owner, now):
                    assert number not in running and not finished[number] and now < lease_ends[number]
                    running[number] = (tag, owner)
                    ledger.start(tag, owner, lambda number=number: number in running)
                elif ledger.drop_if_refused(tag, owner):
                    assert now >= lease_ends[number]
                elif owner == channel:
                    assert ledger.owners_in_doubt(now) == {channel}
                    ledger.close(channel, now, keeps_running=True)
                    channel += 1
            case 2 if running:
                number, verb = chance.choice(sorted(running)), chance.choice(["ack", "nack"])
                tag, owner = running.pop(number)
                # Celery may cancel the task of a closed channel, and then settles nothing.
                if owner == channel or chance.random() < 0.7:
                    assert ledger.settle(tag, owner, verb)
                    finished[number] += verb == "ack"
            case 3:
                in_flight = ledger.settlements()
            case 4:
                unsettled -= {settlement.message.offset for settlement in in_flight if settlement.verb == "ack"}
                ledger.confirm(in_flight)
            case 5:
                due = [held.message for held in ledger.due_extensions(now)]
                stale = [message for message in due if now >= lease_ends[message.offset]]
                lease_ends |= {message.offset: now + 20 for message in due if message not in stale}
                assert ledger.renew(due, stale, now) == len(stale)
            case 6:
                ledger.return_abandoned(now)
    assert list(finished.values()) == [1] * 30
