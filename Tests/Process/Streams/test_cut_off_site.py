"""Three sites have a node and a gateway each. The first is cut off from the others, while clients still reach all gateways.

All tests share one cut. Start them with `run`."""

import asyncio
import contextlib
import itertools
import json
import socket
import sys
import time
from pathlib import Path

import httpx
import kit
import pytest
import stormo
from cluster import TOKEN, Cluster, Shape
from event_source import EventSource
from stormo_wire import xxh64

HERE = Path(__file__).resolve().parent
# A gateway ends a stream within this time after the cut, or after the stream's later opening.
ENDING_SECONDS_MAX = 25
# A balancer returns every second stream to the gateway that is cut off, so the last one needs several tries.
BALANCED_SECONDS_MAX = 150
PARTITIONS = 8
PATHS = {
    "topic": "/topics/orders/stream?from=earliest",
    "record key": "/topics/orders/stream?from=earliest&key=mine",
    "key": "/watch?key=config/mode",
    "prefix": "/watch?prefix=config/",
    "lock": "/lock/watch?name=leader",
    "application": "/fleet/stream",
}
# The values that a stream gets before the cut, and those that are written during it.
BEFORE = {"topic": ["old"], "record key": ["old"], "key": ["old"], "prefix": ["doomed", "old"], "lock": ["free"], "application": ["old"]}
DURING = {
    "topic": ["new", *(f"new {partition}" for partition in range(PARTITIONS))],
    "record key": ["new"],
    "key": ["new"],
    "prefix": ["added", "delete", "new"],
    "lock": ["ada"],
    "application": ["new"],
}
# The packages have no method for an application's stream.
KINDS = ["topic", "record key", "key", "prefix", "lock"]
PACKAGES = ["python", "typescript", "released python", "released typescript"]

pytestmark = pytest.mark.skipif(len(socket.if_nameindex()) > 1, reason="it filters packets, so it needs the namespaces of `run`")


def wait(condition, deadline):
    """Returns whether the condition became true in time."""
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True


def key_in(partition, partitions=PARTITIONS):
    return next(key for key in map(str, itertools.count()) if xxh64(key.encode()) % partitions == partition)


