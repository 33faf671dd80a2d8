"""A failure costs only the data whose majority it takes. The script `run` gives these tests their namespaces."""

import asyncio
import dataclasses
import itertools
import random

import pytest
from cases import FIXED, Case, draw_case
from cluster import Shape
from trial import Trial


@pytest.fixture
def check(tmp_path, program, pytestconfig):
    numbers = itertools.count(1)

    def check(case, perform=Trial.perform):
        if case.seed is None:
            case = dataclasses.replace(case, seed=(pytestconfig.getoption("seeds") or [random.randrange(1 << 32)])[0])
        print(f"--seeds {case.seed} repeats this ring")
        folder = tmp_path / f"cluster-{next(numbers)}"
        if findings := asyncio.run(perform(Trial(program, folder, case))):
            pytest.fail("\n".join([*findings, f"The logs are in {folder}"]), pytrace=False)

    return check


@pytest.mark.parametrize("name", FIXED)
def test_fixed(check, name):
    check(FIXED[name])


@pytest.mark.parametrize("nodes", [3, 7])
def test_fixed_loss_of_a_tenth_of_all_packets_fails_no_call(check, nodes):
    check(Case(Shape.numbered(nodes), None), lambda trial: trial.lose_packets(10))


def test_fixed_seed_gives_the_same_ring_twice(check):
    rings = []

    async def note_ring(trial):
        ring = await trial.form_ring()
        rings.append([ring.replicas(f"key-{number}") for number in range(1000)])

    for seed in (1, 1, 2):
        check(Case(Shape.numbered(5), None, seed=seed), note_ring)
    assert rings[0] == rings[1] != rings[2]


def test_drawn(check, seed):
    check(draw_case(seed))
