"""The cheap first attempt of gets, puts, deletes, publishes and transactions, which concurrent calls share.

See docs/internals/clients.md.

A request that fails as a whole is repeated as a whole, so that a slow gateway gets no more work than a fast one. A call that is
refused, or whose outcome no gateway remembers, continues alone on its own route. Only a failed condition is final at once.
"""

import copy
import math
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any, NamedTuple, TypeAlias

from ._batching import BATCH_BYTES_MAX, Batcher, Call
from ._documents import Document, encode, exact, segment
from ._effects import Await, Disconnected, Plan, Response, Wait
from ._errors import ClientClosed, StormoError, error_of
from ._session import (
    ATTEMPT_MAX,
    BATCHERS_MAX,
    FAILED_CONDITIONS,
    IdempotencyKey,
    Request,
    Safety,
    Session,
    Unsettled,
    generate_key,
    is_problem,
    pause,
)
from ._write_ids import is_named_id, is_write_id, refuses_parameter

# After this many seconds, the gateway answers a shared read without its slow keys.
KEY_WAIT_MAX = 1.0
# The seconds for which a client with other gateways asks one for a lost response.
RECALL_MAX = 2.0
# Behind a balancer, the next request may reach the gateway that remembers.
RECALL_MISSES_MAX = 3
# How often refused entries are sent again at once. Nodes that pace their writers refuse every write id, so writes then go alone.
PROMPT_REPEATS_MAX = 2
# The refusals that no other kind of request would escape at the same gateway.
OUTAGE_CODES = ("no_quorum", "unreachable", "shutting_down", "no_nodes")
DEADLINE_MARGIN_MAX = 1.0
# Unlike the route of one key, that of many takes no body over 1 MiB.
KEY_ENTRY_BYTES_MAX = 1_000_000
# The members of a failed condition's problem that an entry of a batch may lack.
_PRECONDITION_FAILED = {"type": "urn:stormo:problem:precondition_failed", "title": "The condition does not hold"}

# A call's element of the response, or what its further attempts must know.
Outcome: TypeAlias = Document | Unsettled


class Route(NamedTuple):
    path: str
    # The name of the request's list.
    member: bytes
    has_write_id: bool
    is_named: bool = False

    def body(self, entries: list[bytes]) -> bytes:
        return b'{"%b":[%b]}' % (self.member, b",".join(entries))


_READS = Route("/kv/batch/read", b"keys", has_write_id=False)
_WRITES = Route("/kv/batch/write", b"writes", has_write_id=True)
_WRITES_WITHOUT_ID = _WRITES._replace(has_write_id=False)
_CONDITIONAL_WRITES = _WRITES._replace(is_named=True)
_TRANSACTIONS = Route("/txn/batch", b"transactions", has_write_id=False)


def read_key(session: Session, entry: bytes, alone: Callable[[], Request]) -> Plan[Document]:
    """A missing key either raises NotFound or returns an entry with the status 404."""
    return _perform(session, _READS, entry, None, alone)


def write_key(session: Session, key: str, entry: bytes, given: IdempotencyKey, alone: Callable[[], Request]) -> Plan[Document]:
    if (given is not None and given is not False) or len(entry) > KEY_ENTRY_BYTES_MAX:
        return _send_alone(session, alone())
    return _perform(session, _WRITES if given is None else _WRITES_WITHOUT_ID, entry, exact(key), alone)


def write_key_conditionally(session: Session, key: str, entry: bytes, alone: Request) -> Plan[Document]:
    can_share = alone.idempotency_key is None and len(entry) <= KEY_ENTRY_BYTES_MAX
    if not can_share or not session.write_ids.can_name(session.runtime.now()):
        return _send_alone(session, alone, is_named_id)
    return _perform(session, _CONDITIONAL_WRITES, entry, exact(key), lambda: alone)


@lru_cache(maxsize=BATCHERS_MAX)
def _records_route(topic: str, has_write_id: bool) -> Route:
    return Route(f"/topics/{segment(topic)}/records", b"records", has_write_id)


def append_record(
    session: Session, topic: str, key: bytes | None, entry: bytes, traced: bytes, given: IdempotencyKey
) -> Plan[Document]:
    """Returns either the record's place, or a response whose `offsets` has it.

    `traced` is the entry with the call's trace. A request with a key must not carry it, because the caller may repeat that
    request in another span, and its body would differ.
    """
    route = _records_route(exact(topic), given is None)

    def alone() -> Request:
        return Request("POST", route.path, Safety.KEYED, route.body([entry]), idempotency_key=given)

    return _perform(session, route, traced, key, alone) if given is None or given is False else _send_alone(session, alone())


