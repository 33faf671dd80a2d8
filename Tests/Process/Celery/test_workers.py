"""What depends on how workers start, stop and die."""

import re
import sys
import time

import jobs
import kit
import pytest
import stormo
from celery import chord, group
from celery.exceptions import ChordError
from kombu import Queue
from stormo.celery import _sweeper

WAIT = kit.PATIENCE_SECONDS
QUIET = ["--without-mingle", "--without-gossip"]


def test_higher_priorities_come_first_also_at_a_worker_that_declares_none(site):
    path, priorities = site.file(), [0, 3, 5, 1, 200, 4, 2]
    results = [jobs.record.apply_async([min(number, 5), str(path)], queue="ranked", priority=number) for number in priorities]
    site.start_worker(*QUIET, "--queues", "ranked", "--pool", "solo", "--concurrency", "1", "--prefetch-multiplier", "1", task_queues=None)
    for result in results:
        result.get(WAIT)
    assert path.read_text().split() == list("5543210")


def test_a_backlog_starves_none_of_many_queues(site):
    path, queues = site.file(), [f"q{number}" for number in range(17)]
    for _ in range(60):
        jobs.record.apply_async(["backlog", str(path), 0.2], queue=queues[0])
    results = [jobs.echo.apply_async([queue], queue=queue) for queue in queues[1:]]
    site.start_worker(*QUIET, "--queues", ",".join(queues), "--prefetch-multiplier", "1")
    assert [result.get(WAIT) for result in results] == queues[1:]
    assert len(path.read_text().split()) < 60


def test_a_countdown_waits_in_the_cluster_and_a_long_task_keeps_its_lease(site):
    site.create_queue(ack_wait=2)
    workers = [site.start_worker(*QUIET, "--pool", pool) for pool in ("prefork", "solo")]
    for worker in workers:
        worker.wait_until_ready()
    path, topic, began = site.file(), f"{site.namespace}.celery", time.time()
    distant = jobs.echo.apply_async([1], countdown=3 * 3600)
    soon = jobs.record.apply_async(["soon", str(path)], countdown=3)
    assert soon.get(WAIT) == "soon" and time.time() - began >= 3
    assert group(jobs.record.s(number, str(path), 5) for number in range(3))().get(WAIT) == [0, 1, 2]
    kit.eventually(lambda: site.describe()["settled"] == 4)
    assert sorted(path.read_text().split()) == ['"soon"', "0", "1", "2"]
    assert [record.value["headers"]["id"] for record in site.cluster.client.scheduled(topic)] == [distant.id]
    assert not any(distant.id in worker.log.read_text() for worker in workers)
    site.app.control.purge()
    assert not list(site.cluster.client.scheduled(topic))


def test_a_solo_worker_runs_due_countdowns_without_pauses_or_hoarding(site):
    """Celery's timer alone would take longer than the test's patience."""
    path, count, held = site.file(), 12 * WAIT, []
    for number in range(count):
        jobs.record.apply_async([number, str(path)], countdown=1, ignore_result=True)
    kit.eventually(lambda: site.describe()["ready"] == count)
    site.start_worker(*QUIET, "--pool", "solo", "--concurrency", "1", "--prefetch-multiplier", "200")
    kit.eventually(lambda: held.append(site.describe()["in_flight"]) or len(path.read_text().split()) == count)
    assert max(held) < count - 100


def test_a_worker_that_meets_the_partitions_limit_names_the_option(site):
    site.create_queue(ack_wait=600)
    name, client = f"{site.namespace}.celery", site.cluster.client
    idle = site.start_worker(*QUIET, "--queues", "other").wait_until_ready()
    for _ in range(5):
        client.publish_many(name, [stormo.NewRecord(1, key="tasks")] * 1000)
    kit.eventually(lambda: not client.receive(name, limit=1000))
    worker = site.start_worker(*QUIET)
    kit.eventually(lambda: '{"keep_order": False}' in worker.log.read_text())
    assert "keep_order" not in idle.log.read_text()


def test_a_cancelled_broadcast_queue_gets_nothing_from_the_time_between(site):
    worker = site.start_worker(*QUIET).wait_until_ready()
    control, path = site.app.control, site.file()
    (name,) = [queue["name"] for queue in control.inspect(timeout=WAIT, limit=1).active_queues()["w0@test"] if queue["alias"] == "everyone"]
    control.cancel_consumer(name)
    kit.eventually(lambda: "Canceling queue" in worker.log.read_text())
    jobs.record.apply_async(["between", str(path)], queue="everyone")
    control.add_consumer(name)
    kit.eventually(lambda: "Started consuming" in worker.log.read_text())
    assert jobs.record.apply_async(["after", str(path)], queue="everyone").get(WAIT) == "after"
    assert path.read_text().split() == ['"after"']


