"""Publishing and reading records."""

import base64
import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from functools import cached_property
from typing import Any, Literal, TypeAlias

from . import _sharing
from ._batching import BATCH_BYTES_MAX
from ._documents import (
    Document,
    decode_value,
    encode,
    encode_value,
    parse_time,
    present,
    segment,
    stored_bytes,
    text_or_bytes,
    to_base64,
    value_member,
)
from ._effects import Plan, Source
from ._errors import RecordsLost
from ._session import IdempotencyKey, Request, Safety, Session
from ._streams import ServerEvent, subscribe

Headers: TypeAlias = Mapping[str, str | bytes | Sequence[str | bytes]]

HEADERS_MAX = 64
# A larger record shares no request, and the gateway adds its trace if that fits.
TRACED_BYTES_MAX = BATCH_BYTES_MAX


@dataclass(frozen=True)
class NewRecord:
    """A record for `publish_many`, with the arguments of `publish`."""

    value: object
    _: KW_ONLY
    key: str | bytes | None = None
    headers: Headers | None = None


@dataclass(frozen=True)
class Published:
    """The place of a stored record."""

    partition: int
    offset: int


@dataclass(frozen=True)
class Record:
    """A record of a topic. Keys and headers are `str` if they are UTF-8, else `bytes`; a repeated header is a list."""

    partition: int
    offset: int
    timestamp: datetime
    key: str | bytes | None
    data: bytes
    headers: Headers

    @cached_property
    def value(self) -> Any:
        """The decoded JSON value, or `data` if that is not JSON. It is None for a key without data: a deletion marker."""
        return record_value(self.key, self.data)


@dataclass(frozen=True)
class StreamedRecord(Record):
    """A record of `follow`. Pass `position` as `after` to continue with the next record, also in another process."""

    position: str


@dataclass(frozen=True)
class Page:
    """Records of one partition, and the offset at which the next page begins."""

    records: list[Record]
    next_offset: int


def record_value(key: str | bytes | None, data: bytes) -> Any:
    return None if key is not None and not data else decode_value(data)


def record_fields(document: Document) -> Document:
    """Returns the arguments of `Record`."""
    fields = content_fields(document)
    fields["partition"], fields["offset"] = document["partition"], document["offset"]
    fields["timestamp"] = parse_time(document["timestamp"])
    return fields


def content_fields(document: Document) -> Document:
    """Returns a record's `key`, `data` and `headers`."""
    key = base64.b64decode(document["key_base64"]) if "key_base64" in document else document.get("key")
    is_marker = key is not None and "value_base64" not in document and document["value"].strip() == "null"
    headers = dict(document.get("headers", {}))
    for name, encoded in document.get("headers_base64", {}).items():
        values = [text_or_bytes(base64.b64decode(text)) for text in ([encoded] if isinstance(encoded, str) else encoded)]
        headers[name] = values[0] if isinstance(encoded, str) else values
    return {"key": key, "data": b"" if is_marker else stored_bytes(document), "headers": headers}


def record_document(record: NewRecord) -> Document:
    document = value_member(record.value)
    if record.key is not None:
        document |= value_member(record.key, "key")
    for name, given in (record.headers or {}).items():
        values = [given] if isinstance(given, str | bytes) else list(given)
        if all(isinstance(value, str) for value in values):
            document.setdefault("headers", {})[name] = values
        else:
            encoded = [to_base64(value.encode() if isinstance(value, str) else value) for value in values]
            document.setdefault("headers_base64", {})[name] = encoded
    return document


def topic_path(topic: str) -> str:
    return f"/topics/{segment(topic)}"


def create_topic(
    session: Session,
    topic: str,
    *,
    partitions: int | None = None,
    replication_factor: int | None = None,
    min_in_sync: int | None = None,
    retention: float | None = None,
    retention_bytes: int | None = None,
    cleanup: Literal["delete", "compact"] | None = None,
    timeout: float | None = None,
) -> Plan[None]:
    """Creates a topic, or changes the given settings of an existing one. Needs the admin role.

    A new topic has 8 partitions and keeps records for seven days, and then until its queues have finished them.
    `retention` is a hard limit in seconds; 0 keeps records forever.
    """
    session = session.limited(timeout)
    body = present(
        partitions=partitions,
        replication_factor=replication_factor,
        min_in_sync=min_in_sync,
        retention_ms=None if retention is None else math.ceil(retention * 1000),
        retention_bytes=retention_bytes,
        cleanup=cleanup,
    )
    yield from session.call(Request("PUT", topic_path(topic), Safety.KEYED, body))


def describe_topic(session: Session, topic: str, *, timeout: float | None = None) -> Plan[dict[str, Any]]:
    """Returns a topic's configuration and partitions, as the gateway describes them."""
    session = session.limited(timeout)
    return session.call(Request("GET", topic_path(topic), Safety.READ))


def delete_topic(session: Session, topic: str, *, timeout: float | None = None) -> Plan[None]:
    """Deletes a topic with all its records. Needs the admin role."""
    session = session.limited(timeout)
    yield from session.call(Request("DELETE", topic_path(topic), Safety.KEYED))


