"""A proxy that stalls, resets, drops and slows exchanges, as its seed decides."""

import collections
import random
import threading
import time

import callers


class FaultyProxy(callers.ScriptedProxy):
    """Each fault hits either the request or its response. The seed fixes their sequence, but not which request comes first.

    Stalls and slow responses last up to `seconds`; with None they last until `released` is set.
    """

    def __init__(self, gateway, seed, share, seconds):
        super().__init__(gateway)
        self.rule, self.faults, self.drops_max, self.after_forwarding = self._interfere, collections.Counter(), None, lambda *_: None
        self._dice, self._share, self._seconds = random.Random(seed), share, seconds
        self._mutex, self._deck, self._busy = threading.Lock(), [], 0

    @property
    def is_idle(self):
        return self._busy == 0

    def _draw(self):
        """Deals from a shuffled deck, so that every kind comes early."""
        with self._mutex:
            self._busy += 1
            if self._dice.random() >= self._share:
                return None, None, None
            if not self._deck:
                self._deck = [(kind, side) for kind in ("stall", "reset", "drop") for side in ("request", "response")]
                self._deck += [("slow", "response"), ("reset", "response")]
                self._dice.shuffle(self._deck)
            kind, side = self._deck.pop()
            kind = "reset" if kind == "drop" and self.faults[kind] == self.drops_max else kind
            self.faults[kind] += 1
            return kind, side, self._seconds and self._dice.uniform(0, self._seconds)

    def _interfere(self, seen):
        kind, side, seconds = self._draw()
        try:
            if side == "request" and (end := self._suffer(kind, seconds)) is not ...:
                return end
            response = seen.forward()
            self.after_forwarding(seen, response)
            if kind == "slow":
                return self.slowly(response, seconds)
            return end if side == "response" and (end := self._suffer(kind, seconds)) is not ... else response
        finally:
            with self._mutex:
                self._busy -= 1

    def _suffer(self, kind, seconds):
        """Returns the ellipsis if the exchange continues."""
        if kind == "reset":
            return callers.RESET
        self.released.wait(seconds if kind == "stall" else None)
        return ... if kind == "stall" else None

    def slowly(self, response, seconds):
        """Sends spaces before the body, so that the connection is never silent."""
        status, headers, body = response
        end = time.monotonic() + (seconds or float("inf"))

        def parts():
            while time.monotonic() < end and not self.released.wait(0.05):
                yield b" "
            yield body

        return status, headers, parts() if body else body
