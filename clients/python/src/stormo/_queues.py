"""The single requests of work queues."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal

from ._checks import ACK_WAIT, MAX_RUN, RECEIVE_WAIT, RETRY_DELAY, check_choice, check_count, check_number, check_seconds
from ._documents import Document, from_fields, optional_time, present, segment
from ._effects import Plan, Source
from ._interruptions import reraise_interruption
from ._schedules import time_text
from ._session import Request, Safety, Session, log
from ._topics import Record, record_fields

# The most receipts or ids in one request.
BATCH_MAX = 1000
ATTEMPTS_MAX = 10_000
PRIORITIES_MAX = 16
# A dead letter keeps 1,024 bytes of its reason.
REASON_CHARACTERS_MAX = 1024


@dataclass(frozen=True)
class Message(Record):
    """One delivery of a record. `attempt` counts from 1, and `id` stays the same across attempts and redrives.

    `alone` means that earlier workers have died with the message: run no other job in this process meanwhile.
    """

    receipt: str
    attempt: int
    queue: str = field(default="", kw_only=True, repr=False, compare=False)
    id: str = field(default="", kw_only=True, compare=False)
    alone: bool = field(default=False, kw_only=True, repr=False, compare=False)


@dataclass(frozen=True, kw_only=True)
class PeekedMessage:
    """A message of `peek`. One in flight has a `deadline` and an `age`, a delayed one `deliver_at`, and a dead one `dead_at`."""

    id: str
    state: str
    attempt: int
    # None if retention or compaction has removed it from the topic.
    record: Record | None
    age: float | None
    deadline: datetime | None
    deliver_at: datetime | None
    # Why the last attempt of a dead or delayed message failed.
    reason: str | None
    dead_at: datetime | None = None


def reason_text(reason: object) -> str | None:
    """Returns a text that the gateway accepts, for any reason. An exception becomes its type and message."""
    if reason is None:
        return None
    try:
        text = f"{type(reason).__name__}: {reason}".removesuffix(": ") if isinstance(reason, BaseException) else str(reason)
    except Exception as error:  # noqa: BLE001 (a broken __str__ must not leave the job unsettled)
        reraise_interruption(error)
        text = type(reason).__name__
    return text[:REASON_CHARACTERS_MAX].encode(errors="backslashreplace").decode()


def _path(queue: str) -> str:
    return f"/queues/{segment(queue)}"


def _settings(
    ack_wait: float | None,
    attempts: float | None,
    backoff: Sequence[float] | None,
    dead_letters: str | None,
    max_run: float | None,
) -> Document:
    steps = None if backoff is None else list(backoff)
    check_seconds("ack_wait", ack_wait, ACK_WAIT)
    check_seconds("max_run", None if max_run == math.inf else max_run, MAX_RUN)
    for step in steps or []:
        check_seconds("a step of backoff", step, RETRY_DELAY)
    if attempts == math.inf:
        attempts = 0
    elif attempts is not None:
        check_count("max_attempts", attempts, ATTEMPTS_MAX)
    body = present(ack_wait_sec=ack_wait, max_attempts=attempts, backoff_sec=steps, dead_letter_topic=dead_letters)
    return body | ({"max_run_sec": None} if max_run == math.inf else present(max_run_sec=max_run))


def create_queue(
    session: Session,
    queue: str,
    topic: str,
    *,
    start: Literal["earliest", "latest"] | None = None,
    ack_wait: float | None = None,
    max_attempts: float | None = None,
    backoff: Sequence[float] | None = None,
    ordered: bool = False,
    dead_letter_topic: str | None = None,
    max_run: float | None = None,
    owns_topic: bool = False,
    timeout: float | None = None,
) -> Plan[None]:
    """Creates a queue on an existing topic. Raises Conflict if the queue exists and differs in `ordered` or a given setting.

    By default a worker has 30 s to settle a message, and a message gets 5 attempts with a backoff of 1, 10 and 60 s.
    With `ordered`, the records of one key go to one worker at a time, in order. An attempt fails after `max_run` seconds.
    With `owns_topic`, the queue creates the topic, which keeps only unsettled messages, and `max_attempts` may be `math.inf`.
    """
    session = session.limited(timeout)
    check_choice("start", start, "earliest", "latest")
    body = _settings(ack_wait, max_attempts, backoff, dead_letter_topic, max_run)
    body |= present(topic=topic, ordered=ordered, owns_topic=owns_topic or None, **{"from": start})
    yield from session.call(Request("PUT", _path(queue), Safety.KEYED, body))


def describe_queue(session: Session, queue: str, *, timeout: float | None = None) -> Plan[dict[str, Any]]:
    """Returns a queue's settings and its counts: `ready`, `in_flight`, `delayed`, `settled`, `dead` and `dead_open`."""
    session = session.limited(timeout)
    return session.call(Request("GET", _path(queue), Safety.READ))


