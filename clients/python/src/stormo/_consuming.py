"""The loop that settles a queue's messages by itself."""

import math
from contextlib import suppress
from functools import partial

from ._effects import Emit, Plan, Source, Wait, with_cleanup
from ._errors import ClientClosed
from ._jobs import EXTENSIONS_PER_ACK_WAIT, Job, check_seconds, overdue, prolong, settle
from ._queues import describe_queue, receive_fields
from ._session import CLEANUP_MAX, PAUSE_MAX, POLL_MAX, Session, log


class _Loop:
    """One loop over a queue."""

    def __init__(self, session: Session, queue: str, ack_wait: float) -> None:
        self._session = session
        self._queue = queue
        self._ack_wait = ack_wait
        # The jobs that are not settled yet. The list is replaced and never changed, because the extender reads it.
        self._held: list[Job] = []
        # When the running job began; infinite between jobs.
        self._began_at = math.inf
        self._ended = session.runtime.make_signal()

    def emit_jobs(self, batch: int, limit: float, idle: float) -> Source[Job]:
        while limit > 0 and (yield from self._take(int(min(batch, limit)), idle)):
            for job in self._held:
                if job.lost:
                    continue
                limit -= 1
                job._progress.begin()
                self._began_at = self._session.runtime.now()
                yield Emit(job)
                # Only the request for the next item gets here, so the loop's body has run to its end.
                self._began_at = math.inf
                job._progress.end()
            yield from self._settle(self._session.timeout)

    def _take(self, count: int, idle: float) -> Plan[bool]:
        now = self._session.runtime.now
        until = now() + idle
        while True:
            sent_at = now()
            wait = min(POLL_MAX, max(0, until - sent_at))
            attempt = partial(receive_fields, self._session, [self._queue], count, wait, self._ack_wait)
            self._held = [Job(**fields) for fields in (yield from self._session.outlast(f"the queue {self._queue}", attempt))]
            if self._held or now() >= until:
                return bool(self._held)
            # A gateway that drains may end its waits at once.
            yield Wait(max(0, min(until, sent_at + PAUSE_MAX) - now()))

    def _settle(self, timeout: float) -> Plan[None]:
        yield from settle(self._session, self._held, timeout)
        self._held = []

    def finish(self) -> Plan[None]:
        self._ended.set()
        return self._settle(min(CLEANUP_MAX, self._session.timeout))

    def keep_extending(self) -> Plan[None]:
        now = self._session.runtime.now
        with suppress(ClientClosed):
            while not self._ended.is_set():
                sent_at = now()
                yield from prolong(self._session, self._held, self._ack_wait)
                yield Wait(max(0, sent_at + self._ack_wait / EXTENSIONS_PER_ACK_WAIT - now()), self._ended)

    def enforce(self, time_limit: float) -> Plan[None]:
        """Settles the whole batch when one job takes too long, because the loop may never get to the others."""
        with suppress(ClientClosed):
            while not self._ended.is_set():
                if (remaining := self._began_at + time_limit - self._session.runtime.now()) > 0:
                    yield Wait(min(remaining, time_limit, POLL_MAX), self._ended)
                    continue
                jobs, self._held, self._began_at = self._held, [], math.inf
                log.warning("queue %s: %s", self._queue, overdue(time_limit))
                for job in jobs:
                    job._progress.give_up(overdue(time_limit))
                yield from settle(self._session, jobs, self._session.timeout)


def consume(
    session: Session,
    queue: str,
    *,
    batch: int = 1,
    ack_wait: float | None = None,
    limit: int | None = None,
    idle: float | None = None,
    time_limit: float | None = None,
) -> Source[Job]:
    """Yields a queue's messages to a `for` loop, and extends their deadlines in the background.

    A message is acknowledged when the loop asks for the next one. If the body raises, breaks or returns, the message is
    delivered again, unless the body has called `job.ack()`. Do the work inside the body: `list()` or
    an executor's `map` would acknowledge it unprocessed.

    `batch` messages are received and acknowledged together. The loop ends after `limit` messages, or after `idle`
    seconds without one; by default it never ends. A job that runs for `time_limit` seconds fails and its batch goes back to
    the queue, but the body is not interrupted.
    """
    if batch < 1:
        raise ValueError(f"batch must be at least 1, not {batch}")
    check_seconds(ack_wait=ack_wait, time_limit=time_limit)
    if ack_wait is None:
        ack_wait = (yield from session.outlast(f"the queue {queue}", partial(describe_queue, session, queue)))["ack_wait_sec"]
    loop = _Loop(session, queue, ack_wait)
    session.runtime.spawn(loop.keep_extending())
    if time_limit is not None:
        session.runtime.spawn(loop.enforce(time_limit))
    jobs = loop.emit_jobs(batch, math.inf if limit is None else limit, math.inf if idle is None else idle)
    yield from with_cleanup(jobs, loop.finish)
