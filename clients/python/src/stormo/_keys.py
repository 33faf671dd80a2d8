"""Reading and writing keys."""

import copy
import itertools
from collections.abc import Callable, Iterable
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from functools import cached_property
from typing import Any, Literal

from . import _sharing
from ._documents import (
    Document,
    decode_value,
    encode,
    encode_text,
    encode_value,
    optional_time,
    present,
    segment,
    stored_bytes,
    value_member,
)
from ._effects import Plan, Source, Wait
from ._errors import Conflict, NotFound, Refused, StormoError, Unavailable, error_of
from ._session import CONFLICTS_SHARE, IdempotencyKey, Request, Safety, Session, Unsettled, check_header, pause

# This many keys fit into a body of 1 MiB even if each has 512 bytes that all need escapes.
KEYS_PER_READ = 300
# The version of a write that another one replaced at once. It matches no key, whereas `if_version=None` would match all.
SUPERSEDED = "superseded"
# The causes of a 503 that stop a transaction, but perhaps not the write of one key.
TRANSACTION_OBSTACLES = ("read_only", "contended")
# Marks the key of an increment that was sent as a transaction. `POST /kv/increment` has separate keys, and would count it again.
INCREMENT_KEY_PREFIX = "stormo-increment."


@dataclass(frozen=True)
class Entry:
    """A key with its value. `data` is the stored bytes. Versions are either equal or different; they have no order."""

    key: str
    data: bytes
    version: str
    expires_at: datetime | None

    @cached_property
    def value(self) -> Any:
        """The decoded JSON value, or `data` if that is not JSON."""
        return decode_value(self.data)


@dataclass(frozen=True)
class Put:
    """A write for `write_many` or `transact`, with the arguments of `put`."""

    key: str
    value: object
    _: KW_ONLY
    ttl: float | None = None
    if_version: str | None = None
    if_absent: bool = False


@dataclass(frozen=True)
class Delete:
    """A deletion for `write_many` or `transact`, with the arguments of `delete`."""

    key: str
    _: KW_ONLY
    if_version: str | None = None


@dataclass(frozen=True)
class WriteResult:
    """The outcome of one write of `write_many`. `error` is the exception that the single call would have raised."""

    key: str
    version: str | None
    error: StormoError | None


def entry_of(document: Document) -> Entry:
    expires_at = optional_time(document, "expires_at") if "expires_at" in document else None
    return Entry(document["key"], stored_bytes(document), document["version"], expires_at)


def _path(key: str) -> str:
    return f"/kv/{segment(key)}"


def _condition(if_version: str | None, if_absent: bool = False) -> dict[str, str]:
    headers = {"If-None-Match": "*"} if if_absent else {}
    if if_version is not None:
        headers["If-Match"] = f'"{check_header("if_version", if_version)}"'
    return headers


def get(
    session: Session, key: str, *, consistency: Literal["quorum", "one"] = "quorum", timeout: float | None = None
) -> Plan[Entry | None]:
    """Returns a key's entry, or None if it does not exist. With `consistency="one"` the entry may be stale."""
    session = session.limited(timeout)

    def alone() -> Request:
        return Request("GET", _path(key), Safety.READ, query={} if consistency == "quorum" else {"consistency": consistency})

    is_shared = consistency == "quorum" and isinstance(key, str)
    try:
        document = yield from (_sharing.read_key(session, encode_text(key), alone) if is_shared else session.call(alone()))
    except NotFound as error:
        if error.code != "key_not_found":
            raise
        return None
    return None if document.get("status") == 404 else entry_of(document)


def _condition_member(condition: dict[str, str]) -> bytes | None:
    """Returns the headers' condition for an entry of a batch, or None if an entry cannot mean the same."""
    if "If-Match" not in condition:
        return b'"if_absent":true'
    version = condition["If-Match"][1:-1]
    return None if len(condition) > 1 or '"' in version else b'"if_version":%b' % encode_text(version)


def _write(session: Session, key: str, body: bytes | None, condition: dict[str, str], given: IdempotencyKey) -> Plan[Document]:
    """Puts a key, or deletes it if there is no body."""

    def alone() -> Request:
        return Request("PUT" if body else "DELETE", _path(key), Safety.KEYED, body, headers=condition, idempotency_key=given)

    if not isinstance(key, str):
        return session.call(alone())
    change = body[1:] if body else b'"delete":true}'
    if not condition:
        return _sharing.write_key(session, key, b'{"key":%b,%b' % (encode_text(key), change), given, alone)
    if not (member := _condition_member(condition)):
        return session.call(alone())
    return _sharing.write_key_conditionally(session, key, b'{"key":%b,%b,%b' % (encode_text(key), member, change), alone())


