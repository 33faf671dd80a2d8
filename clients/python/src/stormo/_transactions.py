"""Transactions over keys, records and acknowledgements."""

import itertools
from collections.abc import Callable, Iterable, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Any, TypeAlias

from ._documents import Document, encode, present, value_member
from ._effects import Plan, Wait
from ._errors import Conflict
from ._jobs import acknowledged_by, withdraw_acks
from ._keys import Delete, Entry, Put, entry_of
from ._locks import Lock
from ._queues import Message
from ._schedules import timing_members
from ._session import CONFLICTS_SHARE, IdempotencyKey, Request, Safety, Session, pause
from ._sharing import commit_transaction
from ._topics import Headers, NewRecord, record_document


@dataclass(frozen=True)
class Absent:
    """A check that a key does not exist."""

    key: str


@dataclass(frozen=True)
class HasVersion:
    """A check that a key has this version."""

    key: str
    version: str


@dataclass(frozen=True)
class HasValue:
    """A check that a key's value equals this one, as in `compare_and_set`: None expects no key."""

    key: str
    value: object


@dataclass(frozen=True)
class Increment:
    """A write with the arguments of `increment`. A sum below `min` refuses the transaction."""

    key: str
    by: int = 1
    _: KW_ONLY
    min: int | None = None
    ttl: float | None = None


@dataclass(frozen=True)
class Publish:
    """A record with the arguments of `publish` or `publish_later`.

    The new version of the written key `version_of` becomes its header `version`.
    """

    topic: str
    value: object
    _: KW_ONLY
    key: str | bytes | None = None
    headers: Headers | None = None
    version_of: str | None = None
    delay: float | None = None
    at: datetime | None = None
    id: str | None = None


@dataclass(frozen=True)
class Cancel:
    """The cancellation of a delayed record, as in `cancel_scheduled`. It has no effect unless that record waits."""

    topic: str
    id: str


# A lock stands for the check that it is still held.
Check: TypeAlias = Absent | HasVersion | HasValue | Lock[Any]
Write: TypeAlias = Put | Delete | Increment


@dataclass(frozen=True, kw_only=True)
class Changes:
    """The arguments of `transact` that the function of `transact_with` returns."""

    checks: Sequence[Check] = ()
    writes: Sequence[Write] = ()
    records: Sequence[Publish] = ()
    acks: Sequence[Message] = ()
    cancels: Sequence[Cancel] = ()


@dataclass(frozen=True)
class Written:
    """The result of one write. A deletion has no `version`, and only an increment has a `value`: its sum."""

    key: str
    version: str | None
    value: int | None


@dataclass(frozen=True)
class Committed:
    """The result of a transaction. `pending` means that a partition gets its records later."""

    reads: list[Entry | None]
    writes: list[Written]
    pending: bool


def transact(
    session: Session,
    *,
    checks: Iterable[Check] = (),
    reads: Iterable[str] = (),
    writes: Iterable[Write] = (),
    records: Iterable[Publish] = (),
    acks: Iterable[Message] = (),
    cancels: Iterable[Cancel] = (),
    wait_for_records: bool = True,
    idempotency_key: IdempotencyKey = None,
    timeout: float | None = None,
) -> Plan[Committed]:
    """Writes keys, publishes or cancels records, and acknowledges messages: all of that, or nothing.

    Checks and reads see the state before the writes, and a key that does not exist is read as None. Raises Conflict if a
    check, an increment or a receipt fails; `problem["failures"]` names each. The conditions of `Put` and `Delete` count
    as further checks, after those in `checks`.

    A worker never acknowledges a job in `acks`. Unless a transaction commits or the body rejects it, it is delivered again.

    With `wait_for_records=False` the call may return right after the commit, and the records reach their topics later.
    """
    session = session.limited(timeout)
    writes, acks = list(writes), list(acks)

    def commit() -> Plan[Document]:
        if not isinstance(wait_for_records, bool):
            raise TypeError(f"wait_for_records must be a bool, not {type(wait_for_records).__name__}")
        body = {
            "checks": [_check_document(check) for check in [*checks, *_conditions(writes)]],
            "writes": [_write_document(write) for write in writes],
            "records": [_publish_document(record) for record in records],
            "acks": [{"queue": message.queue, "receipt": message.receipt} for message in acks],
            "cancels": [_cancel_document(cancel) for cancel in cancels],
            "reads": _key_list(reads),
        }
        body = {name: entries for name, entries in body.items() if entries}
        if body.keys() <= {"checks", "reads"}:
            return (yield from session.call(Request("POST", "/txn", Safety.READ, body)))
        text, headers = encode(body), {} if wait_for_records else {"Prefer": "respond-async"}
        request = Request("POST", "/txn", Safety.KEYED, text, headers=headers, idempotency_key=idempotency_key)
        if "reads" in body or idempotency_key is not None or session.traceparent:
            return (yield from session.call(request))
        return (yield from commit_transaction(session, request, text))

    document = yield from acknowledged_by(commit(), acks)
    results = zip(writes, document["writes"], strict=True)
    return Committed(
        [None if read.get("absent") else entry_of(read) for read in document["reads"]],
        [Written(write.key, result.get("version"), result.get("value")) for write, result in results],
        document.get("pending", False),
    )


