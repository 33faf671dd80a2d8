"""Converts between bytes and messages with pymavlink, and passes on only the messages of one autopilot."""

from typing import Any

from pymavlink.dialects.v20 import common  # type: ignore[import-not-found, import-untyped, unused-ignore]

from ._bridge import Fault
from ._messages import AUTOPILOT_COMPONENT, BRIDGE_COMPONENT, Message

# The senders whose partial frames are kept. Each holds less than 300 bytes.
SENDERS_MAX = 16


class Codec:
    """Senders are named by address. One of them at a time is the vehicle, and gets the bridge's messages."""

    def __init__(self, system_id: int, own_system_id: int, link_timeout_s: float) -> None:
        self.sender: str | None = None
        self._system_id, self._own_system_id, self._link_timeout_s = system_id, own_system_id, link_timeout_s
        self._encoder = common.MAVLink(None, own_system_id, BRIDGE_COMPONENT)
        # Each sender has its own parser, so that another sender's half of a frame cannot swallow the vehicle's bytes.
        self._parsers: dict[str, Any] = {}
        self._heard_at = float("-inf")

    def encode(self, message: Message) -> bytes:
        target = (
            {} if message.name == "HEARTBEAT" else {"target_system": self._system_id, "target_component": AUTOPILOT_COMPONENT}
        )
        frame = getattr(self._encoder, f"{message.name.lower()}_encode")(**target, **message.fields)
        data = bytes(frame.pack(self._encoder))
        self._encoder.seq = (self._encoder.seq + 1) % 256
        return data

    def decode(self, data: bytes, sender: str, now: float) -> list[Message | Fault]:
        parser = self._parser(sender)
        frames = parser.parse_buffer(data) or ()
        # pymavlink frees parsed bytes only when no partial frame follows them.
        parser.buf, parser.buf_index = parser.buf[parser.buf_index :], 0
        valid = [frame for frame in frames if not isinstance(frame, common.MAVLink_bad_data)]
        results = [result for frame in valid if (result := self._admit(frame, sender, now))]
        if len(valid) < len(frames):
            results.append(
                Fault("garbage", f"ignored bytes from {sender} that are not MAVLink; check the sender or the baud rate")
            )
        return results

    def _parser(self, sender: str) -> Any:
        if sender not in self._parsers:
            if len(self._parsers) >= SENDERS_MAX:
                del self._parsers[next(other for other in self._parsers if other != self.sender)]
            self._parsers[sender] = common.MAVLink(None)
            self._parsers[sender].robust_parsing = True
        return self._parsers[sender]

    def _admit(self, frame: Any, sender: str, now: float) -> Message | Fault | None:
        # A message of another dialect has no checksum that the parser could verify.
        if isinstance(frame, common.MAVLink_unknown):
            return None
        if (system_id := frame.get_srcSystem()) != self._system_id:
            text = f"ignored messages of system {system_id} from {sender}: --system-id is {self._system_id}"
            return Fault("other system", text)
        if frame.get_srcComponent() != AUTOPILOT_COMPONENT:
            return None
        if sender != self.sender and now - self._heard_at <= self._link_timeout_s:
            text = f"ignored a second system {system_id} at {sender}: the vehicle is at {self.sender}; give each its own id"
            return Fault("second vehicle", text)
        self.sender, self._heard_at = sender, now
        fields = frame.to_dict()
        is_for_bridge = fields.get("target_system", 0) in (0, self._own_system_id)
        if not is_for_bridge or fields.get("target_component", 0) not in (0, BRIDGE_COMPONENT):
            return None
        return Message(frame.get_type(), fields)
