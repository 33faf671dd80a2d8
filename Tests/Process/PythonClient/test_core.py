"""The core on virtual time, with scripted responses."""

import inspect
import json
import threading

import pytest
import stormo
from stormo import (
    _keys,
    _locks,
    _queues,
    _ranges,
    _schedules,
    _streams,
    _topics,
    _transactions,
    _watches,
    _write_ids,
)
from stormo._effects import Disconnected, Emit, Read, Response, Send, Wait
from stormo._session import Session
from stormo._streams import EVENT_BYTES_MAX, EventParser
from stormo._threads import BlockingPromise

A, B = "http://a.invalid", "http://b.invalid"
WRITTEN = Response(200, None, b'{"version":"v"}')
CUT = Disconnected("cut", was_sent=True, is_untrusted=False)
REFUSED = Disconnected("refused", was_sent=False, is_untrusted=False)


def problem(status, code, retry_after=None):
    return Response(status, retry_after, json.dumps({"code": code, "detail": "scripted"}).encode())


def stream(*chunks):
    return Response(200, None, b"", stream=iter(chunks))


class Script:
    """A shell that answers each request with the next outcome, and repeats the last one."""

    make_signal = threading.Event
    batchers = dict

    def __init__(self, *outcomes):
        self.outcomes, self.time, self.sent = list(outcomes), 0.0, []
        self.session = Session([A, B], None, 30, self)

    def promise_maker(self):
        return BlockingPromise

    def spawn(self, plan, ended):
        next(self.items(plan))
        ended()

    def now(self):
        return self.time

    def items(self, plan):
        outcome = None
        while True:
            try:
                effect = plan.throw(outcome) if isinstance(outcome, Exception) else plan.send(outcome)
            except StopIteration as end:
                yield end.value
                return
            outcome = None
            match effect:
                case Send():
                    self.sent.append((self.time, effect))
                    outcome = self.outcomes.pop(0) if len(self.outcomes) > 1 else self.outcomes[0]
                case Read(chunks):
                    outcome = next(chunks, CUT)
                case Wait(seconds):
                    self.time += seconds
                case Emit(item):
                    yield item

    def put(self, **options):
        return next(self.items(_keys.put(self.session, "k", 1, **options)))

    @property
    def route(self):
        return "".join(send.url[len("http://")] for _, send in self.sent)


def test_attempts_share_a_key_and_the_next_request_stays_at_the_gateway_that_worked():
    script = Script(CUT, WRITTEN)
    assert [script.put(), script.put()] == ["v", "v"]
    first, second, third = (send.headers["Idempotency-Key"] for _, send in script.sent)
    assert (script.route, first == second, second == third) == ("abb", True, False)


def test_only_a_generated_key_lets_the_gateway_store_its_response_later():
    script = Script(WRITTEN)
    for key in (None, "mine", False):
        script.put(idempotency_key=key)
    sent = [("Idempotency-Key" in send.headers, send.headers["Idempotency-Scope"]) for _, send in script.sent]
    assert sent == [(True, "retries"), (True, "caller"), (False, "caller")]


@pytest.mark.parametrize("key", [None, "mine"])
def test_a_refusal_settles_a_lost_attempt_with_any_key(key):
    script = Script(CUT, problem(412, "precondition_failed"))
    with pytest.raises(stormo.Conflict):
        script.put(if_absent=True, idempotency_key=key)
    assert script.sent[1][1].headers["Idempotency-Scope"] == "caller"


@pytest.mark.parametrize("loss", [CUT, problem(504, "outcome_unknown"), Response(502, None, b"<html>")])
def test_a_write_without_a_key_is_repeated_only_while_nothing_can_have_happened(loss):
    script = Script(REFUSED, problem(503, "no_quorum"), loss, WRITTEN)
    with pytest.raises(stormo.OutcomeUnknown) as unknown:
        script.put(idempotency_key=False)
    assert (len(script.sent), unknown.value.idempotency_key) == (3, None)


@pytest.mark.parametrize(("before", "options", "keys"), [([], {}, 2), ([CUT], {}, 1), ([], {"idempotency_key": "mine"}, 1)])
def test_a_generated_key_changes_after_no_quorum_unless_an_attempt_is_in_doubt(before, options, keys):
    script = Script(*before, problem(503, "no_quorum"), WRITTEN)
    script.put(**options)
    assert len({sent.headers["Idempotency-Key"] for _, sent in script.sent}) == keys


def test_fresh_keys_are_tried_promptly_but_not_for_ever():
    script = Script(problem(503, "no_quorum", "0"))
    with pytest.raises(stormo.Unavailable):
        script.put()
    times = [time for time, _ in script.sent]
    assert times[16] < 1 and sum(time > 10 for time in times) <= 2 * 2 * 20


