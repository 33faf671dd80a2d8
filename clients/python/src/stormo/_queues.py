"""Work queues: their single requests, and the loop that settles messages by itself."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Literal

from ._documents import Document, present, segment
from ._effects import Emit, Plan, Source, Wait, with_cleanup
from ._errors import ClientClosed, OutcomeUnknown, StormoError, Unavailable
from ._session import CLEANUP_MAX, PAUSE_MAX, POLL_MAX, Request, Safety, Session, log
from ._topics import Record, record_fields

EXTENSIONS_PER_ACK_WAIT = 3


@dataclass(frozen=True)
class Message(Record):
    """One delivery of a record. `attempt` counts from 1."""

    receipt: str
    attempt: int
    queue: str = field(default="", kw_only=True, repr=False, compare=False)


@dataclass(frozen=True)
class _Settlement:
    action: Literal["ack", "nack", "release", "reject"]
    delay: float | None = None
    reason: str | None = None


_DONE = _Settlement("ack")
_NOT_STARTED = _Settlement("release")
_INTERRUPTED = _Settlement("nack", None, "the worker left its loop while it handled this message")
_UNCOMMITTED = _Settlement("nack", None, "the transaction that acknowledges this message failed")


@dataclass
class _Progress:
    # What the queue is told if the loop ends now.
    settlement: _Settlement = _NOT_STARTED
    is_lost: bool = False
    # Whether a transaction has acknowledged the job, so that the queue is told nothing.
    is_committed: bool = False


@dataclass(frozen=True)
class Job(Message):
    """A message of `consume`. `retry` and `reject` only mark it, so they need no `await`; the loop tells the queue."""

    _progress: _Progress = field(default_factory=_Progress, repr=False, compare=False)

    @property
    def lost(self) -> bool:
        """Whether an extension came too late, so that another worker may have the message."""
        return self._progress.is_lost and not self._progress.is_committed

    def retry(self, reason: str | None = None, *, delay: float | None = None) -> None:
        """Has the message delivered again after `delay` seconds, or after the queue's backoff."""
        if delay is not None and not delay >= 0:
            raise ValueError(f"delay must be a number of seconds from 0, not {delay}")
        self._mark(_Settlement("nack", delay, reason))

    def reject(self, reason: str) -> None:
        """Sends the message to the dead-letter topic without further attempts."""
        self._mark(_Settlement("reject", None, reason))

    def _mark(self, settlement: _Settlement) -> None:
        if self._progress.is_committed:
            raise RuntimeError("a transaction has acknowledged this job already")
        if self._progress.settlement is _DONE:
            raise RuntimeError("the loop has moved on, which acknowledges a job: handle each job inside the loop's body")
        self._progress.settlement = settlement


def acknowledged_by(transaction: Plan[Document], messages: list[Message]) -> Plan[Document]:
    """Runs a transaction, and keeps `consume` from acknowledging its jobs, which would drop their effects if it fails."""
    jobs = [message._progress for message in messages if isinstance(message, Job)]
    for job in jobs:
        if job.settlement in (_INTERRUPTED, _DONE):
            job.settlement = _UNCOMMITTED
    document = yield from transaction
    for job in jobs:
        job.is_committed = True
    return document


def _path(queue: str) -> str:
    return f"/queues/{segment(queue)}"


def create_queue(
    session: Session,
    queue: str,
    topic: str,
    *,
    start: Literal["earliest", "latest"] | None = None,
    ack_wait: float | None = None,
    max_attempts: int | None = None,
    backoff: Sequence[float] | None = None,
    ordered: bool = False,
    dead_letter_topic: str | None = None,
) -> Plan[None]:
    """Creates a queue on an existing topic. Raises Conflict if the queue exists with other settings.

    By default a worker has 30 s to settle a message, and a message gets 5 attempts with a backoff of 1, 10 and 60 s.
    With `ordered`, the records of one key are handed out one at a time.
    """
    body = present(
        topic=topic,
        ack_wait_sec=ack_wait,
        max_attempts=max_attempts,
        backoff_sec=None if backoff is None else list(backoff),
        ordered=ordered,
        dead_letter_topic=dead_letter_topic,
        **{"from": start},
    )
    yield from session.call(Request("PUT", _path(queue), Safety.REPEATABLE, body))


