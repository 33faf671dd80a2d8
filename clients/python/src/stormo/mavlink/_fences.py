"""Fits the no-fly areas nearest to a route into an autopilot's fence.

An outline covers its whole area, so simplification only ever forbids more. It also stays away from the route, because an
autopilot refuses a mission that enters its fence.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import shapely  # type: ignore[import-not-found, import-untyped, unused-ignore]

from ._geometry import Area, Plane, Position, Ring, Shape

_TOLERANCES_M = (1, 2, 4, 8, 16, 32, 64, 128, 256)
# An outline leaves this share of the distance between the route and its area free.
_CLEARANCE_SHARE = 0.5
# An area gets more corners only if it needs them, or if they are left over.
_FAIR_CORNERS = 12
# Bounds the work for one fence. 64 corners hold at most 21 areas.
_AREAS_TRIED_MAX = 32
_PLACEHOLDER_DISTANCE_M = 20_000


@dataclass(frozen=True)
class Fence:
    # The exclusion polygons, nearest first. One area may take several.
    rings: tuple[Ring, ...]
    # The areas that the rings cover.
    areas: tuple[Area, ...]


@dataclass(frozen=True)
class _Outline:
    polygons: tuple[Shape, ...]

    @property
    def corners(self) -> int:
        return sum(len(polygon.exterior.coords) - 1 for polygon in self.polygons)


def plan_fence(path: Sequence[Position], areas: Sequence[Area], corners_max: int) -> Fence:
    """Omits an area that the path touches, so that a vehicle can leave one that was closed around it."""
    plane = Plane(path[0])
    route = plane.line(path)
    shapes = [(area, plane.polygon(area)) for area in areas]
    nearest = sorted((pair for pair in shapes if pair[1].distance(route) > 0), key=lambda pair: pair[1].distance(route))

    left = corners_max
    chosen: list[tuple[Area, _Outline, list[_Outline]]] = []
    for area, shape in nearest[:_AREAS_TRIED_MAX]:
        if left < 3:
            break
        if outlines := [outline for outline in _outlines(shape, route) if outline.corners <= left]:
            fair = (outline for outline in outlines if outline.corners <= _FAIR_CORNERS)
            first = next(fair, min(outlines, key=lambda outline: outline.corners))
            chosen.append((area, first, outlines))
            left -= first.corners

    rings: list[Ring] = []
    for _, first, outlines in chosen:
        best = next(outline for outline in outlines if outline.corners <= first.corners + left)
        left -= best.corners - first.corners
        rings += (tuple(plane.position(*point) for point in polygon.exterior.coords[:-1]) for polygon in best.polygons)
    return Fence(tuple(rings), tuple(area for area, _, _ in chosen))


def placeholder_fence(path: Sequence[Position]) -> Fence:
    """Returns a small triangle far north of the path, for an autopilot that does not arm without a polygon."""
    plane = Plane(max(path, key=lambda position: position.lat))
    ring = tuple(plane.position(east, _PLACEHOLDER_DISTANCE_M + north) for east, north in ((0, 0), (20, 0), (0, 20)))
    return Fence((ring,), ())


def _outlines(shape: Shape, route: Shape) -> list[_Outline]:
    """Returns the usable outlines of an area, tightest first."""
    clearance_m = shape.distance(route) * _CLEARANCE_SHARE
    usable = []
    for polygons in _candidates(shape, route, clearance_m):
        # An exclusion polygon has no holes.
        filled = [shapely.Polygon(part.exterior) for part in polygons if part.geom_type == "Polygon" and not part.is_empty]
        whole = shapely.union_all(filled)
        if whole.covers(shape) and whole.distance(route) >= clearance_m:
            usable.append((whole.area, _Outline(tuple(filled))))
    return [outline for _, outline in sorted(usable, key=lambda pair: pair[0])]


def _candidates(shape: Shape, route: Shape, clearance_m: float) -> Iterator[Sequence[Shape]]:
    yield shapely.get_parts(shape)
    for tolerance in _TOLERANCES_M:
        # Each simplification moves the border inwards by at most its tolerance. The first one keeps the buffer cheap.
        widened = shape.simplify(tolerance / 4).buffer(tolerance * 1.3, join_style="mitre")
        yield shapely.get_parts(widened.simplify(tolerance))

    # An intricate area close to the route fits only as its bounding rectangle, less a corridor for the route.
    rectangle = shape.minimum_rotated_rectangle.buffer(1, join_style="mitre")
    corridor = route.simplify(clearance_m / 10).buffer(clearance_m * 1.2, cap_style="square", join_style="mitre", mitre_limit=1)
    rest = rectangle.difference(corridor)
    yield [part for part in shapely.get_parts(rest) if part.intersects(shape)]

    # A corridor inside the rectangle is a hole. A cut through the route's start, which is the plane's origin, opens it.
    west, south, east, north = rectangle.bounds
    if west < 0 < east:
        halves = (shapely.box(west - 1, south - 1, 0.5, north + 1), shapely.box(-0.5, south - 1, east + 1, north + 1))
        yield [part for half in halves for part in shapely.get_parts(rest.intersection(half)) if part.intersects(shape)]
