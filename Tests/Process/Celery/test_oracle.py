"""One table of scenarios runs on Stormo, and on RabbitMQ with Valkey.

The guide names their DIFFERENCES.
"""

import collections
import contextlib
import time
import uuid

import brokers
import jobs
import kit
import pytest
from celery import chord
from kombu.exceptions import OperationalError

WAIT = kit.PATIENCE_SECONDS
POOLS = ["prefork", "threads", "gevent", "solo"]
# The length of a quick restart.
RESTART_SECONDS = 2
# It sends a task, and a second one when PATH.go exists.
SENDER = """
import celery, jobs, sys
jobs.echo.delay(1)
jobs.await_gate(sys.argv[1], 'connected')
jobs.append(sys.argv[1], "sending")
celery.group([jobs.echo.s(2)]).delay() if sys.argv[2] == "group" else jobs.echo.delay(2)
"""


class Scene:
    """A site whose workers have one pool and one kind of acknowledgement."""

    def __init__(self, site, pool, acks):
        self.site, self.pool, self.path = site, pool, site.file()
        self.settings = site.settings | {"task_acks_late": acks == "late", "task_reject_on_worker_lost": None}

    def worker(self, *flags, **settings):
        flags = ["--pool", self.pool, "--concurrency", "1", "--without-mingle", "--without-gossip", *flags]
        return self.site.start_worker(*flags, **self.settings | settings)

    def worker_behind(self, link, *flags, **settings):
        """On RabbitMQ, a worker with gevent may never consume again if an outage interrupts its first connection for commands."""
        worker = self.worker(*flags, url=link.url, **settings)
        if (self.site.name, self.pool) == ("rabbitmq", "gevent"):
            kit.eventually(lambda: "pidbox: Connected" in worker.log.read_text())
        return worker

    def occupy(self, worker, reserved=3, **routing):
        """Lets the worker run a task until the returned function is called, and reserve others."""
        self.gate = self.site.file()
        jobs.hold.delay(str(self.gate))
        kit.eventually(self.gate.read_text)
        results = [jobs.record.apply_async([number, str(self.path)], **routing) for number in range(reserved)]
        # A busy solo worker takes no further message from the connection, and a full pool of gevent only one.
        logged = results[: {"solo": 0, "gevent": 1}.get(self.pool)]
        kit.eventually(lambda: all(one.id in worker.log.read_text() for one in logged) and not self.site.count_ready(**routing))
        return self.gate.with_suffix(".go").touch

    def starts(self):
        return len(self.path.read_text().split())

    def most_starts(self, tasks):
        """Waits until the one remaining worker has nothing left, or a task has started again."""
        kit.eventually(self.site.is_drained)
        last = jobs.echo.delay(1)
        kit.eventually(lambda: last.ready() or len(self.path.read_text().split()) > tasks)
        starts = collections.Counter(self.path.read_text().split())
        assert len(starts) == tasks
        return max(starts.values())


def starts_of_tasks_reserved_in_an_outage(scene):
    link = brokers.Link(scene.site)
    finish = scene.occupy(scene.worker_behind(link))
    link.kill()
    other = scene.worker("--concurrency", "2", *(["--pool", "prefork"] if scene.pool == "solo" else []))
    kit.eventually(lambda: len(scene.path.read_text().split()) == 3)
    link.start()
    finish()
    other.child.terminate()
    assert other.child.wait(WAIT) == 0
    return scene.most_starts(3)


def tasks_done_after_a_restart_of_the_gateway(scene):
    """The running task ends during the outage. Results would make it wait."""
    link, quiet = brokers.Link(scene.site), {"ignore_result": True}
    gate = scene.site.file()
    jobs.wait.apply_async([str(gate)], **quiet)
    for number in range(12):
        jobs.record.apply_async([number, str(scene.path)], **quiet)
    worker = scene.worker_behind(link, result_backend=None)
    kit.eventually(gate.read_text)
    link.kill()
    gate.with_suffix(".go").touch()
    time.sleep(RESTART_SECONDS)
    if (scene.site.name, scene.pool) == ("rabbitmq", "gevent"):
        # After a failed acknowledgement, Kombu silently tries a new connection for two seconds, on which nothing would consume.
        kit.eventually(lambda: "Connection to broker lost" in worker.log.read_text())
    link.start()
    kit.eventually(lambda: len(set(scene.path.read_text().split())) == 12 or worker.child.poll() is not None)
    return len(set(scene.path.read_text().split()))


