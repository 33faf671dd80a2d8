"""Names the wrong argument of a call that has failed.

The annotations are compared only after a failure. So a successful call costs nothing, and may have any argument that works.
"""

import dataclasses
import inspect
import math
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from types import NoneType, UnionType
from typing import Any, Literal, TypeVar, Union, get_args, get_origin

from ._documents import encode_value
from ._effects import Signal, Source
from ._errors import Refused
from ._interruptions import SuppressOwn, foreign_frames
from ._session import Session

T = TypeVar("T")

_SYMPTOMS = (TypeError, AttributeError, ValueError, OverflowError, Refused)
# These parameters and fields hold stored values. Any other `object` may be anything.
_STORED = ("value", "old", "new")
_WORDS: dict[object, str] = {
    str: "a string",
    int: "an int",
    float: "an int or a float",
    bool: "a bool",
    NoneType: "None",
    Callable: "a function",
    Iterable: "a list",
    Sequence: "a list",
    Mapping: "a dict",
}


class _WrongObject(TypeError, AttributeError):
    """An argument lacks an attribute. Programs may catch that as either kind of error."""


def name_wrong_arguments(error: Exception, function: Callable[..., object], args: Sequence[object], kwargs: Mapping[str, object]) -> None:
    """Puts the wrong arguments at the start of the error's message. The caller raises the error again.

    `args` lacks the function's first argument. An AttributeError is replaced here by one that is also a TypeError.
    """
    if type(error) not in _SYMPTOMS or (isinstance(error, Refused) and error.status not in (400, 422)):
        return
    # The error of a callback, a `with` block or a signal handler is the program's own.
    if any(foreign_frames(error)):
        return
    signature, message, complaints = inspect.signature(function), str(error), []
    if message.startswith(tuple(f"{name} must " for name in signature.parameters)):
        return
    # Python itself names an argument that is missing or unknown.
    with SuppressOwn(TypeError):
        _, *given = signature.bind(None, *args, **kwargs).arguments.items()
        # Some durations may be infinite, so only a failed conversion of a float speaks against them.
        review = _Review(needs_finite=isinstance(error, ValueError | OverflowError) and "float" in message)
        complaints = [text for name, value in given if (text := review.complaint(name, value, signature.parameters[name].annotation))]
    if complaints:
        message = f"{'; '.join(complaints)} ({message})"
        if isinstance(error, AttributeError):
            raise _WrongObject(message) from error
        error.args = (message,)


def _iterate(source: Source[T], operation: Callable[..., Source[T]], args: Sequence[object], kwargs: Mapping[str, object]) -> Source[T]:
    try:
        yield from source
    except Exception as error:
        name_wrong_arguments(error, operation, args, kwargs)
        raise


def start_source(operation: Callable[..., Source[T]], session: Session, args: Sequence[object], kwargs: Mapping[str, object]) -> Source[T]:
    """An operation may notice a wrong argument at once, or only when it is iterated."""
    try:
        return _iterate(operation(session, *args, **kwargs), operation, args, kwargs)
    except Exception as error:
        name_wrong_arguments(error, operation, args, kwargs)
        raise


@dataclasses.dataclass(frozen=True)
class _Review:
    needs_finite: bool

    def complaint(self, path: str, value: object, hint: Any) -> str | None:
        """Describes the first part of a value that contradicts its annotation."""
        if hint is object:
            if path.rpartition(".")[2] not in _STORED:
                return None
            with SuppressOwn(TypeError, ValueError, RecursionError):
                encode_value(value)
                return None
            return f"{path} must be bytes or a JSON value"
        choices = get_args(hint) if get_origin(hint) in (Union, UnionType) else (hint,)
        if not (fitting := [choice for choice in choices if _fits(value, choice)]):
            is_word = isinstance(value, str) and any(get_origin(choice) is Literal for choice in choices)
            return f"{path} must be {' or '.join(map(_describe, choices))}, not {repr(value) if is_word else type(value).__name__}"
        if self.needs_finite and isinstance(value, float) and not math.isfinite(value):
            return f"{path} must be finite, not {value}"
        return next(filter(None, (self.complaint(*part) for part in _parts(path, value, fitting[0]))), None)


def _fits(value: object, hint: Any) -> bool:
    """Checks the value without its parts."""
    kind = get_origin(hint) or hint
    if kind is Literal:
        return any(isinstance(value, type(choice)) and value == choice for choice in get_args(hint))
    if kind in (int, float):
        is_number = isinstance(value, int | float) and not isinstance(value, bool)
        return is_number and (kind is float or not isinstance(value, float) or value.is_integer() or math.isinf(value))
    if kind is bytes:
        return isinstance(value, bytes | bytearray | memoryview)
    if kind in (Iterable, Sequence):
        return isinstance(value, Iterable) and not isinstance(value, str | bytes)
    return hasattr(value, "is_set") if kind is Signal else isinstance(value, kind)


def _parts(path: str, value: Any, hint: Any) -> Iterator[tuple[str, object, Any]]:
    """An iterator yields no parts, because the call has consumed it."""
    kind = get_origin(hint) or hint
    if kind in (Iterable, Sequence) and isinstance(value, Collection):
        for index, item in enumerate(value):
            yield f"{path}[{index}]", item, get_args(hint)[0]
    elif kind is Mapping:
        for name, item in value.items():
            yield f"a name in {path}", name, get_args(hint)[0]
            yield f"{path}[{name!r}]", item, get_args(hint)[1]
    elif dataclasses.is_dataclass(kind):
        for field in dataclasses.fields(kind):
            yield f"{path}.{field.name}", getattr(value, field.name), field.type


def _describe(hint: Any) -> str:
    kind = get_origin(hint) or hint
    return " or ".join(map(repr, get_args(hint))) if kind is Literal else _WORDS.get(kind, kind.__name__)
