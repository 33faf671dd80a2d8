"""The parts of the shells that are the same with and without asyncio."""

import inspect
import time
from collections.abc import Callable, Generator
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeAlias, TypeVar

from ._effects import Effect, Emit
from ._errors import ClientClosed

Method = TypeVar("Method", bound=Callable[..., Any])
AnyPlan: TypeAlias = Generator[Effect | Emit[Any], Any, Any]


@dataclass(slots=True)
class Done:
    result: Any


# Returns monotonic seconds. Where the system can, they include suspension, during which leases run out too.
now: Callable[[], float] = partial(time.clock_gettime, time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic


def closed() -> ClientClosed:
    return ClientClosed("the client is closed")


def describe_like(method: Method, operation: Callable[..., Any]) -> Method:
    """Gives a client's method the name, documentation and parameters of an operation, for `help()`."""
    first, *others = inspect.signature(operation).parameters.values()
    method.__name__ = method.__qualname__ = operation.__name__
    method.__doc__ = operation.__doc__
    vars(method)["__signature__"] = inspect.Signature([first.replace(name="self", annotation=first.empty), *others])
    return method
