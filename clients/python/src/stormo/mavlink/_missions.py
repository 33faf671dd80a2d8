"""Reads the gateway's mission document. No other module knows how it spells stops, routes and areas."""

import enum
from dataclasses import dataclass
from typing import Any

from .._documents import Document
from ._geometry import Area, Position

# The gateway rounds a stop and the route's point at that stop alike, to about a centimetre.
_SAME_PLACE_M = 0.1
# A gateway of release 0.1.0 plans for this altitude, and does not say so.
_DEFAULT_ALTITUDE_M = 60


class Task(enum.Enum):
    """The vehicle's work after it has landed at a stop."""

    PICK_UP = "pick_up"
    DROP_OFF = "drop_off"
    # A stop to charge or to hold, and any action that this version does not know.
    LAND = "land"
    # The same with a parcel on board.
    STOPOVER = "stopover"

    @property
    def carries_parcel(self) -> bool:
        return self in (Task.DROP_OFF, Task.STOPOVER)


@dataclass(frozen=True)
class Stop:
    task: Task
    position: Position
    delivery_id: str | None

    def __str__(self) -> str:
        place = {Task.PICK_UP: "the pick-up", Task.DROP_OFF: "the drop-off"}.get(self.task, "the landing place")
        delivery = f" of {self.delivery_id}" if self.delivery_id else ""
        return f"{place}{delivery} at {self.position.lat:.6f},{self.position.lon:.6f}"


@dataclass(frozen=True)
class Mission:
    """The next leg that the fleet asks for."""

    stop: Stop
    is_accepted: bool
    # The waypoints up to and including the stop. Empty while no route leads there.
    route: tuple[Position, ...]
    # These polygons can change their shape as the vehicle moves.
    areas: tuple[Area, ...]
    # Names the no-fly areas in force; None if the gateway does not.
    airspace: str | None
    altitude_m: float
    # Whether the vehicle must descend without regaining its altitude first.
    lands_now: bool = False


def read_mission(document: Document) -> Mission | None:
    """Returns None if the vehicle has nowhere to go. Raises ValueError for a document of another form."""
    try:
        if not document or not document["stops"]:
            return None
        stop = _read_stop(document)
        route = [_read_position(point["lat"], point["lon"]) for point in document["route"]]
        end = next((index + 1 for index, point in enumerate(route) if point.distance_m(stop.position) < _SAME_PLACE_M), 0)
        areas = tuple(_read_area(corners) for corners in document["no_fly"])
        altitude_m = float(document.get("altitude", _DEFAULT_ALTITUDE_M))
        is_accepted, lands_now = bool(document["accepted"]), bool(document.get("land_now"))
        return Mission(stop, is_accepted, tuple(route[:end]), areas, document.get("airspace"), altitude_m, lands_now)
    except (LookupError, TypeError, AttributeError) as error:
        raise ValueError(f"a field is missing or has the wrong type ({error!r})") from error


def _read_stop(document: Document) -> Stop:
    stop = document["stops"][0]
    other = Task.STOPOVER if document["stage"] == "to_destination" else Task.LAND
    task = next((task for task in (Task.PICK_UP, Task.DROP_OFF) if task.value == stop["action"]), other)
    return Stop(task, _read_position(stop["position"]["lat"], stop["position"]["lon"]), document.get("delivery_id"))


def _read_area(corners: list[Any]) -> Area:
    if len(corners) < 3:
        raise ValueError("a no-fly area has fewer than three corners")
    return Area(tuple(_read_position(corner[1], corner[0]) for corner in corners))


def _read_position(lat: float, lon: float) -> Position:
    if not (abs(lat) <= 90 and abs(lon) <= 180):
        raise ValueError(f"{lat},{lon} is not a latitude and a longitude")
    return Position(lat, lon)
