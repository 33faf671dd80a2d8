"""A message as a record: kombu's JSON envelope, whose `body` is Base64."""

import json as plain_json
from datetime import datetime, timezone
from typing import Any, TypeAlias

from .._interruptions import reraise_interruption
from ._libraries import json, maybe_iso8601, maybe_make_aware

Envelope: TypeAlias = dict[str, Any]


def encode(envelope: Envelope) -> bytes:
    text: str = json.dumps(envelope)
    return text.encode()


def decode(data: bytes, tag: str, *, is_redelivered: bool = False) -> Envelope:
    """Raises ValueError for a record that another kind of program has published."""
    try:
        # kombu's decoder calls a hook for each object, which only its typed values need.
        envelope: Envelope = json.loads(data) if b'"__type__"' in data else plain_json.loads(data)
        envelope["properties"]["delivery_tag"] = tag
        envelope["properties"]["delivery_info"]["redelivered"] = is_redelivered
        if not isinstance(envelope["headers"], dict):
            raise TypeError("its headers are not an object")
    except (ValueError, LookupError, TypeError, RecursionError) as error:
        reraise_interruption(error)
        raise ValueError(f"the record is not a message of Celery: {error!r}") from error
    return envelope


def due_time(envelope: Envelope) -> datetime | None:
    """Returns a task's time if that is in the future. An invalid time is left to the worker, which reports it."""
    if not (text := envelope["headers"].get("eta")):
        return None
    try:
        due: datetime = maybe_make_aware(maybe_iso8601(text))
    except (ValueError, TypeError, OverflowError) as error:
        reraise_interruption(error)
        return None
    return due if due > datetime.now(timezone.utc) else None
