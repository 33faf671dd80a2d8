"""Watches of keys, prefixes and locks that share their sources."""

import collections
import contextlib
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import httpx
import kit
import pytest
import stormo
from crowd import Crowd, Stream, peak_mib

STREAMS = 10_000
PREFIXES_MAX = 256
RESUMING_SECONDS_MAX = 10
BATCH_MAX = 1_000


def connect(gateway):
    return stormo.Client(gateway.url, token=kit.TOKEN)


def connect_plainly(gateway):
    """Unlike the package, this client repeats no request."""
    return httpx.Client(base_url=gateway.url, headers={"Authorization": f"Bearer {kit.TOKEN}"}, trust_env=False, timeout=60)


def put_all(client, keys, value):
    for start in range(0, len(keys), BATCH_MAX):
        results = client.write_many([stormo.Put(key, value) for key in keys[start : start + BATCH_MAX]])
        assert not any(result.error for result in results)


def open_all(crowd, streams, gateway):
    crowd.open(streams, gateway)
    assert collections.Counter(stream.status for stream in streams) == {200: len(streams)}


def went_back(stream):
    """The tests write rising values, and delete a key only at the end."""
    return any(values != sorted(values, key=lambda value: (value is None, value)) for values in stream.states.values())


@contextlib.contextmanager
def repeating(action):
    """Calls `action` with 1, 2, 3 and so on in a thread, and raises its failure at the end of the block."""
    is_over = threading.Event()

    def repeat():
        number = 0
        while not is_over.wait(0.005):
            action(number := number + 1)

    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(repeat)
        try:
            yield
        finally:
            is_over.set()
        result.result()


def kill_gateway(crowd, streams, gateway):
    gateway.kill()
    crowd.read_until("the streams have ended", lambda stream: stream.has_ended, streams)


def resume(crowd, streams, gateway, has_caught_up):
    """Returns the seconds until all streams have caught up. No ordinary request may fail meanwhile."""

    def write_and_read(number):
        http.put("/kv/ordinary", json={"value": number}).raise_for_status()
        assert http.get("/kv/ordinary").raise_for_status().json()["value"] == number

    with connect_plainly(gateway) as http, repeating(write_and_read):
        began = time.monotonic()
        open_all(crowd, streams, gateway)
        crowd.read_until("they have caught up", has_caught_up, streams)
        return time.monotonic() - began


