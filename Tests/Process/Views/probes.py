"""Real requests for all data of a cluster, repeated in the background. They also give the nodes the traffic by which they notice faults."""

import asyncio
import contextlib
import itertools
import time
from dataclasses import dataclass

import httpx
from cluster import TOKEN
from facts import Request
from scenarios import QUEUE

PAUSE_SECONDS = 1.5
# Longer than the gateway's own timeout, whose error says more.
REQUEST_SECONDS_MAX = 15
RECEIVES_MAX = 8


def http_client(timeout=REQUEST_SECONDS_MAX):
    # Nothing here uses TLS, and loading the system's certificates is slow.
    return httpx.AsyncClient(headers={"Authorization": f"Bearer {TOKEN}"}, trust_env=False, verify=False, timeout=timeout)


def key_of_each_replica_set(ring):
    keys, count = {}, len(ring.replica_sets)
    # A set with a smaller share than these keys can find is left out.
    for key in map("probe/{}".format, range(200_000)):
        keys.setdefault(ring.replicas(key), key)
        if len(keys) == count:
            break
    return keys


def requests(placement):
    """Yields each `Request` with the method, path and body that perform it."""
    for replicas, key in key_of_each_replica_set(placement.ring).items():
        yield Request("get", key, replicas), ("GET", f"/kv/{key}", None)
        yield Request("put", key, replicas), ("PUT", f"/kv/{key}", {"value": 1})
    for partition in placement.partitions:
        data, path = (str(partition), partition.replicas, tuple(placement.of_keys(*partition.registers))), f"/topics/{partition.topic}/records"
        yield Request("read", *data), ("GET", f"{path}?partition={partition.index}&limit=1", None)
        yield Request("publish", *data), ("POST", path, {"records": [{"key": partition.record_key, "value": 1}]})
    yield Request("receive", QUEUE, registers=tuple(placement.of_queue(QUEUE))), ("POST", f"/queues/{QUEUE}/receive", {"max": 100})
    yield Request("list", "probe/"), ("GET", "/kv?prefix=probe/&limit=1000", None)


async def error_of(http, method, url, body):
    """Returns None for a success. A receive is repeated until the queue is empty, because only then does it report a failing partition."""
    for _ in range(RECEIVES_MAX):
        try:
            response = await http.request(method, url, json=body)
        except httpx.TransportError as error:
            return repr(error)
        document = response.json()
        if not response.is_success and document["code"] != "key_not_found":
            # The request's id is left out, because a part of it can look like a node's name.
            return f"{response.status_code} {document['code']}: {document.get('detail')}"
        if not document.get("messages"):
            break
    return None


@dataclass(frozen=True)
class Attempt:
    began: float
    # None for a success.
    error: str | None


class Probes:
    """Each request has a loop of its own, so that those which wait for a timeout hold up no others."""

    def __init__(self, placement, urls):
        self._calls = dict(requests(placement))
        self._attempts = {request: [] for request in self._calls}
        # The gateways, which each request uses in turn. Without any, the requests pause.
        self.urls = urls

    @contextlib.asynccontextmanager
    async def running(self):
        tasks = [asyncio.create_task(self._repeat(number, request)) for number, request in enumerate(self._calls)]
        try:
            yield self
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _repeat(self, number, request):
        method, path, body = self._calls[request]
        await asyncio.sleep(PAUSE_SECONDS * number / len(self._calls))
        async with http_client() as http:
            for turn in itertools.count(number):
                began = time.monotonic()
                if self.urls:
                    error = await error_of(http, method, self.urls[turn % len(self.urls)] + path, body)
                    self._attempts[request].append(Attempt(began, error))
                await asyncio.sleep(began + PAUSE_SECONDS - time.monotonic())

    @property
    def untried(self):
        return {request: [] for request in self._calls}

    async def await_attempts(self, since):
        """Waits until each request has ended an attempt that began after `since`. Returns the position of its last attempt."""
        async with asyncio.timeout(2 * RECEIVES_MAX * REQUEST_SECONDS_MAX):
            while self.urls and not all(attempts and attempts[-1].began >= since for attempts in self._attempts.values()):
                await asyncio.sleep(0.1)
        return {request: len(attempts) - bool(self.urls) for request, attempts in self._attempts.items()}

    def errors_from(self, positions):
        return {request: [attempt.error for attempt in attempts[positions[request] :]] for request, attempts in self._attempts.items()}
