"""Models of an autopilot and of the fleet, which drive the bridge's core on virtual time over a link that loses packets.

The autopilot's numbers are written out here, so that the tests do not share a wrong constant with the bridge.
"""

import itertools
import math
import random
from collections import deque

from stormo._errors import Conflict, NotFound, Unavailable
from stormo.mavlink._bridge import Bridge
from stormo.mavlink._geometry import Plane, Position
from stormo.mavlink._journal import Journal
from stormo.mavlink._messages import Message
from stormo.mavlink._notices import Notice
from stormo.mavlink._reporter import Answer, Call, Route
from stormo.mavlink._settings import Settings

WAYPOINT, LAND, TAKEOFF, SET_MODE, GRIPPER, SET_CURRENT, START, ARM, INTERVAL = 16, 21, 22, 176, 211, 224, 300, 400, 511
MODES = {
    "px4": {"manual": 0x00030000, "hold": 0x03040000, "mission": 0x04040000},
    "ardupilot": {"manual": 5, "hold": 4, "mission": 3},
}
PARAMETERS = {
    "px4": {"MPC_XY_CRUISE": 6, "GF_MAX_HOR_DIST": 0, "GF_MAX_VER_DIST": 0},
    "ardupilot": {"WPNAV_SPEED": 600, "FENCE_ENABLE": 1, "FENCE_TYPE": 5, "FENCE_RADIUS": 300, "FENCE_ALT_MAX": 100},
}
STEP_S = 0.25
PLANE = Plane(Position(45.05, 7.65))


def at(east, north):
    return Position(*(round(degrees, 7) for degrees in PLANE.position(east, north)))


def square(east, north, half):
    return [at(east + x * half, north + y * half) for x, y in ((-1, -1), (1, -1), (1, 1), (-1, 1))]


def position_of(item):
    return Position(item["x"] / 1e7, item["y"] / 1e7)


