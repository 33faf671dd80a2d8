"""Watches during an upgrade. EARLIER_BINARY names the program of the last release."""

import os

import kit
import pytest
import stormo
from crowd import Crowd, Stream

EARLIER = os.environ.get("EARLIER_BINARY")
WATCHES_MIN = 256

pytestmark = pytest.mark.skipif(not EARLIER, reason="an earlier version is needed")


@pytest.fixture(params=["earlier nodes", "one earlier node", "present nodes"])
def mixed(request, tmp_path, monkeypatch):
    """A cluster of the earlier version whose second gateway, and some of whose nodes, have been upgraded."""
    present = kit.BINARY
    monkeypatch.setattr(kit, "BINARY", EARLIER)
    cluster = kit.Cluster(tmp_path)
    try:
        cluster.restore()
        count = {"earlier nodes": 0, "one earlier node": 2, "present nodes": 3}[request.param]
        for process in (*cluster.nodes[:count], cluster.gateways[1]):
            process.kill()
            process.command[0] = present
        cluster.restore()
        yield cluster
    finally:
        cluster.stop()


def test_a_watch_resumes_at_gateways_of_both_versions_in_turn(mixed):
    earlier, present = mixed.gateways
    keys = ["page/changed", "page/deleted", "page/kept"]
    streams, state = [Stream(f"/watch?{query}") for query in ("prefix=page/", *(f"key={key}" for key in keys))], {}

    def write(key, value):
        client.delete(key) if value is None else client.put(key, value)
        state[key] = value

    def is_current(stream):
        return stream.latest == {key: value for key, value in state.items() if stream.path in ("/watch?prefix=page/", f"/watch?key={key}")}

    with Crowd() as crowd, stormo.Client(mixed.urls, token=kit.TOKEN) as client:
        write("page/kept", 0)
        write("page/deleted", 0)
        for number, gateway in enumerate([earlier, present, earlier, present, earlier, present]):
            write("page/changed", 2 * number)
            if number:
                write("page/deleted", None)
            crowd.open(streams, gateway)
            crowd.read_until("the missed changes have come", is_current, streams)
            # The id of a change may have another form than that of the initial state.
            write("page/deleted", number)
            if number > 2:
                write("page/changed", 2 * number + 1)
            crowd.read_until("the new changes have come", is_current, streams)
            for stream in streams:
                crowd.close(stream)
    assert [(stream.status, stream.resets) for stream in streams] == [(200, 0)] * len(streams)


def test_a_present_gateway_serves_every_watch_that_it_accepts(mixed):
    """Beside nodes of 0.7.0, it refuses the watches beyond their limit."""
    streams = {Stream(f"/watch?key=page/{number}"): f"page/{number}" for number in range(2 * WATCHES_MIN)}
    with Crowd() as crowd, stormo.Client(mixed.urls, token=kit.TOKEN) as client:
        crowd.open(list(streams), mixed.gateways[1])
        assert {stream.status for stream in streams} <= {200, 503}
        accepted = [stream for stream in streams if stream.status == 200]
        assert len(accepted) >= WATCHES_MIN
        print(f"{len(accepted)} watches are open")
        client.write_many([stormo.Put(key, 1) for key in streams.values()])
        crowd.read_until("the change has come", lambda stream: stream.latest == {streams[stream]: 1}, accepted)
