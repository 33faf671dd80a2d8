"""Decides what the vehicle does next, by comparing the fleet's mission with the vehicle's state.

Each decision follows from present facts, not from a history of events, so a lost message or a restart only delays it.
"""

import enum
from collections.abc import Iterable
from dataclasses import replace

from ._autopilots import Autopilot, Mode
from ._fences import placeholder_fence, plan_fence
from ._geometry import areas_within
from ._journal import Journal
from ._legs import Leg, fence_items, mission_items
from ._messages import GRIPPER_GRAB, GRIPPER_RELEASE, Action, Command, ListKind, Message
from ._missions import Mission, Stop, Task
from ._notices import Notices
from ._procedures import Procedure, Step, Upload
from ._reporter import Event, Progress, Trouble
from ._settings import FENCE_SIZES, Settings
from ._vehicle import VehicleState

# The time from the accepted start until the vehicle must be flying the mission.
START_MAX_S = 20.0
# A delivery that is not yet picked up goes back to the fleet if the vehicle stays on the ground this long.
TAKE_OFF_WAIT_MAX_S = 120.0
RETRY_ON_GROUND_S = 10.0
RETRY_IN_AIR_S = 2.0
# A failed start is reported until the next take-off, or for this long.
START_FAILURE_REPORTED_S = 120.0

_GRAB = Command("close the gripper", Action.DO_GRIPPER, GRIPPER_GRAB)
_RELEASE = Command("open the gripper", Action.DO_GRIPPER, GRIPPER_RELEASE)


class _Phase(enum.Enum):
    """The bridge's latest undertaking. It has succeeded once its procedure is over; a failure returns to IDLE."""

    IDLE = enum.auto()
    HOLD = enum.auto()
    LOAD = enum.auto()
    START = enum.auto()
    RELEASE = enum.auto()
    CLEAR = enum.auto()


