"""Tasks, workflows, remote control and events, with two workers that all tests share."""

import contextlib
import random
import signal
import time

import httpx
import jobs
import kit
import pytest
import stormo
from celery import chain, chord, group
from celery.exceptions import ChordError, TaskRevokedError
from celery.exceptions import TimeoutError as ResultTimeout
from kombu.exceptions import EncodeError, OperationalError
from stormo._sync_pool import Connection, Pool
from stormo.celery import _chords, _polling

WAIT = kit.PATIENCE_SECONDS
WORKERS = {"w0@test", "w1@test"}


def test_results_and_failures(served):
    result = jobs.add.delay(1, 2)
    assert result.get(WAIT) == 3
    assert served.cluster.client.get(f"{served.namespace}/results/{result.id}").expires_at
    served.app.backend.mark_as_revoked(result.id)
    assert served.app.backend.get_task_meta(result.id, cache=False)["status"] == "SUCCESS"
    result.forget()
    with pytest.raises(ResultTimeout):
        served.app.AsyncResult(result.id).get(0.1)
    with pytest.raises(KeyError):
        jobs.fail.delay().get(WAIT)


@pytest.mark.parametrize("kind", [TimeoutError, ConnectionError, ValueError])
@pytest.mark.parametrize("call", ["delay", "get"])
def test_the_exception_of_a_signal_handler_ends_a_call(served, monkeypatch, call, kind):
    def handler(*_):
        raise kind("the program's own")

    def interrupted(*arguments):
        monkeypatch.undo()
        signal.raise_signal(signal.SIGUSR1)

    result = jobs.add.delay(1, 2)
    earlier = signal.signal(signal.SIGUSR1, handler)
    monkeypatch.setattr(Connection, "await_response", interrupted)
    try:
        with pytest.raises(kind, match="the program's own"):
            jobs.add.delay(1, 2) if call == "delay" else result.get(WAIT)
    finally:
        signal.signal(signal.SIGUSR1, earlier)
    assert result.get(WAIT) == 3


def test_progress_is_reported(served):
    path, states = served.file(), []

    def on_message(meta):
        states.append(meta["status"])
        path.with_suffix(".go").touch()

    assert jobs.hold.delay(str(path)).get(WAIT, on_message=on_message) in WORKERS
    assert states == ["HOLDING", "SUCCESS"]


def test_retries_and_requeues(served):
    assert group(jobs.succeed_at.s(2), jobs.requeue_once.s())().get(WAIT) == [2, "redelivered"]


def test_workflows(served):
    assert chain(jobs.add.s(1, 2), jobs.add.s(3), jobs.add.s(4))().get(WAIT) == 10
    assert chord((jobs.echo.s(number) for number in range(30)), jobs.echo.s())().get(WAIT) == list(range(30))
    inner = chord([jobs.echo.s(1), jobs.echo.s(2)], jobs.echo.s())
    assert chord([inner, jobs.echo.s(3) | jobs.add.s(1)], jobs.echo.s())().get(WAIT) == [[1, 2], 4]
    assert chord([jobs.echo.s(1)], group(jobs.echo.s(), jobs.add.s([2])))().get(WAIT) == [[1], [1, 2]]
    assert sorted(chord([jobs.grow_chord.s(7), jobs.echo.s(1)], jobs.echo.s())().get(WAIT)) == [0, 1, 7]
    assert chord([jobs.echo.s(1).set(ignore_result=True)], jobs.echo.s().set(countdown=0.5))().get(WAIT) == [1]
    kit.eventually(lambda: not [entry for entry in served.cluster.client.scan(f"{served.namespace}/chords/") if "/members/" in entry.key])


def draw_member(draws, depth):
    """Returns a member of a chord, and its result."""
    number = draws.randrange(100)
    match draws.randrange(6 if depth else 4):
        case 0:
            return jobs.echo.s(number) | jobs.add.s(1), number + 1
        case 1:
            return jobs.succeed_at.s(1), 1
        case 2 | 3:
            return jobs.echo.s(number), number
    members, results = zip(*(draw_member(draws, depth - 1) for _ in range(draws.randint(2, 4))), strict=True)
    return chord(members, jobs.echo.s()), list(results)


@pytest.mark.parametrize("seed", range(8))
def test_a_chord_of_any_shape_ends(served, seed):
    draws = random.Random(seed)
    members, results = zip(*(draw_member(draws, 2) for _ in range(draws.randint(2, 8))), strict=True)
    assert chord(members, jobs.echo.s())().get(WAIT) == list(results)


