"""The loop that settles a queue's messages by itself."""

import math
from contextlib import suppress
from functools import partial

from ._checks import check_count
from ._effects import Emit, Plan, Source, Wait, with_cleanup
from ._errors import ClientClosed
from ._holding import Holder, check_options, shortest_ack_wait
from ._jobs import Job, overdue
from ._queues import BATCH_MAX
from ._session import CLEANUP_MAX, PAUSE_MAX, POLL_MAX, Session, log

# How often the background checks time limits, in seconds.
TICK = 0.1


class _Loop:
    """One loop over a queue."""

    def __init__(self, session: Session, queue: str, ack_wait: float, max_per_key: int) -> None:
        self._session = session
        self._now = session.runtime.now
        self._queue = queue
        self._holder = Holder(session, [queue], ack_wait, max_per_key)
        self._keeps_order = max_per_key > 1
        # The present batch. The list is replaced and never changed, because the background reads it.
        self._held: list[Job] = []
        self._ended = session.runtime.make_signal()

    def emit_jobs(self, batch: int, limit: float, idle: float) -> Source[Job]:
        while limit > 0 and (yield from self._take(int(min(batch, limit)), idle)):
            # The later jobs of these keys do not begin, so they are released.
            failed_keys: set[str | bytes] = set()
            for job in self._held:
                if job.key in failed_keys:
                    continue
                # The body may block the event loop, and with it the background.
                if self._now() >= job._progress.lease.extension_due:
                    yield from self._holder.extend(self._queue, self._held)
                if job._progress.is_too_late(now := self._now()):
                    break
                limit -= 1
                job._progress.begin(now)
                yield Emit(job)
                # Only the request for the next item gets here, so the loop's body has run to its end.
                job._progress.end()
                if self._keeps_order and job.key is not None and not job._progress.is_done:
                    failed_keys.add(job.key)
            others = [job for job in self._held if limit <= 0 or not self._holder.can_carry(job)]
            yield from self._holder.settle(others, self._session.timeout)

    def _take(self, count: int, idle: float) -> Plan[bool]:
        """Also acknowledges the rest of the last batch."""
        until = self._now() + idle
        while True:
            sent_at = self._now()
            attempt = partial(self._holder.take, count, min(POLL_MAX, max(0, until - sent_at)), self._held)
            self._held = yield from self._session.outlast(f"the queue {self._queue}", attempt)
            if self._held or self._now() >= until:
                return bool(self._held)
            # A gateway that drains may end its waits at once.
            yield Wait(max(0, min(until, sent_at + PAUSE_MAX) - self._now()))

    def finish(self) -> Plan[None]:
        self._ended.set()
        return self._holder.settle(self._held, min(CLEANUP_MAX, self._session.timeout))

    def keep_extending(self) -> Plan[None]:
        with suppress(ClientClosed):
            while not self._ended.is_set():
                sent_at = self._now()
                yield from self._holder.extend(self._queue, self._held)
                yield Wait(max(0, sent_at + self._holder.extension_interval - self._now()), self._ended)

    def enforce_limits(self, time_limit: float) -> Plan[None]:
        with suppress(ClientClosed):
            while not self._ended.is_set():
                yield from self._holder.settle(self._give_up_overdue(time_limit), self._session.timeout)
                yield Wait(TICK, self._ended)

    def _give_up_overdue(self, time_limit: float) -> list[Job]:
        """Returns the jobs that cannot wait for the running one, because the loop may never get to them or be too late."""
        jobs, now = self._held, self._now()
        running = next((job._progress for job in jobs if job._progress.is_running), None)
        if running is None or running.began_at is None:
            return []
        if reason := overdue(time_limit) if now >= running.began_at + time_limit else running.loss_reason(now):
            log.warning("queue %s: %s", self._queue, reason)
            for job in jobs:
                job._progress.give_up(reason)
            return jobs
        return [job for job in jobs if not job._progress.is_running and now >= job._progress.lease.latest_start]


def consume(
    session: Session,
    queue: str,
    *,
    batch: int = 1,
    ack_wait: float | None = None,
    limit: int | None = None,
    idle: float | None = None,
    time_limit: float | None = None,
    max_per_key: int = 1,
) -> Source[Job]:
    """Yields a queue's messages to a `for` loop, and extends their deadlines in the background.

    A message is acknowledged when the loop asks for the next one. If the body raises, breaks or returns, the message is
    delivered again, unless the body has called `job.ack()`. Do the work inside the body: `list()` or
    an executor's `map` would acknowledge it unprocessed.

    `batch` messages are received and acknowledged together. The loop ends after `limit` messages, or after `idle`
    seconds without one; by default it never ends. A job that runs for `time_limit` seconds fails and its batch goes back to
    the queue, but the body is not interrupted.

    A batch from an ordered queue has up to `max_per_key` messages of one key. If one of them is not acknowledged, the loop
    releases the later ones, which lose no attempt, and continues with the other keys.
    """
    check_count("batch", batch, BATCH_MAX)
    check_count("max_per_key", max_per_key, BATCH_MAX)
    check_options(ack_wait, time_limit, limit, idle)
    loop = _Loop(session, queue, ack_wait or (yield from shortest_ack_wait(session, [queue])), max_per_key)

    def run() -> Source[Job]:
        session.runtime.spawn(loop.keep_extending())
        session.runtime.spawn(loop.enforce_limits(time_limit or math.inf))
        yield from loop.emit_jobs(batch, math.inf if limit is None else limit, math.inf if idle is None else idle)

    yield from with_cleanup(run(), loop.finish)
