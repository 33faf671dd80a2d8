"""The tests' Celery application. A worker finds its URL in JOBS_URL, and its further settings in JOBS_SETTINGS."""

import ctypes
import json
import os
import signal
import time
from pathlib import Path

import stormo.celery  # noqa: F401
from celery import Celery, shared_task, signals, signature
from celery.exceptions import Reject
from kombu import Exchange, Queue
from kombu.common import Broadcast


def create_app(url, **settings):
    app = Celery("jobs")
    queues = [
        Queue("celery"),
        Queue("mail für @all"),
        Queue("ranked", Exchange("ranked"), "ranked", max_priority=5),
        Queue("images", Exchange("media", type="topic"), "image.#"),
        Broadcast("everyone"),
    ]
    app.conf.update(broker_url=url, result_backend=url, task_queues=queues, task_acks_late=True, task_reject_on_worker_lost=True)
    app.conf.update(settings)
    return app


def append(path, text):
    with open(path, "a") as file:
        file.write(f"{text}\n")


@shared_task
def echo(value):
    return value


@shared_task
def add(left, right):
    return left + right


@shared_task
def text(length):
    return "x" * length


@shared_task
def fail(length=1):
    raise KeyError("k" * length)


@shared_task(bind=True)
def succeed_at(self, retries):
    if self.request.retries < retries:
        raise self.retry(countdown=0.1)
    return self.request.retries


@shared_task(bind=True)
def requeue_once(self):
    if not self.request.delivery_info["redelivered"]:
        raise Reject(requeue=True)
    return "redelivered"


@shared_task(bind=True)
def grow_chord(self, value):
    self.add_to_chord(echo.s(value))
    return 0


@shared_task(bind=True)
def size_min(self):
    return self.request.properties["stormo_chord_size_min"]


@shared_task
def launch(workflow):
    signature(workflow).delay()


@shared_task
def record(value, path, seconds=0):
    """Writes a line at each start."""
    append(path, json.dumps(value))
    time.sleep(seconds)
    return value


def await_gate(path, line=None):
    """Writes a line, and returns once PATH.go exists."""
    if line:
        append(path, line)
    while not Path(f"{path}.go").exists():
        time.sleep(0.05)


@shared_task
def wait(path):
    await_gate(path, "start")


@shared_task(bind=True)
def hold(self, path):
    """Writes a line at each start, and ends once PATH.go exists."""
    append(path, self.request.hostname)
    self.update_state(state="HOLDING")
    await_gate(path)
    return self.request.hostname


@shared_task
def kill_worker_once(path):
    """A child of the prefork pool starts before its parent acknowledges, so a busy machine needs the pause."""
    append(path, "start")
    if len(Path(path).read_text().split()) == 1:
        time.sleep(0.01 if os.getpid() == os.getpgrp() else 0.5)
        os.killpg(0, signal.SIGKILL)


@shared_task
def block(path, seconds):
    append(path, "start")
    ctypes.PyDLL(None).sleep(seconds)


def die_once(path):
    if not Path(path).exists():
        Path(path).touch()
        os.kill(os.getpid(), signal.SIGKILL)


@signals.before_task_publish.connect
def die_before_publishing(headers, **_):
    if os.environ.get("JOBS_URL") and (path := headers.get("die_before")):
        die_once(path)


@signals.task_postrun.connect
def die_after_running(task, **_):
    if path := task.request.get("die_after_run"):
        die_once(path)


if "JOBS_URL" in os.environ:
    app = create_app(os.environ["JOBS_URL"], **json.loads(os.environ["JOBS_SETTINGS"]))
