"""Locks whose leases renew themselves."""

import inspect
import math
import os
import socket
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Generic, TypeVar

from ._documents import Document, encode_text, present
from ._effects import Closing, Emit, Plan, Signal, Source, Wait
from ._errors import ClientClosed, LockHeld, LockLost, StormoError, Unavailable
from ._session import CLEANUP_MAX, PAUSE_MAX, POLL_MAX, Request, Safety, Session, Unsettled, log
from ._sharing import attempt_named
from ._streams import ServerEvent, subscribe

E = TypeVar("E", bound=Signal)

# The hosts' clocks may differ by this many seconds, so a lease may end that much early.
CLOCK_SKEW = 0.5
RENEWALS_PER_LEASE = 3
# Timers stand still while the host is suspended, so the lease's end is compared with the clock at least this often, in seconds.
EXPIRY_CHECK_INTERVAL = 0.25
_TOO_LATE = "it was not renewed in time"


class Lock(Generic[E]):
    """A lock inside its `with` block.

    `token` is the fencing token: a later holder's token is greater as a string. `lost` is a `threading.Event` or an
    `asyncio.Event` that is set when the lock is lost.
    """

    def __init__(self, name: str, token: str, lost: E, is_valid: Callable[[], bool]) -> None:
        self.name = name
        self.token = token
        self.lost = lost
        self._is_valid = is_valid

    @property
    def held(self) -> bool:
        """Whether the lease still runs. It reads the clock, so it is also right just after the process was paused."""
        return self._is_valid()

    def check(self) -> None:
        """Raises LockLost unless the lock is held."""
        if not self.held:
            raise LockLost(f"the lock {self.name!r} is no longer held")


class _Lease:
    """Renews and releases one acquired lock."""

    def __init__(self, session: Session, name: str, token: str, ttl: float, began_at: float) -> None:
        self._session = session
        self._now = session.runtime.now
        self._ttl = ttl
        self._length = ttl - CLOCK_SKEW
        # No later than the start of the lease in the cluster.
        self._began_at = began_at
        self._ended = session.runtime.make_signal()
        # Removing the entry, which is atomic, grants the right to report the loss.
        self._unreported = {"loss": True}
        self._cancel_start: Callable[[], object] = lambda: None
        self.lock = Lock(name, token, session.runtime.make_signal(), self._is_valid)

    def _is_valid(self) -> bool:
        return not self._ended.is_set() and not self.lock.lost.is_set() and self._now() < self._began_at + self._length

    def seconds_until_renewal(self) -> float:
        return self._began_at + self._length / RENEWALS_PER_LEASE - self._now()

    def _request(self, action: str, timeout: float, **members: object) -> Plan[Document]:
        body: Document | bytes = {"name": self.lock.name, "token": self.lock.token, **members}
        if not members:
            body = b'{"name":%b,"token":%b}' % (encode_text(self.lock.name), encode_text(self.lock.token))
        return self._session.call(Request("POST", f"/lock/{action}", Safety.REPEATABLE, body, timeout=timeout))

    def confirm(self) -> Plan[bool]:
        """Renews a lease that the application has not seen yet, and returns whether it still existed."""
        sent_at = self._now()
        try:
            yield from self._request("renew", self._session.timeout, ttl_sec=self._ttl)
        except StormoError as error:
            if error.code != "lock_lost":
                raise
            return False
        self._began_at = sent_at
        return self._is_valid()

    def start_renewing(self, on_lost: Callable[[], object] | None) -> None:
        """Most locks are released before there is anything to renew or to check, and then need no background work."""
        runtime = self._session.runtime

        def spawn() -> None:
            runtime.spawn(self.keep_renewing(on_lost))
            runtime.spawn(self.watch_expiry(on_lost))

        self._cancel_start = runtime.defer(min(EXPIRY_CHECK_INTERVAL, self.seconds_until_renewal()), spawn)

    def keep_renewing(self, on_lost: Callable[[], object] | None) -> Plan[None]:
        reason = _TOO_LATE
        try:
            while True:
                yield Wait(max(0, self.seconds_until_renewal()), self._ended)
                if not self._is_valid():
                    break
                sent_at = self._now()
                yield from self._request("renew", self._began_at + self._length - sent_at, ttl_sec=self._ttl)
                # The holder may have seen the lease run out meanwhile, and a lost lock never comes back.
                if not self._is_valid():
                    break
                self._began_at = sent_at
        except StormoError as error:
            reason = str(error)
        finally:
            if not self._ended.is_set():
                self.report_loss(reason, on_lost)

    def watch_expiry(self, on_lost: Callable[[], object] | None) -> Plan[None]:
        """Reports the loss when the lease runs out. It sends nothing, so a renewal that hangs cannot delay it."""
        with suppress(ClientClosed):
            while self._is_valid():
                remaining = self._began_at + self._length - self._now()
                yield Wait(max(0, min(remaining, EXPIRY_CHECK_INTERVAL)), self._ended)
            if not self._ended.is_set():
                self.report_loss(_TOO_LATE, on_lost)

    def report_loss(self, reason: str, on_lost: Callable[[], object] | None) -> None:
        is_first = self._unreported.pop("loss", False)
        self.lock.lost.set()
        if not is_first:
            return
        log.warning("the lock %r is lost: %s", self.lock.name, reason)
        if on_lost:
            on_lost()

    def stop_renewing(self) -> None:
        self._ended.set()
        self._cancel_start()

    def release(self) -> Plan[bool]:
        """Ends the lease, and returns whether it was held until now. An interrupted request is repeated in the background."""
        try:
            return (yield from self.release_once())
        except GeneratorExit:
            raise
        except BaseException:
            self._session.orphans.adopt(self._session.runtime, self.release_once())
            raise

    def release_once(self) -> Plan[bool]:
        """A lease that cannot be released expires."""
        was_held = self._is_valid()
        self.stop_renewing()
        try:
            yield from self._request("release", min(CLEANUP_MAX, self._session.timeout))
        except StormoError as error:
            if error.code == "lock_lost":
                return was_held and (error.follows_lost_attempt or self._now() >= self._began_at + self._length)
            log.warning("the lock %r was not released and will expire: %s", self.lock.name, error)
        return was_held


