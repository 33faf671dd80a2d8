"""Decides which gateway gets a request, when it is repeated, and what its failure means."""

import copy
import enum
import logging
import math
import os
import random
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal, TypeAlias, TypeVar
from urllib.parse import quote, urlencode, urlsplit

from ._batching import Batcher
from ._checks import check_number, check_timeout
from ._documents import Document, encode, exact, parse, with_decoded_values
from ._effects import Disconnected, Emit, Plan, Response, Runtime, Send, Source, Wait
from ._errors import ClientClosed, ClosedInDoubt, Denied, OutcomeUnknown, Refused, StormoError, Unavailable, error_of
from ._interruptions import reraise_interruption
from ._orphans import Orphans
from ._write_ids import WriteIds, is_named_id, refuses_parameter

T = TypeVar("T")
_COLLECTIONS = (list, tuple, set, frozenset, dict)
# None lets the client generate a key. With False it sends none, and never repeats a request that may have arrived.
IdempotencyKey: TypeAlias = str | Literal[False] | None
log = logging.getLogger("stormo")

# All durations are seconds.
# An attempt outlasts the 6.5 s for which a gateway waits for an earlier attempt with the same Idempotency-Key.
ATTEMPT_MAX = 10.0
CONNECT_MAX = 2.0
PAUSE_MIN = 0.05
PAUSE_MAX = 1.0
# The longest wait of one request for a lock, a record or a message. A longer wait takes several requests.
POLL_MAX = 30.0
# Gateways send a comment every 15 s, so a stream that is silent for this long is dead.
SILENCE_MAX = 25.0
# Bounds the requests that only save others a wait: releasing a lock, and returning messages.
CLEANUP_MAX = 5.0
# A repetition usually settles a 504. A gateway that says so this often cannot find out.
UNKNOWN_RESPONSES_MAX = 3
# A fresh key has its majority by chance, so this many refusals with `Retry-After: 0` do not lengthen the pauses.
PROMPT_RETRIES_MAX = 16
# A call that repeats itself after conflicts begins no round after this share of its timeout, so that the last one can end.
CONFLICTS_SHARE = 0.75
# A proxy that refuses so many attempts has lost all its gateways.
PROXY_REFUSALS_MAX = 4
FOREIGN_BODY_SHOWN_MAX = 200
PAGE_MAX = 1000
# A client has a batcher for each topic that it publishes to. Beyond this number it begins with new ones.
BATCHERS_MAX = 1024
# These refusals are final for a first attempt with a named write id, and the gateway stores them for its retry.
FAILED_CONDITIONS = ("precondition_failed", "comparison_failed", "lock_held")

_HEADER_WORD = re.compile(r"[!-~]([ -~]*[!-~])?")


class Safety(enum.Enum):
    """Why a request may be repeated."""

    READ = enum.auto()
    # A token or a receipt makes a repetition harmless, even after the program's next call.
    REPEATABLE = enum.auto()
    KEYED = enum.auto()


@dataclass(slots=True)
class Request:
    method: str
    path: str
    safety: Safety
    body: Document | bytes | None = None
    query: Mapping[str, object] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)
    idempotency_key: IdempotencyKey = None
    # How long the gateway may hold the request on purpose.
    wait: float = 0.0
    # Replaces the client's timeout.
    timeout: float | None = None
    streams: bool = False
    # Whether the response may be JSON's null, which becomes an empty document.
    may_be_null: bool = False
    # The codes of a 503 for which the caller has another way. The request ends at once unless its outcome is in doubt.
    gives_up_on: tuple[str, ...] = ()
    # Whether it keeps something from expiring, and so must not wait for a connection behind other calls.
    is_renewal: bool = False
    # Begins each generated key, so that a call can recognise the key when its caller passes it back.
    key_prefix: str = ""


@dataclass(slots=True)
class Reply:
    document: Document
    stream: object
    gateway: str
    is_first_attempt: bool


@dataclass(frozen=True)
class Unsettled:
    """What a call knows after a first attempt that did not settle it."""

    may_have_applied: bool
    # The write id with which the call must be repeated.
    retry_id: str | None = None
    problem: Document = field(default_factory=dict)
    # The gateway's index and its failure. None after a refusal, which may be due to another call of the request.
    outage: tuple[int, Response | Disconnected] | None = None


