"""A cluster outlives any one zone and can replace it, or `doctor` has warned. The script `run` gives these tests their namespaces."""

import asyncio
import os

import pytest
from drill import Drill
from layouts import FIXED, Layout, draw_layout
from upgrades import MovingUpgrade, RestingUpgrade

EARLIER = os.environ.get("EARLIER_BINARY")
UPGRADES = {
    "five-replicas": (MovingUpgrade, Layout("aaabbbccc", 5, loses_lowest_ids=True)),
    "three-replicas": (RestingUpgrade, Layout("aaabbcc", 3, loses_lowest_ids=True)),
    "no-zones": (RestingUpgrade, Layout("------", 5)),
}


@pytest.fixture
def check(tmp_path, program):
    def check(drill, *arguments):
        folder = tmp_path / "cluster"
        if findings := asyncio.run(drill(program, folder, *arguments).perform()):
            pytest.fail("\n".join([*findings, f"The logs are in {folder}"]), pytrace=False)

    return check


@pytest.mark.parametrize("name", FIXED)
def test_fixed(check, name):
    check(Drill, FIXED[name])


def test_drawn(check, seed):
    check(Drill, draw_layout(seed))


@pytest.mark.skipif(not EARLIER, reason="STORMO_EARLIER_BINARY names no program")
@pytest.mark.parametrize("name", UPGRADES)
def test_upgrade(check, name):
    check(*UPGRADES[name], EARLIER)
