"""The blocking shell's counterparts of tasks and futures."""

import queue
import threading
from collections.abc import Callable
from typing import Any

from ._interruptions import reraise_interruption

# A thread ends after this many seconds without work, so a client that is never closed leaves none behind.
_IDLE_MAX = 2.0

# A function and the one that reports its end. A signal handler may interrupt a start before or after a thread has got them, so
# removing the entry, which is atomic, grants the right to call them.
_Work = dict[str, tuple[Callable[[], object], Callable[[], object]]]


class BlockingPromise:
    def __init__(self) -> None:
        self._results: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._is_done = False

    def set_result(self, result: Any, /) -> None:
        self._is_done = True
        self._results.put(result)

    def done(self) -> bool:
        return self._is_done

    def result(self) -> Any:
        try:
            return self._results.get()
        finally:
            self._is_done = True


class Background:
    """Runs each function at once, in an idle daemon thread or in a new one."""

    def __init__(self) -> None:
        # The inboxes of the idle threads. Removing an inbox is atomic, and grants the right to decide about its thread.
        self._idle: dict[queue.SimpleQueue[_Work | None], bool] = {}
        self._is_closed = False

    def start(self, run: Callable[[], object], ended: Callable[[], object]) -> None:
        work = {"unclaimed": (run, ended)}
        try:
            if not self._hand_over(work):
                threading.Thread(target=self._serve, args=(work,), name="stormo", daemon=True).start()
        except BaseException:
            if work.pop("unclaimed", None):
                ended()
            raise

    def close(self) -> None:
        self._is_closed = True
        while self._hand_over(None):
            pass

    def _hand_over(self, work: _Work | None) -> bool:
        try:
            self._idle.popitem()[0].put(work)
        except KeyError as error:
            reraise_interruption(error)
            return False
        return True

    def _serve(self, work: _Work | None) -> None:
        inbox: queue.SimpleQueue[_Work | None] = queue.SimpleQueue()
        while work is not None:
            if claimed := work.pop("unclaimed", None):
                run, ended = claimed
                try:
                    run()
                finally:
                    ended()
            if self._is_closed:
                return
            self._idle[inbox] = True
            try:
                work = inbox.get(timeout=_IDLE_MAX)
            except queue.Empty:
                work = None if self._idle.pop(inbox, False) else inbox.get()
