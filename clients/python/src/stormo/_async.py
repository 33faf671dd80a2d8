"""The shell for asyncio. Background work runs in tasks."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator, Awaitable, Callable, Coroutine, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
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
from ._async_pool import Connection, Pool, wake
from ._effects import Abandoned, Await, Close, Closing, Emit, Plan, Promise, Read, Runner, Send, Source, Wait
from ._http import AnyPlan, Done
from ._orphans import Orphans
from ._session import Session
from ._trust import Authority, Trust, check_authority

if TYPE_CHECKING:
    from typing_extensions import Self

P = ParamSpec("P")
T = TypeVar("T")


class _Signal(asyncio.Event):
    """An event with a timed wait that needs no task."""

    def __init__(self) -> None:
        super().__init__()
        self._sleepers: list[asyncio.Future[None]] = []

    def set(self) -> None:
        super().set()
        for sleeper in self._sleepers:
            wake(sleeper)

    async def wait_at_most(self, seconds: float) -> None:
        if self.is_set():
            return await asyncio.sleep(0)
        loop = asyncio.get_running_loop()
        sleeper: asyncio.Future[None] = loop.create_future()
        timer = loop.call_later(seconds, wake, sleeper)
        self._sleepers.append(sleeper)
        try:
            await sleeper
        finally:
            timer.cancel()
            self._sleepers.remove(sleeper)


class _Home:
    """What a client has in one event loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop, trust: Trust, orphans: Orphans) -> None:
        self.loop = loop
        self.pools = _network.Pools(Pool, trust)
        self.batchers: dict[object, Any] = {}
        # The plans whose last item is with the application. Removing a plan grants the right to resume it.
        self.suspended: dict[AnyPlan, bool] = {}
        self.background: set[asyncio.Task[Any]] = set()
        # Python finalizes the iterator of a loop that was left in a task of its own, which `close` must not overtake.
        self.cleanups: set[asyncio.Task[Any]] = set()
        # asyncio tells of a loop's end only by finalizing the generators that have begun in it.
        self.lifetime = _finish_at_end(self.pools, orphans)
        with suppress(StopIteration):
            self.lifetime.asend(None).send(None)


async def _await_orphans(orphans: Orphans) -> None:
    for seconds in orphans.closing_pauses():
        await asyncio.sleep(seconds)


async def _finish_at_end(pools: _network.Pools[Pool], orphans: Orphans) -> AsyncGenerator[None, None]:
    try:
        yield
    finally:
        if not pools.is_closed:
            # The cancellations at the end of `asyncio.run` may have left locks to release.
            await _await_orphans(orphans)
            pools.close_idle()
            # A transport closes its socket in the next turn of the event loop.
            await asyncio.sleep(0)


class _Shell:
    now = staticmethod(_http.now)
    stop_requests = staticmethod(_process.stop_requests)

    def __init__(self, gateways: str | Sequence[str], token: str | None, trust: Trust, timeout: float) -> None:
        self.session = Session(gateways, token, timeout, self)
        self._trust = trust
        self._homes: dict[asyncio.AbstractEventLoop, _Home] = {}
        self._is_closed = False

    def batchers(self) -> dict[object, Any]:
        return (self._homes.get(asyncio.get_running_loop()) or self._home()).batchers

    def make_signal(self) -> asyncio.Event:
        return _Signal()

    def make_runner(self, handler: object) -> Runner:
        return _runners.Tasks()

    def promise_maker(self) -> Callable[[], Promise]:
        return asyncio.get_running_loop().create_future

    def spawn(self, plan: Plan[None], ended: Callable[[], object] | None = None) -> None:
        task = _start(self.advance(plan), self._home().background)
        if ended:
            task.add_done_callback(lambda _: ended())

    def defer(self, seconds: float, start: Callable[[], object]) -> Callable[[], object]:
        return asyncio.get_running_loop().call_later(seconds, start).cancel

    async def advance(self, plan: AnyPlan, error: BaseException | None = None) -> Any:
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
                result, error = await (effect.promise if isinstance(effect, Await) else self._perform(effect)), None
            except GeneratorExit:
                raise
            except BaseException as failure:  # noqa: BLE001 (the plan cleans up and raises it again)
                error = failure

    async def items(self, plan: Source[T]) -> AsyncGenerator[T, None]:
        home, error = self._home(), None
        while isinstance(emitted := await self.advance(plan, error), Emit):
            home.suspended[plan] = True
            try:
                yield emitted.item
            except GeneratorExit:
                if home.suspended.pop(plan, False):
                    await _start(self._abandon(plan, Abandoned()), home.cleanups)
                raise
            except BaseException as failure:  # noqa: BLE001 (the plan cleans up and raises it again)
                error = failure
            if not home.suspended.pop(plan, False):
                raise error or _http.closed()

    async def close(self) -> None:
        home = self._home()
        while home.suspended:
            _start(self._abandon(home.suspended.popitem()[0], Closing()), home.cleanups)
        try:
            await asyncio.gather(*home.cleanups)
            await _await_orphans(self.session.orphans)
        finally:
            self._is_closed = True
            for other in self._homes.copy().values():
                if other is not home and other.loop.is_running():
                    other.loop.call_soon_threadsafe(other.pools.close)
                else:
                    other.pools.close()
            # The event loop may be finalizing it already.
            with suppress(RuntimeError):
                await home.lifetime.aclose()
            for task in home.background:
                task.cancel()
            await asyncio.gather(*home.background, return_exceptions=True)
            # A transport closes its socket in the next turn of the event loop.
            await asyncio.sleep(0)

    async def _abandon(self, plan: AnyPlan, reason: Abandoned) -> None:
        with suppress(Abandoned):
            await self.advance(plan, reason)

    def _home(self) -> _Home:
        running = asyncio.get_running_loop()
        if home := self._homes.get(running):
            return home
        for loop in self._homes.copy():
            if loop.is_closed() and (ended := self._homes.pop(loop, None)):
                ended.pools.close()
        return self._homes.setdefault(running, _Home(running, self._trust, self.session.orphans))

    def _perform(self, effect: Send | Read | Close | Wait) -> Awaitable[object]:
        result: Awaitable[object]
        if isinstance(effect, Close):
            return _release(*effect.stream)
        if self._is_closed:
            raise _http.closed()
        match effect:
            case Send():
                result = self._home().pools.serving(effect).send(effect)
            case Read((_, connection)):
                result = connection.read()
            case Wait(seconds, signal):
                result = signal.wait_at_most(seconds) if signal else asyncio.sleep(seconds)
        return result