def test_a_stopping_worker_finishes_its_task_and_returns_the_others(site):
    site.create_queue(ack_wait=3600)
    worker, path = site.start_worker(*QUIET, "--concurrency", "1"), site.file()
    running = jobs.hold.delay(str(path))
    kit.eventually(path.read_text)
    waiting = [jobs.echo.delay(number) for number in range(3)]
    kit.eventually(lambda: all(result.id in worker.log.read_text() for result in waiting))
    worker.child.terminate()
    kit.eventually(lambda: "Warm shutdown" in worker.log.read_text())
    path.with_suffix(".go").touch()
    assert worker.child.wait(WAIT) == 0 and running.get(WAIT) == "w0@test"
    queue = site.describe()
    assert queue["in_flight"] == 0 and queue["settled"] == sum(result.ready() for result in [running, *waiting])
    site.start_worker(*QUIET)
    assert [result.get(WAIT) for result in waiting] == [0, 1, 2]


@pytest.mark.parametrize("deduplicates", [False, True])
def test_a_body_starts_once_if_its_starter_is_killed(site, deduplicates):
    """The starter dies before the body's first message, between two of them, or before its own acknowledgement."""
    site.start_worker(*QUIET, worker_deduplicate_successful_tasks=deduplicates)
    path, deaths = site.file(), [site.folder / f"death{number}" for number in range(3)]
    bodies = [jobs.record.si(number, str(path)) for number in range(5)]
    results = [
        chord([jobs.echo.s(1), jobs.echo.s(2)], bodies[0].set(headers={"die_before": str(deaths[0])}))(),
        chord([jobs.echo.s(1), jobs.echo.s(2)], group(*bodies[1:3], bodies[3].set(headers={"die_before": str(deaths[1])})))(),
        chord([jobs.echo.s(1).set(headers={"die_after_run": str(deaths[2])})], bodies[4])(),
    ]
    assert [result.get(WAIT) for result in results] == [0, [1, 2, 3], 4]
    kit.eventually(lambda: not any(map(site.describe().get, ("ready", "in_flight", "delayed"))))
    assert all(death.exists() for death in deaths) and sorted(path.read_text().split()) == list("01234")


def test_a_new_worker_learns_of_revocations(site):
    site.start_worker("--pool", "solo").wait_until_ready()
    site.app.control.revoke("some-task", reply=True, timeout=WAIT, limit=1)
    # The greeting waits for only a second, which a slow machine may miss, so the test repeats it with patience.
    assert "mingle: searching" in site.programs[0].log.read_text()
    assert "some-task" in site.app.control.inspect(timeout=WAIT, limit=1).hello("other@test")["w0@test"]["revoked"]


def test_beat_and_a_deleted_queue(site):
    path = site.file()
    site.start_worker(*QUIET).wait_until_ready()
    site.start("beat", "--schedule", site.folder / "beat", beat_schedule={"tick": {"task": "jobs.record", "schedule": 0.3, "args": [1, str(path)]}})
    kit.eventually(path.read_text)
    site.cluster.client.delete_queue(f"{site.namespace}.celery")
    before = len(path.read_text().split())
    kit.eventually(lambda: len(path.read_text().split()) > before + 3)


@pytest.fixture(scope="module")
def guarded(cluster, tmp_path_factory):
    """A gateway with a certificate of a private authority, which demands tokens."""
    folder = tmp_path_factory.mktemp("certificates")
    kit.run(kit.BINARY, "cert", "init", cwd=folder)
    kit.run(kit.BINARY, "cert", "node", "host", "127.0.0.1", cwd=folder)
    gateway = kit.Gateway(cluster, "--certificate", folder / "host/stormo.crt", "--key", folder / "host/stormo.key", ca=folder / "host/ca.crt")
    kit.eventually(gateway.is_ready)
    yield gateway
    gateway.kill()


def test_tls_and_a_list_of_gateways(site, guarded):
    token = site.cluster.create_token(*site.grants, gateways=[guarded])
    url = f"stormos://:{token}@127.0.0.1:{kit.free_port()}/{site.namespace}?ssl_ca_certs={guarded.ca};stormos://127.0.0.1:{guarded.port}"
    worker = site.start_worker(*QUIET, url=url)
    assert chord([jobs.echo.s(1)], jobs.echo.s())().get(WAIT) == [1]
    inspect = site.app.control.inspect(timeout=WAIT, limit=1)
    assert token not in str([inspect.stats(), inspect.conf(), worker.log.read_text()])


