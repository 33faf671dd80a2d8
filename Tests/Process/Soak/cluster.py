"""The processes of a run. Their addresses are fixed, because each run has a network namespace of its own."""

import asyncio
import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import urllib.request
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "Support"))
import launcher

FOLDER = Path(__file__).resolve().parent
PROJECT = FOLDER.parents[2]
PACKAGE = PROJECT / "clients/python/src"
TOKEN = "the-token-of-the-soak-test"
NODES, GATEWAYS = ("n1", "n2", "n3"), ("g1", "g2")
COMMAND_SECONDS_MAX = 120
# With small buffers, a light load flushes and merges, and reaches its level of memory early.
NODE_FLAGS = ("--journal-segment-bytes", "1MiB", "--memtable-bytes", "1MiB", "--cache-bytes", "2MiB", "--traces-max", "1000")
# A replacement moves a limited number of partitions in each interval.
NODE_FLAGS += ("--balance-interval", "3s")
# It also copies the ring's ranges one after another, which takes long on a busy machine.
NODE_FLAGS += ("--virtual-nodes", "16")


class CommandFailed(Exception):
    pass


@dataclass(frozen=True)
class Shape:
    """The nodes of a cluster. They take the zones in turn, if there are any."""

    nodes: tuple
    zones: tuple = ()

    @classmethod
    def numbered(cls, count, zones=()):
        return cls(tuple(f"n{number}" for number in range(1, count + 1)), tuple(zones))

    @property
    def majority(self):
        return len(self.nodes) // 2 + 1

    def domain(self, node):
        """Returns the node's zone, or without zones its name. With three or more domains, each holds at most one replica of anything."""
        return self.zones[self.nodes.index(node) % len(self.zones)] if self.zones else node


SHAPES = {"three": Shape(NODES), "zones": Shape.numbered(7, "abc")}


class Process(launcher.Process):
    """A program that runs unless a fault keeps it down. Faults may overlap."""

    def __init__(self, name, folder, command, **variables):
        super().__init__(command, folder / f"{name}.log", env=os.environ | variables)
        self.name, self._kills = name, 0

    def kill(self):
        """Afterwards `exit_code` is None, so it tells only of a process that has ended by itself."""
        super().kill()
        self.child = None

    async def stop(self):
        """Stops the process in an orderly way, and returns its exit code."""
        # Without its child, the process does not count as having ended by itself.
        child, self.child = self.child, None
        child.terminate()
        return await asyncio.to_thread(child.wait, COMMAND_SECONDS_MAX)

    @contextlib.contextmanager
    def killed(self):
        self._kills += 1
        self.kill()
        yield
        self._kills -= 1
        if not self._kills:
            self.start()

    @contextlib.contextmanager
    def paused(self):
        if child := self.child:
            child.send_signal(signal.SIGSTOP)
        yield
        if child:
            child.send_signal(signal.SIGCONT)


class Server(Process):
    """A node or a gateway with `host.c` preloaded."""

    def __init__(self, name, folder, address, command, **variables):
        self.address, self._host = address, folder / f"{name}.host"
        self._host.write_bytes(socket.inet_aton(address) + bytes(12))
        super().__init__(name, folder, command, LD_PRELOAD=folder / "host.so", SOAK_HOST=self._host, **variables)

    def clock_offset(self, seconds):
        return self._host_field(4, "i", seconds)

    def sync_delay(self, milliseconds):
        return self._host_field(8, "f", milliseconds)

    def slept(self, seconds):
        return self._host_field(12, "i", seconds)

    @contextlib.contextmanager
    def _host_field(self, offset, layout, value):
        with self._host.open("r+b") as file:
            os.pwrite(file.fileno(), struct.pack(layout, value), offset)
            yield
            os.pwrite(file.fileno(), bytes(4), offset)


