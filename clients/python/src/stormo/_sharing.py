"""The cheap first attempt of gets, puts, deletes and publishes, which concurrent calls share (ADRs 55 and 56).

That attempt is made once. A call that it does not settle continues alone on its own route, so errors and retries are each call's own.
"""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any, NamedTuple, TypeAlias

from ._batching import BATCH_BYTES_MAX, Batcher, Call
from ._documents import Document, exact, segment
from ._effects import Await, Plan
from ._errors import StormoError
from ._session import ATTEMPT_MAX, BATCHERS_MAX, CONNECT_MAX, IdempotencyKey, Request, Safety, Session, Unsettled
from ._write_ids import is_write_id, refuses_parameter

# The calls of a shared read continue alone after this many seconds, so that a slow key does not hold up the others.
SHARED_READ_MAX = 1.0
DEADLINE_MARGIN_MAX = 1.0
# Unlike the route of one key, that of many takes no body over 1 MiB.
KEY_ENTRY_BYTES_MAX = 1_000_000

# A call's element of the response, or what its further attempts must know.
Outcome: TypeAlias = Document | Unsettled


class Route(NamedTuple):
    path: str
    # The name of the request's list.
    member: bytes
    has_write_id: bool

    def body(self, entries: list[bytes]) -> bytes:
        return b'{"%b":[%b]}' % (self.member, b",".join(entries))


_READS = Route("/kv/batch/read", b"keys", has_write_id=False)
_WRITES = Route("/kv/batch/write", b"writes", has_write_id=True)
_WRITES_WITHOUT_ID = _WRITES._replace(has_write_id=False)


def read_key(session: Session, entry: bytes, alone: Callable[[], Request]) -> Plan[Document]:
    """A missing key either raises NotFound or returns an entry with the status 404."""
    return _perform(session, _READS, entry, None, alone)


def write_key(session: Session, key: str, entry: bytes, given: IdempotencyKey, alone: Callable[[], Request]) -> Plan[Document]:
    if (given is not None and given is not False) or len(entry) > KEY_ENTRY_BYTES_MAX:
        return _send_alone(session, alone())
    return _perform(session, _WRITES if given is None else _WRITES_WITHOUT_ID, entry, exact(key), alone)


@lru_cache(maxsize=BATCHERS_MAX)
def _records_route(topic: str, has_write_id: bool) -> Route:
    return Route(f"/topics/{segment(topic)}/records", b"records", has_write_id)


def append_record(session: Session, topic: str, key: bytes | None, entry: bytes, given: IdempotencyKey) -> Plan[Document]:
    """Returns either the record's place, or a response whose `offsets` has it."""
    route = _records_route(exact(topic), given is None)

    def alone() -> Request:
        return Request("POST", route.path, Safety.KEYED, route.body([entry]), idempotency_key=given)

    return _perform(session, route, entry, key, alone) if given is None or given is False else _send_alone(session, alone())


def append_records(session: Session, path: str, body: bytes, given: IdempotencyKey) -> Plan[Document]:
    """Publishes the records of one call, which shares its request with no other."""
    request, now = Request("POST", path, Safety.KEYED, body, idempotency_key=given), session.runtime.now()
    if given is not None or not (write_id := session.write_ids.make(now)):
        return (yield from _send_alone(session, request))
    outcome = yield from _attempt(session, path, body, write_id, session.timeout, has_priority=False)
    return (
        (yield from session.send(request, outcome, now + session.timeout)).document if isinstance(outcome, Unsettled) else outcome
    )


def _send_alone(session: Session, request: Request) -> Plan[Document]:
    key = request.idempotency_key
    earlier = Unsettled(may_have_applied=True, retry_id=exact(key)) if key and is_write_id(key) else None
    return (yield from session.send(request, earlier)).document


def _perform(
    session: Session, route: Route, entry: bytes, key: str | bytes | None, alone: Callable[[], Request]
) -> Plan[Document]:
    now = session.runtime.now()
    if route.has_write_id and session.write_ids.are_unsupported(now):
        return (yield from session.call(alone()))
    call = Call(entry, key, now + session.timeout)
    batcher = session.batcher(route, _make_batcher)
    outcome: Outcome | None = None
    try:
        is_small = len(entry) <= BATCH_BYTES_MAX
        if is_small and batcher.enter(call):
            outcome = yield Await(call.promise)
        elif route.has_write_id and (write_id := session.write_ids.make(now)):
            whole = yield from _attempt(
                session, route.path, route.body([entry]), write_id, session.timeout, has_priority=is_small
            )
            (outcome,) = _split(route, [call], whole, write_id)
        if isinstance(outcome, dict):
            return outcome
        return (yield from session.send(alone(), outcome, call.deadline)).document
    finally:
        batcher.leave(call)


