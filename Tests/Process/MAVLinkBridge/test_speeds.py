"""The speeds that the bridge reads from an autopilot and registers."""

import pytest
from models import World

FIELDS = ("speed", "climb_speed", "descent_speed", "landing_speed")
BEFORE_4_7 = {"WPNAV_SPEED": 500, "WPNAV_SPEED_UP": 250, "WPNAV_SPEED_DN": 150, "LAND_SPEED_HIGH": 0, "LAND_SPEED": 50}


@pytest.mark.parametrize(
    ("autopilot", "parameters", "registered"),
    [
        ("px4", {"MPC_XY_CRUISE": 6, "MPC_Z_V_AUTO_UP": 3, "MPC_Z_V_AUTO_DN": 1.5, "MPC_LAND_SPEED": 0.7}, [6, 3, 1.5, 0.7]),
        ("ardupilot", BEFORE_4_7, [5, 2.5, 1.5, 0.5]),
        ("ardupilot", {"WP_SPD": 5, "WP_SPD_UP": 2, "WP_SPD_DN": 1.5, "LAND_SPD_HIGH_MS": 3, "LAND_SPD_MS": 0.4}, [5, 2, 3, 0.4]),
        ("ardupilot", {"WP_SPD": 5, "WP_SPD_UP": 250, "LAND_SPD_MS": -1}, [5, None, None, None]),
    ],
)
def test_the_fleet_learns_the_vehicles_own_speeds(autopilot, parameters, registered):
    world = World(autopilot)
    world.copter.parameters = parameters
    world.run(12)
    assert [world.fleet.registration.get(field) for field in FIELDS] == registered