@dataclass(slots=True)
class _Waiter:
    """The state that a call carries from each request to the next, also across outages."""

    # The member that holds the waiter's rank.
    place: Document = field(default_factory=dict)
    has_asked: bool = False
    has_left: bool = False


class _Left(Exception):
    """Ends the background work of a waiter that has left."""


def _request_lease(session: Session, request: Request, subject: str, is_named: bool) -> Plan[Document]:
    """A first attempt with a named write id never queues, so a busy lock skips it."""
    now = session.runtime.now
    deadline = now() + request.wait + session.time_left(now())
    first = (yield from attempt_named(session, request, deadline, subject, can_recall=False)) if is_named else None
    if not isinstance(first, Unsettled | None):
        return first
    granted = (yield from session.send(request, first, deadline)).document
    if granted.get("waited_ms", 0) > 0:
        session.write_ids.skip(subject, now())
    return granted


def _acquire(session: Session, name: str, owner: str, ttl: float, until: float, waiter: _Waiter) -> Plan[_Lease]:
    subject = f"lock {name}"
    while not waiter.has_left:
        sent_at = session.runtime.now()
        wait = min(POLL_MAX, max(0, until - sent_at))
        body = {"name": name, "owner": owner, "ttl_sec": ttl, "wait_ms": math.ceil(wait * 1000), **waiter.place}
        request = Request("POST", "/lock/acquire", Safety.KEYED, body, wait=wait)
        is_named = not waiter.has_asked and session.write_ids.can_name(sent_at, subject)
        waiter.has_asked = True
        try:
            document = yield from _request_lease(session, request, subject, is_named)
        except LockHeld as held:
            session.write_ids.skip(subject, session.runtime.now())
            waiter.place.update(present(place=held.problem.get("place")))
            if session.runtime.now() >= until:
                raise
            if not is_named:
                yield Wait(max(0, min(until, sent_at + PAUSE_MAX) - session.runtime.now()))
            continue
        lease = _Lease(session, name, document["token"], ttl, sent_at + document.get("waited_ms", 0) / 1000)
        # After a failover the response may be a replay, and older than the lease.
        if lease.seconds_until_renewal() > 0 or (yield from lease.confirm()):
            return lease
        yield from lease.release_once()
        if session.runtime.now() >= until:
            raise Unavailable(f"the lease of lock {name!r} ended before it was confirmed: ttl={ttl} may be too short")
    raise _Left


def lock(
    session: Session,
    name: str,
    *,
    ttl: float = 30,
    wait: float | None = None,
    owner: str | None = None,
    on_lost: Callable[[], object] | None = None,
) -> Source[Lock[Any]]:
    """Holds a lock during a `with` block, and renews its lease of `ttl` seconds in the background. It is not reentrant.

    Waits without limit, or for `wait` seconds and then raises LockHeld. When the lock is lost, `held` turns false,
    `lost` is set and `on_lost` is called in the background. The block is not interrupted, but its end raises LockLost.
    """
    if inspect.iscoroutinefunction(on_lost):
        raise TypeError("on_lost must be a plain function; a coroutine can await the lock's `lost.wait()`")
    until = math.inf if wait is None else session.runtime.now() + wait
    holder = f"{socket.gethostname()}:{os.getpid()}" if owner is None else owner
    waiter = _Waiter()
    acquisition = session.outlast(f"the lock {name!r}", partial(_acquire, session, name, holder, ttl, until, waiter), until)
    try:
        lease = yield from session.orphans.shield(session.runtime, acquisition, _Lease.release_once)
    finally:
        waiter.has_left = True
    try:
        lease.start_renewing(on_lost)
        yield Emit(lease.lock)
    except (Closing, GeneratorExit):
        # The block may still be running, so the lease expires instead of passing to another owner at once.
        lease.stop_renewing()
        lease.report_loss("the client was closed", on_lost)
        raise
    except BaseException:
        yield from lease.release()
        raise
    if not (yield from lease.release()):
        raise LockLost(f"the lock {name!r} was lost before the end of its block")


def lock_owner(session: Session, name: str, *, timeout: float | None = None) -> Plan[str | None]:
    """Returns the owner that holds a lock, or None if it is free."""
    session = session.limited(timeout)
    owner: str | None = (yield from session.call(Request("GET", "/lock", Safety.READ, query={"name": name})))["owner"]
    return owner


class _Owners:
    def __init__(self) -> None:
        self._last: list[str | None] = []

    def resume_position(self) -> None:
        return None

    def translate(self, event: ServerEvent) -> list[str | None]:
        owners = [event.document.get("owner")]
        # Every connection begins with the present state, which is usually known already.
        if event.name not in ("held", "free") or owners == self._last:
            return []
        self._last = owners
        return owners


def watch_lock(session: Session, name: str) -> Source[str | None]:
    """Yields a lock's owner, or None while it is free: at once, and after each change. Short holdings may be skipped."""
    return subscribe(session, "/lock/watch", {"name": name}, _Owners())
