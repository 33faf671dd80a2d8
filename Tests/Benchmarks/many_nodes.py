"""A cluster of any size on loopback, with one gateway. Every node is a seed."""

import os
import resource
import secrets
import time

from figures_kit import NoReport, launcher, progress, report

PROGRESS_SECONDS = 10
# Each poll starts a command that connects to all nodes, and so takes CPU time from them.
POLL_SECONDS = 0.5
LOG_LINES_SHOWN = 10


class Process(launcher.Process):
    # The kernel kills the process when the script ends, however that happens.
    prefix = ("setpriv", "--pdeathsig", "KILL")

    def kill(self):
        """Afterwards `exit_code` is None, so it tells only of a process that has ended by itself."""
        super().kill()
        self.child = None


class Cluster:
    """The caller starts the processes, and the end of a `with` block kills them. `variables` are for the nodes."""

    def __init__(self, program, folder, names, wait_seconds_max, **variables):
        self.program, self.token, self._wait_seconds_max = program, secrets.token_hex(16), wait_seconds_max
        # A node limits its connections by the limit of open files.
        _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
        self.gateway_address, *addresses = launcher.free_addresses(len(names) + 1)
        self.seeds = ",".join(addresses)
        # Each node allocates its segments in advance.
        segment = "16MiB" if len(names) < 20 else "1MiB"
        self.nodes = []
        for name, address in zip(names, addresses, strict=True):
            command = launcher.node_command(program, name, address, self.seeds, folder / name, founders=len(names))
            self.nodes.append(Process([*command, "--journal-segment-bytes", segment], folder / f"{name}.log", env=os.environ | variables))
        command = [*launcher.gateway_command(program, self.gateway_address, self.seeds), "--apps", "none"]
        self.gateway = Process(command, folder / "gateway.log", env=os.environ | {"STORMO_GATEWAY_ADMIN_TOKEN": self.token})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def kill(self):
        for process in (self.gateway, *self.nodes):
            process.kill()

    def start(self):
        """Returns when the ring exists and all of its nodes answer."""
        for node in self.nodes:
            node.start()
        self.wait_for(self._missing_nodes)
        self.gateway.start()

    def wait_for(self, obstacle):
        """Waits until `obstacle` returns None, and prints what it returns meanwhile. Ends the script if a process ends first."""
        began = printed = time.monotonic()
        while (reason := obstacle()) is not None:
            for process in (*self.nodes, self.gateway):
                if process.exit_code is not None:
                    last_lines = "\n".join(process.lines()[-LOG_LINES_SHOWN:])
                    raise SystemExit(f"{process.log.stem} ended with {process.exit_code}:\n{last_lines}")
            now = time.monotonic()
            if now - began > self._wait_seconds_max:
                raise SystemExit(f"gave up after {now - began:.0f} s: {reason}")
            if now - printed > PROGRESS_SECONDS:
                progress(f"after {now - began:.0f} s: {reason}")
                printed = now
            time.sleep(POLL_SECONDS)

    def _missing_nodes(self):
        """The exit code of `status` would not do, because it also reports the pauses of nodes that share few cores."""
        try:
            status = report(self.program, "status", "--seeds", self.seeds)
        except NoReport as error:
            return str(error)
        if not status.get("epoch"):
            return "there is no ring yet"
        count = sum(node["state"] == "alive" and "statistics" in node for node in status["nodes"])
        return None if count == len(self.nodes) else f"{count} of {len(self.nodes)} nodes are alive and answer"
