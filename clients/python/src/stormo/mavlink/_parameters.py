"""Reads the autopilot's parameters on which the fleet's plans depend. The bridge never changes one."""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from ._autopilots import Autopilot
from ._messages import Message

# The bits of ArduPilot's FENCE_TYPE.
_CEILING, _CIRCLE, _POLYGONS = 1, 2, 4
# The speeds that a gateway registers.
_SPEED_MAX_MPS = 100
_RATE_MIN_MPS, _RATE_MAX_MPS = 0.1, 20


@dataclass(frozen=True)
class Parameters:
    values: Mapping[str, float] = field(default_factory=dict)

    def updated(self, message: Message, autopilot: Autopilot) -> "Parameters":
        """Ignores the other parameters, which a ground station may be reading."""
        name, value = message["param_id"], message["param_value"]
        is_wanted = any(name in names for names in autopilot.parameters)
        return Parameters({**self.values, name: value}) if is_wanted and math.isfinite(value) else self

    def requests(self, autopilot: Autopilot) -> list[Message]:
        missing = (name for names in autopilot.parameters if self.values.keys().isdisjoint(names) for name in names)
        return [Message("PARAM_REQUEST_READ", {"param_id": name.encode(), "param_index": -1}) for name in missing]

    def cruise_mps(self, autopilot: Autopilot) -> float | None:
        speed = self._speed_mps(autopilot, "speed")
        return speed if 0 < speed <= _SPEED_MAX_MPS else None

    def rates_mps(self, autopilot: Autopilot) -> dict[str, float]:
        """Returns the known rates of climb and descent, by their fields in a registration."""
        rates = {name: self._speed_mps(autopilot, name) for name in autopilot.speeds if name != "speed"}
        return {name: rate for name, rate in rates.items() if _RATE_MIN_MPS <= rate <= _RATE_MAX_MPS}

    def _speed_mps(self, autopilot: Autopilot, kind: str) -> float:
        found = (self.values.get(name, 0) * unit for speed in autopilot.speeds[kind] for name, unit in speed.items())
        return next((round(speed, 2) for speed in found if speed > 0), 0)

    @property
    def needs_polygon(self) -> bool:
        """Whether ArduPilot refuses to arm while it has no polygon."""
        return self._fence_kinds == _POLYGONS

    @property
    def _fence_kinds(self) -> int:
        return int(self.values.get("FENCE_TYPE", 0)) if self.values.get("FENCE_ENABLE") else 0

    def fence_warnings(self, reach_m: float, altitude_m: float) -> Iterator[str]:
        """Names each parameter that spoils a leg which leads this far from its start and this high."""
        if self.values.get("FENCE_ENABLE") == 0 or not int(self.values.get("FENCE_TYPE", _POLYGONS)) & _POLYGONS:
            yield "the autopilot ignores the no-fly areas in its fence: set FENCE_ENABLE=1 and FENCE_TYPE=5"
        limits = [("GF_MAX_HOR_DIST", reach_m, "raise it"), ("GF_MAX_VER_DIST", altitude_m, "raise it")]
        if self._fence_kinds & _CIRCLE:
            limits.append(("FENCE_RADIUS", reach_m, "set FENCE_TYPE=5"))
        if self._fence_kinds & _CEILING:
            limits.append(("FENCE_ALT_MAX", altitude_m, "raise it above the fleet's ceiling"))
        for name, needed_m, advice in limits:
            if 0 < (limit_m := self.values.get(name, 0)) <= needed_m:
                yield f"{name} is {limit_m:g} m and the leg needs {needed_m:.0f} m, so the fence will stop the vehicle: {advice}"
