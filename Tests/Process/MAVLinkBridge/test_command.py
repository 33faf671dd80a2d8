"""The command as a process: against a real cluster and MAVSDK's server side, on each kind of port, and with bad flags."""

import contextlib
import json
import math
import os
import select
import socket
import subprocess
import sys
import types

import httpx
import kit
import pytest
import shapely
from kit import eventually
from mavsdk_vehicle import LossyRelay, MavsdkVehicle
from models import PLANE, assert_parcel_moved, at, position_of, square
from pymavlink.dialects.v20 import common
from stormo.mavlink._geometry import Position

BRIDGE = [sys.executable, "-m", "stormo.mavlink"]
ORIGIN, DESTINATION = at(200, 0), at(1400, 0)
FAR_AREA = square(300, 900, 100)
CLOSED_AREA = [at(900 + 150 * math.cos(math.tau * step / 90), 150 * math.sin(math.tau * step / 90)) for step in range(90)]


def write_city(path, *areas):
    def polygon(corners, **properties):
        ring = [[corner.lon, corner.lat] for corner in (*corners, corners[0])]
        return {"type": "Feature", "properties": properties, "geometry": {"type": "Polygon", "coordinates": [ring]}}

    depot = {"type": "Feature", "properties": {}, "geometry": {"type": "Point", "coordinates": at(0, 0)[::-1]}}
    features = [depot, polygon(square(0, 0, 3000), kind="bounds"), polygon(square(0, 0, 2900), name="Centre")]
    features += [polygon(area, kind="no_fly", name=f"Area {index}") for index, area in enumerate(areas)]
    path.write_text(json.dumps({"type": "FeatureCollection", "features": features}))
    return path


@pytest.fixture
def stack():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def start(stack, tmp_path):
    def start(name, *command):
        process = kit.Process(command, tmp_path / f"{name}.log", HOME=str(tmp_path))
        stack.callback(lambda: print(*process.lines()[-40:], sep="\n"))
        stack.callback(process.kill)
        return process

    return start


def logged(process, text):
    return eventually(lambda: any(text in line for line in process.lines()))


def heartbeat(system):
    sender = common.MAVLink(None, system, 1)
    return sender.heartbeat_encode(2, 12, 0, 0, 3).pack(sender)


def test_a_delivery_through_lost_packets_a_closed_area_a_restart_and_an_outage(stack, start, tmp_path):
    seeds = f"127.0.0.1:{kit.free_port()}"
    flags = ["--name", "n1", "--listen", seeds, "--seeds", seeds, "--bootstrap-expect", "1", "--data", tmp_path / "data"]
    start("node", kit.BINARY, "node", *flags)
    gateway = kit.Gateway(types.SimpleNamespace(seeds=seeds, folder=tmp_path))
    stack.callback(gateway.kill)
    eventually(gateway.is_ready)
    kit.run(kit.BINARY, "fleet", "city", write_city(tmp_path / "city.geojson", FAR_AREA), "--seeds", seeds)
    start("dispatcher", kit.BINARY, "agent", "dispatcher", "--seeds", seeds)
    (tmp_path / "token").write_text(kit.run(kit.BINARY, "token", "create", "d7", "--allow", "write:drone:d7", "--seeds", seeds))
    operator = stack.enter_context(
        httpx.Client(base_url=gateway.url, headers={"Authorization": f"Bearer {kit.TOKEN}"}, trust_env=False)
    )

    port = kit.free_port()
    flags = ["--gateway", gateway.url, "--token-file", tmp_path / "token", "--connect", f"udpin:127.0.0.1:{port}", "--arm"]
    flags += ["--autopilot", "px4", "--ground-time", "0", "--report-interval", "0.2", "--link-timeout", "10"]
    bridge = start("bridge", *BRIDGE, "d7", *flags)
    relay = stack.enter_context(contextlib.closing(LossyRelay(port, loss=0.05)))
    vehicle = stack.enter_context(contextlib.closing(MavsdkVehicle(relay.port, at(0, 0))))
    eventually(lambda: operator.get("/drones/d7").json().get("battery") == 75)

    with socket.socket(type=socket.SOCK_DGRAM) as stranger:
        for data in (heartbeat(2), heartbeat(1), b"GET / HTTP/1.1\r\n\r\n"):
            stranger.sendto(data, ("127.0.0.1", port))
    for text in ("ignored messages of system 2", "ignored a second system 1", "that are not MAVLink"):
        logged(bridge, text)

    vehicle.limit = at(400, 0)
    order = {"origin": ORIGIN._asdict(), "destination": DESTINATION._asdict(), "weight": 0.5}
    delivery = f"/deliveries/{operator.post('/deliveries', json=order).raise_for_status().json()['id']}"
    eventually(lambda: vehicle.position.lon >= vehicle.limit.lon)
    assert operator.get(delivery).json()["status"] == "in_flight"
    eventually(lambda: json.loads((tmp_path / ".local/state/stormo/mavlink-d7.json").read_text())["is_flying"])

    bridge.kill()
    kit.run(kit.BINARY, "fleet", "city", write_city(tmp_path / "city.geojson", FAR_AREA, CLOSED_AREA), "--seeds", seeds)
    bridge.start()
    eventually(lambda: vehicle.missions[-1][0]["command"] == 16)
    gateway.kill()
    vehicle.limit = at(3000, 0)
    eventually(lambda: vehicle.altitude == 0)
    gateway.start()
    eventually(gateway.is_ready)
    eventually(lambda: operator.get(delivery).json().get("status") == "delivered")

    fence = vehicle.fences[-1]
    nearest = shapely.Polygon([PLANE.metres(position_of(item)) for item in fence[: int(fence[0]["param1"])]])
    closed = max((area["polygon"] for area in operator.get("/zones").json()["no_fly"]), key=len)
    assert len(fence) <= 64
    assert nearest.buffer(0.02).covers(shapely.Polygon([PLANE.metres(Position(lat, lon)) for lon, lat in closed]))
    assert not nearest.intersects(PLANE.line(vehicle.trail))
    assert_parcel_moved(vehicle.grips, ORIGIN, DESTINATION)
    transfers = ("MISSION_COUNT", "MISSION_REQUEST_INT", "MISSION_ITEM_INT", "MISSION_ACK", "COMMAND_LONG", "COMMAND_ACK")
    assert relay.dropped >= {getattr(common, f"MAVLINK_MSG_ID_{name}") for name in transfers}

    operator.post("/drones/d7/recall").raise_for_status()
    eventually(lambda: operator.get("/drones/d7").json()["at_charge"])
    assert vehicle.position.distance_m(at(0, 0)) < 1
    assert operator.post("/drones/d7/resume").json()["status"] == "idle"

    relay.loss = 1
    logged(bridge, "link to the vehicle is lost")
    eventually(lambda: operator.get("/drones/d7").json().get("fault") == "silent")
    # The event is published after the drone's document is written.
    alerts = eventually(lambda: operator.get("/fleet/alerts/history").json().get("items"))
    assert "link" in alerts[0]["detail"] and {alert["kind"] for alert in alerts} <= {"silent"}
    bridge.child.terminate()
    assert bridge.child.wait(kit.PATIENCE_SECONDS) == 0


