"""Starts and asks stormo processes on the loopback address."""

import json
import os
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request
from contextlib import contextmanager
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "Support"))
import launcher
from launcher import free_port

WAIT_SECONDS = 90


def wire_client(seeds):
    """Returns the specification's client, which also reaches system keys and the nodes' clocks."""
    sys.path.append(str(Path(__file__).resolve().parents[3] / "proto-spec"))
    import stormo_client

    return stormo_client.Client(seeds.split(","))


def eventually(what, condition):
    """Returns the first true result of `condition`. Network errors and failed assertions count as "not yet"."""
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            result, problem = condition(), "the condition is false"
        except (OSError, AssertionError) as error:
            result, problem = None, error
        if result:
            return result
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {WAIT_SECONDS} s until {what}: {problem}")
        time.sleep(0.1)


@contextmanager
def reserved_port():
    """Yields a port that is bound but does not listen, so that it refuses connections."""
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        yield holder.getsockname()[1]


class Programs:
    """The processes of one stormo binary, unless `start` names another.

    All are killed on exit, and their logs are printed after a failure."""

    def __init__(self, binary, folder):
        self.binary, self.folder = os.path.abspath(binary), folder
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("STORMO_")}
        self.environment["HOME"] = str(folder)
        self.running = {}

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        ended = {name: process.returncode for name, process in self.running.items() if process.poll() is not None}
        self.kill(*self.running)
        if error:
            # A process that a signal has ended leaves nothing in its log.
            print(f"--- exit codes of the processes that had ended: {ended}", file=sys.stderr)
            for log in sorted([*self.folder.glob("*.log"), *self.folder.glob("*/logs/*.log")]):
                print(f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-8:], sep="\n", file=sys.stderr)

    def start(self, name, *arguments, binary=None, **variables):
        # With STORMO_LIFELINE a process ends when its standard input closes, so none outlives this script.
        environment = {**self.environment, **variables, "STORMO_LIFELINE": "stdin"}
        command, log = [binary or self.binary, *arguments], self.folder / f"{name}.log"
        self.running[name] = launcher.Process(command, log, stdin=subprocess.PIPE, env=environment, cwd=self.folder).start().child

    def stop(self, *names):
        for name in names:
            self.running[name].terminate()
        self.reap(names)

    def kill(self, *names):
        for name in names:
            self.running[name].kill()
        self.reap(names)

    def reap(self, names):
        for name in names:
            self.running.pop(name).communicate(timeout=WAIT_SECONDS)

    def attempt(self, *arguments, text="", **variables):
        return subprocess.run(
            [self.binary, *arguments],
            input=text,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            env={**self.environment, **variables},
            cwd=self.folder,
            timeout=WAIT_SECONDS,
            check=False,
        )

    def output(self, *arguments, text=""):
        result = self.attempt(*arguments, text=text)
        assert result.returncode == 0, f"stormo {' '.join(arguments)}: {result.stdout}{result.stderr}"
        return result.stdout

    def start_gateway(self, seeds, token, **variables):
        port = free_port()
        arguments = ["--listen", f"127.0.0.1:{port}", "--seeds", seeds, "--drain", "0s"]
        self.start("gateway", "gateway", *arguments, ADMIN_TOKEN=token, **variables)
        return Gateway(port, token)


class Gateway:
    def __init__(self, port, token):
        self.port, self.token = port, token
        # Those of the last response.
        self.headers = None
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def attempt(self, method, path, body=None, token=None, headers=None):
        """Returns the status and the JSON of the response."""
        headers = {"Authorization": f"Bearer {token or self.token}", "Content-Type": "application/json", **(headers or {})}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}{path}", data, headers, method=method)
        try:
            response = self.opener.open(request, timeout=WAIT_SECONDS)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            self.headers = response.headers
            return response.status, json.loads(response.read() or "null")

    def call(self, method, path, body=None):
        status, document = self.attempt(method, path, body)
        assert status < 300, f"{method} {path}: {status} {document}"
        return document

    def get(self, path):
        """Repeats the request while the cluster is still electing primaries."""
        return eventually(f"GET {path} succeeds", lambda: [self.call("GET", path)])[0]
