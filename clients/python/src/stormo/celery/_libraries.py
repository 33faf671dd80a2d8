"""The names that this package takes from Celery and kombu, which have no type annotations."""

# mypy: disable-error-code="import-not-found, import-untyped"

from celery import current_task, signals, states
from celery.app.backends import BACKEND_ALIASES
from celery.backends.base import KeyValueStoreBackend
from celery.exceptions import ChordError
from celery.exceptions import TimeoutError as ResultTimeout
from celery.result import GroupResult, allow_join_result
from celery.utils.time import maybe_iso8601, maybe_make_aware
from celery.worker.consumer import Gossip, Mingle
from kombu.exceptions import EncodeError, OperationalError
from kombu.transport import TRANSPORT_ALIASES, virtual
from kombu.transport.base import to_rabbitmq_queue_arguments
from kombu.utils import json

__all__ = [
    "BACKEND_ALIASES",
    "TRANSPORT_ALIASES",
    "ChordError",
    "EncodeError",
    "Gossip",
    "GroupResult",
    "KeyValueStoreBackend",
    "Mingle",
    "OperationalError",
    "ResultTimeout",
    "allow_join_result",
    "current_task",
    "json",
    "maybe_iso8601",
    "maybe_make_aware",
    "signals",
    "states",
    "to_rabbitmq_queue_arguments",
    "virtual",
]