def describe_queue(session: Session, queue: str) -> Plan[dict[str, Any]]:
    """Returns a queue's settings and its counts: `ready`, `in_flight`, `delayed` and `dead`."""
    return session.call(Request("GET", _path(queue), Safety.READ))


def delete_queue(session: Session, queue: str) -> Plan[None]:
    """Deletes a queue. Its topic and its dead letters stay."""
    yield from session.call(Request("DELETE", _path(queue), Safety.KEYED))


def _receive(session: Session, queue: str, limit: int, wait: float, ack_wait: float | None) -> Plan[list[Document]]:
    """Returns the arguments of each `Message`. The messages of a lost response come again after their deadline."""
    body = present(max=limit, wait_ms=math.ceil(wait * 1000), ack_wait_sec=ack_wait)
    document = yield from session.call(Request("POST", f"{_path(queue)}/receive", Safety.READ, body, wait=wait))
    items = document["messages"]
    return [{**record_fields(item), "receipt": item["receipt"], "attempt": item["attempt"], "queue": queue} for item in items]


def _tell(
    session: Session, queue: str, action: str, messages: Iterable[Message], timeout: float | None = None, **members: object
) -> Plan[list[Message]]:
    """Sends the messages' receipts, and returns the messages whose receipts are stale."""
    by_receipt = {message.receipt: message for message in messages}
    if not by_receipt:
        return []
    body = present(receipts=list(by_receipt), **members)
    document = yield from session.call(Request("POST", f"{_path(queue)}/{action}", Safety.REPEATABLE, body, timeout=timeout))
    return [by_receipt[receipt] for receipt in document.get("stale", [])]


def receive(
    session: Session, queue: str, *, limit: int = 1, wait: float = 0, ack_wait: float | None = None
) -> Plan[list[Message]]:
    """Takes up to `limit` messages, waiting up to `wait` seconds for the first. The caller extends and settles them."""
    return [Message(**fields) for fields in (yield from _receive(session, queue, limit, wait, ack_wait))]


def ack(session: Session, queue: str, messages: Iterable[Message]) -> Plan[list[Message]]:
    """Durably acknowledges messages. Returns the stale ones, which another worker may have by now."""
    return _tell(session, queue, "ack", messages)


def nack(
    session: Session, queue: str, messages: Iterable[Message], *, delay: float | None = None, reason: str | None = None
) -> Plan[list[Message]]:
    """Has messages delivered again after `delay` seconds, or after the queue's backoff. Returns the stale ones."""
    return _tell(session, queue, "nack", messages, delay_sec=delay, reason=reason)


def extend(session: Session, queue: str, messages: Iterable[Message], *, ack_wait: float | None = None) -> Plan[list[Message]]:
    """Moves the messages' deadline to `ack_wait` seconds from now. Returns the stale ones."""
    return _tell(session, queue, "extend", messages, ack_wait_sec=ack_wait)


def release(session: Session, queue: str, messages: Iterable[Message]) -> Plan[list[Message]]:
    """Returns messages that were not begun, without counting their attempt. Returns the stale ones."""
    return _tell(session, queue, "release", messages)


def reject(session: Session, queue: str, messages: Iterable[Message], reason: str) -> Plan[list[Message]]:
    """Sends messages to the dead-letter topic. Returns the stale ones."""
    return _tell(session, queue, "reject", messages, reason=reason)