def _make_batcher(session: Session, route: Route) -> Batcher:
    margin = min(DEADLINE_MARGIN_MAX, session.timeout / 4)
    return Batcher(session.runtime, partial(_send_batch, session, route), route.member == _WRITES.member, margin)


def _attempt(
    session: Session, path: str, body: bytes, write_id: str | None, seconds: float, *, has_priority: bool = True
) -> Plan[Outcome]:
    outcome = yield from session.attempt(f"{path}?first={write_id}" if write_id else path, body, seconds, has_priority)
    if isinstance(outcome, Unsettled):
        if refuses_parameter(outcome.problem, "first"):
            session.write_ids.forget(session.runtime.now())
        if outcome.may_have_applied:
            return replace(outcome, retry_id=write_id)
        # A gateway also refuses an id that was too long on its way, which is no reason to wait.
        if write_id and outcome.problem.get("status") == 503:
            return replace(outcome, outage=None)
    return outcome


def _send_batch(session: Session, route: Route, calls: list[Call]) -> Plan[None]:
    now, write_id = session.runtime.now, None
    deadline = min([call.deadline for call in calls])
    if route.has_write_id:
        if session.write_ids.is_outdated(now()):
            yield from session.attempt("/health", None, min(CONNECT_MAX, (deadline - now()) / 2), has_priority=True)
            calls = [call for call in calls if call.is_awaited]
        if not calls or not (write_id := session.write_ids.make(now())):
            return
    body = route.body([call.entry for call in calls])
    # This outcome stands if the plan is cancelled.
    whole: Outcome = Unsettled(may_have_applied=True)
    try:
        seconds = min(deadline - now(), SHARED_READ_MAX if route is _READS else ATTEMPT_MAX)
        whole = yield from _attempt(session, route.path, body, write_id, seconds)
        if isinstance(whole, Unsettled) and whole.retry_id and route.member == b"records" and len(calls) > 1:
            whole = yield from _retry_records(session, route, calls, whole, min(ATTEMPT_MAX, (deadline - now()) / 2))
    except GeneratorExit:
        # Garbage collection ends the plan only after its event loop, where no call waits any more.
        calls = []
        raise
    finally:
        for call, outcome in zip(calls, _split(route, calls, whole, write_id), strict=True):
            call.settle(outcome)


def _retry_records(session: Session, route: Route, calls: list[Call], first: Unsettled, seconds: float) -> Plan[Outcome]:
    """Repeats a whole request, because the gateway searches the logs once for each retry."""
    for call, outcome in zip(calls, _split(route, calls, first, first.retry_id), strict=True):
        if isinstance(outcome, dict):
            call.settle(outcome)
    if not any(call.is_awaited for call in calls):
        return first
    request = Request("POST", route.path, Safety.KEYED, route.body([call.entry for call in calls]))
    try:
        return (yield from session.send(request, first, session.runtime.now() + seconds)).document
    except StormoError as error:
        return replace(first, problem=dict(error.problem)) if "offsets" in error.problem else first


def _split(route: Route, calls: list[Call], whole: Outcome, write_id: str | None) -> list[Outcome]:
    """Returns the outcome of each call. A call that the response does not account for may have been applied."""
    has_records = route.member == b"records"
    document = whole.problem if isinstance(whole, Unsettled) else whole
    elements: Any = document.get("offsets" if has_records else "results")
    if not isinstance(elements, list) or len(elements) != len(calls):
        elements = [None] * len(calls)
    outcomes: list[Outcome] = list(elements)
    retry_ids: list[str] = []
    for index, element in enumerate(elements):
        if not isinstance(element, dict):
            failure = whole if isinstance(whole, Unsettled) else Unsettled(may_have_applied=True)
            if "offsets" in failure.problem:
                failure = replace(failure, problem={**failure.problem, "offsets": [element]})
        elif has_records or (status := element.get("status")) in (200, 204) or element.get("code") == "key_not_found":
            continue
        else:
            is_refused = status == 503 or status in range(400, 500)
            failure = Unsettled(may_have_applied=not is_refused, problem=element)
        if write_id and failure.may_have_applied:
            retry_ids = retry_ids or _retry_ids(calls, write_id, has_records)
            failure = replace(failure, retry_id=retry_ids[index])
        outcomes[index] = failure
    return outcomes


def _retry_ids(calls: list[Call], write_id: str, has_records: bool) -> list[str]:
    """A write is named by its index. A record is named by its rank among those of its key, and its index makes that unique."""
    if has_records and len(calls) == 1:
        return [write_id]
    counts: Counter[object] = Counter()
    ids = []
    for index, call in enumerate(calls):
        group = call.key if has_records else None
        ids.append(f"{write_id}.{index}" if counts[group] == index else f"{write_id}.{counts[group]}.{index}")
        counts[group] += 1
    return ids
