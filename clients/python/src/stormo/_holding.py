"""The requests by which `work` and `consume` take, extend and settle their jobs."""

import math
from collections.abc import Sequence
from functools import partial

from ._checks import ACK_WAIT, ANY_DURATION, check_number, check_seconds
from ._documents import from_fields
from ._effects import Plan
from ._errors import ClientClosed, Refused, StormoError
from ._jobs import Job, Progress, Settlement
from ._leases import EXTENSIONS_PER_ACK_WAIT, FALLBACK_ACK_WAIT, Lease
from ._queues import BATCH_MAX, describe_queue, message_fields, send_receipts, send_receive
from ._session import Session, log

# A response that comes later than this after the end of its wait may have lain unread, as in a suspended process.
RESPONSE_DELAY_MAX = 0.05


def check_options(ack_wait: float | None, time_limit: float | None, limit: int | None, idle: float | None) -> None:
    check_seconds("ack_wait", ack_wait, ACK_WAIT)
    check_seconds("idle", idle, ANY_DURATION)
    check_number("limit", limit)
    check_number("time_limit", time_limit)
    if limit is not None and limit != math.inf and limit % 1 != 0:
        raise ValueError(f"limit must be a whole number, not {limit}")
    if time_limit is not None and not time_limit > 0:
        raise ValueError(f"time_limit must be a positive number of seconds, not {time_limit}")


def shortest_ack_wait(session: Session, queues: list[str]) -> Plan[float]:
    shortest = math.inf
    for name in queues:
        queue = yield from session.outlast(f"the queue {name}", partial(describe_queue, session, name))
        shortest = min(shortest, queue["ack_wait_sec"] or FALLBACK_ACK_WAIT)
    return shortest


class Holder:
    """Has no state of its own, so threads may share it."""

    def __init__(self, session: Session, queues: list[str], ack_wait: float, max_per_key: int = 1) -> None:
        self._session = session
        self._queues = queues
        self._ack_wait = ack_wait
        self._max_per_key = max_per_key
        self.extension_interval = ack_wait / EXTENSIONS_PER_ACK_WAIT

    def can_carry(self, job: Job) -> bool:
        """Whether a receive can settle the job. A receive from several queues takes no acknowledgements."""
        return len(self._queues) == 1 and job._progress.is_done

    def take(self, count: int, wait: float, done: Sequence[Job]) -> Plan[list[Job]]:
        """Receives up to `count` jobs, and acknowledges `done` in the same request."""
        now, queue = self._session.runtime.now, self._queues[0]
        receipts = [job.receipt for job in done if job._progress.settlement]
        sent_at = now()
        try:
            document = yield from send_receive(self._session, self._queues, count, wait, self._ack_wait, receipts, self._max_per_key)
        except Refused:
            if not receipts:
                raise
            # The receipts may be the cause, as after the queue was created again.
            yield from self.settle(done, self._session.timeout)
            return (yield from self.take(count, wait, []))
        taken_at = min(now(), sent_at + wait + RESPONSE_DELAY_MAX)
        for job in done:
            job._progress.mark_reported()
        if receipts and (stale := document.get("stale")):
            log.warning("queue %s: the ack of %d messages came too late", queue, len(stale))
        jobs = []
        for item in document["messages"]:
            fields = message_fields(item, queue)
            fields["_progress"] = Progress(Lease(now, taken_at, self._ack_wait, item.get("max_run_sec", math.inf)))
            jobs.append(from_fields(Job, fields))
        return jobs

    def settle(self, jobs: Sequence[Job], timeout: float) -> Plan[None]:
        """Reports each job to its queue. A job whose report fails is delivered again after its deadline."""
        groups: dict[tuple[str, Settlement], list[Job]] = {}
        for job in jobs:
            if settlement := job._progress.settlement:
                groups.setdefault((job.queue, settlement), []).append(job)
        for (queue, settlement), group in groups.items():
            members = {"delay_sec": settlement.delay, "reason": settlement.reason}
            try:
                if stale := (yield from self._send(queue, settlement.action, group, timeout, **members)):
                    log.warning("queue %s: the %s of %d messages came too late", queue, settlement.action, len(stale))
            except StormoError as error:
                log.warning("queue %s: %d messages may be delivered again: %s", queue, len(group), error)
            for job in group:
                job._progress.mark_reported()

    def extend(self, queue: str, jobs: Sequence[Job]) -> Plan[None]:
        """Renews the leases of one queue's jobs, and marks the jobs that the queue has taken back."""
        held = [job for job in jobs if job.queue == queue and job._progress.is_extensible]
        sent_at, timeout = self._session.runtime.now(), self._ack_wait - self.extension_interval
        try:
            stale = yield from self._send(queue, "extend", held, timeout, ack_wait_sec=self._ack_wait)
        except ClientClosed:
            return
        except StormoError as error:
            log.warning("queue %s: %d messages were not extended: %s", queue, len(held), error)
            return
        for job in held:
            if job.receipt in stale:
                job._progress.mark_stale()
            else:
                job._progress.lease.renew(sent_at)

    def _send(self, queue: str, action: str, jobs: list[Job], timeout: float, **members: object) -> Plan[set[str]]:
        """Returns the stale receipts."""
        stale = []
        for at in range(0, len(jobs), BATCH_MAX):
            stale += yield from send_receipts(self._session, queue, action, jobs[at : at + BATCH_MAX], timeout, **members)
        return {message.receipt for message in stale}