def test_retry_after_holds_for_one_gateway_and_a_rate_limit_for_all():
    script = Script(problem(503, "overloaded", "3"), problem(503, "overloaded", "7"), WRITTEN)
    script.put()
    assert (script.route, [int(time) for time, _ in script.sent]) == ("aba", [0, 0, 3])
    script = Script(problem(429, "rate_limited", "4"), WRITTEN)
    script.put()
    assert [int(time) for time, _ in script.sent] == [0, 4]


@pytest.mark.parametrize(
    ("outcomes", "error"),
    [
        ([REFUSED], stormo.Unavailable),
        ([problem(503, "no_quorum", "1")], stormo.Unavailable),
        ([problem(429, "rate_limited", "3600")], stormo.Unavailable),
        ([CUT, REFUSED], stormo.OutcomeUnknown),
        ([CUT, problem(503, "no_quorum", "1")], stormo.OutcomeUnknown),
        ([CUT, problem(401, "unauthorized")], stormo.OutcomeUnknown),
        ([problem(504, "outcome_unknown")], stormo.OutcomeUnknown),
        ([Response(503, None, b"<html>from a proxy")], stormo.OutcomeUnknown),
        ([Response(200, None, b"<html>another server")], stormo.Refused),
        ([problem(401, "unauthorized")], stormo.Denied),
        ([CUT, problem(412, "precondition_failed")], stormo.Conflict),
    ],
)
def test_what_a_failed_write_raises(outcomes, error):
    script = Script(*outcomes)
    with pytest.raises(stormo.StormoError) as failure:
        script.put()
    assert type(failure.value) is error
    assert script.time <= 30


def test_a_write_that_was_replaced_at_once_returns_a_version_that_is_still_a_condition():
    assert Script(Response(200, None, b'{"version":null}')).put() == _keys.SUPERSEDED


def put_event(key):
    return b'id: 0\nevent: put\ndata: {"key":"%b","value":1,"version":"v"}\n\n' % key


def test_an_interrupted_initial_state_begins_again():
    synced = b"id: 7\nevent: synced\ndata: {}\n\n"
    script = Script(stream(put_event(b"deleted")), stream(put_event(b"kept"), synced), stream(synced, put_event(b"new")))
    snapshots = script.items(_watches.snapshots(script.session))
    assert [next(snapshots), next(snapshots)] == [{"kept": 1}, {"kept": 1, "new": 1}]
    assert [send.headers.get("Last-Event-ID") for _, send in script.sent] == [None, None, "7"]


@pytest.mark.parametrize("end", [[b""], []], ids=["clean", "broken"])
def test_a_stream_that_ends_resumes_at_the_next_gateway(end):
    script = Script(*(stream(put_event(key), *end) for key in (b"1", b"2", b"3")))
    events = script.items(_watches.watch(script.session))
    next(event for event in events if event.key == "3")
    assert script.route == "aba"


def test_a_stream_resumes_at_its_opening_position_and_outlasts_an_outage():
    record = b'id: 6\nevent: record\ndata: {"partition":0,"offset":5,"timestamp":"2026-01-01T00:00:00.000Z","value":1}\n\n'
    script = Script(stream(b"retry: 2000\nid: 5\n\n", record[:-1]), *[REFUSED] * 300, stream(b":\n\n", record))
    assert next(script.items(_topics.follow(script.session, "t"))).position == "6"
    assert script.sent[-1][1].headers["Last-Event-ID"] == "5"
    assert script.time > script.session.timeout


def record_event(members=b'"value":1'):
    return b'id: 6\nevent: record\ndata: {"partition":0,"offset":5,"timestamp":"2026-01-01T00:00:00.000Z",%b}\n\n' % members


def positions(script):
    return [send.headers.get("Last-Event-ID") for _, send in script.sent if send.streams]


TICKET = Response(200, None, b'{"url":"/u","expires_at":"1970-01-01T00:16:41.000Z"}')


@pytest.mark.parametrize("delay", [[REFUSED] * 6, [REFUSED] * 40, [stream()]], ids=["short", "long", "cut before the opening"])
def test_a_stream_that_opens_late_begins_at_its_first_iteration_by_the_time_of_the_cluster(delay):
    script = Script(*delay, stream(b"id: 9\n\n"), TICKET, stream(b"id: 5\n\n"), stream(record_event()))
    records = _topics.follow(script.session, "t")
    script.time = 50
    next(script.items(records))
    [asked_at] = [time for time, send in script.sent if send.target == "/stream-tickets"]
    assert positions(script)[-3:] == [None, f"@{int(1000 - (asked_at - 50))}", "5"]