@dataclass(slots=True)
class _Reach:
    # The index of the gateway that is tried first.
    preferred: int = 0
    has_connected: bool = False


def pause(failures: int) -> float:
    """Returns an exponential backoff with jitter."""
    return min(PAUSE_MAX, PAUSE_MIN * 2.0 ** min(failures, 16)) * random.uniform(0.5, 1)


def check_header(name: str, value: str) -> str:
    """Rejects a value that cannot be a header. The message omits the value, which may be a secret."""
    if not _HEADER_WORD.fullmatch(value):
        raise ValueError(f"{name} must be printable ASCII, not empty, and without surrounding spaces or line breaks")
    return exact(value)


class Session:
    """The state that all requests of a client share. Threads may use it at once: each field is replaced atomically.

    A call with its own timeout or trace works on a shallow copy.
    """

    def __init__(self, gateways: str | Sequence[str], token: str | None, timeout: float, runtime: Runtime) -> None:
        addresses = [gateways] if isinstance(gateways, str) else gateways
        self._gateways = [_base_url(exact(address)) for address in addresses]
        if not self._gateways:
            raise ValueError("expected at least one gateway, such as 'http://127.0.0.1:8080'")
        check_timeout(timeout)
        self._headers = {} if token is None else {"Authorization": f"Bearer {check_header('token', token)}"}
        self._json_headers = {**self._headers, "Content-Type": "application/json"}
        self._reach = _Reach()
        # When all requests of the call must have ended.
        self._end = math.inf
        self.timeout = timeout
        self.traceparent: str | None = None
        self.runtime = runtime
        self.write_ids = WriteIds()
        self.orphans = Orphans()
        # Whether a request fails as soon as no gateway accepts a connection or the disks are full, for a caller with its own retries.
        self.fails_fast = False
        # The session that belongs to no call.
        self.root = self

    @property
    def preferred(self) -> int:
        return self._reach.preferred

    def prepare_post(self, path: str, body: bytes, timeout: float) -> Send:
        """Returns a request to the preferred gateway, for a caller that sends it itself."""
        gateway = self._gateways[self.preferred]
        return Send("POST", gateway, path, self._json_headers, body, timeout, timeout, False, timeout, True)

    @property
    def has_one_gateway(self) -> bool:
        return len(self._gateways) == 1

    def limiting_requests(self, timeout: float | None) -> "Session":
        """Returns a session in which each request has `timeout` seconds."""
        if timeout is None:
            return self
        check_number("timeout", timeout)
        check_timeout(timeout)
        session = copy.copy(self)
        session.timeout = timeout
        return session

    def limited(self, timeout: float | None) -> "Session":
        """Returns a session whose requests all end within `timeout` seconds from now."""
        if timeout is None:
            return self
        session = self.limiting_requests(timeout)
        session._end = self.runtime.now() + timeout
        return session

    def traced(self, traceparent: str) -> "Session":
        session = copy.copy(self)
        session.traceparent = traceparent
        session._headers = {**self._headers, "traceparent": traceparent}
        session._json_headers = {**self._json_headers, "traceparent": traceparent}
        return session

    def call_application(self, function: Callable[..., T], *arguments: object) -> T:
        """The function's time does not count toward the timeout of a `limited` session."""
        began = self.runtime.now()
        result = function(*arguments)
        self._end += self.runtime.now() - began
        return result

    def time_left(self, now: float) -> float:
        """Returns the seconds for a request that begins now."""
        if now + self.timeout <= self._end:
            return self.timeout
        if now >= self._end:
            raise Unavailable(f"the call has used up its timeout of {self.timeout:g} s")
        return self._end - now

    def batcher(self, name: T, create: Callable[["Session", T], Batcher]) -> Batcher:
        batchers: dict[object, Batcher] = self.runtime.batchers()
        if batcher := batchers.get(name):
            return batcher
        if len(batchers) >= BATCHERS_MAX:
            batchers.clear()
        return batchers.setdefault(name, create(self.root, name))

    def call(self, request: Request) -> Plan[Document]:
        return (yield from self.send(request)).document

    def items(self, path: str, convert: Callable[[Document], T], **query: object) -> Source[T]:
        """Emits the items of all pages of a list."""
        cursor = None
        while True:
            page = yield from self.call(Request("GET", path, Safety.READ, query={**query, "limit": PAGE_MAX, "cursor": cursor}))
            for item in page["items"]:
                yield Emit(convert(item))
            if (cursor := page["next_cursor"]) is None:
                return

    def send(self, request: Request, earlier: Unsettled | None = None, deadline: float | None = None) -> Plan[Reply]:
        """Tries the gateways in turn, beginning with the last one that worked, until one settles the request."""
        retry_id = earlier.retry_id if earlier else None
        headers = {**(self._headers if request.body is None else self._json_headers), **request.headers}
        if request.safety is not Safety.READ and not retry_id:
            headers |= _idempotency_headers(request.idempotency_key if request.safety is Safety.KEYED else False, request.key_prefix)
        key = retry_id or headers.get("Idempotency-Key")
        body = encode(request.body) if isinstance(request.body, dict) else request.body
        target = f"{request.path}?retry={retry_id}" if retry_id else _target(request)
        has_priority = request.streams or request.wait > 0 or request.safety is Safety.REPEATABLE or request.is_renewal

        now = self.runtime.now
        timeout = self.timeout if request.timeout is None else request.timeout
        if deadline is None:
            deadline = now() + request.wait + (self.time_left(now()) if request.timeout is None else timeout)
        index, attempts, wait = self._reach.preferred, None, request.wait
        if earlier:
            attempts = Attempts(self._gateways, index, request, key, deadline)
            attempts.resume(earlier)
            if earlier.outage:
                self._record(attempts, *earlier.outage, earlier.problem)
        while True:
            outcome: Response | Disconnected
            try:
                if attempts:
                    index = yield from self._await_turn(attempts)
                    if attempts.is_unknown and headers.get("Idempotency-Scope") == "retries":
                        headers = {**headers, "Idempotency-Scope": "caller"}
                    elif attempts.needs_fresh_key and headers.get("Idempotency-Scope") == "retries":
                        headers = headers | _idempotency_headers(None, request.key_prefix)
                        attempts.key = headers["Idempotency-Key"]
                    # The body of a keyed request must not change, so only a read's wait can shrink to what is left of it.
                    if wait and request.safety is Safety.READ:
                        wait = max(0, deadline - timeout - now())
                        target, body = _with_wait(request, wait)
                gateway, left = self._gateways[index], deadline - now()
                patience = _patience(timeout, left)
                connect, read = min(CONNECT_MAX, patience), SILENCE_MAX if request.streams else patience + wait
                left = max(left, patience + wait)
                response: Response = yield Send(
                    request.method, gateway, target, headers, body, connect, read, request.streams, left, has_priority
                )
            except Disconnected as failure:
                outcome, document = failure, Document()
            except ClientClosed as closed:
                raise attempts.after_closing(closed) if attempts else closed from None
            else:
                document, is_success = _interpret(response, request.streams, request.may_be_null)
                self._observe(response, document, is_success)
                if is_success:
                    self._reach.preferred = index
                    return Reply(document, response.stream, gateway, attempts is None)
                outcome = response
            attempts = attempts or Attempts(self._gateways, index, request, key, deadline)
            self._record(attempts, index, outcome, document)
            self._avoid(index)

    def _await_turn(self, attempts: "Attempts") -> Plan[int]:
        index, delay = attempts.choose(self.runtime.now())
        if delay > 0:
            yield Wait(delay)
        return index

    def harmless_attempts(self, path: str, deadline: float) -> "Attempts":
        """Returns the argument for `await_next_gateway`, for a POST whose failed attempts have changed nothing."""
        return Attempts(self._gateways, self.preferred, Request("POST", path, Safety.READ), None, deadline)

    def await_next_gateway(
        self, attempts: "Attempts", outage: tuple[int, Response | Disconnected], problem: Document
    ) -> Plan[int]:
        """Applies the rules of `send` to a failure of `attempt`. Returns the gateway's index, or raises the final error."""
        self._record(attempts, *outage, problem)
        self._avoid(outage[0])
        return (yield from self._await_turn(attempts))

    def attempt(
        self,
        index: int,
        target: str,
        body: bytes | None,
        seconds: float,
        has_priority: bool,
        more: Mapping[str, str] | None = None,
        may_be_declined: bool = False,
    ) -> Plan[Document | Unsettled]:
        """Sends one POST, or a GET if there is no body, to the gateway of this index, and never repeats it.

        With `may_be_declined`, the code `unavailable` is no outage, so the gateway also gets the next request.
        """
        patience = _patience(self.timeout, seconds)
        method, headers = ("GET", self._headers) if body is None else ("POST", self._json_headers)
        headers = {**headers, **more} if more else headers
        connect, left = min(CONNECT_MAX, patience), max(patience, seconds)
        try:
            response: Response = yield Send(
                method, self._gateways[index], target, headers, body, connect, patience, False, left, has_priority
            )
        except Disconnected as failure:
            self._avoid(index)
            return Unsettled(failure.was_sent, outage=(index, failure))
        document, is_success = _interpret(response, streams=False, may_be_null=False)
        self._observe(response, document, is_success)
        if is_success:
            return document
        error = self._error_of(response.status, document)
        if isinstance(error, Refused) or (may_be_declined and isinstance(error, Unavailable) and error.code == "unavailable"):
            return Unsettled(may_have_applied=False, problem=document)
        self._avoid(index)
        return Unsettled(isinstance(error, OutcomeUnknown), problem=document, outage=(index, response))

    def _observe(self, response: Response, document: Document, is_success: bool) -> None:
        if is_success or is_problem(document) or response.time:
            self._reach.has_connected = True
            if response.stream is None:
                self.write_ids.observe(response.time, self.runtime.now())

    def leave(self, gateway: str) -> None:
        """Makes the next request begin at another gateway than that of a `Reply`."""
        if self._gateways[index := self.preferred] == gateway:
            self._avoid(index)

    def _avoid(self, index: int) -> None:
        if self._reach.preferred == index:
            self._reach.preferred = (index + 1) % len(self._gateways)

    def _error_of(self, status: int, problem: Document) -> StormoError:
        error = error_of(status, problem)
        # Once the address has proved right, another server's response means that a proxy has lost its gateways.
        is_foreign = self._reach.has_connected and not is_problem(problem) and not _is_invalid(error)
        if isinstance(error, Refused) and (is_foreign or refuses_parameter(problem, "retry")):
            return (OutcomeUnknown if status < 300 else Unavailable)(str(error), error.problem)
        return error

    def _record(self, attempts: "Attempts", index: int, outcome: Response | Disconnected, problem: Document) -> None:
        if isinstance(outcome, Disconnected):
            attempts.record_disconnection(index, outcome, self.runtime.now())
            if self.fails_fast and not outcome.was_sent:
                attempts.give_up(index)
            return
        error = self._error_of(outcome.status, problem)
        if isinstance(error, Refused):
            has_token = "Authorization" in self._headers
            advice = " (this client has no token: pass token=)" if outcome.status == 401 and not has_token else ""
            error.args = (f"{attempts.what}: {error}{advice}",)
        attempts.record_problem(index, outcome, error, self.runtime.now())
        if self.fails_fast and error.code == "read_only":
            attempts.abandon()
        if self.fails_fast and outcome.status == 503 and not is_problem(problem) and attempts.count >= PROXY_REFUSALS_MAX:
            attempts.give_up(index)

    def outlast(self, what: str, attempt: Callable[[], Plan[T]], until: float = float("inf")) -> Plan[T]:
        """Repeats a plan through an outage. A client that has never reached a gateway fails instead: its addresses may be wrong."""
        while True:
            try:
                return (yield from attempt())
            except ClientClosed:
                raise
            except (Unavailable, OutcomeUnknown) as error:
                delay = max(PAUSE_MAX, error.retry_after)
                if not self._reach.has_connected or self.runtime.now() + delay >= until:
                    raise
                log.warning("%s waits for the cluster: %s", what, error)
            yield Wait(delay)


