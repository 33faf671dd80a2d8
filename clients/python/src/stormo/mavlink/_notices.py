"""Messages for the operator."""

import logging
from dataclasses import dataclass

REPEAT_AFTER_S = 60.0
# Bounds both memory and the log's growth, whatever arrives on the port.
TOPICS_MAX = 128


@dataclass(frozen=True)
class Notice:
    level: int
    text: str


class Notices:
    """Collects notices until the bridge hands them to the shell."""

    def __init__(self) -> None:
        self._pending: list[Notice] = []
        self._quiet_until: dict[str, float] = {}

    def inform(self, text: str) -> None:
        self._pending.append(Notice(logging.INFO, text))

    def warn(self, text: str) -> None:
        self._pending.append(Notice(logging.WARNING, text))

    def remind(self, text: str, now: float, topic: str | None = None) -> None:
        """Warns of a lasting condition, at most once a minute for each topic. The default topic is the text."""
        topic = topic or text
        if now < self._quiet_until.get(topic, now):
            return
        self._quiet_until = {other: until for other, until in self._quiet_until.items() if until > now}
        if len(self._quiet_until) < TOPICS_MAX:
            self._quiet_until[topic] = now + REPEAT_AFTER_S
            self.warn(text)

    def drain(self) -> list[Notice]:
        pending, self._pending = self._pending, []
        return pending