def put(
    session: Session,
    key: str,
    value: object,
    *,
    ttl: float | None = None,
    if_version: str | None = None,
    if_absent: bool = False,
    idempotency_key: IdempotencyKey = None,
    timeout: float | None = None,
) -> Plan[str]:
    """Stores bytes as they are, or any other value as JSON, and returns the new version.

    Without `ttl` the key never expires, even if it had an expiry. Raises Conflict if a condition does not hold.
    """
    session = session.limited(timeout)
    body = encode_value(value) if ttl is None else encode({**value_member(value), "ttl": ttl})
    condition = _condition(if_version, if_absent) if if_absent or if_version is not None else {}
    return (yield from _write(session, key, body, condition, idempotency_key))["version"] or SUPERSEDED


def delete(
    session: Session,
    key: str,
    *,
    if_version: str | None = None,
    idempotency_key: IdempotencyKey = None,
    timeout: float | None = None,
) -> Plan[None]:
    """Deletes a key if it exists. Raises Conflict if `if_version` is not its version."""
    session = session.limited(timeout)
    yield from _write(session, key, None, _condition(if_version), idempotency_key)


def compare_and_set(
    session: Session,
    key: str,
    old: object,
    new: object,
    *,
    ttl: float | None = None,
    idempotency_key: IdempotencyKey = None,
    timeout: float | None = None,
) -> Plan[bool]:
    """Stores `new` if the key's value equals `old`, and returns whether it did. `old=None` expects no key."""
    session = session.limited(timeout)
    body = {"key": key, **value_member(old, "old"), **value_member(new, "new"), **present(ttl=ttl)}
    try:
        request = Request("POST", "/kv/cas", Safety.KEYED, encode(body), idempotency_key=idempotency_key)
        yield from _sharing.write_named(session, request, can_recall=True)
    except Conflict as error:
        if error.code != "comparison_failed":
            raise
        return False
    return True


def update(
    session: Session,
    key: str,
    change: Callable[[Any], object],
    *,
    default: object = None,
    ttl: float | None = None,
    timeout: float | None = None,
) -> Plan[Any]:
    """Atomically replaces a key's value by `change(value)`, and returns the new value.

    `change` gets `default` if the key does not exist. It runs again whenever another client wrote first, so it must
    have no side effects. Raises Conflict if that goes on for most of the timeout. The key keeps its expiry unless
    `ttl` is given. Stored bytes that are valid JSON reach `change` decoded; for binary values use `transact_with`.
    """
    session = session.limited(session.timeout if timeout is None else timeout)
    deadline = session.runtime.now() + session.timeout * CONFLICTS_SHARE
    for conflicts in itertools.count():
        entry = yield from get(session, key)
        value = session.call_application(change, entry.value if entry else copy.deepcopy(default))
        try:
            yield from _replace(session, key, entry, value, ttl, deadline)
            break
        except Conflict as error:
            if error.code != "transaction_refused" and (error.code != "precondition_failed" or session.runtime.now() >= deadline):
                raise
        yield Wait(min(pause(conflicts) / 5, max(0, deadline - session.runtime.now())))
    return value


def _replace(session: Session, key: str, entry: Entry | None, value: object, ttl: float | None, deadline: float) -> Plan[None]:
    """Prefers a transaction, whose outcome is known even if its gateway dies. A conditional put reports any lasting error."""
    check = {"key": key, "version": entry.version} if entry else {"key": key, "absent": True}
    expires_at = entry.expires_at if entry and ttl is None else None
    write = {"key": key, **value_member(value), **present(ttl=ttl, keep_ttl=True if expires_at else None)}
    body = {"checks": [check], "writes": [write]}
    try:
        yield from session.call(Request("POST", "/txn", Safety.KEYED, body, gives_up_on=TRANSACTION_OBSTACLES))
        return
    except Refused as error:
        if error.code == "transaction_refused" and session.runtime.now() < deadline:
            raise
    except Unavailable as error:
        if error.code not in TRANSACTION_OBSTACLES:
            raise
    if entry and expires_at:
        kept = {**value_member(value), "expires_at": expires_at.isoformat()}
        yield from session.call(Request("PUT", _path(key), Safety.KEYED, kept, headers=_condition(entry.version)))
        return
    yield from put(session, key, value, ttl=ttl, if_version=entry.version if entry else None, if_absent=not entry)


def increment(
    session: Session,
    key: str,
    by: int = 1,
    *,
    ttl: float | None = None,
    idempotency_key: IdempotencyKey = None,
    timeout: float | None = None,
) -> Plan[int]:
    """Adds to a signed 64-bit integer and returns the sum. A missing key counts as 0, and only then does `ttl` apply."""
    session = session.limited(timeout)
    now = session.runtime.now()
    deadline = now + session.time_left(now)
    if idempotency_key is None or (isinstance(idempotency_key, str) and idempotency_key.startswith(INCREMENT_KEY_PREFIX)):
        write = present(key=key, increment=1 if by is None else by, ttl=ttl)
        if (total := (yield from _increment_in_transaction(session, write, idempotency_key, deadline))) is not None:
            return total
    request = Request("POST", "/kv/increment", Safety.KEYED, present(key=key, by=by, ttl=ttl), idempotency_key=idempotency_key)
    return int((yield from session.send(request, None, deadline)).document["value"])


