"""How a caller waits for results."""

import math
import time
from collections.abc import Callable, Iterator

from .. import Client, Entry, Refused, Unavailable
from .._keys import KEYS_PER_READ, await_change
from ._libraries import ResultTimeout

# All durations are seconds.
PAUSE_MIN = 0.001
INTERVAL_DEFAULT = 0.5
WAIT_MAX = 5.0
# A pause is this share of the wait so far, so a result is seen at most that much later than it was stored.
PAUSE_SHARE = 0.2
# Each read returns all pending keys, so a large group is read less often than its results arrive.
PAUSE_PER_KEY = 0.0003
# How long a process polls after a gateway has refused to wait.
POLLING = 60.0

_polls_until: dict[Client, float] = {}


def rounds(timeout: float | None, interval: float | None, on_interval: Callable[[], object] | None) -> Iterator[float]:
    """Yields how long each read may wait. Raises Celery's TimeoutError at the end."""
    interval = max(PAUSE_MIN, INTERVAL_DEFAULT if interval is None else interval)
    now = called_at = time.monotonic()
    deadline = math.inf if timeout is None else now + timeout
    while True:
        yield max(0, min(called_at + interval - now, deadline - now, WAIT_MAX))
        now = time.monotonic()
        if now - called_at >= interval - PAUSE_MIN or now >= deadline:
            called_at = now
            if on_interval:
                on_interval()
        if now >= deadline:
            raise ResultTimeout("The operation timed out.")


class ChangeReader:
    """Lets the gateway wait for a change. It polls a gateway that has too many waiting requests."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._began = time.monotonic()
        self._is_first = True
        self._was_in_vain = False

    def read(self, versions: dict[str, str | None], wait: float) -> dict[str, Entry]:
        may_wait = len(versions) <= KEYS_PER_READ and time.monotonic() >= _polls_until.get(self._client, 0)
        pause = (len(versions) - 1) * PAUSE_PER_KEY
        if self._was_in_vain or not may_wait:
            pause = max(pause, PAUSE_MIN, (time.monotonic() - self._began) * PAUSE_SHARE)
        if pause := 0 if self._is_first else min(pause, wait):
            time.sleep(pause)
        self._is_first, self._was_in_vain = False, True
        if not may_wait:
            return self._client.get_many(versions)
        shell, until = self._client._shell, time.monotonic() + wait - pause
        try:
            entries: dict[str, Entry] = shell.advance(await_change(shell.session, versions, wait - pause)).result
        except (Refused, Unavailable) as error:
            if error.code != "overloaded":
                raise
            _polls_until[self._client] = time.monotonic() + POLLING
            return self._client.get_many(versions)
        # A gateway responds at once if it cannot read all keys.
        is_early = time.monotonic() < until - 2 * PAUSE_MIN
        self._was_in_vain = is_early and all(versions[key] == entry.version for key, entry in entries.items())
        return entries
