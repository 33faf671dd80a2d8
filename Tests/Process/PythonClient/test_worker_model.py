"""The scenarios of docs/reference/workers.md, each against the Python, TypeScript and command-line workers as real processes, and
on each kind of queue. The tests of batches run the packages' loops instead.

A job's name says what it does: `hold` until the test lets it go, `block` its thread briefly, `die` with its worker, or `fail`.
"""

import itertools
import signal
import sys
import time
from collections import namedtuple
from pathlib import Path

import kit
import pytest
import stormo
import stormo_wire
from kit import eventually

COMMAND = """
job=$(tr -d '"')
read -r _ _ _ worker _ < /proc/$PPID/stat
log() { echo "$1 $job $STORMO_MESSAGE_ATTEMPT $worker $$" >> "$0/events"; }
log begin
case $job in *hold*) until [ -e "$0/$job" ]; do sleep 0.1; done;; esac
case $job in *block*) sleep 0.25;; *die*) kill -KILL $worker; exit;; esac
log end
case $job in *fail*) exit 1;; esac
"""
OWNED_PARTITIONS = 8
QUEUES = ["shared", "owning", "ordered", "owning_ordered"]
Event = namedtuple("Event", "kind job attempt worker command")


class Scene:
    def __init__(self, kind, queue_kind, cluster, client, queue, folder, project):
        self.kind, self.cluster, self.client, self.queue, self.folder, self.project = kind, cluster, client, queue, folder, project
        self.workers = []
        self.settings = {"owns_topic": "owning" in queue_kind, "ordered": "ordered" in queue_kind}
        # All jobs go to the first partition, so that they come in order.
        self._keys = (key for key in map(str, itertools.count()) if stormo_wire.xxh64(key.encode()) % OWNED_PARTITIONS == 0)
        (folder / "events").touch()

    def create(self, *jobs, queue=None, key=None, **settings):
        """No deadline passes unless a scenario sets one. Without `key`, each job has its own."""
        queue = queue or self.queue
        if not self.settings["owns_topic"]:
            self.client.create_topic(queue, partitions=1)
        self.client.create_queue(queue, queue, **{"ack_wait": 600, "backoff": [0], **self.settings, **settings})
        self.client.publish_many(queue, [stormo.NewRecord(job, key=key or next(self._keys)) for job in jobs])

    def publish(self, job):
        self.client.publish(self.queue, job, key=next(self._keys))

    def start_loop(self, batch):
        return self.start(f"batch={batch}")

    def start(self, concurrency, *more_queues):
        queues = [self.queue, *more_queues]
        arguments = [self.cluster.urls[len(self.workers) % 2], self.folder, str(concurrency), *queues]
        flags = ["--seeds", self.cluster.seeds, "--concurrency", str(concurrency)]
        command = {
            "node": ["node", self.project / "worker.mjs", *arguments],
            "command": [kit.BINARY, "queue", "work", *queues, *flags, "--", "sh", "-c", COMMAND, self.folder],
        }.get(self.kind, [sys.executable, Path(__file__).with_name("worker.py"), self.kind, *arguments])
        self.workers.append(kit.Process(command, self.folder / "log"))
        return self.workers[-1].child

    def miss_deadlines(self, count, times):
        """Has messages miss `times` deadlines, the last one when the returned function is called."""
        for remaining in reversed(range(times)):
            messages = []
            while len(messages) < count:
                messages += self.client.receive(self.queue, limit=count - len(messages), wait=30, ack_wait=600)
            if remaining:
                self.client.extend(self.queue, messages, ack_wait=0.1)
        return lambda: self.client.extend(self.queue, messages, ack_wait=0.1)

    def events(self, kind=None):
        events = [Event(*line.split()) for line in (self.folder / "events").read_text().split("\n")[:-1]]
        return [event for event in events if kind in (None, event.kind)]

    def attempts(self, job):
        return [int(event.attempt) for event in self.events("begin") if event.job == job]

    def await_begin(self, *jobs):
        eventually(lambda: all(map(self.attempts, jobs)))

    def await_loss(self):
        """A handler is told, and a command is killed."""
        command = Path("/proc", next(event.command for event in self.events() if event.job == "hold"))
        eventually(lambda: not command.exists() if self.kind == "command" else self.events("lost"))

    def await_deadlines(self, job, attempt, count):
        """Waits until a message has had `count` deadlines in one attempt, through releases or extensions."""
        deadlines = set()

        def has_enough():
            found = self.client.peek(self.queue, "in_flight")
            deadlines.update(one.deadline for one in found if (one.record.value, one.attempt) == (job, attempt))
            return len(deadlines) >= count

        eventually(has_enough)

    def await_counts(self, **counts):
        eventually(lambda: counts.items() <= self.client.describe_queue(self.queue).items())

    def let_go(self, *jobs):
        for job in jobs:
            (self.folder / job).touch()

    def ran_alone(self, job):
        """Whether its worker had no other job from the begin of its last attempt to its end."""
        begin = [event for event in self.events("begin") if event.job == job][-1]
        events = [event for event in self.events() if event.worker == begin.worker]
        at = events.index(begin)
        return sum(event.kind == "begin" for event in events[:at]) * 2 == at and all(one.job == job for one in events[at : at + 2])


