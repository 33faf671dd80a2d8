"""The ground station's side of MAVLink's command protocol and mission protocol, with their timeouts and retries."""

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TypeAlias

from ._messages import Command, Item, ListKind, Message

# The mission protocol recommends these two values. The vehicle drives an upload, and repeats its own requests sooner.
TIMEOUT_S = 1.5
RETRIES_MAX = 5
# Only the bridge can notice that the final acknowledgement was lost, because the vehicle has finished by then.
LAST_ITEM_TIMEOUT_S = 0.5
# An autopilot abandons an upload after a few lost packets, and may answer a repeated last item with an error.
UPLOAD_ATTEMPTS_MAX = 5
IN_PROGRESS_MAX_S = 15.0

_ACCEPTED = 0
# MAV_RESULT.
_IN_PROGRESS = 5
_COMMAND_RESULTS = {1: "temporarily rejected", 2: "denied", 3: "unsupported", 4: "failed", 6: "cancelled"}
# MAV_MISSION_RESULT.
_NO_SPACE = 4
_INVALID_SEQUENCE = 13
_CANCELLED = 15
_TRANSIENT_UPLOAD_RESULTS = {1: "error", 14: "denied", _CANCELLED: "cancelled"}
_FINAL_UPLOAD_RESULTS = {2: "unsupported frame", 3: "unsupported", 4: "no space"} | dict.fromkeys(range(5, 13), "invalid item")


@dataclass(frozen=True)
class Upload:
    """Replaces the vehicle's mission or fence."""

    kind: ListKind
    items: tuple[Item, ...]


Step: TypeAlias = Command | Upload


class _Exchange:
    """Repeats its latest message until the vehicle responds."""

    def __init__(self, purpose: str) -> None:
        self.is_done = False
        self.failure: str | None = None
        self.oversized: Upload | None = None
        self._purpose = purpose
        self._due = float("-inf")
        self._transmissions = 0

    def poll(self, now: float) -> list[Message]:
        if now < self._due:
            return []
        if self._transmissions > RETRIES_MAX:
            return self._time_out(now)
        message = self._latest()
        self._transmissions += 1
        self._due = now + self._timeout_s()
        return [message]

    def receive(self, message: Message, now: float) -> list[Message]:
        raise NotImplementedError

    def cancel(self) -> list[Message]:
        return []

    def _latest(self) -> Message:
        raise NotImplementedError

    def _timeout_s(self) -> float:
        return TIMEOUT_S

    def _time_out(self, now: float) -> list[Message]:
        self.failure = f"the vehicle did not respond to the request to {self._purpose}"
        return []

    def _fail(self, result: str) -> None:
        self.failure = f"the vehicle refused to {self._purpose} ({result})"


class _CommandExchange(_Exchange):
    def __init__(self, command: Command) -> None:
        super().__init__(command.purpose)
        self._command = command
        self._is_in_progress = False

    def receive(self, message: Message, now: float) -> list[Message]:
        if message.name != "COMMAND_ACK" or message["command"] != self._command.action:
            return []
        result = message["result"]
        if result == _ACCEPTED or (self._command.is_optional and result != _IN_PROGRESS):
            self.is_done = True
        elif result != _IN_PROGRESS:
            self._fail(_COMMAND_RESULTS.get(result, f"result {result}"))
        elif not self._is_in_progress:
            self._is_in_progress, self._due = True, now + IN_PROGRESS_MAX_S
        return []

    def _latest(self) -> Message:
        return self._command.message(self._transmissions)


class _UploadExchange(_Exchange):
    def __init__(self, upload: Upload) -> None:
        super().__init__(f"{'store' if upload.items else 'clear'} the {upload.kind.name.lower()}")
        self._kind, self._items = upload.kind, upload.items
        self._attempts = 1
        # The number of items that the vehicle has requested, in order, during this attempt.
        self._requested = 0

    def receive(self, message: Message, now: float) -> list[Message]:
        if message.fields.get("mission_type") != self._kind:
            return []
        if message.name in ("MISSION_REQUEST_INT", "MISSION_REQUEST"):
            return self._serve(message["seq"], now)
        # An answer during the pause before a new attempt belongs to the last one, and must not use up another.
        if message.name == "MISSION_ACK" and self._transmissions:
            self._conclude(message["type"], now)
        return []

    def cancel(self) -> list[Message]:
        return [Message("MISSION_ACK", {"type": _CANCELLED, "mission_type": self._kind})]

    def _serve(self, index: int, now: float) -> list[Message]:
        # A request that skips items belongs to an earlier upload. Serving it would splice two missions.
        if index > self._requested or index >= len(self._items):
            return []
        # Only progress extends the deadline, so an upload ends even if the vehicle requests one item forever.
        if index == self._requested:
            self._requested, self._transmissions = index + 1, 1
            self._due = now + self._timeout_s()
        return [self._items[index].message(self._kind, index)]

    def _conclude(self, result: int, now: float) -> None:
        if result == _ACCEPTED:
            # An acceptance before the last item is a late duplicate from an earlier upload.
            self.is_done = self._requested == len(self._items)
        elif result in _TRANSIENT_UPLOAD_RESULTS and self._attempts < UPLOAD_ATTEMPTS_MAX:
            self._restart(now)
        # ArduPilot answers a duplicate item with "invalid sequence", and continues the upload.
        elif result != _INVALID_SEQUENCE:
            self.oversized = Upload(self._kind, self._items) if result == _NO_SPACE else None
            self._fail((_TRANSIENT_UPLOAD_RESULTS | _FINAL_UPLOAD_RESULTS).get(result, f"result {result}"))

    def _latest(self) -> Message:
        if not self._items:
            return Message("MISSION_CLEAR_ALL", {"mission_type": self._kind})
        if not self._requested:
            return Message("MISSION_COUNT", {"count": len(self._items), "mission_type": self._kind})
        return self._items[self._requested - 1].message(self._kind, self._requested - 1)

    def _timeout_s(self) -> float:
        return LAST_ITEM_TIMEOUT_S if self._items and self._requested == len(self._items) else TIMEOUT_S

    def _time_out(self, now: float) -> list[Message]:
        if self._attempts < UPLOAD_ATTEMPTS_MAX:
            self._restart(now)
        else:
            super()._time_out(now)
        return self.cancel()

    def _restart(self, now: float) -> None:
        self._attempts += 1
        self._requested, self._transmissions, self._due = 0, 0, now + TIMEOUT_S


class Procedure:
    """Performs steps in order, and stops at the first failure."""

    def __init__(self, steps: Iterable[Step]) -> None:
        self._exchanges = deque(_UploadExchange(step) if isinstance(step, Upload) else _CommandExchange(step) for step in steps)
        self.failure: str | None = None
        # The upload that failed because the vehicle has no space for it.
        self.oversized: Upload | None = None

    @property
    def is_over(self) -> bool:
        return not self._exchanges

    def handle(self, message: Message | None, now: float) -> list[Message]:
        """Processes a message from the vehicle, or only the passing of time, and returns the messages to send."""
        outgoing = self._exchanges[0].receive(message, now) if message and self._exchanges else []
        if self._exchanges and self._exchanges[0].is_done:
            self._exchanges.popleft()
        if self._exchanges:
            exchange = self._exchanges[0]
            if exchange.failure is None:
                outgoing += exchange.poll(now)
            if exchange.failure is not None:
                self.failure, self.oversized = exchange.failure, exchange.oversized
                self._exchanges.clear()
        return outgoing

    def cancel(self) -> list[Message]:
        outgoing = self._exchanges[0].cancel() if self._exchanges else []
        self._exchanges.clear()
        return outgoing
