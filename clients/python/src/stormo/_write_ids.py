"""Write ids, which let a write be retried safely although its first attempt stores no response.

A named id (`w2`) does the same for conditional writes, locks and delayed records. See docs/internals/clients.md.
"""

import math
import os
import re

from ._documents import Document

# The seconds for which the cluster's time is relied on.
TIME_AGE_MAX = 300.0
# The seconds for which a subject gets no named id after one was of no use.
SKIP_SECONDS = 1.0
# Beyond this number of skipped subjects, all are forgotten.
SKIPPED_MAX = 1024

_TIME = re.compile(r"[0-9a-fA-F]{16}")
_WRITE_ID = re.compile(r"w[12]\.[0-9a-fA-F]{16}\.[0-9]+\.[0-9a-f]{32}(\.[0-9]+){0,2}")


def is_write_id(key: object) -> bool:
    return isinstance(key, str) and _WRITE_ID.fullmatch(key) is not None


def is_named_id(key: object) -> bool:
    return isinstance(key, str) and key.startswith("w2.") and is_write_id(key)


def refuses_parameter(problem: Document, name: str) -> bool:
    """Whether the gateway cannot take the write id, whose time is too far from the cluster's."""
    errors = problem.get("errors")
    return isinstance(errors, list) and any(isinstance(error, dict) and error.get("field") == name for error in errors)


class WriteIds:
    def __init__(self) -> None:
        # The last `Stormo-Time` and its arrival, in one field so that threads see them match.
        self._last = ("", -math.inf)
        # When each subject, such as a busy lock, gets named ids again.
        self._skipped_until: dict[str | None, float] = {}

    def observe(self, time: str | None, now: float) -> None:
        if time:
            self._last = (time, now)

    def forget_time(self) -> None:
        self._last = ("", -math.inf)

    def skip(self, subject: str, now: float) -> None:
        if len(self._skipped_until) >= SKIPPED_MAX:
            self._skipped_until.clear()
        self._skipped_until[subject] = now + SKIP_SECONDS

    def can_name(self, now: float, subject: str | None = None) -> bool:
        return not self.is_outdated(now) and now >= self._skipped_until.get(subject, now)

    def is_outdated(self, now: float) -> bool:
        return now - self._last[1] > TIME_AGE_MAX

    def make(self, now: float, is_named: bool = False) -> str | None:
        time, arrived_at = self._last
        if now - arrived_at > TIME_AGE_MAX or not _TIME.fullmatch(time):
            return None
        return f"{'w2' if is_named else 'w1'}.{time}.{max(0, int((now - arrived_at) * 1000))}.{os.urandom(16).hex()}"
