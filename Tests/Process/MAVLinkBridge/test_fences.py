"""Fences are checked against the original areas and the route."""

import math
import random

import pytest
import shapely
from models import PLANE, at, square
from stormo.mavlink._fences import plan_fence
from stormo.mavlink._geometry import Area


def blob(east, north, radius, corners, roughness=0.0, chance=None):
    radii = [radius * (1 - (roughness and roughness * chance.random())) for _ in range(corners)]
    angles = [math.tau * index / corners for index in range(corners)]
    return tuple(at(east + r * math.cos(angle), north + r * math.sin(angle)) for r, angle in zip(radii, angles, strict=True))


def checked_fence(path, areas, corners_max=64):
    fence = plan_fence(path, areas, corners_max)
    assert sum(map(len, fence.rings)) <= corners_max
    # The autopilot gets coordinates of seven decimals, which moves a corner by up to a centimetre.
    polygons = [shapely.Polygon([PLANE.metres(corner) for corner in ring]) for ring in fence.rings]
    assert all(polygon.is_valid for polygon in polygons)
    if polygons:
        whole, route = shapely.union_all(polygons), PLANE.line(path)
        shapes = [PLANE.polygon(area) for area in fence.areas]
        assert all(whole.buffer(0.01).covers(shape) for shape in shapes)
        assert whole.distance(route) >= 0.49 * min(shape.distance(route) for shape in shapes)
    return fence


def test_areas_that_fit_keep_their_corners_and_the_nearest_come_first():
    areas = [Area(tuple(square(500, 100 * row, 20))) for row in range(30, 0, -1)]
    fence = checked_fence([at(0, 0), at(1000, 0)], areas)
    assert fence.areas == tuple(areas[:-17:-1])
    assert all(min(corner.distance_m(other) for other in areas[-1].border) < 0.01 for corner in fence.rings[0])


@pytest.mark.parametrize("seed", range(20))
def test_a_fence_covers_the_nearest_area_and_leaves_the_route_free(seed):
    chance = random.Random(seed)
    path = [at(chance.uniform(-3000, 3000), chance.uniform(-3000, 3000)) for _ in range(chance.randint(2, 5))]
    areas = []
    for _ in range(chance.randint(3, 25)):
        centre = chance.uniform(-4000, 4000), chance.uniform(-4000, 4000)
        areas.append(Area(blob(*centre, chance.uniform(30, 1500), chance.randint(3, 150), chance.choice([0, 0.7]), chance)))
    distances = {area: PLANE.polygon(area).distance(PLANE.line(path)) for area in areas}
    fence = checked_fence(path, areas)
    assert fence.areas[0] == min((area for area in areas if distances[area] > 0), key=distances.get)


def test_a_large_circle_beside_the_route_fits():
    path = [at(5020 * math.cos(angle / 20), 5020 * math.sin(angle / 20)) for angle in range(6)]
    assert checked_fence(path, [Area(blob(0, 0, 5000, 2000))]).areas


def test_a_route_into_a_bay_stays_free():
    corners = [(-500, -500), (500, -500), (500, 500), (60, 500), (60, 0), (-60, 0), (-60, 500), (-500, 500)]
    bay = shapely.Polygon(corners).segmentize(10)
    assert checked_fence([at(0, 900), at(0, 60)], [Area(tuple(at(*point) for point in bay.exterior.coords))], 16).areas


def test_a_route_within_the_pieces_of_a_ring_stays_free():
    pieces = [Area(tuple(square(800 * x, 800 * y, 400))) for x in (-1, 0, 1) for y in (-1, 0, 1) if x or y]
    assert set(checked_fence([at(-100, 0), at(100, 50)], pieces).areas) == set(pieces)


def test_an_area_around_the_vehicle_is_omitted():
    around, beside = Area(tuple(square(0, 0, 50))), Area(tuple(square(300, 300, 50)))
    assert checked_fence([at(0, 0), at(500, 0)], [around, beside]).areas == (beside,)


@pytest.mark.parametrize("corners", [[(0, 0), (99, 99), (99, 0), (0, 99)], [(0, 0), (50, 0), (99, 0)], [(0, 0)] * 3])
def test_a_crossed_or_flat_border_is_covered(corners):
    assert checked_fence([at(0, -200), at(500, -200)], [Area(tuple(at(*corner) for corner in corners))]).areas