def test_a_chord_that_reuses_an_id_has_its_own_size(served):
    for size in (6, 2, 4):
        header = group([jobs.echo.s(number) for number in range(size)]).set(task_id="reused")
        assert chord(header, jobs.echo.s())().get(WAIT) == list(range(size))
        kit.eventually(lambda: not list(served.cluster.client.scan(f"{served.namespace}/chords/reused/members/")))


def test_only_the_last_member_reads_the_size_of_its_chord(served, monkeypatch):
    assert chord([jobs.size_min.s(), jobs.size_min.s(), jobs.echo.s(1) | jobs.echo.s()], jobs.echo.s())().get(WAIT) == [2, 2, 1]
    keys, reads = served.app.backend._chord("counted"), []
    keys.set_size(3)
    read = keys._client.get_many
    monkeypatch.setattr(keys._client, "get_many", lambda names: reads.append(names) or read(names))
    assert [keys.report(name, b"1", is_success=True, size_min=3) for name in "ab"] == [None, None] and not reads
    assert keys.report("c", b"1", is_success=True, size_min=3) == dict.fromkeys("abc", b"1")
    assert _chords.size_min_of(object()) == 0


def test_a_frozen_chord_runs_again_for_a_caller_but_not_for_a_repeated_task(served):
    path = served.file()
    frozen = chord([jobs.echo.s(1), jobs.echo.s(2)], jobs.record.s(str(path)))
    frozen.freeze()
    for count in (1, 2):
        frozen.delay()
        kit.eventually(lambda count=count: len(path.read_text().splitlines()) == count)
    jobs.launch.delay(frozen).get(WAIT)
    kit.eventually(lambda: not any(map(served.describe().get, ("ready", "in_flight"))))
    assert path.read_text().splitlines() == ["[1, 2]"] * 2


def error_of(served, result):
    """Returns a task's own error, whereas `get` would raise that of a parent."""
    return served.app.AsyncResult(result.id).get(WAIT, propagate=False)


def test_a_failed_member_fails_the_body(served):
    result = chord([jobs.echo.s(1), jobs.fail.s()], jobs.echo.s())()
    with pytest.raises(KeyError):
        result.get(WAIT)
    error = error_of(served, result)
    assert isinstance(error, ChordError) and "KeyError" in str(error)


def parts_of(served):
    return [entry.key for entry in served.cluster.client.scan(f"{served.namespace}/parts")]


def test_what_is_too_large_fails_alone(served):
    with pytest.raises(EncodeError, match="at most 64,000,000"):
        jobs.text.delay(64_000_000).get(WAIT)
    assert "at most 64,000,000" in str(error_of(served, chord([jobs.text.s(64_000_000)], jobs.echo.s())()))
    served.app.backend.mark_as_failure("huge", KeyError("k" * 64_000_000))
    assert isinstance(served.app.AsyncResult("huge").result, EncodeError)
    with pytest.raises(stormo.Refused, match="413.*at most 64,000,000"):
        jobs.echo.delay("x" * 48_000_000)
    assert not parts_of(served)