def delete_queue(session: Session, queue: str, *, timeout: float | None = None) -> Plan[None]:
    """Deletes a queue. Its open dead letters stay, and so does its topic unless the queue owns it."""
    session = session.limited(timeout)
    yield from session.call(Request("DELETE", _path(queue), Safety.KEYED))


def purge_queue(session: Session, queue: str, *, timeout: float | None = None) -> Plan[None]:
    """Drops all ready, in-flight and delayed messages, and the scheduled ones if the queue owns its topic."""
    session = session.limited(timeout)
    yield from session.call(Request("POST", f"{_path(queue)}/purge", Safety.KEYED))


def seek_queue(
    session: Session,
    queue: str,
    to: Literal["earliest", "latest"] | int | datetime,
    *,
    partition: int | None = None,
    timeout: float | None = None,
) -> Plan[None]:
    """Moves a queue, or one of its partitions, to either end of its topic, to an offset or to a time.

    Every record from there on is delivered afresh, even if it was acknowledged, and no earlier one is. For an offset outside a
    partition's records, the queue goes to their nearer end, and the client logs a warning.
    """
    session = session.limited(timeout)
    check_number("partition", partition)
    body = _seek_target(to) | present(partition=partition)
    document = yield from session.call(Request("POST", f"{_path(queue)}/seek", Safety.KEYED, body))
    went = [f"{place['partition']}@{place['offset']}" for place in document["positions"] if place["offset"] != to]
    if went and "offset" in body:
        log.warning("queue %s: offset %s is outside the records, so the seek went to %s", queue, to, ", ".join(went))


def _seek_target(to: object) -> Document:
    if isinstance(to, datetime):
        return {"time": time_text("to", to)}
    if to in ("earliest", "latest"):
        return {"to": to}
    if isinstance(to, int) and not isinstance(to, bool) and to >= 0:
        return {"offset": to}
    raise ValueError(f'to must be "earliest", "latest", an offset from 0 or a datetime, not {to!r}')


def alter_queue(
    session: Session,
    queue: str,
    *,
    ack_wait: float | None = None,
    max_attempts: float | None = None,
    backoff: Sequence[float] | None = None,
    dead_letter_topic: str | None = None,
    max_run: float | None = None,
    paused: bool | None = None,
    timeout: float | None = None,
) -> Plan[dict[str, Any]]:
    """Changes the given settings and returns the queue, whose progress stays. `max_run=math.inf` removes that limit.

    A paused queue hands out nothing, but its running jobs can be extended and settled.
    """
    session = session.limited(timeout)
    body = _settings(ack_wait, max_attempts, backoff, dead_letter_topic, max_run) | present(paused=paused)
    return session.call(Request("PATCH", _path(queue), Safety.KEYED, body))


def peek(
    session: Session, queue: str, state: Literal["in_flight", "delayed", "dead"], *, timeout: float | None = None
) -> Source[PeekedMessage]:
    """Yields the messages in one state without taking them."""
    session = session.limiting_requests(timeout)
    check_choice("state", state, "in_flight", "delayed", "dead")
    return session.items(f"{_path(queue)}/messages", _peeked, state=state)


def _peeked(item: Document) -> PeekedMessage:
    return PeekedMessage(
        record=Record(**record_fields(item)) if "timestamp" in item else None,
        id=item["id"],
        state=item["state"],
        attempt=item["attempt"],
        age=item.get("age_sec"),
        deadline=optional_time(item, "deadline"),
        deliver_at=optional_time(item, "deliver_at"),
        reason=item.get("reason"),
        dead_at=optional_time(item, "dead_at"),
    )


def redrive(session: Session, queue: str, ids: Iterable[str] | None = None, *, timeout: float | None = None) -> Plan[int]:
    """Returns the dead letters with these ids, or all that exist now, to this queue only. The result is their number."""
    session = session.limited(timeout)
    return _close_letters(session, f"{_path(queue)}/redrive", ids)


def discard(session: Session, queue: str, ids: Iterable[str] | None = None, *, timeout: float | None = None) -> Plan[int]:
    """Drops the dead letters with these ids, or all that exist now. The result is their number."""
    session = session.limited(timeout)
    return _close_letters(session, f"{_path(queue)}/discard", ids)


def _close_letters(session: Session, path: str, ids: Iterable[str] | None) -> Plan[int]:
    if isinstance(ids, str):
        raise TypeError("expected a list of ids, found one string")
    listed = list(ids or [])
    bodies: list[Document] = [{"ids": listed[at : at + BATCH_MAX]} for at in range(0, len(listed), BATCH_MAX)]
    count = 0
    for body in [{}] if ids is None else bodies:
        has_more = True
        while has_more:
            document = yield from session.call(Request("POST", path, Safety.KEYED, body))
            count, has_more = count + document["count"], document["more"]
            body |= present(until=document.get("until"))
    return count