async def _release(pool: Pool, connection: Connection) -> None:
    pool.release(connection)


def _start(work: Coroutine[Any, Any, Any], tasks: set[asyncio.Task[Any]]) -> asyncio.Task[Any]:
    task = asyncio.create_task(work, name="stormo")
    tasks.add(task)
    task.add_done_callback(tasks.discard)
    return task


@dataclass(frozen=True)
class _Loops(Generic[T]):
    """Gives each `async for` statement an iterator of its own, so that no later loop resumes one that was left."""

    start: Callable[[], AsyncIterator[T]]

    def __aiter__(self) -> AsyncIterator[T]:
        return self.start()


def _call(
    operation: Callable[Concatenate[Session, P], Plan[T]],
) -> Callable[Concatenate["AsyncClient", P], Coroutine[Any, Any, T]]:
    # A worker makes a span for each job instead.
    has_span = operation.__name__ != "work"

    async def method(self: "AsyncClient", /, *args: P.args, **kwargs: P.kwargs) -> T:
        shell = self._shells.get()
        try:
            if has_span and (tracer := _tracing.active_tracer()):
                plan = tracer.trace_call(shell.session, operation, args, kwargs)
            else:
                plan = operation(shell.session, *args, **kwargs)
            result: T = (await shell.advance(plan)).result
        except Exception as error:
            name_wrong_arguments(error, operation, args, kwargs)
            raise
        return result

    return _http.describe_like(method, operation)


def _iterator(
    operation: Callable[Concatenate[Session, P], Source[T]],
) -> Callable[Concatenate["AsyncClient", P], AsyncGenerator[T, None]]:
    def method(self: "AsyncClient", /, *args: P.args, **kwargs: P.kwargs) -> AsyncGenerator[T, None]:
        return self._shell.items(start_source(operation, _tracing.in_current_span(self._shell.session), args, kwargs))

    return _http.describe_like(method, operation)


def _iterable(
    operation: Callable[Concatenate[Session, P], Source[T]],
) -> Callable[Concatenate["AsyncClient", P], AsyncIterable[T]]:
    def method(self: "AsyncClient", /, *args: P.args, **kwargs: P.kwargs) -> AsyncIterable[T]:
        return _Loops(lambda: self._shell.items(start_source(operation, self._shell.session, args, kwargs)))

    return _http.describe_like(method, operation)


def _context(
    operation: Callable[Concatenate[Session, P], Source[_locks.Lock[Any]]],
) -> Callable[Concatenate["AsyncClient", P], AbstractAsyncContextManager[_locks.Lock[asyncio.Event]]]:
    return asynccontextmanager(_iterator(operation))


class AsyncClient:
    """`Client` for asyncio, with the same arguments and methods: use `await`, `async for` and `async with`.

    Each event loop gets connections of its own. A lock or stream stays with the loop in which it began.
    """

    def __init__(
        self, gateways: str | Sequence[str], *, token: str | None = None, ca: Authority = None, timeout: float = 30
    ) -> None:
        try:
            authority = check_authority(ca)
            self._shells = _process.PerProcess(lambda: _Shell(gateways, token, Trust(authority), timeout))
        except Exception as error:
            name_wrong_arguments(error, AsyncClient.__init__, [gateways], {"token": token, "ca": ca, "timeout": timeout})
            raise

    @property
    def _shell(self) -> _Shell:
        return self._shells.get()

    async def close(self) -> None:
        """Returns unfinished messages to their queues, stops renewing locks, and closes the connections."""
        await self._shell.close()

    async def __aenter__(self) -> "Self":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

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
