"""Calls that share requests, and writes that store no response. Each test runs with threads, with asyncio and on Node."""

import asyncio
import contextlib
import functools
import json
import random
import socket

import callers
import kit
import pytest
import stormo
from callers import Seen, call, finish, refusal
from kit import eventually


@pytest.fixture
def proxy(cluster):
    for gateway in cluster.gateways:
        health = Seen("GET", "/health", {}, b"", (), gateway.port)
        eventually(lambda health=health: "Stormo-Time" in health.forward()[1])
    with contextlib.closing(callers.ScriptedProxy(cluster.gateways[1])) as proxy:
        yield proxy


@pytest.fixture(params=["threads", "asyncio", "node"])
def connect(request, proxy, node_project):
    """Makes clients at the proxy. A warm one has had a response, so its first write already has a write id."""
    kind = {"threads": callers.Threads, "asyncio": callers.Tasks, "node": functools.partial(callers.Node, node_project)}
    with contextlib.ExitStack() as stack:

        def make(gateways=proxy.url, warm=True, **options):
            client = stack.enter_context(contextlib.closing(kind[request.param](gateways, **options)))
            if warm:
                client.one("get", "absent")
                proxy.seen.clear()
            return client

        yield make


def places(client, topic, partitions=1):
    """Returns each stored record's value and place, in the order of the values."""
    records = [record for partition in range(partitions) for record in client.read(topic, partition, limit=1000).records]
    return [(r.value, {"partition": r.partition, "offset": r.offset}) for r in sorted(records, key=lambda r: r.value)]


def lose_response(seen):
    seen.forward()


def token(cluster, name, *grants):
    flags = [f"--allow={grant}" for grant in grants]
    return kit.run(kit.BINARY, "token", "create", name, *flags, "--seeds", cluster.seeds).strip()


def test_a_lone_call_is_one_request_and_stores_no_response(client, proxy, topic):
    for one in [call("put", topic, 1), call("get", topic), call("delete", topic), call("publish", topic, 1)]:
        client.results([one])
    write, read, publish = "/kv/batch/write?first", f"/kv/{topic}", f"/topics/{topic}/records?first"
    assert [seen.target.split("=")[0] for seen in proxy.seen] == [write, read, write, publish]
    assert not any("Idempotency-Key" in seen.headers for seen in proxy.seen)


def test_concurrent_calls_of_a_new_client_share_requests_and_get_their_own_results(connect, proxy, other, topic):
    client, numbers = connect(warm=False), range(200)
    versions = client.results(call("put", f"{topic}{n:03}", n) for n in numbers)
    assert [(entry.value, entry.version) for entry in other.scan(topic)] == list(enumerate(versions))
    client.results(call("delete", f"{topic}{n:03}") for n in numbers if n % 2)
    assert client.results(call("get", f"{topic}{n:03}") for n in numbers) == [None if n % 2 else n for n in numbers]
    assert list(enumerate(client.results(call("publish", topic, n) for n in numbers))) == places(other, topic)
    shared = {seen.target.split("?")[0] for seen in proxy.seen if len(seen.entries) > 1}
    assert shared == {"/kv/batch/write", "/kv/batch/read", f"/topics/{topic}/records"}
    assert sum(len(seen.entries) for seen in proxy.seen if "write?first" in seen.target) >= 298


def test_ten_thousand_calls_at_once_use_few_connections(client, proxy):
    def echo(seen):
        results = [{"key": key, "status": 200, "value": key, "version": "v"} for key in seen.entries or [seen.target[4:]]]
        return 200, {}, json.dumps({"results": results} if seen.entries else results[0]).encode()

    proxy.rule, keys = echo, [str(n) for n in range(10_000)]
    assert client.results(call("get", key) for key in keys) == keys
    assert len(proxy.seen) < 5000
    assert len({seen.peer for seen in proxy.seen}) < 500


def test_calls_that_cannot_share_wait_for_a_connection_and_let_renewals_pass(connect, proxy):
    client = connect(timeout=60)
    proxy.rule = lambda seen: (seen.target.startswith("/kv/touch") or proxy.released.wait()) and (200, {}, b'{"writes":[{"value":1}]}')
    burst = client.start([call("increment", "k")] * 290)
    eventually(lambda: len(proxy.seen) >= 256)
    assert client.one("touch", "k", 5).raises is None
    assert len(proxy.seen) == 257
    proxy.released.set()
    assert {outcome.gives for outcome in finish(burst)} == {1}


