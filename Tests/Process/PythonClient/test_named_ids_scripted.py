"""The requests that the packages send for named write ids, increments and `wait_for_records`. No gateway takes part."""

import contextlib
import functools
import json
import re
from types import SimpleNamespace

import callers
import kit
import pytest
from callers import call, finish, refusal

TIME = "0123456789abcdef"
NAMED_ID = re.compile(rf"w2\.{TIME}\.\d+\.[0-9a-f]{{32}}(\.\d+)?")
LOST = None


def success(**members):
    return 200, {"Stormo-Time": TIME}, json.dumps(members).encode()


def entry(status, **members):
    return success(results=[{"key": "k", "status": status, **members}])


WRITTEN = success(version="v")
GRANTED = success(token="t", waited_ms=0)
SCHEDULED = success(offsets=[{"id": "i", "deliver_at": "2030-01-01T00:00:00.000Z"}])
COUNTED = success(reads=[], writes=[{"version": "v", "value": 7}])
DECLINED = refusal(503, "unavailable")
FORGOTTEN = [refusal(404, "result_not_found")] * 3
UNKNOWN = [refusal(504, "outcome_unknown")] * 3
TOO_OLD = refusal(422, "invalid_parameter", errors=[{"field": "first"}])

PUT = call("put", "k", 1, if_absent=True)
DELETE = call("delete", "k", if_version="old")
SWAP = call("compare_and_set", "k", 1, 2)
LOCK = call("lock", "l", wait=0)
LATER = call("publish_later", "t", 1, delay=5)
INCREMENT = call("increment", "k", 2)


def with_options(one, **options):
    return call(one[0], *one[1], **one[2] | options)


@pytest.fixture
def proxy():
    with contextlib.closing(callers.ScriptedProxy(SimpleNamespace(port=None))) as proxy:
        yield proxy


@pytest.fixture(params=["threads", "asyncio", "node"])
def cold(request, proxy, node_project):
    """A client that has had no response yet."""
    kind = {"threads": callers.Threads, "asyncio": callers.Tasks, "node": functools.partial(callers.Node, node_project)}
    with contextlib.closing(kind[request.param](proxy.url)) as client:
        yield client


@pytest.fixture
def client(cold, proxy):
    exchange(cold, proxy, call("get", "k"), success(key="k", value=1, version="v"))
    return cold


def describe(seen):
    """Returns the request's method, its path, and the parameter or header that makes it safe to repeat."""
    path, _, query = seen.target.partition("?")
    parameter, _, write_id = query.partition("=")
    if "Idempotency-Key" in seen.headers:
        return f"{seen.method} {seen.target} key"
    return f"{seen.method} {path} {parameter if NAMED_ID.fullmatch(write_id) else query[:8]}".strip()


def exchange(client, proxy, one, *responses):
    """Makes a call that must use up the responses, and returns its outcome and its requests."""
    left = list(responses)
    proxy.seen.clear()
    proxy.rule = lambda seen: success() if seen.target == "/lock/release" else left.pop(0) if left else refusal(400, "unexpected")
    (outcome,) = client.run([one])
    requests = [describe(seen) for seen in proxy.seen if seen.target != "/lock/release"]
    assert len(requests) == len(responses), requests
    return outcome, requests


def test_a_first_attempt_that_succeeds_is_the_only_request(client, proxy):
    for one, response, request, body in [
        (PUT, entry(200, version="v"), "POST /kv/batch/write first", {"writes": [{"key": "k", "if_absent": True, "value": 1}]}),
        (DELETE, entry(204), "POST /kv/batch/write first", {"writes": [{"key": "k", "if_version": "old", "delete": True}]}),
        (SWAP, WRITTEN, "POST /kv/cas first", {"key": "k", "old": 1, "new": 2}),
        (with_options(LOCK, owner="o"), GRANTED, "POST /lock/acquire first", {"name": "l", "owner": "o", "ttl_sec": 30, "wait_ms": 0}),
        (LATER, SCHEDULED, "POST /topics/t/records first", {"records": [{"value": 1, "delay_sec": 5}]}),
    ]:
        outcome, requests = exchange(client, proxy, one, response)
        assert (outcome.raises, requests, json.loads(proxy.seen[0].body)) == (None, [request], body)
    assert exchange(client, proxy, PUT, entry(200, version=None))[0].gives == "superseded"