def starts_of_a_task_revoked_in_an_outage(scene):
    link = brokers.Link(scene.site)
    scene.worker_behind(link).wait_until_ready()
    jobs.echo.delay(1).get(WAIT)
    link.kill()
    time.sleep(RESTART_SECONDS)
    jobs.record.delay(1, str(scene.path)).revoke()
    spared = jobs.echo.delay(2)
    link.start()
    spared.get(WAIT)
    kit.eventually(scene.site.is_drained)
    return scene.starts()


def starts_of_a_running_task_when_another_queue_is_purged(scene):
    other = uuid.uuid4().hex
    queues = f"{scene.site.app.conf.task_default_queue},{other}"
    worker = scene.worker("--queues", queues, worker_cancel_long_running_tasks_on_connection_loss=True)
    finish = scene.occupy(worker, queue=other)
    with scene.site.app.connection() as connection:
        connection.default_channel.queue_purge(other)
    scene.site.await_purge(worker)
    finish()
    assert jobs.echo.apply_async([1], queue=other).get(WAIT) == 1
    kit.eventually(scene.site.is_drained)
    return len(scene.gate.read_text().split()), "Connection to broker lost" in worker.log.read_text()


def exit_codes_of_senders_during_a_restart(scene):
    link, gates = brokers.Link(scene.site), [scene.site.file(), scene.site.file()]
    senders = [scene.site.start_python("-c", SENDER, gate, kind, url=link.url, **scene.settings) for gate, kind in zip(gates, ("task", "group"), strict=True)]
    kit.eventually(lambda: all(gate.read_text() for gate in gates))
    link.kill()
    for gate in gates:
        gate.with_suffix(".go").touch()
    kit.eventually(lambda: all("sending" in gate.read_text() for gate in gates))
    time.sleep(RESTART_SECONDS)
    link.start()
    return [sender.child.wait(WAIT) for sender in senders]


def tasks_running_on_two_large_workers(scene):
    """The sender's package chooses the partitions."""
    program = f"import celery, jobs; celery.group([jobs.record.s(1, '{scene.path}', 600) for _ in range(5500)]).delay()"
    assert scene.site.start_python("-c", program, **scene.settings).child.wait(2 * WAIT) == 0
    scene.worker("--concurrency", "1000", "--loglevel", "warning")
    kit.eventually(lambda: scene.starts() == 1000)
    scene.worker("--concurrency", "1000", "--loglevel", "warning")
    with contextlib.suppress(AssertionError):
        kit.eventually(lambda: scene.starts() == 2000)
    return scene.starts()


def starts_of_a_task_that_kills_its_worker(scene):
    jobs.kill_worker_once.delay(str(scene.path))
    scene.worker().child.wait(WAIT)
    scene.worker()
    return scene.most_starts(1)


def starts_of_tasks_reserved_at_a_shutdown(scene):
    finish = scene.occupy(worker := scene.worker())
    worker.child.terminate()
    kit.eventually(lambda: "Warm shutdown" in worker.log.read_text())
    finish()
    assert worker.child.wait(WAIT) == 0
    scene.worker()
    return scene.most_starts(3)


def starts_of_a_task_that_blocks_its_process(scene):
    for worker in [scene.worker(), scene.worker()]:
        worker.wait_until_ready()
    jobs.block.delay(str(scene.path), 7).get(WAIT)
    return len(scene.path.read_text().split())


def exit_code_in_an_outage(scene):
    link = brokers.Link(scene.site)
    worker = scene.worker_behind(link, "--events").wait_until_ready()
    jobs.echo.delay(1).get(WAIT)
    link.kill()
    with pytest.raises(OperationalError):
        jobs.create_app(link.url, **scene.settings).send_task("jobs.echo", [1])
    kit.eventually(lambda: "Cannot connect" in worker.log.read_text())
    worker.child.terminate()
    return worker.child.wait(WAIT)


def tasks_out_of_order(scene):
    results = [jobs.record.delay(number, str(scene.path)) for number in range(200)]
    scene.worker()
    results[-1].get(WAIT)
    return sum(int(text) != place for place, text in enumerate(scene.path.read_text().split()))


def large_values(scene):
    worker = scene.worker("--prefetch-multiplier", "10")
    length = sum(map(len, chord([jobs.text.s(10_000) for _ in range(100)], jobs.echo.s())().get(WAIT)))
    scene.occupy(worker, reserved=0)
    last = [jobs.echo.delay("x" * 100_000) for _ in range(8)][-1]
    kit.eventually(lambda: last.id in worker.log.read_text())
    return length, len(*scene.site.app.control.inspect(timeout=WAIT, limit=1).reserved().values())


