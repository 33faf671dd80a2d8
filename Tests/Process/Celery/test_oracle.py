"""One table of scenarios runs on Stormo, and on RabbitMQ with Valkey. The guide names each of the DIFFERENCES."""

import collections
import contextlib

import brokers
import jobs
import kit
import pytest
from celery import chord
from kombu.exceptions import OperationalError

WAIT = kit.PATIENCE_SECONDS
POOLS = ["prefork", "threads", "gevent"]


class Scene:
    """A site whose workers have one pool and one kind of acknowledgement."""

    def __init__(self, site, pool, acks):
        self.site, self.pool, self.path = site, pool, site.file()
        self.settings = site.settings | {"task_acks_late": acks == "late", "task_reject_on_worker_lost": None}

    def worker(self, *flags, **settings):
        flags = ["--pool", self.pool, "--concurrency", "1", "--without-mingle", "--without-gossip", *flags]
        return self.site.start_worker(*flags, **self.settings, **settings)

    def occupy(self, worker, reserved=3):
        """Lets the worker run a task until the returned function is called, and reserve others."""
        gate = self.site.file()
        jobs.hold.delay(str(gate))
        results = [jobs.record.delay(number, str(self.path)) for number in range(reserved)]
        # A full pool of gevent takes no further message from the connection.
        kit.eventually(lambda: gate.read_text() and all(one.id in worker.log.read_text() for one in results[: 1 if self.pool == "gevent" else None]))
        return gate.with_suffix(".go").touch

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
    finish = scene.occupy(scene.worker(url=link.url))
    link.kill()
    other = scene.worker("--concurrency", "2")
    kit.eventually(lambda: len(scene.path.read_text().split()) == 3)
    link.start()
    finish()
    other.child.terminate()
    assert other.child.wait(WAIT) == 0
    return scene.most_starts(3)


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
    worker = scene.worker("--events", url=link.url).wait_until_ready()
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
    (exit_code_in_an_outage, POOLS, {"early": 0}),
    (tasks_out_of_order, ["prefork"], {"early": 0}),
    (large_values, ["prefork"], {"early": (1_000_000, 8)}),
    (starts_of_a_revoked_task_after_a_restart, ["prefork"], {"early": 0}),
]
# The outcomes that a broker has instead. Several stand for a race.
DIFFERENCES = {
    **{("rabbitmq", starts_of_tasks_reserved_in_an_outage, pool, acks): [2] for pool in POOLS[1:] for acks in ("early", "late")},
    # Another thread sends the acknowledgement.
    ("rabbitmq", starts_of_a_task_that_kills_its_worker, "threads", "early"): [1, 2],
    ("stormo", starts_of_a_task_that_blocks_its_process, "gevent", "late"): [2],
    ("rabbitmq", starts_of_a_revoked_task_after_a_restart, "prefork", "early"): [1],
}


@pytest.fixture(scope="module")
def peers(tmp_path_factory):
    with contextlib.closing(brokers.Peers(tmp_path_factory.mktemp("peers"))):
        yield


@pytest.fixture(params=["stormo", "rabbitmq"])
def broker(request, tmp_path):
    if request.param == "stormo":
        site = brokers.OnStormo(request.getfixturevalue("cluster"), tmp_path)
    else:
        request.getfixturevalue("peers")
        site = brokers.OnRabbit(tmp_path)
    with contextlib.closing(site):
        yield site.use()


@pytest.mark.parametrize(
    ("scenario", "pool", "acks", "outcome"),
    [(scenario, pool, *case) for scenario, pools, outcomes in SCENARIOS for pool in pools for case in outcomes.items()],
)
def test_scenario(broker, scenario, pool, acks, outcome):
    assert scenario(Scene(broker, pool, acks)) in DIFFERENCES.get((broker.name, scenario, pool, acks), [outcome])
