"""Refuses at the call the arguments that no gateway would accept."""

import math
from numbers import Real

DAY = 86_400
# The lowest and the highest seconds of each kind of duration.
ACK_WAIT = (0.1, DAY / 2)
MAX_RUN = (0.1, 7 * DAY)
RETRY_DELAY = (0, 7 * DAY)
RECORD_DELAY = (0, 3653 * DAY)
RECEIVE_WAIT = (0, 60)
ANY_DURATION = (0, math.inf)


def check_number(name: str, value: object) -> None:
    if value is not None and (isinstance(value, bool) or not isinstance(value, Real)):
        raise TypeError(f"{name} must be a number, not {type(value).__name__}")


def check_seconds(name: str, seconds: float | None, bounds: tuple[float, float]) -> None:
    check_number(name, seconds)
    low, high = bounds
    if seconds is not None and not low <= seconds <= high:
        days = f" ({high / DAY:g} days)" if high > DAY else ""
        upper = f" to {high:.0f}{days}" if high < math.inf else ""
        raise ValueError(f"{name} must be a number of seconds from {low}{upper}, not {seconds}")


def check_timeout(timeout: float) -> None:
    if not 0 < timeout < math.inf:
        raise ValueError(f"timeout must be a positive number of seconds, not {timeout}")


def check_count(name: str, count: float, highest: int) -> None:
    if count not in range(1, highest + 1):
        raise ValueError(f"{name} must be a whole number from 1 to {highest}, not {count!r}")


def check_choice(name: str, value: str | None, *choices: str) -> None:
    if value is not None and value not in choices:
        raise ValueError(f"{name} must be one of {', '.join(choices)}, not {value!r}")