def queue_names(queues: str | Sequence[str]) -> list[str]:
    if not (names := [queues] if isinstance(queues, str) else list(queues)):
        raise ValueError("expected at least one queue")
    check_count("the number of queues", len(names), PRIORITIES_MAX)
    return names


def send_receive(
    session: Session, queues: list[str], limit: int, wait: float, ack_wait: float | None, acks: list[str], max_per_key: int
) -> Plan[Document]:
    """Also acknowledges the receipts in `acks`. The messages of a lost response come again after their deadline."""
    path, several = ("/receive", queues) if len(queues) > 1 else (f"{_path(queues[0])}/receive", None)
    body = present(queues=several, max=limit, wait_ms=math.ceil(wait * 1000), ack_wait_sec=ack_wait, ack=acks or None)
    # Gateways before version 0.6.0 refuse even the default.
    if max_per_key > 1:
        body["max_per_key"] = max_per_key
    return session.call(Request("POST", path, Safety.READ, body, wait=wait))


def message_fields(item: Document, queue: str) -> Document:
    """Returns all fields of `Message`."""
    fields = record_fields(item)
    fields["receipt"], fields["attempt"] = item["receipt"], item["attempt"]
    fields["queue"], fields["id"], fields["alone"] = item.get("queue", queue), item.get("id", ""), item.get("alone", False)
    return fields


def send_receipts(
    session: Session, queue: str, action: str, messages: Iterable[Message], timeout: float | None = None, **members: object
) -> Plan[list[Message]]:
    """Sends the messages' receipts, and returns the messages whose receipts are stale."""
    by_receipt = {message.receipt: message for message in messages}
    if not by_receipt:
        return []
    body = present(receipts=list(by_receipt), **members)
    document = yield from session.call(Request("POST", f"{_path(queue)}/{action}", Safety.REPEATABLE, body, timeout=timeout))
    return [by_receipt[receipt] for receipt in document.get("stale", [])]


def receive(
    session: Session,
    queue: str | Sequence[str],
    *,
    limit: int = 1,
    wait: float = 0,
    ack_wait: float | None = None,
    max_per_key: int = 1,
    timeout: float | None = None,
) -> Plan[list[Message]]:
    """Takes up to `limit` messages, waiting up to `wait` seconds for the first. The caller extends and settles them.

    Given several queues, it takes from the first that has a message. An ordered queue returns up to `max_per_key` messages of
    one key, oldest first. If one of them fails, release the later ones.
    """
    session = session.limited(timeout)
    names = queue_names(queue)
    check_count("limit", limit, BATCH_MAX)
    check_count("max_per_key", max_per_key, BATCH_MAX)
    check_seconds("wait", wait, RECEIVE_WAIT)
    check_seconds("ack_wait", ack_wait, ACK_WAIT)
    document = yield from send_receive(session, names, limit, wait, ack_wait, [], max_per_key)
    return [from_fields(Message, message_fields(item, names[0])) for item in document["messages"]]


def ack(session: Session, queue: str, messages: Iterable[Message], *, timeout: float | None = None) -> Plan[list[Message]]:
    """Durably acknowledges messages. Returns the stale ones, which another worker may have by now."""
    session = session.limited(timeout)
    return send_receipts(session, queue, "ack", messages)


def nack(
    session: Session,
    queue: str,
    messages: Iterable[Message],
    *,
    delay: float | None = None,
    reason: object = None,
    timeout: float | None = None,
) -> Plan[list[Message]]:
    """Has messages delivered again after `delay` seconds, or after the queue's backoff. Returns the stale ones."""
    session = session.limited(timeout)
    check_seconds("delay", delay, RETRY_DELAY)
    return send_receipts(session, queue, "nack", messages, delay_sec=delay, reason=reason_text(reason))


def extend(
    session: Session, queue: str, messages: Iterable[Message], *, ack_wait: float | None = None, timeout: float | None = None
) -> Plan[list[Message]]:
    """Moves the messages' deadline to `ack_wait` seconds from now. Returns the stale ones."""
    session = session.limited(timeout)
    check_seconds("ack_wait", ack_wait, ACK_WAIT)
    return send_receipts(session, queue, "extend", messages, ack_wait_sec=ack_wait)


def release(session: Session, queue: str, messages: Iterable[Message], *, timeout: float | None = None) -> Plan[list[Message]]:
    """Returns messages that were not begun, without counting their attempt. Returns the stale ones."""
    session = session.limited(timeout)
    return send_receipts(session, queue, "release", messages)


def reject(
    session: Session, queue: str, messages: Iterable[Message], reason: object, *, timeout: float | None = None
) -> Plan[list[Message]]:
    """Sends messages to the dead-letter topic. Returns the stale ones."""
    session = session.limited(timeout)
    return send_receipts(session, queue, "reject", messages, reason=reason_text(reason))