def test_writes_of_one_key_are_in_different_requests(client, proxy, other, name):
    versions = client.results(call("put", f"{name}{n % 3}", n) for n in range(30))
    assert all(len({entry["key"] for entry in seen.entries}) == len(seen.entries) for seen in proxy.seen)
    assert [versions[entry.value] == entry.version for entry in other.scan(name)] == [True] * 3


def test_an_invalid_forbidden_or_oversized_call_fails_no_neighbour(connect, cluster, other, topic):
    client = connect(token=token(cluster, f"{topic}a", f"write:key:{topic}*", f"read:key:{topic}*", f"write:topic:{topic}"))
    eventually(lambda: not client.one("get", topic).raises)
    huge = "x" * (1 << 20)
    cases = [
        (call("put", topic + "k" * 600, 1), "Refused"),
        (call("get", topic + "k" * 600), "Refused"),
        (call("put", "forbidden", 1), "Denied"),
        (call("get", "forbidden"), "Denied"),
        (call("put", topic, huge), "Refused"),
        (call("publish", topic, huge), "Refused"),
        (call("publish", topic, 0, headers={f"h{n}": "" for n in range(2000)}), "Refused"),
        (call("put", f"{topic}large", huge[:200_000]), None),
    ]
    cases += [(one, None) for n in range(10) for one in (call("put", f"{topic}{n}", n), call("get", topic), call("publish", topic, n))]
    random.Random(1).shuffle(cases)
    assert [outcome.raises for outcome in client.run(one for one, _ in cases)] == [error for _, error in cases]
    assert [value for value, _ in places(other, topic)] == list(range(10))


def test_a_slow_key_holds_up_neither_the_reads_beside_it_nor_later_writes(connect, proxy, name):
    client = connect(timeout=60)

    def hold_slow_key(seen):
        if "Stormo-Key-Wait-Ms" in seen.headers and len(seen.entries) > 1:
            results = [{"status": 503, "code": "slow_key"} if "slow" in key else {"status": 404, "code": "key_not_found"} for key in seen.entries]
            return 200, {}, json.dumps({"results": results}).encode()
        return (b"slow" not in seen.target.encode() + seen.body or proxy.released.wait()) and seen.forward()

    proxy.rule = hold_slow_key
    *others, slow_read = client.start([*[call("get", name)] * 10, call("get", f"{name}slow")])
    assert [outcome.raises for outcome in finish(others)] == [None] * 10
    slow_writes = client.start(call("put", f"{name}slow", n) for n in range(5))
    eventually(lambda: sum("first=" in seen.target for seen in proxy.seen) == 5)
    client.results(call("put", f"{name}{n}", n) for n in range(10))
    assert not any(future.done() for future in [slow_read, *slow_writes])
    proxy.released.set()
    assert [outcome.raises for outcome in finish([slow_read, *slow_writes])] == [None] * 6


def test_waiting_calls_end_at_their_deadline_or_when_the_client_closes(connect, proxy, name):
    hurried, patient = connect(timeout=1), connect(timeout=600)
    proxy.rule = lambda _: proxy.released.wait() and None
    calls = [call("put", name, n) for n in range(80)]
    errors = [outcome.raises for outcome in hurried.run(calls)]
    sent = {entry["value"] for seen in proxy.seen for entry in seen.entries}
    assert all(error == "OutcomeUnknown" or (error == "Unavailable" and n not in sent) for n, error in enumerate(errors))
    proxy.seen.clear()
    waiting = patient.start(calls)
    eventually(lambda: len(proxy.seen) > 2)
    patient.one("close")
    assert {outcome.raises for outcome in finish(waiting)} == {"ClientClosed"}


def test_a_cancelled_call_leaves_its_neighbours_and_is_not_sent_later(proxy, other, name):
    async def main():
        async with stormo.AsyncClient(proxy.url) as client:
            await client.get(name)
            proxy.hold(lambda _: True)
            tasks = [asyncio.create_task(client.put(f"{name}{n}", n)) for n in range(6)]
            await asyncio.sleep(0)
            tasks.pop().cancel()
            await asyncio.to_thread(eventually, lambda: len(proxy.seen) == 3)
            tasks.pop(1).cancel()
            proxy.released.set()
            await asyncio.gather(*tasks)

            # A shutdown handler cancels all tasks, including the client's own, and may then still use the client.
            tasks = [asyncio.create_task(client.get(name)) for _ in range(3)]
            await asyncio.sleep(0)
            for task in asyncio.all_tasks() - {asyncio.current_task()}:
                task.cancel()
            assert await asyncio.gather(*(client.get(name) for _ in range(3))) == [None] * 3

    kit.in_background(lambda: asyncio.run(main()))()
    assert {entry.value for entry in other.scan(name)} - {1} == {0, 2, 3, 4}


