"""The Celery application of celery-speed.py. As a program it is the caller, and prints its figures as JSON.

    celery_jobs.py send FILE COUNT      sends tasks that append their time to FILE
    celery_jobs.py call COUNT           waits for one task at a time, and then for a chord
"""

import json
import os
import statistics
import sys
import time

import stormo.celery  # noqa: F401
from celery import Celery, chord

app = Celery("celery_jobs")
app.conf.update(json.loads(os.environ["SETTINGS"]))
WAIT_SECONDS = 120


@app.task
def record(path):
    with open(path, "a") as file:
        print(time.monotonic(), file=file)


@app.task
def echo(value):
    return value


def timed(action):
    began = time.monotonic()
    action()
    return time.monotonic() - began


def send(path, count):
    # The first task also connects, and creates the queue.
    record.delay(path)
    return {"sent": int(count) / sum(timed(lambda: record.delay(path)) for _ in range(int(count)))}


def call(count):
    def round_trip():
        time.sleep(0.03)
        return timed(lambda: echo.delay(1).get(WAIT_SECONDS))

    def join():
        assert chord([echo.s(number) for number in range(int(count))], echo.s())().get(WAIT_SECONDS) == list(range(int(count)))

    round_trip()
    return {"round_trip": statistics.median(round_trip() for _ in range(int(count))) * 1e3, "chord": statistics.median(timed(join) for _ in range(3)) * 1e3}


if __name__ == "__main__":
    print(json.dumps({"send": send, "call": call}[sys.argv[1]](*sys.argv[2:])))
