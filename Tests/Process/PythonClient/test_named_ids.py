"""Named write ids and increments at real gateways that die, and write ids that are older than `node.grace`."""

import contextlib
import functools
import time

import callers
import httpx
import kit
import pytest
import stormo
from callers import call, finish
from kit import eventually

DELAY_MAX = 3
AUTHORIZATION = {"Authorization": f"Bearer {kit.TOKEN}"}
SHORT_GRACE = ["--grace", "4s", "--operation-age-max", "2s", "--hint-age-max", "1s"]


@pytest.fixture(params=["threads", "asyncio", "node"])
def connect(request, node_project):
    """Makes clients that know the cluster's time."""
    kind = {"threads": callers.Threads, "asyncio": callers.Tasks, "node": functools.partial(callers.Node, node_project)}
    with contextlib.ExitStack() as stack:

        def make(gateways, **options):
            client = stack.enter_context(contextlib.closing(kind[request.param](gateways, token=kit.TOKEN, **options)))
            client.one("get", "absent")
            return client

        yield make


@pytest.fixture
def proxy(cluster):
    with contextlib.closing(callers.ScriptedProxy(cluster.gateways[0])) as proxy:
        yield proxy


def test_a_failed_condition_has_the_same_problem_with_a_named_id_as_with_a_key(connect, proxy, other, name):
    client, version = connect(proxy.url), other.put(name, 1)
    for method, args, options in [call("put", name, 2, if_absent=True), call("delete", name, if_version="superseded")]:
        named, keyed = client.one(method, *args, **options), client.one(method, *args, **options, idempotency_key=name + method)
        assert (named.raises, named.message, named.problem["version"]) == ("Conflict", keyed.message, version)
        assert named.problem | {"instance": ""} == keyed.problem | {"instance": ""}
    assert sum("first=w2." in seen.target for seen in proxy.seen) == 2


@pytest.mark.parametrize("arrives", [True, False], ids=["after", "before"])
def test_a_killed_gateway_delays_named_calls_briefly_and_leaves_no_outcome_unknown(connect, cluster, proxy, other, topic, arrives):
    versions = [other.put(f"{topic}{n}", "old") for n in range(5)]
    client, held = connect([proxy.url, cluster.urls[1]]), []

    def hold(seen):
        if "first=" in seen.target:
            if arrives:
                seen.forward()
            held.extend(seen.entries or [seen])
        proxy.released.wait()

    proxy.rule = hold
    futures = client.start([
        call("publish_later", topic, 1, delay=3600),
        call("lock", topic, ttl=10),
        call("put", f"{topic}0", "new", if_version=versions[0]),
        call("delete", f"{topic}1", if_version=versions[1]),
        call("compare_and_set", f"{topic}2", "old", "new"),
        call("compare_and_set", f"{topic}3", "other", "new"),
        call("put", f"{topic}4", "new", if_absent=True),
        call("put", f"{topic}5", "new", if_absent=True),
    ])
    eventually(lambda: len(held) == len(futures))
    cluster.gateways[0].kill()
    # The calls notice the death only now. Like the gateway, the proxy then refuses connections.
    proxy.shutdown()
    proxy.server_close()
    killed_at = time.monotonic()
    proxy.released.set()
    outcomes = finish(futures)
    assert time.monotonic() - killed_at <= DELAY_MAX
    assert [outcome.raises for outcome in outcomes] == [None] * 6 + ["Conflict", None], outcomes
    assert [outcomes[4].gives, outcomes[5].gives] == [True, False]
    stored = {entry.key.removeprefix(topic): entry for entry in other.scan(topic)}
    assert {key: entry.value for key, entry in stored.items()} == {"0": "new", "2": "new", "3": "old", "4": "old", "5": "new"}
    assert [outcomes[2].gives, outcomes[7].gives] == [stored["0"].version, stored["5"].version]
    assert (len(list(other.scheduled(topic))), other.lock_owner(topic)) == (1, None)


def test_a_busy_counter_stays_exact_when_its_gateway_is_killed(connect, cluster, other, name):
    victim, rival = connect(cluster.urls), connect(cluster.urls[1])
    futures = victim.start([call("increment", name)] * 40)
    rivals = rival.start([call("increment", name)] * 40)
    eventually(lambda: other.get(name))
    cluster.gateways[0].kill()
    killed_at = time.monotonic()
    outcomes = finish(futures + rivals)
    assert time.monotonic() - killed_at <= DELAY_MAX
    assert [outcome for outcome in outcomes if outcome.raises] == []
    assert (sorted(outcome.gives for outcome in outcomes), other.get(name).value) == (list(range(1, 81)), 80)


def test_the_id_of_an_unknown_outcome_settles_its_call_from_another_client(connect, cluster, proxy, other, topic):
    def lose_response(seen):
        if "first=" in seen.target or seen.target == "/txn":
            seen.forward()

    cut_off = connect(proxy.url, timeout=1)
    proxy.rule = lose_response
    calls = [
        call("publish_later", topic, 1, delay=3600),
        call("put", f"{topic}0", 1, if_absent=True),
        call("compare_and_set", f"{topic}1", None, 1),
        call("increment", f"{topic}2", 1),
    ]
    unknown = cut_off.run(calls)
    assert {outcome.raises for outcome in unknown} == {"OutcomeUnknown"}
    again = [call(method, *args, **options, idempotency_key=lost.key) for (method, args, options), lost in zip(calls, unknown, strict=True)]
    successor = connect(cluster.urls[1])
    results = successor.results(again)
    assert successor.results(again) == results
    assert results[1:] == [other.get(f"{topic}0").version, True, 1]
    assert ([entry.value for entry in other.scan(topic)], len(list(other.scheduled(topic)))) == ([1, 1, 1], 1)


@pytest.fixture(scope="module")
def forgetful(tmp_path_factory):
    cluster = kit.Cluster(tmp_path_factory.mktemp("forgetful"), node_flags=SHORT_GRACE)
    try:
        cluster.restore()
        yield cluster
    finally:
        cluster.stop()


@pytest.mark.parametrize(("kind", "member", "header"), [("w1", {}, {}), ("w2", {"if_absent": True}, {"If-None-Match": "*"})], ids=["w1", "w2"])
def test_a_retry_that_is_older_than_the_grace_does_not_bring_a_collected_key_back(forgetful, kind, member, header):
    """The retry goes to the other gateway, because the first one still remembers the result."""
    first, second = (httpx.Client(base_url=url, headers=AUTHORIZATION, timeout=30, trust_env=False) for url in forgetful.urls)

    def write():
        write_id = kit.write_id(forgetful.urls[0], kind)
        response = first.post(f"/kv/batch/write?first={write_id}", json={"writes": [{"key": kind, "value": 1, **member}]})
        return response.is_success and response.json()["results"][0]["status"] == 200 and write_id

    def is_collected():
        kit.run(kit.BINARY, "repair", "--seeds", forgetful.seeds)
        return all(second.get(f"/kv/{kind}?replica=n{index}").status_code == 404 for index in range(3))

    with first, second, stormo.Client(forgetful.urls[1], token=kit.TOKEN) as client:
        write_id = eventually(write)
        client.delete(kind)
        eventually(is_collected)
        retry = second.put(f"/kv/{kind}?retry={write_id}.0", json={"value": 1}, headers=header)
        assert (retry.status_code, client.get(kind)) == (504, None)
