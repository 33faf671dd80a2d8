"""Wraps the steps of Celery for which it asks neither the transport nor the backend. Other brokers and backends are not affected."""

import time
import weakref
from collections.abc import Callable
from functools import wraps
from typing import Any

from .. import Unavailable
from ._backend import Backend
from ._channel import Channel
from ._chords import Header
from ._consumer import Consumer
from ._libraries import ResultSet, group, signals, worker_state
from ._sending import batched
from ._worker import this_worker


def install() -> None:
    signals.task_received.connect(_guard_request)
    group.apply_async = _sending_together(group.apply_async)
    ResultSet.maybe_throw = _reading_together(ResultSet.maybe_throw)


class StartGuard:
    """Lets a reserved task start only while no other worker can get it, and sends its early acknowledgement at that moment.

    Celery leaves the acknowledgement to a later turn of its loop, and its thread pool keeps reserved tasks through a reconnection.
    """

    def __init__(self, request: Any, consumer: Consumer, worker: Any) -> None:
        # The request holds this guard.
        self._request: Callable[[], Any] = weakref.ref(request)
        self._consumer, self._forks = consumer, worker.pool.uses_semaphore
        # The loop hears of a child's start, and no task can block it.
        self._loop = worker.hub if self._forks else None
        self._semaphore = worker.controller.semaphore if self._forks else None
        self._tag, self._acks_early = request.message.delivery_tag, not request.task.acks_late
        request.execute_using_pool, request.on_accepted = self._execute, self._accept

    def _execute(self, pool: Any, **options: Any) -> Any:
        """A child process asks nobody before it starts. The solo pool would end the worker's loop with an error of `_accept`."""
        request = self._request()
        if (reserve := this_worker().reserve) and request.eta and request in reserve.due_countdowns:
            reserve.due_countdowns.discard(request)
            # Celery's loop fires ten timers, and then sleeps for a second.
            self._consumer.wake_loop()
        if (self._forks or self._consumer.is_refused(self._tag)) and not self._clear_start():
            return None
        return type(request).execute_using_pool(request, pool, **options)

    def _clear_start(self) -> bool:
        if (clearance := self._consumer.clear_start(self._tag, self._acks_early)) == "start":
            return True
        worker_state.task_ready(self._request())
        # A reconnection frees all places. Freeing this one at once would recurse through the tasks that wait for it.
        if clearance == "dropped" and self._loop and self._semaphore:
            self._loop.call_soon(self._semaphore.release)
            self._consumer.wake_loop()
        return False

    def _accept(self, *arguments: Any) -> None:
        """The other pools call it in the task's own thread."""
        request = self._request()
        if not self._forks and not self._clear_start():
            raise Unavailable(f"the task {request.id} does not start here, because this worker no longer holds it")
        if self._acks_early:
            self._consumer.acknowledge(self._tag, self._loop)
        else:
            self._consumer.start(self._tag, self._is_running)
        type(request).on_accepted(request, *arguments)

    def _is_running(self) -> bool:
        """At a reconnection, the pool of Celery 5.4 forgets its children's tasks, which then stay active and are never settled."""
        if (request := self._request()) not in worker_state.active_requests:
            return False
        job = request._apply_result and request._apply_result()
        return not self._forks or bool(job and job._job in job._cache)


def _guard_request(sender: Any, request: Any, **_: Any) -> None:
    message = request.message
    if isinstance(message.channel, Channel) and (consumer := message.channel.holder_of(message.delivery_tag)):
        consumer.serves_worker = True
        StartGuard(request, consumer, sender)
        is_due = request.eta and request.eta.timestamp() <= time.time() and not sender.task_buckets.get(request.name)
        if is_due and (reserve := this_worker().reserve):
            reserve.due_countdowns.add(request)


def _sending_together(apply_async: Callable[..., Any]) -> Callable[..., Any]:
    @wraps(apply_async)
    def send(self: Any, *arguments: Any, **options: Any) -> Any:
        settings = self.app.conf
        # The tasks of a generator start as it yields them.
        if type(self.tasks) not in (list, tuple) or settings.task_always_eager:
            return apply_async(self, *arguments, **options)
        policy = {**(settings.task_publish_retry_policy or {}), **(options.get("retry_policy") or {})}
        policy = {name: value for name, value in policy.items() if name.startswith(("interval_", "max_retries"))}
        header = Header(options.get("task_id"), sum(isinstance(task, dict) and not task.get("subtask_type") for task in self.tasks))
        with batched(policy if options.get("retry", settings.task_publish_retry) else {"max_retries": 0}, header):
            return apply_async(self, *arguments, **options)

    return send


def _reading_together(maybe_throw: Callable[..., Any]) -> Callable[..., Any]:
    @wraps(maybe_throw)
    def check(self: Any, *arguments: Any, **options: Any) -> Any:
        unread = [one for one in self.results if isinstance(vars(one).get("backend"), Backend) and one._cache is None]
        if not unread:
            return maybe_throw(self, *arguments, **options)
        with unread[0].backend.having_read([one.id for one in unread]):
            return maybe_throw(self, *arguments, **options)

    return check
