"""Each test has three nodes, unless it asks for more, and two gateways, whose clocks, disks and links it can change."""

import asyncio
import contextlib
import json

import httpx
import kit
import pytest
import stormo
from cluster import TOKEN, Cluster, CommandFailed, Shape


class Site:
    def __init__(self, folder, nodes):
        self.cluster = Cluster(kit.BINARY, folder, 1, Shape.numbered(nodes), 512, node_flags=("--journal-segment-bytes", "1MiB"))
        self.urls = [f"http://{self.cluster.servers[name].address}:7400" for name in ("g1", "g2")]
        self.client = stormo.Client(self.urls, token=TOKEN)

    def start(self):
        self.cluster.start_nodes()
        self.cluster.start_gateways()
        for gateway in range(2):
            kit.eventually(lambda gateway=gateway: self.status_of("GET", "/kv/absent", gateway=gateway) == 404)
        kit.eventually(lambda: self.problems() == [])

    def command(self, *arguments, **options):
        return asyncio.run(self.cluster.command(*arguments, **options))

    def problems(self):
        with contextlib.suppress(CommandFailed):
            return asyncio.run(self.cluster.status())["problems"]

    def send(self, method, path, token=TOKEN, gateway=0, **options):
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        return httpx.request(method, self.urls[gateway] + path, headers=headers, trust_env=False, verify=False, timeout=40, **options)

    def status_of(self, *request, **options):
        with contextlib.suppress(httpx.TransportError):
            return self.send(*request, **options).status_code

    def create_token(self, name):
        return json.loads(self.command("token", "create", name, "--role", "operator", "-o", "json"))["token"]

    @contextlib.contextmanager
    def full_disks(self):
        with contextlib.ExitStack() as stack:
            for disk in self.cluster.disks.values():
                stack.enter_context(disk.filled(4 << 20))
            kit.eventually(lambda: all("read_only" in self.send("PUT", "/kv/room", gateway=gateway, json={"value": 1}).text for gateway in range(2)))
            yield
        kit.eventually(lambda: self.send("PUT", "/kv/room", gateway=1, json={"value": 1}).is_success)


@pytest.fixture
def site(request, tmp_path):
    site = Site(tmp_path / "cluster", getattr(request, "param", 3))
    try:
        site.start()
        yield site
    finally:
        site.client.close()
        site.cluster.remove()