def test_each_write_takes_effect_once_whatever_is_lost(client, proxy, other, name):
    other.create_topic(name, partitions=3)
    dice = random.Random(7)
    faults = [lose_response, lambda _: None, lambda _: refusal(503, "overloaded"), lambda seen: seen.forward() and (502, {}, b"")]
    proxy.rule = lambda seen: dice.choice(faults if "first=" in seen.target or dice.random() < 0.2 else [Seen.forward])(seen)
    publishes, puts = [], []
    for first in range(0, 60, 10):
        before = len(proxy.seen)
        publishes += client.start(call("publish", name, n, key=[None, "a", "b"][n % 3]) for n in range(first, first + 10))
        puts += client.start(call("put", f"{name}{n:02}", n) for n in range(first, first + 10))
        eventually(lambda before=before: len(proxy.seen) >= before + 2)
    assert [(n, outcome.gives) for n, outcome in enumerate(finish(publishes))] == places(other, name, 3)
    assert [outcome.gives for outcome in finish(puts)] == [entry.version for entry in other.scan(name)]


def sale(client, key, lowest):
    write = {"increment": key, "by": -1, "min": lowest} if isinstance(client, callers.Node) else stormo.Increment(key, -1, min=lowest)
    return call("transact", writes=[write])


def test_transactions_share_requests_and_keep_their_own_outcomes(client, proxy, other, name):
    outcomes = client.run([*(sale(client, name, -30) for _ in range(40)), sale(client, "k" * 600, 0)])
    assert [outcome.raises for outcome in outcomes].count("Conflict") == 10 and outcomes[-1].raises
    proxy.seen.clear()
    outcomes = client.run(sale(client, name, -50) for _ in range(40))
    refusals = [outcome.problem["failures"][0]["code"] for outcome in outcomes if outcome.raises]
    assert (refusals, other.get(name).value) == (["below_minimum"] * 20, -50)
    assert len(proxy.seen) < 30 and any(seen.target == "/txn/batch" for seen in proxy.seen)


def test_each_shared_transaction_takes_effect_once_whatever_is_lost(client, proxy, other, name):
    dice = random.Random(7)
    faults = [lose_response, lambda _: None, lambda _: refusal(503, "overloaded"), lambda seen: seen.forward() and (502, {}, b"")]
    proxy.rule = lambda seen: dice.choice(faults if seen.target == "/txn/batch" else [Seen.forward])(seen)
    for _ in range(6):
        assert not any(outcome.raises for outcome in client.run(sale(client, name, -1000) for _ in range(10)))
    assert other.get(name).value == -60


def test_a_retry_does_not_overwrite_a_later_write(client, proxy, other, name):
    def overwrite_and_lose(seen):
        response = seen.forward()
        if "first=" not in seen.target:
            return response
        other.write_many(stormo.Put(entry["key"], "later") for entry in seen.entries)

    proxy.rule = overwrite_and_lose
    outcomes = client.run(call("put", f"{name}{n}", n) if n % 2 else call("delete", f"{name}{n}") for n in range(6))
    assert {outcome.raises for outcome in outcomes} <= {None, "OutcomeUnknown"}
    assert [entry.value for entry in other.scan(name)] == ["later"] * 6


