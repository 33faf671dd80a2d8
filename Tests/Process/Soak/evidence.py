"""What a run has observed: the outcomes of writes, the progress of work, and broken promises."""

import asyncio
import collections
import enum
import time

import stormo
from cluster import CommandFailed

# How long a condition may take. A fault lasts until its conditions hold, so a generous bound hides no blockage.
PATIENCE_SECONDS = 60
FINDINGS_SHOWN_MAX = 5
# What a request or a command may raise during a fault.
OUTAGES = (stormo.Unavailable, stormo.OutcomeUnknown, CommandFailed)


def say(text):
    print(time.strftime("%T", time.gmtime()), text, flush=True)


class Verdict:
    """Counts the findings of each subject, and prints the first ones."""

    def __init__(self, tempo):
        self.findings, self._tempo = collections.Counter(), tempo

    def fail(self, subject, finding):
        self.findings[subject] += 1
        if self.findings[subject] <= FINDINGS_SHOWN_MAX:
            say(f"FAILED: {subject}: {finding}")

    async def require(self, subject, problems):
        """Waits until the asynchronous generator `problems` yields nothing, and returns whether that happened."""
        began, slowdown = time.monotonic(), 1
        while True:
            try:
                found = [problem async for problem in problems()]
            except OUTAGES as error:
                found = [error]
            waited, slowdown = time.monotonic() - began, max(slowdown, self._tempo.slowdown)
            if not found or waited > PATIENCE_SECONDS * slowdown:
                break
            if waited > PATIENCE_SECONDS / 2:
                say(f"  {subject}: after {waited:.0f} s, {found[0]}")
            await asyncio.sleep(min(0.5 + waited / 5, 10))
        for problem in found:
            self.fail(subject, problem)
        return not found


class Outcome(enum.Enum):
    """What a client was told. The value lists how often the effect may have happened."""

    DONE = (1,)
    NOTHING_CHANGED = (0,)
    UNKNOWN = (0, 1)


class Ledger:
    """The outcomes of numbered effects."""

    def __init__(self, noun):
        self._noun = noun
        self._entries = []

    def open(self, count=1):
        """Returns the numbers of new effects, whose outcome is unknown until it is recorded."""
        self._entries += [(Outcome.UNKNOWN, "no response yet")] * count
        return range(len(self._entries) - count, len(self._entries))

    def record(self, numbers, outcome, reason=""):
        entry = (outcome, f"{time.strftime('%T', time.gmtime())} {reason}".strip())
        for number in numbers:
            self._entries[number] = entry

    def outcome(self, number):
        return self._entries[number][0]

    def describe(self, number):
        outcome, reason = self._entries[number]
        return f"{self._noun} {number} ({outcome.name}, {reason})"

    def discrepancies(self, numbers):
        """Compares the outcomes with the effects that exist: their numbers, or their counts by number."""
        counts = collections.Counter(numbers)
        for number, (outcome, _) in enumerate(self._entries):
            if (count := counts.pop(number, 0)) not in outcome.value:
                yield f"{self.describe(number)} happened {count} times"
        for number in counts:
            yield f"{self._noun} {number} was never sent"

    def tally(self):
        return collections.Counter(outcome for outcome, _ in self._entries)

    def __str__(self):
        done, refused, unknown = (self.tally()[outcome] for outcome in Outcome)
        return f"{done:,} {self._noun}s done, {refused:,} refused, {unknown:,} unknown"


class Progress:
    """For each activity, the monotonic time at which its newest finished piece of work began."""

    def __init__(self, activities):
        self._began = dict.fromkeys(activities, float("-inf"))

    def mark(self, activity, began):
        self._began[activity] = max(self._began[activity], began)

    def stalled_since(self, moment):
        return [activity for activity, began in self._began.items() if began < moment]
