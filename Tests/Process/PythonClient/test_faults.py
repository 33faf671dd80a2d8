"""The packages under faults of the network and a slow gateway. Each test runs with threads, with asyncio and on Node."""

import collections
import contextlib
import functools
import json
import random
import socket
import threading
import time

import callers
import faults
import kit
import pytest
import stormo
from callers import call, finish
from kit import eventually

# A call that ignored its deadline would never end, because the proxy's faults last until the test ends them.
LATENESS_MAX = 5


@pytest.fixture
def gateway(cluster):
    health = callers.Seen("GET", "/health", {}, b"", (), cluster.gateways[1].port)
    eventually(lambda: "Stormo-Time" in health.forward()[1])
    return cluster.gateways[1]


@pytest.fixture
def start_proxy(gateway):
    with contextlib.ExitStack() as stack:
        yield lambda seed=0, share=0, seconds=None: stack.enter_context(contextlib.closing(faults.FaultyProxy(gateway, seed, share, seconds)))


@pytest.fixture
def proxy(start_proxy):
    return start_proxy()


@pytest.fixture(params=["threads", "asyncio", "node"])
def connect(request, node_project):
    kind = {"threads": callers.Threads, "asyncio": callers.Tasks, "node": functools.partial(callers.Node, node_project)}
    with contextlib.ExitStack() as stack:
        yield lambda gateways, **options: stack.enter_context(contextlib.closing(kind[request.param](gateways, **options)))


@pytest.fixture
def client(connect, proxy):
    """Has had a response, so its first write has a write id."""
    client = connect(proxy.url, timeout=60)
    client.one("get", "absent")
    proxy.seen.clear()
    return client


class Workload:
    """Waves of concurrent calls. Each write has a key or value of its own, so that its effects can be counted."""

    def __init__(self, client, topic, seed, **options):
        self._client, self._topic, self._dice, self._options = client, topic, random.Random(seed), options
        self.calls, self._futures = [], []
        self.start_waves()

    def start_waves(self):
        client, topic, dice, options = self._client, self._topic, self._dice, self._options
        for _ in range(12):
            numbers = range(len(self.calls), len(self.calls) + dice.choice([1, 5, 40]))
            wave = [(dice.choices(["get", "put", "publish", "increment"], [3, 3, 3, 1])[0], number) for number in numbers]
            arguments = {"get": lambda n: [f"{topic}{n}"], "increment": lambda n: [f"{topic}{n}", 1]}
            arguments |= {"put": lambda n: [f"{topic}{n}", 1], "publish": lambda n: [topic, n]}
            self.calls += wave
            self._futures += client.start(call(method, *arguments[method](number), **options) for method, number in wave)
            time.sleep(dice.uniform(0, 0.1))
        self.began_at = time.monotonic()

    def outcomes(self):
        return finish(self._futures)

    def effects(self, other):
        """Returns how often each call has taken effect."""
        counts = collections.Counter(record.value for record in other.read(self._topic, 0, limit=1000).records)
        return counts + collections.Counter({int(entry.key.removeprefix(self._topic)): entry.value for entry in other.scan(self._topic)})


def assert_bounded(proxy, workload):
    """Each fault may cost one connection. Without sharing, the first attempts alone would take a request per call."""
    assert len({seen.peer for seen in proxy.seen}) <= len(workload.calls) / 2 + proxy.faults.total()
    assert len(proxy.seen) <= len(workload.calls) + 4 * proxy.faults.total()


@pytest.mark.parametrize("seed", [1, 2])
def test_under_endless_faults_every_call_ends_by_its_deadline_and_tells_the_truth(connect, start_proxy, other, topic, seed):
    proxy = start_proxy(seed, share=0.6)
    client = connect(proxy.url, timeout=600)
    workload = Workload(client, topic, seed, timeout=3)
    outcomes = workload.outcomes()
    assert time.monotonic() - workload.began_at < 3 + LATENESS_MAX
    # The stalled requests reach the gateway now, after their calls have ended.
    proxy.released.set()
    eventually(lambda: proxy.is_idle)
    effects = workload.effects(other)
    for (method, number), outcome in zip(workload.calls, outcomes):
        allowed = {None: [0], "Unavailable": [0]} if method == "get" else {None: [1], "Unavailable": [0], "OutcomeUnknown": [0, 1]}
        assert effects[number] in allowed[outcome.raises], (method, number, outcome)
    assert set(proxy.faults) == {"stall", "reset", "drop", "slow"}
    assert_bounded(proxy, workload)


