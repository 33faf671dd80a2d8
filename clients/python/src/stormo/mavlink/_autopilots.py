"""Everything in which PX4 and ArduPilot differ."""

import enum
from dataclasses import dataclass

from ._messages import UNSET, Action, Command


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
    # The parameter with the cruise speed, its unit, and the speed that the autopilot is shipped with.
    speed_parameter: str
    speed_unit_mps: float
    default_speed_mps: float
    fence_parameters: tuple[str, ...]

    @property
    def parameters(self) -> tuple[str, ...]:
        return (self.speed_parameter, *self.fence_parameters)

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
    speed_parameter="MPC_XY_CRUISE",
    speed_unit_mps=1,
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
    speed_parameter="WPNAV_SPEED",
    speed_unit_mps=0.01,
    default_speed_mps=10,
    fence_parameters=("FENCE_ENABLE", "FENCE_TYPE", "FENCE_RADIUS", "FENCE_ALT_MAX"),
)
AUTOPILOTS = (PX4, ARDUPILOT)