@pytest.mark.parametrize(
    ("delay", "options"), [([], {}), ([REFUSED], {}), ([REFUSED] * 9, {"start": "earliest"}), ([REFUSED] * 9, {"after": "4"})]
)
def test_a_stream_that_opens_at_once_or_has_its_own_start_is_kept(delay, options):
    script = Script(*delay, stream(record_event()))
    next(script.items(_topics.follow(script.session, "t", **options)))
    assert positions(script) == [options.get("after")] * (len(delay) + 1) == [options.get("after")] * len(script.sent)


def test_a_late_stream_that_gets_no_ticket_warns_and_goes_on(caplog):
    script = Script(*[REFUSED] * 9, stream(), problem(403, "forbidden"), stream(record_event()))
    next(script.items(_topics.follow(script.session, "t")))
    assert set(positions(script)) == {None} and "skips what was published" in caplog.text


@pytest.mark.parametrize(
    ("members", "data"),
    [(b'"value":[1,  2],"value_base64":"WzEsDQoyXQ=="', b"[1,\r\n2]"), (b'"value":[1,  2]', b"[1,  2]")],
    ids=["line breaks", "spaces"],
)
def test_an_event_has_the_stored_bytes(members, data):
    records = Script(stream(record_event(members)))
    changes = Script(stream(b'event: put\ndata: {"key":"k",%b,"version":"v"}\n\n' % members))
    record = next(records.items(_topics.follow(records.session, "t")))
    entry = next(changes.items(_watches.watch(changes.session))).entry
    assert (record.data, record.value) == (entry.data, entry.value) == (data, [1, 2])


def test_a_quiet_stream_resumes_at_its_keep_alive_and_an_older_gateway_ends_it():
    # The second connection ends before its `reset`.
    positions = [b"event: position\ndata: {}\nid: %d\n\n" % number for number in (4, 8)]
    script = Script(stream(*positions), stream(b"retry: 2000\n\n"), problem(422, "invalid_parameter"))
    with pytest.raises(stormo.Refused) as refusal:
        next(script.items(_topics.follow(script.session, "t", key="k", after="4")))
    assert refusal.value.status == 422
    assert [send.headers["Last-Event-ID"] for _, send in script.sent] == ["4", "8", "8"]
    assert {send.target for _, send in script.sent} == {"/topics/t/stream?from=latest&key=k"}


def test_events_are_the_same_wherever_the_bytes_are_split():
    text = put_event("é\u2028".encode()) + b":\n\n" + put_event(b"b")
    for cut in range(len(text)):
        parser = EventParser()
        events = parser.feed(text[:cut]) + parser.feed(text[cut:])
        assert [event.document.get("key") for event in events] == ["é\u2028", None, "b"]
    with pytest.raises(stormo.StormoError, match="more than"):
        EventParser().feed(bytes(EVENT_BYTES_MAX + 1))


@pytest.mark.parametrize(
    "options",
    [
        {"gateways": []},
        {"gateways": "a.invalid:8080"},
        {"gateways": f"{A},{B}"},
        {"gateways": "http://a.invalid:port"},
        {"gateways": "http://user:secret@a.invalid"},
        {"gateways": A, "token": "secret\n"},
        {"gateways": A, "timeout": 0},
        {"gateways": A, "ca": __file__},
    ],
)
def test_bad_options_are_refused_without_showing_secrets(options):
    with pytest.raises(ValueError) as refusal:
        stormo.Client(**options)
    assert "secret" not in str(refusal.value)


def test_both_clients_have_the_same_methods():
    def methods(client):
        return {name: inspect.signature(member) for name, member in vars(client).items() if not name.startswith("_")}

    assert methods(stormo.Client) == methods(stormo.AsyncClient)
    assert list(methods(stormo.Client)["get"].parameters) == ["self", "key", "consistency", "timeout"]


def test_every_call_that_ends_by_itself_obeys_its_own_timeout():
    message = stormo.Message(0, 0, None, None, b"", {}, "receipt", 1)
    arguments = {"keys": ["k"], "writes": [stormo.Put("k", 1)], "messages": [message], "state": "dead", "ttl": 1}
    arguments |= {"records": [stormo.DelayedRecord(1, delay=0)], "cron": "* * * * *", "to": 0}
    modules = [_keys, _locks, _queues, _ranges, _schedules, _streams, _topics, _transactions]
    endless = {"close", "lock", "work", "consume", "follow", "watch", "watch_key", "watch_lock", "snapshots"}
    for name in {name for name in vars(stormo.Client) if not name.startswith("_")} - endless:
        operation = next(getattr(module, name) for module in modules if hasattr(module, name))
        _, *parameters = inspect.signature(operation).parameters.values()
        given = {one.name: arguments.get(one.name, "n") for one in parameters if one.default is one.empty}
        script = Script(REFUSED)
        with pytest.raises(stormo.Unavailable):
            next(script.items(operation(script.session, **given, **{"delay": 1} if name == "publish_later" else {}, timeout=3)))
        assert 1.5 < script.time <= 3, name


