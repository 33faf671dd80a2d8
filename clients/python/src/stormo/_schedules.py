"""Records that are appended later: once, or at the times of a cron expression."""

from collections.abc import Iterable
from dataclasses import KW_ONLY, dataclass
from datetime import datetime, timezone
from functools import cached_property
from typing import Any, Literal

from ._checks import RECORD_DELAY, check_choice, check_seconds
from ._documents import Document, encode, parse_time, present, segment
from ._effects import Plan, Source
from ._errors import NotFound, OutcomeUnknown
from ._session import IdempotencyKey, Request, Safety, Session
from ._sharing import write_named
from ._topics import Headers, NewRecord, content_fields, record_document, record_value, topic_path


@dataclass(frozen=True)
class DelayedRecord:
    """A record for `publish_many_later`, with the arguments of `publish_later`."""

    value: object
    _: KW_ONLY
    delay: float | None = None
    at: datetime | None = None
    id: str | None = None
    key: str | bytes | None = None
    headers: Headers | None = None


@dataclass(frozen=True)
class Scheduled:
    """The id and the time of a record that waits."""

    id: str
    deliver_at: datetime


@dataclass(frozen=True)
class ScheduledRecord(Scheduled):
    """A waiting record with its content, as in `Record`."""

    key: str | bytes | None
    data: bytes
    headers: Headers

    @cached_property
    def value(self) -> Any:
        """The decoded JSON value, or `data` if that is not JSON."""
        return record_value(self.key, self.data)


def time_text(name: str, time: datetime | None) -> str | None:
    if time is not None and (not isinstance(time, datetime) or time.utcoffset() is None):
        raise ValueError(f"{name} must be a datetime with a time zone, not {time!r}")
    return None if time is None else time.astimezone(timezone.utc).isoformat()


def timing_members(delay: float | None, at: datetime | None, id: str | None) -> Document:
    members = present(delay_sec=delay, deliver_at=time_text("at", at), id=id)
    if members and (delay is None) == (at is None):
        raise ValueError("a delayed record needs either delay or at")
    check_seconds("delay", delay, RECORD_DELAY)
    if at and (at - datetime.now(timezone.utc)).total_seconds() > RECORD_DELAY[1]:
        raise ValueError(f"at must be within ten years from now, not {at}")
    return members


def publish_later(
    session: Session,
    topic: str,
    value: object,
    *,
    delay: float | None = None,
    at: datetime | None = None,
    id: str | None = None,
    key: str | bytes | None = None,
    headers: Headers | None = None,
    idempotency_key: IdempotencyKey = None,
    timeout: float | None = None,
) -> Plan[Scheduled]:
    """Stores a record that is appended once, after `delay` seconds or `at` a time. It replaces a waiting record of the same `id`."""
    session = session.limited(timeout)
    records = [DelayedRecord(value, delay=delay, at=at, id=id, key=key, headers=headers)]
    return (yield from publish_many_later(session, topic, records, idempotency_key=idempotency_key))[0]


def publish_many_later(
    session: Session,
    topic: str,
    records: Iterable[DelayedRecord],
    *,
    idempotency_key: IdempotencyKey = None,
    timeout: float | None = None,
) -> Plan[list[Scheduled]]:
    """Stores records of up to 1 MiB in all, each with its own time."""
    session = session.limited(timeout)
    if not (documents := [_delayed_document(record) for record in records]):
        return []
    body = encode({"records": documents})
    request = Request("POST", f"{topic_path(topic)}/records", Safety.KEYED, body, idempotency_key=idempotency_key)
    # The gateway derives the record's id and time from a named write id.
    is_eligible = len(documents) == 1 and "delay_sec" in documents[0] and "id" not in documents[0]
    stored = yield from write_named(session, request, is_eligible=is_eligible, subject="delayed records")
    return [Scheduled(entry["id"], parse_time(entry["deliver_at"])) for entry in stored["offsets"]]


def _delayed_document(record: DelayedRecord) -> Document:
    if (record.delay is None) == (record.at is None):
        raise ValueError("a delayed record needs either delay or at")
    content = record_document(NewRecord(record.value, key=record.key, headers=record.headers))
    return content | timing_members(record.delay, record.at, record.id)


def scheduled(session: Session, topic: str, *, timeout: float | None = None) -> Source[ScheduledRecord]:
    """Yields a topic's waiting records, the earliest first."""
    session = session.limiting_requests(timeout)
    return session.items(
        f"{topic_path(topic)}/scheduled",
        lambda item: ScheduledRecord(item["id"], parse_time(item["deliver_at"]), **content_fields(item)),
    )


def cancel_scheduled(session: Session, topic: str, id: str, *, timeout: float | None = None) -> Plan[bool]:
    """Cancels a waiting record. Returns False if none has this id, as after the record was appended."""
    session = session.limited(timeout)
    try:
        yield from session.call(Request("DELETE", f"{topic_path(topic)}/scheduled/{segment(id)}", Safety.KEYED))
    except NotFound as error:
        if error.code != "record_not_found":
            raise
        if error.follows_lost_attempt:
            raise OutcomeUnknown(f"the record {id!r} no longer waits: it was either cancelled or appended") from error
        return False
    return True


def _path(name: str) -> str:
    return f"/schedules/{segment(name)}"


def put_schedule(
    session: Session,
    name: str,
    topic: str,
    value: object,
    *,
    cron: str,
    time_zone: str | None = None,
    missed: Literal["one", "skip", "all"] | None = None,
    key: str | bytes | None = None,
    headers: Headers | None = None,
    timeout: float | None = None,
) -> Plan[dict[str, Any]]:
    """Creates or replaces a schedule, which publishes the record at each time of a five-field cron expression, and returns it.

    `time_zone` is UTC by default. `missed` says how many of the times that passed during an outage are published afterwards.
    """
    session = session.limited(timeout)
    check_choice("missed", missed, "one", "skip", "all")
    record = record_document(NewRecord(value, key=key, headers=headers))
    body = present(topic=topic, cron=cron, time_zone=time_zone, missed=missed, record=record)
    return session.call(Request("PUT", _path(name), Safety.KEYED, body))


def describe_schedule(session: Session, name: str, *, timeout: float | None = None) -> Plan[dict[str, Any]]:
    """Returns a schedule's settings and its `next` five times, as the gateway describes them."""
    session = session.limited(timeout)
    return session.call(Request("GET", _path(name), Safety.READ))


def delete_schedule(session: Session, name: str, *, timeout: float | None = None) -> Plan[None]:
    """Deletes a schedule. The records that it has published stay."""
    session = session.limited(timeout)
    yield from session.call(Request("DELETE", _path(name), Safety.KEYED))


def schedules(session: Session, *, timeout: float | None = None) -> Source[dict[str, Any]]:
    """Yields the schedules by name."""
    session = session.limiting_requests(timeout)
    return session.items("/schedules", dict)
