#!/usr/bin/env python3
"""Compares SQS with the native routes, and writes the table of docs/benchmarks/README.md.

    .build/python/bin/python Tests/Benchmarks/sqs-speed.py .build/release/stormo

It needs root or user namespaces. All servers and clients run in a network of their own, and end with the script."""

import argparse
import asyncio
import functools
import hashlib
import hmac
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

from figures_kit import (
    PAGE,
    absolute,
    build_and_machine,
    markdown,
    number,
    output,
    positive,
    progress,
    report,
)
from queue_kit import Cluster, Connection, cpu_seconds

BLOCK = re.compile(r"(?s)(?<=<!-- bench-sqs begin -->\n).*?(?=<!-- bench-sqs end -->)")
BATCH = 10


class Native(Connection):
    def __init__(self, port, key):
        super().__init__(port, key["token"])

    async def publish(self, queue, bodies):
        await self.require("POST", f"/topics/sqs.{queue}/records", {"records": [{"value": body} for body in bodies]})

    async def work(self, queue, most):
        messages = (await self.require("POST", f"/queues/{queue}/receive", {"max": most, "wait_ms": 20_000}))["messages"]
        await self.require("POST", f"/queues/{queue}/ack", {"receipts": [message["receipt"] for message in messages]})
        return len(messages)


class SQS(Connection):
    """Signs requests itself, because boto3 would take most of the machine."""

    def __init__(self, port, key):
        super().__init__(port, "")
        self.date = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        self.key_id, self.scope = key["access_key_id"], f"{self.date[:8]}/us-east-1/sqs/aws4_request"
        self.key = functools.reduce(self.sign, self.scope.split("/"), f"AWS4{key['secret_access_key']}".encode())

    @staticmethod
    def sign(key, text):
        return hmac.digest(key, text.encode(), "sha256")

    async def call(self, action, **parameters):
        def digest(text):
            return hashlib.sha256(text.encode()).hexdigest()

        names = "content-type;host;x-amz-date;x-amz-target"
        headers = f"content-type:application/x-amz-json-1.0\nhost:localhost\nx-amz-date:{self.date}\nx-amz-target:AmazonSQS.{action}\n"
        request = f"POST\n/\n\n{headers}\n{names}\n{digest(json.dumps(parameters))}"
        signature = self.sign(self.key, f"AWS4-HMAC-SHA256\n{self.date}\n{self.scope}\n{digest(request)}").hex()
        headers += f"authorization:AWS4-HMAC-SHA256 Credential={self.key_id}/{self.scope}, SignedHeaders={names}, Signature={signature}\n"
        self.headers = headers.replace("\n", "\r\n")
        if (result := await self.require("POST", "/", parameters)).get("Failed"):
            raise SystemExit(f"{action} failed: {result}")
        return result

    async def publish(self, queue, bodies):
        await self.call("SendMessageBatch", QueueUrl=queue, Entries=[{"Id": str(place), "MessageBody": body} for place, body in enumerate(bodies)])

    async def work(self, queue, most):
        messages = (await self.call("ReceiveMessage", QueueUrl=queue, MaxNumberOfMessages=most, WaitTimeSeconds=20))["Messages"]
        entries = [{"Id": str(place), "ReceiptHandle": message["ReceiptHandle"]} for place, message in enumerate(messages)]
        await self.call("DeleteMessageBatch", QueueUrl=queue, Entries=entries)
        return len(messages)


async def cycle(client, queue, batches):
    for _ in range(batches):
        await client.publish(queue, [os.urandom(50).hex() for _ in range(BATCH)])
        left = BATCH
        while left:
            left -= await client.work(queue, left)
    client.close()


async def compare_routes(cluster, key, options):
    port, pids = cluster.ports[0], cluster.pids("")
    await SQS(port, key).call("CreateQueue", QueueName="routes")
    await cycle(SQS(port, key), "routes", 5)
    rows = [["servers' CPU time per message", "native routes", "SQS", "ratio"]]
    for clients in (1, 16):
        costs, batches = {Native: [], SQS: []}, max(1, options.messages // BATCH // clients)
        for kind in [Native, SQS, SQS, Native] * options.rounds:
            before = cpu_seconds(pids)
            await asyncio.gather(*(cycle(kind(port, key), "routes", batches) for _ in range(clients)))
            costs[kind].append((cpu_seconds(pids) - before) / (clients * batches * BATCH) * 1e6)
        native, sqs = map(statistics.median, costs.values())
        rows.append([f"{clients} at once", f"{number(native)} µs", f"{number(sqs)} µs", f"{sqs / native:.2f}"])
        progress(rows[-1])
    return rows


def measure(options, folder):
    os.environ.update(HOME=str(folder), STORMO_GATEWAY_SQS="true", AWS_EC2_METADATA_DISABLED="true", AWS_DEFAULT_REGION="us-east-1")
    with Cluster(options.program, folder, gateways=1) as cluster:
        key = report(options.program, "token", "create", "bench", "--role", "operator", "--sqs", "--data", cluster.data)
        # The gateway learns of a key within a second.
        time.sleep(1.1)
        routes = markdown(asyncio.run(compare_routes(cluster, key, options)))
    return f"Medians of runs with {options.messages:,} messages, with {build_and_machine(options.program)}.\n\n{routes}"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--rounds", type=positive, default=3)
    parser.add_argument("--messages", type=positive, default=4_800, help="in each run of the routes")
    parser.add_argument("--page", type=absolute, default=PAGE, help="the page to update")
    options = parser.parse_args()
    if os.getpid() != 1:
        namespaces = ["--net", "--pid", "--mount-proc", "--kill-child", *(["--map-root-user"] if os.geteuid() else [])]
        environment = {"PATH": f"{os.environ['PATH']}:/usr/sbin:/sbin", "LANG": "C.UTF-8", "PYTHONDONTWRITEBYTECODE": "1"}
        with tempfile.TemporaryDirectory(prefix="stormo-sqs-") as folder:
            sys.exit(subprocess.call(["unshare", *namespaces, sys.executable, *sys.argv], env=environment | {"TMPDIR": folder}))
    output("ip", "link", "set", "lo", "up")
    print(result := measure(options, pathlib.Path(tempfile.mkdtemp())))
    options.page.write_text(BLOCK.sub(lambda _: f"\n{result}\n", options.page.read_text()))


main()