def test_other_calls_keep_their_idempotency_keys(cold, proxy):
    for one, response, request in [
        (PUT, WRITTEN, "PUT /kv/k key"),
        (with_options(PUT, idempotency_key="mine"), WRITTEN, "PUT /kv/k key"),
        (with_options(PUT, idempotency_key=False), WRITTEN, "PUT /kv/k"),
        (with_options(PUT, if_version="v"), WRITTEN, "PUT /kv/k key"),
        (with_options(DELETE, if_version='a", "b'), WRITTEN, "DELETE /kv/k key"),
        (with_options(SWAP, idempotency_key="mine"), WRITTEN, "POST /kv/cas key"),
        (with_options(SWAP, idempotency_key=False), WRITTEN, "POST /kv/cas"),
        (with_options(LATER, id="i"), SCHEDULED, "POST /topics/t/records key"),
        (with_options(INCREMENT, idempotency_key="mine"), success(value=7), "POST /kv/increment key"),
        (with_options(INCREMENT, idempotency_key=False), success(value=7), "POST /kv/increment"),
    ]:
        outcome, requests = exchange(cold, proxy, one, response)
        assert (outcome.raises, requests) == (None, [request])


def test_a_failed_condition_is_final_for_a_first_attempt_and_for_a_retry(client, proxy):
    failed = refusal(412, "precondition_failed", version="now")
    assert exchange(client, proxy, SWAP, refusal(409, "comparison_failed"))[0].gives is False
    assert exchange(client, proxy, SWAP, LOST, *FORGOTTEN, refusal(409, "comparison_failed"))[0].gives is False
    assert exchange(client, proxy, LOCK, refusal(409, "lock_held", owner="o"))[0].problem["owner"] == "o"
    assert exchange(client, proxy, call("lock", "m", wait=0), LOST, refusal(409, "lock_held"))[0].raises == "LockHeld"
    for responses in ([entry(412, code="precondition_failed", detail="scripted", version="now")], [LOST, *FORGOTTEN, failed]):
        outcome, _ = exchange(client, proxy, PUT, *responses)
        assert (outcome.raises, outcome.message) == ("Conflict", "PUT /kv/k: 412 precondition_failed: scripted")
        assert outcome.problem.items() >= json.loads(failed[2]).items()


def test_a_missing_topic_settles_only_the_retry_of_a_named_id(client, proxy):
    missing = refusal(404, "topic_not_found")
    outcome, requests = exchange(client, proxy, LATER, LOST, missing)
    assert (outcome.raises, requests) == ("NotFound", ["POST /topics/t/records first", "POST /topics/t/records retry"])
    assert exchange(client, proxy, call("publish", "t", 1), LOST, *FORGOTTEN, missing)[0].raises == "OutcomeUnknown"


def test_other_refusals_of_a_retry_leave_its_outcome_unknown(client, proxy):
    assert exchange(client, proxy, LATER, LOST, refusal(403, "forbidden"))[0].raises == "OutcomeUnknown"
    assert exchange(client, proxy, SWAP, LOST, *FORGOTTEN, refusal(404, "key_not_found"))[0].raises == "OutcomeUnknown"
    plain = call("put", "k", 1)
    assert exchange(client, proxy, plain, LOST, *FORGOTTEN, refusal(412, "precondition_failed"))[0].raises == "OutcomeUnknown"


def test_a_lost_response_is_recalled_where_that_is_possible(client, proxy):
    first, recall = "POST /kv/batch/write first", "POST /kv/batch/write recall"
    assert exchange(client, proxy, PUT, LOST, entry(200, version="v"))[1] == [first, recall]
    assert exchange(client, proxy, PUT, LOST, entry(503, code="unavailable"), WRITTEN)[1] == [first, recall, "PUT /kv/k key"]
    assert exchange(client, proxy, SWAP, LOST, WRITTEN)[1] == ["POST /kv/cas first", "POST /kv/cas recall"]
    waiting = with_options(LOCK, wait=20)
    assert exchange(client, proxy, waiting, LOST, GRANTED)[1] == ["POST /lock/acquire first", "POST /lock/acquire retry"]
    assert proxy.seen[0].body == proxy.seen[1].body


@pytest.mark.parametrize(
    ("one", "recalls", "request_line", "suffix", "conditions"),
    [
        (PUT, FORGOTTEN, "PUT /kv/k", ".0", {"If-None-Match": "*"}),
        (DELETE, FORGOTTEN, "DELETE /kv/k", ".0", {"If-Match": '"old"'}),
        (SWAP, FORGOTTEN, "POST /kv/cas", "", {}),
        (LATER, [], "POST /topics/t/records", "", {}),
    ],
    ids=["put", "delete", "compare_and_set", "publish_later"],
)
def test_the_id_of_an_unknown_outcome_is_passed_back_as_a_retry(client, proxy, one, recalls, request_line, suffix, conditions):
    unknown, _ = exchange(client, proxy, one, LOST, *recalls, *UNKNOWN)
    assert (unknown.raises, unknown.key) == ("OutcomeUnknown", proxy.seen[0].target.partition("=")[2] + suffix)
    retry = proxy.seen[-1]
    outcome, _ = exchange(client, proxy, with_options(one, idempotency_key=unknown.key), SCHEDULED if one is LATER else WRITTEN)
    (again,) = proxy.seen
    assert (outcome.raises, again.body) == (None, retry.body)
    for seen in (retry, again):
        assert f"{seen.method} {seen.target}" == f"{request_line}?retry={unknown.key}"
        assert {name: value for name, value in seen.headers.items() if name.startswith(("If-", "Idempotency-"))} == conditions


