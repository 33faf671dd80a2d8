"""A real cluster of one node for the tests of your program.

With `pytest_plugins = ["stormo.testing"]` in conftest.py, the fixtures `stormo_cluster` and `stormo_client` give each test
an empty one. Other frameworks use `Cluster` itself.
"""

import http.client
import importlib
import os
import secrets
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ._interruptions import SuppressOwn
from ._sync import Client

if TYPE_CHECKING:
    from typing_extensions import Self

__all__ = ["Cluster"]

_HOST = "127.0.0.1"
# All durations are seconds.
_START_MAX = 60.0
_POLL_INTERVAL = 0.005
# Another process may take a free port before the program listens on it.
_STARTS_MAX = 3
_LOG_SHOWN_MAX = 2000


class _Exited(RuntimeError):
    pass


class Cluster:
    """Starts a node and a gateway on free ports of this host. `close` ends them and deletes their data.

    `program` is the `stormo` program; the default is the variable STORMO_BINARY, or else `stormo` in PATH. `url` is the
    gateway's address, and `token` has the admin role. The processes also end when this process does.
    """

    def __init__(self, program: str | os.PathLike[str] | None = None) -> None:
        self._program = _find_program(program)
        self._resources = ExitStack()
        self.token = secrets.token_hex(16)
        for starts in range(1, _STARTS_MAX + 1):
            try:
                self.url = self._start()
                return
            except BaseException as error:
                self.close()
                if not isinstance(error, _Exited) or starts == _STARTS_MAX:
                    raise

    def client(self) -> Client:
        """Returns a new client with the admin role, which is closed with the cluster."""
        return self._resources.enter_context(Client(self.url, token=self.token))

    def close(self) -> None:
        self._resources.close()

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _start(self) -> str:
        folder = Path(self._resources.enter_context(tempfile.TemporaryDirectory(prefix="stormo-test-")))
        node, gateway = _free_ports()
        # Its own name keeps the gateway away from another test's node.
        common = ["--cluster", f"test-{secrets.token_hex(8)}", "--seeds", f"{_HOST}:{node}"]
        own = ["--listen", f"{_HOST}:{node}", "--name", "test", "--data", "data", "--bootstrap-expect", "1"]
        self._run(folder, ["node", *common, *own], lambda: _accepts(node))
        self._run(folder, ["gateway", *common, "--listen", f"{_HOST}:{gateway}"], lambda: _serves(gateway, self.token))
        return f"http://{_HOST}:{gateway}"

    def _run(self, folder: Path, arguments: list[str], is_ready: Callable[[], bool]) -> None:
        # No variable or file of the developer's may connect these processes to a real cluster.
        variables = {"HOME": str(folder), "ADMIN_TOKEN": self.token, "STORMO_LIFELINE": "stdin", "STORMO_THROWAWAY": "1"}
        variables |= {name: os.environ[name] for name in ("PATH", "LD_LIBRARY_PATH", "TZDIR") if name in os.environ}
        log = folder / f"{arguments[0]}.log"
        with log.open("wb") as output:
            child = subprocess.Popen(
                [self._program, *arguments], cwd=folder, env=variables, stdin=subprocess.PIPE, stdout=output, stderr=output
            )
        self._resources.enter_context(child)
        self._resources.callback(child.kill)
        deadline = time.monotonic() + _START_MAX
        while not is_ready():
            if (status := child.poll()) is not None:
                raise _Exited(f"stormo {arguments[0]} ended with status {status}:\n{_tail(log)}")
            if time.monotonic() > deadline:
                raise RuntimeError(f"stormo {arguments[0]} was not ready within {_START_MAX:g} s:\n{_tail(log)}")
            time.sleep(_POLL_INTERVAL)


def _find_program(given: str | os.PathLike[str] | None) -> str:
    name = os.fspath(given or os.environ.get("STORMO_BINARY") or "stormo")
    if not (found := shutil.which(name)):
        raise FileNotFoundError(f"cannot find the program {name}: put stormo into PATH, or name it in STORMO_BINARY")
    return os.path.abspath(found)


def _free_ports() -> tuple[int, int]:
    with socket.create_server((_HOST, 0)) as first, socket.create_server((_HOST, 0)) as second:
        return first.getsockname()[1], second.getsockname()[1]


def _accepts(port: int) -> bool:
    with SuppressOwn(OSError), socket.create_connection((_HOST, port), timeout=1):
        return True
    return False


def _serves(port: int, token: str) -> bool:
    """Reads keys, which needs the ring, and with a token that only this cluster's gateway accepts."""
    with SuppressOwn(OSError, http.client.HTTPException), closing(http.client.HTTPConnection(_HOST, port, timeout=5)) as connection:
        connection.request("GET", "/kv?limit=1", headers={"Authorization": f"Bearer {token}"})
        return connection.getresponse().status == 200
    return False


def _tail(log: Path) -> str:
    return log.read_text(errors="replace")[-_LOG_SHOWN_MAX:]


def _cluster() -> Iterator[Cluster]:
    """An empty cluster of one node, for this test alone."""
    with Cluster() as cluster:
        yield cluster


def _client(stormo_cluster: Cluster) -> Client:
    """A client of `stormo_cluster` with the admin role."""
    return stormo_cluster.client()


with suppress(ImportError):
    _fixture = importlib.import_module("pytest").fixture
    stormo_cluster = _fixture(_cluster, name="stormo_cluster")
    stormo_client = _fixture(_client, name="stormo_client")
