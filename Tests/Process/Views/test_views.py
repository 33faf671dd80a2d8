"""Every view of a cluster says what requests would find. The script `run` gives these tests their namespaces."""

import asyncio
import os

import pytest
from examination import Examination
from scenarios import FIXED, LOADED, draw_scenario


@pytest.fixture
def check(tmp_path, monkeypatch, pytestconfig):
    assert os.getpid() == 1, "start these tests with Tests/Process/Views/run"
    # The commands must not find the user's contexts.
    monkeypatch.setenv("HOME", str(tmp_path))

    def check(scenario, perform=Examination.perform):
        folder = tmp_path / "cluster"
        if findings := asyncio.run(perform(Examination(os.environ["STORMO_BINARY"], folder, scenario, pytestconfig.getoption("alerts")))):
            pytest.fail("\n".join([*map(str, findings), f"The logs and the outputs of all views are in {folder}"]), pytrace=False)

    return check


@pytest.mark.parametrize("name", FIXED)
def test_fixed(check, name):
    check(FIXED[name])


def test_fixed_full_load_raises_no_critical_alert(check):
    check(LOADED, Examination.perform_under_load)


def test_drawn(check, seed):
    check(draw_scenario(seed))