class Attempts:
    """The failed attempts of one request. Its methods raise the request's error once a further attempt is pointless."""

    def __init__(self, gateways: list[str], first: int, request: Request, key: str | None, deadline: float) -> None:
        self.deadline = deadline
        self.what = f"{request.method} {request.path}"
        self._gateways = gateways
        self._request = request
        self.key = key
        # When each gateway may be asked again, in the order in which they are tried.
        self._ready_at = {(first + step) % len(gateways): float("-inf") for step in range(len(gateways))}
        self._reasons: dict[int, str] = {}
        self._given_up: set[int] = set()
        self._problem: Mapping[str, object] = {}
        self._retry_after = 0.0
        self.count = 0
        self._unknown_responses = self._prompt_retries = 0
        self._may_have_applied = False
        self._is_retry = False

    def resume(self, earlier: Unsettled) -> None:
        self._may_have_applied, self._is_retry = earlier.may_have_applied, earlier.retry_id is not None
        if earlier.may_have_applied:
            self._problem = earlier.problem

    def choose(self, now: float) -> tuple[int, float]:
        """Returns the next gateway and the pause before it."""
        index = min(self._ready_at, key=self._ready_at.__getitem__)
        start = max(now, self._ready_at[index])
        could_apply_twice = self._may_have_applied and self._request.idempotency_key is False
        if could_apply_twice or (self.count and start >= self.deadline):
            raise self._failure()
        return index, start - now

    def record_disconnection(self, index: int, failure: Disconnected, now: float) -> None:
        self._may_have_applied |= failure.was_sent
        self._postpone(index, str(failure), now)
        if failure.is_untrusted:
            self.give_up(index)

    def give_up(self, index: int) -> None:
        self._given_up.add(index)
        if len(self._given_up) == len(self._gateways):
            raise self._failure()

    def abandon(self) -> None:
        raise self._failure()

    def record_problem(self, index: int, response: Response, error: StormoError, now: float) -> None:
        retry_after = response.retry_after or ""
        delay = float(retry_after) if retry_after.isdecimal() else 0.0
        self._postpone(index, str(error), now + delay)
        if retry_after == "0" and error.code == "no_quorum" and self._prompt_retries < PROMPT_RETRIES_MAX:
            self._prompt_retries += 1
        if isinstance(error, OutcomeUnknown):
            self._may_have_applied = True
            self._problem = error.problem
            self._unknown_responses += error.code == "outcome_unknown" and self._request.safety is Safety.KEYED
            if self._unknown_responses >= UNKNOWN_RESPONSES_MAX:
                raise self._failure()
        elif isinstance(error, Unavailable):
            self._retry_after = delay
            if not self.is_unknown:
                self._problem = error.problem
                if error.code in self._request.gives_up_on:
                    raise self._failure()
            # A rate limit asks the client to slow down, not to move its load to the next gateway.
            if response.status == 429:
                self._ready_at = {other: max(at, now + delay) for other, at in self._ready_at.items()}
        elif self.is_unknown and not self._settles_lost_attempts(error):
            raise self._failure() from error
        else:
            error.follows_lost_attempt = self._may_have_applied
            raise error

    def _settles_lost_attempts(self, refusal: StormoError) -> bool:
        """Whether a refusal also holds for an attempt that has acted unseen, or is still on its way."""
        if _is_invalid(refusal) or refusal.code == "transaction_refused":
            return True
        # A gateway checks the token before it looks for an earlier attempt.
        if isinstance(refusal, Denied):
            return False
        if self._is_retry and is_named_id(self.key):
            return refusal.code in FAILED_CONDITIONS or refusal.code == "topic_not_found"
        # A gateway stores the refusal of every idempotency key, but a transaction stores only its own.
        return not self._is_retry and (self._request.path != "/txn" or refusal.code == "idempotency_key_reused")

    def _postpone(self, index: int, reason: str, earliest: float) -> None:
        self._reasons[index] = reason
        self._ready_at[index] = earliest + pause((self.count - self._prompt_retries) // len(self._gateways))
        self.count += 1

    @property
    def is_unknown(self) -> bool:
        return self._may_have_applied and self._request.safety is not Safety.READ

    @property
    def needs_fresh_key(self) -> bool:
        """Whether no attempt has acted, and the replicas that are down may be those of the idempotency key."""
        return not self._may_have_applied and self._problem.get("code") == "no_quorum"

    def after_closing(self, closed: ClientClosed) -> ClientClosed:
        """Closing the client does not settle a write that was sent."""
        if not self.is_unknown:
            return closed
        error = ClosedInDoubt(f"{self.what} may or may not have taken effect ({closed})", self._problem)
        error.idempotency_key = self.key
        return error

    def _failure(self) -> StormoError:
        reasons = "; ".join(f"{self._gateways[index]}: {reason}" for index, reason in self._reasons.items())
        reasons = reasons or str(self._problem.get("detail", "no response"))
        error: StormoError = Unavailable(f"{self.what} failed ({reasons})", self._problem)
        if self.is_unknown:
            error = OutcomeUnknown(f"{self.what} may or may not have taken effect ({reasons})", self._problem)
            error.idempotency_key = self.key
        error.retry_after = self._retry_after
        return error


def _patience(timeout: float, left: float) -> float:
    """A gateway that hangs may use half of the time, so that another one gets its turn."""
    return max(PAUSE_MIN, min(ATTEMPT_MAX, timeout / 2, left))


def generate_key(prefix: str = "") -> str:
    return prefix + os.urandom(16).hex()


def _idempotency_headers(key: IdempotencyKey, prefix: str) -> dict[str, str]:
    """Any Idempotency-Scope tells a balancer not to repeat the request, which would hide a lost attempt from the client."""
    if key is None:
        # A generated key is never used after a response, so the gateway may store that response later.
        return {"Idempotency-Key": generate_key(prefix), "Idempotency-Scope": "retries"}
    if key is False:
        return {"Idempotency-Scope": "caller"}
    if not isinstance(key, str):
        raise TypeError(f"idempotency_key must be a string, False for no key, or None for a generated one; found {key!r}")
    return {"Idempotency-Key": check_header("idempotency_key", key), "Idempotency-Scope": "caller"}


def _target(request: Request) -> str:
    given = request.query and {name: exact(value) for name, value in request.query.items() if value is not None}
    if not given:
        return request.path
    # A number or a UUID is printed as its caller means it, but a list would become a prefix that begins with a bracket.
    if any(isinstance(value, _COLLECTIONS) for value in given.values()):
        raise TypeError("a URL cannot hold a collection")
    return f"{request.path}?{urlencode(given, quote_via=quote)}"


def _with_wait(request: Request, wait: float) -> tuple[str, bytes | None]:
    """Returns the target and the body of a request whose `wait_ms` is replaced."""
    member = {"wait_ms": math.ceil(wait * 1000)}
    if isinstance(request.body, dict):
        return _target(request), encode(request.body | member)
    return _target(replace(request, query={**request.query, **member})), request.body


def _is_invalid(error: StormoError) -> bool:
    """Whether the request itself is refused, so that every attempt gets this error, from a gateway or from a proxy."""
    return error.status in (400, 413, 414, 422, 431) and error.code != "idempotency_key_reused"


def is_problem(document: Document) -> bool:
    return isinstance(document.get("code"), str)


def _interpret(response: Response, streams: bool, may_be_null: bool) -> tuple[Document, bool]:
    """Returns the response's document, and whether it reports success."""
    if response.stream is not None or (response.status == 204 and not streams):
        return {}, True
    is_success = 200 <= response.status < 300 and not streams
    if may_be_null and is_success and response.body.strip() == b"null":
        return {}, True
    try:
        document = parse(response.body)
    except ValueError as error:
        reraise_interruption(error)
        return {"detail": f"not a response of Stormo: {response.body[:FOREIGN_BODY_SHOWN_MAX]!r}"}, False
    return (document if is_success else with_decoded_values(document)), is_success


def _base_url(address: str) -> str:
    parts = urlsplit(address)
    if "@" in parts.netloc:
        raise ValueError("a gateway's URL must not contain credentials: pass token=")
    is_url = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
    if not is_url or re.search(r"[\s?#,]", address):
        raise ValueError(f"expected a gateway's URL, such as 'https://host:8080', or a list of them; found {address!r}")
    return address.rstrip("/")
