"""RabbitMQ with Valkey, Stormo, and a link to either broker that a test can cut."""

import contextlib
import socket
import uuid

import jobs
import kit
from conftest import Site


def accepts(port):
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
        return True


class Peers:
    def __init__(self, folder):
        files = {f"RABBITMQ_{name}": str(folder / name) for name in ("MNESIA_BASE", "LOG_BASE", "ENABLED_PLUGINS_FILE")}
        variables = {"HOME": str(folder), "RABBITMQ_NODENAME": "oracle@localhost", "RABBITMQ_LOGS": "-", **files}
        self.servers = [
            kit.Process(["/usr/lib/rabbitmq/bin/rabbitmq-server"], folder / "rabbit.log", **variables),
            kit.Process(["valkey-server", "--bind", "127.0.0.1", "--save", ""], folder / "valkey.log"),
        ]
        kit.eventually(lambda: accepts(5672) and accepts(6379))

    def close(self):
        for server in self.servers:
            server.kill()


class OnRabbit(Site):
    name, front = "rabbitmq", "127.0.0.1:5672"

    def __init__(self, folder):
        self.folder, self.programs, self.url = folder, [], f"amqp://{self.front}"
        self.settings = {"result_backend": "redis://127.0.0.1", "task_queues": None, "task_default_queue": uuid.uuid4().hex}
        self.app = jobs.create_app(self.url, **self.settings)

    def await_purge(self, worker):
        """RabbitMQ leaves a worker its reserved tasks."""

    def is_drained(self):
        """RabbitMQ returns a dead worker's tasks at once."""
        return not self.count_ready()


class OnStormo(Site):
    name = "stormo"

    def __init__(self, cluster, folder):
        super().__init__(cluster, folder)
        self.front, self.settings = cluster.front, {"result_backend": self.url, "task_queues": None}
        self.create_queue(ack_wait=3)

    def await_purge(self, worker):
        kit.eventually(lambda: "another worker may run them" in worker.log.read_text())

    def is_drained(self):
        return not any(map(self.describe().get, ("ready", "in_flight", "delayed")))


class Link(kit.Process):
    """A TCP proxy. After `kill` it refuses connections."""

    def __init__(self, site):
        self.port = kit.free_port()
        self.url = site.url.replace(site.front, f"127.0.0.1:{self.port}")
        (path := site.folder / "link.cfg").write_text(f"listen link\n bind 127.0.0.1:{self.port}\n server broker {site.front}\n")
        super().__init__(["haproxy", "-db", "-n", "200", "-f", path], site.folder / "link.log")
        site.programs.append(self)

    def start(self):
        super().start()
        kit.eventually(lambda: accepts(self.port))