@pytest.mark.parametrize("arrives", [True, False])
def test_the_key_of_an_unknown_outcome_settles_one_call_from_another_client(connect, cluster, proxy, other, topic, arrives):
    cut_off = connect(timeout=2)
    proxy.rule = lambda seen: lose_response(seen) if arrives and "first=" in seen.target else None
    calls = [call("publish", topic, n // 4, key=[None, "a"][n % 2]) for n in range(12)] + [call("put", f"{topic}{n}", n) for n in range(4)]
    unknown = cut_off.run(calls)
    assert ({outcome.raises for outcome in unknown}, len({outcome.key for outcome in unknown})) == ({"OutcomeUnknown"}, 16)
    again = [call(method, *args, **options, idempotency_key=lost.key) for (method, args, options), lost in zip(calls, unknown)]
    successor = connect(cluster.urls[0], warm=False)
    results = successor.results(again)
    assert successor.results(again) == results
    stored = {place["offset"]: value for value, place in places(other, topic)}
    assert (stored, len(stored)) == ({place["offset"]: n // 4 for n, place in enumerate(results[:12])}, 12)
    assert results[12:] == [entry.version for entry in other.scan(topic)]


def test_a_write_id_belongs_to_its_token(connect, cluster, proxy, other, topic):
    owner, stranger = connect(token=kit.TOKEN), connect(token=token(cluster, f"{topic}b", f"write:topic:{topic}", "read:key:*"))
    eventually(lambda: not stranger.one("get", topic).raises)
    place = owner.one("publish", topic, 1).gives
    write_id = proxy.seen[-1].target.split("first=")[1]
    foreign = stranger.one("publish", topic, 2, idempotency_key=write_id).gives
    assert owner.one("publish", topic, 1, idempotency_key=write_id).gives == place
    assert places(other, topic) == [(1, place), (2, foreign)]


def test_own_keys_are_kept_and_writes_without_a_key_are_not_repeated(client, proxy, other, topic):
    client.results(call("publish", topic, n % 3, idempotency_key=f"{topic}{n % 3}") for n in range(9))
    proxy.rule = lose_response
    outcomes = client.run(call("publish", topic, n, idempotency_key=False) for n in range(3, 9))
    assert {(outcome.raises, outcome.key) for outcome in outcomes} == {("OutcomeUnknown", None)}
    assert [value for value, _ in places(other, topic)] == list(range(9))


def test_a_killed_gateway_leaves_no_outcome_unknown(connect, cluster, other, topic):
    client = connect(cluster.urls)
    futures = client.start(one for n in range(60) for one in (call("publish", topic, n), call("put", f"{topic}{n:02}", n)))
    futures[0].result(kit.PATIENCE_SECONDS)
    cluster.gateways[0].kill()
    outcomes = finish(futures)
    assert [outcome for outcome in outcomes if outcome.raises] == []
    assert [(n, outcome.gives) for n, outcome in enumerate(outcomes[::2])] == places(other, topic)
    assert [entry.value for entry in other.scan(topic)] == list(range(60))


def test_a_refused_write_id_is_followed_by_an_idempotency_key(client, proxy, other, topic):
    def refuse_ids(seen):
        if "first=" in seen.target:
            return refusal(422, "invalid_parameter", errors=[{"field": "first"}])
        status, _, body = seen.forward()
        return status, {}, body

    proxy.rule = refuse_ids
    client.results(call("publish", topic, n) for n in range(5))
    proxy.seen.clear()
    client.results(call("publish", topic, n) for n in range(5, 10))
    assert sum("Idempotency-Key" in seen.headers for seen in proxy.seen) == 5
    assert [value for value, _ in places(other, topic)] == list(range(10))


def test_a_response_of_a_proxy_is_an_outage_once_a_gateway_has_answered(connect, proxy, name):
    known, new = connect(), connect(warm=False)
    proxy.rule = lambda _: (413, {}, b"too large")
    assert known.one("put", name, 1).raises == "Refused"
    proxy.rule = lambda _: (404, {}, b"no backend")
    assert new.one("get", name).raises == "NotFound"
    proxy.seen.clear()
    proxy.rule = lambda seen: (404, {}, b"no backend") if len(proxy.seen) < 3 else seen.forward()
    assert known.one("put", name, 1).raises is None


def test_a_write_without_a_key_passes_a_gateway_that_accepts_no_connection(connect, proxy, name):
    # Linux drops the connection attempts that exceed a listener's backlog.
    with socket.create_server(("127.0.0.1", kit.free_port()), backlog=0) as silent, socket.create_connection(silent.getsockname()):
        client = connect([f"http://127.0.0.1:{silent.getsockname()[1]}", proxy.url], warm=False)
        assert client.one("put", name, 1, idempotency_key=False).raises is None


def test_a_refusal_names_its_request_and_has_decoded_reads(client, proxy, name):
    message = client.one("create_topic", name).message
    assert message.startswith(f"PUT /topics/{name}: 401") and "this client has no token" in message
    proxy.rule = lambda _: refusal(409, "check_failed", reads=[{"value": 1}, {"value": "1"}])
    assert client.one("transact", reads=["a", "b"]).problem["reads"] == [{"value": 1}, {"value": "1"}]
