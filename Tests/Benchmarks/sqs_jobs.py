"""The Celery application of sqs-speed.py. As a program it sends tasks, and prints their rate: sqs_jobs.py FILE COUNT."""

import os
import sys
import time

from celery import Celery

app = Celery("sqs_jobs", broker=os.environ["BROKER"])
app.conf.update(task_default_queue=os.environ["QUEUE"], task_acks_late=True, worker_prefetch_multiplier=16, worker_enable_remote_control=False)
if os.environ["BROKER"].startswith("amqp"):
    app.conf.update(task_default_queue_type="quorum", broker_transport_options={"confirm_publish": True})
else:
    app.conf.update(broker_transport_options={"polling_interval": 0})


@app.task
def record(path):
    with open(path, "a") as file:
        print(time.monotonic(), file=file)


if __name__ == "__main__":
    path, count = sys.argv[1], int(sys.argv[2])
    # The first task also connects, and creates the queue.
    record.delay(path)
    began = time.monotonic()
    for _ in range(count):
        record.delay(path)
    print(count / (time.monotonic() - began))
