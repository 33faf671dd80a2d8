"""The worker runtime. One plan owns all state; requests and handlers run in the background and post their results to it."""

import math
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from ._effects import Plan, Runner, Signal, Wait, with_cleanup
from ._jobs import EXTENSIONS_PER_ACK_WAIT, TAKEN_BACK, Job, check_seconds, overdue, prolong, settle
from ._queues import BATCH_MAX, describe_queue, queue_names, receive_fields
from ._session import CLEANUP_MAX, PAUSE_MAX, Session, log

# A stopping worker awaits its last receive, whose messages would otherwise look as if they had killed it. So the wait is short.
RECEIVE_WAIT = 2.0
# How often the worker checks its time limits and its stop signal, in seconds.
TICK = 0.1
# A thread cannot be killed, so this many handlers beyond `concurrency` may outlive their jobs before the worker gives up.
ABANDONED_SPARE = 16


@dataclass(frozen=True)
class _Options:
    queues: list[str]
    concurrency: int
    time_limit: float
    ack_wait: float
    limit: float
    idle: float


@dataclass(frozen=True)
class _Run:
    job: Job
    deadline: float
    cancel: Callable[[], object]


class _Worker:
    """A job is held from its receipt to the end of its settlement, and is in turn waiting, running and finished."""

    def __init__(self, session: Session, options: _Options, handler: Callable[[Job], object], runner: Runner) -> None:
        self._session = session
        self._now = session.runtime.now
        self._options = options
        self._handler = handler
        self._runner = runner
        self._posted: deque[Callable[[], None]] = deque()
        self._wake = session.runtime.make_signal()
        self._held: dict[str, Job] = {}
        self._waiting: deque[Job] = deque()
        self._running: dict[str, _Run] = {}
        self._finished: list[Job] = []
        self._abandoned = 0
        self._remaining = options.limit
        self._is_receiving = False
        self._busy_at = self._extended_at = self._now()
        # The only field that the background reads.
        self._stopped_at = math.inf
        self._failure: Exception | None = None

    @property
    def _is_stopping(self) -> bool:
        return self._stopped_at < math.inf

    def run(self, must_stop: Callable[[], bool]) -> Plan[None]:
        while True:
            self._wake.clear()
            while self._posted:
                self._posted.popleft()()
            if must_stop() or self._remaining <= 0:
                self._stop()
            self._abandon_overdue()
            self._start_waiting()
            self._send_requests()
            awaits_receive = self._is_receiving and self._now() < self._stopped_at + CLEANUP_MAX
            if self._is_stopping and not self._held and not awaits_receive:
                break
            yield Wait(min(TICK, self._options.ack_wait / EXTENSIONS_PER_ACK_WAIT), self._wake)
        if self._failure:
            raise self._failure

    def interrupt(self) -> Plan[None]:
        """Returns every held job to its queue without waiting for the handlers."""
        self._stop()
        while self._posted:
            self._posted.popleft()()
        for run in list(self._running.values()):
            self._abandon(run, "the worker was interrupted")
        self._runner.close()
        return settle(self._session, list(self._held.values()), min(CLEANUP_MAX, self._session.timeout))

    def _post(self, method: Callable[..., None], *arguments: object) -> None:
        self._posted.append(partial(method, *arguments))
        self._wake.set()

    def _stop(self, failure: Exception | None = None) -> None:
        if not self._is_stopping:
            log.info("the worker stops after its %d running jobs", len(self._running))
            self._stopped_at = self._now()
        self._failure = self._failure or failure

    def _start_waiting(self) -> None:
        while self._waiting:
            job = self._waiting[0]
            if self._is_stopping or job.lost:
                self._finished.append(job)
            elif job.alone and len(self._held) > len(self._waiting):
                return
            else:
                self._remaining -= 1
                job._progress.begin()
                cancel = self._runner.start(partial(self._handler, job), partial(self._post, self._end_run, job))
                self._running[job.receipt] = _Run(job, self._now() + self._options.time_limit, cancel)
            self._waiting.popleft()

    def _end_run(self, job: Job, failure: BaseException | None) -> None:
        if job.receipt not in self._running or self._running[job.receipt].job is not job:
            self._abandoned -= 1
            return
        if failure is not None:
            log.warning("queue %s: attempt %d of job %s failed", job.queue, job.attempt, job.id, exc_info=failure)
        job._progress.end(failure)
        self._finished.append(self._running.pop(job.receipt).job)

    def _abandon_overdue(self) -> None:
        now = self._now()
        for run in list(self._running.values()):
            if now >= run.deadline:
                self._abandon(run, overdue(self._options.time_limit))
            elif run.job._progress.is_pointless:
                self._abandon(run, TAKEN_BACK)
        if self._abandoned > self._options.concurrency + ABANDONED_SPARE:
            self._stop(RuntimeError(f"{self._abandoned} handlers still run after their time limit: restart the process"))

    def _abandon(self, run: _Run, reason: str) -> None:
        log.warning("queue %s: job %s is abandoned: %s", run.job.queue, run.job.id, reason)
        run.job._progress.give_up(reason)
        run.cancel()
        self._abandoned += 1
        self._finished.append(self._running.pop(run.job.receipt).job)

    def _send_requests(self) -> None:
        spawn, options, now = self._session.runtime.spawn, self._options, self._now()
        if self._finished:
            spawn(self._settle(self._finished))
            self._finished = []
        if now >= self._extended_at + options.ack_wait / EXTENSIONS_PER_ACK_WAIT:
            self._extended_at = now
            spawn(prolong(self._session, list(self._held.values()), options.ack_wait))
        count = int(min(options.concurrency - len(self._held), self._remaining))
        if count > 0 and not (self._is_receiving or self._is_stopping or any(job.alone for job in self._held.values())):
            self._is_receiving = True
            spawn(self._receive(count, min(RECEIVE_WAIT, max(TICK, options.idle))))

    def _settle(self, jobs: list[Job]) -> Plan[None]:
        try:
            yield from settle(self._session, jobs, self._session.timeout)
        finally:
            self._post(self._forget, jobs)

    def _forget(self, jobs: list[Job]) -> None:
        self._busy_at = self._now()
        for job in jobs:
            self._held.pop(job.receipt, None)

    def _receive(self, count: int, wait: float) -> Plan[None]:
        def attempt() -> Plan[list[Job]]:
            if self._is_stopping:
                return []
            items = yield from receive_fields(self._session, self._options.queues, count, wait, self._options.ack_wait)
            return [Job(**fields) for fields in items]

        sent_at, jobs = self._now(), []
        try:
            jobs = yield from self._session.outlast("the worker", attempt)
            if self._is_stopping:
                yield from settle(self._session, jobs, CLEANUP_MAX)
                jobs = []
            elif not jobs:
                # A gateway that drains may end its waits at once.
                yield Wait(max(0, sent_at + min(wait, PAUSE_MAX) - self._now()))
        except Exception as error:  # noqa: BLE001 (`run` raises it once the running jobs have ended)
            self._post(self._stop, error)
        self._post(self._accept, jobs, sent_at)

    def _accept(self, jobs: list[Job], sent_at: float) -> None:
        self._is_receiving = False
        self._held.update((job.receipt, job) for job in jobs)
        self._waiting.extend(sorted(jobs, key=lambda job: job.alone))
        if not self._held and self._busy_at <= sent_at and self._now() >= self._busy_at + self._options.idle:
            self._stop()