@pytest.mark.parametrize("kind", ["one key", "one prefix", "own keys"])
def test_ten_thousand_watches_resume_at_another_gateway(cluster, kind):
    first, second = cluster.gateways
    keys = [f"page/{number}" for number in range({"one key": 1, "one prefix": 3, "own keys": STREAMS}[kind])]
    if kind == "one prefix":
        watched = {Stream("/watch?prefix=page/"): keys for _ in range(STREAMS)}
    else:
        watched = {Stream(f"/watch?key={key}"): [key] for key in keys * (STREAMS // len(keys))}
    streams, state = list(watched), {}

    def write(keys, value):
        put_all(client, keys, value)
        state.update(dict.fromkeys(keys, value))

    def is_current(stream):
        return stream.latest == {key: state[key] for key in watched[stream]}

    with Crowd() as crowd, connect(second) as client:
        write(keys, 0)
        open_all(crowd, streams, first)
        crowd.read_until("the present state has come", is_current, streams)
        write(keys, 1)
        crowd.read_until("the change has come", is_current, streams)
        kill_gateway(crowd, streams, first)
        write(keys[::10], 2)
        seconds = resume(crowd, streams, second, is_current)
        write(keys, 3)
        crowd.read_until("the last change has come", is_current, streams)
    assert [stream.path for stream in streams if stream.resets or stream.has_ended or went_back(stream)] == []
    if kind == "own keys":
        histories = collections.Counter(tuple(stream.states[key]) for stream, [key] in watched.items())
        assert histories == {(0, 1, 2, 3): STREAMS // 10, (0, 1, 3): STREAMS - STREAMS // 10}
    assert seconds < RESUMING_SECONDS_MAX


def test_ten_thousand_streams_of_a_lock_resume_at_another_gateway(cluster):
    first, second = cluster.gateways
    streams = [Stream("/lock/watch?name=leader") for _ in range(STREAMS)]

    def shows(owner):
        return lambda stream: stream.values[-1:] == [owner]

    with Crowd() as crowd, connect(second) as client:
        open_all(crowd, streams, first)
        crowd.read_until("the lock is free", shows(None), streams)
        with client.lock("leader", owner="ada"):
            crowd.read_until("the first owner has come", shows("ada"), streams)
            kill_gateway(crowd, streams, first)
        with client.lock("leader", owner="bob"):
            seconds = resume(crowd, streams, second, shows("bob"))
        crowd.read_until("the lock is free again", shows(None), streams)
    assert {tuple(stream.values) for stream in streams} == {(None, "ada", "bob", None)}
    assert seconds < RESUMING_SECONDS_MAX


def test_a_watch_that_joins_during_writes_begins_at_the_present_and_sees_deletions_and_expiries(cluster):
    first, second = cluster.gateways
    keys, written, floors = ["page/deleted", "page/expiring"], [0], {}

    def write(number):
        put_all(client, keys, number)
        written.append(number)

    with Crowd() as crowd, connect(second) as client:
        # A watch of one key must not report this longer one.
        client.put("page/deleted/not", 0)
        write(0)
        with repeating(write):
            for _ in range(40):
                wave = [Stream(f"/watch?{query}") for query in ("prefix=page/", *(f"key={key}" for key in keys)) for _ in range(3)]
                floors |= dict.fromkeys(wave, written[-1])
                open_all(crowd, wave, first)
                crowd.read_until("the present state has come", lambda stream: stream.states, wave)
        streams = list(floors)
        crowd.read_until("the last write has come", lambda stream: {stream.latest.get(key) for key in keys} - {None} == {written[-1]}, streams)
        assert [stream.states for stream in streams if went_back(stream)] == []
        assert [stream.states for stream in streams if any(stream.states[key][0] < floors[stream] for key in stream.states.keys() & keys)] == []
        client.delete("page/deleted")
        client.put("page/expiring", written[-1] + 1, ttl=1)
        expected = {f"/watch?key={key}": {key: None} for key in keys} | {"/watch?prefix=page/": {**dict.fromkeys(keys), "page/deleted/not": 0}}
        crowd.read_until("the keys are gone", lambda stream: stream.latest == expected[stream.path], streams)


def test_different_prefixes_are_limited_and_a_closed_one_makes_room(cluster):
    gateway = cluster.gateways[0]
    streams = [Stream(f"/watch?prefix={number}/") for number in range(PREFIXES_MAX)]

    def status_of(query):
        crowd.open([stream := Stream(f"/watch?{query}")], gateway)
        return stream.status

    with Crowd() as crowd:
        open_all(crowd, streams, gateway)
        began = time.monotonic()
        assert status_of("prefix=further/") == 503
        assert time.monotonic() - began < 3
        assert [status_of("prefix=1/"), status_of("key=further")] == [200, 200]
        crowd.close(streams[0])
        kit.eventually(lambda: status_of("prefix=further/") == 200)


def test_watches_that_are_not_read_delay_nobody_stay_within_the_memory_and_end_with_the_latest_state(cluster):
    gateway = kit.Gateway(cluster, "--memory", "256MiB")
    cluster.gateways.append(gateway)
    kit.eventually(gateway.is_ready)
    keys, rounds = [f"large/{number}" for number in range(20)], 30
    paths = ["/watch?prefix=large/", *(f"/watch?key={key}" for key in keys[:2])]
    idle, reading = [Stream(path) for _ in range(700) for path in paths], [Stream(path) for path in paths]
    state = {}

    def is_current(stream):
        # A stream that has never seen a key need not report its deletion.
        seen = {key: value for key, value in stream.latest.items() if value is not None}
        return seen == {key: value for key, value in state.items() if stream.path in (paths[0], f"/watch?key={key}")}

    with Crowd() as crowd, connect(cluster.gateways[0]) as client:
        for stream in idle:
            stream.connect(gateway, receive_bytes=4096)
            while not stream.status and not stream.has_ended:
                stream.read()
            assert stream.status == 200
        open_all(crowd, reading, gateway)
        for number in range(rounds):
            # Most keys are written only in the first rounds, so their latest values are long past when a slow client reads again.
            for key in keys if number < 3 else keys[:3]:
                state[key] = f"{number:02}".ljust(200 << 10, "x")
                client.put(key, state[key])
            crowd.read_until("the reading clients have the round", is_current, reading)
        client.delete(keys[1])
        del state[keys[1]]
        crowd.read_until("the reading clients have the deletion", is_current, reading)
        assert peak_mib(gateway) < 256
        slow = idle[: 2 * len(paths)]
        for stream in slow:
            crowd.add(stream)
        crowd.read_until("the slow clients have the latest state", is_current, slow)
        for stream in idle[len(slow) :]:
            stream.socket.close()
    assert [stream.path for stream in (*slow, *reading) if went_back(stream)] == []


def test_unread_watches_of_different_large_values_end_only_when_a_reader_needs_their_memory(cluster):
    gateway = kit.Gateway(cluster, "--memory", "256MiB")
    cluster.gateways.append(gateway)
    kit.eventually(gateway.is_ready)
    idle, reading = [Stream(f"/watch?key=unread/{number}") for number in range(16)], Stream("/watch?key=read")

    def dropped():
        metrics = httpx.get(f"{gateway.url}/metrics", trust_env=False).text
        return int(re.search(r"^stormo_gateway_stream_clients_dropped_total (\d+)", metrics, re.MULTILINE)[1])

    def value(number):
        return f"{number:02}".ljust(900 << 10, "x")

    def write(client, streams):
        for number in range(2):
            for key in (*(stream.path.partition("=")[2] for stream in streams), "read"):
                client.put(key, value(number))
            crowd.read_until("the reader has the value", lambda stream, n=number: stream.latest == {"read": value(n)}, [reading])

    with Crowd() as crowd, connect(cluster.gateways[0]) as client:
        for stream in idle:
            stream.connect(gateway, receive_bytes=4096)
            while not stream.status:
                stream.read()
        open_all(crowd, [reading], gateway)
        write(client, idle[:1])
        assert dropped() == 0
        write(client, idle)
        assert dropped() > 0
        for stream in idle:
            crowd.add(stream)

        def has_last_value(stream):
            return list(stream.latest.values()) == [value(1)]

        crowd.read_until("each has ended or caught up", lambda stream: stream.has_ended or has_last_value(stream), idle)
        crowd.open([stream for stream in idle if stream.has_ended], gateway)
        crowd.read_until("the dropped ones have resumed", has_last_value, idle)
