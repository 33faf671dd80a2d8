"""The option that chooses the alert rules."""

from pathlib import Path

from cluster import PROJECT

pytest_plugins = ["seeded"]


def pytest_addoption(parser):
    parser.addoption("--alerts", type=Path, default=PROJECT / "deploy/prometheus/alerts.yml", help="the absolute path of other alert rules")
