"""A job of `consume` or `work`, and what its queue is to be told."""

from dataclasses import dataclass, field
from typing import Literal

from ._checks import RETRY_DELAY, check_seconds
from ._documents import Document
from ._effects import Plan
from ._leases import Lease
from ._queues import Message, reason_text

TAKEN_BACK = "the queue has taken the job back"


@dataclass(frozen=True)
class Settlement:
    action: Literal["ack", "nack", "release", "reject"]
    delay: float | None = None
    reason: str | None = None


_DONE = Settlement("ack")
_NOT_STARTED = Settlement("release")
_INTERRUPTED = Settlement("nack", None, "the worker left its loop while it handled this message")
_UNCOMMITTED = Settlement("nack", None, "the transaction that acknowledges this message failed")


class Progress:
    """How far one job is. The application's thread and the background share it: each field is replaced atomically."""

    def __init__(self, lease: Lease | None = None) -> None:
        self.lease = lease or Lease()
        self.began_at: float | None = None
        self._default = _NOT_STARTED
        self._chosen: Settlement | None = None
        # While `_chosen` is _UNCOMMITTED: the number of transactions that have made it so, and the choice before them.
        self._transactions: tuple[int, Settlement | None] = (0, None)
        self._is_given_up = False
        self._is_stale = False
        self._is_committed = False
        self._is_reported = False

    @property
    def settlement(self) -> Settlement | None:
        """What the queue is told if the job ends now; None if the worker or a transaction has told it."""
        return None if self._is_committed or self._is_reported else self._chosen or self._default

    @property
    def is_done(self) -> bool:
        return self._is_committed or (self._chosen or self._default) is _DONE

    @property
    def is_running(self) -> bool:
        return self._default is _INTERRUPTED

    @property
    def is_extensible(self) -> bool:
        return not (self._is_stale or self._is_given_up or self._is_committed or self._is_reported)

    def is_too_late(self, now: float) -> bool:
        """Whether the job must not begin any more."""
        return self._is_stale or self._is_given_up or now >= self.lease.latest_start or now >= self.lease.deadline

    def may_begin(self, now: float) -> bool:
        """A due extension comes first, because a handler may block the event loop."""
        return now < self.lease.extension_due and not self.is_too_late(now)

    def loss_reason(self, now: float) -> str | None:
        """Why its handler should be stopped. A job's own transaction makes the receipt stale before its response arrives."""
        if self._is_committed:
            return None
        if now >= self.lease.deadline:
            return self.lease.expiry_reason
        return TAKEN_BACK if self._is_stale and self._chosen is not _UNCOMMITTED else None

    def observe_loss(self) -> bool:
        """Tells the job's code whether the job is lost. That code may then return early, so the loss is final."""
        if self.is_running and (reason := self.loss_reason(self.lease.now())):
            self.give_up(reason)
        return (self._is_given_up or (self._is_stale and self.is_running)) and not self._is_committed

    def begin(self, now: float) -> None:
        self._default, self.began_at = _INTERRUPTED, now

    def end(self, failure: object = None) -> None:
        """Records that the job's code has returned or raised. A lost job may have returned early, so it is never done."""
        if self._is_stale:
            self.give_up(TAKEN_BACK)
        if not self._is_given_up:
            self._default = _DONE if failure is None else Settlement("nack", None, reason_text(failure))
            if failure is not None and self._chosen is _UNCOMMITTED:
                self._chosen = None

    def give_up(self, reason: str) -> None:
        """Records that the worker no longer waits for the job. If it is running, its attempt has failed."""
        self._is_given_up = True
        if self._default is _INTERRUPTED:
            self._default = Settlement("nack", None, reason)

    def mark_stale(self) -> None:
        self._is_stale = True

    def mark_reported(self) -> None:
        self._is_reported = True

    def choose(self, settlement: Settlement) -> None:
        if settlement is not _DONE and self._is_committed:
            raise RuntimeError("a transaction has acknowledged this job already")
        if settlement is not _DONE and self._default is _DONE and self.is_done:
            raise RuntimeError("the loop has moved on, which acknowledges a job: handle each job inside the loop's body")
        self._chosen = settlement

    def join_transaction(self) -> None:
        if self._chosen in (None, _DONE):
            self._transactions, self._chosen = (0, self._chosen), _UNCOMMITTED
        count, earlier = self._transactions
        self._transactions = (count + 1, earlier)

    def leave_transaction(self) -> None:
        count, earlier = self._transactions
        self._transactions = (count - 1, earlier)
        if count == 1 and self._chosen is _UNCOMMITTED:
            self._chosen = earlier

    def mark_committed(self) -> None:
        self._is_committed = True


@dataclass(frozen=True)
class Job(Message):
    """A message of `work` or `consume`. Its methods only mark it and need no `await`; the queue is told when the job ends."""

    _progress: Progress = field(default_factory=Progress, repr=False, compare=False)

    @property
    def lost(self) -> bool:
        """Whether a time limit or its deadline has passed, so that another worker may have the message."""
        return self._progress.observe_loss()

    def ack(self) -> None:
        """Marks the job as done, even if the code after this call breaks out of the loop or raises."""
        self._progress.choose(_DONE)

    def retry(self, reason: object = None, *, delay: float | None = None) -> None:
        """Has the message delivered again after `delay` seconds (seven days at most), or after the queue's backoff.

        `reason` may be an exception.
        """
        check_seconds("delay", delay, RETRY_DELAY)
        self._progress.choose(Settlement("nack", None if delay is None else float(delay), reason_text(reason)))

    def reject(self, reason: object) -> None:
        """Sends the message to the dead letters without further attempts. `reason` may be an exception."""
        self._progress.choose(Settlement("reject", None, reason_text(reason) or ""))


def overdue(time_limit: float) -> str:
    return f"the job exceeded its time limit of {time_limit:g} s"


def acknowledged_by(transaction: Plan[Document], messages: list[Message]) -> Plan[Document]:
    """Runs a transaction, and keeps the worker from acknowledging its jobs, which would drop their effects if it fails."""
    jobs = _progress_of(messages)
    for job in jobs:
        job.join_transaction()
    document = yield from transaction
    for job in jobs:
        job.mark_committed()
    return document


def withdraw_acks(messages: list[Message]) -> None:
    """Undoes `acknowledged_by` for a refused transaction that a new decision has replaced."""
    for job in _progress_of(messages):
        job.leave_transaction()


def _progress_of(messages: list[Message]) -> list[Progress]:
    return [message._progress for message in messages if isinstance(message, Job)]
