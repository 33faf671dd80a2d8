"""Sends numbered messages to a standard and a FIFO queue until SIGTERM, receives them, and prints each success: traffic.py URL NAME."""

import itertools
import os
import signal
import sys
import threading
import time

import boto3
from botocore.exceptions import BotoCoreError, ClientError

GROUPS = 3
sqs = boto3.client("sqs", endpoint_url=sys.argv[1])
stop = threading.Event()


def log(*words):
    os.write(1, f"{' '.join(map(str, words))}\n".encode())


def persist(call, **parameters):
    """Repeats a call after the SDK's own retries have ended."""
    while True:
        try:
            return call(**parameters)
        except ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] not in (502, 503, 504):
                raise
        except BotoCoreError:
            time.sleep(0.1)


def send(kind, url):
    for first in itertools.count(step=4):
        numbers = range(first, first + 4)
        entries = [{"Id": str(number), "MessageBody": str(number), "MessageGroupId": str(number % GROUPS)} for number in numbers]
        assert not persist(sqs.send_message_batch, QueueUrl=url, Entries=entries).get("Failed")
        if stop.wait(0.4):
            return log(kind, "total", numbers.stop)


def receive(kind, url):
    for batch in itertools.count():
        messages = persist(sqs.receive_message, QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=5).get("Messages", [])
        for message in messages:
            log(kind, "received", message["Body"], message["MessageId"], batch)
        if entries := [{"Id": str(place), "ReceiptHandle": message["ReceiptHandle"]} for place, message in enumerate(messages)]:
            persist(sqs.delete_message_batch, QueueUrl=url, Entries=entries)


signal.signal(signal.SIGTERM, lambda *_: stop.set())
for kind, suffix, attributes in [("standard", "", {}), ("fifo", ".fifo", {"FifoQueue": "true", "ContentBasedDeduplication": "true"})]:
    queue = sqs.create_queue(QueueName=sys.argv[2] + suffix, Attributes={"VisibilityTimeout": "3", **attributes})
    for work in (send, receive):
        threading.Thread(target=work, args=(kind, queue["QueueUrl"]), daemon=True).start()
while True:
    time.sleep(0.1)