class Outage:
    """Opens the streams that the tests examine, cuts the first site off, and writes through the third."""

    def __init__(self, folder, stack):
        self._folder, self._stack = folder, stack
        self._cluster = Cluster(kit.BINARY, folder / "sites", 1, Shape.numbered(3, "abc"), 256, gateways=("g1", "g2", "g3"))
        stack.callback(self._cluster.remove)
        self.urls = [f"http://{self._cluster.servers[name].address}:7400" for name in ("g1", "g2", "g3")]
        self.cut_off, _, self.healthy = self.urls
        self.client = stack.enter_context(stormo.Client(self.healthy, token=TOKEN, timeout=kit.PATIENCE_SECONDS))
        self._start()
        self._create_data()
        self._open_streams()
        stack.enter_context(self._cluster.cut([(near, far) for near in ("n1", "g1") for far in ("n2", "g2", "n3", "g3")]))
        self.began = time.monotonic()
        self.opened_early = {kind: self.open(self.cut_off, path) for kind, path in PATHS.items()}
        self._write()
        self.written_at = time.monotonic()

    def open(self, url, path, **options):
        return EventSource(url + path, self._token, **options)

    def printed(self, package, kind):
        items = [json.loads(line) for line in self.followers[package].lines() if line.startswith('["')]
        return [value for own, value in items if own == kind]

    def _call(self, method, url, token=TOKEN, **options):
        """Returns a successful response, or None."""
        headers = {"Authorization": f"Bearer {token}", **options.pop("headers", {})}
        with contextlib.suppress(httpx.TransportError):
            response = httpx.request(method, url, headers=headers, trust_env=False, verify=False, timeout=kit.PATIENCE_SECONDS, **options)
            return response if response.is_success else None

    def _start(self):
        self._cluster.start_nodes()
        self._cluster.start_gateways()
        kit.eventually(lambda: self._call("GET", f"{self.healthy}/topics"))
        self._token = asyncio.run(self._cluster.command("token", "create", "reader", "--role", "client")).strip()
        kit.eventually(lambda: all(self._call("GET", f"{url}/topics", self._token) for url in self.urls))

    def _order_delivery(self, reference):
        order = {"origin": {"lat": 41.9028, "lon": 12.4964}, "destination": {"lat": 41.8902, "lon": 12.4922}, "weight": 1, "reference": reference}
        kit.eventually(lambda: self._call("POST", f"{self.healthy}/deliveries", json=order, headers={"Idempotency-Key": reference}))

    def _create_data(self):
        for topic in ("orders", "followed", "unfollowed"):
            self.client.create_topic(topic, partitions=PARTITIONS)
            self.client.publish(topic, "old", key="mine")
        self.client.put("config/mode", "old")
        self.client.put("config/doomed", "doomed")
        self.client.create_topic("fragile", partitions=3, replication_factor=1)
        partitions = self._call("GET", f"{self.healthy}/topics/fragile").json()["partitions"]
        self.surviving_partitions = [each["partition"] for each in partitions if each["replicas"] != ["n1"]]
        assert len(self.surviving_partitions) == 2, partitions

    def _open_streams(self):
        self.followers = {package: self._start_follower(package) for package in PACKAGES}
        self.direct = {kind: self.open(self.cut_off, path) for kind, path in PATHS.items()}
        self.unaffected = {kind: self.open(self.healthy, path) for kind, path in PATHS.items()}
        self.fragile, followed = self.open(self.healthy, "/topics/fragile/stream"), self.open(self.cut_off, "/topics/followed/stream")
        self.balanced = {kind: kit.eventually(lambda path=path: self._balanced_to_first_site(path)) for kind, path in PATHS.items()}
        plain = [self.direct, self.unaffected, self.balanced]
        kit.eventually(lambda: self.fragile.last_id and followed.last_id and all(streams["application"].last_id for streams in plain))
        self._order_delivery("old")
        for kind, values in BEFORE.items():
            kit.eventually(lambda kind=kind, values=values: all(sorted(streams[kind].values) == values for streams in plain))
        for package in PACKAGES:
            kit.eventually(lambda package=package: all(sorted(self.printed(package, kind)) == BEFORE[kind] for kind in KINDS))

    def _start_follower(self, package):
        root, arguments = kit.PROJECT, [self._token, ",".join(KINDS), *self.urls]
        if package.startswith("released"):
            root = kit.unpack_release(self._folder)
        if package.endswith("python"):
            command = [sys.executable, HERE / "follower.py"]
        else:
            command = ["deno", "run", "--no-config", "--allow-all", HERE / "follower.mjs", root / "clients/typescript/src/index.ts"]
        variables = {"PYTHONPATH": str(root / "clients/python/src"), "DENO_DIR": str(self._folder / "deno")}
        follower = kit.Process([*command, *arguments], self._folder / f"{package}.log", **variables)
        self._stack.callback(follower.kill)
        return follower

    def _balanced_to_first_site(self, path):
        """Returns None if HAProxy has chosen the other gateway."""
        stream = self.open(self._cluster.url, path)
        stream.reconnects = kit.eventually(lambda: stream.connections)[0].gateway == "g1"
        return stream if stream.reconnects else None

    def _write(self):
        self.client.put("config/mode", "new")
        self.client.put("config/added", "added")
        self.client.delete("config/doomed")
        self.client.publish("orders", "new", key="mine")
        for partition in range(PARTITIONS):
            self.client.publish("orders", f"new {partition}", key=key_in(partition))
        lock = {"name": "leader", "owner": "ada", "ttl_sec": 3600}
        kit.eventually(lambda: self._call("POST", f"{self.healthy}/lock/acquire", json=lock, headers={"Idempotency-Key": "lock"}))
        self._order_delivery("new")