class Disk:
    """A node's own file system, in memory."""

    def __init__(self, path, mebibytes):
        self._path, self.data = path, path / "data"
        path.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "tmpfs", path], check=True)

    def remove(self):
        subprocess.run(["umount", self._path], check=True)

    @contextlib.contextmanager
    def filled(self, free_bytes):
        filler = self._path / "filler"
        with filler.open("wb") as file:
            while (excess := shutil.disk_usage(self._path).free - free_bytes) > 0:
                # The node may take some of the space first.
                with contextlib.suppress(OSError):
                    os.posix_fallocate(file.fileno(), filler.stat().st_size, min(excess, 16 << 20))
        yield
        filler.unlink()

    def used_bytes(self, folder):
        total = 0
        for parent, _, names in os.walk(self.data / folder):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    total += Path(parent, name).stat().st_blocks * 512
        return total


class Cluster:
    """Nodes, gateways and HAProxy at the addresses 127.0.`subnet`.x. The caller starts them. HAProxy uses the first two gateways."""

    def __init__(self, program, folder, subnet, shape, disk_mebibytes, node_flags=NODE_FLAGS, gateways=GATEWAYS):
        self.folder, self.program, nodes = folder, program, shape.nodes
        self._gateways, self._subnet, self._disk_mebibytes, self._node_flags = gateways, subnet, disk_mebibytes, node_flags
        self._cut_numbers = itertools.count()
        # How often all hosts were off without their clocks showing it. Durations do not count that time.
        self.unnoticed_outages = 0
        folder.mkdir()
        compiler = shutil.which("cc") or "clang"
        subprocess.run([compiler, "-shared", "-fPIC", "-O1", "-o", folder / "host.so", FOLDER / "host.c"], check=True)
        addresses = {name: f"127.0.{subnet}.{number}" for number, name in enumerate((*nodes, *gateways), 1)}
        self.seeds = [f"{addresses[name]}:7400" for name in nodes]
        self.disks, self.servers = {}, {}
        for name in nodes:
            self.add_node(name, shape.domain(name) if shape.zones else None)
        for name in gateways:
            command = launcher.gateway_command(program, f"{addresses[name]}:7400", ",".join(self.seeds))
            self.servers[name] = Server(name, folder, addresses[name], [*command, "--name", name, "--sqs"], ADMIN_TOKEN=TOKEN)
        front = f"127.0.0.1:{8080 + subnet}"
        self.url = f"http://{front}"
        (folder / "haproxy.cfg").write_text(proxy_configuration(front, [f"{addresses[name]}:7400" for name in gateways]))
        self.proxy = Process("haproxy", folder, ["haproxy", "-db", "-f", folder / "haproxy.cfg"])
        self.workers = []

    @property
    def processes(self):
        return [*self.servers.values(), self.proxy, *self.workers]

    def add_node(self, name, zone):
        """Returns a node with an empty disk and the next address, for the caller to start. Unless it is among the seeds, it only joins."""
        address = f"127.0.{self._subnet}.{len(self.servers) + 1}"
        self.disks[name] = Disk(self.folder / name, self._disk_mebibytes)
        command = launcher.node_command(self.program, name, f"{address}:7400", ",".join(self.seeds), self.disks[name].data, len(self.seeds))
        self.servers[name] = Server(name, self.folder, address, [*command, *(["--zone", zone] if zone else []), *self._node_flags])
        return self.servers[name]

    def start_nodes(self):
        for name in self.disks:
            self.servers[name].start()

    def start_gateways(self):
        for process in (*(self.servers[name] for name in self._gateways), self.proxy):
            process.start()

    def upgrade_steps(self, program):
        """Returns the names of the servers that restart together, step by step. Only programs of one protocol version can roll."""
        names = [*self.disks, *self._gateways]
        return [[name] for name in names] if launcher.protocol_version(program) == launcher.protocol_version(self.program) else [names]

    async def upgrade(self, names, program, *drain_flags):
        """Performs one of `upgrade_steps` in the manual's order, and returns a finding for each server that has stopped badly."""
        if len(names) == 1 and names[0] in self.disks:
            await self.command("node", "drain", *names, "--wait", "60s", *drain_flags)
        running = [name for name in names if self.servers[name].child]
        nodes, gateways = ([self.servers[name] for name in running if (name in self.disks) == is_node] for is_node in (True, False))
        codes = [code for group in (gateways, nodes) for code in await asyncio.gather(*(server.stop() for server in group))]
        for name in names:
            self.servers[name].command[0] = program
        for server in (*nodes, *gateways):
            server.start()
        return [f"{server.name} has stopped with {code}" for server, code in zip((*gateways, *nodes), codes, strict=True) if code]

    def kill(self):
        for process in self.processes:
            process.kill()

    def remove(self):
        """Frees the memory of the disks. The logs stay."""
        self.kill()
        for disk in self.disks.values():
            disk.remove()

    def cut(self, links):
        """Drops all packets between the two servers of each link, in silence. All links fail at the same moment."""
        directions = [direction for link in links for direction in itertools.permutations(self.servers[name].address for name in link)]
        return self._filtering(" ".join(f"ip saddr {source} ip daddr {target} drop;" for source, target in directions))

    def closed_port(self, name, sources=()):
        """Drops the packets to a server's port from these servers, or from everywhere. Its own connections go on."""
        origin = f"ip saddr {{ {', '.join(self.servers[source].address for source in sources)} }} " if sources else ""
        return self._filtering(f"{origin}ip daddr {self.servers[name].address} tcp dport 7400 drop;")

    def closed_to_commands(self, *names):
        """Drops the packets to these servers from everything that is no server."""
        addresses = ", ".join(self.servers[name].address for name in names)
        return self._filtering(f"ip saddr 127.0.0.1 ip daddr {{ {addresses} }} tcp dport 7400 drop;")

    def losing_packets(self, percent):
        addresses = ", ".join(server.address for server in self.servers.values())
        return self._filtering(f"ip saddr {{ {addresses} }} ip daddr {{ {addresses} }} numgen random mod 100 < {percent} drop;")

    @contextlib.contextmanager
    def _filtering(self, rules):
        table = f"table ip cut_{next(self._cut_numbers)}"
        subprocess.run(["nft", f"{table} {{ chain input {{ type filter hook input priority 0; {rules} }}; }}"], check=True)
        try:
            yield
        finally:
            subprocess.run(["nft", f"delete {table}"], check=True)

    async def command(self, *arguments, exit_codes=(0,), program=None):
        """Runs a command of `stormo` against this cluster, and returns its output."""
        command = ["timeout", "--foreground", "--signal=KILL", str(COMMAND_SECONDS_MAX), program or self.program, *arguments]
        command += ["--seeds", ",".join(self.seeds)]
        result = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True, check=False)
        if result.returncode not in exit_codes:
            raise CommandFailed(f"stormo {' '.join(map(str, arguments))} ended with {result.returncode}: {result.stderr.strip()}")
        return result.stdout

    async def status(self):
        if "problems" not in (report := json.loads(await self.command("status", "-o", "json", exit_codes=(0, 1, 2)) or "{}")):
            raise CommandFailed("stormo status reached no node")
        return report

    async def node_statistics(self):
        """Unlike `status`, this request causes no scans that the statistics would count."""
        request = urllib.request.Request(f"{self.url}/stats", headers={"Authorization": f"Bearer {TOKEN}"})
        try:
            with await asyncio.to_thread(urllib.request.urlopen, request, timeout=COMMAND_SECONDS_MAX) as response:
                return json.load(response)["nodes"]
        except OSError as error:
            raise CommandFailed(f"GET /stats: {error}") from error


def proxy_configuration(front, gateways):
    """Returns the shipped file with other addresses and without TLS."""
    text = (PROJECT / "deploy/haproxy/haproxy.cfg").read_text()
    text = re.sub(r"(?m)^ +bind .*", f"    bind {front}", text)
    text = re.sub(r" ssl verify required ca-file \S+", "", text)
    return re.sub(r"(server gateway-(\d)) \S+", lambda match: f"{match[1]} {gateways[int(match[2]) - 1]}", text)