def test_a_refused_named_id_suspends_them_until_a_response_has_the_time(client, proxy):
    assert exchange(client, proxy, SWAP, TOO_OLD, (200, {}, WRITTEN[2]))[1] == ["POST /kv/cas first", "POST /kv/cas key"]
    assert exchange(client, proxy, SWAP, WRITTEN)[1] == ["POST /kv/cas key"]
    assert exchange(client, proxy, SWAP, WRITTEN)[1] == ["POST /kv/cas first"]


@pytest.mark.parametrize(
    ("one", "obstacle", "response"),
    [(with_options(LOCK, wait=20), refusal(409, "lock_held"), GRANTED), (LOCK, DECLINED, GRANTED), (LATER, DECLINED, SCHEDULED)],
    ids=["held", "declined lock", "declined record"],
)
def test_a_first_attempt_of_no_use_is_skipped_for_a_while(client, proxy, one, obstacle, response):
    assert [request.split()[-1] for request in exchange(client, proxy, one, obstacle, response)[1]] == ["first", "key"]
    assert exchange(client, proxy, one, response)[1][0].endswith(" key")
    assert exchange(client, proxy, call("lock", "other"), GRANTED)[1] == ["POST /lock/acquire first"]
    kit.eventually(lambda: exchange(client, proxy, one, response)[1][0].endswith(" first"))


def test_a_lock_that_was_waited_for_skips_its_next_first_attempt(cold, proxy):
    exchange(cold, proxy, LOCK, success(token="t", waited_ms=3))
    assert exchange(cold, proxy, LOCK, GRANTED)[1] == ["POST /lock/acquire key"]


def test_conditional_writes_share_requests_only_with_each_other(client, proxy):
    def respond(seen):
        proxy.released.wait()
        odd = {"status": 412, "code": "precondition_failed", "version": "v"}
        return success(results=[odd if one["value"] % 2 else {"status": 200, "version": str(one["value"])} for one in seen.entries])

    proxy.seen.clear()
    proxy.rule = respond
    futures = client.start([call("put", f"k{n % 20}", n, if_absent=True) for n in range(60)] + [call("put", "k", 60)] * 3)
    kit.eventually(lambda: sum(len(seen.entries) for seen in proxy.seen) == 63)
    proxy.released.set()
    assert [outcome.raises or outcome.gives for outcome in finish(futures)] == ["Conflict" if n % 2 else str(n) for n in range(60)] + ["60"] * 3
    assert len(proxy.seen) < 40
    for seen in proxy.seen:
        assert {"if_absent" in one for one in seen.entries} == {"first=w2." in seen.target}
        assert len({one["key"] for one in seen.entries}) == len(seen.entries)


def test_an_increment_falls_back_only_if_its_transaction_cannot_act(client, proxy):
    transaction, single = "POST /txn key", "POST /kv/increment key"
    outcome, requests = exchange(client, proxy, with_options(INCREMENT, ttl=9), COUNTED)
    assert (outcome.gives, requests) == (7, [transaction])
    assert json.loads(proxy.seen[0].body) == {"writes": [{"key": "k", "increment": 2, "ttl": 9}]}
    for obstacle in ([refusal(503, "contended")], [refusal(403, "forbidden")], [LOST, refusal(409, "transaction_refused")]):
        outcome, requests = exchange(client, proxy, INCREMENT, *obstacle, refusal(409, "overflow"))
        assert (outcome.problem["code"], requests[-1]) == ("overflow", single)
    assert exchange(client, proxy, INCREMENT, LOST, refusal(503, "contended"), COUNTED)[1] == [transaction] * 3
    assert exchange(client, proxy, INCREMENT, LOST, refusal(403, "forbidden"))[0].raises == "OutcomeUnknown"


def test_the_key_of_an_unknown_increment_goes_back_to_its_own_route(client, proxy):
    refused = refusal(409, "transaction_refused")
    key = exchange(client, proxy, INCREMENT, *UNKNOWN)[0].key
    again = with_options(INCREMENT, idempotency_key=key)
    assert exchange(client, proxy, again, refusal(503, "contended"), COUNTED)[1] == ["POST /txn key"] * 2
    assert exchange(client, proxy, again, refusal(403, "forbidden"))[0].key == key
    assert exchange(client, proxy, again, refusal(422, "idempotency_key_reused"))[0].raises == "Refused"
    assert exchange(client, proxy, again, refused, success(value=7))[0].gives == 7
    assert [seen.headers["Idempotency-Key"] for seen in proxy.seen] == [key, key]
    again = with_options(INCREMENT, idempotency_key=exchange(client, proxy, INCREMENT, refused, *UNKNOWN)[0].key)
    assert exchange(client, proxy, again, success(value=7))[1] == ["POST /kv/increment key"]
