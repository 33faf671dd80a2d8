"""The shell that blocks. Background work runs in daemon threads."""

import os
import threading
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Concatenate, Generic, ParamSpec, TypeVar

from . import (
    _consuming,
    _http,
    _keys,
    _locks,
    _network,
    _process,
    _queues,
    _ranges,
    _runners,
    _schedules,
    _streams,
    _topics,
    _tracing,
    _transactions,
    _watches,
    _working,
)
from ._arguments import name_wrong_arguments, start_source
from ._effects import Abandoned, Await, Close, Closing, Emit, Plan, Promise, Read, Runner, Send, Source, Wait
from ._errors import ClientClosed
from ._http import AnyPlan, Done
from ._session import Session
from ._sync_pool import Pool
from ._threads import Background, BlockingPromise
from ._trust import Authority, Trust, check_authority

if TYPE_CHECKING:
    from typing_extensions import Self

P = ParamSpec("P")
T = TypeVar("T")


class _Shell:
    now = staticmethod(_http.now)
    stop_requests = staticmethod(_process.stop_requests)

    def __init__(self, gateways: str | Sequence[str], token: str | None, trust: Trust, timeout: float) -> None:
        self.session = Session(gateways, token, timeout, self)
        self._pools = _network.Pools(Pool, trust)
        self._batchers: dict[object, Any] = {}
        self._background = Background()
        self._pid = os.getpid()
        # The plans whose last item is with the application. Removing a plan grants the right to resume it.
        self._suspended: dict[AnyPlan, bool] = {}

    def batchers(self) -> dict[object, Any]:
        return self._batchers

    def pool_for(self, send: Send) -> Pool:
        return self._pools.serving(send)

    def make_signal(self) -> threading.Event:
        return threading.Event()

    def make_runner(self, handler: object) -> Runner:
        return _runners.Threads(handler)

    def promise_maker(self) -> Callable[[], Promise]:
        return BlockingPromise

    def spawn(self, plan: Plan[None], ended: Callable[[], object] | None = None) -> None:
        self._background.start(lambda: self.advance(plan), ended or (lambda: None))

    def defer(self, seconds: float, start: Callable[[], object]) -> Callable[[], object]:
        # A timer would need a thread itself.
        start()
        return lambda: None

    def advance(self, plan: AnyPlan, error: BaseException | None = None) -> Any:
        """Performs a plan's effects, and returns its next `Emit` or its `Done`."""
        result: object = None
        while True:
            try:
                effect = plan.send(result) if error is None else plan.throw(error)
            except StopIteration as end:
                return Done(end.value)
            if isinstance(effect, Emit):
                return effect
            try:
                result, error = effect.promise.result() if isinstance(effect, Await) else self._perform(effect), None
            except BaseException as failure:  # noqa: BLE001 (the plan cleans up and raises it again)
                error = failure

    def items(self, plan: Source[T]) -> Generator[T, None, None]:
        error = None
        while isinstance(emitted := self.advance(plan, error), Emit):
            self._suspended[plan] = True
            try:
                yield emitted.item
            except GeneratorExit:
                self._abandon(plan, Abandoned())
                raise
            except BaseException as failure:  # noqa: BLE001 (the plan cleans up and raises it again)
                error = failure
            if not self._suspended.pop(plan, False):
                raise error or _http.closed()

    def close(self) -> None:
        try:
            for plan in list(self._suspended):
                self._abandon(plan, Closing())
            for seconds in self.session.orphans.closing_pauses():
                time.sleep(seconds)
        finally:
            self._pools.close()
            self._background.close()

    def _abandon(self, plan: AnyPlan, reason: Abandoned) -> None:
        if self._suspended.pop(plan, False):
            with suppress(Abandoned):
                self.advance(plan, reason)

    def _check_usable(self) -> None:
        if self._pools.is_closed:
            raise _http.closed()
        if os.getpid() != self._pid:
            # A child that leaves its parent's blocks would release the parent's locks and jobs.
            raise ClientClosed("this lock, stream or loop belongs to the parent process: begin it after the fork")

    def _perform(self, effect: Send | Read | Close | Wait) -> object:
        if isinstance(effect, Close):
            pool, connection = effect.stream
            return pool.release(connection)
        self._check_usable()
        if isinstance(effect, Send):
            return self._pools.serving(effect).send(effect)
        match effect:
            case Read((_, connection)):
                return connection.read()
            case Wait(seconds, signal):
                return (signal or threading.Event()).wait(seconds)
        raise AssertionError(effect)


@dataclass(frozen=True)
class _Loops(Generic[T]):
    """Gives each `for` statement an iterator of its own, so that no later loop resumes one that was left."""

    start: Callable[[], Iterator[T]]

    def __iter__(self) -> Iterator[T]:
        return self.start()


