"""Decides which concurrent calls share a request, and when it leaves (docs/internals/clients.md)."""

import bisect
import threading
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from operator import attrgetter

from ._effects import Plan, Promise, Runtime, Wait
from ._errors import ClientClosed
from ._interruptions import SuppressOwn

BATCH_CALLS_MAX = 128
# A batch takes no further call from this size on, and a larger call shares no request.
BATCH_BYTES_MAX = 128 << 10
# With this many requests in flight, further calls gather until one returns.
REQUESTS_EAGER = 2
# Calls that cannot gather any further leave at once, while fewer calls than this are in flight.
CALLS_IN_FLIGHT_EAGER = 512
# Calls wait this many seconds at most for a request to return, so that a slow one does not hold them up.
HOLD_MAX = 0.05
REQUESTS_MAX = 64


@dataclass(slots=True, eq=False)
class Call:
    # The call's element of the request's list, as JSON.
    entry: bytes
    key: str | bytes | None
    deadline: float
    timeout: float
    # Gets the call's outcome, or None if the call was not sent and continues alone.
    promise: Promise | None = None
    is_queued: bool = False

    @property
    def is_awaited(self) -> bool:
        return self.promise is not None and not self.promise.done()

    def settle(self, outcome: object) -> None:
        if self.promise is not None and not self.promise.done():
            self.promise.set_result(outcome)


class Backlog:
    """The calls that wait for a request. With `distinct_keys`, a batch has each key once, and a busy key delays no other."""

    def __init__(self, distinct_keys: bool) -> None:
        self._distinct_keys = distinct_keys
        self._ready: deque[Call] = deque()
        # The key of each ready call, with the later calls of that key if there are any.
        self._followers: dict[object, deque[Call] | None] = {}
        self._by_deadline: deque[Call] = deque()
        self._count = 0
        self._bytes = 0

    def __len__(self) -> int:
        return self._count

    @property
    def exceeds_batch(self) -> bool:
        return self._count > min(len(self._ready), BATCH_CALLS_MAX) or self._bytes > BATCH_BYTES_MAX

    def add(self, call: Call) -> None:
        call.is_queued = True
        self._count += 1
        self._bytes += len(call.entry)
        if self._by_deadline and call.deadline < self._by_deadline[-1].deadline:
            bisect.insort(self._by_deadline, call, key=attrgetter("deadline"))
        else:
            self._by_deadline.append(call)
        if call.key not in self._followers:
            self._ready.append(call)
            if self._distinct_keys:
                self._followers[call.key] = None
        elif followers := self._followers[call.key]:
            followers.append(call)
        else:
            self._followers[call.key] = deque([call])

    def take(self, limit: int) -> list[Call]:
        """Removes the next batch, and drops the calls before it that were cancelled or dismissed."""
        batch: list[Call] = []
        size = 0
        while self._ready and len(batch) < limit and size < BATCH_BYTES_MAX:
            call = self._ready.popleft()
            call.is_queued = False
            self._count -= 1
            self._bytes -= len(call.entry)
            if call.is_awaited:
                batch.append(call)
                size += len(call.entry)
            else:
                self._promote_follower(call)
        if self._distinct_keys:
            for call in batch:
                self._promote_follower(call)
        if not self._count:
            self._by_deadline.clear()
        return batch

    def dismiss(self, due_before: float) -> None:
        calls = self._by_deadline
        while calls and (not calls[0].is_queued or calls[0].deadline < due_before):
            if (call := calls.popleft()).is_queued:
                call.settle(None)

    def _promote_follower(self, call: Call) -> None:
        if followers := self._followers.pop(call.key, None):
            self._ready.append(followers.popleft())
            self._followers[call.key] = followers


class Batcher:
    """Sends the backlog of one route. While it has calls, exactly one background plan is gathering the next batch.

    Once `send` has sent its calls, it must settle them however it ends. A call with less than `margin` seconds left
    continues alone, because a request ends at the earliest deadline of its calls.
    """

    def __init__(self, runtime: Runtime, send: Callable[[list[Call]], Plan[None]], distinct_keys: bool, margin: float) -> None:
        self._runtime = runtime
        self._make_promise = runtime.promise_maker()
        self._send = send
        self._margin = margin
        self._backlog = Backlog(distinct_keys)
        self._mutex = threading.RLock()
        self._returned = runtime.make_signal()
        self._gathering: list[Call] | None = None
        self._requests = 0
        self._calls_in_flight = 0
        self._active: set[Call] = set()

    def enter(self, call: Call) -> bool:
        """Queues a call and returns True, unless it is the only one. The caller must `leave` in both cases."""
        self._active.add(call)
        if len(self._active) == 1:
            return False
        call.promise = self._make_promise()
        with self._mutex:
            self._backlog.add(call)
            if self._gathering is None:
                self._start_gathering()
        return True

    def leave(self, call: Call) -> None:
        self._active.discard(call)

    def _start_gathering(self) -> None:
        batch: list[Call] = []
        self._gathering = batch
        # If the process can start no further thread, `_finish` lets the calls continue alone.
        with SuppressOwn(RuntimeError):
            self._runtime.spawn(self._gather_and_send(batch), partial(self._finish, batch))

    def _gather_and_send(self, batch: list[Call]) -> Plan[None]:
        held_until = self._runtime.now() + HOLD_MAX
        try:
            while not self._fill(batch, held_until):
                yield Wait(HOLD_MAX, self._returned)
            if batch:
                yield from self._send(batch)
        except ClientClosed:
            # Each call continues alone, and raises this error itself.
            return

    def _fill(self, batch: list[Call], held_until: float) -> bool:
        """Moves calls into the batch if a request may leave now."""
        now = self._runtime.now()
        with self._mutex:
            self._returned.clear()
            self._backlog.dismiss(due_before=now + self._margin)
            is_full = self._backlog.exceeds_batch and self._calls_in_flight < CALLS_IN_FLIGHT_EAGER
            if self._requests >= (REQUESTS_MAX if is_full or now >= held_until else REQUESTS_EAGER):
                return False
            batch += self._backlog.take(BATCH_CALLS_MAX)
            self._requests += 1
            self._calls_in_flight += len(batch)
            self._gathering = None
            if self._backlog:
                self._start_gathering()
            return True

    def _finish(self, batch: list[Call]) -> None:
        with self._mutex:
            if self._gathering is batch:
                self._gathering = None
                self._backlog.dismiss(due_before=float("inf"))
                return
            self._requests -= 1
            self._calls_in_flight -= len(batch)
            self._returned.set()
        # Looking at the promises costs less than settling each call again.
        for call in [call for call in batch if call.promise and not call.promise.done()]:
            call.settle(None)