def test_a_timeout_bounds_all_requests_of_an_update_but_not_its_function():
    def slow_change(value):
        script.time += 100
        return value

    entry = Response(200, None, b'{"key":"k","value":1,"version":"v"}')
    script = Script(*[problem(503, "no_quorum", "10")] * 4, entry, REFUSED)
    with pytest.raises(stormo.Unavailable, match="POST /txn"):
        next(script.items(_keys.update(script.session, "k", slow_change)))
    assert 125 < script.time <= 130


def test_a_waiter_keeps_its_place():
    script = Script(Response(409, None, b'{"code":"lock_held","place":17}'))
    with pytest.raises(stormo.LockHeld):
        next(script.items(_locks.lock(script.session, "l", wait=2)))
    assert [json.loads(send.body).get("place") for _, send in script.sent] == [None, 17, 17]


def timed(status, **members):
    return Response(status, None, json.dumps(members).encode(), time="0" * 16)


def knowing_the_time(*outcomes):
    script = Script(*outcomes)
    script.session.write_ids.observe("0" * 16, 0)
    return script


def kinds_of_ids(script):
    return [send.target.partition("=")[2][:2] or "key" for _, send in script.sent]


def test_write_ids_need_a_recent_time():
    ids = knowing_the_time().session.write_ids
    ids.observe(None, 1)
    assert [ids.make(1, is_named)[:3] for is_named in (False, True)] == ["w1.", "w2."]
    assert [ids.can_name(now) for now in (4, 1 + _write_ids.TIME_AGE_MAX)] == [True, False]
    ids.forget_time()
    assert (ids.can_name(4), ids.make(4)) == (False, None)


def test_a_declined_delayed_record_stays_at_its_gateway_and_the_next_ones_skip_their_first_attempt_for_a_second():
    script = knowing_the_time(timed(503, code="unavailable"), timed(200, offsets=[{"id": "i", "deliver_at": "2030-01-01T00:00:00.000Z"}]))
    for script.time in (0, 0.9, 1.1):
        next(script.items(_schedules.publish_later(script.session, "t", 1, delay=5)))
    assert (kinds_of_ids(script), script.route, script.sent[1][0]) == (["w2", "key", "key", "w2"], "aaaa", 0)


def test_a_waiter_queues_without_a_pause_and_its_lock_skips_the_first_attempt_for_a_second():
    script = knowing_the_time(timed(409, code="lock_held"))
    for script.time, name, wait in [(0, "busy", 0.5), (1.4, "busy", 0), (1.4, "other", 0), (2.5, "busy", 0)]:
        with pytest.raises(stormo.LockHeld):
            next(script.items(_locks.lock(script.session, name, wait=wait)))
    assert (kinds_of_ids(script), script.sent[1][0]) == (["w2", "key", "key", "key", "w2", "w2"], 0)


def test_few_skipped_subjects_are_remembered():
    ids = knowing_the_time().session.write_ids
    for number in range(3 * _write_ids.SKIPPED_MAX):
        ids.skip(str(number), 0)
    assert 0 < sum(not ids.can_name(0, str(number)) for number in range(3 * _write_ids.SKIPPED_MAX)) <= _write_ids.SKIPPED_MAX


def test_an_increment_and_its_fallback_share_one_timeout():
    script = Script(*[problem(503, "no_quorum", "10")] * 4, problem(503, "contended"), REFUSED)
    with pytest.raises(stormo.Unavailable, match="POST /kv/increment"):
        next(script.items(_keys.increment(script.session, "k")))
    keys = {send.headers["Idempotency-Key"] for _, send in script.sent if send.target == "/txn"}
    assert len(keys) == 5 and all(key.startswith(_keys.INCREMENT_KEY_PREFIX) for key in keys)
    assert 25 < script.time <= 30


def test_only_wait_for_records_false_asks_for_an_early_response():
    script = Script(Response(202, None, b'{"reads":[{"absent":true}],"writes":[],"pending":true}'))
    records = [stormo.Publish("t", 1)]
    for plan in (
        _transactions.transact(script.session, records=records),
        _transactions.transact(script.session, records=records, wait_for_records=False),
        _transactions.transact_with(script.session, ["k"], lambda _: stormo.Changes(records=records), wait_for_records=False),
    ):
        assert next(script.items(plan)).pending
    assert [send.headers.get("Prefer") for _, send in script.sent] == [None, "respond-async", None, "respond-async"]


def test_a_redrive_is_repeated_while_there_is_more():
    script = Script(Response(200, None, b'{"count":2,"more":true}'), Response(200, None, b'{"count":1,"more":false}'))
    assert next(script.items(_queues.redrive(script.session, "q"))) == 3
