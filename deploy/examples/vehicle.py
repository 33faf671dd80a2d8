#!/usr/bin/env python3
"""Flies one vehicle of a fleet over the gateway's HTTP interface, with nothing but Python's standard library.

It stands in for the program on board: joins the fleet, reports where it is once a second, takes the missions that it is given,
flies their route and says when it has picked up and dropped off. Replace `Vehicle` with your own and keep the rest.

    python3 vehicle.py http://127.0.0.1:8080 my-drone --deliveries 1 --speed 20
"""

import argparse
import json
import math
import time
import urllib.error
import urllib.request
from typing import Any

Document = dict[str, Any]


class Refused(SystemExit):
    """What the gateway says to a call that it does not take. Whoever does not expect it ends with it."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(text)
        self.status = status


class Gateway:
    """Calls of the gateway. A call that is not answered is made again: reports and events may come twice."""

    def __init__(self, url: str, token: str | None = None) -> None:
        self.url = url.rstrip("/")
        self.headers = {"Content-Type": "application/json"}
        if token:
            self.headers["Authorization"] = f"Bearer {token}"

    def call(self, method: str, path: str, body: Document | None = None, timeout: float = 70) -> Any:
        data = None if body is None else json.dumps(body).encode()
        while True:
            request = urllib.request.Request(self.url + path, data, self.headers, method=method)
            try:
                with urllib.request.urlopen(request, timeout=timeout) as answer:
                    text = answer.read()
                    return json.loads(text) if text else None
            except urllib.error.HTTPError as error:
                problem = json.loads(error.read() or b"{}")
                if error.code < 500 and error.code != 429:
                    text = f"{method} {path}: {error.code} {problem.get('title')}: {problem.get('detail')}"
                    raise Refused(error.code, text) from None
                time.sleep(float(error.headers.get("Retry-After", 1)))
            except OSError as error:
                print(f"no connection ({error}), trying again")
                time.sleep(1)


class Vehicle:
    """A vehicle that flies straight to where it is sent. Its battery loses 1 % per kilometre."""

    METRES_PER_DEGREE = 111_195

    def __init__(self, lat: float, lon: float, cruise_speed: float, factor: float) -> None:
        self.lat, self.lon = lat, lon
        self.cruise_speed, self.factor = cruise_speed, factor
        self.battery = 100.0
        self.altitude = 0.0

    def fly_to(self, place: Document, altitude: float, is_stop: bool, seconds: float) -> bool:
        """Moves towards a place, and lands there if it is a stop; true when it is there."""
        shrink = math.cos(math.radians(self.lat))
        north = (place["lat"] - self.lat) * self.METRES_PER_DEGREE
        east = (place["lon"] - self.lon) * self.METRES_PER_DEGREE * shrink
        distance = math.hypot(north, east)
        step = self.cruise_speed * self.factor * seconds
        share = 1 if step >= distance else step / distance
        self.lat += (place["lat"] - self.lat) * share
        self.lon += (place["lon"] - self.lon) * share
        self.battery = max(1, self.battery - min(step, distance) / 1000)
        self.altitude = 0.0 if share == 1 and is_stop else altitude
        return share == 1

    def report(self) -> Document:
        return {
            "position": {"lat": round(self.lat, 6), "lon": round(self.lon, 6)}, "battery": round(self.battery, 2),
            "altitude": self.altitude, "speed": self.cruise_speed if self.altitude else 0,
        }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("url", help="the gateway")
    parser.add_argument("id", help="the vehicle's name in the fleet")
    parser.add_argument("--token", help="a token of role operator, where the gateway asks for one")
    parser.add_argument("--type", default="medium", choices=["light", "medium", "heavy"])
    parser.add_argument("--at", default="41.8990,12.4840", help="where it starts: latitude,longitude")
    parser.add_argument("--speed", type=float, default=1, help="how much faster than real time it flies")
    parser.add_argument("--deliveries", type=int, help="end after so many; without it fly on")
    options = parser.parse_args()

    gateway = Gateway(options.url, options.token)
    lat, lon = map(float, options.at.split(","))
    vehicle = Vehicle(lat, lon, cruise_speed=16, factor=options.speed)
    path = f"/drones/{options.id}"
    joined = gateway.call("PUT", path, {"type": options.type, **{k: vehicle.report()[k] for k in ("position", "battery")}})
    print(f"{joined['id']} has joined the fleet, {joined['status']}")

    def event(mission: Document, name: str) -> bool:
        """Says how far it is; false when the delivery is another's by now, or nobody's."""
        delivery = mission["delivery_id"]
        try:
            gateway.call("POST", f"{path}/mission", {"delivery_id": delivery, "event": name})
        except Refused as refusal:
            if refusal.status != 409:
                raise
            print(f"{delivery} is gone")
            return False
        print(f"{delivery} {name}")
        return True

    def report(mission: Document | None) -> Any:
        """Says where it is, and gives the mission. What the gateway does not take, as a wrong place, is no reason to stop flying."""
        try:
            return gateway.call("POST", f"{path}/telemetry", vehicle.report())
        except Refused as refusal:
            if refusal.status != 422:
                raise
            print(refusal)
            return mission

    done = 0
    mission: Document | None = None
    while options.deliveries is None or done < options.deliveries:
        # The answer is what there is to do now: an order may have been cancelled, or the city may have changed.
        mission = report(mission)
        if mission is None:
            # Waits on the server until there is something to do.
            gateway.call("GET", f"{path}/mission?wait_ms=10000")
            continue
        if not mission["accepted"]:
            # Only an accepted mission has the height and the departure that keep the vehicle clear of others.
            event(mission, "accepted")
            continue
        # The route leads around the no-fly areas, and by way of each stop. Without one the vehicle has to wait.
        place = mission["route"][0] if mission["route"] else None
        if place is None or not vehicle.fly_to(place, mission["altitude"], place == mission["stops"][0]["position"], 1):
            time.sleep(1)
            continue
        stop = mission["stops"][0]
        if place != stop["position"]:
            continue
        if stop["action"] == "pick_up":
            event(mission, "picked_up")
        elif stop["action"] == "drop_off":
            done += event(mission, "delivered")
        elif stop["action"] == "charge":
            vehicle.battery = 100.0
            gateway.call("POST", f"{path}/telemetry", {**vehicle.report(), "at_charge": True})
    # Out of service: what it was given meanwhile goes to another, and nobody sends it an order any more.
    mission = report(None)
    if mission:
        event(mission, "refused")
    gateway.call("PATCH", path, {"status": "inactive"})


if __name__ == "__main__":
    main()
