"""Tests/select-suites and Tests/select-targets on a small repository, and the reports of Tests/run and Tests/run-lanes on a scripted test binary."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
SUITES = ["DiskTests", "FullDiskTests", "InstallTests", "UpgradeTests"]
TABLE = "DiskTests always\nFullDiskTests changed Sources/*/Disk\nInstallTests slow deploy/\nUpgradeTests never\n"
# Its second run fails. Each run records the processes that the runner has started.
BINARY = """#!/bin/bash
[ "$3" != --list-tests ] || exec printf '%s/test()\\n' M.Outer/OneTests M.Outer/TwoTests Other.UnitTests
echo $(grep -ls "^PPid:.$PPID$" /proc/[0-9]*/status) >> runs
echo '➜ Test "a page" skipped: "no browser"'
echo '✔ Test "a row is skipped: it is empty" passed'
echo 'Test run with 1 test in 1 suite passed'
[ "$(wc -l < runs)" != 2 ]
"""


class Folder(unittest.TestCase):
    def setUp(self):
        self.root = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)

    def write(self, path, text="changed"):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)
        (self.root / path).chmod(0o755)

    def call(self, *command, status=0):
        # Without the caller's variables, git uses neither the user's configuration nor the repository of a hook.
        result = subprocess.run(command, cwd=self.root, env={"PATH": f"{self.root}/bin:{os.environ['PATH']}"}, check=False, capture_output=True, text=True)
        self.assertEqual(result.returncode, status, result.stdout + result.stderr)
        return result


class Selection(Folder):
    def setUp(self):
        super().setUp()
        for script in ("select-suites", "select-targets", "changes.py"):
            self.write(f"Tests/{script}", (TESTS / script).read_text())
        self.write("Tests/suites", TABLE)
        for name in SUITES:
            self.write(f"Tests/Process/ProcessTests/{name}.swift", f"@Suite(\n    .serialized)\nstruct {name} {{}}")
        for path in ("Sources/Node/Disk.swift", "Sources/Node/DiskSpace.swift", "deploy/install.sh"):
            self.write(path, path)
        self.call("git", "init")
        self.commit()
        self.write(".ci/last-passed", self.call("git", "rev-parse", "HEAD").stdout)

    def commit(self):
        self.call("git", "add", ".")
        self.call("git", "-c", "user.name=Test", "-c", "user.email=test@example.org", "commit", "-m", "Change")

    def select(self, names, *flags):
        """Returns the suites that run for a reason, and those that were drawn."""
        result = self.call("Tests/select-suites", *flags)
        running = [name for name in names if re.search(result.stdout.strip(), f"ProcessTests.ProcessTests/{name}/test()")]
        drawn = [name for name in running if f" {name}: drawn" in result.stderr]
        return [name for name in running if name not in drawn], drawn

    def chosen(self, *flags):
        return self.select(SUITES, *flags)[0]

    def test_each_commit_draws_a_fifth_of_the_unselected_suites_until_all_have_run(self):
        further = [f"Further{number}Tests" for number in range(9)]
        self.write("Tests/suites", TABLE + "".join(f"{name} changed\n" for name in further))
        self.write("Tests/Process/ProcessTests/Further.swift", "".join(f"struct {name} {{}}\n" for name in further))
        optional, seen = {"FullDiskTests", *further}, set()
        for number in range(200):
            self.write("docs/page.md", str(number))
            self.commit()
            _, drawn = self.select(SUITES + further, "--base", "HEAD")
            self.assertEqual(len(drawn), 2)
            if (seen := seen | set(drawn)) >= optional:
                break
        self.assertEqual(seen, optional)
        self.assertEqual(self.select(SUITES + further, "--base", "HEAD")[1], drawn)

    def test_the_manifest_the_compiler_and_the_kit_select_all_but_slow_suites(self):
        for path in ("Package.swift", ".swift-version", "Tests/Process/ProcessTests/Kit/TestCluster.swift"):
            self.commit()
            self.write(path)
            self.assertEqual(self.chosen("--base", "HEAD"), SUITES[:2])

    def test_the_recorded_base_must_be_a_full_hash(self):
        for base in ("HEAD", "", self.call("git", "rev-parse", "--short", "HEAD").stdout):
            self.write(".ci/last-passed", base)
            self.assertIn("must hold the full hash", self.call("Tests/select-suites", status=1).stderr)

    def test_a_recorded_commit_that_is_no_ancestor_excuses_nothing(self):
        self.commit()
        self.write(".ci/last-passed", self.call("git", "rev-parse", "HEAD").stdout)
        self.call("git", "reset", "--soft", "HEAD~1")
        self.assertEqual(self.chosen(), SUITES[:2])

    def test_an_unrelated_change_runs_the_fixed_list(self):
        self.write("docs/deploy/Disk.md")
        self.assertEqual(self.chosen(), ["DiskTests"])

    def test_every_commit_since_the_base_counts(self):
        for path in ("deploy/install.sh", "Sources/Node/Disk.swift"):
            self.write(path)
            self.commit()
        self.assertEqual(self.chosen(), SUITES[:3])
        self.assertEqual(self.chosen("--base", "HEAD~1"), SUITES[:2])

    def test_renamed_and_untracked_files_count(self):
        self.call("git", "mv", "Sources/Node/Disk.swift", "Sources/Node/Drive.swift")
        self.write("deploy/new file")
        self.assertEqual(self.chosen(), SUITES[:3])

    def test_a_changed_suite_runs_unless_it_never_does(self):
        for name in SUITES[2:]:
            self.write(f"Tests/Process/ProcessTests/{name}.swift", f"struct {name} {{}}")
        self.assertEqual(self.chosen(), ["DiskTests", "InstallTests"])

    def test_without_history_only_slow_suites_are_spared(self):
        shutil.rmtree(self.root / ".git")
        self.assertEqual(self.chosen(), SUITES[:2])

    def test_a_target_is_affected_through_the_targets_that_it_uses(self):
        uses = {"Wire": [{"product": ["NIO"]}], "Node": [{"byName": ["Wire"]}], "Sim": [{"target": ["Node"]}], "NodeTools": []}
        targets = [{"name": name, "path": f"Sources/{name}", "dependencies": others} for name, others in uses.items()]
        self.write("bin/swift", f"#!/bin/sh\necho '{json.dumps({'targets': targets})}'")
        for path, affected in [("docs/a.md", []), ("Sources/NodeTools/a", ["NodeTools"]), ("Sources/Wire/a", ["Node", "Sim"]), ("Makefile", ["Node", "Sim", "NodeTools"])]:
            self.commit()
            self.write(path)
            self.assertEqual(self.call("Tests/select-targets", "--base", "HEAD", "Node", "Sim", "NodeTools").stdout.split(), affected)

    def test_a_mistyped_base_is_refused(self):
        self.assertIn("mian is not a commit", self.call("Tests/select-suites", "--base", "mian", status=1).stderr)

    def test_a_wrong_table_is_refused(self):
        for table, problem in [
            (TABLE.replace("UpgradeTests never", ""), "UpgradeTests needs a line"),
            (TABLE + "GoneTests always", "GoneTests is not a suite"),
            (TABLE + "DiskTests never", "DiskTests is listed twice"),
            (TABLE.replace("deploy/", "gone/"), "no path begins with gone/"),
            (TABLE.replace("always", "often"), "found 'DiskTests often'"),
        ]:
            self.write("Tests/suites", table)
            self.assertIn(problem, self.call("Tests/select-suites", "--check", status=1).stderr)


class Reports(Folder):
    def setUp(self):
        super().setUp()
        self.write("binary", BINARY)

    def omissions(self, *command):
        return re.findall(r"(?m)^not run: (.*)", self.call(*command).stdout)

    def test_run_names_skipped_tests(self):
        self.assertEqual(self.omissions(TESTS / "run", "./binary"), ['Test "a page" skipped: "no browser"'])

    def test_lanes_name_skipped_tests_and_the_other_suites_of_the_module(self):
        expected = ['OneTests: Test "a page" skipped: "no browser"', "suites that were not selected: TwoTests"]
        self.assertEqual(self.omissions(TESTS / "run-lanes", "binary", "OneTests"), expected)

    def test_one_failed_round_fails_a_stress_run_whose_load_ends_with_it(self):
        output = self.call(TESTS / "run-lanes", "--times", "3", "--load", "binary", "OneTests", status=1).stdout
        self.assertIn("suites: 2 passed, 1 failed", output)
        processes = (self.root / "runs").read_text().splitlines()[-1].split()
        self.assertEqual(len(processes), len(os.sched_getaffinity(0)) + 1)
        self.assertEqual([status for status in processes if Path(status).exists()], [])

    def test_zero_rounds_are_refused(self):
        self.assertIn("at least 1", self.call(TESTS / "run-lanes", "--times", "0", "binary", "OneTests", status=2).stderr)


class Shards(Folder):
    # It records the tests that its filter selects. One of them fails, and one is listed but never runs.
    BINARY = """#!/usr/bin/env python3
