"""A standard and a FIFO queue that boto3 uses through the SQS interface."""

import asyncio
import collections
import concurrent.futures
import functools
import json
import time

import boto3
import botocore.config
from botocore.exceptions import BotoCoreError, ClientError
from cluster import CommandFailed
from evidence import Ledger, Outcome
from runs import is_in_order

from .load import Load, backlog

STANDARD, FIFO = "sqs", "sqs.fifo"
GROUPS = 5


class SQS(Load):
    """No confirmed message is lost. The FIFO queue stores a repeated send once, and keeps the order of each group."""

    name = "sqs"
    activities = (STANDARD, FIFO)

    async def start(self, client):
        cluster = self.run.cluster
        key = json.loads(await cluster.command("token", "create", "sqs", "--role", "operator", "--sqs", "-o", "json"))
        session = boto3.Session(key["access_key_id"], key["secret_access_key"], region_name="us-east-1")
        self._sqs = session.client("sqs", endpoint_url=cluster.url, config=botocore.config.Config(retries={"max_attempts": 1}))
        # Polls must not occupy the threads in which commands run.
        self._threads = concurrent.futures.ThreadPoolExecutor(4)
        self._ledgers = {queue: Ledger("message") for queue in self.activities}
        self._deliveries = collections.defaultdict(list)
        await self.run.verdict.require(self.name, self._create_queues)
        for queue in self.activities:
            self.produce(3, functools.partial(self._send, queue))
            self.consume(0.3, functools.partial(self._receive, queue))

    async def _create_queues(self):
        """A gateway learns of a new key within a second."""
        try:
            for queue in self.activities:
                await self._call(self._sqs.create_queue, QueueName=queue, Attributes={"VisibilityTimeout": "5", "FifoQueue": str(queue == FIFO)})
            await asyncio.sleep(1)
        except ClientError as error:
            yield str(error)

    async def _call(self, method, **parameters):
        try:
            return await asyncio.get_running_loop().run_in_executor(self._threads, functools.partial(method, **parameters))
        except BotoCoreError as error:
            raise CommandFailed(str(error)) from error
        except ClientError as error:
            # While most clocks are wrong, so is the time of day by which signatures expire.
            if error.response["ResponseMetadata"]["HTTPStatusCode"] in (502, 503, 504) or "check the clocks" in str(error):
                raise CommandFailed(str(error)) from error
            raise

    async def _send(self, queue):
        for _ in range(self.scale):
            numbers, entries = self._ledgers[queue].open(GROUPS), []
            for number in numbers:
                order = {"MessageGroupId": str(number % GROUPS), "MessageDeduplicationId": str(number)} if queue == FIFO else {}
                entries.append({"Id": str(number), "MessageBody": json.dumps([number, time.monotonic()]), **order})
            await self._call(self._sqs.send_message_batch, QueueUrl=queue, Entries=entries)
            self._ledgers[queue].record(numbers, Outcome.DONE)

    async def _receive(self, queue):
        poll = functools.partial(self._call, self._sqs.receive_message, QueueUrl=queue, MaxNumberOfMessages=10, WaitTimeSeconds=2)
        while messages := (await poll()).get("Messages"):
            batch = len(self._deliveries[queue])
            for message in messages:
                number, sent = json.loads(message["Body"])
                self._deliveries[queue].append((number, message["MessageId"], batch))
                self.progress.mark(queue, sent)
            entries = [{"Id": str(place), "ReceiptHandle": message["ReceiptHandle"]} for place, message in enumerate(messages)]
            await self._call(self._sqs.delete_message_batch, QueueUrl=queue, Entries=entries)

    async def problems(self):
        for queue, ledger in self._ledgers.items():
            unsettled = await backlog(self.client, queue)
            stored = [number for number, _ in {delivery[:2] for delivery in self._deliveries[queue]}]
            for problem in (*unsettled, *ledger.discrepancies(stored if queue == FIFO else set(stored))):
                yield f"{queue}: {problem}"
        confirmed = [(batch, number) for number, _, batch in self._deliveries[FIFO] if self._ledgers[FIFO].outcome(number) is Outcome.DONE]
        for group in range(GROUPS):
            if not is_in_order([(batch, number) for batch, number in confirmed if number % GROUPS == group]):
                yield f"{FIFO} delivered group {group} out of order"

    def summary(self):
        return "; ".join(f"{queue}: {ledger}" for queue, ledger in self._ledgers.items())
