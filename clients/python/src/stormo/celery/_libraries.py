"""The names that this package takes from Celery and kombu, which have no type annotations."""

# mypy: disable-error-code="import-not-found, import-untyped"

from celery import current_app, current_task, group, signals, states
from celery.app.backends import BACKEND_ALIASES
from celery.backends.base import KeyValueStoreBackend
from celery.backends.rpc import RPCBackend
from celery.exceptions import ChordError
from celery.exceptions import TimeoutError as ResultTimeout
from celery.result import GroupResult, ResultSet, allow_join_result
from celery.utils.time import maybe_iso8601, maybe_make_aware
from celery.worker import state as worker_state
from celery.worker.consumer import Gossip, Mingle
from kombu.exceptions import EncodeError, OperationalError
from kombu.transport import TRANSPORT_ALIASES, virtual
from kombu.transport.base import to_rabbitmq_queue_arguments
from kombu.utils import json
from kombu.utils.functional import retry_over_time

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
    "RPCBackend",
    "ResultSet",
    "ResultTimeout",
    "allow_join_result",
    "current_app",
    "current_task",
    "group",
    "json",
    "maybe_iso8601",
    "maybe_make_aware",
    "retry_over_time",
    "signals",
    "states",
    "to_rabbitmq_queue_arguments",
    "virtual",
    "worker_state",
]
