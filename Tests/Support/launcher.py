"""Starts the processes of local clusters, for tests and benchmarks. Each command names its program, so a cluster can mix releases."""

import contextlib
import itertools
import json
import os
import random
import socket
import subprocess
import time
from pathlib import Path

START_SECONDS_MAX = 90
# Below the ephemeral range, so that no outgoing connection takes the port of a process that is down.
PORTS = range(12_000, 31_000)

_ports = itertools.cycle(random.Random().sample(PORTS, len(PORTS)))


def free_port():
    for port in itertools.islice(_ports, len(PORTS)):
        with socket.socket() as probe, contextlib.suppress(OSError):
            # A child that another thread forks keeps the probe open until its exec, and must not block the server's bind.
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(("127.0.0.1", port))
            return port
    raise RuntimeError(f"no free port in {PORTS}")


def free_ports(count):
    return [free_port() for _ in range(count)]


def free_addresses(count):
    return [f"127.0.0.1:{port}" for port in free_ports(count)]


def node_command(program, name, address, seeds, data, founders=3):
    return [program, "node", "--name", name, "--listen", address, "--seeds", seeds, "--data", data, "--bootstrap-expect", str(founders)]


def gateway_command(program, address, seeds):
    return [program, "gateway", "--listen", address, "--seeds", seeds]


def is_healthy(program, *flags, env=None):
    return subprocess.run([program, "status", *flags], env=env, capture_output=True, check=False).returncode == 0


def protocol_version(program):
    """The releases that speak version 1 have no command that prints it."""
    result = subprocess.run([program, "protocol-version"], capture_output=True, check=False)
    return 1 if result.returncode == os.EX_USAGE else int(result.stdout)


def wait_until(condition, processes):
    """Ends the script with the processes' logs if one of them ends first, or if the time is over."""
    deadline = time.monotonic() + START_SECONDS_MAX
    while not condition():
        if time.monotonic() > deadline or any(process.exit_code is not None for process in processes):
            raise SystemExit("the cluster is not healthy:\n" + "".join(process.log.read_text() for process in processes))
        time.sleep(0.2)


class Process:
    """A program whose output goes to a file. It can be started again, also with a changed `command`. `options` are those of `Popen`."""

    # The words that precede the command.
    prefix = ()

    def __init__(self, command, log, **options):
        self.command, self.log, self.options = command, log, {"stdin": subprocess.DEVNULL} | options
        self.child = None

    @property
    def pid(self):
        return self.child.pid

    @property
    def exit_code(self):
        return self.child and self.child.poll()

    def start(self):
        with self.log.open("a") as log:
            self.child = subprocess.Popen([*self.prefix, *map(str, self.command)], stdout=log, stderr=log, **self.options)
        return self

    def kill(self):
        if self.child:
            self.child.kill()
            self.child.wait()

    def lines(self):
        return self.log.read_text().split("\n")[:-1]


class Up:
    """Runs `stormo up` within a `with` block, which begins when the cluster is ready. It restarts a process that dies."""

    def __init__(self, program, folder, *flags, data=None, **variables):
        self.program, self.data, self.log = program, data or Path(folder, "data"), Path(folder, "up.log")
        self._process = Process([program, "up", "--http", 0, "--data", self.data, *flags], self.log, env=os.environ | variables)

    def __enter__(self):
        self.log.write_text("")
        self._process.start()
        try:
            self.wait_until(lambda: " ready" in self.log.read_text())
            self.ports = self.state["gateway_ports"]
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self._process.child.terminate()
        self._process.child.wait()

    @property
    def state(self):
        return json.loads((self.data / "up.json").read_text())

    @property
    def url(self):
        return f"http://127.0.0.1:{self.ports[0]}"

    @property
    def token(self):
        return (self.data / "admin-token").read_text().strip()

    def pid(self, name):
        return next(process["pid"] for process in self.state["processes"] if process["name"] == name)

    def pids(self, kind):
        """Returns the running processes of a kind, `node` or `gateway`."""
        found = [process.get("pid") for process in self.state["processes"] if process["name"].startswith(kind)]
        return [pid for pid in found if pid and os.path.exists(f"/proc/{pid}")]

    def wait_until(self, condition):
        wait_until(condition, [self._process])

    def is_healthy(self):
        return is_healthy(self.program, "--data", self.data)
