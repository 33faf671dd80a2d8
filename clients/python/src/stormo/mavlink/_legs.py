"""A leg is one flight to one stop. It becomes one mission and one fence of the autopilot."""

from dataclasses import dataclass
from itertools import pairwise

from ._autopilots import Autopilot
from ._fences import Fence
from ._geometry import Area, Position, areas_within, distance_to_path_m, remainder
from ._messages import GRIPPER_RELEASE, Action, Frame, Item
from ._missions import Mission, Stop, Task
from ._settings import Settings

# A no-fly area that appears or disappears this close to the rest of a leg interrupts the flight.
NEARBY_M = 500
# The gateway plans anew from each reported position, so its waypoints shift a little without a change of the route.
ROUTE_TOLERANCE_M = 150


@dataclass(frozen=True)
class Leg:
    stop: Stop
    # From the vehicle's position at planning time to the stop.
    path: tuple[Position, ...]
    # The no-fly areas near the path at that time.
    areas: tuple[Area, ...]
    airspace: str | None
    # The fleet's altitude for the leg; None in the journal of release 0.2.0.
    altitude_m: float | None = None

    @staticmethod
    def plan(mission: Mission, start: Position) -> "Leg":
        path = (start, *mission.route)
        return Leg(mission.stop, path, areas_within(NEARBY_M, path, mission.areas), mission.airspace, mission.altitude_m)

    @property
    def length_m(self) -> float:
        return sum(start.distance_m(end) for start, end in pairwise(self.path))

    def serves(self, mission: Mission, position: Position) -> bool:
        """Returns whether a vehicle at this position may continue the leg."""
        if mission.stop != self.stop or not mission.route:
            return False
        if self.altitude_m not in (None, mission.altitude_m) and not mission.lands_now:
            return False
        if any(distance_to_path_m(point, self.path) > ROUTE_TOLERANCE_M for point in mission.route):
            return False
        if self.airspace and mission.airspace == self.airspace:
            return True
        changed = tuple(set(self.areas) ^ set(areas_within(NEARBY_M, self.path, mission.areas)))
        return not areas_within(NEARBY_M, remainder(self.path, position), changed)


def mission_items(leg: Leg, cruise_m: float, autopilot: Autopilot, settings: Settings, *, takes_off: bool) -> tuple[Item, ...]:
    def at(action: Action, position: Position, altitude_m: float) -> Item:
        return Item(action, Frame.GLOBAL_RELATIVE_ALT_INT, (0, 0, 0, autopilot.free_yaw), *position, altitude_m)

    start, *waypoints = leg.path
    items = []
    if autopilot.has_home_item:
        items.append(Item(Action.NAV_WAYPOINT, Frame.GLOBAL, (), *start))
    # A vehicle that was interrupted during its climb or descent also regains the altitude before it moves on.
    items.append(at(Action.NAV_TAKEOFF if takes_off else Action.NAV_WAYPOINT, start, cruise_m))
    if settings.speed_mps is not None:
        ground_speed, same_throttle = 1, -1
        items.append(Item(Action.DO_CHANGE_SPEED, parameters=(ground_speed, settings.speed_mps, same_throttle)))
    items += (at(Action.NAV_WAYPOINT, waypoint, cruise_m) for waypoint in waypoints)
    items.append(at(Action.NAV_LAND, leg.stop.position, 0))
    if settings.has_gripper and leg.stop.task is Task.DROP_OFF:
        items.append(Item(Action.DO_GRIPPER, parameters=GRIPPER_RELEASE))
    return tuple(items)


def fence_items(fence: Fence) -> tuple[Item, ...]:
    action = Action.NAV_FENCE_POLYGON_VERTEX_EXCLUSION
    return tuple(Item(action, Frame.GLOBAL, (len(ring),), *corner) for ring in fence.rings for corner in ring)
