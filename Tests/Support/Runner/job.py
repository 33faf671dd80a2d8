"""What the runner starts, and how it tells from the output that the tests have run."""

import dataclasses
import os
import re
import subprocess

FAILURE_LINE = r"(?m)^.*(?:✘ Test .* recorded an issue|Fatal error|FAILED:? ).*"
SKIP_LINE = r"(?m)^(?:➜ (.* skipped.*)|SKIPPED (.*))"


@dataclasses.dataclass(frozen=True)
class Job:
    """One process. `{folder}` in its command and its environment stands for an empty folder, which stays only after a failure."""

    name: str
    command: list
    # A regular expression. A process that exits with 0 and has not printed this has failed, because it may have tested nothing.
    proof: str
    environment: dict = dataclasses.field(default_factory=lambda: dict(os.environ))
    # Swift Testing has a limit for each test instead.
    seconds_max: float | None = None
    # Why this machine cannot run it.
    obstacle: str | None = None
    # The least number that the first group of `proof` may hold.
    tests_min: int = 0

    def failures(self, status, output):
        if status != 0:
            return [f"{self.name} ended with status {status}", *re.findall(FAILURE_LINE, output)]
        if not (proof := re.search(self.proof, output)):
            return [f"{self.name} did not print '{self.proof}'"]
        return [f"{self.name} ran {proof[1]} of its {self.tests_min} tests"] if self.tests_min and int(proof[1]) < self.tests_min else []

    def skipped_tests(self, output):
        return [f"{self.name}: {swift or python}" for swift, python in re.findall(SKIP_LINE, output)]


class TestBinary:
    """A binary of Swift Testing. A test's name is as `swift test list` prints it."""

    def __init__(self, path):
        self._command = [os.path.abspath(path), "--testing-library", "swift-testing"]
        self.tests = subprocess.check_output([*self._command, "--list-tests"], text=True).splitlines()

    def job(self, name, tests, pattern, is_parallel=False):
        """`pattern` must select all of `tests`."""
        command = [*self._command, *([] if is_parallel else ["--no-parallel"]), "--filter", pattern]
        return Job(name, command, r"Test run with (\d+) test", tests_min=len(tests))
