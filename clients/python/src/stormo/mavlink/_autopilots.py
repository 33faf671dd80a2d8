"""Everything in which PX4 and ArduPilot differ."""

import enum
from collections.abc import Mapping
from dataclasses import dataclass

from ._messages import UNSET, Action, Command

# The names that a parameter has in the versions of an autopilot, each with its unit in m/s.
Speed = Mapping[str, float]


class Mode(enum.Enum):
    MISSION = enum.auto()
    HOLD = enum.auto()
    # Any mode that only a pilot or a failsafe selects.
    OTHER = enum.auto()


@dataclass(frozen=True)
class Autopilot:
    name: str
    # MAV_AUTOPILOT.
    number: int
    # The heartbeat's `custom_mode`.
    mission_mode: int
    hold_mode: int
    # Whether item 0 of a mission is the home position, which the vehicle overwrites and does not fly to.
    has_home_item: bool
    # Whether the old mission stays whole until an upload is complete. Otherwise the vehicle must not fly during one.
    uploads_atomically: bool
    # The yaw parameter that leaves the heading to the autopilot.
    free_yaw: float
    hold: Command
    # These commands follow an upload: always, on the ground, and in the air.
    rewind: tuple[Command, ...]
    take_off: tuple[Command, ...]
    resume: tuple[Command, ...]
    # For each speed that a vehicle registers, its parameters. The first one that is above 0 counts.
    speeds: Mapping[str, tuple[Speed, ...]]
    # The cruise speed that the autopilot is shipped with.
    default_speed_mps: float
    fence_parameters: tuple[str, ...]

    @property
    def parameters(self) -> list[tuple[str, ...]]:
        """The names of each parameter that the bridge reads. A vehicle knows one of them."""
        speeds = [tuple(speed) for choices in self.speeds.values() for speed in choices]
        return speeds + [(name,) for name in self.fence_parameters]

    def mode(self, custom_mode: int) -> Mode:
        return {self.mission_mode: Mode.MISSION, self.hold_mode: Mode.HOLD}.get(custom_mode, Mode.OTHER)


def _set_mode(name: str, *numbers: int) -> Command:
    custom_mode_enabled = 1
    return Command(f"enter {name} mode", Action.DO_SET_MODE, (custom_mode_enabled, *numbers))


_ARM = Command("arm", Action.COMPONENT_ARM_DISARM, (1,))
_PX4_MISSION = _set_mode("Mission", 4, 4)
# Guided mode hovers without a radio control, unlike Loiter, and permits arming, unlike Auto.
_GUIDED = _set_mode("Guided", 4)
_START = Command("start the mission", Action.MISSION_START)

PX4 = Autopilot(
    name="px4",
    number=12,
    mission_mode=4 << 24 | 4 << 16,
    hold_mode=3 << 24 | 4 << 16,
    has_home_item=False,
    uploads_atomically=True,
    free_yaw=UNSET,
    hold=_set_mode("Hold", 4, 3),
    rewind=(),
    take_off=(_PX4_MISSION, _ARM),
    # Not MISSION_START, which also arms PX4.
    resume=(_PX4_MISSION,),
    speeds={
        "speed": ({"MPC_XY_CRUISE": 1},),
        "climb_speed": ({"MPC_Z_V_AUTO_UP": 1},),
        "descent_speed": ({"MPC_Z_V_AUTO_DN": 1},),
        "landing_speed": ({"MPC_LAND_SPEED": 1},),
    },
    default_speed_mps=5,
    fence_parameters=("GF_MAX_HOR_DIST", "GF_MAX_VER_DIST"),
)
ARDUPILOT = Autopilot(
    name="ardupilot",
    number=3,
    mission_mode=3,
    hold_mode=4,
    has_home_item=True,
    uploads_atomically=False,
    free_yaw=0,
    hold=_GUIDED,
    rewind=(Command("rewind the mission", Action.DO_SET_MISSION_CURRENT, (1,)),),
    take_off=(_GUIDED, _ARM, _START),
    resume=(_START,),
    # ArduCopter 4.7 has the second name of each pair.
    speeds={
        "speed": ({"WPNAV_SPEED": 0.01, "WP_SPD": 1},),
        "climb_speed": ({"WPNAV_SPEED_UP": 0.01, "WP_SPD_UP": 1},),
        "descent_speed": ({"LAND_SPEED_HIGH": 0.01, "LAND_SPD_HIGH_MS": 1}, {"WPNAV_SPEED_DN": 0.01, "WP_SPD_DN": 1}),
        "landing_speed": ({"LAND_SPEED": 0.01, "LAND_SPD_MS": 1},),
    },
    default_speed_mps=10,
    fence_parameters=("FENCE_ENABLE", "FENCE_TYPE", "FENCE_RADIUS", "FENCE_ALT_MAX"),
)
AUTOPILOTS = (PX4, ARDUPILOT)
