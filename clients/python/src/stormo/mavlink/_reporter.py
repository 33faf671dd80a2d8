"""Decides the bridge's requests to the gateway, one at a time, and keeps the mission of the latest response."""

import enum
from dataclasses import dataclass
from typing import Literal

from .._documents import Document, present
from .._errors import Denied, NotFound, Refused, StormoError
from ._missions import Mission, read_mission
from ._notices import Notices
from ._settings import Settings
from ._vehicle import STREAM_REQUEST_INTERVAL_S, VehicleState

# The vehicle takes off only on a mission that the gateway has confirmed this recently.
MISSION_AGE_MAX_S = 5.0
REGISTRATION_RETRY_S = 5.0
# The first position can arrive before the first battery level, and registering without a level raises an alert. The wait
# covers one repetition of the request for that stream.
BATTERY_WAIT_S = STREAM_REQUEST_INTERVAL_S + 1
# The fleet treats altitude 0 as landed, but a flying vehicle can be below its take-off point.
_AIRBORNE_ALTITUDE_MIN_M = 0.1
_DETAIL_BYTES_MAX = 255


class Progress(enum.Enum):
    ACCEPTED = "accepted"
    REFUSED = "refused"
    PICKED_UP = "picked_up"
    DELIVERED = "delivered"


@dataclass(frozen=True)
class Event:
    delivery_id: str | None
    progress: Progress
    reason: str | None = None


@dataclass(frozen=True)
class Trouble:
    """The reason why the vehicle does not follow its mission."""

    state: Literal["failsafe", "pilot_control", "arming_refused"]
    detail: str | None


class Route(enum.Enum):
    """A method and a path below `/drones/{id}`. Each request is harmless to repeat."""

    REGISTER = "PUT", ""
    TELEMETRY = "POST", "/telemetry"
    EVENT = "POST", "/mission"


@dataclass(frozen=True)
class Call:
    route: Route
    body: Document


@dataclass(frozen=True)
class Answer:
    """The outcome of the latest `Call`. JSON's null is an empty document."""

    result: Document | StormoError


