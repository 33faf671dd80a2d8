"""Random histories of a worker's slots, with a queue that always has a backlog."""

import random
from types import SimpleNamespace

import pytest
from stormo._jobs import Progress
from stormo._slots import Slots


@pytest.mark.parametrize("seed", range(40))
def test_isolated_jobs_run_alone_and_do_not_starve(seed):
    chance = random.Random(seed)
    concurrency, names = chance.choice([1, 2, 8]), map(str, range(10**9))

    def job(alone):
        return SimpleNamespace(receipt=next(names), alone=alone, _progress=Progress())

    slots, isolated = Slots(concurrency, 10**9), [job(True) for _ in range(5)]
    held, running, releasing, asked, finished = [], [], [], 0, []
    for _ in range(3000):
        begun, released = slots.advance(0, is_receiving=asked > 0, is_stopping=False)
        running += begun
        releasing += released
        asked = asked or max(0, slots.room(leaving=0))
        assert len(running) <= concurrency
        assert not any(one.alone for one in running) or (len(held), asked) == (1, 0)
        assert all(one.alone for one in releasing)
        if (ending := chance.choice([running, releasing])) and chance.random() < 0.5:
            one = ending.pop(chance.randrange(len(ending)))
            held.remove(one)
            slots.free([one])
            (finished if ending is running else isolated).append(one)
        elif asked:
            jobs = [isolated.pop()] if isolated and chance.random() < 0.3 else [job(False) for _ in range(asked)]
            slots.add(jobs, 0)
            held, asked = held + jobs, 0
    assert sum(one.alone for one in finished) == 5
