"""Upgrades nodes, gateways and commands in the manual's order, while the loads run on the earlier version's Python package."""

import asyncio
import functools
import time
import urllib.error
import urllib.request

import stormo
from cluster import COMMAND_SECONDS_MAX, GATEWAYS, NODES, PACKAGE
from evidence import say
from run import Run


class Upgrade(Run):
    """The second worker has the present package, so that each package meets gateways of both versions."""

    def _worker_variables(self, number):
        return {"PYTHONPATH": str(PACKAGE)} if number == 2 else {}

    async def _disturb(self):
        say(f"the loads use the package in {stormo.__path__[0]}")
        steps = self.cluster.upgrade_steps(self.options.program)
        for names in steps:
            began, self.is_disturbed, name = time.time(), True, ", ".join(names)
            await self._upgrade(names)
            expected = ["different_versions"] if name in NODES[:-1] else []
            await self._require_or_abort(f"after {name}", functools.partial(self._status_problems, expected))
            self.disturbances.append((began, time.time()))
            self.is_disturbed = False
            await self._require_or_abort(f"after {name}", functools.partial(self._stalled_work, time.monotonic()))
            say(f"{name}: upgraded, and all work has resumed after {time.time() - began:.0f} s")
        for load in self._loads.values():
            # A topic with two replicas needs both. The SQS client retries too briefly to outlast a restart of everything.
            if load.last_error and not load.fragile_activities and (load.name != "sqs" or len(steps) > 1):
                self.verdict.fail(load.name, f"a client has seen an error: {load.last_error!r}")

    async def _upgrade(self, names):
        # The fragile topic needs both of its replicas.
        for finding in await self.cluster.upgrade(names, self.options.program, "--accept-pause"):
            self.verdict.fail("upgrade", finding)
        if GATEWAYS[-1] in names:
            self.cluster.program = self.options.program
        for name in filter(GATEWAYS.__contains__, names):
            await self._require_or_abort(f"after {name}", functools.partial(self._unused_gateway, name))

    async def _unused_gateway(self, name):
        def served_by():
            with urllib.request.urlopen(f"{self.cluster.url}/ready", timeout=COMMAND_SECONDS_MAX) as response:
                return response.headers["X-Served-By"]

        try:
            if name not in [await asyncio.to_thread(served_by) for _ in range(2 * len(GATEWAYS))]:
                yield f"HAProxy does not use {name}"
        except urllib.error.HTTPError as error:
            yield f"HAProxy uses no gateway: {error}"
