"""Positions, areas and distances on the scale of a city."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, TypeAlias

import shapely  # type: ignore[import-not-found, import-untyped, unused-ignore]

METRES_PER_DEGREE = 111_195

# A geometry of shapely, in the metres of a `Plane`.
Shape: TypeAlias = Any


class Position(NamedTuple):
    lat: float
    lon: float

    def distance_m(self, other: "Position") -> float:
        return math.hypot(*Plane(self).metres(other))


Ring: TypeAlias = tuple[Position, ...]


@dataclass(frozen=True)
class Area:
    """A polygon that covers a no-fly area or a piece of one. The gateway cuts an area with holes into pieces."""

    border: Ring


class Plane:
    """Metres east and north of an origin. The map is linear, so a line that is straight for the gateway stays straight."""

    def __init__(self, origin: Position) -> None:
        self._origin = origin
        self._metres_per_lon = METRES_PER_DEGREE * max(1e-6, math.cos(math.radians(origin.lat)))

    def metres(self, position: Position) -> tuple[float, float]:
        return (position.lon - self._origin.lon) * self._metres_per_lon, (position.lat - self._origin.lat) * METRES_PER_DEGREE

    def position(self, east: float, north: float) -> Position:
        return Position(self._origin.lat + north / METRES_PER_DEGREE, self._origin.lon + east / self._metres_per_lon)

    def line(self, path: Sequence[Position]) -> Shape:
        points = [self.metres(position) for position in path]
        return shapely.LineString(points) if len(set(points)) > 1 else shapely.Point(points[0])

    def polygon(self, area: Area) -> Shape:
        return shapely.make_valid(shapely.Polygon([self.metres(corner) for corner in area.border]))


def areas_within(distance_m: float, path: Sequence[Position], areas: Sequence[Area]) -> tuple[Area, ...]:
    """Returns the areas that come this close to a path. A distance of 0 selects those that the path touches."""
    plane = Plane(path[0])
    line = plane.line(path)
    return tuple(area for area in areas if plane.polygon(area).distance(line) <= distance_m)


def distance_to_path_m(position: Position, path: Sequence[Position]) -> float:
    plane = Plane(position)
    return float(plane.line(path).distance(plane.line([position])))


def remainder(path: Sequence[Position], position: Position) -> tuple[Position, ...]:
    """Returns the way from a position to the end of its nearest segment, and from there along the path."""
    nearest = min(range(len(path) - 1), key=lambda index: distance_to_path_m(position, path[index : index + 2]))
    return (position, *path[nearest + 1 :])
