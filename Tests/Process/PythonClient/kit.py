"""Real nodes and gateways on loopback, a proxy that loses responses, and a blocking view of the asyncio client."""

import asyncio
import concurrent.futures
import contextlib
import functools
import inspect
import os
import select
import socket
import ssl
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path

import httpx
import stormo

sys.path.append(str(Path(__file__).resolve().parents[2] / "Support"))
import launcher
from launcher import free_port

PROJECT = Path(__file__).resolve().parents[3]
PACKAGE = PROJECT / "clients/python"
BINARY = os.path.abspath(os.environ.get("STORMO_BINARY", PROJECT / ".build/release/stormo"))
TOKEN = "a-token-of-these-tests"
PATIENCE_SECONDS = 60
# The program refuses STORMO_ variables that it does not know.
ENVIRONMENT = {
    # `make http-clients` puts Node and Deno beside this Python.
    "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
    "PYTHONPATH": str(PACKAGE / "src"),
    "PYTHONDONTWRITEBYTECODE": "1",
    "DENO_NO_UPDATE_CHECK": "1",
    "NO_COLOR": "1",
}
# A child dies with the tests, however they end.
LAUNCHER = ["setpriv", "--pdeathsig", "KILL"]


def eventually(condition):
    """Returns the first true result of `condition`."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited in vain for {inspect.getsource(condition)}"
        time.sleep(0.02)
    return result


def run(*command, **options):
    """Returns the output of a command that must succeed."""
    options.setdefault("env", ENVIRONMENT)
    done = subprocess.run([*LAUNCHER, *command], capture_output=True, text=True, timeout=120, check=False, **options)
    assert done.returncode == 0, f"{command} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout


def unpack_release(folder):
    """Puts the last release's packages and wire client into a folder, and returns that folder."""
    [archive] = PROJECT.glob("Tests/Process/Released/*/clients.tar.xz")
    run("tar", "-xf", archive, "-C", folder)
    return folder


def write_id(url, kind):
    """Returns an id of the kind `w1` or `w2`."""
    cluster_time = httpx.get(f"{url}/health", trust_env=False).headers["Stormo-Time"]
    return f"{kind}.{cluster_time}.0.{uuid.uuid4().hex}"


class Process(launcher.Process):
    """It starts at once."""

    prefix = LAUNCHER

    def __init__(self, command, log, **variables):
        super().__init__(command, log)
        self.variables = variables
        self.start()

    def start(self):
        self.options["env"] = ENVIRONMENT | self.variables
        return super().start()


class Gateway(Process):
    def __init__(self, cluster, *flags, ca=None):
        self.port, self.ca = free_port(), ca
        self.url = f"{'https' if ca else 'http'}://127.0.0.1:{self.port}"
        command = [*launcher.gateway_command(BINARY, f"127.0.0.1:{self.port}", cluster.seeds), "--drain", "0s", *flags]
        log = cluster.folder / f"gateway-{self.port}.log"
        super().__init__(command, log, ADMIN_TOKEN=TOKEN, ADMIN_PASS="correct horse battery")

    def is_ready(self):
        assert self.child.poll() is None, self.log.read_text()
        trusted = ssl.create_default_context(cafile=self.ca) if self.ca else False
        with contextlib.suppress(httpx.TransportError):
            return httpx.get(f"{self.url}/health", verify=trusted, trust_env=False).json().get("status") == "ok"


class Cluster:
    """Three nodes and two gateways, with the data of `backup` if that is given."""

    def __init__(self, folder, backup=None, node_flags=()):
        self.folder = folder
        addresses = launcher.free_addresses(3)
        self.seeds = ",".join(addresses)
        self.nodes = []
        for index, address in enumerate(addresses):
            command = launcher.node_command(BINARY, f"n{index}", address, self.seeds, folder / f"n{index}")
            self.nodes.append(Process([*command, *node_flags], folder / f"n{index}.log"))
        if backup:
            eventually(lambda: launcher.is_healthy(BINARY, "--seeds", self.seeds, env=ENVIRONMENT))
            run(BINARY, "backup", "restore", backup, "--seeds", self.seeds)
        self.gateways = [Gateway(self, "--trust-this-host") for _ in range(2)]
        self.urls = [gateway.url for gateway in self.gateways]

    def restore(self):
        """Restarts what a test has killed."""
        for process in self.nodes + self.gateways:
            if process.child.poll() is not None:
                process.start()
        for gateway in self.gateways:
            eventually(gateway.is_ready)

    def stop(self):
        for process in self.gateways + self.nodes:
            process.kill()


class LossyProxy:
    """Forwards connections to a gateway. While `loses` is set, it closes a connection instead of passing on a response."""

    def __init__(self, gateway):
        self.target = ("127.0.0.1", gateway.port)
        self.listener = socket.create_server(("127.0.0.1", free_port()))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.loses = False
        self.lost = 0
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                threading.Thread(target=self._serve, args=(near,), daemon=True).start()

    def _serve(self, near):
        with near, socket.create_connection(self.target) as far, contextlib.suppress(OSError):
            while True:
                source = select.select([near, far], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                if source is far and self.loses:
                    self.lost += 1
                    return
                (near if source is far else far).sendall(data)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class Blocking:
    """Runs an `AsyncClient` on a loop of its own behind the interface of `Client`, so that each test covers both shells."""

    def __init__(self, *args, **options):
        self._client = stormo.AsyncClient(*args, **options)
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    def _await(self, start):
        async def call():
            return await start()

        return asyncio.run_coroutine_threadsafe(call(), self._loop).result(PATIENCE_SECONDS)

    def __getattr__(self, name):
        def method(*args, **options):
            result = getattr(self._client, name)(*args, **options)
            if inspect.iscoroutine(result):
                return self._await(lambda: result)
            return self._entered(result) if hasattr(result, "__aenter__") else self._items(aiter(result))

        return method

    def _items(self, iterator):
        try:
            while True:
                yield self._await(iterator.__anext__)
        except StopAsyncIteration:
            return
        finally:
            self._await(iterator.aclose)

    @contextlib.contextmanager
    def _entered(self, manager):
        value = self._await(manager.__aenter__)
        try:
            yield value
        except Exception as error:
            if not self._await(functools.partial(manager.__aexit__, type(error), error, error.__traceback__)):
                raise
        else:
            self._await(lambda: manager.__aexit__(None, None, None))


def in_background(function):
    """Runs a function in a thread, and returns a function that waits for its result."""
    pool = concurrent.futures.ThreadPoolExecutor(1)
    future = pool.submit(function)
    pool.shutdown(wait=False)
    return lambda: future.result(PATIENCE_SECONDS)
