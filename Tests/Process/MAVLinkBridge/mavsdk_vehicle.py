"""A vehicle whose MAVLink is MAVSDK's server side, and a UDP relay that loses its packets. Both stay on loopback."""

import json
import math
import random
import select
import socket
import threading

from mavsdk import ComponentType, Configuration, Mavsdk
from mavsdk.plugins import (
    action_server,
    mavlink_direct_server,
    mission_raw_server,
    telemetry_server,
)
from models import GRIPPER, LAND, TAKEOFF, WAYPOINT, position_of
from stormo.mavlink._geometry import Position

STEP_S = 0.1
STEP_M = 40


class Worker:
    """Calls `step` in a thread until it is closed."""

    def start(self):
        self._is_closed = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _run(self):
        while not self._is_closed.is_set():
            self.step()

    def close(self):
        self._is_closed.set()
        self._thread.join()


class LossyRelay(Worker):
    """Drops a share of the packets in each direction, and in any case the first packet of each message type."""

    def __init__(self, bridge_port, loss):
        self.loss, self.dropped = loss, set()
        self._bridge, self._vehicle = ("127.0.0.1", bridge_port), None
        self._random = random.Random(1)
        self._socket = socket.socket(type=socket.SOCK_DGRAM)
        self._socket.bind(("127.0.0.1", 0))
        self.port = self._socket.getsockname()[1]
        self.start()

    def step(self):
        if not select.select([self._socket], [], [], STEP_S)[0]:
            return
        data, sender = self._socket.recvfrom(4096)
        if sender != self._bridge:
            self._vehicle = sender
        message_id = int.from_bytes(data[7:10], "little")
        if message_id not in self.dropped or self._random.random() < self.loss:
            self.dropped.add(message_id)
        elif receiver := self._vehicle if sender == self._bridge else self._bridge:
            self._socket.sendto(data, receiver)

    def close(self):
        super().close()
        self._socket.close()


class MavsdkVehicle(Worker):
    """Flies its mission quickly, but no farther east than `limit`, so that a test can act at a known point of a flight."""

    def __init__(self, port, position):
        self.position, self.altitude, self.limit = position, 0, Position(0, 180)
        self.missions, self.fences, self.grips, self.trail = [], [], [], []
        self._items, self._is_armed, self._flies_mission = [], False, False
        self._sdk = Mavsdk(Configuration.create_with_component_type(ComponentType.AUTOPILOT))
        self._component = component = self._sdk.server_component()
        self._telemetry = telemetry_server.TelemetryServer(component)
        self._actions = action_server.ActionServer(component)
        self._actions.set_armable(True, False)
        self._actions.set_allowable_flight_modes(
            action_server.AllowableFlightModes(can_auto_mode=True, can_auto_loiter_mode=True)
        )
        self._actions.subscribe_arm_disarm(self._record_arming)
        self._actions.subscribe_flight_mode_change(self._record_mode)
        self._lists = mission_raw_server.MissionRawServer(component)
        self._lists.subscribe_incoming_mission(self._store)
        self._direct = mavlink_direct_server.MavlinkDirectServer(component)
        self._direct.subscribe_command(GRIPPER, self._obey_gripper)
        self._sdk.add_any_connection(f"udpout://127.0.0.1:{port}")
        self.start()

    def _record_arming(self, result, request, _):
        self._is_armed = request.arm

    def _record_mode(self, result, mode, _):
        if result == action_server.ActionServerResult.SUCCESS:
            self._flies_mission = mode == action_server.FlightMode.MISSION

    def _store(self, result, plan, _):
        if result == mission_raw_server.MissionRawServerResult.SUCCESS:
            items = [vars(item) for item in plan.mission_items]
            if items[0]["mission_type"] == 1:
                self.fences.append(items)
            else:
                self.missions.append(items)
                self._items = list(items)

    def _obey_gripper(self, command, _):
        self._grip(json.loads(command.fields_json))
        fields = json.dumps({"command": GRIPPER, "result": 0})
        ack = mavlink_direct_server.MavlinkMessage("COMMAND_ACK", 0, 0, command.system_id, command.component_id, fields)
        self._direct.send_message(ack)

    def _grip(self, fields):
        self.grips.append(("grab" if fields["param2"] else "release", self.position, self.altitude))

    def step(self):
        self._is_closed.wait(STEP_S)
        items = self._items
        if self._is_armed and self._flies_mission and items and self._perform(items[0]):
            items.pop(0)
            if not items:
                self._is_armed = False
                self._actions.set_armed_state(False)
        self.trail.append(self.position)
        position = telemetry_server.Position(*self.position, 240 + self.altitude, self.altitude)
        self._telemetry.publish_position(position, telemetry_server.VelocityNed(), telemetry_server.Heading(90))
        landed = telemetry_server.LandedState.IN_AIR if self.altitude else telemetry_server.LandedState.ON_GROUND
        self._telemetry.publish_extended_sys_state(telemetry_server.VtolState.MC, landed)
        self._telemetry.publish_battery(telemetry_server.Battery(16, 0.75))  # The server side takes a fraction.

    def _perform(self, item):
        """Returns whether the item is complete."""
        if item["command"] == GRIPPER:
            self._grip(item)
        elif item["command"] in (WAYPOINT, TAKEOFF, LAND):
            target = position_of(item)
            if (distance := self.position.distance_m(target)) > 0.01:
                share = min(1, STEP_M / distance)
                if self.position.lon < self.limit.lon:
                    self.position = Position(*(a + (b - a) * share for a, b in zip(self.position, target, strict=True)))
                return False
            self.altitude += math.copysign(min(15, abs(item["z"] - self.altitude)), item["z"] - self.altitude)
            return self.altitude == item["z"]
        return True

    def close(self):
        super().close()
        self._sdk.destroy()