import re, sys
tests = [f"{module}.S{number}/{name}()" for module in ("Core", "Net") for number in range(14) for name in "ab"] + ["Bad.S/a()"]
if "--list-tests" in sys.argv:
    sys.exit(print(*tests, "Idle.S/a()", sep="\\n"))
chosen = [test for test in tests if re.search(sys.argv[-1], test)]
with open("runs", "a") as file:
    file.write("".join(f"{test} {'--no-parallel' in sys.argv}\\n" for test in chosen))
print(f"Test run with {len(chosen)} tests")
sys.exit("Bad.S/a()" in chosen)
"""

    def run_shards(self, *arguments, status=0):
        self.write("binary", self.BINARY)
        return self.call(TESTS / "run-shards", "binary", *arguments, status=status)

    def test_each_test_runs_once_and_only_computing_ones_share_their_process(self):
        self.assertIn("tests: 54 passed", self.run_shards("Core|Net", "--skip", "Net.S1", "--computing", "Core").stdout)
        suites = [(module, number) for module in ("Core", "Net") for number in range(14) if (module, number) != ("Net", 1)]
        expected = [f"{module}.S{number}/{name}() {module == 'Net'}" for module, number in suites for name in "ab"]
        self.assertCountEqual((self.root / "runs").read_text().splitlines(), expected)

    def test_a_test_that_fails_or_does_not_run_fails_the_run(self):
        for pattern, message in [("Net|Bad", "1 of 3 shards failed"), ("Idle", "1 of 1 shards failed"), ("Gone", "no test matches")]:
            self.assertIn(message, self.run_shards(pattern, status=1).stderr)


if __name__ == "__main__":
    unittest.main()
