"""When a caller that waits for results reads them again."""

import math
import time
from collections.abc import Callable, Iterator

from ._libraries import ResultTimeout

# All durations are seconds.
PAUSE_MIN = 0.001
INTERVAL_DEFAULT = 0.5
# A pause is this share of the wait so far, so a result is seen at most that much later than it was stored.
PAUSE_SHARE = 0.2


def polls(timeout: float | None, interval: float | None, on_interval: Callable[[], object] | None) -> Iterator[None]:
    """Yields before each read: often at first, and later once in each `interval`. Raises Celery's TimeoutError at the end."""
    interval = max(PAUSE_MIN, INTERVAL_DEFAULT if interval is None else interval)
    began = called_at = time.monotonic()
    deadline = math.inf if timeout is None else began + timeout
    while True:
        yield
        now = time.monotonic()
        if on_interval and (now - called_at >= interval or now >= deadline):
            called_at = now
            on_interval()
        if now >= deadline:
            raise ResultTimeout("The operation timed out.")
        time.sleep(min(max(PAUSE_MIN, (now - began) * PAUSE_SHARE), interval, deadline - now))
