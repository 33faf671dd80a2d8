"""Writes and checks Celery's waiting tasks and results. It needs the Python of `make http-clients`."""

import sys
from pathlib import Path

from celery import Celery, chord
from celery.contrib.testing.worker import start_worker
from kombu import Queue
from programs import WAIT_SECONDS, eventually

sys.path.insert(0, str(Path(__file__).parents[3] / "clients/python/src"))

import stormo.celery  # noqa: F401

# It is stored in three parts.
LARGE = "".join(f"{number:1000}" for number in range(1500))


def create_app(gateway):
    url = f"stormo://:{gateway.token}@127.0.0.1:{gateway.port}"
    app = Celery("fixture", broker=url, backend=url)
    app.conf.update(task_queues=[Queue("celery"), Queue("later", max_priority=1)], worker_enable_remote_control=False)
    app.task(name="divide")(divide)
    app.task(name="total")(total)
    app.task(name="echo")(echo)
    return app


def divide(left, right):
    return left // right


def total(numbers):
    return sum(numbers)


def echo(value):
    return value


def worker(app, *queues):
    return start_worker(app, queues=queues, perform_ping_check=False, loglevel="critical", shutdown_timeout=WAIT_SECONDS)


def write(gateway):
    """Leaves a result, a failure, waiting tasks, a countdown, a half-finished chord, and a large result and message.

    Returns their ids, and the paths of their views."""
    with create_app(gateway) as app:
        task = app.tasks["divide"]
        results = {
            "finished": task.delay(6, 2),
            "failed": task.delay(1, 0),
            "waiting": task.apply_async((8, 2), queue="later"),
            "urgent": task.apply_async((10, 2), queue="later", priority=1),
            "countdown": task.apply_async((12, 2), countdown=86400),
            "chord": chord([task.s(20, 2), task.s(40, 2).set(queue="later")], app.tasks["total"].s())(),
            "large result": app.tasks["echo"].delay(LARGE),
            "large message": app.tasks["echo"].apply_async([LARGE], queue="later"),
        }
        early = [results["large result"], results["finished"], results["failed"], results["chord"].parent[0]]
        with worker(app, "celery"):
            eventually("the first tasks have run", lambda: all(result.ready() for result in early))
        # The key with which a worker tests its grants would expire before the fixture is read.
        gateway.call("DELETE", "/kv/celery/probe")
        return {"ids": {name: result.id for name, result in results.items()}, "paths": ["/topics/celery.celery/scheduled"]}


def require_work_goes_on(gateway, stored):
    with create_app(gateway) as app:
        results = {name: app.AsyncResult(task_id) for name, task_id in stored["ids"].items()}
        assert results["finished"].result == 3, results["finished"].result
        assert isinstance(results["failed"].result, ZeroDivisionError), results["failed"].result
        expected = {"waiting": 4, "urgent": 5, "chord": 30}
        if "large result" in results:
            assert results["large result"].result == LARGE, "the large result differs"
            expected["large message"] = LARGE
        waiting = [results[name] for name in expected]
        assert not any(result.ready() for result in waiting)
        with worker(app, "celery", "later"):
            eventually("the waiting tasks have run", lambda: all(result.ready() for result in waiting))
        assert [result.result for result in waiting] == list(expected.values())
        assert results["countdown"].state == "PENDING"
