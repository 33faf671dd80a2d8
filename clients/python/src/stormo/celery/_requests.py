"""The clients of a process, and how long their requests outlast an outage."""

import logging
import os
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import TypeVar

from .. import Client, Conflict, NotFound, OutcomeUnknown, StormoError, Unavailable
from .._queues import BATCH_MAX
from ._address import Address
from ._libraries import current_task, worker_state

T = TypeVar("T")
log = logging.getLogger("stormo.celery")

OUTAGES = (Unavailable, OutcomeUnknown)
# All durations are seconds.
TIMEOUT = 30.0
# For requests that are repeated anyway, or that only save others a wait.
SHORT_TIMEOUT = 5.0
RETRY_PAUSE = 1.0
RECONNECT_PAUSE = 0.1
# Celery fails and acknowledges a task whose result or successor cannot be stored, so a running task waits this long.
TASK_PATIENCE = 900.0
CLIENTS_MAX = 64


@lru_cache(maxsize=CLIENTS_MAX)
def client_of(address: Address, timeout: float = TIMEOUT) -> Client:
    """Celery makes a connection or a backend for each thread. They share a client, which combines their requests."""
    # Loading the system's authorities takes tens of milliseconds in each process.
    ca = address.ca if address.uses_tls else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    return Client(address.gateways, token=address.token, ca=ca, timeout=timeout)


def broker_client(address: Address, timeout: float = SHORT_TIMEOUT) -> Client:
    """Its requests fail as soon as no gateway accepts a connection or the disks are full, so that Celery's retry policies decide."""
    return _failing_fast(address, timeout, os.getpid())


@lru_cache(maxsize=CLIENTS_MAX)
def _failing_fast(address: Address, timeout: float, _pid: int) -> Client:
    client = client_of.__wrapped__(address, timeout)
    client._shell.session.fails_fast = True
    return client


def reach_cluster(address: Address, timeout: float, patience: float = 0) -> None:
    """Raises unless a gateway serves a read. Refused connections are tried again for `patience` seconds."""
    client, deadline = broker_client(address, timeout), time.monotonic() + patience
    while True:
        try:
            persist(lambda: client.get(address.key("probe")))
            return
        except OUTAGES:
            # kombu connects without end to send a reply or a first event, also in the loop of a worker that is to stop.
            if threading.current_thread() is threading.main_thread() and not is_in_task():
                worker_state.maybe_shutdown()
            if time.monotonic() >= deadline:
                raise
        time.sleep(RECONNECT_PAUSE)


def is_disk_full(error: StormoError) -> bool:
    return error.code == "read_only"


def batches(items: list[T]) -> Iterator[list[T]]:
    """Splits receipts or writes into requests."""
    return (items[start : start + BATCH_MAX] for start in range(0, len(items), BATCH_MAX))


def repeat(
    name: str, step: Callable[[], object], stop: threading.Event, on_error: Callable[[Exception], object], delay: float = 0
) -> threading.Thread:
    """Repeats a step in a new thread, also through outages. `on_error` gets any other error."""

    def run() -> None:
        stop.wait(delay)
        was_failing = False
        while not stop.is_set():
            try:
                step()
                was_failing = False
                continue
            # A queue that is being deleted and created again is missing, or in conflict, for a moment.
            except (*OUTAGES, NotFound, Conflict) as error:
                log.log(logging.DEBUG if was_failing else logging.WARNING, "The %s waits for the cluster: %s", name, error)
            except Exception as error:  # noqa: BLE001 (`on_error` reports it)
                on_error(error)
            was_failing = True
            stop.wait(RETRY_PAUSE)

    thread = threading.Thread(target=run, name=f"stormo {name}", daemon=True)
    thread.start()
    return thread


def is_stopping() -> bool:
    """Celery stores the exit code here, which may be 0."""
    return any(code is not None and code is not False for code in (worker_state.should_stop, worker_state.should_terminate))


def is_in_task() -> bool:
    return bool(current_task) and not current_task.request.called_directly


def persist(request: Callable[[], T]) -> T:
    """Makes a request that is safe to repeat. Inside a task, it is repeated through an outage."""
    return persist_once(lambda _: request())


def persist_once(write: Callable[[str | None], T], inquiries: int = 0) -> T:
    """Works like `persist`, and passes `write` the idempotency key of an earlier attempt whose outcome is unknown.

    Outside a task it repeats only such a write, up to `inquiries` times.
    """
    deadline = time.monotonic() + TASK_PATIENCE
    unknown: OutcomeUnknown | None = None
    while True:
        try:
            return write(unknown.idempotency_key if unknown else None)
        except OUTAGES as error:
            if isinstance(error, OutcomeUnknown):
                unknown = error
            if is_in_task() and time.monotonic() < deadline:
                log.warning("The task %s waits for the cluster: %s", current_task.request.id, error)
            elif not unknown or (inquiries := inquiries - 1) < 0:
                if unknown and unknown is not error:
                    unknown.args = (f"{unknown}, and then {error}",)
                raise unknown or error from None
        time.sleep(RETRY_PAUSE)