def starts_of_a_revoked_task_after_a_restart(scene):
    """The spared task shows that the time has come."""
    worker = scene.worker("--queues", "none").wait_until_ready()
    revoked = jobs.record.apply_async([1, str(scene.path)], countdown=1)
    spared = jobs.echo.apply_async([2], countdown=3)
    scene.site.app.control.revoke(revoked.id, reply=True, timeout=WAIT, limit=1)
    worker.kill()
    scene.worker()
    assert spared.get(WAIT) == 2
    return len(scene.path.read_text().split())


# A scenario, its pools, and its outcome for each kind of acknowledgement.
SCENARIOS = [
    (starts_of_tasks_reserved_in_an_outage, POOLS, {"early": 1, "late": 1}),
    (starts_of_a_task_that_kills_its_worker, POOLS, {"early": 1, "late": 2}),
    (starts_of_tasks_reserved_at_a_shutdown, POOLS, {"early": 1, "late": 1}),
    (starts_of_a_task_that_blocks_its_process, ["gevent"], {"early": 1, "late": 1}),
    (exit_code_in_an_outage, POOLS, {"early": 0, "late": 0}),
    (tasks_done_after_a_restart_of_the_gateway, POOLS, {"early": 12, "late": 12}),
    (starts_of_a_task_revoked_in_an_outage, POOLS, {"early": 0, "late": 0}),
    (starts_of_a_running_task_when_another_queue_is_purged, POOLS, {"early": (1, False), "late": (1, False)}),
    (exit_codes_of_senders_during_a_restart, ["prefork"], {"early": [0, 0]}),
    (tasks_running_on_two_large_workers, ["gevent"], {"late": 2000}),
    (tasks_out_of_order, ["prefork"], {"early": 0}),
    (large_values, ["prefork"], {"early": (1_000_000, 8)}),
    (starts_of_a_revoked_task_after_a_restart, ["prefork"], {"early": 0}),
]
# The outcomes that a broker has instead. Several stand for a race.
DIFFERENCES = {
    **{("rabbitmq", starts_of_tasks_reserved_in_an_outage, pool, acks): [2] for pool in POOLS[1:] for acks in ("early", "late")},
    # Another thread sends the acknowledgement.
    ("rabbitmq", starts_of_a_task_that_kills_its_worker, "threads", "early"): [1, 2],
    # The loop sends it, after the task.
    ("rabbitmq", starts_of_a_task_that_kills_its_worker, "solo", "early"): [2],
    ("rabbitmq", exit_codes_of_senders_during_a_restart, "prefork", "early"): [[1, 1]],
    ("stormo", starts_of_a_task_that_blocks_its_process, "gevent", "late"): [2],
    ("rabbitmq", starts_of_a_revoked_task_after_a_restart, "prefork", "early"): [1],
    **{("rabbitmq", starts_of_a_task_revoked_in_an_outage, pool, acks): [1] for pool in POOLS for acks in ("early", "late")},
}


@pytest.fixture(scope="module")
def peers(tmp_path_factory):
    with contextlib.closing(brokers.Peers(tmp_path_factory.mktemp("peers"))):
        yield


@pytest.fixture
def broker(request, tmp_path):
    if request.param != "rabbitmq":
        site = brokers.OnStormo(request.getfixturevalue("cluster"), tmp_path)
    else:
        request.getfixturevalue("peers")
        site = brokers.OnRabbit(tmp_path)
    with contextlib.closing(site):
        yield site.use()


CASES = [(scenario, pool, *case) for scenario, pools, outcomes in SCENARIOS for pool in pools for case in outcomes.items()]
RUNS = [
    (name, *case)
    for name in ("stormo", "rabbitmq")
    for case in CASES
    # On RabbitMQ, a pool of gevent starts about ten long tasks a second.
    if (name, case[0]) != ("rabbitmq", tasks_running_on_two_large_workers)
]


@pytest.mark.parametrize(("broker", "scenario", "pool", "acks", "outcome"), RUNS, indirect=["broker"])
def test_scenario(broker, scenario, pool, acks, outcome):
    assert scenario(Scene(broker, pool, acks)) in DIFFERENCES.get((broker.name, scenario, pool, acks), [outcome])