class Flight:
    def __init__(self, settings: Settings, notices: Notices, journal: Journal) -> None:
        self.journal = journal
        # The event that the fleet is due. It stays due until the mission reflects it.
        self.event: Event | None = None
        self._settings, self._notices = settings, notices
        self._phase = _Phase.IDLE
        self._procedure = Procedure(())
        self._outgoing: list[Message] = []
        self._retry_at = float("-inf")
        self._start_deadline = float("inf")
        self._take_off_at = float("-inf")
        self._stop: Stop | None = None
        # When the vehicle began to wait on the ground for its flight to that stop.
        self._waits_since: float | None = None
        self._refusal: Event | None = None
        # The mission that the leg was last found to serve. It saves the geometry between two reports.
        self._served: Mission | None = None
        self._fence_corners = settings.fence_corners
        # The cause and the time of the last failure to start a leg.
        self._start_failure: tuple[str, float] | None = None

    def trouble(self, state: VehicleState | None) -> Trouble | None:
        if state and state.is_in_failsafe and state.is_armed:
            return Trouble("failsafe", state.warning)
        if state and state.is_airborne and not self._commands_in_air(state):
            return Trouble("pilot_control", state.warning)
        if state and self._start_failure:
            return Trouble("arming_refused", self._start_failure[0] + (f"; {state.warning}" if state.warning else ""))
        return None

    def handle(
        self, message: Message | None, state: VehicleState | None, mission: Mission | None, is_fresh: bool, now: float
    ) -> list[Message]:
        """Returns the messages for the vehicle. `is_fresh` tells whether the gateway has just confirmed the mission."""
        self.event = None
        self._track_stop(mission, now)
        if self._start_failure and ((state and state.is_airborne) or now - self._start_failure[1] > START_FAILURE_REPORTED_S):
            self._start_failure = None
        if state is None:
            # A command must not be retried when the link returns, because the reason for it may have passed.
            if not self._procedure.is_over:
                self._begin(_Phase.IDLE)
        elif state.is_airborne or state.is_landed:
            if state.is_airborne and not self._commands_in_air(state):
                self._yield_to_pilot(now)
            self._advance_procedure(message, state, now)
            self._decide(state, mission, is_fresh, now)
            self._advance_procedure(None, state, now)
        else:
            self._notices.remind("the vehicle is disarmed but reports that it is in the air; the bridge waits", now)
        outgoing, self._outgoing = self._outgoing, []
        return outgoing

    def _track_stop(self, mission: Mission | None, now: float) -> None:
        stop = mission.stop if mission else None
        if stop == self._stop:
            return
        was_loaded = self._stop is not None and self._stop.task.carries_parcel
        self._stop, self._refusal, self._waits_since, self._retry_at = stop, None, None, now
        if self._phase is _Phase.RELEASE:
            self._begin(_Phase.IDLE)
        # The parcel may be loaded only now that the fleet has confirmed the pick-up.
        if stop and stop.task.carries_parcel and not was_loaded:
            self._take_off_at = now + self._settings.ground_time_s

    def _decide(self, state: VehicleState, mission: Mission | None, is_fresh: bool, now: float) -> None:
        if mission and not mission.is_accepted and not self._refusal:
            if obstacle := self._obstacle(state):
                self._refuse(obstacle)
            else:
                self.event = Event(mission.stop.delivery_id, Progress.ACCEPTED)
        accepted = mission if mission and mission.is_accepted and not self._refusal else None
        if state.autopilot and state.is_landed:
            self._decide_on_ground(state, state.autopilot, accepted, is_fresh, now)
        elif state.autopilot and self._commands_in_air(state):
            self._decide_in_air(state, state.autopilot, accepted, is_fresh, now)
        self.event = self._refusal or self.event
        self._track_parcel(state, is_fresh)

    def _track_parcel(self, state: VehicleState, is_fresh: bool) -> None:
        if self._stop and self._stop.task.carries_parcel:
            is_released = self.event is not None and self.event.progress is Progress.DELIVERED
            is_gripped = not is_released and (self.journal.is_gripped or state.is_airborne)
            self.journal = replace(self.journal, has_parcel=not is_released, is_gripped=is_gripped)
        elif self.journal.has_parcel and state.is_landed and is_fresh:
            self._notices.warn(
                "the fleet gave up a delivery whose parcel may still be on board; unload it before the next flight"
            )
            self.journal = replace(self.journal, has_parcel=False, is_gripped=False, needs_pilot=True)

    def _obstacle(self, state: VehicleState) -> str | None:
        """Returns the reason why the bridge must not give the vehicle a leg."""
        if state.autopilot is None:
            return "the vehicle is not a PX4 or ArduPilot multicopter"
        if state.is_airborne and self.journal.has_parcel:
            return "the vehicle still carries a parcel"
        if state.is_airborne:
            return None if self._commands_in_air(state) else "a pilot or a failsafe controls the vehicle"
        return "a pilot has armed the vehicle" if state.is_armed and state.mode is Mode.OTHER else None

    @property
    def _may_arm(self) -> bool:
        return self._settings.may_arm and not self.journal.needs_pilot

    def _commands_in_air(self, state: VehicleState) -> bool:
        return self.journal.leg is not None and (state.mode is Mode.MISSION or (state.mode is Mode.HOLD and self.journal.holds))

    def _yield_to_pilot(self, now: float) -> None:
        self._notices.remind("a pilot or a failsafe controls the vehicle; the bridge only reports", now)
        self.journal = replace(self.journal, holds=False, needs_pilot=True)
        if self._phase is _Phase.HOLD or not self._procedure.is_over:
            self._begin(_Phase.IDLE)

    def _decide_in_air(
        self, state: VehicleState, autopilot: Autopilot, mission: Mission | None, is_fresh: bool, now: float
    ) -> None:
        self._take_off_at, self._waits_since = now + self._settings.ground_time_s, None
        is_over = self._procedure.is_over
        is_started = self._phase is _Phase.START or (self._phase is _Phase.LOAD and not self.journal.holds)
        if is_over and state.mode is Mode.MISSION and (is_started or self.journal.is_flying):
            self.journal = replace(self.journal, is_flying=True, holds=False, needs_pilot=False)
            self._phase = _Phase.IDLE

        is_under_way = self.journal.is_flying or self._phase in (_Phase.LOAD, _Phase.START)
        if mission and not (is_under_way and self._leg_serves(mission, state)):
            self._reroute(state, autopilot, mission, is_fresh, now)
        elif self._phase is _Phase.LOAD and is_over:
            self._start(autopilot.resume, now)
        elif self._phase is _Phase.START and is_over and now >= self._start_deadline:
            self._notices.warn("the vehicle did not resume its mission")
            self._phase = _Phase.IDLE
        elif mission is None and is_fresh and self._stop is None:
            outcome = "finishes its leg and lands" if is_under_way else "holds its position"
            self._notices.remind(f"the fleet has no mission for the flying vehicle, so it {outcome}", now)

    def _reroute(self, state: VehicleState, autopilot: Autopilot, mission: Mission, is_fresh: bool, now: float) -> None:
        """Holds the vehicle first: its old route may be closed, and ArduPilot flies a half-replaced mission as it stands."""
        if now < self._retry_at:
            return
        if mission.route and is_fresh:
            self._load(Leg.plan(mission, state.position), mission, state, autopilot, takes_off=False)
        elif self._phase is not _Phase.HOLD:
            self._notices.warn(f"the vehicle holds its position until the fleet has a route to {mission.stop}")
            self.journal = replace(self.journal, is_flying=False, holds=True)
            self._begin(_Phase.HOLD, [autopilot.hold])

    def _decide_on_ground(
        self, state: VehicleState, autopilot: Autopilot, mission: Mission | None, is_fresh: bool, now: float
    ) -> None:
        leg = self.journal.leg
        if leg and self._phase is _Phase.START and not self._is_at(leg.stop, state):
            self._await_take_off(state, now)
            return
        if leg and (self.journal.is_flying or self.journal.holds):
            self._record_landing(leg, state)
        if mission is None:
            self._withdraw_leg(state)
        elif self._is_at(mission.stop, state):
            self._serve_stop(mission.stop, state, now)
        else:
            self._prepare_take_off(state, autopilot, mission, is_fresh, now)

    def _await_take_off(self, state: VehicleState, now: float) -> None:
        is_overruled = state.is_armed and state.mode is Mode.OTHER
        if is_overruled or (self._procedure.is_over and now >= self._start_deadline):
            # Somebody may have disarmed the vehicle on purpose, so the bridge does not arm it again.
            self.journal = replace(self.journal, holds=False, needs_pilot=True)
            self._abandon("the vehicle did not take off", now, RETRY_ON_GROUND_S)

    def _record_landing(self, leg: Leg, state: VehicleState) -> None:
        if self._is_at(leg.stop, state):
            self._notices.inform(f"landed at {leg.stop}")
            self.journal = self.journal.with_leg(None)
        else:
            self._notices.warn(
                f"the vehicle is on the ground {state.position.distance_m(leg.stop.position):.0f} m from {leg.stop}"
            )
            self.journal = replace(self.journal.with_leg(None), needs_pilot=True)
            if leg.stop == self._stop:
                self._refuse("the vehicle landed before the pick-up")
        self._begin(_Phase.IDLE)

    def _withdraw_leg(self, state: VehicleState) -> None:
        """Removes a leg that is no longer wanted, so that no pilot starts it."""
        if self.journal.leg and not state.is_armed:
            self.journal = self.journal.with_leg(None)
            self._begin(_Phase.CLEAR, [Upload(ListKind.MISSION, ())])

    def _serve_stop(self, stop: Stop, state: VehicleState, now: float) -> None:
        self._withdraw_leg(state)
        if stop.task is Task.PICK_UP:
            # PX4 closes the gripper when it starts, so no parcel could be loaded.
            self._open_gripper(Event(stop.delivery_id, Progress.PICKED_UP), now)
        elif stop.task is Task.DROP_OFF:
            self._take_off_at = now + self._settings.ground_time_s
            # ArduPilot ends a mission at its landing, and neither autopilot confirms a gripper item. A command does both.
            self._open_gripper(Event(stop.delivery_id, Progress.DELIVERED), now)

    def _open_gripper(self, event: Event, now: float) -> None:
        """The event becomes due once the vehicle has acknowledged the command."""
        if not self._settings.has_gripper or (self._phase is _Phase.RELEASE and self._procedure.is_over):
            self.event = event
        elif self._procedure.is_over and now >= self._retry_at:
            self._begin(_Phase.RELEASE, [_RELEASE])

    def _prepare_take_off(self, state: VehicleState, autopilot: Autopilot, mission: Mission, is_fresh: bool, now: float) -> None:
        if self._waits_since is None:
            self._waits_since = max(now, self._take_off_at)
        is_loaded = self._phase is _Phase.LOAD and self._leg_serves(mission, state)
        if now - self._waits_since > TAKE_OFF_WAIT_MAX_S and not (is_loaded and state.is_armed):
            self._refuse(f"the vehicle was not started within {TAKE_OFF_WAIT_MAX_S:g} s")
        if self._refusal or now < self._retry_at or not is_fresh or (is_loaded and not self._procedure.is_over):
            return
        if is_loaded and not self._may_arm:
            cause = "its last flight ended irregularly" if self._settings.may_arm else "--arm is not set"
            self._notices.remind(f"a pilot must arm the vehicle and start the mission to {mission.stop}, because {cause}", now)
        elif obstacle := self._obstacle(state):
            self._notices.remind(f"the flight to {mission.stop} waits: {obstacle}", now)
        elif state.is_armed and not (self._may_arm and now >= self._take_off_at):
            # PX4 stays armed for a while after a landing, and would take off as soon as it had a new mission.
            self._notices.remind(f"the flight to {mission.stop} waits until the vehicle has disarmed", now)
        elif not is_loaded and self._must_grab(mission.stop) and now < self._take_off_at:
            return
        elif not is_loaded:
            leg = Leg.plan(mission, state.position)
            if mission.route and not areas_within(0, leg.path, leg.areas):
                self._load(leg, mission, state, autopilot, takes_off=True)
            else:
                self._withdraw_leg(state)
                self._refuse("no route avoids the no-fly areas")
                self._notices.remind(f"no route to {mission.stop} avoids the no-fly areas", now)
                self._retry_at = now + RETRY_ON_GROUND_S
        elif now >= self._take_off_at:
            self._notices.inform("arming for take-off")
            self.journal = replace(self.journal, holds=True)
            self._start(autopilot.take_off, now)

    def _is_at(self, stop: Stop, state: VehicleState) -> bool:
        return state.position.distance_m(stop.position) <= self._settings.arrival_radius_m

    def _leg_serves(self, mission: Mission, state: VehicleState) -> bool:
        leg = self.journal.leg
        if leg is None:
            return False
        if state.is_landed and state.position.distance_m(leg.path[0]) > self._settings.arrival_radius_m:
            return False
        is_landing = self.journal.is_flying and mission.stop == leg.stop and self._is_at(leg.stop, state)
        if mission is self._served or is_landing or leg.serves(mission, state.position):
            self._served = mission
        return mission is self._served

    def _must_grab(self, stop: Stop) -> bool:
        return self._settings.has_gripper and stop.task.carries_parcel and not self.journal.is_gripped

    def _load(self, leg: Leg, mission: Mission, state: VehicleState, autopilot: Autopilot, *, takes_off: bool) -> None:
        steps: list[Step] = [] if takes_off else [replace(autopilot.hold, is_optional=autopilot.uploads_atomically)]
        # PX4 rejects a gripper item before the take-off. The command precedes the upload, so no pilot can start without it.
        if takes_off and self._must_grab(leg.stop):
            steps.append(_GRAB)
        summary = f"{leg.length_m:.0f} m"
        # The fence comes first, because PX4 checks a new mission against the fence that it has.
        if self._fence_corners and not mission.lands_now:
            fence = plan_fence(leg.path, mission.areas, self._fence_corners)
            if not fence.rings and state.parameters.needs_polygon:
                fence = placeholder_fence(leg.path)
            steps.append(Upload(ListKind.FENCE, fence_items(fence)))
            summary += f", {len(fence.areas)} of {len(mission.areas)} no-fly areas in the fence"
            if omitted := len(set(leg.areas) - set(fence.areas)):
                self._notices.warn(f"the fence omits {omitted} nearby no-fly areas, which do not fit or contain the vehicle")
        cruise_m = state.altitude_m if mission.lands_now else self._settings.altitude_m or mission.altitude_m
        for warning in state.parameters.fence_warnings(max(map(leg.path[0].distance_m, leg.path)), cruise_m):
            self._notices.warn(warning)
        items = mission_items(leg, cruise_m, autopilot, self._settings, takes_off=takes_off)
        steps += [Upload(ListKind.MISSION, items), *autopilot.rewind]
        self._notices.inform(f"{'uploading the leg' if takes_off else 'rerouting'} to {leg.stop}: {summary}")
        self.journal = self.journal.with_leg(leg, holds=not takes_off)
        self._served = mission
        self._begin(_Phase.LOAD, steps)

    def _start(self, commands: Iterable[Command], now: float) -> None:
        self._start_deadline = now + START_MAX_S
        self._begin(_Phase.START, commands)

    def _begin(self, phase: _Phase, steps: Iterable[Step] = ()) -> None:
        self._outgoing += self._procedure.cancel()
        self._phase, self._procedure = phase, Procedure(steps)

    def _advance_procedure(self, message: Message | None, state: VehicleState, now: float) -> None:
        if self._procedure.is_over:
            return
        self._outgoing += self._procedure.handle(message, now)
        self._start_deadline = now + START_MAX_S
        failure = self._procedure.failure
        if smaller := self._smaller_fence(self._procedure.oversized):
            self._notices.warn(f"{failure}; the fence now has at most {smaller} corners")
            self._fence_corners = smaller
            self._begin(_Phase.IDLE)
        elif failure and state.is_landed:
            self.journal = replace(self.journal, holds=False)
            self._abandon(failure, now, RETRY_ON_GROUND_S)
        elif failure:
            self._abandon(failure, now, RETRY_IN_AIR_S)

    @staticmethod
    def _smaller_fence(oversized: Upload | None) -> int | None:
        corners = len(oversized.items) if oversized and oversized.kind is ListKind.FENCE else 0
        return next((size for size in FENCE_SIZES if size < corners), None)

    def _abandon(self, failure: str, now: float, pause_s: float) -> None:
        self._notices.warn(failure)
        if self._phase in (_Phase.LOAD, _Phase.START) and not self.journal.holds:
            self._start_failure = failure, now
            self._refuse(failure)
        elif self._phase is _Phase.RELEASE:
            self._refuse(failure)
        self._retry_at = now + pause_s
        self._begin(_Phase.IDLE)

    def _refuse(self, reason: str) -> None:
        """Returns the delivery to the fleet. After the pick-up that would fail it, so the bridge keeps trying instead."""
        if self._stop and self._stop.task is Task.PICK_UP and not self._refusal:
            self._refusal = Event(self._stop.delivery_id, Progress.REFUSED, reason)
