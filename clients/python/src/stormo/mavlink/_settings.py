"""The operator's choices that the core reads."""

from dataclasses import dataclass

FENCE_CORNERS_MAX = 64
# The sizes that are tried in turn. Older releases of PX4 store 63 corners, and its smallest boards 15 or 16.
FENCE_SIZES = (63, 32, 15, 8)


@dataclass(frozen=True)
class Settings:
    drone_type: str = "medium"
    payload_kg: float | None = None
    speed_mps: float | None = None
    # Overrides the autopilot that the heartbeat names.
    autopilot: str | None = None
    may_arm: bool = False
    has_gripper: bool = True
    # Whether the bridge appears as a part of the vehicle, and not as a ground station.
    is_onboard: bool = False
    # Above the take-off point. None takes the altitude for which the fleet has planned the route.
    altitude_m: float | None = None
    # 0 leaves the vehicle's own fence in place.
    fence_corners: int = FENCE_SIZES[0]
    arrival_radius_m: float = 15
    ground_time_s: float = 30
    link_timeout_s: float = 5
    report_interval_s: float = 1