def commit_transaction(session: Session, request: Request, body: bytes) -> Plan[Document]:
    """Shares the first attempt of a transaction that has effects, no reads and no key of its caller."""
    key, now = generate_key(), session.runtime.now()
    seconds, option = session.time_left(now), b',"respond_async":true' if request.headers else b""
    call = Call(b'{"idempotency_key":"%b","transaction":%b%b}' % (key.encode(), body, option), None, now + seconds, session.timeout)
    batcher = session.batcher((_TRANSACTIONS, math.frexp(seconds)[1]), _make_batcher)
    try:
        outcome: Outcome | None = (yield Await(call.promise)) if len(body) <= BATCH_BYTES_MAX and batcher.enter(call) else None
        if isinstance(outcome, dict):
            return outcome
        if outcome and outcome.problem.get("code") == "transaction_refused":
            raise _error_of(request, 409, outcome.problem)
        if outcome and outcome.may_have_applied:
            request = replace(request, idempotency_key=key)
        return (yield from session.send(request, outcome, call.deadline)).document
    finally:
        batcher.leave(call)


def write_alone(session: Session, path: str, body: bytes, given: IdempotencyKey, is_renewal: bool = False) -> Plan[Document]:
    """Posts a call that can have a write id, but shares its request with no other."""
    request, now = Request("POST", path, Safety.KEYED, body, idempotency_key=given, is_renewal=is_renewal), session.runtime.now()
    if given is not None or not (write_id := session.write_ids.make(now)):
        return (yield from _send_alone(session, request))
    deadline = now + session.time_left(now)
    outcome = yield from _attempt(session, session.preferred, path, body, write_id, deadline, has_priority=is_renewal)
    return (yield from session.send(request, outcome, deadline)).document if isinstance(outcome, Unsettled) else outcome


def write_named(
    session: Session, request: Request, *, is_eligible: bool = True, subject: str | None = None, can_recall: bool = False
) -> Plan[Document]:
    """Posts a call alone, with a named write id if it is eligible for one. The other arguments are those of `attempt_named`."""
    now = session.runtime.now()
    if not is_eligible or request.idempotency_key is not None or not session.write_ids.can_name(now, subject):
        return (yield from _send_alone(session, request, is_named_id))
    deadline = now + session.time_left(now)
    outcome = yield from attempt_named(session, request, deadline, subject, can_recall)
    return (yield from session.send(request, outcome, deadline)).document if isinstance(outcome, Unsettled) else outcome


def attempt_named(session: Session, request: Request, deadline: float, subject: str | None, can_recall: bool) -> Plan[Outcome]:
    """Makes a first attempt with a named write id, and raises the error of a failed condition.

    If the gateway declines the attempt, the next calls of the `subject` skip theirs.
    """
    body = request.body if isinstance(request.body, bytes) else encode(request.body or {})
    if not (write_id := session.write_ids.make(session.runtime.now(), is_named=True)):
        return Unsettled(may_have_applied=False)
    outcome = yield from _attempt(
        session, session.preferred, request.path, body, write_id, deadline, request.wait > 0, can_recall, subject is not None
    )
    if isinstance(outcome, Unsettled):
        _raise_failed_condition(request, outcome)
        if subject and outcome.problem.get("code") == "unavailable":
            session.write_ids.skip(subject, session.runtime.now())
    return outcome


def _raise_failed_condition(request: Request, outcome: Unsettled) -> None:
    """Raises the error that the request would get if it were sent alone with an idempotency key."""
    problem = outcome.problem
    if outcome.may_have_applied or problem.get("code") not in FAILED_CONDITIONS:
        return
    if is_entry := problem["code"] == "precondition_failed":
        problem = _PRECONDITION_FAILED | {name: member for name, member in problem.items() if name != "key"}
    raise _error_of(request, 412 if is_entry else 409, problem)


def _error_of(request: Request, status: int, problem: Document) -> StormoError:
    error = error_of(status, problem)
    error.args = (f"{request.method} {request.path}: {error}",)
    return error