def test_wrong_settings_stop_the_worker_with_their_cause(site, guarded):
    front, name = site.cluster.front, site.namespace
    cases = [
        ("broker: .*cannot connect", {"url": f"stormo://127.0.0.1:{kit.free_port()}"}),
        ("broker: .*401", {"url": f"stormo://:wrong-secret@{front}/{name}"}),
        ("broker: .*colon before the token", {"url": f"stormo://wrong-secret@{front}/{name}"}),
        ("broker: .*certificate", {"url": f"stormos://127.0.0.1:{guarded.port}"}),
        ("broker: .*not encrypted", {"broker_use_ssl": True}),
        ("result backend: .*403", {"result_backend": site.url + "-other"}),
    ]
    for missing in site.grants:
        token = site.cluster.create_token(*(grant for grant in site.grants if grant != missing))
        cases.append((f"broker: .*403.*{missing.split(':')[1]}", {"url": f"stormo://:{token}@{front}/{name}"}))
    for cause, worker in [(cause, site.start_worker(**settings)) for cause, settings in cases]:
        assert worker.child.wait(WAIT) == 1
        assert re.search(f"Celery cannot use Stormo as its {cause}", log := worker.log.read_text()), log
        assert "wrong-secret" not in log


def test_the_guide(site):
    guide = (kit.PROJECT / "docs/guide/celery.md").read_text()
    tasks, program = re.findall(r"(?ms)^```python\n(.*?)^```", guide)[:2]
    token = site.cluster.create_token(*re.findall(r"--allow '(.*?)'", guide)[:3])
    (site.folder / "tasks.py").write_text(tasks.replace("TOKEN", token))
    site.start("--workdir", site.folder, "worker", "--concurrency", "1", module="tasks")
    assert kit.run(sys.executable, "-c", program, cwd=site.folder) == "3\n90\n"


def test_workers_of_the_last_release_run_beside_new_ones_and_a_deleted_topic_of_commands_returns(site):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(site, "package", kit.unpack_release(site.folder) / "clients/python/src")
        old = site.start_worker("--queues", "old").wait_until_ready()
    worker = site.start_worker().wait_until_ready()
    assert len(site.app.control.ping(timeout=WAIT, limit=2)) == 2
    for first, last in (("old", "celery"), ("celery", "old")):
        members = [jobs.echo.s(1).set(queue=first), jobs.echo.s(2).set(queue=last, countdown=1)]
        assert chord(members, jobs.echo.s().set(queue=first))().get(WAIT) == [1, 2]
    old.kill()
    site.cluster.client.delete_topic(f"{site.namespace}..x.celery.pidbox")
    kit.eventually(lambda: "may have missed messages" in worker.log.read_text() and site.app.control.ping(limit=1))


def test_a_chord_learns_of_a_member_that_was_revoked_while_no_worker_ran(site):
    result = chord([jobs.echo.s(1), jobs.echo.s(2).set(countdown=1)], jobs.echo.s())()
    result.parent[1].revoke()
    site.start_worker(*QUIET)
    assert isinstance(site.app.AsyncResult(result.id).get(WAIT, propagate=False), ChordError)
    assert [member.state for member in result.parent] == ["SUCCESS", "REVOKED"]


def test_the_queue_of_an_ended_caller_goes(site):
    settings = {"result_backend": "rpc://", "result_expires": 3}
    site.start_worker(*QUIET, **settings)
    program = f"import jobs; app = jobs.create_app({site.url!r}, **{settings}); print(jobs.echo.delay(app.thread_oid).get({WAIT}))"
    name = kit.run(sys.executable, "-c", program).strip()
    assert site.describe(name)
    kit.eventually(lambda: not list(site.cluster.client.scan(f"{site.namespace}/temporary/")))
    with pytest.raises(stormo.NotFound):
        site.cluster.client.describe_topic(f"{site.namespace}.{name}")


def test_a_sweep_spares_what_a_task_still_needs(site, monkeypatch):
    client, large = site.cluster.client, "x" * 800_000
    monkeypatch.setattr(_sweeper, "PUBLISH_MAX", 0)
    with site.app.connection() as connection:
        channel, topology, names = connection.default_channel, connection.transport.topology, ["used", "full", "lasting", "unused"]
        for name in names:
            (queue := Queue(name, auto_delete=True, channel=channel)).declare()
            assert queue.get() is None
        Queue("lasting", channel=channel).declare()
        topology.client.publish(topology.address.queue("full"), 1)
        for name in names[1:]:
            client.delete(f"{site.namespace}/in-use/{name}")
        for name in ("purged", "ready", "delayed"):
            jobs.echo.apply_async([large], queue=name, countdown=3600 if name == "delayed" else None)
        channel.queue_purge("purged")
        sweeper = _sweeper.Sweeper(topology)
        for kept in (names, names[:3]):
            sweeper.sweep()
            assert list(filter(topology.has_queue, names)) == kept
    assert sorted(entry.value["queue"].split(".")[1] for entry in client.scan(f"{site.namespace}/parts-of/")) == ["delayed", "ready"]
    assert len(list(client.scan(f"{site.namespace}/parts/"))) == 4
