"""Deals the in-process tests out to processes.

Most tests wait for sockets and timers, and some change the state of their process, so each process runs one test at a time. The modules
that only compute share one more process. It has the lowest priority, so it uses the idle time and delays no test that has a deadline."""

import dataclasses
import math
import re

# A process takes a quarter of a second to start, and small shards let the lanes end together.
SUITES_PER_SHARD = 6


def select_suites(binary, pattern, skipped_suites):
    """Returns the tests whose names begin with `pattern`, by MODULE.SUITE."""
    suites = {}
    for test in binary.tests:
        if re.match(pattern, test) and (suite := test.partition("/")[0]) not in skipped_suites:
            suites.setdefault(suite, []).append(test)
    return suites


def shard_jobs(binary, pattern, suites, computing_modules):
    def job(name, members, is_parallel=False):
        tests = [test for suite in members for test in suites[suite]]
        return binary.job(name, tests, f"^(?=(?:{'|'.join(map(re.escape, members))})/)(?:{pattern})", is_parallel)

    computing = [suite for suite in suites if suite.partition(".")[0] in computing_modules]
    waiting = [suite for suite in suites if suite not in computing]
    # A module's suites are alike in length, so they are dealt out in turn.
    count = math.ceil(len(waiting) / SUITES_PER_SHARD)
    jobs = [job(f"shard {first + 1}", waiting[first::count]) for first in range(count)]
    if not computing:
        return jobs
    shared = job("computing shard", computing, is_parallel=True)
    return [dataclasses.replace(shared, command=["nice", "-n", "19", *shared.command]), *jobs]