def publish(
    session: Session,
    topic: str,
    value: object,
    *,
    key: str | bytes | None = None,
    headers: Headers | None = None,
    idempotency_key: IdempotencyKey = None,
    timeout: float | None = None,
) -> Plan[Published]:
    """Durably appends one record to an existing topic. Records of one key go to one partition, in order."""
    session = session.limited(timeout)
    is_plain = key is None and headers is None
    entry = encode_value(value) if is_plain else encode(record_document(NewRecord(value, key=key, headers=headers)))
    traced = entry
    if session.traceparent and session.traceparent.endswith("1") and len(entry) <= TRACED_BYTES_MAX:
        traced = encode(_with_trace(record_document(NewRecord(value, key=key, headers=headers)), session.traceparent))
    key_bytes = None if is_plain else _key_bytes(key)
    document = yield from _sharing.append_record(session, topic, key_bytes, entry, traced, idempotency_key)
    place = document["offsets"][0] if "offsets" in document else document
    return Published(place["partition"], place["offset"])


def _with_trace(record: Document, traceparent: str) -> Document:
    """Follows the gateway's rule: a record keeps a trace of its own, and room for one more header."""
    headers = {**record.get("headers", {}), **record.get("headers_base64", {})}
    if "traceparent" not in headers and sum(map(len, headers.values())) + 1 < HEADERS_MAX:
        record.setdefault("headers", {})["traceparent"] = traceparent
    return record


def _key_bytes(key: object) -> bytes | None:
    """A key of another type counts as none here, and the gateway refuses it."""
    if isinstance(key, str):
        return str.encode(key)
    return bytes(memoryview(key)) if isinstance(key, (bytes, bytearray, memoryview)) else None


def publish_many(
    session: Session,
    topic: str,
    records: Iterable[NewRecord],
    *,
    idempotency_key: IdempotencyKey = None,
    timeout: float | None = None,
) -> Plan[list[Published]]:
    """Durably appends records of up to 1 MiB in all. After OutcomeUnknown, some of them may be stored and others not."""
    session = session.limited(timeout)
    records = list(records)
    if any(getattr(record, "delay", None) or getattr(record, "at", None) for record in records):
        raise TypeError("publish_many would append a delayed record now: use publish_many_later")
    body = {"records": [record_document(record) for record in records]}
    if not body["records"]:
        return []
    document = yield from _sharing.write_alone(session, f"{topic_path(topic)}/records", encode(body), idempotency_key)
    return [Published(place["partition"], place["offset"]) for place in document["offsets"]]


def read(
    session: Session,
    topic: str,
    partition: int,
    *,
    offset: int | None = None,
    time: datetime | None = None,
    limit: int = 100,
    wait: float = 0,
    timeout: float | None = None,
) -> Plan[Page]:
    """Returns records of a partition from `offset`, from `time`, or from its first record.

    Waits up to `wait` (30 s at most) for one.
    """
    session = session.limited(timeout)
    if time is not None and (offset is not None or not isinstance(time, datetime) or time.utcoffset() is None):
        raise ValueError(f"time must be a datetime with a time zone, and cannot be combined with offset; found {time!r}")
    moment = time and time.isoformat(timespec="milliseconds")
    query = {"partition": partition, "offset": offset, "time": moment, "limit": limit, "wait_ms": round(wait * 1000)}
    page = yield from session.call(Request("GET", f"{topic_path(topic)}/records", Safety.READ, query=query, wait=wait))
    return Page([Record(**record_fields(document)) for document in page["records"]], page["next_offset"])


class _Records:
    def __init__(self, topic: str, position: str | None, on_loss: Callable[[RecordsLost], object] | None) -> None:
        self._topic = topic
        self._position = position
        self._on_loss = on_loss

    def resume_position(self) -> str | None:
        return self._position

    def translate(self, event: ServerEvent) -> list[StreamedRecord]:
        if event.id is None:
            return []
        self._position = event.id
        if event.name == "reset":
            loss = RecordsLost(f"the stream of topic {self._topic} has a gap: its position no longer exists", event.document)
            loss.position = event.id
            if self._on_loss is None:
                raise loss
            self._on_loss(loss)
        return [StreamedRecord(**record_fields(event.document), position=event.id)] if event.name == "record" else []


def follow(
    session: Session,
    topic: str,
    *,
    start: Literal["latest", "earliest"] = "latest",
    after: str | None = None,
    on_loss: Callable[[RecordsLost], object] | None = None,
    key: str | None = None,
) -> Source[StreamedRecord]:
    """Yields the records of all partitions without end, and without loss or repetition when a gateway fails.

    It begins after the position `after`, or else at `start` as of the first iteration; if connecting is slow, up to a second
    earlier. A gap raises RecordsLost, unless `on_loss` takes the exception instead. With `key` it yields only the records
    that have exactly this key.
    """
    # Any other object would be printed into the URL, and the stream would wait for a key that no record has.
    if not isinstance(key, str | None):
        raise TypeError("a stream can follow only a key of text")
    path, query = f"{topic_path(topic)}/stream", {"from": start, "key": key}
    return subscribe(session, path, query, _Records(topic, after, on_loss), starts_now=start == "latest")
