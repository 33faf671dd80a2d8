"""Upgrades nodes, gateways and commands in the manual's order, while the loads run on the earlier version's Python package."""

import asyncio
import functools
import time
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
        for name in (*NODES, *GATEWAYS):
            began, self.is_disturbed = time.time(), True
            await self._upgrade(name)
            expected = ["different_versions"] if name in NODES[:-1] else []
            await self._require_or_abort(f"after {name}", functools.partial(self._status_problems, expected))
            self.disturbances.append((began, time.time()))
            self.is_disturbed = False
            await self._require_or_abort(f"after {name}", functools.partial(self._stalled_work, time.monotonic()))
            say(f"{name} is upgraded, and all work has resumed after {time.time() - began:.0f} s")
        self.cluster.program = self.options.program
        await self._require_or_abort("after the upgrade", functools.partial(self._stalled_work, time.monotonic()))
        for load in self._loads.values():
            # A topic with two replicas needs both.
            if load.last_error and not load.fragile_activities:
                self.verdict.fail(load.name, f"a client has seen an error: {load.last_error!r}")

    async def _upgrade(self, name):
        if name in NODES:
            # The fragile topic needs both of its replicas.
            await self.cluster.command("node", "drain", name, "--wait", "60s", "--accept-pause")
        if (code := await self.cluster.servers[name].restart_with(self.options.program)) != 0:
            self.verdict.fail("upgrade", f"{name} has stopped with {code}")
        if name in GATEWAYS:
            await self._require_or_abort(f"after {name}", functools.partial(self._unused_gateway, name))

    async def _unused_gateway(self, name):
        def served_by():
            with urllib.request.urlopen(f"{self.cluster.url}/ready", timeout=COMMAND_SECONDS_MAX) as response:
                return response.headers["X-Served-By"]

        if name not in [await asyncio.to_thread(served_by) for _ in range(2 * len(GATEWAYS))]:
            yield f"HAProxy does not use {name}"
