"""The events of the whole process: signals and forks."""

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Generic, TypeVar

from ._effects import Signal

T = TypeVar("T")

# One entry for each worker of the main thread that no signal has reached yet.
_listeners: set[object] = set()
_replaced_handlers: dict[int, Any] = {}


def _stop_listeners(*_: object) -> None:
    """Also restores the earlier handlers, so a second signal has its usual effect. As a signal handler it takes no lock."""
    _listeners.clear()
    for number, handler in list(_replaced_handlers.items()):
        signal.signal(number, signal.SIG_DFL if handler is None else handler)
    _replaced_handlers.clear()


# A process that a job forks runs no worker, and must not ignore its first SIGTERM.
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_stop_listeners)


@contextmanager
def stop_requests(stop: Signal | None) -> Iterator[Callable[[], bool]]:
    """Yields a function that tells whether `stop` is set or, without one, whether SIGTERM or SIGINT has arrived."""
    if stop is not None or threading.current_thread() is not threading.main_thread():
        yield lambda: stop is not None and stop.is_set()
        return
    listener = object()
    _listeners.add(listener)
    for number in (signal.SIGTERM, signal.SIGINT):
        _replaced_handlers.setdefault(number, signal.signal(number, _stop_listeners))
    try:
        yield lambda: listener not in _listeners
    finally:
        _listeners.discard(listener)
        if not _listeners:
            _stop_listeners()


class PerProcess(Generic[T]):
    """A value that a forked child creates anew. The child keeps its parent's value too, so that no finalizer touches it."""

    def __init__(self, create: Callable[[], T]) -> None:
        self._create = create
        self._values = {os.getpid(): create()}

    def get(self) -> T:
        pid = os.getpid()
        return self._values.get(pid) or self._values.setdefault(pid, self._create())
