"""The Python worker of test_worker_model.py. Arguments: sync or asyncio, the gateway, the folder, the concurrency or `batch=N`, and the queues."""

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


async def loop_in_task(**options):
    async for job in stormo.AsyncClient(gateway).consume(queues[0], **options):
        await handle_in_task(job)


if batch := int(concurrency.partition("=")[2] or 0):
    if shell == "sync":
        for job in stormo.Client(gateway).consume(queues[0], batch=batch, max_per_key=batch):
            handle(job)
    else:
        asyncio.run(loop_in_task(batch=batch, max_per_key=batch))
elif shell == "sync":
    stormo.Client(gateway).work(queues, handle, concurrency=int(concurrency))
else:
    asyncio.run(stormo.AsyncClient(gateway).work(queues, handle_in_task, concurrency=int(concurrency)))