class _Worker:
    """One loop over a queue."""

    def __init__(self, session: Session, queue: str, ack_wait: float) -> None:
        self._session = session
        self._queue = queue
        self._ack_wait = ack_wait
        # The jobs that are not settled yet. The list is replaced and never changed, because the extender reads it.
        self._held: list[Job] = []
        self._ended = session.runtime.make_signal()

    def emit_jobs(self, batch: int, limit: float, idle: float) -> Source[Job]:
        while limit > 0 and (yield from self._take(int(min(batch, limit)), idle)):
            for job in self._held:
                if job.lost:
                    continue
                limit -= 1
                job._progress.settlement = _INTERRUPTED
                yield Emit(job)
                # Only the request for the next item gets here, so the loop's body has run to its end.
                if job._progress.settlement is _INTERRUPTED:
                    job._progress.settlement = _DONE
            yield from self._settle(self._session.timeout)

    def _take(self, count: int, idle: float) -> Plan[bool]:
        now = self._session.runtime.now
        until = now() + idle
        while True:
            sent_at = now()
            wait = min(POLL_MAX, max(0, until - sent_at))
            attempt = partial(_receive, self._session, self._queue, count, wait, self._ack_wait)
            self._held = [Job(**fields) for fields in (yield from self._session.outlast(f"the queue {self._queue}", attempt))]
            if self._held or now() >= until:
                return bool(self._held)
            # A gateway that drains may end its waits at once.
            yield Wait(max(0, min(until, sent_at + PAUSE_MAX) - now()))

    def _settle(self, timeout: float) -> Plan[None]:
        """Reports every held job. A job whose report fails is delivered again after its deadline."""
        self._held = [job for job in self._held if not job._progress.is_committed]
        while self._held:
            settlement = self._held[0]._progress.settlement
            jobs = [job for job in self._held if job._progress.settlement == settlement]
            others = [job for job in self._held if job._progress.settlement != settlement]
            members = {"delay_sec": settlement.delay, "reason": settlement.reason}
            try:
                if stale := (yield from _tell(self._session, self._queue, settlement.action, jobs, timeout, **members)):
                    log.warning("queue %s: the %s of %d messages came too late", self._queue, settlement.action, len(stale))
            except (Unavailable, OutcomeUnknown) as error:
                log.warning("queue %s: %d messages may be delivered again: %s", self._queue, len(jobs), error)
            self._held = others

    def finish(self) -> Plan[None]:
        self._ended.set()
        try:
            yield from self._settle(min(CLEANUP_MAX, self._session.timeout))
        except StormoError as error:
            log.warning("queue %s: %d messages will be delivered again: %s", self._queue, len(self._held), error)

    def keep_extending(self) -> Plan[None]:
        interval = self._ack_wait / EXTENSIONS_PER_ACK_WAIT
        pause = interval
        while True:
            yield Wait(pause, self._ended)
            if self._ended.is_set():
                return
            sent_at = self._session.runtime.now()
            jobs = {job.receipt: job for job in self._held if not job.lost and not job._progress.is_committed}
            try:
                timeout = self._ack_wait - interval
                for stale in (
                    yield from _tell(self._session, self._queue, "extend", jobs.values(), timeout, ack_wait_sec=self._ack_wait)
                ):
                    jobs[stale.receipt]._progress.is_lost = True
            except ClientClosed:
                return
            except StormoError as error:
                log.warning("queue %s: %d messages were not extended: %s", self._queue, len(jobs), error)
            pause = max(0, sent_at + interval - self._session.runtime.now())


def consume(
    session: Session,
    queue: str,
    *,
    batch: int = 1,
    ack_wait: float | None = None,
    limit: int | None = None,
    idle: float | None = None,
) -> Source[Job]:
    """Yields a queue's messages to a `for` loop, and extends their deadlines in the background.

    A message is acknowledged when the loop asks for the next one. If the body raises, breaks or returns, the message is
    delivered again. Do the work inside the body: `list()` or an executor's `map` would acknowledge it unprocessed.

    `batch` messages are received and acknowledged together. The loop ends after `limit` messages, or after `idle`
    seconds without one; by default it never ends.
    """
    if batch < 1:
        raise ValueError(f"batch must be at least 1, not {batch}")
    if ack_wait is None:
        ack_wait = (yield from session.outlast(f"the queue {queue}", partial(describe_queue, session, queue)))["ack_wait_sec"]
    elif ack_wait <= 0:
        raise ValueError(f"ack_wait must be a positive number of seconds, not {ack_wait}")
    worker = _Worker(session, queue, ack_wait)
    session.runtime.spawn(worker.keep_extending())
    jobs = worker.emit_jobs(batch, math.inf if limit is None else limit, math.inf if idle is None else idle)
    yield from with_cleanup(jobs, worker.finish)