def test_under_passing_faults_no_write_ends_as_unknown_although_others_overwrite_it(connect, start_proxy, other, topic):
    proxy, overwritten = start_proxy(3, share=0.4, seconds=2), set()

    def overwrite(seen, response):
        if seen.target.startswith("/kv/batch/write?first"):
            keys = [result["key"] for result in json.loads(response[2]).get("results", []) if result["status"] == 200]
            overwritten.update(int(key.removeprefix(topic)) for key in keys)
            other.write_many(stormo.Put(key, 7) for key in keys)

    # The client notices a dropped exchange only after ten seconds.
    proxy.drops_max, proxy.after_forwarding = 1, overwrite
    workload = Workload(connect(proxy.url, timeout=60), topic, 3)
    # A client has no write ids before its first response, which may come after the last wave.
    for _ in range(5):
        workload.outcomes()
        if overwritten and len(proxy.faults) == 4:
            break
        workload.start_waves()
    assert [outcome for outcome in workload.outcomes() if outcome.raises] == []
    assert workload.effects(other) == {number: 7 if number in overwritten else 1 for method, number in workload.calls if method != "get"}
    assert overwritten and set(proxy.faults) == {"stall", "reset", "drop", "slow"}
    assert_bounded(proxy, workload)


@pytest.mark.parametrize("method", ["get", "put", "publish"])
def test_a_gateway_that_pauses_gets_no_request_per_call(client, proxy, topic, method):
    proxy.hold(lambda _: True)
    arguments = {"get": lambda n: [f"{topic}{n}"], "put": lambda n: [f"{topic}{n}", n], "publish": lambda n: [topic, n]}[method]
    futures = client.start(call(method, *arguments(n)) for n in range(300))
    eventually(lambda: sum(len(seen.entries) or 1 for seen in proxy.seen) >= 300)
    # This outlasts the window of a write id, so the gateway refuses the writes.
    time.sleep(1.7)
    held = len(proxy.seen)
    proxy.released.set()
    assert [outcome for outcome in finish(futures) if outcome.raises] == []
    assert held <= 65 and len(proxy.seen) <= (1 if method == "get" else 4) * held


@pytest.mark.parametrize("failure", [callers.RESET, callers.refusal(503, "overloaded")], ids=["reset", "overloaded"])
@pytest.mark.parametrize(("method", "delay"), [("get", 0), ("put", 0), ("put", 1.7)], ids=["get", "put", "late-put"])
def test_a_shared_request_that_fails_is_repeated_as_one(client, proxy, name, method, delay, failure):
    """The gateway itself refuses writes that have outlasted their write id, as they can on a busy machine. Each costs one more entry."""
    failed, refused, delays = {}, [], [delay]

    def forward(seen):
        status, _, body = response = seen.forward()
        results = json.loads(body).get("results", []) if status == 200 else [{"status": status}] * len(seen.entries)
        refused.extend(result for result in results if result.get("status", 200) >= 500)
        return response

    def fail_once(seen):
        if seen.body in failed and delays:
            time.sleep(delays.pop())
        if len(seen.entries) <= 1 or seen.body in failed:
            return forward(seen)
        failed[seen.body] = len(seen.entries)
        return failure if failure is not callers.RESET else seen.forward() and failure

    proxy.rule = fail_once
    client.results(call(method, f"{name}{n}", *[n] * (method == "put")) for n in range(100))
    sent = collections.Counter(seen.body for seen in proxy.seen)
    assert failed and all(sent[body] >= 2 for body in failed)
    assert sum(len(seen.entries) or 1 for seen in proxy.seen) == 100 + sum(failed.values()) + len(refused)


def test_a_lost_response_is_recalled_from_its_gateway_without_a_wait(connect, cluster, proxy, other, name):
    client, versions = connect([proxy.url, cluster.urls[0]]), []
    client.one("get", "absent")

    def overwrite_and_lose(seen):
        response = seen.forward()
        if "first=" not in seen.target:
            return response
        versions.append(other.get(name).version)
        other.put(name, "later")

    proxy.rule = overwrite_and_lose
    assert [client.one("put", name, 1).gives] == versions
    assert [seen.target.split("=")[0] for seen in proxy.seen[1:]] == ["/kv/batch/write?first", "/kv/batch/write?recall"]
    assert other.get(name).value == "later"


