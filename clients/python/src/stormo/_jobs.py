"""A job of `consume` or `work`, and the requests that extend and settle it."""

import math
from dataclasses import dataclass, field
from typing import Literal

from ._documents import Document
from ._effects import Plan
from ._errors import ClientClosed, StormoError
from ._queues import Message, reason_text, send_receipts
from ._session import Session, log

EXTENSIONS_PER_ACK_WAIT = 3
TAKEN_BACK = "the queue has taken the job back"


@dataclass(frozen=True)
class _Settlement:
    action: Literal["ack", "nack", "release", "reject"]
    delay: float | None = None
    reason: str | None = None


_DONE = _Settlement("ack")
_NOT_STARTED = _Settlement("release")
_INTERRUPTED = _Settlement("nack", None, "the worker left its loop while it handled this message")
_UNCOMMITTED = _Settlement("nack", None, "the transaction that acknowledges this message failed")


class Progress:
    """How far one job is. The application's thread and the background share it: each field is replaced atomically."""

    def __init__(self) -> None:
        self._default = _NOT_STARTED
        self._chosen: _Settlement | None = None
        self._is_given_up = False
        self._is_stale = False
        self._is_committed = False

    @property
    def settlement(self) -> _Settlement | None:
        """What the queue is told if the job ends now; None if a transaction has acknowledged it."""
        return None if self._is_committed else self._chosen or self._default

    @property
    def is_lost(self) -> bool:
        return (self._is_stale or self._is_given_up) and not self._is_committed

    @property
    def is_pointless(self) -> bool:
        """Whether its handler should be stopped. A job's own transaction makes the receipt stale before its response arrives."""
        return self.is_lost and self._chosen is not _UNCOMMITTED

    def begin(self) -> None:
        self._default = _INTERRUPTED

    def end(self, failure: object = None) -> None:
        """Records that the job's code has returned or raised. A lost job may have returned early, so it is never done."""
        if self._is_stale:
            self.give_up(TAKEN_BACK)
        if not self._is_given_up:
            self._default = _DONE if failure is None else _Settlement("nack", None, reason_text(failure))
            if failure is not None and self._chosen is _UNCOMMITTED:
                self._chosen = None

    def give_up(self, reason: str) -> None:
        """Records that the worker no longer waits for the job. If it is running, its attempt has failed."""
        self._is_given_up = True
        if self._default is _INTERRUPTED:
            self._default = _Settlement("nack", None, reason)

    def mark_stale(self) -> None:
        self._is_stale = True

    def choose(self, settlement: _Settlement) -> None:
        if settlement is not _DONE and self._is_committed:
            raise RuntimeError("a transaction has acknowledged this job already")
        if settlement is not _DONE and self._default is _DONE and self.settlement is _DONE:
            raise RuntimeError("the loop has moved on, which acknowledges a job: handle each job inside the loop's body")
        self._chosen = settlement

    def join_transaction(self) -> None:
        if self._chosen in (None, _DONE):
            self._chosen = _UNCOMMITTED

    def mark_committed(self) -> None:
        self._is_committed = True


@dataclass(frozen=True)
class Job(Message):
    """A message of `work` or `consume`. Its methods only mark it and need no `await`; the queue is told when the job ends."""

    _progress: Progress = field(default_factory=Progress, repr=False, compare=False)

    @property
    def lost(self) -> bool:
        """Whether its time limit has passed or an extension came too late, so that another worker may have the message."""
        return self._progress.is_lost

    def ack(self) -> None:
        """Marks the job as done, even if the code after this call breaks out of the loop or raises."""
        self._progress.choose(_DONE)

    def retry(self, reason: object = None, *, delay: float | None = None) -> None:
        """Has the message delivered again after `delay` seconds, or after the queue's backoff. `reason` may be an exception."""
        if delay is not None and not 0 <= delay < math.inf:
            raise ValueError(f"delay must be a number of seconds from 0, not {delay}")
        self._progress.choose(_Settlement("nack", None if delay is None else float(delay), reason_text(reason)))

    def reject(self, reason: object) -> None:
        """Sends the message to the dead letters without further attempts. `reason` may be an exception."""
        self._progress.choose(_Settlement("reject", None, reason_text(reason) or ""))


def check_seconds(**durations: float | None) -> None:
    for name, seconds in durations.items():
        if seconds is not None and not seconds > 0:
            raise ValueError(f"{name} must be a positive number of seconds, not {seconds}")


def overdue(time_limit: float) -> str:
    return f"the job exceeded its time limit of {time_limit:g} s"


def acknowledged_by(transaction: Plan[Document], messages: list[Message]) -> Plan[Document]:
    """Runs a transaction, and keeps the worker from acknowledging its jobs, which would drop their effects if it fails."""
    jobs = [message._progress for message in messages if isinstance(message, Job)]
    for job in jobs:
        job.join_transaction()
    document = yield from transaction
    for job in jobs:
        job.mark_committed()
    return document


def settle(session: Session, jobs: list[Job], timeout: float) -> Plan[None]:
    """Reports each job to its queue. A job whose report fails is delivered again after its deadline."""
    groups: dict[tuple[str, _Settlement], list[Job]] = {}
    for job in jobs:
        if settlement := job._progress.settlement:
            groups.setdefault((job.queue, settlement), []).append(job)
    for (queue, settlement), group in groups.items():
        members = {"delay_sec": settlement.delay, "reason": settlement.reason}
        try:
            if stale := (yield from send_receipts(session, queue, settlement.action, group, timeout, **members)):
                log.warning("queue %s: the %s of %d messages came too late", queue, settlement.action, len(stale))
        except StormoError as error:
            log.warning("queue %s: %d messages may be delivered again: %s", queue, len(group), error)


def prolong(session: Session, jobs: list[Job], ack_wait: float) -> Plan[None]:
    """Extends the jobs' deadlines, and marks the jobs that their queue has taken back."""
    timeout = ack_wait - ack_wait / EXTENSIONS_PER_ACK_WAIT
    for queue in {job.queue for job in jobs}:
        held = {job.receipt: job for job in jobs if job.queue == queue and job._progress.settlement and not job.lost}
        try:
            for stale in (yield from send_receipts(session, queue, "extend", held.values(), timeout, ack_wait_sec=ack_wait)):
                held[stale.receipt]._progress.mark_stale()
        except ClientClosed:
            return
        except StormoError as error:
            log.warning("queue %s: %d messages were not extended: %s", queue, len(held), error)
