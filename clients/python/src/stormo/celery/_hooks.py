"""Wraps the steps of Celery for which it asks neither the transport nor the backend. Other brokers and backends are not affected."""

import weakref
from collections.abc import Callable
from functools import wraps
from typing import Any

from .. import StormoError
from ._backend import Backend
from ._channel import Channel
from ._chords import Header
from ._consumer import Consumer
from ._libraries import ResultSet, group, signals, worker_state
from ._sending import batched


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
        self._tag, self._acks_early = request.message.delivery_tag, not request.task.acks_late
        request.execute_using_pool, request.on_accepted = self._execute, self._accept

    def _execute(self, pool: Any, **options: Any) -> Any:
        """A child process asks nobody before it starts. The reconnection frees the place of a task that is dropped here."""
        if self._forks and not self._consumer.may_start(self._tag, self._acks_early):
            return None
        request = self._request()
        return type(request).execute_using_pool(request, pool, **options)

    def _accept(self, *arguments: Any) -> None:
        """The other pools call it in the task's own thread."""
        request = self._request()
        if not self._forks and not self._consumer.may_start(self._tag, self._acks_early):
            raise StormoError(f"the task {request.id} does not start here, because it returns to its queue")
        if self._acks_early:
            self._consumer.acknowledge(self._tag, self._loop)
        else:
            self._consumer.start(self._tag, self._is_running)
        type(request).on_accepted(request, *arguments)

    def _is_running(self) -> bool:
        return self._request() in worker_state.active_requests


def _guard_request(sender: Any, request: Any, **_: Any) -> None:
    message = request.message
    if isinstance(message.channel, Channel) and (consumer := message.channel.holder_of(message.delivery_tag)):
        consumer.serves_worker = True
        StartGuard(request, consumer, sender)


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
