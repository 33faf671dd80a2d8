"""Whole flights of the core, on virtual time."""

import random

import pytest
from models import (
    ARM,
    GRIPPER,
    INTERVAL,
    LAND,
    START,
    TAKEOFF,
    WAYPOINT,
    World,
    assert_parcel_moved,
    at,
    position_of,
    square,
)

ORIGIN, DESTINATION, CHARGE_POINT = at(400, 0), at(1400, 0), at(0, 300)
DELIVERED = ["accepted", "picked_up", "delivered"]


@pytest.fixture(params=["px4", "ardupilot"])
def kind(request):
    return request.param


def ordered(kind, **options):
    world = World(kind, **options)
    world.fleet.offer("a", ORIGIN, DESTINATION)
    return world


def fly_past(world, east):
    world.until(lambda: world.copter.position.lon > at(east, 0).lon)


def assert_delivered(world):
    world.until(lambda: not world.fleet.stops)
    assert world.fleet.progress == DELIVERED, "\n".join(world.log)
    for event, place in zip(world.fleet.events[1:], (ORIGIN, DESTINATION), strict=True):
        assert event["report"]["altitude"] == 0
        assert event["report"]["position"] == pytest.approx(place._asdict(), abs=1e-6)
    assert_parcel_moved(world.copter.grips, ORIGIN, DESTINATION)


def close_the_way(world):
    world.fleet.areas, world.fleet.detour = [square(1100, 0, 60)], at(1100, 300)


def assert_went_around(world):
    assert min(position.distance_m(at(1100, 0)) for position in world.copter.trail) > 90
    assert len(world.copter.lists[1]) == 4


def test_a_delivery_is_two_missions(kind):
    world = ordered(kind)
    assert_delivered(world)
    home = [WAYPOINT] * (kind == "ardupilot")
    first, second = world.copter.missions
    assert [item["command"] for item in first] == [*home, TAKEOFF, WAYPOINT, LAND]
    assert [item["command"] for item in second] == [*home, TAKEOFF, WAYPOINT, LAND, GRIPPER]
    assert [(position_of(item), item["z"]) for item in second[-4:-1]] == [(ORIGIN, 30), (DESTINATION, 30), (DESTINATION, 0)]
    assert {"position": ORIGIN._asdict(), "battery": 80, "heading": 90, "speed": 0, "altitude": 0} in world.fleet.reports
    assert max(report["altitude"] for report in world.fleet.reports) == 30.3


@pytest.mark.parametrize("seed", range(15))
def test_a_rerouted_delivery_survives_lost_packets(kind, seed):
    world = ordered(kind, loss=0.2, seed=seed, delay_s=seed % 3 * 0.6)
    world.fleet.areas = [square(200, 400, 50), square(900, -400, 50)]
    fly_past(world, 600)
    close_the_way(world)
    assert_delivered(world)
    assert_went_around(world)


@pytest.mark.parametrize("seed", range(10))
def test_the_bridge_can_restart_at_any_time_in_the_air(kind, seed):
    world, chance = ordered(kind, loss=0.1, seed=seed), random.Random(seed)
    fly_past(world, 600)
    close_the_way(world)
    for _ in range(8):
        world.run(chance.uniform(0, 6))
        world.restart()
    assert_delivered(world)
    assert_went_around(world)