def _send_alone(session: Session, request: Request, is_retry_id: Callable[[object], bool] = is_write_id) -> Plan[Document]:
    key = request.idempotency_key
    earlier = Unsettled(may_have_applied=True, retry_id=exact(key)) if key and is_retry_id(key) else None
    return (yield from session.send(request, earlier)).document


def _perform(
    session: Session, route: Route, entry: bytes, key: str | bytes | None, alone: Callable[[], Request]
) -> Plan[Document]:
    now = session.runtime.now()
    seconds = session.time_left(now)
    call = Call(entry, key, now + seconds, session.timeout)
    # A request ends at the earliest deadline of its calls, so only timeouts within a factor of two share one.
    batcher = session.batcher((route, math.frexp(seconds)[1]), _make_batcher)
    outcome: Outcome | StormoError | None = None
    try:
        is_small = len(entry) <= BATCH_BYTES_MAX
        if is_small and batcher.enter(call):
            outcome = yield Await(call.promise)
        elif route.has_write_id and (write_id := session.write_ids.make(now, route.is_named)):
            body = route.body([entry])
            whole = yield from _attempt(session, session.preferred, route.path, body, write_id, call.deadline, is_small)
            (outcome,) = _split(route, [call], whole, write_id)
        if isinstance(outcome, dict):
            return outcome
        if isinstance(outcome, StormoError):
            raise outcome
        if outcome and route.is_named:
            _raise_failed_condition(alone(), outcome)
        return (yield from session.send(alone(), outcome, call.deadline)).document
    finally:
        batcher.leave(call)


def _make_batcher(session: Session, name: tuple[Route, int]) -> Batcher:
    route, exponent = name
    margin = min(DEADLINE_MARGIN_MAX, math.ldexp(0.5, exponent) / 4)
    return Batcher(session.runtime, partial(_send_batch, session, route), route.member == _WRITES.member, margin)


def _attempt(
    session: Session,
    gateway: int,
    path: str,
    body: bytes,
    write_id: str | None,
    deadline: float,
    has_priority: bool,
    can_recall: bool = True,
    may_be_declined: bool = False,
) -> Plan[Outcome]:
    """Makes the first attempt at a write, and asks the same gateway for its response if that is lost."""
    target = f"{path}?first={write_id}" if write_id else path
    # A balancer that repeated a transaction would hide the lost attempt.
    headers = {"Idempotency-Scope": "retries"} if path == _TRANSACTIONS.path else None
    outcome = yield from session.attempt(gateway, target, body, deadline - session.runtime.now(), has_priority, headers, may_be_declined)
    if not isinstance(outcome, Unsettled) or not write_id:
        return outcome
    if refuses_parameter(outcome.problem, "first"):
        session.write_ids.forget_time()
    if not outcome.may_have_applied:
        # A gateway also refuses an id that was too long on its way, which is no reason to wait.
        return replace(outcome, outage=None) if outcome.problem.get("code") == "unavailable" else outcome
    if can_recall and not is_problem(outcome.problem):
        with suppress(ClientClosed):
            if remembered := (yield from _recall(session, gateway, f"{path}?recall={write_id}", body, deadline, has_priority)):
                return remembered
    return replace(outcome, retry_id=write_id)


def _recall(
    session: Session, gateway: int, target: str, body: bytes, deadline: float, has_priority: bool
) -> Plan[Document | None]:
    """Returns None if the gateway is gone, or has never seen the write id."""
    now, misses, failures = session.runtime.now, 0, 0
    until = deadline if session.has_one_gateway else now() + min(RECALL_MAX, (deadline - now()) / 3)
    while now() < until and misses < RECALL_MISSES_MAX:
        outcome = yield from session.attempt(gateway, target, body, until - now(), has_priority)
        if not isinstance(outcome, Unsettled):
            return outcome
        if outcome.outage is None:
            misses += 1 if outcome.problem.get("code") == "result_not_found" else RECALL_MISSES_MAX
        elif is_problem(outcome.problem) or not (outcome.may_have_applied or session.has_one_gateway):
            break
        else:
            yield Wait(max(0, min(pause(failures), until - now())))
            failures += 1
    return None


