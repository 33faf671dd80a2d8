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


@dataclass(frozen=True)
class Parameters:
    values: Mapping[str, float] = field(default_factory=dict)

    def updated(self, message: Message, autopilot: Autopilot) -> "Parameters":
        """Ignores the other parameters, which a ground station may be reading."""
        name, value = message["param_id"], message["param_value"]
        return Parameters({**self.values, name: value}) if name in autopilot.parameters and math.isfinite(value) else self

    def requests(self, autopilot: Autopilot) -> list[Message]:
        missing = (name for name in autopilot.parameters if name not in self.values)
        return [Message("PARAM_REQUEST_READ", {"param_id": name.encode(), "param_index": -1}) for name in missing]

    def cruise_mps(self, autopilot: Autopilot) -> float | None:
        speed = round(self.values.get(autopilot.speed_parameter, 0) * autopilot.speed_unit_mps, 2)
        return speed if 0 < speed <= _SPEED_MAX_MPS else None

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