def _call(operation: Callable[Concatenate[Session, P], Plan[T]]) -> Callable[Concatenate["Client", P], T]:
    # A worker makes a span for each job instead.
    has_span = operation.__name__ != "work"

    def method(self: "Client", /, *args: P.args, **kwargs: P.kwargs) -> T:
        shell = self._shells.get()
        try:
            if has_span and (tracer := _tracing.active_tracer()):
                plan = tracer.trace_call(shell.session, operation, args, kwargs)
            else:
                plan = operation(shell.session, *args, **kwargs)
            result: T = shell.advance(plan).result
        except Exception as error:
            name_wrong_arguments(error, operation, args, kwargs)
            raise
        return result

    return _http.describe_like(method, operation)


def _iterator(
    operation: Callable[Concatenate[Session, P], Source[T]],
) -> Callable[Concatenate["Client", P], Generator[T, None, None]]:
    def method(self: "Client", /, *args: P.args, **kwargs: P.kwargs) -> Generator[T, None, None]:
        return self._shell.items(start_source(operation, _tracing.in_current_span(self._shell.session), args, kwargs))

    return _http.describe_like(method, operation)


def _iterable(operation: Callable[Concatenate[Session, P], Source[T]]) -> Callable[Concatenate["Client", P], Iterable[T]]:
    def method(self: "Client", /, *args: P.args, **kwargs: P.kwargs) -> Iterable[T]:
        return _Loops(lambda: self._shell.items(start_source(operation, self._shell.session, args, kwargs)))

    return _http.describe_like(method, operation)


def _context(
    operation: Callable[Concatenate[Session, P], Source[_locks.Lock[Any]]],
) -> Callable[Concatenate["Client", P], AbstractContextManager[_locks.Lock[threading.Event]]]:
    return contextmanager(_iterator(operation))


class Client:
    """A client of one cluster. Threads may share it, and a forked process opens connections of its own.

    `gateways` is one URL or several, in the order of preference. `ca` is the file of a private certificate authority,
    or an SSL context; the default is the system's authorities. `timeout` bounds each call with its retries, in seconds,
    unless the call has a `timeout` of its own.
    """

    def __init__(
        self, gateways: str | Sequence[str], *, token: str | None = None, ca: Authority = None, timeout: float = 30
    ) -> None:
        try:
            authority = check_authority(ca)
            self._shells = _process.PerProcess(lambda: _Shell(gateways, token, Trust(authority), timeout))
        except Exception as error:
            name_wrong_arguments(error, Client.__init__, [gateways], {"token": token, "ca": ca, "timeout": timeout})
            raise

    @property
    def _shell(self) -> _Shell:
        return self._shells.get()

    def close(self) -> None:
        """Returns unfinished messages to their queues, stops renewing locks, and closes the connections."""
        self._shell.close()

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    get = _call(_keys.get)
    put = _call(_keys.put)
    delete = _call(_keys.delete)
    compare_and_set = _call(_keys.compare_and_set)
    update = _call(_keys.update)
    increment = _call(_keys.increment)
    touch = _call(_keys.touch)
    delete_prefix = _call(_keys.delete_prefix)
    get_many = _call(_keys.get_many)
    write_many = _call(_keys.write_many)
    scan = _iterator(_keys.scan)
    watch = _iterator(_watches.watch)
    watch_key = _iterator(_watches.watch_key)
    snapshots = _iterator(_watches.snapshots)

    transact = _call(_transactions.transact)
    transact_with = _call(_transactions.transact_with)

    lock = _context(_locks.lock)
    lock_owner = _call(_locks.lock_owner)
    watch_lock = _iterator(_locks.watch_lock)

    create_topic = _call(_topics.create_topic)
    describe_topic = _call(_topics.describe_topic)
    delete_topic = _call(_topics.delete_topic)
    publish = _call(_topics.publish)
    publish_many = _call(_topics.publish_many)
    read = _call(_topics.read)
    read_range = _iterator(_ranges.read_range)
    follow = _iterator(_topics.follow)
    stream_ticket = _call(_streams.stream_ticket)

    publish_later = _call(_schedules.publish_later)
    publish_many_later = _call(_schedules.publish_many_later)
    scheduled = _iterator(_schedules.scheduled)
    cancel_scheduled = _call(_schedules.cancel_scheduled)
    put_schedule = _call(_schedules.put_schedule)
    describe_schedule = _call(_schedules.describe_schedule)
    delete_schedule = _call(_schedules.delete_schedule)
    schedules = _iterator(_schedules.schedules)

    create_queue = _call(_queues.create_queue)
    describe_queue = _call(_queues.describe_queue)
    delete_queue = _call(_queues.delete_queue)
    purge_queue = _call(_queues.purge_queue)
    seek_queue = _call(_queues.seek_queue)
    alter_queue = _call(_queues.alter_queue)
    peek = _iterator(_queues.peek)
    redrive = _call(_queues.redrive)
    discard = _call(_queues.discard)
    work = _call(_working.work)
    consume = _iterable(_consuming.consume)
    receive = _call(_queues.receive)
    ack = _call(_queues.ack)
    nack = _call(_queues.nack)
    extend = _call(_queues.extend)
    release = _call(_queues.release)
    reject = _call(_queues.reject)
