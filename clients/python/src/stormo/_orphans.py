"""The requests that go on after their call was cancelled or interrupted, because their result must be undone."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial
from typing import Generic, TypeVar

from ._effects import Await, Plan, Runtime
from ._errors import ClientClosed

T = TypeVar("T")

# With so many orphans, further calls end their requests when they are cancelled. It is a quarter of the priority connections.
ORPHANS_MAX = 256
# A closing client waits for its orphans as long as they keep ending. Both limits count pauses of PAUSE seconds.
PAUSE = 0.01
IDLE_PAUSES_MAX = 50
PAUSES_MAX = 500


@dataclass(eq=False)
class _Work(Generic[T]):
    # Removing the entry, which is atomic, grants the right to undo it.
    unclaimed: dict[str, T] = field(default_factory=dict)
    failure: Exception | None = None
    is_orphan: bool = False
    has_ended: bool = False


class Orphans:
    """Threads may share it: each step is atomic."""

    def __init__(self) -> None:
        self._running: set[object] = set()

    def shield(self, runtime: Runtime, plan: Plan[T], undo: Callable[[T], Plan[object]]) -> Plan[T]:
        """Returns a plan's result. If the call ends first, the plan goes on in the background, and `undo` gets its result."""
        if len(self._running) >= ORPHANS_MAX:
            return (yield from plan)
        work: _Work[T] = _Work()
        promise = runtime.promise_maker()()

        def run() -> Plan[None]:
            try:
                work.unclaimed["result"] = yield from plan
            except Exception as error:  # noqa: BLE001 (the call raises it)
                work.failure = error
            if work.is_orphan and (result := work.unclaimed.pop("result", None)):
                yield from undo(result)

        def end() -> None:
            work.has_ended = True
            self._running.discard(work)
            if not promise.done():
                promise.set_result(None)

        try:
            runtime.spawn(run(), end)
            yield Await(promise)
        except BaseException as interruption:
            work.is_orphan = True
            self._running.add(work)
            if work.has_ended:
                self._running.discard(work)
            # Garbage collection may come after the end of the event loop.
            if not isinstance(interruption, GeneratorExit) and (result := work.unclaimed.pop("result", None)):
                self.adopt(runtime, undo(result))
            raise
        if "result" not in work.unclaimed:
            raise work.failure or ClientClosed("the client is closed")
        return work.unclaimed["result"]

    def adopt(self, runtime: Runtime, plan: Plan[object]) -> None:
        """Runs a cleanup in the background. A call adds at most one, and each has a short timeout."""

        def run() -> Plan[None]:
            yield from plan

        self._running.add(plan)
        runtime.spawn(run(), partial(self._running.discard, plan))

    def closing_pauses(self) -> Iterator[float]:
        """Yields the seconds to pause until all have ended, or the rest seems to wait for locks that stay held."""
        idle = 0
        for _ in range(PAUSES_MAX):
            if not (count := len(self._running)) or idle >= IDLE_PAUSES_MAX:
                return
            yield PAUSE
            idle = 0 if len(self._running) < count else idle + 1
