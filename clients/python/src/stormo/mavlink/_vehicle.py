"""Derives the vehicle's state from its messages. A value that the vehicle has stopped sending becomes unknown."""

import math
from dataclasses import dataclass

from ._autopilots import AUTOPILOTS, Autopilot, Mode
from ._geometry import Position
from ._messages import HEARTBEAT, ONBOARD_HEARTBEAT, Action, Command, Message
from ._notices import Notices
from ._parameters import Parameters
from ._settings import Settings

HEARTBEAT_INTERVAL_S = 1.0
STREAM_REQUEST_INTERVAL_S = 5.0
BATTERY_AGE_MAX_S = 15.0
WARNING_AGE_MAX_S = 10.0

# The message ids to request. ArduPilot sends none of these unless a parameter or a ground station asks for them.
_STREAMS = {"SYS_STATUS": 1, "GLOBAL_POSITION_INT": 33, "EXTENDED_SYS_STATE": 245}
_STREAM_INTERVAL_US = 500_000
_ARMED_FLAG = 128
_LANDED_STATE_UNDEFINED, _LANDED_STATE_ON_GROUND = 0, 1
_UNKNOWN_HEADING = 65535
_SEVERITY_WARNING = 4
# MAV_STATE: critical, emergency and flight termination.
_FAILSAFE_STATES = frozenset({5, 6, 8})
# The values of MAV_TYPE that take off and land vertically with rotors only, and 0 for "generic".
_ROTORCRAFT = frozenset({0, 2, 3, 4, 13, 14, 15, 29, 35, 43})


@dataclass(frozen=True)
class VehicleState:
    position: Position
    # Above the take-off point.
    altitude_m: float
    speed_mps: float
    heading: float | None
    battery_percent: int | None
    is_armed: bool
    # Both are false while the vehicle's messages contradict each other.
    is_airborne: bool
    is_landed: bool
    # None if the bridge cannot fly this vehicle.
    autopilot: Autopilot | None
    mode: Mode
    is_in_failsafe: bool
    # The autopilot's latest warning, while it is recent.
    warning: str | None
    parameters: Parameters


