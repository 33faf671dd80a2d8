"""Passes work from background threads to the thread that drains a connection."""

import socket
import threading
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any, TypeAlias

from .. import StormoError
from ._requests import repeat

# Returns whether it has delivered a message.
Step: TypeAlias = Callable[[], bool]


class Inbox:
    """The threads that post bound their own backlog. An event loop learns of it through a pair of sockets."""

    def __init__(self) -> None:
        self._steps: deque[Step] = deque()
        self._posted = threading.Condition()
        self._attachment: tuple[Any, socket.socket, socket.socket] | None = None

    def post(self, steps: list[Step]) -> None:
        with self._posted:
            self._steps += steps
            self._posted.notify_all()
            self._wake_loop()

    def deliver_one(self, timeout: float | None) -> None:
        """Celery counts replies by these calls, so a step that delivers nothing does not end one."""
        deadline = time.monotonic() + (timeout or 0)
        while True:
            with self._posted:
                if not self._posted.wait_for(lambda: self._steps, None if timeout is None else deadline - time.monotonic()):
                    raise TimeoutError("no message arrived")
                step = self._steps.popleft()
            if step():
                return

    def repeat(self, name: str, step: Callable[[], object], stop: threading.Event, delay: float = 0) -> threading.Thread:
        """Repeats a step in a new thread, also through outages. The draining thread raises any other error."""

        def fail(error: Exception) -> None:
            stop.set()
            failure = StormoError(f"the {name} has failed: {error}")
            failure.__cause__ = error
            self.fail(failure)

        return repeat(name, step, stop, fail, delay)

    def fail(self, error: Exception) -> None:
        """The draining thread raises the error before it delivers anything else."""

        def step() -> bool:
            raise error

        with self._posted:
            self._steps.appendleft(step)
        self.post([])

    def attach(self, loop: Any) -> None:
        self.detach()
        reader, writer = socket.socketpair()
        reader.setblocking(False)
        writer.setblocking(False)
        loop.add_reader(reader, self._run_all, reader)
        with self._posted:
            self._attachment = (loop, reader, writer)
            self._wake_loop()

    def detach(self) -> None:
        with self._posted:
            attachment, self._attachment = self._attachment, None
        if attachment:
            loop, reader, writer = attachment
            loop.remove(reader)
            reader.close()
            writer.close()

    def _wake_loop(self) -> None:
        if self._attachment:
            # A full buffer wakes the loop as well.
            with suppress(OSError):
                self._attachment[2].send(b"!")

    def _run_all(self, reader: socket.socket) -> None:
        with suppress(BlockingIOError):
            reader.recv(4096)
        # Steps that arrive meanwhile wait for the next turn, so that the loop also serves its pool and its timers.
        for _ in range(len(self._steps)):
            if self._steps:
                self._steps.popleft()()
