"""MAVLink messages as plain values, and the numbers of the common dialect that the bridge uses."""

import enum
import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

AUTOPILOT_COMPONENT = 1
# Not 190, so that the bridge can tell its responses from those to a ground station with the same system id.
BRIDGE_COMPONENT = 191


class Action(enum.IntEnum):
    """MAV_CMD."""

    NAV_WAYPOINT = 16
    NAV_LAND = 21
    NAV_TAKEOFF = 22
    DO_SET_MODE = 176
    DO_CHANGE_SPEED = 178
    DO_GRIPPER = 211
    DO_SET_MISSION_CURRENT = 224
    MISSION_START = 300
    COMPONENT_ARM_DISARM = 400
    SET_MESSAGE_INTERVAL = 511
    NAV_FENCE_POLYGON_VERTEX_EXCLUSION = 5002


class Frame(enum.IntEnum):
    """MAV_FRAME."""

    GLOBAL = 0
    MISSION = 2
    GLOBAL_RELATIVE_ALT_INT = 6


class ListKind(enum.IntEnum):
    """MAV_MISSION_TYPE."""

    MISSION = 0
    FENCE = 1


@dataclass(frozen=True)
class Message:
    """A message with the dialect's names. The codec adds the target to an outgoing one."""

    name: str
    fields: Mapping[str, Any]

    def __getitem__(self, field: str) -> Any:
        return self.fields[field]


@dataclass(frozen=True)
class Item:
    """One item of a mission or a fence. Omitted parameters are 0."""

    action: Action
    frame: Frame = Frame.MISSION
    parameters: tuple[float, ...] = ()
    lat: float = 0
    lon: float = 0
    altitude_m: float = 0

    def message(self, kind: ListKind, index: int) -> Message:
        fields = {
            "seq": index,
            "frame": self.frame,
            "command": self.action,
            # Without a current item, PX4 continues a new mission at the index of the old one.
            "current": int(index == 0 and kind is ListKind.MISSION),
            "autocontinue": 1,
            "x": round(self.lat * 1e7),
            "y": round(self.lon * 1e7),
            "z": self.altitude_m,
            "mission_type": kind,
        }
        return Message("MISSION_ITEM_INT", fields | _numbered(self.parameters, 4))


@dataclass(frozen=True)
class Command:
    """A command that the vehicle acknowledges. `purpose` completes the sentence "The vehicle refused to ..."."""

    purpose: str
    action: Action
    parameters: tuple[float, ...] = ()
    # Whether a procedure continues after the vehicle has refused the command.
    is_optional: bool = False

    def message(self, repetition: int = 0) -> Message:
        return Message("COMMAND_LONG", {"command": self.action, "confirmation": repetition, **_numbered(self.parameters, 7)})


def _numbered(parameters: tuple[float, ...], count: int) -> dict[str, float]:
    return {f"param{index + 1}": parameters[index] if index < len(parameters) else 0.0 for index in range(count)}


UNSET = math.nan
GRIPPER_RELEASE = (1.0, 0.0)
GRIPPER_GRAB = (1.0, 1.0)
# An active ground station. The vehicle's data link failsafe starts when these heartbeats stop.
HEARTBEAT = Message("HEARTBEAT", {"type": 6, "autopilot": 8, "base_mode": 0, "custom_mode": 0, "system_status": 4})
# An onboard computer, which that failsafe does not watch.
ONBOARD_HEARTBEAT = Message("HEARTBEAT", {**HEARTBEAT.fields, "type": 18})