def transact_with(
    session: Session,
    keys: Iterable[str],
    decide: Callable[..., Changes | None],
    *,
    wait_for_records: bool = True,
    timeout: float | None = None,
) -> Plan[Committed]:
    """Reads keys at one moment, and commits the `Changes` that `decide` returns unless one of the keys has changed meanwhile.

    `decide` is a plain function with one argument per key: its `Entry`, or None. It may return None to change nothing. It
    runs again whenever another client wrote first, so it must have no side effects. Raises Conflict if that goes on for
    most of the timeout, or if the changes themselves are refused. The result's `reads` are the last arguments of `decide`.
    `wait_for_records` is as in `transact`. Only the `acks` of the last run count.
    """
    session = session.limited(session.timeout if timeout is None else timeout)
    keys = _key_list(keys)
    deadline = session.runtime.now() + session.timeout * CONFLICTS_SHARE
    acks: list[Message] = []
    for conflicts in itertools.count():
        seen = yield from transact(session, reads=keys, wait_for_records=wait_for_records)
        changes = session.call_application(decide, *seen.reads)
        if not isinstance(changes, Changes | None):
            raise TypeError(f"the function must return stormo.Changes or None, not {type(changes).__name__}")
        # Not earlier: if this run fails before its decision, the jobs of the outdated one must still be delivered again.
        withdraw_acks(acks)
        if changes is None:
            return seen
        checks, acks = list(changes.checks), list(changes.acks)
        guards = {f"checks[{len(checks) + index}]" for index in range(len(keys))}
        checks += [HasVersion(key, entry.version) if entry else Absent(key) for key, entry in zip(keys, seen.reads, strict=True)]
        try:
            result = yield from transact(
                session,
                checks=checks,
                writes=changes.writes,
                records=changes.records,
                acks=acks,
                cancels=changes.cancels,
                wait_for_records=wait_for_records,
            )
            break
        except Conflict as refusal:
            is_outdated = any(failure["entry"] in guards for failure in refusal.problem.get("failures", []))
            if not is_outdated or session.runtime.now() >= deadline:
                raise
        yield Wait(min(pause(conflicts) / 5, max(0, deadline - session.runtime.now())))
    return Committed(seen.reads, result.writes, result.pending)


def _key_list(keys: Iterable[str]) -> list[str]:
    if isinstance(keys, str):
        raise TypeError("expected a list of keys, found one string")
    return list(keys)


def _conditions(writes: list[Write]) -> Iterable[Check]:
    for write in writes:
        if isinstance(write, Put | Delete) and write.if_version is not None:
            yield HasVersion(write.key, write.if_version)
        if isinstance(write, Put) and write.if_absent:
            yield Absent(write.key)


def _check_document(check: Check) -> Document:
    match check:
        case Absent(key):
            return {"key": key, "absent": True}
        case HasVersion(key, version):
            return {"key": key, "version": version}
        case HasValue(key, value):
            return {"key": key, **value_member(value)}
        case Lock():
            return {"lock": check.name, "token": check.token}
    raise TypeError(f"a check must be Absent, HasVersion, HasValue or a Lock, not {type(check).__name__}")


def _write_document(write: Write) -> Document:
    match write:
        case Put(key, value):
            return {"key": key, **value_member(value), **present(ttl=write.ttl)}
        case Delete(key):
            return {"key": key, "delete": True}
        case Increment(key, by):
            if by is None:
                raise TypeError("by must be a whole number, not None")
            return present(key=key, increment=by, min=write.min, ttl=write.ttl)
    raise TypeError(f"a write must be Put, Delete or Increment, not {type(write).__name__}")


def _cancel_document(cancel: Cancel) -> Document:
    if not isinstance(cancel, Cancel):
        raise TypeError(f"a transaction's cancellation must be Cancel, not {type(cancel).__name__}")
    return {"topic": cancel.topic, "id": cancel.id}


def _publish_document(record: Publish) -> Document:
    if not isinstance(record, Publish):
        raise TypeError(f"a transaction's record must be Publish, not {type(record).__name__}")
    content = record_document(NewRecord(record.value, key=record.key, headers=record.headers))
    return (
        content | timing_members(record.delay, record.at, record.id) | present(topic=record.topic, version_of=record.version_of)
    )
