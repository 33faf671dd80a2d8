"""The blocking shell's counterparts of tasks and futures."""

import queue
import threading
from collections.abc import Callable
from typing import Any

# A thread ends after this many seconds without work, so a client that is never closed leaves none behind.
_IDLE_MAX = 2.0

_Work = tuple[Callable[[], object], Callable[[], object]]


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
        if self._hand_over((run, ended)):
            return
        try:
            threading.Thread(target=self._serve, args=((run, ended),), name="stormo", daemon=True).start()
        except RuntimeError:
            ended()
            raise

    def close(self) -> None:
        self._is_closed = True
        while self._hand_over(None):
            pass

    def _hand_over(self, work: _Work | None) -> bool:
        try:
            self._idle.popitem()[0].put(work)
        except KeyError:
            return False
        return True

    def _serve(self, work: _Work | None) -> None:
        inbox: queue.SimpleQueue[_Work | None] = queue.SimpleQueue()
        while work:
            run, ended = work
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
