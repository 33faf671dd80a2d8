#!/usr/bin/env python3
"""Times `stormo fleet city` on generated files of 500 and 5,000 no-fly areas, and prints a table.

    Tests/Benchmarks/airspace-load.py .build/release/stormo                       # only checks the files
    Tests/Benchmarks/airspace-load.py .build/release/stormo --seeds 127.0.0.1:7001  # replaces that cluster's city

A national file has borders of 300 corners, and a tenth of its areas in the city. A dense one has all areas in the
city, with borders of 8 corners. In both, every third area is a circle, except in KML."""

import argparse
import json
import math
import os
import pathlib
import random
import subprocess
import tempfile
import time

LATITUDE, LONGITUDE = 45.07, 7.68
CITY_M = 15_000
METRES_PER_DEGREE = 111_195


def position(east, north):
    shrink = math.cos(math.radians(LATITUDE))
    return [round(LONGITUDE + east / METRES_PER_DEGREE / shrink, 7), round(LATITUDE + north / METRES_PER_DEGREE, 7)]


def feature(properties, kind, coordinates, **more):
    geometry = {"type": kind, "coordinates": coordinates, **more}
    return {"type": "Feature", "properties": properties, "geometry": geometry}


def collection(features):
    return json.dumps({"type": "FeatureCollection", "features": features})


def city():
    corners = [position(east * CITY_M, north * CITY_M) for east, north in [(-1, -1), (1, -1), (1, 1), (-1, 1), (-1, -1)]]
    depots = [feature({"places": 4}, "Point", position(side * (CITY_M - 300), 0)) for side in (-1, 1)]
    return collection([feature({"kind": "bounds"}, "Polygon", [corners]), *depots])


def areas(count, is_national):
    """Yields the name, the centre, the radius and the border of each area."""
    generator = random.Random(count)
    corners = 300 if is_national else 8
    for index in range(count):
        reach = 400_000 if is_national and index % 10 else CITY_M - 1_000
        east, north = generator.uniform(-reach, reach), generator.uniform(-reach, reach)
        radius = generator.uniform(40, 120)
        turns = [2 * math.pi * corner / corners for corner in range(corners)]
        lengths = [radius * (1 + 0.2 * math.sin(5 * turn)) for turn in turns]
        border = [
            position(east + length * math.cos(turn), north + length * math.sin(turn))
            for turn, length in zip(turns, lengths, strict=True)
        ]
        yield f"Area {index}", position(east, north), round(radius), [*border, border[0]]


def ed318(all_areas):
    layer = {"lower": 0, "lowerReference": "AGL", "upper": 120, "upperReference": "AGL", "uom": "m"}
    features = []
    for index, (name, centre, radius, border) in enumerate(all_areas):
        properties = {"identifier": f"Z{index}", "name": [{"text": name, "lang": "en"}], "type": "PROHIBITED"}
        if index % 3:
            features.append(feature(properties, "Polygon", [border], layer=layer))
        else:
            extent = {"subType": "Circle", "radius": radius}
            features.append(feature(properties, "Point", centre, layer=layer, extent=extent))
    return collection(features)


def kml(all_areas):
    placemarks = (
        f"<Placemark><name>{name}</name><Polygon><outerBoundaryIs><LinearRing><coordinates>"
        + " ".join(f"{x},{y},0" for x, y in border)
        + "</coordinates></LinearRing></outerBoundaryIs></Polygon></Placemark>\n"
        for name, _, _, border in all_areas
    )
    return f"<kml><Document>{''.join(placemarks)}</Document></kml>"


def measure(command):
    """Returns the seconds and the peak memory in MB of a command that must succeed."""
    start = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise SystemExit(f"failed: {command}")
    return time.monotonic() - start, usage.ru_maxrss / 1_000


def write(path, form, count, is_national):
    """Writes a file in another process, because a child's peak memory starts at its parent's."""
    writer = os.fork()
    if writer == 0:
        path.write_text(form(areas(count, is_national)))
        os._exit(0)
    os.waitpid(writer, 0)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--counts", type=int, nargs="+", default=[500, 5_000])
    arguments, cluster = parser.parse_known_args()
    print("| file | areas | size | time | peak memory |\n|---|--:|--:|--:|--:|")
    with tempfile.TemporaryDirectory() as folder:
        ground, airspace = pathlib.Path(folder, "city.geojson"), pathlib.Path(folder, "airspace")
        ground.write_text(city())
        for title, form, is_national in [
            ("national, ED-318", ed318, True),
            ("national, KML", kml, True),
            ("dense, ED-318", ed318, False),
        ]:
            for count in arguments.counts:
                write(airspace, form, count, is_national)
                seconds, memory = measure([arguments.program, "fleet", "city", ground, airspace, *(cluster or ["--check"])])
                size = airspace.stat().st_size / 1e6
                print(f"| {title} | {count:,} | {size:.1f} MB | {seconds:.2f} s | {memory:.0f} MB |", flush=True)


if __name__ == "__main__":
    main()
