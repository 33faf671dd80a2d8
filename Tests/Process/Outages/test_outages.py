"""A failure costs only the data whose majority it takes. The script `run` gives these tests their namespaces."""

import asyncio
import os

import pytest
from cases import FIXED, draw_case
from trial import Trial


@pytest.fixture
def check(tmp_path, monkeypatch):
    assert os.getpid() == 1, "start these tests with Tests/Process/Outages/run"
    # The commands must not find the user's contexts.
    monkeypatch.setenv("HOME", str(tmp_path))

    def check(case):
        if findings := asyncio.run(Trial(os.environ["STORMO_BINARY"], tmp_path / "cluster", case).perform()):
            pytest.fail("\n".join([*findings, f"The logs are in {tmp_path / 'cluster'}"]), pytrace=False)

    return check


@pytest.mark.parametrize("name", FIXED)
def test_fixed(check, name):
    check(FIXED[name])


def test_drawn(check, seed):
    check(draw_case(seed))