@pytest.fixture(scope="module")
def outage(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield Outage(tmp_path_factory.mktemp("outage"), stack)


@pytest.fixture(scope="module")
def opened_late(outage):
    """Streams that begin when the gateway has had the time to notice the outage."""
    wait(lambda: all(stream.has_ended for stream in outage.direct.values()), outage.began + ENDING_SECONDS_MAX)
    paths = PATHS | {topic: f"/topics/{topic}/stream" for topic in ("followed", "unfollowed")}
    return {kind: outage.open(outage.cut_off, path) for kind, path in paths.items()}


def require_clean_end(stream, since):
    assert wait(lambda: stream.has_ended, since + ENDING_SECONDS_MAX), f"it has not ended: {stream}"
    [connection] = stream.connections
    assert (connection.status, connection.is_broken) == (200, False)
    assert connection.ended_at - since < ENDING_SECONDS_MAX


def require_everything(kind, values, deadline):
    """A record comes once. A resumed watch may repeat a state, and a lock's stream always does."""
    expected = sorted(BEFORE[kind] + DURING[kind])
    wait(lambda: set(values()) >= set(expected), deadline)
    assert sorted(set(values()) if kind in ("key", "prefix", "lock") else values()) == expected
    if kind in ("key", "lock"):
        assert values() == sorted(values(), key=DURING[kind].count), "an older state has followed a newer one"


@pytest.mark.parametrize("kind", PATHS)
def test_the_gateway_ends_an_open_stream(outage, kind):
    require_clean_end(outage.direct[kind], outage.began)


@pytest.mark.parametrize("kind", PATHS)
def test_the_gateway_accepts_and_ends_a_stream_at_the_start_of_the_outage(outage, kind):
    require_clean_end(outage.opened_early[kind], outage.began)


@pytest.mark.parametrize("kind", PATHS)
def test_the_gateway_accepts_and_ends_a_stream_later_in_the_outage(opened_late, kind):
    stream = opened_late[kind]
    require_clean_end(stream, kit.eventually(lambda: stream.connections)[0].opened_at)


@pytest.mark.parametrize("topic", ["followed", "unfollowed"])
def test_a_topics_stream_that_begins_in_the_outage_resumes_at_its_opening(outage, opened_late, topic):
    """The gateway has followed one of the topics before the cut, and has never read the other."""
    stream = opened_late[topic]
    kit.eventually(lambda: stream.last_id or stream.has_ended)
    assert stream.last_id, stream
    later = {f"later {partition}" for partition in range(PARTITIONS)}
    for partition in range(PARTITIONS):
        outage.client.publish(topic, f"later {partition}", key=key_in(partition))
    resumed = outage.open(outage.healthy, f"/topics/{topic}/stream", last_id=stream.last_id)
    assert wait(lambda: later <= set(resumed.values), time.monotonic() + ENDING_SECONDS_MAX), resumed
    assert not {"old", "reset"} & set(resumed.values)


@pytest.mark.parametrize(("package", "kind"), [(package, kind) for package in PACKAGES for kind in KINDS])
def test_a_package_moves_on_and_loses_nothing(outage, package, kind):
    require_everything(kind, lambda: outage.printed(package, kind), outage.written_at + 2 * ENDING_SECONDS_MAX)
    assert outage.followers[package].exit_code is None, outage.followers[package].log.read_text()


@pytest.mark.parametrize("kind", PATHS)
def test_a_plain_client_behind_haproxy_moves_on_and_loses_nothing(outage, kind):
    stream = outage.balanced[kind]
    assert wait(lambda: stream.connections[0].ended_at, outage.began + ENDING_SECONDS_MAX), f"it has not ended: {stream}"
    require_everything(kind, lambda: stream.values, outage.began + BALANCED_SECONDS_MAX)
    assert {connection.status for connection in stream.connections} == {200}


@pytest.mark.parametrize("kind", PATHS)
def test_a_gateway_that_has_lost_one_node_of_three_ends_no_stream(outage, kind):
    stream = outage.unaffected[kind]
    assert not wait(lambda: stream.has_ended, outage.began + ENDING_SECONDS_MAX)
    require_everything(kind, lambda: stream.values, outage.written_at + ENDING_SECONDS_MAX)


def test_a_topic_that_has_lost_one_partition_of_three_delivers_the_others(outage):
    stream = outage.fragile
    assert not wait(lambda: stream.has_ended, outage.began + ENDING_SECONDS_MAX)
    for partition in outage.surviving_partitions:
        outage.client.publish("fragile", partition, key=key_in(partition, 3))
    kit.eventually(lambda: len(stream.values) == 2 or stream.has_ended)
    assert sorted(stream.values) == outage.surviving_partitions
