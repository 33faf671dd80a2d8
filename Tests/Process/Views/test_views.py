"""Every view of a cluster says what requests would find. The script `run` gives these tests their namespaces."""

import asyncio

import pytest
from examination import Examination
from scenarios import FIXED, LOADED, draw_scenario


@pytest.fixture
def check(tmp_path, program, pytestconfig):
    def check(scenario, perform=Examination.perform):
        folder = tmp_path / "cluster"
        if findings := asyncio.run(perform(Examination(program, folder, scenario, pytestconfig.getoption("alerts")))):
            pytest.fail("\n".join([*map(str, findings), f"The logs and the outputs of all views are in {folder}"]), pytrace=False)

    return check


@pytest.mark.parametrize("name", FIXED)
def test_fixed(check, name):
    check(FIXED[name])


def test_fixed_full_load_raises_no_critical_alert(check):
    check(LOADED, Examination.perform_under_load)


def test_drawn(check, seed):
    check(draw_scenario(seed))