class Copter:
    """Receives lists as each autopilot does, and flies its mission at 20 m/s."""

    def __init__(self, kind):
        self.kind, self.position, self.altitude = kind, at(0, 0), 0
        self.mode, self.is_armed, self.is_started = "manual", False, False
        self.battery, self.is_stuck, self.disarms = 80, False, True
        self.lists = {0: [], 1: []}
        self.index = 0
        self.parameters, self.fence_capacity = dict(PARAMETERS[kind]), 63
        self.is_in_failsafe, self.hears_ground_station = False, False
        self.refused_commands, self.refuses_fences, self.refuses_hold = set(), False, False
        self.sends_landed_state = kind == "px4"
        self.commands, self.grips, self.trail, self.missions = [], [], [], []
        self._upload, self._last_upload = None, None

    def receive(self, message, now):
        if message.name == "COMMAND_LONG":
            self.commands.append(message["command"])
            accepted = message["command"] not in self.refused_commands and self._obey(message)
            return [Message("COMMAND_ACK", {"command": message["command"], "result": 0 if accepted else 4})]
        if message.name == "HEARTBEAT":
            self.hears_ground_station |= message["type"] == 6
            return []
        if message.name == "PARAM_REQUEST_READ":
            found = [(name, value) for name, value in self.parameters.items() if name.encode() == message["param_id"]]
            return [Message("PARAM_VALUE", {"param_id": name, "param_value": value}) for name, value in found]
        kind = message["mission_type"]
        if kind == 1 and message.fields.get("count", 0) > self.fence_capacity:
            return [self._ack(kind, 4)]
        if kind == 1 and self.refuses_fences:
            return [self._ack(kind, 3)]
        if message.name == "MISSION_ITEM_INT":
            return self._store(message, kind, now)
        self._upload = None
        if message.name == "MISSION_CLEAR_ALL":
            self.lists[kind] = []
            return [self._ack(kind, 0)]
        if message.name == "MISSION_COUNT":
            assert self.kind == "px4" or not (self.altitude and self.mode == "mission"), "an upload during the flight"
            self._upload = {"kind": kind, "count": message["count"], "items": [], "heard": now}
            return [self._request(now)]
        return []

    def _store(self, item, kind, now):
        upload = self._upload
        if not upload:
            return [self._ack(kind, 0 if self.kind == "px4" and self._last_upload == (kind, item["seq"]) else 1)]
        if item["seq"] != len(upload["items"]):
            return [self._ack(kind, 13)] if self.kind == "ardupilot" else []
        upload["items"].append(item)
        upload["heard"] = now
        if len(upload["items"]) < upload["count"]:
            return [self._request(now)]
        self.lists[kind], self._upload, self._last_upload = upload["items"], None, (kind, item["seq"])
        if kind == 0:
            self.missions.append(upload["items"])
            if self.kind == "px4":
                self.index = next((item["seq"] for item in upload["items"] if item["current"]), self.index)
        return [self._ack(kind, 0)]

    def _request(self, now):
        self._upload["asked"] = now
        name = "MISSION_REQUEST_INT" if self.kind == "px4" else "MISSION_REQUEST"
        return Message(name, {"seq": len(self._upload["items"]), "mission_type": self._upload["kind"]})

    def _ack(self, kind, result):
        return Message("MISSION_ACK", {"type": result, "mission_type": kind})

    def _obey(self, message):
        command = message["command"]
        if command == SET_MODE:
            main, sub = int(message["param2"]), int(message["param3"])
            number = main << 16 | sub << 24 if self.kind == "px4" else main
            mode = next(name for name, known in MODES[self.kind].items() if known == number)
            if (mode == "hold" and self.refuses_hold) or (mode == "mission" and not self._is_feasible()):
                return False
            self.mode = mode
        elif command == ARM:
            if self.parameters.get("FENCE_TYPE") == 4 and not self.lists[1]:
                return False
            if self.kind == "ardupilot" and self.mode == "mission" and not self.is_armed:
                return False
            self.is_armed = True
        elif command == START:
            self.mode, self.is_started = "mission", True
            self.is_armed |= self.kind == "px4"
        elif command == SET_CURRENT:
            self.index = int(message["param1"])
        elif command == GRIPPER:
            self._grip(message)
        elif command == INTERVAL:
            self.sends_landed_state |= message["param1"] == 245
        return True

    def _is_feasible(self):
        commands = [item["command"] for item in self.lists[0]]
        return self.kind != "px4" or TAKEOFF not in commands or GRIPPER not in commands[: commands.index(TAKEOFF)]

    def _grip(self, message):
        self.grips.append(("grab" if message["param2"] else "release", self.position, self.altitude))

    def start_by_pilot(self):
        self.mode, self.is_armed, self.is_started = "mission", True, True

    def step(self, now):
        outgoing = []
        if self._upload and now - self._upload["heard"] > 8:
            outgoing.append(self._ack(self._upload["kind"], 15))
            self._upload = None
        elif self._upload and now - self._upload["asked"] >= 1:
            outgoing.append(self._request(now))
        if self.is_armed and not self.is_stuck and self.mode == "mission" and (self.kind == "px4" or self.is_started):
            self._fly()
        self.trail.append(self.position)
        if now % 0.5 == 0:
            outgoing += self._telemetry()
        return outgoing

    def _fly(self):
        if self.index >= len(self.lists[0]):
            self.is_armed = self.altitude > 0 or not self.disarms
            return
        item = self.lists[0][self.index]
        if item["command"] == GRIPPER:
            self._grip(item)
        elif item["command"] in (WAYPOINT, LAND, TAKEOFF):
            assert item["frame"] == 6
            assert self.altitude or item["command"] == TAKEOFF, "the vehicle moves along the ground"
            target = position_of(item)
            if (distance := self.position.distance_m(target)) > 0.01:
                share = min(1, 20 * STEP_S / distance)
                self.position = Position(*(a + (b - a) * share for a, b in zip(self.position, target, strict=True)))
                return
            self.altitude += max(-2, min(2, item["z"] - self.altitude))
            if self.altitude != item["z"]:
                return
            if item["command"] == LAND and self.kind == "ardupilot":
                self.is_armed = self.is_started = False
                return
        self.index += 1

    def _telemetry(self):
        number = 12 if self.kind == "px4" else 3
        lat, lon = (round(degrees * 1e7) for degrees in self.position)
        fields = {
            "HEARTBEAT": {
                "type": 2,
                "autopilot": number,
                "system_status": 5 if self.is_in_failsafe else 4,
                "base_mode": 1 | 128 * self.is_armed,
                "custom_mode": MODES[self.kind][self.mode],
            },
            "GLOBAL_POSITION_INT": {
                "lat": lat,
                "lon": lon,
                "relative_alt": self.altitude * 1000 + 300,
                "vx": 3,
                "vy": 4,
                "hdg": 9000,
            },
            "SYS_STATUS": {"battery_remaining": self.battery},
        }
        if self.sends_landed_state:
            fields["EXTENDED_SYS_STATE"] = {"landed_state": 2 if self.altitude else 1}
        return [Message(name, values) for name, values in fields.items()]


