"""The command line. It imports the extra's packages late, so that their absence gets a clear message."""

import argparse
import logging
import os
import re
import signal
import sys
from collections.abc import Callable, Sequence
from dataclasses import fields
from functools import partial
from pathlib import Path

from .._http import now
from ._autopilots import AUTOPILOTS
from ._settings import FENCE_CORNERS_MAX, Settings

_EXTRA_PACKAGES = ("pymavlink", "serial", "shapely")


def _number(kind: type[int] | type[float], least: float, most: float) -> Callable[[str], float]:
    def parse(text: str) -> float:
        try:
            if least <= (number := kind(text)) <= most:
                return number
        except ValueError:
            pass
        noun = "an integer" if kind is int else "a number"
        raise argparse.ArgumentTypeError(f"expected {noun} from {least:g} to {most:g}, found {text!r}")

    return parse


def _drone_id(text: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}", text):
        raise argparse.ArgumentTypeError(f"expected up to 64 letters, digits, '-', '_' and '.', found {text!r}")
    return text


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="stormo-mavlink",
        description="Connects one PX4 or ArduPilot multicopter to a Stormo fleet. It has not flown on hardware.",
        # An abbreviation must never arm a vehicle.
        allow_abbrev=False,
    )
    add = parser.add_argument

    def add_number(flag: str, field: str, unit: str, parse: Callable[[str], float], text: str) -> None:
        default = getattr(Settings, field)
        add(
            flag,
            dest=field,
            metavar=unit,
            type=parse,
            default=default,
            help=text + ("" if default is None else f" (default: {default})"),
        )

    add("id", type=_drone_id, help="the vehicle's name in the fleet")
    add("--gateway", required=True, action="append", metavar="URL", help="a gateway; repeat the flag for failover")
    add(
        "--connect", required=True, metavar="ADDRESS", help="udpin:HOST:PORT, udpout:HOST:PORT, tcp:HOST:PORT, serial:DEVICE:BAUD"
    )
    add("--token-file", type=Path, metavar="FILE", help="the file with this vehicle's token")
    add("--ca", metavar="FILE", help="the certificate authority of the gateways (default: the system's)")
    add(
        "--state",
        type=Path,
        metavar="FILE",
        help="the file that keeps the flight across restarts (default: in ~/.local/state/stormo)",
    )
    add("--system-id", type=_number(int, 1, 255), default=1, metavar="N", help="the vehicle's MAVLink system id (default: 1)")
    add(
        "--own-system-id",
        type=_number(int, 1, 255),
        metavar="N",
        help="the bridge's MAVLink system id (default: 255, or the vehicle's with --onboard)",
    )
    add(
        "--onboard",
        dest="is_onboard",
        action="store_true",
        help="appear as an onboard computer, so that the data link failsafe watches the pilot's ground station only",
    )
    add(
        "--autopilot",
        choices=[known.name for known in AUTOPILOTS],
        help="the autopilot's conventions (default: from the heartbeat)",
    )
    add("--arm", dest="may_arm", action="store_true", help="arm and take off without a pilot (default: a pilot starts each leg)")
    add("--no-gripper", dest="has_gripper", action="store_false", help="count a landing at the destination as the delivery")
    add(
        "--type",
        dest="drone_type",
        choices=["light", "medium", "heavy"],
        default=Settings.drone_type,
        help="the class (default: medium)",
    )
    add_number("--payload", "payload_kg", "KG", _number(float, 0.001, 1000), "the heaviest parcel (default: the class's)")
    add_number("--speed", "speed_mps", "M/S", _number(float, 0.5, 100), "the cruise speed (default: the autopilot's)")
    add_number("--altitude", "altitude_m", "M", _number(float, 5, 500), "the height above take-off (default: the fleet's)")
    add_number("--fence-corners", "fence_corners", "N", _number(int, 0, FENCE_CORNERS_MAX), "the fence's size; 0 uploads none")
    add_number("--arrival-radius", "arrival_radius_m", "M", _number(float, 1, 50), "how close to a stop a landing counts")
    add_number("--ground-time", "ground_time_s", "S", _number(float, 0, 3600), "the wait at a stop before --arm takes off")
    add_number("--link-timeout", "link_timeout_s", "S", _number(float, 2, 60), "the silence after which the link is lost")
    add_number("--report-interval", "report_interval_s", "S", _number(float, 0.1, 4), "the time between reports to the fleet")
    return parser


def _read_token(path: Path | None) -> str | None:
    try:
        return path.read_text(encoding="utf-8-sig").strip() if path else None
    except (OSError, ValueError) as error:
        raise ValueError(f"cannot read the token file {path}: {error}") from error


def _run(options: argparse.Namespace) -> None:
    from ._bridge import Bridge
    from ._codec import Codec
    from ._ports import port_opener
    from ._shell import CALL_MAX_S, FleetClient, Shell, load_journal, log

    settings = Settings(**{field.name: getattr(options, field.name) for field in fields(Settings)})
    open_port = port_opener(options.connect)
    with FleetClient(options.gateway, token=_read_token(options.token_file), ca=options.ca, timeout=CALL_MAX_S) as client:
        state_file = options.state or (
            Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local/state") / f"stormo/mavlink-{options.id}.json"
        )
        bridge = Bridge(settings, load_journal(state_file), now())
        own_system_id = options.own_system_id or (options.system_id if settings.is_onboard else 255)
        codec = Codec(options.system_id, own_system_id, settings.link_timeout_s)
        try:
            shell = Shell(bridge, codec, open_port, partial(client.answer, options.id), state_file)
        except OSError as error:
            raise ValueError(f"cannot open {options.connect}: {error}") from error
        logging.basicConfig(format="%(asctime)s %(levelname)s %(message)s")
        log.setLevel(logging.INFO)
        arming = "the bridge arms it" if settings.may_arm else "a pilot arms it"
        log.info("%s is system %d at %s, and %s", options.id, options.system_id, options.connect, arming)
        if settings.altitude_m:
            log.warning("--altitude overrides the heights by which the fleet keeps vehicles apart")
        shell.run()


def main(arguments: Sequence[str] | None = None) -> int:
    """Returns 0 after SIGINT or SIGTERM, and 2 if the bridge cannot start."""
    options = _parser().parse_args(arguments)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        _run(options)
    except KeyboardInterrupt:
        return 0
    except ModuleNotFoundError as error:
        if (error.name or "").partition(".")[0] not in _EXTRA_PACKAGES:
            raise
        print(f"stormo-mavlink: {error}; install the package with its extra, as stormo[mavlink]", file=sys.stderr)
    except ValueError as error:
        print(f"stormo-mavlink: {error}", file=sys.stderr)
    return 2