def _send_batch(session: Session, route: Route, calls: list[Call]) -> Plan[None]:
    deadline, timeout = min([call.deadline for call in calls]), min([call.timeout for call in calls])
    session = session if timeout == session.timeout else session.limiting_requests(timeout)
    # `_write` removes cancelled calls from the list, which belongs to the batcher.
    calls, gateway, attempts, prompt_repeats = list(calls), session.preferred, None, 0
    while True:
        if route is _READS:
            outcomes = yield from _read(session, gateway, calls, deadline, skips_slow_keys=not prompt_repeats)
        else:
            outcomes = yield from _write(session, gateway, route, calls, deadline)
        if not (failed := _settle_final(route, calls, outcomes, prompt_repeats)):
            return
        failure = next((one for one in failed.values() if _is_outage(one)), None)
        if failure is None and prompt_repeats < PROMPT_REPEATS_MAX:
            prompt_repeats += 1
        else:
            failure = failure or next(iter(failed.values()))
            attempts = attempts or session.harmless_attempts(route.path, deadline)
            outage = failure.outage or (gateway, Response(failure.problem["status"], None, b""))
            try:
                gateway = yield from session.await_next_gateway(attempts, outage, failure.problem)
            except StormoError as error:
                for call, own in failed.items():
                    has_time_left = call.deadline - deadline > call.timeout / 10
                    call.settle(own if has_time_left else copy.copy(error))
                return
        if not (calls := [call for call in failed if call.is_awaited]):
            return


def _is_outage(failure: Unsettled) -> bool:
    return failure.outage is not None or failure.problem.get("code") in OUTAGE_CODES


def _settle_final(route: Route, calls: list[Call], outcomes: list[Outcome], prompt_repeats: int) -> dict[Call, Unsettled]:
    """Returns the calls that are to share a further request, and gives the others their outcomes."""
    # A refused transaction may need another idempotency key.
    failed, can_repeat = {}, len(calls) > 1 and route is not _TRANSACTIONS
    for call, outcome in zip(calls, outcomes, strict=True):
        if isinstance(outcome, Unsettled) and can_repeat and (route is _READS or not outcome.may_have_applied):
            may_pass = outcome.problem.get("status", 0) >= 500 and (route is _READS or prompt_repeats < PROMPT_REPEATS_MAX)
            if may_pass or _is_outage(outcome):
                failed[call] = outcome
                continue
        call.settle(outcome)
    return failed


def _read(session: Session, gateway: int, calls: list[Call], deadline: float, skips_slow_keys: bool) -> Plan[list[Outcome]]:
    wait_ms = math.ceil(min(KEY_WAIT_MAX, session.timeout / 4) * 1000)
    headers = {"Stormo-Key-Wait-Ms": str(wait_ms)} if skips_slow_keys else None
    body, seconds = _READS.body([call.entry for call in calls]), deadline - session.runtime.now()
    return _split(_READS, calls, (yield from session.attempt(gateway, _READS.path, body, seconds, True, headers)), None)


def _write(session: Session, gateway: int, route: Route, calls: list[Call], deadline: float) -> Plan[list[Outcome]]:
    now, write_id = session.runtime.now, None
    if route.has_write_id:
        if session.write_ids.is_outdated(now()):
            health = yield from session.attempt(gateway, "/health", None, deadline - now(), True)
            is_silent = isinstance(health, Unsettled) and health.outage and isinstance(health.outage[1], Disconnected)
            if isinstance(health, Unsettled) and is_silent:
                return [replace(health, may_have_applied=False)] * len(calls)
            calls[:] = [call for call in calls if call.is_awaited]
        if not calls or not (write_id := session.write_ids.make(now(), route.is_named)):
            return [Unsettled(may_have_applied=False)] * len(calls)
    try:
        whole = yield from _attempt(
            session, gateway, route.path, route.body([call.entry for call in calls]), write_id, deadline, True
        )
        if isinstance(whole, Unsettled) and whole.retry_id and route.member == b"records" and len(calls) > 1:
            whole = yield from _retry_records(session, route, calls, whole, min(ATTEMPT_MAX, (deadline - now()) / 2))
    # Garbage collection ends the plan only after its event loop, where no call waits any more. A closed client has sent nothing.
    except (GeneratorExit, ClientClosed):
        raise
    except BaseException:
        for call, outcome in zip(calls, _split(route, calls, Unsettled(may_have_applied=True), write_id), strict=True):
            call.settle(outcome)
        raise
    return _split(route, calls, whole, write_id)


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
        elif has_records or (status := element.get("status")) in (200, 202, 204) or element.get("code") == "key_not_found":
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
