"""The boundary between the core, which does no I/O, and the two shells.

Every operation is a plan: a generator that yields effects. A shell performs each effect and sends its result into the
plan, or throws its exception there.
"""

from collections.abc import Callable, Generator, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Any, Generic, Protocol, TypeAlias, TypeVar

T = TypeVar("T")
Y = TypeVar("Y")
# Takes the exception of a handler, or None if it returned.
Completion: TypeAlias = Callable[[BaseException | None], None]


class Signal(Protocol):
    """A `threading.Event` or an `asyncio.Event`."""

    def set(self) -> None: ...

    def clear(self) -> None: ...

    def is_set(self) -> bool: ...


class Promise(Protocol):
    """A result that one plan hands to another."""

    def set_result(self, result: Any, /) -> None: ...

    def done(self) -> bool:
        """Whether it has its result, or its plan has stopped waiting."""


@dataclass(slots=True)
class Send:
    """Makes one HTTP request. The result is a `Response`."""

    method: str
    gateway: str
    target: str
    headers: Mapping[str, str] = field(repr=False)
    body: bytes | None
    connect_timeout: float
    read_timeout: float
    # Whether the body of a 200 response stays open for `Read`.
    streams: bool
    # The seconds until the call's deadline, which bound everything but the response of a stream.
    time_left: float
    # Streams, long waits, renewals and shared requests have connections of their own.
    has_priority: bool

    @property
    def url(self) -> str:
        return self.gateway + self.target


@dataclass(slots=True)
class Response:
    status: int
    retry_after: str | None
    body: bytes
    # The shell's handle of an open body.
    stream: object = None
    # The header Stormo-Time.
    time: str | None = None


@dataclass(slots=True)
class Read:
    """Reads the next bytes of an open body. The result is empty at its end."""

    stream: Any


@dataclass(slots=True)
class Close:
    """Closes an open body."""

    stream: Any


@dataclass(slots=True)
class Wait:
    """Pauses for `seconds`, or until the signal, which must come from `make_signal`, is set."""

    seconds: float
    signal: Any = None


@dataclass(slots=True)
class Await:
    """Pauses until a promise has its result, which becomes this effect's."""

    promise: Any


@dataclass
class Emit(Generic[T]):
    """Hands an item to the application. The plan continues when the application asks for the next item."""

    item: T


Effect: TypeAlias = Send | Read | Close | Wait | Await
Plan: TypeAlias = Generator[Effect, Any, T]
Source: TypeAlias = Generator[Effect | Emit[T], Any, None]


class Runner(Protocol):
    """Runs the application's handlers in the background."""

    def start(self, call: Callable[[], object], done: Completion) -> Callable[[], object]:
        """Returns a function that cancels the call where that is possible."""

    def close(self) -> None: ...


class Runtime(Protocol):
    """The services of a shell that never block."""

    def now(self) -> float:
        """Returns monotonic seconds."""

    def batchers(self) -> dict[object, Any]:
        """Returns the batchers of the calls that can share a request with the present one: those of its event loop."""

    def make_signal(self) -> Signal: ...

    def promise_maker(self) -> Callable[[], Promise]:
        """Returns the function that makes promises for the present event loop."""

    def make_runner(self, handler: object) -> Runner:
        """Raises TypeError for a handler that this shell cannot run."""

    def stop_requests(self, stop: Signal | None) -> AbstractContextManager[Callable[[], bool]]: ...

    def spawn(self, plan: Plan[None], ended: Callable[[], object] | None = None) -> None:
        """Runs a plan in the background. Calls `ended` however the plan ends, even if it never began."""

    def defer(self, seconds: float, start: Callable[[], object]) -> Callable[[], object]:
        """Calls `start` within `seconds`, unless the returned function is called first."""


class Disconnected(Exception):
    """A `Send` or `Read` failed in the network."""

    def __init__(self, message: str, *, was_sent: bool, is_untrusted: bool) -> None:
        super().__init__(message)
        # Whether the gateway may have received the request.
        self.was_sent = was_sent
        # Whether the gateway's certificate failed verification.
        self.is_untrusted = is_untrusted


class Abandoned(BaseException):
    """Thrown at an `Emit` when the application will ask for no further item.

    Unlike GeneratorExit, it allows the plan to yield effects while it unwinds.
    """


class Closing(Abandoned):
    """Thrown at an `Emit` when the client closes. The application may still be working with the item."""


def with_cleanup(body: Generator[Y, Any, None], cleanup: Callable[[], Plan[None]]) -> Generator[Y | Effect, Any, None]:
    """Works like try/finally, except that garbage collection skips the cleanup, because no shell would perform it."""
    try:
        yield from body
    except GeneratorExit:
        raise
    except BaseException:
        yield from cleanup()
        raise
    yield from cleanup()
