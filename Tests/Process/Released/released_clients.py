"""Runs a release's own tests of its client packages against a build.

    released_clients.py released|present PROGRAM FOLDER     with that release's packages, or with those of this checkout
    released_clients.py write COMMIT FOLDER                 stores a release's packages and tests as FOLDER/clients.tar.xz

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
# The tests that use only the packages' public names, by their folder. Release 0.2.0 had no table of scenarios yet.
TESTS = {
    "Tests/Process/PythonClient": ["test_scenarios.py::test_scenario"],
    "Tests/PythonClient": ["test_keys.py", "test_locks.py", "test_queues.py", "test_topics.py"],
}
# The tests import it from release 0.7.0 on.
LAUNCHER = "Tests/Support/launcher.py"
# Tests of refusals that the present packages have lifted. Accepting what was refused breaks no program.
LIFTED_REFUSALS = ["test_locks.py::test_a_second_event_loop_is_refused_before_it_writes"]


def write(commit, fixture):
    git = ["git", "-C", PROJECT]
    paths = subprocess.check_output([*git, "ls-tree", "--name-only", commit, *PACKAGES, *TESTS, LAUNCHER], text=True).split()
    (fixture / "clients.tar.xz").write_bytes(lzma.compress(subprocess.check_output([*git, "archive", commit, *paths])))


def run(packages, binary, fixture):
    with tempfile.TemporaryDirectory() as name:
        root = Path(name)
        with tarfile.open(fixture / "clients.tar.xz") as archive:
            archive.extractall(root)
        if packages == "present":
            shutil.rmtree(root / "clients")
            for package in PACKAGES:
                shutil.copytree(PROJECT / package, root / package)
        [folder] = [folder for folder in TESTS if (root / folder).is_dir()]
        command = [sys.executable, "-B", "-m", "pytest", "--quiet", "--tb=short", "--basetemp", root / "pytest", *TESTS[folder]]
        if packages == "present":
            command += [f"--deselect={test}" for test in LIFTED_REFUSALS]
        environment = os.environ | {"STORMO_BINARY": os.path.abspath(binary)}
        return subprocess.run(command, cwd=root / folder, env=environment, check=False).returncode


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["write", commit, fixture]:
            write(commit, Path(fixture))
        case ["released" | "present" as packages, binary, fixture]:
            sys.exit(run(packages, binary, Path(fixture)))
        case _:
            sys.exit(__doc__)
