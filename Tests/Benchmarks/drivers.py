"""Starts and manages the servers that the benchmarks compare. Each benchmark adds the calls that it measures."""

import contextlib
import json
import os
import signal
import time

from figures_kit import groups, launcher, local_cluster, output
from peer_clients import NatsSession, PeerError

START_SECONDS_MAX = 60
NODES = ("n1", "n2", "n3")


def kill_group(server):
    """Kills a server with its children: nginx's workers, or the process that rewrites Valkey's log."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(server.pid, signal.SIGKILL)


class System:
    """Closing `stack` stops its servers. Those with an entry in `commands` can be killed and started again."""

    def __init__(self, options, folder, stack):
        self.options, self.stack = options, stack
        self.folder = folder / self.name
        self.folder.mkdir()
        self.pids, self.commands, self._running = [], {}, {}

    def launch(self, *command, user=None):
        server = launcher.Process(command, self.folder / "servers.log", cwd=self.folder, start_new_session=True, user=user).start().child
        self.stack.callback(server.wait)
        self.stack.callback(kill_group, server)
        self.pids.append(server.pid)
        return server

    def start_servers(self, *names):
        for name in names:
            self._running[name] = self.launch(*self.commands[name])

    def kill(self, *names):
        servers = [self._running.pop(name) for name in names]
        for server in servers:
            kill_group(server)
        for server in servers:
            server.wait()
            self.pids.remove(server.pid)

    def wait_for(self, attempt, pause=0.2):
        """Returns the first true result of `attempt`, which may fail while the servers start or elect a leader."""
        deadline, failure = time.monotonic() + START_SECONDS_MAX, None
        while time.monotonic() < deadline:
            try:
                if result := attempt():
                    return result
            except (OSError, PeerError) as error:
                failure = error
            time.sleep(pause)
        raise self.not_ready(failure)

    def not_ready(self, failure):
        return SystemExit(f"{self.name} is not ready ({failure}):\n{(self.folder / 'servers.log').read_text()[-4000:]}")


class StormoDriver(System):
    name = "Stormo"

    @property
    def version(self):
        return output(self.options.program, "--version").strip()

    def start_supervised(self, *flags):
        """Runs `stormo up` without applications, and returns when it is ready."""
        self.cluster = self.stack.enter_context(local_cluster(self.options.program, "--apps", "none", *flags))
        self.pids = [process["pid"] for process in self.cluster.state["processes"]]

    def start_separately(self, gateways=1, sites=None):
        """Launches the nodes, on loopback or at the addresses of `sites`, and then the gateways. The spare node n4 is only defined."""
        hosts = [*(sites or ["127.0.0.1"] * 3), "127.0.0.1"]
        addresses = [f"{host}:{launcher.free_port()}" for host in hosts]
        self.seeds, self.ports, self.token = ",".join(addresses[:3]), launcher.free_ports(gateways), os.urandom(16).hex()
        environment = ["env", f"ADMIN_TOKEN={self.token}", *([f"STORMO_SECRET={os.urandom(32).hex()}"] if sites else [])]
        for name, address in zip((*NODES, "n4"), addresses, strict=True):
            place = ["--zone", f"zone-{name}", "--insecure"] if sites else []
            self.commands[name] = [*environment, *launcher.node_command(self.options.program, name, address, self.seeds, data=name), *place]
        self.start_servers(*NODES)
        for port in self.ports:
            self.launch(*environment, *launcher.gateway_command(self.options.program, f"127.0.0.1:{port}", self.seeds))


class NatsDriver(System):
    name = "NATS"

    def start_cluster(self, program, syncs_always=True):
        """Launches three JetStream servers."""
        (self.version,) = groups(r"v([\d.]+)", output(program, "--version"))
        self.ports, routes = dict(zip(NODES, launcher.free_ports(3), strict=True)), launcher.free_addresses(3)
        self.url = f"nats://127.0.0.1:{self.ports['n1']}"
        for (name, port), route in zip(self.ports.items(), routes, strict=True):
            settings = {
                "server_name": name,
                "listen": f"127.0.0.1:{port}",
                "jetstream": {"store_dir": str(self.folder / name)} | ({"sync_interval": "always"} if syncs_always else {}),
                "cluster": {"name": "peers", "listen": route, "routes": [f"nats://{to}" for to in routes]},
            }
            (self.folder / f"{name}.conf").write_text(json.dumps(settings, indent=1))
            self.commands[name] = [program, "-c", self.folder / f"{name}.conf"]
        self.start_servers(*NODES)

    def manage(self, subject, document=None, until=bool):
        """Repeats a request of the JetStream API until its response meets the condition. The pauses are short, as it may be timed."""

        def attempt():
            with NatsSession(self.ports["n1"]) as session:
                # No server responds before JetStream is up.
                session.socket.settimeout(2)
                response = json.loads(session.call((f"$JS.API.{subject}".encode(), b"", json.dumps(document).encode() if document else b"")))
            return until(response) and response

        return self.wait_for(attempt, pause=0.02)

    @staticmethod
    def stream_settings(stream, **settings):
        return {"name": stream, "subjects": [stream], "storage": "file", "num_replicas": 3, **settings}

    def create_stream(self, stream, **settings):
        self.manage(f"STREAM.CREATE.{stream}", self.stream_settings(stream, **settings))

    def leader_port(self, subject):
        """`subject` asks for the state of a stream or a consumer."""
        return self.ports[self.manage(subject, until=lambda state: state.get("cluster", {}).get("leader"))["cluster"]["leader"]]
