"""Adapts a run to a busy machine. It measures only the test's own process, so a slow cluster buys no time."""

import asyncio
import time

PROBE_SECONDS = 0.2
# The mean wait for a CPU up to which a run keeps its full pace.
WAIT_SECONDS_USUAL = 0.008
SLOWDOWN_MAX = 4


class Tempo:
    def __init__(self):
        self._wait_seconds = 0

    @property
    def slowdown(self):
        """The factor by which pauses and deadlines are stretched."""
        return min(max(self._wait_seconds / WAIT_SECONDS_USUAL, 1), SLOWDOWN_MAX)

    async def measure(self):
        while True:
            began = time.monotonic()
            await asyncio.sleep(PROBE_SECONDS)
            # The test's own blocking calls, such as filling a disk, must not weigh much.
            late = min(time.monotonic() - began - PROBE_SECONDS, PROBE_SECONDS)
            self._wait_seconds += (late - self._wait_seconds) / 50