class Vehicle:
    def __init__(self, settings: Settings, notices: Notices, now: float) -> None:
        self._settings, self._notices = settings, notices
        self._latest: dict[str, tuple[Message, float]] = {}
        self._started_at = now
        self._is_linked = False
        self._parameters = Parameters()
        self._heartbeat_due = now
        self._request_due = now

    @property
    def is_linked(self) -> bool:
        return self._is_linked

    def receive(self, message: Message, now: float) -> None:
        if message.name == "STATUSTEXT" and message["severity"] <= _SEVERITY_WARNING:
            self._notices.remind(f"the vehicle reports {message['text'].strip()!r}", now)
            self._latest[message.name] = message, now
        elif message.name == "PARAM_VALUE" and (autopilot := self._linked_autopilot(now)):
            self._parameters = self._parameters.updated(message, autopilot)
        elif message.name in ("HEARTBEAT", *_STREAMS) or (message.name == "BATTERY_STATUS" and message["id"] == 0):
            self._latest[message.name] = message, now

    def maintain_link(self, now: float) -> list[Message]:
        """Returns the heartbeat and the stream requests that are due, and announces changes of the link."""
        self._announce_link(now)
        outgoing = []
        if now >= self._heartbeat_due:
            self._heartbeat_due = now + HEARTBEAT_INTERVAL_S
            outgoing.append(ONBOARD_HEARTBEAT if self._settings.is_onboard else HEARTBEAT)
        if self._is_linked and now >= self._request_due:
            self._request_due = now + STREAM_REQUEST_INTERVAL_S
            for name, number in _STREAMS.items():
                if self._fresh(name, now, self._settings.link_timeout_s / 2) is None:
                    outgoing.append(Command(f"send {name}", Action.SET_MESSAGE_INTERVAL, (number, _STREAM_INTERVAL_US)).message())
            if autopilot := self._linked_autopilot(now):
                outgoing += self._parameters.requests(autopilot)
        return outgoing

    def state(self, now: float) -> VehicleState | None:
        """Returns None without a link or a position."""
        heartbeat, fix = self._fresh("HEARTBEAT", now), self._fix(now)
        if heartbeat is None or fix is None:
            return None
        is_armed = bool(heartbeat["base_mode"] & _ARMED_FLAG)
        extended = self._fresh("EXTENDED_SYS_STATE", now)
        landed_state = extended["landed_state"] if extended else _LANDED_STATE_UNDEFINED
        is_landed = not is_armed if landed_state == _LANDED_STATE_UNDEFINED else landed_state == _LANDED_STATE_ON_GROUND
        autopilot = self._autopilot(heartbeat)
        warning = self._fresh("STATUSTEXT", now, WARNING_AGE_MAX_S)
        return VehicleState(
            position=Position(fix["lat"] / 1e7, fix["lon"] / 1e7),
            altitude_m=fix["relative_alt"] / 1000,
            speed_mps=math.hypot(fix["vx"], fix["vy"]) / 100,
            heading=None if fix["hdg"] == _UNKNOWN_HEADING else fix["hdg"] / 100 % 360,
            battery_percent=self._battery_percent(now),
            is_armed=is_armed,
            is_airborne=is_armed and not is_landed,
            is_landed=is_landed,
            autopilot=autopilot,
            mode=autopilot.mode(heartbeat["custom_mode"]) if autopilot else Mode.OTHER,
            is_in_failsafe=heartbeat["system_status"] in _FAILSAFE_STATES,
            warning=warning["text"].strip() if warning else None,
            parameters=self._parameters,
        )

    def _announce_link(self, now: float) -> None:
        heartbeat, timeout_s = self._fresh("HEARTBEAT", now), self._settings.link_timeout_s
        if heartbeat and not self._is_linked:
            self._notices.inform("link to the vehicle is up")
            # The autopilot may have restarted with other values.
            self._parameters, self._request_due = Parameters(), now
            self._started_at = now
        elif self._is_linked and not heartbeat:
            self._notices.warn(f"link to the vehicle is lost: no heartbeat for {timeout_s:g} s")
        self._is_linked = heartbeat is not None
        if heartbeat and self._autopilot(heartbeat) is None:
            found = f"MAV_TYPE {heartbeat['type']} and MAV_AUTOPILOT {heartbeat['autopilot']}"
            self._notices.remind(f"expected a PX4 or ArduPilot multicopter, found {found}; see --autopilot", now)
        if now - self._started_at > timeout_s:
            if "HEARTBEAT" not in self._latest:
                self._notices.remind("no heartbeat from the vehicle yet; check --connect and --system-id", now)
            elif heartbeat and self._fix(now) is None:
                self._notices.remind("the vehicle has no position, so the fleet gets no reports", now)

    def _fresh(self, name: str, now: float, age_max_s: float | None = None) -> Message | None:
        message, received_at = self._latest.get(name, (None, -math.inf))
        return message if now - received_at <= (age_max_s or self._settings.link_timeout_s) else None

    def _fix(self, now: float) -> Message | None:
        fix = self._fresh("GLOBAL_POSITION_INT", now)
        # ArduPilot sends 0, 0 until it has a fix.
        return fix if fix and (fix["lat"] or fix["lon"]) and abs(fix["lat"]) <= 90e7 and abs(fix["lon"]) <= 180e7 else None

    def _battery_percent(self, now: float) -> int | None:
        for name in ("SYS_STATUS", "BATTERY_STATUS"):
            if (message := self._fresh(name, now, BATTERY_AGE_MAX_S)) and 0 <= message["battery_remaining"] <= 100:
                return int(message["battery_remaining"])
        return None

    def _linked_autopilot(self, now: float) -> Autopilot | None:
        heartbeat = self._fresh("HEARTBEAT", now)
        return self._autopilot(heartbeat) if heartbeat else None

    def _autopilot(self, heartbeat: Message) -> Autopilot | None:
        # ArduPilot's planes and rovers give the same mode numbers other meanings.
        if heartbeat["type"] not in _ROTORCRAFT:
            return None
        if self._settings.autopilot:
            return next(known for known in AUTOPILOTS if known.name == self._settings.autopilot)
        return next((known for known in AUTOPILOTS if known.number == heartbeat["autopilot"]), None)
