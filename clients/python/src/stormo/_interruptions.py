"""Tells the program's own exceptions from the failures that the package handles.

A signal handler can raise any exception at any point of a call. So each `except` of a standard exception that may run in the
program's thread begins with `reraise_interruption`.
"""

import signal
import sys
from collections.abc import Iterator
from functools import partial
from types import CodeType, FrameType

_OWN_PACKAGES = sys.stdlib_module_names | {__name__.partition(".")[0]}


def foreign_frames(error: BaseException) -> Iterator[tuple[FrameType | None, FrameType]]:
    """Yields the traceback's frames that belong to neither this package nor the standard library, each after its caller."""
    caller, entry = None, error.__traceback__
    while entry:
        frame = entry.tb_frame
        if str(frame.f_globals.get("__name__")).partition(".")[0] not in _OWN_PACKAGES:
            yield caller, frame
        caller, entry = frame, entry.tb_next


def is_interruption(error: BaseException) -> bool:
    """Whether a signal handler has raised the error. A foreign frame alone proves nothing, because gevent replaces the sockets."""
    # A handler may delete its arguments or uninstall itself, so either sign is enough.
    return any(
        caller and (_has_argument(frame, caller) or frame.f_code in _installed_handlers()) for caller, frame in foreign_frames(error)
    )


def reraise_interruption(error: BaseException) -> None:
    if is_interruption(error):
        raise error


class SuppressOwn:
    """Works like `contextlib.suppress`, but lets the exception of a signal handler pass."""

    def __init__(self, *kinds: type[Exception]) -> None:
        self._kinds = kinds

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> bool:
        return isinstance(error, self._kinds) and not is_interruption(error)


def _has_argument(frame: FrameType, interrupted: FrameType) -> bool:
    """Python passes a signal handler the frame that it has interrupted."""
    values = list(frame.f_locals.values())
    return any(value is interrupted or (type(value) is tuple and value and value[-1] is interrupted) for value in values)


def _installed_handlers() -> Iterator[CodeType | None]:
    for handler in filter(callable, map(signal.getsignal, signal.valid_signals())):
        function = handler.func if isinstance(handler, partial) else handler
        yield getattr(function, "__code__", None) or getattr(type(function).__call__, "__code__", None)