def work(
    session: Session,
    queues: str | Sequence[str],
    handler: Callable[[Job], object],
    *,
    concurrency: int = 1,
    time_limit: float | None = None,
    ack_wait: float | None = None,
    stop: Signal | None = None,
    limit: int | None = None,
    idle: float | None = None,
) -> Plan[None]:
    """Calls `handler(job)` for the messages of one or more queues, in up to `concurrency` threads or tasks.

    Earlier queues have priority. A return acknowledges the job, and an exception retries it. After `time_limit` seconds the
    attempt fails and a task is cancelled. A thread cannot be, and should watch `job.lost`.

    The worker finishes its running jobs and returns on SIGTERM or SIGINT, after `limit` jobs, or after `idle` seconds without
    one. An event in `stop` replaces the signals, which only the main thread can catch.
    """
    names = queue_names(queues)
    if not callable(handler):
        raise TypeError(f"handler must be a function, not {type(handler).__name__}")
    if not isinstance(concurrency, int) or not 1 <= concurrency <= BATCH_MAX:
        raise ValueError(f"concurrency must be a whole number from 1 to {BATCH_MAX}, not {concurrency!r}")
    check_seconds(ack_wait=ack_wait, time_limit=time_limit)
    runner = session.runtime.make_runner(handler)
    if ack_wait is None:
        ack_wait = math.inf
        for name in names:
            queue = yield from session.outlast(f"the queue {name}", partial(describe_queue, session, name))
            ack_wait = min(ack_wait, queue["ack_wait_sec"])
    bounds = (math.inf if bound is None else bound for bound in (limit, idle))
    worker = _Worker(session, _Options(names, concurrency, time_limit or math.inf, ack_wait, *bounds), handler, runner)
    with session.runtime.stop_requests(stop) as must_stop:
        yield from with_cleanup(worker.run(must_stop), worker.interrupt)
