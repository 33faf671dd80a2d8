"""The exceptions of this package."""

from collections.abc import Mapping
from typing import Any


class StormoError(Exception):
    """The base of this package's exceptions. `problem` is the gateway's problem document, or empty if there was none."""

    # The seconds for which a gateway last asked the client to wait.
    retry_after = 0.0
    # Whether an earlier attempt of the refused request went unanswered, and may itself have caused the refusal.
    follows_lost_attempt = False

    def __init__(self, message: str, problem: Mapping[str, Any] | None = None) -> None:
        super().__init__(message)
        self.problem: Mapping[str, Any] = problem or {}

    @property
    def code(self) -> str | None:
        """The problem's stable name, such as `topic_not_found`."""
        return self.problem.get("code")

    @property
    def status(self) -> int | None:
        """The problem's HTTP status."""
        return self.problem.get("status")


class Unavailable(StormoError):
    """No gateway served the request in time. Nothing was changed."""


class OutcomeUnknown(StormoError):
    """A write may or may not have taken effect.

    If the call takes an `idempotency_key`, repeating it with this one within 24 hours cannot apply it twice. The key is None
    for requests that are harmless to repeat, for one entry of a batch, and after `idempotency_key=False`.
    """

    idempotency_key: str | None = None


class Refused(StormoError):
    """The gateway rejected the request. Nothing was changed."""


class Denied(Refused):
    """The token is missing or invalid, or lacks the role or grant."""


class NotFound(Refused):
    """The key, topic or queue does not exist."""


class Conflict(Refused):
    """The present state does not allow the request, as when a write's condition does not hold."""


class LockHeld(Conflict):
    """The lock was still held when the wait ended. `problem["owner"]` names the holder."""


class LockLost(StormoError):
    """The lease ended inside the `with` block, so another owner may have held the lock meanwhile."""


class RecordsLost(StormoError):
    """A stream cannot continue without a gap: retention removed unread records, or the topic was created again.

    Pass `position` as `after` to continue with the records that are left.
    """

    position: str = ""


class ClientClosed(StormoError):
    """The client was used after `close()`, or a stream or lock was continued in another event loop or a forked process."""


class ClosedInDoubt(ClientClosed, OutcomeUnknown):
    """The client was closed while a write awaited its response."""


_REFUSALS: dict[int, type[Refused]] = {401: Denied, 403: Denied, 404: NotFound, 409: Conflict, 412: Conflict}


def error_of(status: int, problem: Mapping[str, Any]) -> StormoError:
    """Returns the exception for a failed response, or for a failed entry of a batch."""
    kind: type[StormoError]
    if problem.get("code") == "lock_held":
        kind = LockHeld
    # A proxy's own 503 has no code, and may follow an attempt that reached a gateway.
    elif status == 429 or (status == 503 and "code" in problem):
        kind = Unavailable
    elif status >= 500:
        kind = OutcomeUnknown
    else:
        kind = _REFUSALS.get(status, Refused)
    message = f"{status} {problem.get('code', 'response')}: {problem.get('detail', 'no details')}"
    return kind(message, {**problem, "status": status})