def start_alone(start, address):
    """Starts a bridge whose vehicle has no position, so that it never calls its gateway."""
    return start("bridge", *BRIDGE, "d7", "--gateway", f"http://127.0.0.1:{kit.free_port()}", "--connect", address)


def exchange_heartbeats(bridge, descriptor):
    assert select.select([descriptor], [], [], kit.PATIENCE_SECONDS)[0]
    assert common.MAVLink(None).parse_buffer(os.read(descriptor, 4096))[0].get_srcSystem() == 255
    os.write(descriptor, heartbeat(1))
    logged(bridge, "link to the vehicle is up")


def test_a_serial_port(start, stack):
    vehicle, device = os.openpty()
    stack.callback(os.close, vehicle)
    stack.callback(os.close, device)
    exchange_heartbeats(start_alone(start, f"serial:{os.ttyname(device)}:57600"), vehicle)


def test_outgoing_udp(start, stack):
    vehicle = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    vehicle.bind(("127.0.0.1", 0))
    bridge = start_alone(start, f"udpout:127.0.0.1:{vehicle.getsockname()[1]}")
    assert select.select([vehicle], [], [], kit.PATIENCE_SECONDS)[0]
    vehicle.connect(vehicle.recvfrom(4096, socket.MSG_PEEK)[1])
    exchange_heartbeats(bridge, vehicle.fileno())


def test_a_tcp_connection_is_opened_again(start, stack):
    server = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    server.settimeout(kit.PATIENCE_SECONDS)
    bridge = start_alone(start, f"tcp:127.0.0.1:{server.getsockname()[1]}")
    server.accept()[0].close()
    exchange_heartbeats(bridge, stack.enter_context(server.accept()[0]).fileno())
    logged(bridge, "the connection to the vehicle failed")


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["--connect", "14550"], "--connect: expected udpin:HOST:PORT"),
        (["--connect", "serial:missing:57600"], "cannot open serial:missing:57600"),
        (["--token-file", "missing"], "cannot read the token file missing"),
        (["--state", "damaged"], "cannot use the state file damaged"),
        (["--altitude", "nan"], "expected a number from 5 to 500"),
        (["--ar"], "unrecognized arguments: --ar"),
    ],
)
def test_a_bad_flag_is_named(tmp_path, flags, message):
    (tmp_path / "damaged").write_text("{")
    port = kit.free_port()
    command = [*BRIDGE, "d7", "--gateway", f"http://127.0.0.1:{port}", "--connect", f"udpin:127.0.0.1:{port}", *flags]
    environment = kit.ENVIRONMENT | {"HOME": str(tmp_path)}
    done = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, env=environment, timeout=60, check=False)
    assert done.returncode == 2 and message in done.stderr and "Traceback" not in done.stderr
    assert (tmp_path / "damaged").read_text() == "{"


def test_the_package_works_without_the_extra_and_the_command_names_it(tmp_path):
    program = """if True:
        import sys
        sys.modules.update(pymavlink=None, serial=None, shapely=None)
        from stormo.mavlink._command import main
        sys.stderr = sys.stdout
        assert main(["d7", "--gateway", "unused", "--connect", "unused"]) == 2"""
    assert "stormo[mavlink]" in kit.run(sys.executable, "-c", program, cwd=tmp_path)