@pytest.fixture(params=[*itertools.product(["sync", "asyncio", "node", "command"], QUEUES)], ids="-".join)
def scene(request, cluster, other, name, tmp_path, node_project):
    scene = Scene(*request.param, cluster, other, name, tmp_path, node_project)
    yield scene
    for worker in scene.workers:
        worker.kill()
    print(*scene.events(), *scene.workers[0].lines(), sep="\n")


# The command line has no batches.
in_batches = pytest.mark.parametrize("scene", [*itertools.product(["sync", "asyncio", "node"], QUEUES)], ids="-".join, indirect=True)


@in_batches
def test_a_deadly_job_spares_the_jobs_before_and_after_it_in_a_batch(scene):
    jobs = [*(f"before{number}" for number in range(20)), "die", *(f"after{number}" for number in range(9))]
    scene.create(*jobs, key="one", ack_wait=1.5, max_attempts=4)
    for _ in range(4):
        assert scene.start_loop(100).wait(kit.PATIENCE_SECONDS) == -signal.SIGKILL
    scene.start_loop(100)
    scene.await_counts(settled=30, dead=1)
    assert [letter.record.value for letter in scene.client.peek(scene.queue, "dead")] == ["die"]
    assert {event.job for event in scene.events("end")} == set(jobs) - {"die"}


@in_batches
def test_one_crash_leaves_a_batch_whole(scene):
    scene.create("hold", *"abc")
    scene.miss_deadlines(4, times=1)()
    scene.start_loop(10)
    scene.await_begin("hold")
    scene.await_counts(in_flight=4)
    scene.let_go("hold")
    scene.await_counts(settled=4, dead=0)


@in_batches
def test_a_batch_that_outlasts_the_ack_wait_runs_once(scene):
    jobs = [f"block{number}" for number in range(20)]
    scene.create(*jobs, key="one", ack_wait=4)
    scene.start_loop(20)
    eventually(scene.events)
    scene.start_loop(20)
    scene.await_counts(settled=20)
    assert list(map(scene.attempts, jobs)) == [[1]] * 20


def test_slots_are_independent_and_results_do_not_wait_for_them(scene):
    scene.create("hold", "fail", *"abcde", max_attempts=2)
    scene.start(2)
    scene.await_counts(in_flight=1, settled=6, dead=1)
    assert [scene.attempts(job) for job in ("hold", "fail", "e")] == [[1], [1, 2], [1]]


def test_the_jobs_of_one_crash_run_side_by_side(scene):
    jobs = [f"hold{number}" for number in range(4)]
    scene.create(*jobs, "hold-long")
    crash = scene.miss_deadlines(4, times=1)
    scene.start(6)
    scene.await_begin("hold-long")
    crash()
    scene.await_begin(*jobs)
    scene.publish("new")
    scene.await_counts(in_flight=5, settled=1)


@pytest.mark.parametrize("scene", [("command", "shared")], ids="-".join, indirect=True)
@pytest.mark.parametrize("size", [2, 65_537, 1_000_000])
def test_a_command_reads_its_whole_job_after_the_death_of_its_worker(size, scene):
    """The reader leaves the command's session, so it is not stopped with the worker."""
    scene.create("x" * (size - 2), key="one")
    command = """read -r _ _ _ worker _ < /proc/$PPID/stat; setsid --fork --wait sh -c 'kill -KILL $1; wc -c > "$0"' "$0" $worker"""
    count = scene.folder / "count"
    worker = [kit.BINARY, "queue", "work", scene.queue, "--seeds", scene.cluster.seeds, "--", "sh", "-c", command, count]
    scene.workers.append(kit.Process(worker, scene.folder / "log"))
    eventually(lambda: count.exists() and count.read_text())
    assert int(count.read_text()) == size


