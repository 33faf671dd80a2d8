"""The options that choose the seeds and the alert rules."""

from pathlib import Path

from cluster import PROJECT


def seeds(text):
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def pytest_addoption(parser):
    parser.addoption("--seeds", type=seeds, help="one seed or FIRST-LAST, for test_drawn (default: 1)")
    parser.addoption("--alerts", type=Path, default=PROJECT / "deploy/prometheus/alerts.yml", help="the absolute path of other alert rules")


def pytest_generate_tests(metafunc):
    if "seed" in metafunc.fixturenames:
        metafunc.parametrize("seed", metafunc.config.getoption("seeds") or [1])
