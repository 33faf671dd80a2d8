"""A failure costs only the data whose majority it takes. The script `run` gives these tests their namespaces."""

import asyncio
import os

import pytest
from cases import FIXED, Case, draw_case
from cluster import Shape
from trial import Trial


@pytest.fixture
def check(tmp_path, monkeypatch):
    assert os.getpid() == 1, "start these tests with Tests/Process/Outages/run"
    # The commands must not find the user's contexts.
    monkeypatch.setenv("HOME", str(tmp_path))

    def check(case, perform=Trial.perform):
        if findings := asyncio.run(perform(Trial(os.environ["STORMO_BINARY"], tmp_path / "cluster", case))):
            pytest.fail("\n".join([*findings, f"The logs are in {tmp_path / 'cluster'}"]), pytrace=False)

    return check


@pytest.mark.parametrize("name", FIXED)
def test_fixed(check, name):
    check(FIXED[name])


@pytest.mark.parametrize("nodes", [3, 7])
def test_fixed_loss_of_a_tenth_of_all_packets_fails_no_call(check, nodes):
    check(Case(Shape.numbered(nodes), None), lambda trial: trial.lose_packets(10))


def test_drawn(check, seed):
    check(draw_case(seed))