def test_a_deadly_job_spares_its_batch(scene):
    scene.create("die", "hold1", "hold2", ack_wait=2, max_attempts=4)
    for _ in range(2):
        assert scene.start(3).wait(kit.PATIENCE_SECONDS) == -signal.SIGKILL
    scene.let_go("hold1", "hold2")
    for _ in range(2):
        assert scene.start(3).wait(kit.PATIENCE_SECONDS) == -signal.SIGKILL
    scene.start(3)
    scene.await_counts(settled=3, dead=1)
    assert [letter.record.value for letter in scene.client.peek(scene.queue, "dead")] == ["die"]
    assert max(scene.attempts("hold1") + scene.attempts("hold2")) <= 3
    assert scene.ran_alone("die")


def test_an_isolated_job_stops_no_free_slot_and_then_runs_alone(scene):
    scene.create("block1", "block2")
    crash = scene.miss_deadlines(2, times=2)
    scene.publish("hold")
    scene.start(2)
    scene.await_begin("hold")
    crash()
    scene.await_deadlines("block1", attempt=3, count=1)
    scene.publish("new")
    scene.await_counts(settled=1)
    scene.let_go("hold")
    scene.await_counts(settled=4)
    assert [(scene.attempts(job), scene.ran_alone(job)) for job in ("block1", "block2")] == [([3], True)] * 2
    for job in ("hold1", "hold2"):
        scene.publish(job)
    scene.await_begin("hold1", "hold2")


def test_an_isolated_job_waits_without_cost_and_moves_to_an_idle_worker(scene):
    scene.create("mail", max_attempts=3)
    scene.create("hold", queue=f"{scene.queue}slow")
    crash = scene.miss_deadlines(1, times=2)
    scene.start(2, f"{scene.queue}slow")
    scene.await_begin("hold")
    scene.client.alter_queue(scene.queue, max_run=3)
    crash()
    scene.await_deadlines("mail", attempt=3, count=3)
    scene.start(2)
    scene.await_counts(settled=1, dead=0)
    assert (scene.attempts("mail"), scene.ran_alone("mail")) == ([3], True)


def test_a_job_ends_at_its_deadline_without_any_response(scene):
    scene.create("hold", ack_wait=2)
    scene.start(1)
    scene.await_begin("hold")
    try:
        for node in scene.cluster.nodes:
            node.child.send_signal(signal.SIGSTOP)
        scene.await_loss()
    finally:
        for node in scene.cluster.nodes:
            node.child.send_signal(signal.SIGCONT)
    scene.let_go("hold")
    scene.await_counts(settled=1, dead=0)
    assert len(scene.attempts("hold")) > 1


def test_a_job_ends_at_a_time_limit_that_was_set_after_the_worker_began(scene):
    scene.create("first", max_attempts=1)
    scene.start(1)
    scene.await_counts(settled=1)
    scene.client.alter_queue(scene.queue, max_run=1)
    scene.publish("hold")
    scene.await_begin("hold")
    scene.await_loss()
    scene.await_counts(dead=1)


def test_blocking_jobs_that_together_outlast_the_ack_wait_run_once(scene):
    jobs = [f"block{number}" for number in range(20)]
    scene.create(*jobs, ack_wait=4)
    scene.start(20)
    eventually(scene.events)
    scene.start(20)
    scene.await_counts(settled=20)
    assert list(map(scene.attempts, jobs)) == [[1]] * 20


def test_copies_of_a_signal_let_the_running_job_be_extended_and_finished(scene):
    scene.create("hold", "later", ack_wait=3)
    worker = scene.start(1)
    scene.await_begin("hold")
    worker.terminate()
    # The kernel merges signals that are pending together.
    time.sleep(0.03)
    worker.terminate()
    scene.await_deadlines("hold", attempt=1, count=4)
    scene.let_go("hold")
    assert worker.wait(kit.PATIENCE_SECONDS) == 0
    scene.await_counts(settled=1, ready=1)


def test_a_later_signal_ends_the_worker(scene):
    scene.create("hold")
    worker = scene.start(1)
    scene.await_begin("hold")
    assert eventually(lambda: worker.terminate() or worker.poll()) in (-signal.SIGTERM, 128 + signal.SIGTERM)
