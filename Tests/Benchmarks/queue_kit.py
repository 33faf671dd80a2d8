"""What the benchmarks of queues share: a cluster on loopback, and an HTTP client that costs little CPU time."""

import asyncio
import json
import os
import re
import resource
import signal
import sys
import time

from figures_kit import launcher

CONTENT_LENGTH = re.compile(rb"content-length: (\d+)", re.IGNORECASE)
# What a request raises when its gateway is down, dies or is too slow.
CONNECTION_ERRORS = (OSError, asyncio.IncompleteReadError)


def prepare_process():
    """Raises the limit of open files, which the cluster inherits, and makes SIGTERM unwind, which stops the cluster."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))


def cpu_seconds(pids):
    """Returns the CPU time that processes have used, from the clocks of clock_getcpuclockid(3)."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


class Cluster(launcher.Up):
    """Three nodes and some gateways, without applications."""

    def __init__(self, program, folder, gateways):
        super().__init__(os.path.abspath(program), folder, "--apps", "none", "--gateways", gateways)


class Connection:
    """One keep-alive connection to a gateway. It opens on first use, and again after an error."""

    def __init__(self, port, token):
        self.port = port
        self.headers = f"Host: localhost\r\nAuthorization: Bearer {token}\r\nContent-Type: application/json\r\n"
        self.reader = self.writer = None

    async def send(self, method, path, body=b"", headers=""):
        """Returns the status and the bytes of the response."""
        try:
            if not self.writer:
                self.reader, self.writer = await asyncio.open_connection("127.0.0.1", self.port, limit=1 << 20)
            head = f"{method} {path} HTTP/1.1\r\n{self.headers}{headers}Content-Length: {len(body)}\r\n\r\n"
            self.writer.write(head.encode() + body)
            head = await self.reader.readuntil(b"\r\n\r\n")
            length = CONTENT_LENGTH.search(head)
            return int(head[9:12]), await self.reader.readexactly(int(length[1]) if length else 0)
        except BaseException:
            self.close()
            raise

    async def require(self, method, path, document=None):
        """Returns the JSON of a response, and raises unless the request succeeds."""
        status, body = await self.send(method, path, b"" if document is None else json.dumps(document).encode())
        if status >= 300:
            raise RuntimeError(f"{method} {path}: {status} {body.decode()}")
        return json.loads(body or "null")

    def close(self):
        if self.writer:
            self.writer.close()
        self.writer = None