def test_a_gateway_that_cannot_recall_gets_a_retry(client, proxy, other, name):
    def as_release_4(seen):
        if "recall=" in seen.target:
            return callers.refusal(422, "invalid_parameter", errors=[{"field": "recall"}])
        response = seen.forward()
        return None if "first=" in seen.target else response

    proxy.rule = as_release_4
    assert client.one("put", name, 1).gives == other.get(name).version
    assert [seen.target.split("?")[1].split("=")[0] for seen in proxy.seen] == ["first", "recall", "retry"]


def test_few_connections_are_opened_at_once(connect):
    accepted = []
    with socket.create_server(("127.0.0.1", kit.free_port()), backlog=512) as silent:

        def accept():
            with contextlib.suppress(OSError):
                while True:
                    accepted.append(silent.accept()[0])

        threading.Thread(target=accept, daemon=True).start()
        client = connect(f"https://127.0.0.1:{silent.getsockname()[1]}", timeout=2)
        assert {outcome.raises for outcome in client.run([call("increment", "k")] * 250)} == {"Unavailable"}
        silent.shutdown(socket.SHUT_RDWR)
    for connection in accepted:
        connection.close()
    assert 0 < len(accepted) < 100


def test_one_dead_connection_costs_one_retry_however_many_are_idle(client, proxy, name):
    proxy.hold(lambda _: True)
    burst = client.start(call("increment", f"{name}{n}") for n in range(64))
    eventually(lambda: len(proxy.seen) == 64)
    proxy.released.set()
    finish(burst)
    old = {seen.peer for seen in proxy.seen}
    proxy.seen.clear()
    proxy.rule = lambda seen: callers.RESET if seen.peer in old else seen.forward()
    assert client.one("get", f"{name}0").gives == 1
    assert (len(old), len(proxy.seen)) == (64, 2)


def test_a_response_that_trickles_ends_at_the_timeout_of_its_own_call(client, proxy, name):
    proxy.rule = lambda seen: proxy.slowly(seen.forward(), None)
    hurried = [call("get", name, timeout=0.5), call("increment", name, 1, timeout=0.5), call("get", name, timeout=0.7)]
    *futures, patient = client.start([*hurried, call("get", f"{name}other")])
    assert [outcome.raises for outcome in finish(futures)] == ["Unavailable", "OutcomeUnknown", "Unavailable"]
    assert not patient.done()
    proxy.released.set()
    assert finish([patient])[0].raises is None
    assert {seen.headers["Accept-Encoding"] for seen in proxy.seen} == {"identity"}


def test_a_repeated_receive_waits_only_for_the_rest_of_its_time(client, proxy):
    def reset_late(seen):
        if len(proxy.seen) > 1:
            return 200, {}, b'{"messages":[]}'
        time.sleep(0.5)
        return callers.RESET

    proxy.rule = reset_late
    assert client.one("receive", "q", wait=20).gives == []
    first, second = (json.loads(seen.body)["wait_ms"] for seen in proxy.seen)
    assert first == 20_000 and 0 < second <= 19_500


def test_a_write_that_close_interrupts_keeps_its_doubt_and_its_key(client, connect, cluster, proxy, other, topic):
    proxy.rule = lambda seen: seen.forward() and proxy.released.wait() and None
    calls = [call("publish", topic, n) for n in range(6)] + [call("increment", topic, 1)]
    *futures, read = client.start([*calls, call("get", topic)])
    eventually(lambda: len(other.read(topic, 0).records) == 6 and other.get(topic))
    client.one("close")
    outcomes = finish(futures)
    assert {(outcome.raises, outcome.is_unknown) for outcome in outcomes} == {("ClientClosed", True)}
    assert [(outcome.raises, outcome.is_unknown) for outcome in finish([read])] == [("ClientClosed", False)]
    connect(cluster.urls[1]).results(call(method, *args, idempotency_key=lost.key) for (method, args, _), lost in zip(calls, outcomes))
    assert (len(other.read(topic, 0).records), other.get(topic).value) == (6, 1)
