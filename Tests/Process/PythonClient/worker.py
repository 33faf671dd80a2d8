"""The Python worker of test_worker_model.py. Arguments: sync or asyncio, the gateway, the folder, the concurrency, and the queues."""

import asyncio
import os
import signal
import sys
import time
from pathlib import Path

import stormo

shell, gateway, folder, concurrency, *queues = sys.argv[1:]


def log(event, job):
    with Path(folder, "events").open("a") as events:
        events.write(f"{event} {job.value} {job.attempt} {os.getpid()} 0\n")


def pauses(job):
    log("begin", job)
    while "hold" in job.value and not Path(folder, job.value).exists():
        if job.lost:
            return log("lost", job)
        yield 0.05
    if "block" in job.value:
        time.sleep(0.25)
    if "die" in job.value:
        os.kill(os.getpid(), signal.SIGKILL)
    log("end", job)
    if "fail" in job.value:
        raise ValueError("bad job")


def handle(job):
    for seconds in pauses(job):
        time.sleep(seconds)


async def handle_in_task(job):
    try:
        for seconds in pauses(job):
            await asyncio.sleep(seconds)
    except asyncio.CancelledError:
        log("lost", job)


if shell == "sync":
    stormo.Client(gateway).work(queues, handle, concurrency=int(concurrency))
else:
    asyncio.run(stormo.AsyncClient(gateway).work(queues, handle_in_task, concurrency=int(concurrency)))
