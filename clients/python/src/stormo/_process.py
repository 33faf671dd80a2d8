"""The events of the whole process: signals and forks."""

import math
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any, Generic, TypeVar

from ._effects import Signal

T = TypeVar("T")

# Signals within this many seconds are one request: a launcher forwards its own copy of a signal to the process group.
SIGNAL_COPIES = 1.0


class _StopSignals:
    """The handler of SIGTERM and SIGINT, which the workers of the main thread share. As a signal handler it takes no lock."""

    def __init__(self) -> None:
        # Whether a signal has reached each worker.
        self._listeners: dict[object, bool] = {}
        self._replaced: dict[int, Any] = {}
        self._copies_end = math.inf

    @contextmanager
    def listen(self) -> Iterator[Callable[[], bool]]:
        def must_stop() -> bool:
            if time.monotonic() >= self._copies_end:
                self._restore()
            return self._listeners.get(listener, True)

        listener = object()
        self._listeners[listener] = self._copies_end < math.inf
        for number in (signal.SIGTERM, signal.SIGINT):
            self._replaced.setdefault(number, signal.signal(number, self._handle))
        try:
            yield must_stop
        finally:
            self._listeners.pop(listener, None)
            if not self._listeners:
                self._restore()

    def _restore(self) -> None:
        """Gives signals their earlier effect."""
        for number, handler in list(self._replaced.items()):
            signal.signal(number, signal.SIG_DFL if handler is None else handler)
        self._replaced, self._copies_end = {}, math.inf

    def _handle(self, number: int, _: object) -> None:
        self._listeners.update(dict.fromkeys(self._listeners, True))
        self._copies_end = min(self._copies_end, time.monotonic() + SIGNAL_COPIES)
        # A job that blocks the event loop keeps the worker from restoring the handlers in time.
        if time.monotonic() >= self._copies_end:
            self._restore()
            signal.raise_signal(number)

    def reset_in_child(self) -> None:
        """A process that a job forks runs no worker, and must not ignore its first SIGTERM."""
        self._listeners.clear()
        self._restore()


_signals = _StopSignals()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_signals.reset_in_child)


def stop_requests(stop: Signal | None) -> AbstractContextManager[Callable[[], bool]]:
    """Yields a function that tells whether `stop` is set or, without one, whether SIGTERM or SIGINT has arrived."""
    if stop is None and threading.current_thread() is threading.main_thread():
        return _signals.listen()
    return nullcontext(lambda: stop is not None and stop.is_set())


class PerProcess(Generic[T]):
    """A value that a forked child creates anew. The child keeps its parent's value too, so that no finalizer touches it."""

    def __init__(self, create: Callable[[], T]) -> None:
        self._create = create
        self._values = {os.getpid(): create()}

    def get(self) -> T:
        pid = os.getpid()
        return self._values.get(pid) or self._values.setdefault(pid, self._create())
