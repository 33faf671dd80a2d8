"""Runs the handlers of `work`: in threads for `Client`, and in tasks for `AsyncClient`."""

import asyncio
import inspect
import queue
import threading
from collections.abc import Callable

from ._effects import Completion

_NEEDS_ASYNCIO = "the handler is asynchronous: use AsyncClient.work"


def _refuse_unstarted(result: object) -> None:
    """A handler that returns a coroutine or a generator has not done its job, which must not be acknowledged."""
    if result is None:
        return
    if inspect.isawaitable(result):
        raise TypeError(_NEEDS_ASYNCIO)
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("the handler returned a generator, which the worker does not run")


class Threads:
    """Reuses its threads, so that a handler's thread-local connections last. As daemons, hung ones let the process exit."""

    def __init__(self, handler: object) -> None:
        if inspect.iscoroutinefunction(handler):
            raise TypeError(_NEEDS_ASYNCIO)
        self._calls: queue.SimpleQueue[tuple[Callable[[], object], Completion] | None] = queue.SimpleQueue()
        self._idle = threading.Semaphore(0)

    def start(self, call: Callable[[], object], done: Completion) -> Callable[[], object]:
        if not self._idle.acquire(blocking=False):
            threading.Thread(target=self._serve, name="stormo-job", daemon=True).start()
        self._calls.put((call, done))
        return lambda: None

    def close(self) -> None:
        self._calls.put(None)

    def _serve(self) -> None:
        while item := self._calls.get():
            call, done = item
            failure = None
            try:
                _refuse_unstarted(call())
            except BaseException as error:  # noqa: BLE001 (it becomes the job's reason)
                failure = error
            self._idle.release()
            done(failure)
        # The marker ends the next thread too.
        self.close()


class Tasks:
    def __init__(self) -> None:
        # The event loop refers to its tasks only weakly.
        self._tasks: dict[object, asyncio.Task[None]] = {}

    def start(self, call: Callable[[], object], done: Completion) -> Callable[[], object]:
        # A callback of the task would come a turn later, when the worker may have given up a handler that blocked the loop.
        async def run() -> None:
            failure = None
            try:
                result = call()
                while result is not None and inspect.isawaitable(result):
                    result = await result
                _refuse_unstarted(result)
            except BaseException as error:
                failure = error
                if isinstance(error, KeyboardInterrupt | SystemExit | GeneratorExit):
                    raise
            finally:
                self._tasks.pop(call, None)
                done(failure)

        task = asyncio.create_task(run(), name="stormo-job")
        if not task.done():
            self._tasks[call] = task
        return task.cancel

    def close(self) -> None:
        """Does nothing: each task ends with its handler."""
