"""The clients of a process, and how long their requests outlast an outage."""

import logging
import ssl
import time
from collections.abc import Callable
from functools import lru_cache
from typing import TypeVar

from .. import Client, OutcomeUnknown, Unavailable
from ._address import Address
from ._libraries import current_task

T = TypeVar("T")
log = logging.getLogger("stormo.celery")

OUTAGES = (Unavailable, OutcomeUnknown)
# All durations are seconds.
TIMEOUT = 30.0
# For requests that are repeated anyway, or that only save others a wait.
SHORT_TIMEOUT = 5.0
RETRY_PAUSE = 1.0
# Celery fails and acknowledges a task whose result or successor cannot be stored, so a running task waits this long.
TASK_PATIENCE = 900.0
CLIENTS_MAX = 64


@lru_cache(maxsize=CLIENTS_MAX)
def client_of(address: Address, timeout: float = TIMEOUT) -> Client:
    """Celery makes a connection or a backend for each thread. They share a client, which combines their requests."""
    # Loading the system's authorities takes tens of milliseconds in each process.
    ca = address.ca if address.uses_tls else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    return Client(address.gateways, token=address.token, ca=ca, timeout=timeout)


def is_in_task() -> bool:
    return bool(current_task) and not current_task.request.called_directly


def persist(request: Callable[[], T]) -> T:
    """Makes a request that is safe to repeat. Inside a task, it is repeated through an outage."""
    return persist_once(lambda _: request())


def persist_once(write: Callable[[str | None], T]) -> T:
    """Works like `persist`, and passes `write` the idempotency key of an earlier attempt whose outcome is unknown."""
    deadline = time.monotonic() + TASK_PATIENCE
    unknown: OutcomeUnknown | None = None
    while True:
        try:
            return write(unknown.idempotency_key if unknown else None)
        except OUTAGES as error:
            if isinstance(error, OutcomeUnknown):
                unknown = error
            if not is_in_task() or time.monotonic() >= deadline:
                raise unknown or error from None
            log.warning("The task %s waits for the cluster: %s", current_task.request.id, error)
        time.sleep(RETRY_PAUSE)
