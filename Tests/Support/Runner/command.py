"""The two commands of Tests/run. Each exits with 1 if a test fails, or if none has run."""

import argparse
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import suites
from job import TestBinary
from lanes import WITH_LIFELINE, Lanes, isolation
from shards import select_suites, shard_jobs

LANES = 4


def positive(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"expected at least 1, found {text}")
    return int(text)


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(required=True)
    modules = commands.add_parser("modules", help="the in-process tests")
    processes = commands.add_parser("processes", help="the suites that start the program in STORMO_BINARY, each in namespaces of its own")
    for command, perform in ((modules, run_modules), (processes, run_processes)):
        command.add_argument("binary", type=Path, help="the test binary")
        command.add_argument("--lanes", type=positive, default=LANES, help=f"processes at a time; default: {LANES}")
        command.set_defaults(perform=perform)
    modules.add_argument("filter", help="a regular expression for the beginning of the tests' names, as `swift test list` prints them")
    modules.add_argument("--skip", nargs="*", default=[], metavar="MODULE.SUITE", help="suites to leave out")
    modules.add_argument("--computing", nargs="*", default=[], metavar="MODULE", help="modules whose tests never wait")
    processes.add_argument("filter", help="a regular expression for a part of the suites' names")
    processes.add_argument("--tiers", nargs="+", choices=["usual", *suites.TIERS], default=["usual"])
    processes.add_argument("--times", type=positive, default=1, metavar="N", help="run every suite N times; all of them must pass")
    processes.add_argument("--load", action="store_true", help="keep every CPU busy meanwhile")
    return parser.parse_args()


def run_modules(options):
    binary = TestBinary(options.binary)
    if not (selected := select_suites(binary, options.filter, options.skip)):
        sys.exit(f"no test matches {options.filter}")
    jobs, lanes = shard_jobs(binary, options.filter, selected, options.computing), Lanes(launcher=[])
    # The computing shard takes only idle time, so it needs no lane.
    lanes.run(jobs, options.lanes + (jobs[0].name == "computing shard"))
    if failed := lanes.print_problems():
        sys.exit(f"{failed} of {len(jobs)} shards failed")
    print(f"tests: {sum(map(len, selected.values()))} passed, 0 failed")
    return 0


@contextlib.contextmanager
def busy_cpus(count):
    # The kernel may share the CPUs by session, so each load gets its own, as each suite does.
    loads = [subprocess.Popen([*WITH_LIFELINE, "sh", "-c", "while :; do :; done"], start_new_session=True) for _ in range(count)]
    try:
        yield
    finally:
        for load in loads:
            load.kill()
            load.wait()


def read_seconds(path):
    try:
        return json.loads(path.read_text())
    except (OSError, ValueError):
        return {}


def run_processes(options):
    program = os.path.abspath(os.environ.get("STORMO_BINARY", options.binary.with_name("stormo")))
    known = suites.script_suites(program, os.environ.get("STORMO_EARLIER_BINARY", "")) + suites.swift_suites(TestBinary(options.binary))
    matching = [job for job in known if re.search(options.filter, job.name)]
    if not (jobs := [job for job in matching if suites.tier_of(job.name) in options.tiers]):
        sys.exit(f"no suite matches {options.filter}")
    # The lanes end together if the longest suites start first. A suite that has never run here counts as long.
    seconds_file = options.binary.with_name("suite-seconds.json")
    seconds = read_seconds(seconds_file)
    jobs.sort(key=lambda job: -seconds.get(job.name, float("inf")))
    if not isolation():
        print("This machine gives no namespaces, so the suites run one at a time.")
    lanes = Lanes(isolation() or [])
    with busy_cpus(len(os.sched_getaffinity(0)) if options.load else 0):
        lanes.run([job for job in jobs if not job.name.startswith(suites.ALONE)] * options.times, options.lanes if isolation() else 1)
        lanes.run([job for job in jobs if job.name.startswith(suites.ALONE)] * options.times, 1)
    seconds_file.write_text(json.dumps(seconds | {result.name: round(result.seconds) for result in lanes.results if not result.failures}))
    lanes.print_times()
    if others := [job.name for job in matching if job not in jobs]:
        print("not run: suites of other tiers:", ", ".join(others))
    failed = lanes.print_problems()
    print(f"suites: {len(lanes.results) - failed} passed, {failed} failed")
    return 1 if failed or not lanes.results else 0


def main():
    # A child of Swift's worker threads begins with their blocked signals.
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(ending) != signal.SIG_IGN:
            signal.signal(ending, lambda number, _: sys.exit(128 + number))
    options = parse_options()
    return options.perform(options)
