"""Reads everything that tells an operator how a cluster is."""

import asyncio
import json
import subprocess
import time
from dataclasses import dataclass

import alerts
import httpx
from cluster import COMMAND_SECONDS_MAX, GATEWAYS
from probes import http_client
from scenarios import PRINTED_TOPIC, TOPICS

# They span more time than a gateway could repeat one result.
READY_CHECKS, READY_PAUSE_SECONDS = 5, 0.4


@dataclass(frozen=True)
class Output:
    # An exit code or an HTTP status. None if there was no response.
    code: int | None
    text: str
    seconds: float = 0
    error: str = ""

    @property
    def document(self):
        """Empty unless the text is JSON."""
        try:
            return json.loads(self.text)
        except ValueError:
            return {}


@dataclass(frozen=True)
class GatewayViews:
    health: Output
    cluster: Output
    metrics: Output
    ready: list


@dataclass(frozen=True)
class Views:
    status: Output
    doctor: Output
    ring: Output
    # Of `node drain --dry-run`, by node.
    drains: dict
    # Of `topic describe`, by topic.
    topics: dict
    printed_topic: Output
    gateways: dict
    # The labels of the alerts that fire if the metrics stay as they are.
    alerts: list


class Observer:
    def __init__(self, cluster, rules):
        self._cluster, self._rules = cluster, rules
        self.seeds = [f"{cluster.servers[name].address}:7400" for name in cluster.disks]

    def url(self, gateway):
        return f"http://{self._cluster.servers[gateway].address}:7400"

    async def command(self, *arguments, output="json"):
        """Unlike `Cluster.command`, it returns failures too."""
        began = time.monotonic()
        process = await asyncio.create_subprocess_exec(
            self._cluster.program, *arguments, "-o", output, "--seeds", ",".join(self.seeds), stdout=subprocess.PIPE, stderr=subprocess.PIPE
        )
        text, error = await asyncio.wait_for(process.communicate(), COMMAND_SECONDS_MAX)
        return Output(process.returncode, text.decode(), time.monotonic() - began, error.decode().strip())

    async def get(self, gateway, path):
        async with http_client(alerts.SCRAPE_SECONDS_MAX) as http:
            began = time.monotonic()
            try:
                response = await http.get(self.url(gateway) + path)
            except httpx.TransportError as error:
                return Output(None, "", time.monotonic() - began, repr(error))
            return Output(response.status_code, response.text, time.monotonic() - began)

    async def scrape(self):
        return await self._by_name({name: self.get(name, "/metrics") for name in GATEWAYS})

    async def alerts(self, scrapes):
        texts = [{name: output.text if output.code == 200 else None for name, output in scrape.items()} for scrape in scrapes]
        return await asyncio.to_thread(alerts.fired_alerts, self._rules, texts)

    async def read_all(self, drained):
        # What is timed does not compete with the other commands.
        status, ready = await asyncio.gather(self.command("status"), self._by_name({name: self._readiness(name) for name in GATEWAYS}))
        doctor, ring, drains, topics, printed_topic, health, cluster, metrics = await asyncio.gather(
            self.command("doctor"),
            self.command("ring", "show"),
            self._by_name({name: self.command("node", "drain", name, "--dry-run") for name in drained}),
            self._by_name({name: self.command("topic", "describe", name) for name in TOPICS}),
            self.command("topic", "describe", PRINTED_TOPIC, output="table"),
            self._by_name({name: self.get(name, "/health") for name in GATEWAYS}),
            self._by_name({name: self.get(name, "/cluster") for name in GATEWAYS}),
            self.scrape(),
        )
        gateways = {name: GatewayViews(health[name], cluster[name], metrics[name], ready[name]) for name in GATEWAYS}
        return Views(status, doctor, ring, drains, topics, printed_topic, gateways, await self.alerts([metrics] * alerts.LASTING_SCRAPES))

    async def _readiness(self, gateway):
        async def check(number):
            await asyncio.sleep(number * READY_PAUSE_SECONDS)
            return await self.get(gateway, "/ready")

        return await asyncio.gather(*map(check, range(READY_CHECKS)))

    @staticmethod
    async def _by_name(coroutines):
        return dict(zip(coroutines, await asyncio.gather(*coroutines.values()), strict=True))
