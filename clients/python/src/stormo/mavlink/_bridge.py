"""The core of the bridge: inputs and the time go in, outputs come out. It does no I/O and reads no clock."""

from dataclasses import dataclass
from typing import TypeAlias

from ._flight import Flight
from ._journal import Journal
from ._messages import Message
from ._notices import Notice, Notices
from ._reporter import Answer, Call, Reporter
from ._settings import Settings
from ._vehicle import Vehicle


@dataclass(frozen=True)
class Fault:
    """A problem outside the core, such as garbage on the port. The log shows each topic at most once a minute."""

    topic: str
    text: str


# None stands for the passing of time.
Input: TypeAlias = Message | Answer | Fault | None
# The shell performs outputs in order: it saves a journal, sends a message, starts a call, or logs a notice.
Output: TypeAlias = Journal | Message | Call | Notice


class Bridge:
    def __init__(self, settings: Settings, journal: Journal, now: float) -> None:
        self._notices = Notices()
        self._vehicle = Vehicle(settings, self._notices, now)
        self._reporter = Reporter(settings, self._notices)
        self._flight = Flight(settings, self._notices, journal)

    def handle(self, event: Input, now: float) -> list[Output]:
        match event:
            case Message():
                self._vehicle.receive(event, now)
            case Answer():
                self._reporter.receive(event, now)
            case Fault(topic, text):
                self._notices.remind(text, now, topic)

        saved = self._flight.journal
        state = self._vehicle.state(now)
        message = event if isinstance(event, Message) else None
        messages = self._vehicle.maintain_link(now)
        messages += self._flight.handle(message, state, self._reporter.mission, self._reporter.is_mission_fresh(now), now)
        if self._vehicle.is_linked:
            call = self._reporter.next_call(state, self._flight.event, self._flight.trouble(state), now)
        else:
            call = self._reporter.report_link_loss(now)

        # The journal is durable before the vehicle gets a command that it describes.
        outputs: list[Output] = [] if self._flight.journal == saved else [self._flight.journal]
        return [*outputs, *messages, *([call] if call else []), *self._notices.drain()]