class Reporter:
    def __init__(self, settings: Settings, notices: Notices) -> None:
        self.mission: Mission | None = None
        self._settings, self._notices = settings, notices
        self._confirmed_at = float("-inf")
        self._call: Call | None = None
        self._called_at = float("-inf")
        self._report_due = float("-inf")
        self._registration_due = float("-inf")
        self._must_register = True
        self._cruise_mps = settings.speed_mps
        self._rates_mps: dict[str, float] = {}
        self._first_state_at = float("inf")
        self._is_gateway_away = False
        # The last reported position, until the fleet has been told that the link was lost there.
        self._last_position: Document | None = None
        # An event follows only an answered report that was sent while the event was due. The fleet therefore knows where
        # the event happened, and a rejected event is repeated no faster than reports.
        self._announced: Event | None = None

    def is_mission_fresh(self, now: float) -> bool:
        return now - self._confirmed_at <= MISSION_AGE_MAX_S

    def next_call(self, state: VehicleState | None, event: Event | None, trouble: Trouble | None, now: float) -> Call | None:
        """Returns nothing without a state, so that the fleet never takes an old position for a current one."""
        if self._call or state is None:
            return None
        self._first_state_at = min(self._first_state_at, now)
        own_mps = state.parameters.cruise_mps(state.autopilot) if state.autopilot else None
        if self._settings.speed_mps is None and own_mps not in (None, self._cruise_mps):
            self._cruise_mps, self._must_register = own_mps, True
        rates = state.parameters.rates_mps(state.autopilot) if state.autopilot else {}
        if state.is_landed and not rates.items() <= self._rates_mps.items():
            self._rates_mps, self._must_register = self._rates_mps | rates, True
        if self._must_register and None in (state.battery_percent, self._cruise_mps) and now < self._first_state_at + BATTERY_WAIT_S:
            return None
        if self._must_register and now >= self._registration_due:
            self._registration_due = now + REGISTRATION_RETRY_S
            self._call = Call(Route.REGISTER, self._registration(state, now))
        elif event and event == self._announced:
            self._announced = None
            self._call = Call(
                Route.EVENT, present(delivery_id=event.delivery_id, event=event.progress.value, reason=event.reason)
            )
        elif now >= self._report_due:
            self._announced, self._report_due = event, now + self._settings.report_interval_s
            self._call = Call(Route.TELEMETRY, _telemetry(state, trouble))
            self._last_position = self._call.body["position"]
        self._called_at = now
        return self._call

    def report_link_loss(self, now: float) -> Call | None:
        """Returns the report of a lost link until a gateway has responded to it."""
        if self._call or self._last_position is None or now < self._report_due:
            return None
        self._called_at, self._report_due = now, now + self._settings.report_interval_s
        self._call = Call(Route.TELEMETRY, {"position": self._last_position, "link_lost": True})
        return self._call

    def receive(self, answer: Answer, now: float) -> None:
        call, self._call = self._call, None
        assert call is not None, "the shell answers each call once"
        result = answer.result
        if isinstance(result, StormoError) and not isinstance(result, Refused):
            self._is_gateway_away, self._announced = True, None
            self._notices.remind(f"no gateway responds; a flight under way continues: {result}", now, "gateway")
            return
        if self._is_gateway_away:
            self._is_gateway_away = False
            self._notices.inform("a gateway responds again")
        if "link_lost" in call.body:
            self._last_position = None
        if call.route is Route.REGISTER:
            # A refusal does not stop the reports: the vehicle may be registered already. If not, they get a 404.
            self._must_register = False
        if isinstance(result, Refused):
            self._record_refusal(call, result, now)
        elif call.route is Route.REGISTER:
            self._notices.inform("registered with the fleet")
        else:
            self._record_mission(call, result, now)

    def _record_mission(self, call: Call, document: Document, now: float) -> None:
        if call.route is Route.EVENT:
            reason = f": {call.body['reason']}" if "reason" in call.body else ""
            self._notices.inform(f"delivery {call.body['delivery_id']} {call.body['event']}{reason}")
        try:
            self.mission, self._confirmed_at = read_mission(document), self._called_at
        except ValueError as error:
            self._notices.remind(f"ignored a mission that cannot be read: {error}", now, "mission")

    def _record_refusal(self, call: Call, error: Refused, now: float) -> None:
        if error.code == "mission_gone":
            self._notices.inform(f"delivery {call.body['delivery_id']} was cancelled or reassigned")
            self.mission, self._report_due = None, now
            return
        if isinstance(error, NotFound):
            self._must_register, self.mission = True, None
        hint = "; the token needs the grant write:drone:ID for this vehicle" if isinstance(error, Denied) else ""
        what = call.route.name.lower()
        self._notices.remind(f"the gateway refused the {what} request: {error}{hint}", now, f"{what} {error.code}")

    def _registration(self, state: VehicleState, now: float) -> Document:
        speed_mps = self._cruise_mps
        if speed_mps is None and state.autopilot:
            name, speed_mps = " or ".join(state.autopilot.speeds["speed"][0]), state.autopilot.default_speed_mps
            self._notices.remind(f"the vehicle does not send {name}, so the fleet plans with {speed_mps:g} m/s; see --speed", now)
        return present(
            type=self._settings.drone_type,
            position=state.position._asdict(),
            battery=state.battery_percent,
            payload_kg=self._settings.payload_kg,
            speed=speed_mps,
            **self._rates_mps,
        )


def _telemetry(state: VehicleState, trouble: Trouble | None) -> Document:
    detail = trouble.detail.encode()[:_DETAIL_BYTES_MAX].decode(errors="ignore") if trouble and trouble.detail else None
    return present(
        position=state.position._asdict(),
        battery=state.battery_percent,
        heading=state.heading,
        speed=0 if state.is_landed else round(state.speed_mps, 2),
        altitude=0 if state.is_landed else max(_AIRBORNE_ALTITUDE_MIN_M, state.altitude_m),
        state=trouble.state if trouble else None,
        state_detail=detail,
    )