class Fleet:
    """The gateway's side of one vehicle."""

    def __init__(self):
        self.is_away, self.is_registered = False, False
        self.delivery, self.is_accepted, self.stops = None, False, []
        # `detour` is a waypoint that is added while the vehicle is west of it.
        self.areas, self.detour, self.has_route = [], None, True
        self.airspace, self.altitude, self.lands_now = None, 44, False
        self.registration = None
        self.reports, self.events = [], []

    def offer(self, delivery, origin, destination):
        self.delivery, self.is_accepted, self.stops = delivery, False, [("pick_up", origin), ("drop_off", destination)]

    def cancel(self, charge_point=None):
        self.delivery, self.is_accepted, self.stops = None, True, [("charge", charge_point)] if charge_point else []

    @property
    def progress(self):
        return [event["event"] for event in self.events]

    def answer(self, call):
        if self.is_away:
            return Unavailable("connection refused")
        if call.route is Route.REGISTER:
            self.is_registered, self.registration = True, call.body
            return {"id": "d7"}
        if not self.is_registered:
            return NotFound("404", {"code": "drone_not_found"})
        if call.route is Route.TELEMETRY:
            self.reports.append(call.body)
        elif call.body["delivery_id"] != self.delivery:
            return Conflict("409", {"code": "mission_gone"})
        else:
            self.events.append({**call.body, "report": self.reports[-1]})
            self.is_accepted = True
            self.stops = {"accepted": self.stops, "picked_up": self.stops[-1:]}.get(call.body["event"], [])
        return self._mission()

    def _mission(self):
        if not self.stops:
            return {}
        route = [position for _, position in self.stops]
        if self.detour and self.reports[-1]["position"]["lon"] < self.detour.lon:
            route.insert(0, self.detour)
        stage = "to_origin" if "pick_up" in dict(self.stops) else "to_destination" if self.delivery else "to_charge"
        return {
            "delivery_id": self.delivery,
            "stage": stage,
            "accepted": self.is_accepted,
            "airspace": self.airspace,
            "altitude": self.altitude,
            "land_now": self.lands_now,
            "stops": [{"action": action, "position": position._asdict()} for action, position in self.stops],
            "route": [position._asdict() for position in route[0 if self.has_route else 1 :]],
            "no_fly": [[[corner.lon, corner.lat] for corner in area] for area in self.areas],
        }


class World:
    def __init__(self, kind, loss=0.0, seed=0, delay_s=0.0, **settings):
        self.copter, self.fleet = Copter(kind), Fleet()
        self.settings = Settings(**{"may_arm": True, "ground_time_s": 3, "altitude_m": 30, **settings})
        self.loss, self.now, self.log = loss, 0.0, []
        self._random, self._delay_s = random.Random(seed), delay_s
        # The bridge's packets that are under way, with their arrival times.
        self._uplink = deque()
        self.saved = Journal().encoded()
        self.restart()

    def restart(self):
        self._bridge = Bridge(self.settings, Journal.decode(self.saved), self.now)
        self._inputs = []

    def run(self, seconds):
        for _ in range(math.ceil(seconds / STEP_S)):
            self.now += STEP_S
            while self._uplink and self._uplink[0][0] <= self.now:
                self._inputs += self._transmit(self.copter.receive(self._uplink.popleft()[1], self.now))
            inputs, self._inputs = [*self._inputs, *self._transmit(self.copter.step(self.now)), None], []
            for event in inputs:
                for output in self._bridge.handle(event, self.now):
                    self._perform(output)

    def until(self, condition, seconds=600):
        deadline = self.now + seconds
        while not condition():
            assert self.now < deadline, "\n".join(self.log)
            self.run(STEP_S)

    def has_logged(self, text):
        return any(text in line for line in self.log)

    def _transmit(self, messages):
        return [message for message in messages if self._random.random() >= self.loss]

    def _perform(self, output):
        match output:
            case Journal():
                self.saved = output.encoded()
            case Message():
                self._uplink += ((self.now + self._delay_s, message) for message in self._transmit([output]))
            case Call():
                self._inputs.append(Answer(self.fleet.answer(output)))
            case Notice(_, text):
                self.log.append(f"{self.now} {text}")


def assert_parcel_moved(grips, origin, destination):
    """The gripper opens and closes at the origin, and opens at the destination. A command may be repeated."""
    runs = [(action, list(run)) for action, run in itertools.groupby(grips, key=lambda grip: grip[0])]
    assert [action for action, _ in runs] == ["release", "grab", "release"]
    for (_, run), place in zip(runs, (origin, origin, destination), strict=True):
        assert all(altitude == 0 and position.distance_m(place) < 1 for _, position, altitude in run)
