"""Nodes and gateways with their default settings, each of which can run another program."""

import concurrent.futures
import contextlib
import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Self

import httpx
import kit
import launcher
import stormo

HERE = Path(__file__).resolve().parent


def restart(processes: list[kit.Process], program: str, waits_for_all: bool = False) -> None:
    """Sends SIGTERM to all at once, and starts each with `program` as soon as it has ended, or once all have."""
    for process in processes:
        process.child.terminate()
    if waits_for_all:
        for process in processes:
            process.child.wait(kit.PATIENCE_SECONDS)
    with concurrent.futures.ThreadPoolExecutor(len(processes)) as pool:
        exits = {pool.submit(process.child.wait, kit.PATIENCE_SECONDS): process for process in processes}
        # A child ends with the thread that has started it, so the pool only waits.
        for ended in concurrent.futures.as_completed(exits):
            assert ended.result() == 0, exits[ended].log.read_text()
            exits[ended].command[0] = program
            exits[ended].start()


class Hosts:
    def __init__(self, folder: Path, program: str, nodes: int = 3, gateways: int = 1, has_tls: bool = False) -> None:
        self.folder, addresses = folder, launcher.free_addresses(nodes)
        self.seeds = ",".join(addresses)
        self.nodes = [
            kit.Process(launcher.node_command(program, f"n{n}", address, self.seeds, folder / f"n{n}", nodes), folder / f"n{n}.log")
            for n, address in enumerate(addresses, 1)
        ]
        listening = launcher.free_addresses(gateways)
        self.urls = [f"{'https' if has_tls else 'http'}://{address}" for address in listening]
        tls, self._trust = [], {}
        if has_tls:
            kit.run(program, "cert", "init", cwd=folder)
            kit.run(program, "cert", "node", "host", "127.0.0.1", cwd=folder)
            tls = ["--certificate", folder / "host/stormo.crt", "--key", folder / "host/stormo.key"]
            self._trust = dict.fromkeys(("CA", "DENO_CERT"), str(folder / "host/ca.crt"))
        self.gateways = [
            kit.Process(
                [*launcher.gateway_command(program, address, self.seeds), "--name", f"g{n}", *tls], folder / f"g{n}.log", ADMIN_TOKEN=kit.TOKEN
            )
            for n, address in enumerate(listening, 1)
        ]
        self._others: list[kit.Process] = []

    def __enter__(self) -> Self:
        try:
            self.wait_until_healthy(self.nodes[0].command[0])
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for process in (*self._others, *self.gateways, *self.nodes):
            process.kill()

    def wait_until_healthy(self, program: str = kit.BINARY) -> None:
        def is_ready(url: str) -> bool:
            with contextlib.suppress(httpx.TransportError):
                return httpx.get(f"{url}/ready", trust_env=False, verify=False).is_success
            return False

        kit.eventually(lambda: all(map(is_ready, self.urls)) and launcher.is_healthy(program, "--seeds", self.seeds, env=kit.ENVIRONMENT))

    def upgrade(self) -> None:
        """Restarts everything with the present program, in the manual's order."""
        for gateway in self.gateways:
            gateway.child.terminate()
        for gateway in self.gateways:
            assert gateway.child.wait(kit.PATIENCE_SECONDS) == 0, gateway.log.read_text()
        restart(self.nodes, kit.BINARY)
        for gateway in self.gateways:
            gateway.command[0] = kit.BINARY
            gateway.start()
        self.wait_until_healthy()

    def client(self, **options: Any) -> stormo.Client:
        return stormo.Client(self.urls, token=kit.TOKEN, **options)

    def run(self, program: str, *arguments: object, **options: Any) -> str:
        return kit.run(program, *arguments, env=kit.ENVIRONMENT | {"STORMO_SEEDS": self.seeds}, **options)

    def start(self, name: str, *command: object, **variables: str) -> kit.Process:
        self._others.append(kit.Process(list(command), self.folder / f"{name}.log", STORMO_SEEDS=self.seeds, **variables))
        return self._others[-1]

    def status(self) -> dict[str, Any]:
        command = [kit.BINARY, "status", "-o", "json", "--seeds", self.seeds]
        return json.loads(subprocess.run(command, env=kit.ENVIRONMENT, capture_output=True, check=False).stdout or "{}")

    @contextlib.contextmanager
    def calls(self, seconds_max: float) -> Iterator[None]:
        """Runs calls.py and calls.mjs during the block, and requires that both succeed."""
        deno = ["deno", "run", "--no-config", "--allow-all", HERE / "calls.mjs", kit.PROJECT / "clients/typescript/src/index.ts"]
        variables = {"TOKEN": kit.TOKEN, "DENO_DIR": str(self.folder / "deno"), **self._trust}
        programs = [
            self.start("python", sys.executable, HERE / "calls.py", "python", seconds_max, *self.urls, **variables),
            self.start("typescript", *deno, "typescript", seconds_max, *self.urls, **variables),
        ]
        kit.eventually(lambda: all("running" in program.lines() or program.exit_code for program in programs))
        yield
        for program in programs:
            program.child.terminate()
        codes = [program.child.wait(kit.PATIENCE_SECONDS) for program in programs]
        print(*(program.log.read_text() for program in programs), sep="")
        assert codes == [0, 0]
