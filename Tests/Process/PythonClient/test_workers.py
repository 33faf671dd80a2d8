"""Workers and their processes: signals, forks and cancellation. scenarios.py has the rest of their behaviour."""

import asyncio
import contextlib
import signal
import sys
import threading

import kit
import pytest
import stormo
from kit import eventually
from stormo._session import Session

# Each job runs until the key with its queue's name exists.
PROGRAM = """
import { Client } from "stormo";
const client = new Client(process.argv[2]);
await client.work(process.argv[3], async (job) => {
  await client.increment(job.queue + "begun");
  while (!await client.get(job.queue)) await new Promise((resolve) => setTimeout(resolve, 50));
}, { concurrency: 2, ackWait: 3 });
"""


@pytest.fixture
def queue(other, topic):
    other.create_queue(topic, topic, ack_wait=600, backoff=[0], max_attempts=100)
    other.publish_many(topic, map(stormo.NewRecord, range(3)))
    return topic


def counts(client, queue):
    described = client.describe_queue(queue)
    return {"waiting": described["ready"] + described["delayed"], "in_flight": described["in_flight"]}


@pytest.fixture
def busy_worker(cluster, other, queue, node_project, tmp_path):
    """Deno has signals of its own; test_worker_model.py covers the other runtimes."""
    (script := node_project / "worker.js").write_text(PROGRAM)
    command = ["deno", "run", "--allow-net=127.0.0.1", script]
    worker = kit.Process([*command, cluster.urls[0], queue], tmp_path / "log")
    eventually(lambda: worker.child.poll() is not None or ((begun := other.get(f"{queue}begun")) and begun.value == 2))
    assert worker.child.poll() is None, worker.lines()
    yield worker.child
    worker.kill()


def test_a_signal_lets_running_jobs_be_extended_and_finished(busy_worker, other, queue):
    busy_worker.terminate()
    deadline = max(message.deadline for message in other.peek(queue, "in_flight"))
    eventually(lambda: min(message.deadline for message in other.peek(queue, "in_flight")) > deadline)
    other.put(queue, "finish")
    assert busy_worker.wait(kit.PATIENCE_SECONDS) == 0
    assert counts(other, queue) == {"waiting": 1, "in_flight": 0}
    assert [(message.value, message.attempt) for message in other.receive(queue, wait=30)] == [(2, 1)]


def test_a_second_signal_ends_the_process(busy_worker):
    assert eventually(lambda: busy_worker.terminate() or busy_worker.poll()) == -signal.SIGTERM


@pytest.mark.parametrize("time_limit", [None, 0.1], ids=["by the worker's cancellation", "by the time limit"])
def test_a_task_is_cancelled_and_its_job_returned(cluster, other, queue, time_limit):
    async def scene():
        cancelled = asyncio.Event()

        async def hang(_):
            if time_limit is None:
                worker.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            cancelled.set()

        async with stormo.AsyncClient(cluster.urls) as client:
            worker = asyncio.create_task(client.work(queue, hang, time_limit=time_limit, limit=1))
            await asyncio.wait([worker])
            await asyncio.wait_for(cancelled.wait(), kit.PATIENCE_SECONDS)

    before = signal.getsignal(signal.SIGTERM)
    asyncio.run(scene())
    assert counts(other, queue) == {"waiting": 3, "in_flight": 0}
    assert signal.getsignal(signal.SIGTERM) == before


def test_a_handler_that_does_not_run_acknowledges_nothing(other, queue):
    with pytest.raises(TypeError, match="AsyncClient"):
        other.work(queue, asyncio.sleep)
    other.work(queue, lambda job: (yield job), limit=1)
    assert counts(other, queue) == {"waiting": 3, "in_flight": 0}


def test_a_handler_that_blocks_the_loop_past_its_deadline_and_returns_is_acknowledged(cluster, other, queue):
    async def scene():
        async with stormo.AsyncClient(cluster.urls) as client:
            await client.work(queue, lambda _: eventually(lambda: not counts(other, queue)["in_flight"]), ack_wait=0.5, limit=1)

    asyncio.run(scene())
    assert counts(other, queue) == {"waiting": 2, "in_flight": 0}


@pytest.mark.parametrize("method", ["work", "consume"])
def test_acknowledgements_ride_on_the_next_receive(client, queue, monkeypatch, method):
    actions, call = [], Session.call
    monkeypatch.setattr(Session, "call", lambda self, request: actions.append(request.path.split("/")[-1]) or call(self, request))
    options = {"ack_wait": 600, "limit": 3}
    client.work(queue, lambda _: None, **options) if method == "work" else list(client.consume(queue, **options))
    assert (actions.count("ack"), actions[-1]) == (1, "ack")
    assert counts(client, queue) == {"waiting": 0, "in_flight": 0}


def test_a_worker_outlasts_receipts_of_a_queue_that_was_created_again(other, queue):
    seen = []

    def handle(job):
        seen.append(job.value)
        if seen == [0]:
            other.delete_queue(queue)
            other.create_queue(queue, queue)

    other.work(queue, handle, limit=2)
    assert seen == [0, 0]


def test_a_worker_gives_up_when_too_many_threads_hang(other, queue):
    end = threading.Event()
    with pytest.raises(RuntimeError, match="restart the process"):
        other.work(queue, lambda _: end.wait(), concurrency=3, time_limit=0.01)
    end.set()


def test_a_client_works_on_both_sides_of_a_fork(cluster, other, name):
    program = f"""
import asyncio, os, stormo
client, asynchronous = stormo.Client({cluster.urls!r}), stormo.AsyncClient({cluster.urls!r})
client.get({name!r})
asyncio.run(asynchronous.get({name!r}))
child = os.fork()
with client.lock({name!r} + str(child)):
    assert [client.increment({name!r} + str(child)) for _ in range(20)] == list(range(1, 21))
if child:
    assert os.wait()[1] == 0
else:
    asyncio.run(asynchronous.put({name!r}, "from the child"))
"""
    kit.run(sys.executable, "-c", program)
    assert other.get(name).value == "from the child"
