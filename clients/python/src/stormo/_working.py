"""The worker runtime. One plan owns all state; requests and handlers run in the background and post their results to it."""

import math
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from ._checks import check_count
from ._effects import Plan, Runner, Signal, Wait, with_cleanup
from ._holding import Holder, check_options, shortest_ack_wait
from ._jobs import Job, overdue
from ._process import SIGNAL_COPIES
from ._queues import BATCH_MAX, queue_names
from ._session import CLEANUP_MAX, PAUSE_MAX, Session, log
from ._slots import Slots
from ._tracing import active_tracer

# A stopping worker awaits its last receive, whose messages would otherwise look as if they had killed it. So the wait is short.
RECEIVE_WAIT = 2.0
# How often the worker checks its time limits and its stop signal, in seconds.
TICK = 0.1
# During a backlog, an acknowledgement waits this long at most for the next receive, in seconds.
ACK_DELAY_MAX = 0.01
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


class _Worker:
    """A job is held from its receipt to the end of its settlement, and is in turn waiting, running and finished."""

    def __init__(self, session: Session, options: _Options, handler: Callable[[Job], object], runner: Runner) -> None:
        self._session = session
        self._now = session.runtime.now
        self._options = options
        self._handler = handler
        self._runner = runner
        self._holder = Holder(session, options.queues, options.ack_wait)
        self._slots = Slots(options.concurrency, options.limit)
        self._posted: deque[tuple[Callable[..., None], tuple[object, ...]]] = deque()
        self._wake = session.runtime.make_signal()
        self._held: dict[str, Job] = {}
        # Each running job, with the function that cancels its handler.
        self._running: dict[str, tuple[Job, Callable[[], object]]] = {}
        self._finished: list[Job] = []
        # The queues with an extension under way.
        self._extending: set[str] = set()
        self._abandoned = 0
        self._is_receiving = self._has_backlog = False
        self._busy_at = self._check_at = self._now()
        self._report_at = math.inf
        # The only field that the background reads.
        self.stopped_at = math.inf
        self._failure: Exception | None = None

    @property
    def _is_stopping(self) -> bool:
        return self.stopped_at < math.inf

    def run(self, must_stop: Callable[[], bool]) -> Plan[None]:
        while True:
            self._wake.clear()
            self._apply_posted()
            now = self._now()
            if must_stop() or self._slots.is_exhausted:
                self._stop()
            if now >= self._check_at:
                self._check_deadlines(now)
            self._start_waiting(now)
            self._send_requests(now)
            awaits_receive = self._is_receiving and now < self.stopped_at + CLEANUP_MAX
            if self._is_stopping and not self._slots.is_occupied and not awaits_receive:
                break
            yield Wait(max(0, min(self._check_at, self._report_at) - now), self._wake)
        if self._failure:
            raise self._failure

    def interrupt(self) -> Plan[None]:
        """Returns every held job to its queue without waiting for the handlers."""
        self._stop()
        self._apply_posted()
        for job, _ in list(self._running.values()):
            self._abandon(job, "the worker was interrupted")
        self._runner.close()
        return self._holder.settle(list(self._held.values()), min(CLEANUP_MAX, self._session.timeout))

    def _post(self, method: Callable[..., None], *arguments: object) -> None:
        self._posted.append((method, arguments))
        if not self._wake.is_set():
            self._wake.set()

    def _apply_posted(self) -> None:
        while self._posted:
            method, arguments = self._posted.popleft()
            method(*arguments)

    def _stop(self, failure: Exception | None = None) -> None:
        if not self._is_stopping:
            log.info("the worker stops after its %d running jobs", len(self._running))
            self.stopped_at = self._now()
        self._failure = self._failure or failure

    def _start_waiting(self, now: float) -> None:
        begun, released = self._slots.advance(now, is_receiving=self._is_receiving, is_stopping=self._is_stopping)
        self._finished += released
        for job in begun:
            cancel = self._runner.start(partial(self._call_handler, job), partial(self._post, self._end_run, job))
            self._running[job.receipt] = job, cancel

    def _call_handler(self, job: Job) -> object:
        """Runs in the job's thread or task, which earlier handlers may have held up."""
        if not job._progress.may_begin(now := self._now()):
            return None
        if job.alone:
            log.warning("queue %s: job %s runs alone, because earlier workers have died with it", job.queue, job.id)
        job._progress.begin(now)
        tracer = active_tracer()
        return tracer.trace_job(self._handler, job) if tracer else self._handler(job)

    def _end_run(self, job: Job, failure: BaseException | None) -> None:
        if job.receipt not in self._running or self._running[job.receipt][0] is not job:
            self._abandoned -= 1
            return
        del self._running[job.receipt]
        if job._progress.began_at is None:
            self._slots.postpone(job)
            return
        if failure is not None:
            log.warning("queue %s: attempt %d of job %s failed", job.queue, job.attempt, job.id, exc_info=failure)
        job._progress.end(failure)
        self._finished.append(job)

    def _check_deadlines(self, now: float) -> None:
        """Gives up overdue jobs, and extends all jobs of a queue when one is due."""
        time_limit = self._options.time_limit
        self._check_at = now + min(TICK, self._holder.extension_interval / 4)
        for job, _ in list(self._running.values()):
            if (began_at := job._progress.began_at) is None:
                continue
            if reason := overdue(time_limit) if now >= began_at + time_limit else job._progress.loss_reason(now):
                self._abandon(job, reason)
            elif job._progress.lease.deadline > now:
                self._check_at = min(self._check_at, job._progress.lease.deadline)
        if self._abandoned > self._options.concurrency + ABANDONED_SPARE:
            self._stop(RuntimeError(f"{self._abandoned} handlers still run after their time limit: restart the process"))
        held = [job for job in self._held.values() if job._progress.is_extensible]
        for queue in {job.queue for job in held if now >= job._progress.lease.extension_due} - self._extending:
            self._extending.add(queue)
            self._spawn(self._holder.extend(queue, held), self._extending.discard, queue)

    def _abandon(self, job: Job, reason: str) -> None:
        log.warning("queue %s: job %s is abandoned: %s", job.queue, job.id, reason)
        job._progress.give_up(reason)
        _, cancel = self._running.pop(job.receipt)
        cancel()
        self._abandoned += 1
        self._finished.append(job)

    def _send_requests(self, now: float) -> None:
        """Sends the next receive with the acknowledgements that it can carry, and all other results by themselves."""
        if self._finished:
            self._busy_at, self._report_at = now, min(self._report_at, now + ACK_DELAY_MAX)
        if self._is_receiving and self._has_backlog and now < self._report_at:
            return
        done: list[Job] = []
        others: list[Job] = []
        for job in self._finished:
            (done if self._holder.can_carry(job) and not self._slots.is_awaited(job) else others).append(job)
        if not (self._is_receiving or self._is_stopping) and (count := self._slots.room(leaving=len(done))) > 0:
            self._is_receiving = True
            self._slots.free(done)
            self._session.runtime.spawn(self._receive(count, done))
        else:
            others += done
        if others:
            self._spawn(self._holder.settle(others, self._session.timeout), self._end_settlement, others)
        self._finished, self._report_at = [], math.inf

    def _spawn(self, plan: Plan[None], on_end: Callable[..., None], argument: object) -> None:
        def run() -> Plan[None]:
            try:
                yield from plan
            finally:
                self._post(on_end, argument)

        self._session.runtime.spawn(run())

    def _end_settlement(self, jobs: list[Job]) -> None:
        self._busy_at = self._now()
        self._slots.free(jobs)
        for job in jobs:
            self._held.pop(job.receipt, None)

    def _receive(self, count: int, done: list[Job]) -> Plan[None]:
        wait = min(RECEIVE_WAIT, max(TICK, self._options.idle))

        def attempt() -> Plan[list[Job]]:
            return [] if self._is_stopping else (yield from self._holder.take(count, wait, done))

        sent_at, jobs = self._now(), []
        try:
            jobs = yield from self._session.outlast("the worker", attempt)
            if self._is_stopping:
                yield from self._holder.settle(done + jobs, CLEANUP_MAX)
                jobs = []
            elif not jobs:
                # A gateway that drains may end its waits at once.
                yield Wait(max(0, sent_at + min(wait, PAUSE_MAX) - self._now()))
        except Exception as error:  # noqa: BLE001 (`run` raises it once the running jobs have ended)
            self._post(self._stop, error)
        self._post(self._end_receive, jobs, done, len(jobs) == count, sent_at)

    def _end_receive(self, jobs: list[Job], done: list[Job], is_full: bool, sent_at: float) -> None:
        self._is_receiving, self._has_backlog = False, is_full
        for job in done:
            self._held.pop(job.receipt, None)
        self._held.update({job.receipt: job for job in jobs})
        self._slots.add(jobs, self._now())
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
    if stop is not None and not hasattr(stop, "is_set"):
        raise TypeError(f"stop must be a threading.Event or an asyncio.Event, not {type(stop).__name__}")
    check_count("concurrency", concurrency, BATCH_MAX)
    check_options(ack_wait, time_limit, limit, idle)
    runner = session.runtime.make_runner(handler)
    ack_wait = ack_wait or (yield from shortest_ack_wait(session, names))
    bounds = (math.inf if bound is None else bound for bound in (limit, idle))
    worker = _Worker(session, _Options(names, concurrency, time_limit or math.inf, ack_wait, *bounds), handler, runner)
    with session.runtime.stop_requests(stop) as must_stop:
        yield from with_cleanup(worker.run(must_stop), worker.interrupt)
        if stop is None and must_stop():
            # A copy of the signal must not end the program's own cleanup.
            yield Wait(max(0, worker.stopped_at + SIGNAL_COPIES - session.runtime.now()))
