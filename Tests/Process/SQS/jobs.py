"""The Celery application of test_faults.py. Its credentials come from the environment."""

from celery import Celery

app = Celery("jobs", broker="sqs://127.0.0.1:8080")
app.conf.update(task_default_queue="faults", task_acks_late=True, broker_transport_options={"visibility_timeout": 5, "wait_time_seconds": 20})


@app.task
def record(path, number):
    with open(path, "a") as file:
        print(number, file=file)