def test_a_restart_does_not_interrupt_a_flight(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.restart()
    assert_delivered(world)
    assert len(world.copter.missions) == 2


def test_a_flight_without_a_journal_is_only_reported(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.saved = World(kind).saved
    world.restart()
    close_the_way(world)
    assert_delivered(world)
    assert len(world.copter.missions) == 2


def test_without_the_setting_only_a_pilot_arms(kind):
    world = ordered(kind, may_arm=False)
    for legs in (1, 2):
        world.until(lambda legs=legs: len(world.copter.missions) == legs)
        world.run(30)
        assert not world.copter.is_armed
        world.copter.start_by_pilot()
    fly_past(world, 600)
    close_the_way(world)
    assert_delivered(world)
    assert_went_around(world)
    assert ARM not in world.copter.commands
    assert kind == "ardupilot" or START not in world.copter.commands
    assert world.has_logged("because --arm is not set")


def test_a_leg_that_no_pilot_starts_is_refused_and_removed(kind):
    world = ordered(kind, may_arm=False)
    world.run(130)
    assert world.fleet.events[-1]["reason"] == "the vehicle was not started within 120 s"
    assert world.copter.missions and not world.copter.lists[0]


def test_the_vehicle_waits_for_the_parcel(kind):
    world = ordered(kind, ground_time_s=40)
    world.until(lambda: "picked_up" in world.fleet.progress)
    world.run(39)
    assert not world.copter.is_armed and [action for action, _, _ in world.copter.grips] == ["release"]
    assert_delivered(world)


@pytest.mark.parametrize("may_arm", [True, False])
def test_px4_gets_no_early_mission_while_it_stays_armed_after_a_landing(may_arm):
    world = ordered("px4", ground_time_s=40, may_arm=may_arm)
    world.copter.disarms = False
    world.until(lambda: world.copter.missions)
    world.copter.start_by_pilot()
    world.until(lambda: "picked_up" in world.fleet.progress)
    world.run(39 if may_arm else 200)
    assert len(world.copter.missions) == 1 and world.copter.altitude == 0
    if may_arm:
        assert_delivered(world)


def test_a_cancelled_flight_goes_to_the_charge_point(kind):
    world = ordered(kind)
    fly_past(world, 100)
    world.fleet.cancel(CHARGE_POINT)
    world.until(lambda: not world.copter.is_armed)
    assert world.copter.position.distance_m(CHARGE_POINT) < 1
    assert world.fleet.progress == ["accepted"] and not world.copter.grips
    assert TAKEOFF not in [item["command"] for item in world.copter.missions[-1]]


def test_a_flight_without_a_new_mission_ends_its_leg(kind):
    world = ordered(kind)
    fly_past(world, 100)
    world.fleet.cancel()
    world.run(100)
    assert world.copter.position.distance_m(ORIGIN) < 1 and not world.copter.is_armed
    assert world.fleet.progress == ["accepted"]


def test_a_vehicle_holds_while_no_route_exists(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.fleet.has_route = False
    world.run(60)
    assert world.copter.mode == "hold" and world.copter.position.distance_m(at(600, 0)) < 50
    world.restart()
    world.fleet.has_route = True
    assert_delivered(world)


def test_only_px4_is_rerouted_if_it_refuses_to_hold(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.copter.refuses_hold = True
    close_the_way(world)
    world.run(10)
    assert len(world.copter.missions) == {"px4": 3, "ardupilot": 2}[kind]


def test_a_distant_area_does_not_interrupt_a_flight(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.fleet.areas = [square(1000, 3000, 100)]
    assert_delivered(world)
    assert len(world.copter.missions) == 2


def test_polygons_that_change_within_one_airspace_do_not_interrupt_a_flight(kind):
    world = ordered(kind)
    world.fleet.airspace, world.fleet.areas = "a", [square(1000, 200, 100)]
    fly_past(world, 600)
    world.fleet.areas = [square(1000, 200, 101)]
    fly_past(world, 700)
    assert len(world.copter.missions) == 2
    world.fleet.airspace = "b"
    close_the_way(world)
    assert_delivered(world)
    assert_went_around(world)


@pytest.mark.parametrize(("action", "is_in_flight"), [("charge", True), ("hold", False)])
def test_a_parcel_stays_on_board_during_a_stop_on_the_way(kind, action, is_in_flight):
    world = ordered(kind)
    world.until(lambda: "picked_up" in world.fleet.progress)
    if is_in_flight:
        fly_past(world, 600)
    world.fleet.stops.insert(0, (action, CHARGE_POINT))
    world.run(120)
    assert world.copter.position.distance_m(CHARGE_POINT) < 1
    assert [action for action, _, _ in world.copter.grips] == ["release", "grab"]
    del world.fleet.stops[0]
    world.until(lambda: not world.fleet.stops)
    assert world.fleet.progress == DELIVERED and not world.has_logged("may still be on board")


def test_the_fleet_chooses_the_altitude_unless_it_is_set():
    world = ordered("px4", altitude_m=None)
    assert_delivered(world)
    assert max(report["altitude"] for report in world.fleet.reports) == 44.3


def test_a_delivery_during_an_outage_is_reported_afterwards(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.fleet.is_away = True
    world.run(100)
    assert world.copter.grips[-1][0] == "release"
    world.restart()
    world.run(10)
    world.fleet.is_away = False
    assert_delivered(world)
    assert world.has_logged("no gateway responds") and world.has_logged("a gateway responds again")


def test_no_flight_starts_during_an_outage(kind):
    world = ordered(kind, ground_time_s=10)
    world.until(lambda: "picked_up" in world.fleet.progress)
    world.fleet.is_away = True
    world.run(100)
    assert not world.copter.is_armed and [action for action, _, _ in world.copter.grips] == ["release"]
    world.fleet.is_away = False
    assert_delivered(world)


def test_a_lost_link_is_reported_once_even_after_an_outage(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.loss, world.fleet.is_away = 1, True
    world.run(20)
    reports = len(world.fleet.reports)
    world.fleet.is_away = False
    world.run(100)
    assert [report["link_lost"] for report in world.fleet.reports[reports:]] == [True]
    assert world.has_logged("link to the vehicle is lost")
    world.loss = 0
    assert_delivered(world)


@pytest.mark.parametrize("mode", ["manual", "hold"])
def test_the_bridge_leaves_the_vehicle_to_a_pilot(kind, mode):
    world = ordered(kind)
    fly_past(world, 600)
    world.copter.mode = mode
    world.run(1)
    world.copter.commands.clear()
    close_the_way(world)
    world.run(30)
    world.restart()
    world.run(30)
    assert set(world.copter.commands) <= {INTERVAL} and world.copter.mode == mode
    world.copter.mode = "mission"
    assert_delivered(world)
    assert_went_around(world)


def test_after_an_emergency_landing_the_bridge_neither_delivers_nor_arms(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.copter.altitude, world.copter.is_armed, world.copter.is_started = 0, False, False
    world.run(10)
    world.restart()
    world.run(200)
    assert not world.copter.is_armed and world.fleet.progress == DELIVERED[:2]
    assert [action for action, _, _ in world.copter.grips] == ["release", "grab"]
    assert world.has_logged("its last flight ended irregularly")


def test_an_abandoned_parcel_does_not_join_the_next_delivery(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.fleet.offer("b", ORIGIN, DESTINATION)
    world.run(4)
    assert world.fleet.events[-1]["reason"] == "the vehicle still carries a parcel"
    world.fleet.cancel(CHARGE_POINT)
    world.until(lambda: world.has_logged("may still be on board"))
    world.fleet.offer("c", ORIGIN, DESTINATION)
    world.run(60)
    assert world.copter.position.distance_m(CHARGE_POINT) < 1
    assert [action for action, _, _ in world.copter.grips] == ["release", "grab"]


def test_one_delivery_follows_another(kind):
    world = ordered(kind)
    assert_delivered(world)
    world.fleet.events.clear()
    world.copter.grips.clear()
    world.fleet.offer("b", ORIGIN, DESTINATION)
    assert_delivered(world)


def test_a_vehicle_that_is_disarmed_at_the_start_is_not_armed_again(kind):
    world = ordered(kind)
    world.copter.is_stuck = True
    world.until(lambda: world.copter.is_armed)
    world.copter.is_armed = False
    world.run(60)
    world.fleet.offer("b", ORIGIN, DESTINATION)
    world.run(60)
    assert world.copter.commands.count(ARM) == 1
    assert world.fleet.events[1]["reason"] == "the vehicle did not take off"


@pytest.mark.parametrize(
    ("spoil", "reason"),
    [
        (lambda world: world.copter.refused_commands.add(ARM), "the vehicle refused to arm (failed)"),
        (lambda world: setattr(world.copter, "refuses_fences", True), "the vehicle refused to clear the fence (unsupported)"),
        (lambda world: setattr(world.copter, "is_armed", True), "a pilot has armed the vehicle"),
        (lambda world: vars(world.copter).update(is_armed=True, altitude=9), "a pilot or a failsafe controls the vehicle"),
        (lambda world: world.fleet.areas.append(square(200, 0, 20)), "no route avoids the no-fly areas"),
        (lambda world: setattr(world.fleet, "has_route", False), "no route avoids the no-fly areas"),
    ],
)
def test_a_delivery_that_cannot_start_is_refused_with_the_cause(kind, spoil, reason):
    world = World(kind)
    spoil(world)
    world.run(2)
    world.fleet.offer("a", ORIGIN, DESTINATION)
    world.until(lambda: not world.fleet.stops)
    assert world.fleet.events[-1]["reason"] == reason
    assert set(world.copter.trail) == {at(0, 0)}


def test_a_parcel_is_not_delivered_until_the_gripper_opens(kind):
    world = ordered(kind)
    fly_past(world, 600)
    world.copter.refused_commands.add(GRIPPER)
    world.run(200)
    assert world.fleet.progress == DELIVERED[:2] and world.has_logged("refused to open the gripper")
    world.copter.refused_commands.clear()
    assert_delivered(world)


def test_a_gripper_that_stays_closed_returns_the_order(kind):
    world = ordered(kind)
    world.copter.refused_commands.add(GRIPPER)
    world.until(lambda: "refused" in world.fleet.progress)
    assert "picked_up" not in world.fleet.progress and "open the gripper" in world.fleet.events[-1]["reason"]


def test_a_vehicle_can_do_without_a_gripper_and_a_fence(kind):
    world = ordered(kind, has_gripper=False, fence_corners=0)
    world.copter.refuses_fences = True
    world.until(lambda: not world.fleet.stops)
    assert world.fleet.progress == DELIVERED and not world.copter.grips


@pytest.mark.parametrize("level", [80, -1])
def test_the_registration_waits_a_while_for_the_first_battery_level(level):
    world = World("px4")
    world.copter.battery = -1
    world.run(3)
    assert not world.fleet.is_registered
    world.copter.battery = level
    world.until(lambda: world.fleet.reports, seconds=2 if level == 80 else 5)
    assert world.fleet.reports[0].get("battery", -1) == level


def test_an_unknown_battery_stays_unknown():
    world = World("px4")
    world.run(3)
    world.copter.battery = -1
    world.run(3)
    assert [report.get("battery") for report in (world.fleet.reports[1], world.fleet.reports[-1])] == [80, None]


def test_a_vehicle_without_a_fix_is_not_reported():
    world = World("ardupilot")
    world.copter.position = (0, 0)
    world.run(10)
    assert not world.fleet.is_registered and world.has_logged("the vehicle has no position")


def test_a_removed_vehicle_registers_again():
    world = World("px4")
    world.run(3)
    world.fleet.is_registered = False
    world.until(lambda: world.fleet.is_registered, 10)


def test_an_unreadable_mission_is_named_and_not_flown():
    world = ordered("px4")
    world.fleet.areas = [square(0, 900, 10)[:2]]
    world.run(30)
    assert world.has_logged("fewer than three corners") and not world.copter.missions


def test_ardupilot_arms_with_a_polygon_fence_in_a_city_without_areas():
    world = ordered("ardupilot")
    world.copter.parameters["FENCE_TYPE"] = 4
    assert_delivered(world)
    assert min(position_of(corner).distance_m(DESTINATION) for corner in world.copter.lists[1]) > 10_000


@pytest.mark.parametrize(
    ("name", "value", "warning"),
    [("FENCE_TYPE", 7, "FENCE_RADIUS is 300 m"), ("FENCE_ALT_MAX", 25, "FENCE_ALT_MAX is 25 m"), ("FENCE_ENABLE", 0, "ignores")],
)
def test_a_fence_parameter_that_spoils_a_leg_is_named(name, value, warning):
    world = ordered("ardupilot")
    world.copter.parameters[name] = value
    world.until(lambda: world.has_logged(warning), 10)


def test_a_fence_shrinks_until_it_fits(kind):
    world = ordered(kind)
    world.copter.fence_capacity = 16
    world.fleet.areas = [square(east, 200, 20) for east in range(0, 2000, 100)]
    assert_delivered(world)
    assert 12 <= len(world.copter.lists[1]) <= 16


@pytest.mark.parametrize(("flag", "registered"), [(None, 6), (12, 12)])
def test_the_fleet_learns_the_speed_that_is_flown(kind, flag, registered):
    world = World(kind, speed_mps=flag)
    world.run(3)
    assert world.fleet.registration["speed"] == registered


def test_a_speed_that_arrives_late_replaces_the_default():
    world = World("px4")
    world.copter.parameters.clear()
    world.run(10)
    assert world.fleet.registration["speed"] == 5 and world.has_logged("does not send MPC_XY_CRUISE")
    world.copter.parameters["MPC_XY_CRUISE"] = 9
    world.until(lambda: world.fleet.registration["speed"] == 9, 10)


@pytest.mark.parametrize("is_onboard", [False, True])
def test_an_onboard_bridge_does_not_feed_the_data_link_failsafe(is_onboard):
    world = World("px4", is_onboard=is_onboard)
    world.run(3)
    assert world.copter.hears_ground_station != is_onboard


def test_the_fleet_hears_who_controls_the_vehicle(kind):
    world = ordered(kind)
    fly_past(world, 600)
    assert not any("state" in report for report in world.fleet.reports)
    for mode, failsafe, state in [("manual", False, "pilot_control"), ("manual", True, "failsafe"), ("mission", False, None)]:
        world.copter.mode, world.copter.is_in_failsafe = mode, failsafe
        world.run(3)
        assert world.fleet.reports[-1].get("state") == state


def test_a_refusal_to_arm_with_a_parcel_is_reported(kind):
    world = ordered(kind)
    world.until(lambda: "picked_up" in world.fleet.progress)
    world.copter.refused_commands.add(ARM)
    world.run(30)
    assert world.fleet.reports[-1]["state_detail"] == "the vehicle refused to arm (failed)"
    world.copter.refused_commands.clear()
    assert_delivered(world)
    assert "state" not in world.fleet.reports[-1]


def test_a_new_height_is_flown_even_after_a_restart(kind):
    world = ordered(kind, altitude_m=None)
    fly_past(world, 600)
    world.restart()
    world.fleet.altitude = 74
    fly_past(world, 800)
    assert world.copter.altitude == 74


def test_a_wait_for_traffic_does_not_repeat_the_ground_time(kind):
    world = ordered(kind, ground_time_s=30)
    world.until(lambda: "picked_up" in world.fleet.progress)
    world.fleet.stops.insert(0, ("hold", ORIGIN))
    world.run(60)
    assert world.copter.altitude == 0
    del world.fleet.stops[0]
    world.until(lambda: world.copter.altitude > 0, 10)


def test_land_now_does_not_finish_the_climb(kind):
    world = ordered(kind, altitude_m=100)
    world.until(lambda: world.copter.altitude >= 12)
    world.fleet.cancel(world.copter.position)
    world.fleet.lands_now = True
    world.until(lambda: world.copter.altitude == 0)
    assert max(report["altitude"] for report in world.fleet.reports) < 30