@pytest.mark.parametrize("length", [778_000, 1_039_500, 1_500_000])
def test_a_large_value_arrives_whole_and_its_parts_end_with_it(served, length):
    text = random.Random(length).randbytes(length // 2).hex()
    results = [jobs.echo.apply_async([text], countdown=0.5), chord([jobs.echo.s(text)], jobs.echo.s())()]
    assert [result.get(WAIT) for result in results] == [text, [text]]
    for progress in (text, text[1:]):
        served.app.backend.store_result("slow", progress, "PROGRESS")
        assert served.app.AsyncResult("slow").info == progress
    for result in [*results, served.app.AsyncResult("slow")]:
        result.forget()
    kit.eventually(lambda: not parts_of(served))


def test_mget_returns_a_list(served):
    backend = served.app.backend
    backend.mark_as_done("known", 7)
    missing, found = backend.mget([backend.get_key_for_task(name) for name in ("unknown", "known")])
    assert missing is None and backend.decode(found)["result"] == 7


def test_a_chord_is_sent_and_awaited_in_few_requests(served, monkeypatch):
    requests, send = [], Pool.send
    jobs.echo.delay(1).get(WAIT)
    monkeypatch.setattr(Pool, "send", lambda pool, request: requests.append(request) or send(pool, request))
    result = chord([jobs.echo.s(number) for number in range(50)], jobs.echo.s())()
    assert result.get(WAIT, interval=WAIT) == list(range(50))
    others = [request for request in requests if b"wait_ms" not in (request.body or b"")]
    assert len(others) < min(15, len(requests))


def test_a_gateway_that_cannot_wait_is_polled(served, monkeypatch):
    def refuse_wait(*_):
        raise stormo.Unavailable("503", {"code": "overloaded"})

    monkeypatch.setattr(_polling, "await_change", refuse_wait)
    monkeypatch.setattr(_polling, "_polls_until", {})
    assert jobs.echo.apply_async([1], countdown=0.5).get(WAIT) == 1 and _polling._polls_until


def test_routes(served):
    assert jobs.echo.apply_async([1], queue="mail für @all").get(WAIT) == 1
    # This producer learns of the binding from the cluster.
    stranger = jobs.create_app(served.url, task_queues=None)
    assert stranger.send_task("jobs.echo", [2], exchange="media", routing_key="image.png.small").get(WAIT) == 2
    with pytest.raises(OperationalError, match="no queue is bound"):
        stranger.send_task("jobs.echo", [3], exchange="media", routing_key="video.mp4")


def test_a_broadcast_task_runs_on_each_worker(served):
    path = served.file()
    path.with_suffix(".go").touch()
    jobs.hold.apply_async([str(path)], queue="everyone")
    kit.eventually(lambda: sorted(path.read_text().split()) == sorted(WORKERS))


def test_foreign_records_and_unknown_tasks_become_dead_letters(served):
    client, queue = served.cluster.client, f"{served.namespace}.celery"
    values = [b"\xff", 7, {"properties": {}}, {"properties": {"delivery_info": {}, "body_encoding": "?"}, "headers": {}, "body": "x"}]
    for value in values:
        client.publish(queue, value)
        client.publish(f"{served.namespace}..x.celery.pidbox", value, key="broadcast")
    served.app.send_task("jobs.unknown")
    kit.eventually(lambda: len(list(client.peek(queue, "dead"))) == len(values) + 1)
    assert len(served.app.control.ping(timeout=WAIT, limit=2)) == 2


def test_inspect_and_revoke(served):
    inspect = served.app.control.inspect(timeout=WAIT, limit=2)
    assert set(inspect.ping()) == WORKERS
    assert served.url.split(":")[2].split("@")[0] not in str([inspect.stats(), inspect.conf(), served.programs[0].log.read_text()])
    path = served.file()
    waiting = jobs.record.apply_async([1, str(path)], queue="later")
    served.app.control.revoke(waiting.id, reply=True, timeout=WAIT, limit=2)
    # Only the prefork pool can end a running task.
    served.app.control.add_consumer("later", destination=["w0@test"], reply=True, timeout=WAIT)
    running = jobs.hold.apply_async([str(path)], queue="later")
    kit.eventually(lambda: running.id in [task["id"] for task in inspect.active()["w0@test"]])
    running.revoke(terminate=True)
    for result in (waiting, running):
        with pytest.raises(TaskRevokedError):
            result.get(WAIT)
    kit.eventually(lambda: served.describe("later")["settled"] == 2)
    assert "1" not in path.read_text().split()


def test_events(served):
    events = []
    with served.app.connection() as connection:
        receiver = served.app.events.Receiver(connection, handlers={"*": events.append})
        with receiver.consumer_context(wakeup=False) as (consuming, _, _):
            task_id, deadline = jobs.add.delay(1, 2).id, time.monotonic() + WAIT
            while not {(task_id, "task-succeeded"), (None, "worker-heartbeat")} <= {(event.get("uuid"), event["type"]) for event in events}:
                assert time.monotonic() < deadline, events
                with contextlib.suppress(TimeoutError):
                    consuming.drain_events(timeout=1)
    client, topic = served.cluster.client, f"{served.namespace}..x.celeryev"
    for_workers = [record.value for record in client.read(topic, 0, limit=1000).records if record.value]
    assert {value["properties"]["delivery_info"]["routing_key"].split(".")[0] for value in for_workers} == {"worker"}
    with pytest.raises(stormo.NotFound):
        client.describe_queue(topic)


def test_flower_shows_workers_and_tasks(served):
    port = kit.free_port()
    served.start("flower", "--address=127.0.0.1", f"--port={port}", "--basic-auth=test:test", "--inspect-timeout=3000")

    def fetch(path):
        with contextlib.suppress(httpx.TransportError):
            response = httpx.get(f"http://127.0.0.1:{port}/api/{path}", auth=("test", "test"), trust_env=False, verify=False, timeout=WAIT)
            return response.json() if response.is_success else None

    kit.eventually(lambda: set(fetch("workers?status=1") or ()) == WORKERS)
    result = jobs.add.delay(20, 22)
    kit.eventually(lambda: (fetch(f"task/info/{result.id}") or {}).get("result") == "42")
    kit.eventually(lambda: (fetch("workers?refresh=1") or {}).get("w0@test", {}).get("registered"))
