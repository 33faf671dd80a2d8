"""Tests/run on scripted test binaries."""

import contextlib
import fcntl
import io
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

import suites
from job import Job
from lanes import Lanes, isolation

RUN = suites.PROJECT / "Tests/run"


class Folder(unittest.TestCase):
    BINARY = ""

    def setUp(self):
        self.root = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
        # Failed jobs keep their folders.
        self.enterContext(mock.patch.dict(os.environ, TMPDIR=str(self.root)))
        self.enterContext(mock.patch("tempfile.tempdir", str(self.root)))
        (self.root / "binary").write_text(self.BINARY)
        (self.root / "binary").chmod(0o755)

    def start(self, command, *arguments):
        return subprocess.Popen([RUN, command, "binary", *arguments], cwd=self.root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def call(self, *arguments, status=0):
        with self.start(*arguments) as runner:
            output = runner.stdout.read()
        self.assertEqual(runner.returncode, status, output)
        return output

    def lines(self, name):
        return (self.root / name).read_text().splitlines()


class Processes(Folder):
    # Left and Right listen on one port, and can end only if they run together. Flaky fails in its second run.
    BINARY = """#!/usr/bin/env python3
import os, re, socket, subprocess, sys, time
names = "Left Right Short Long Failing Flaky Idle Hanging Skipping SwiftPackage".split()
if "--list-tests" in sys.argv:
    sys.exit(print(*(f"ProcessTests.ProcessTests/{name}Tests/`a test`()" for name in names), "ProcessTests.OuterTests/a()", sep="\\n"))
name = re.search(r"(\\w+)Tests/$", sys.argv[-1])[1]
listener = socket.create_server(("127.0.0.1", 12000)) if name in ("Left", "Right") else None
with open("runs", "a") as file:
    print(name, file=file)
while listener and len(open("runs").readlines()) < 2:
    time.sleep(0.01)
if name == "Hanging":
    print("waiting", flush=True)
    subprocess.run(["setsid", "--fork", "--wait", "flock", "server", "sh", "-c", "echo started >> runs; sleep 600"])
if name == "Skipping":
    print('➜ Test "a page" skipped: "no browser"', '✔ Test "a row is skipped: it is empty" passed', sep="\\n")
if name == "Failing" or (name == "Flaky" and len(open("runs").readlines()) == 2):
    sys.exit('✘ Test "a test" recorded an issue')
print(f"Test run with {int(name != 'Idle')} test")
"""

    @unittest.skipUnless(isolation(), "this machine gives no namespaces")
    def test_suites_run_together_and_share_no_port(self):
        self.assertIn("suites: 2 passed, 0 failed", self.call("processes", "LeftTests|RightTests"))

    def test_the_longest_suite_starts_first_and_a_new_one_before_it(self):
        (self.root / "suite-seconds.json").write_text('{"ShortTests": 1, "LongTests": 9}')
        self.call("processes", "ShortTests|LongTests|OuterTests", "--lanes", "1")
        self.assertEqual(self.lines("runs"), ["Outer", "Long", "Short"])

    def test_a_suite_that_fails_or_does_not_run_fails_the_run(self):
        for pattern, message in [
            ("FailingTests|ShortTests", 'What failed:\nFailingTests ended with status 1\n✘ Test "a test" recorded an issue\nsuites: 1 passed, 1 failed'),
            ("IdleTests", "IdleTests ran 0 of its 1 tests"),
            ("UnknownTests", "no suite matches"),
        ]:
            self.assertIn(message, self.call("processes", pattern, status=1))

    def test_a_run_names_skipped_tests_and_other_tiers(self):
        omissions = re.findall(r"(?m)^not run: (.*)", self.call("processes", "SkippingTests|SwiftPackageTests"))
        self.assertEqual(omissions, ["suites of other tiers: SwiftPackageTests", 'SkippingTests: Test "a page" skipped: "no browser"'])
        self.assertIn("suites: 1 passed", self.call("processes", "SwiftPackageTests", "--tiers", "slow"))

    def test_one_failed_round_fails_a_stress_run(self):
        self.assertIn("suites: 2 passed, 1 failed", self.call("processes", "FlakyTests", "--times", "3", "--load", "--lanes", "1", status=1))
        self.assertIn("at least 1", self.call("processes", "FlakyTests", "--times", "0", status=2))

    @unittest.skipUnless(isolation(), "this machine gives no namespaces")
    def test_a_run_that_is_ended_leaves_no_process(self):
        for ending in (signal.SIGTERM, signal.SIGKILL):
            (self.root / "runs").write_text("")
            with self.start("processes", "HangingTests") as runner:
                while "started" not in self.lines("runs"):
                    self.assertIsNone(runner.poll())
                    time.sleep(0.01)
                runner.send_signal(ending)
                if ending == signal.SIGTERM:
                    self.assertIn("HangingTests was interrupted\nwaiting", runner.stdout.read())
            # The server holds this lock for as long as it lives.
            with (self.root / "server").open() as lock:
                signal.alarm(60)
                fcntl.flock(lock, fcntl.LOCK_EX)
                signal.alarm(0)


class Scripts(Folder):
    def test_a_script_fails_if_it_is_overdue_or_proves_nothing(self):
        lanes = Lanes(isolation() or [])
        jobs = [Job("late", ["sleep", "600"], "", seconds_max=0.1), Job("mute", ["true"], "works"), Job("good", ["echo", "it works"], "works")]
        with contextlib.redirect_stdout(io.StringIO()):
            lanes.run(jobs, 1)
        self.assertEqual([result.failures for result in lanes.results], [["late took over 0.1 s"], ["mute did not print 'works'"], []])
        self.assertEqual(len(list(self.root.glob("stormo-*/output"))), 2)

    def test_a_script_gets_a_signal_that_the_runner_ignores(self):
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.SIG_IGN))
        lanes = Lanes(isolation() or [])
        with contextlib.redirect_stdout(io.StringIO()):
            lanes.run([Job("interrupted", ["sh", "-c", "trap 'echo caught' INT; kill -INT $$"], "caught")], 1)
        self.assertEqual(lanes.results[0].failures, [])

    def test_every_listed_name_is_that_of_a_suite(self):
        sources = "".join(path.read_text() for path in (suites.SCRIPTS / "ProcessTests").glob("*.swift"))
        names = re.findall(r"struct (\w+Tests)", sources) + [job.name for job in suites.script_suites("stormo", "")]
        for prefix in (*suites.ALONE, *(prefix for prefixes in suites.TIERS.values() for prefix in prefixes)):
            self.assertTrue(any(name.startswith(prefix) for name in names), prefix)

    def test_every_folder_of_python_tests_has_a_suite(self):
        commands = " ".join(str(word) for job in suites.script_suites("stormo", "") for word in job.command)
        for path in suites.SCRIPTS.glob("*/test_*.py"):
            self.assertIn(os.fspath(path.parent), commands)
            # These run file by file.
            if path.parent.name == "Celery":
                self.assertIn(path.name, commands)


class Modules(Folder):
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

    def test_each_test_runs_once_and_only_computing_ones_share_their_process(self):
        self.assertIn("tests: 54 passed", self.call("modules", "Core|Net", "--skip", "Net.S1", "--computing", "Core"))
        selected = [(module, number) for module in ("Core", "Net") for number in range(14) if (module, number) != ("Net", 1)]
        expected = [f"{module}.S{number}/{name}() {module == 'Net'}" for module, number in selected for name in "ab"]
        self.assertCountEqual(self.lines("runs"), expected)

    def test_a_test_that_fails_or_does_not_run_fails_the_run(self):
        for pattern, message in [("Net|Bad", "1 of 3 shards failed"), ("Idle", "1 of 1 shards failed"), ("Gone", "no test matches")]:
            self.assertIn(message, self.call("modules", pattern, status=1))


if __name__ == "__main__":
    unittest.main()
