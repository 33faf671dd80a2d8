"""What the process of a worker keeps from one connection to the next. Its forked children have none of it."""

import threading
from collections import deque
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakSet

from .._process import PerProcess
from ._libraries import worker_state
from ._requests import is_in_task

# A worker may always reserve this many tasks beyond its free slots.
RESERVE_MIN = 16
# The seconds of work that it may reserve if that is more.
RESERVE_SECONDS = 1.0
# The seconds for which received tasks wait for the commands that an outage has held back.
COMMANDS_WAIT = 3.0
BOOKMARKS_MAX = 1024


class Reserve:
    """Bounds the tasks that wait for a slot, because each takes one of its partition's places from the other workers.

    Tasks that wait for a rate limit, a later time or a batch do not count. Each step is atomic.
    """

    def __init__(self, slots: int) -> None:
        self.size = RESERVE_MIN
        # Celery passes a due countdown through its timer, and raises the prefetch count for it.
        self.due_countdowns: WeakSet[Any] = WeakSet()
        self._slots = slots
        # Times, each with the number of tasks that had ended by then.
        self._ends: deque[tuple[float, int]] = deque()
        self._lock = threading.Lock()

    def room(self, waiting: int) -> int:
        return max(0, self._slots - len(worker_state.active_requests)) + self.size - waiting

    def count_waiting(self) -> int:
        return max(0, len(worker_state.reserved_requests) - len(worker_state.active_requests)) + len(self.due_countdowns)

    def follow_rate(self, now: float) -> None:
        with self._lock:
            self._ends.append((now, worker_state.all_total_count[0] - len(worker_state.active_requests)))
            while self._ends[0][0] < now - RESERVE_SECONDS:
                self._ends.popleft()
            self.size = max(RESERVE_MIN, self._ends[-1][1] - self._ends[0][1])


@dataclass(frozen=True)
class Place:
    """A position among the broadcasts that have one key."""

    key: str
    partition: int
    offset: int


@dataclass(eq=False)
class Bookmark:
    """Where a subscription continues on another connection: after the last record that Celery has got."""

    place: Place
    # Stands for the connection that read last.
    reader: object
    has_commands: bool
    # Whether it has caught up since its last failure, or tasks have waited for that long enough.
    is_settled: threading.Event = field(default_factory=threading.Event)


class Worker:
    def __init__(self) -> None:
        # None unless this process runs a worker.
        self.reserve: Reserve | None = None
        # By topic and queue.
        self._bookmarks: dict[tuple[str, str], Bookmark] = {}

    def begin(self, slots: int) -> None:
        self.reserve, self._bookmarks = Reserve(slots), {}

    @property
    def is_caller(self) -> bool:
        """Whether the running code is the worker's own, and not that of a task or of another program."""
        return self.reserve is not None and not is_in_task()

    def bookmark(self, topic: str, queue: str) -> Bookmark | None:
        return self._bookmarks.get((topic, queue))

    def keep_bookmark(self, topic: str, queue: str, bookmark: Bookmark) -> None:
        if len(self._bookmarks) >= BOOKMARKS_MAX:
            self._bookmarks = {name: kept for name, kept in self._bookmarks.items() if kept.has_commands}
        self._bookmarks[topic, queue] = bookmark

    def await_commands(self) -> None:
        """Lets a revocation that was sent during an outage arrive before its task."""
        for bookmark in list(self._bookmarks.values()):
            if bookmark.has_commands and not bookmark.is_settled.wait(COMMANDS_WAIT):
                bookmark.is_settled.set()


this_worker = PerProcess(Worker).get
