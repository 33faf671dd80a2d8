"""One node for the tests of commands under `stormo lock` and `stormo queue work`."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).resolve().parents[2] / "Support"))
import launcher
from scene import PROGRAM, Scene


def pytest_addoption(parser):
    parser.addoption("--seeds", default="1-60", help="the drawn cases, as FIRST-LAST")


@pytest.fixture(scope="session")
def environment(tmp_path_factory):
    folder = tmp_path_factory.mktemp("node")
    [address] = launcher.free_addresses(1)
    variables = {"PATH": os.environ["PATH"], "HOME": str(folder)}
    command = launcher.node_command(PROGRAM, "n1", address, address, folder / "data", founders=1)
    node = launcher.Process([*command, "--replication-factor", "1"], folder / "log", env=variables).start()
    variables["STORMO_SEEDS"] = address
    put = [PROGRAM, "kv", "put", "ready", "1"]
    try:
        launcher.wait_until(lambda: subprocess.run(put, env=variables, capture_output=True, check=False).returncode == 0, [node])
        yield variables
    finally:
        node.kill()


@pytest.fixture
def scene(environment, tmp_path):
    with Scene(environment, tmp_path) as made:
        yield made
