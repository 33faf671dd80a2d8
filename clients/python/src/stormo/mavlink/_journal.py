"""The facts that a restarted bridge can learn neither from the vehicle nor from the gateway."""

import json
from dataclasses import dataclass, replace
from typing import Any

from .._documents import encode, present
from ._geometry import Area, Position, Ring
from ._legs import Leg
from ._missions import Stop, Task

VERSION = 1
_FLAGS = ("is_flying", "holds", "needs_pilot", "has_parcel")


@dataclass(frozen=True)
class Journal:
    # The leg that the bridge has begun to upload. Without one, a flight is the pilot's.
    leg: Leg | None = None
    # Whether the vehicle has been seen flying that leg.
    is_flying: bool = False
    # Whether the bridge, not a pilot or a failsafe, selected the hold mode.
    holds: bool = False
    # Whether the last flight ended irregularly, so that a pilot must start the next one.
    needs_pilot: bool = False
    # Whether a parcel was picked up and not released. The fleet forgets this when it gives the delivery up.
    has_parcel: bool = False
    # Whether that parcel has flown. The gripper is not closed on it again, because a person may be unloading it.
    is_gripped: bool = False

    def with_leg(self, leg: Leg | None, *, holds: bool = False) -> "Journal":
        return replace(self, leg=leg, is_flying=False, holds=holds)

    def encoded(self) -> bytes:
        leg = self.leg and {
            "task": self.leg.stop.task.value,
            "position": self.leg.stop.position,
            "delivery_id": self.leg.stop.delivery_id,
            "path": self.leg.path,
            "airspace": self.leg.airspace,
            **present(altitude=self.leg.altitude_m),
            "areas": [area.border for area in self.leg.areas],
        }
        flags = {flag: getattr(self, flag) for flag in _FLAGS} | present(is_gripped=self.is_gripped or None)
        return encode({"version": VERSION, "leg": leg, **flags})

    @staticmethod
    def decode(data: bytes) -> "Journal":
        """Raises ValueError for damaged data and for a later version."""
        try:
            document = json.loads(data)
            if document["version"] != VERSION:
                raise ValueError(f"expected version {VERSION}, found {document['version']!r}")
            leg = None if document["leg"] is None else _decode_leg(document["leg"])
            return Journal(leg, is_gripped=bool(document.get("is_gripped")), **{flag: bool(document[flag]) for flag in _FLAGS})
        except (LookupError, TypeError) as error:
            raise ValueError(f"a field is missing or has the wrong type ({error!r})") from error


def _decode_leg(leg: dict[str, Any]) -> Leg:
    stop = Stop(Task(leg["task"]), _decode_positions([leg["position"]], 1)[0], leg["delivery_id"])
    areas = tuple(Area(_decode_positions(border, 3)) for border in leg["areas"])
    return Leg(stop, _decode_positions(leg["path"], 2), areas, leg["airspace"], leg.get("altitude"))


def _decode_positions(pairs: list[Any], count_min: int) -> Ring:
    if len(pairs) < count_min:
        raise ValueError(f"expected at least {count_min} positions, found {len(pairs)}")
    return tuple(Position(float(lat), float(lon)) for lat, lon in pairs)
