"""The systems that counts.py compares. Their servers are started one by one, so that they can be killed and replaced."""

import asyncio
import contextlib
import itertools
import json
import secrets
import time

from drivers import NatsDriver, StormoDriver
from peer_clients import PeerError
from queue_kit import CONNECTION_ERRORS, Connection

FAILURES = (*CONNECTION_ERRORS, TimeoutError, PeerError)
WORKER_WAIT_SECONDS = 20
RETRY_PAUSE_SECONDS = 0.05


async def until_done(attempt, *arguments):
    """Repeats a request until it succeeds. The caller bounds the time."""
    while True:
        with contextlib.suppress(*FAILURES):
            return await attempt(*arguments)
        await asyncio.sleep(RETRY_PAUSE_SECONDS)


class Stormo(StormoDriver):
    def set_up(self):
        self.connections = []
        self.start_separately()

    async def request(self, method, path, document=None):
        connection = self.connections.pop() if self.connections else Connection(self.ports[0], self.token)
        status, body = await connection.send(method, path, b"" if document is None else json.dumps(document).encode())
        self.connections.append(connection)
        if status >= 300:
            raise (PeerError if status >= 500 or status == 429 else RuntimeError)(f"{method} {path}: {status} {body.decode()}")
        return body

    async def create(self, topic):
        await self.request("PUT", f"/topics/{topic}", {})
        await self.request("PUT", f"/queues/{topic}", {"topic": topic})
        await self.request("POST", f"/groups/{topic}/seek", {"topic": topic, "to": "earliest"})
        await self.request("PUT", f"/schedules/{topic}", {"topic": topic, "cron": "0 0 1 1 *", "record": {"value": 0}})

    async def publish(self, topic, count=1):
        await self.request("POST", f"/topics/{topic}/records", {"records": [{"key": secrets.token_hex(4), "value": 0} for _ in range(count)]})

    async def work(self, topic):
        body = await self.request("POST", f"/queues/{topic}/receive", {"max": 100, "wait_ms": WORKER_WAIT_SECONDS * 1000})
        if receipts := [message["receipt"] for message in json.loads(body)["messages"]]:
            await self.request("POST", f"/queues/{topic}/ack", {"receipts": receipts})
        return len(receipts)

    async def ring(self, *words):
        pipes = {"stdout": asyncio.subprocess.DEVNULL, "stderr": asyncio.subprocess.PIPE}
        command = await asyncio.create_subprocess_exec(self.options.program, "ring", *words, "--seeds", self.seeds, **pipes)
        try:
            _, errors = await command.communicate()
        finally:
            with contextlib.suppress(ProcessLookupError):
                command.kill()
        if command.returncode:
            raise PeerError(errors.decode())

    async def replace_dead_node(self):
        """Returns the seconds until n4 has every partition of n3."""
        self.start_servers("n4")
        await until_done(self.ring, "replace", "n3", "n4", "--dry-run")
        start = time.monotonic()
        await self.ring("replace", "n3", "n4", "--wait")
        return time.monotonic() - start


class JetStream(NatsDriver):
    """All requests share a connection to n1. Unlike `NatsSession`, it takes status replies and outlives its server."""

    # A publish that reached a dead leader gets no reply, so this time adds to a pause.
    PUBLISH_SECONDS = 1

    def set_up(self):
        self.start_cluster(self.options.nats)
        self.port, self.reading, self.connecting = self.ports["n1"], None, asyncio.Lock()
        self.replies, self.numbers = {}, itertools.count()

    async def read(self, reader):
        with contextlib.suppress(*CONNECTION_ERRORS), contextlib.closing(self.writer):
            while line := await reader.readline():
                kind, *words = line.split()
                if kind == b"PING":
                    self.writer.write(b"PONG\r\n")
                elif kind in (b"MSG", b"HMSG"):
                    body = await reader.readexactly(int(words[-1]) + 2)
                    # A job arrives under its own subject, and names the subject of its acknowledgement.
                    if words[2].startswith(b"$JS.ACK."):
                        self.writer.write(b"PUB %b 0\r\n\r\n" % words[2])
                    if (reply := self.replies.get(words[0].decode().removeprefix("inbox."))) and not reply.done():
                        reply.set_result(body)
        for reply in self.replies.values():
            if not reply.done():
                reply.set_exception(PeerError("the server closed the connection"))

    async def request(self, subject, document, seconds=10, inbox=None):
        async with self.connecting:
            if not self.reading or self.reading.done():
                reader, self.writer = await asyncio.open_connection("127.0.0.1", self.port)
                self.writer.write(b'CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\nSUB inbox.* 1\r\n')
                self.reading = asyncio.create_task(self.read(reader))
        inbox, payload = inbox or str(next(self.numbers)), json.dumps(document)
        self.replies[inbox] = asyncio.get_running_loop().create_future()
        self.writer.write(f"PUB {subject} inbox.{inbox} {len(payload)}\r\n{payload}\r\n".encode())
        try:
            async with asyncio.timeout(seconds):
                body = await self.replies[inbox]
        finally:
            del self.replies[inbox]
        if b'"error":' in body or body.startswith((b"NATS/1.0 503", b"NATS/1.0 409")):
            raise PeerError(body.decode())
        return body

    async def create(self, topic):
        await self.request(f"$JS.API.STREAM.CREATE.{topic}", self.stream_settings(topic))
        settings = {"stream_name": topic, "config": {"durable_name": "jobs", "ack_policy": "explicit"}}
        await self.request(f"$JS.API.CONSUMER.DURABLE.CREATE.{topic}.jobs", settings)

    async def publish(self, topic, count=1):
        await asyncio.gather(*(self.request(topic, 0, self.PUBLISH_SECONDS * count) for _ in range(count)))

    async def work(self, topic):
        pull = {"batch": 1, "expires": WORKER_WAIT_SECONDS * 10**9}
        body = await self.request(f"$JS.API.CONSUMER.MSG.NEXT.{topic}.jobs", pull, WORKER_WAIT_SECONDS + 5, inbox=topic)
        return 0 if body.startswith(b"NATS/1.0 408") else 1