def _increment_in_transaction(session: Session, write: Document, given: str | None, deadline: float) -> Plan[int | None]:
    """Any gateway can tell a transaction's outcome. Returns None if it has not acted, and never will.

    A given key stems from an unknown outcome, so only a refusal that also holds for that attempt returns None.
    """
    request = Request(
        "POST",
        "/txn",
        Safety.KEYED,
        {"writes": [write]},
        idempotency_key=given,
        gives_up_on=TRANSACTION_OBSTACLES,
        key_prefix=INCREMENT_KEY_PREFIX,
    )
    try:
        reply = yield from session.send(request, Unsettled(may_have_applied=True) if given else None, deadline)
        return int(reply.document["writes"][0]["value"])
    except Refused as error:
        if error.code == "idempotency_key_reused":
            raise
    except Unavailable as error:
        if error.code not in TRANSACTION_OBSTACLES:
            raise
    return None


def touch(session: Session, key: str, ttl: float | None, *, timeout: float | None = None) -> Plan[None]:
    """Lets a key expire `ttl` seconds from now, or never. The version changes. Raises NotFound if the key is gone."""
    session = session.limited(timeout)
    yield from _sharing.write_alone(session, "/kv/touch", encode({"key": key, "ttl": ttl}), None, is_renewal=True)


def delete_prefix(session: Session, prefix: str, *, timeout: float | None = None) -> Plan[int]:
    """Deletes the keys that begin with a non-empty prefix, page by page and not atomically.

    Returns their number, which omits the keys of an attempt whose response was lost. After an error, some keys may be
    gone already; call it again.
    """
    session = session.limited(timeout)
    deleted = 0
    cursor = None
    while True:
        page = yield from session.call(Request("DELETE", "/kv", Safety.KEYED, query={"prefix": prefix, "cursor": cursor}))
        deleted += int(page["deleted"])
        if (cursor := page["next_cursor"]) is None:
            return deleted


def scan(session: Session, prefix: str = "", *, timeout: float | None = None) -> Source[Entry]:
    """Yields the entries under a prefix in the order of their keys. The pages are not one snapshot."""
    session = session.limiting_requests(timeout)
    return session.items("/kv", entry_of, prefix=prefix)


def get_many(session: Session, keys: Iterable[str], *, timeout: float | None = None) -> Plan[dict[str, Entry]]:
    """Returns the entries of those keys that exist. The reads are not one snapshot."""
    session = session.limited(timeout)
    if isinstance(keys, str):
        raise TypeError("expected several keys, found one string")
    return (yield from _read_many(session, list(dict.fromkeys(keys))))


def await_change(session: Session, versions: dict[str, str | None], wait: float) -> Plan[dict[str, Entry]]:
    """Works like `get_many`, once one of the first 1,000 keys has another version or after `wait` seconds."""
    known = {"versions": list(versions.values())[:KEYS_PER_READ], "wait_ms": round(wait * 1000)}
    return _read_many(session, list(versions), wait, known)


def _read_many(session: Session, pending: list[str], wait: float = 0, known: Document | None = None) -> Plan[dict[str, Entry]]:
    entries: dict[str, Entry] = {}
    while pending:
        asked, pending = pending[:KEYS_PER_READ], pending[KEYS_PER_READ:]
        document = yield from session.call(Request("POST", "/kv/batch/read", Safety.READ, {"keys": asked, **(known or {})}, wait=wait))
        wait, known = 0, None
        for key, result in zip(asked, document["results"], strict=True):
            if result["status"] == 200:
                entries[key] = entry_of(result)
            elif result["code"] == "response_too_large":
                pending.append(key)
            # A single read retries a failure, and raises if it lasts.
            elif result["code"] != "key_not_found" and (entry := (yield from get(session, key))):
                entries[key] = entry
    return entries


def write_many(
    session: Session, writes: Iterable[Put | Delete], *, idempotency_key: IdempotencyKey = None, timeout: float | None = None
) -> Plan[list[WriteResult]]:
    """Applies up to 1,000 writes of different keys, 1 MiB in all. Each succeeds or fails alone: check every `error`."""
    session = session.limited(timeout)
    body = {"writes": [_write_document(write) for write in writes]}
    if not body["writes"]:
        return []
    document = yield from session.call(Request("POST", "/kv/batch/write", Safety.KEYED, body, idempotency_key=idempotency_key))
    return [_write_result(result) for result in document["results"]]


def _write_result(result: Document) -> WriteResult:
    if result["status"] >= 300:
        return WriteResult(result["key"], None, error_of(result["status"], result))
    return WriteResult(result["key"], (result["version"] or SUPERSEDED) if "version" in result else None, None)


def _write_document(write: Put | Delete) -> Document:
    common = present(key=write.key, if_version=write.if_version)
    if isinstance(write, Delete):
        return {**common, "delete": True}
    return {**common, **value_member(write.value), **present(ttl=write.ttl, if_absent=write.if_absent or None)}
