"""An upgrade wakes nobody."""

import asyncio
import os

import pytest
from examination import Examination
from scenarios import FIXED

EARLIER = os.environ.get("EARLIER_BINARY")


@pytest.mark.skipif(not EARLIER, reason="STORMO_EARLIER_BINARY names no program")
def test_upgrade_raises_no_critical_alert(tmp_path, program, pytestconfig):
    examination = Examination(EARLIER, tmp_path / "cluster", FIXED["no-fault"], pytestconfig.getoption("alerts"))
    assert not list(map(str, asyncio.run(examination.perform_upgrade(program))))
