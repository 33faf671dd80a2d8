"""The pytest plugin of the checks that draw their cases from seeds."""

import os

import pytest


def seeds(text):
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def pytest_addoption(parser):
    parser.addoption(
        "--seeds", type=seeds, help="one seed or FIRST-LAST, for test_drawn (default: 1); in Outages, the first also fixes the ring of test_fixed"
    )


def pytest_generate_tests(metafunc):
    if "seed" in metafunc.fixturenames:
        metafunc.parametrize("seed", metafunc.config.getoption("seeds") or [1])


@pytest.fixture
def program(tmp_path, monkeypatch):
    """The program under test. Only a test that has its own namespaces gets it."""
    assert os.getpid() == 1, "start these tests with the script `run` of their folder"
    # The commands must not find the user's contexts.
    monkeypatch.setenv("HOME", str(tmp_path))
    return os.environ["STORMO_BINARY"]
