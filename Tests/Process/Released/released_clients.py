"""Runs a release's own tests of its client packages against a build.

    released_clients.py released|present PROGRAM FOLDER     with that release's packages, or with those of this checkout
    released_clients.py write COMMIT FOLDER                 stores a release's clients and tests as FOLDER/clients.tar.xz

It needs the Python of `make http-clients`.
"""

import lzma
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[3]
PACKAGES = ["clients/python", "clients/typescript"]
TESTS = "Tests/Process/PythonClient"
# It uses only the packages' public names.
SCENARIOS = "test_scenarios.py::test_scenario"
LAUNCHER = "Tests/Support/launcher.py"
WIRE_CLIENT = ["proto-spec/stormo_client.py", "proto-spec/stormo_wire.py", "proto-spec/messages.json"]


def write(commit, fixture):
    archive = subprocess.check_output(["git", "-C", PROJECT, "archive", commit, *PACKAGES, TESTS, LAUNCHER, *WIRE_CLIENT])
    (fixture / "clients.tar.xz").write_bytes(lzma.compress(archive))


def run(packages, binary, fixture):
    with tempfile.TemporaryDirectory() as name:
        root = Path(name)
        with tarfile.open(fixture / "clients.tar.xz") as archive:
            archive.extractall(root)
        if packages == "present":
            shutil.rmtree(root / "clients")
            for package in PACKAGES:
                shutil.copytree(PROJECT / package, root / package)
        command = [sys.executable, "-B", "-m", "pytest", "--quiet", "--tb=short", "--basetemp", root / "pytest", SCENARIOS]
        environment = os.environ | {"STORMO_BINARY": os.path.abspath(binary)}
        return subprocess.run(command, cwd=root / TESTS, env=environment, check=False).returncode


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["write", commit, fixture]:
            write(commit, Path(fixture))
        case ["released" | "present" as packages, binary, fixture]:
            sys.exit(run(packages, binary, Path(fixture)))
        case _:
            sys.exit(__doc__)
