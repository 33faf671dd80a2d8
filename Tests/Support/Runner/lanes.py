"""Runs jobs side by side, and reports their times, their failures and what they skipped."""

import contextlib
import dataclasses
import functools
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

FAILURES_SHOWN_MAX = 40
POLL_SECONDS = 0.02
# The kernel kills a child when the runner ends, however that happens.
WITH_LIFELINE = ["setpriv", "--pdeathsig", "KILL"]
# A shell's background job ignores SIGINT, and `nohup` SIGHUP. The programs that tests end with these would inherit that.
WITH_SIGNALS = ["env", "--default-signal"]
# The shell stays as process 1, which reaps orphans. When it ends, the kernel kills every other process of the namespace.
INIT = ["sh", "-c", 'PATH=$PATH:/usr/sbin:/sbin ip link set lo up && "$@"; exit', "sh"]


@functools.cache
def isolation():
    """Returns a launcher that gives a command its own loopback and process ids, or None if this machine has no namespaces."""
    user = ["--map-current-user", "--keep-caps"] if os.geteuid() else []
    launcher = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", *user, *INIT]
    with contextlib.suppress(OSError):
        if subprocess.run([*launcher, "true"], capture_output=True, check=False).returncode == 0:
            return launcher
    return None


@dataclasses.dataclass(frozen=True)
class Result:
    name: str
    seconds: float
    cpu_seconds: float
    failures: list


class Run:
    """A job's process, in a session of its own."""

    def __init__(self, job, launcher):
        self.job, self._began = job, time.monotonic()
        self._folder = Path(tempfile.mkdtemp(prefix="stormo-"))
        # Some servers of the tests change their user.
        self._folder.chmod(0o755)
        command = [str(word).replace("{folder}", str(self._folder)) for word in job.command]
        environment = {name: value.replace("{folder}", str(self._folder)) for name, value in job.environment.items()}
        with (self._folder / "output").open("wb") as log:
            self._process = subprocess.Popen(
                [*WITH_LIFELINE, *WITH_SIGNALS, *launcher, *command], env=environment | {"TMPDIR": str(self._folder), "TZ": "UTC"},
                stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT, start_new_session=True,
            )

    def poll(self):
        """Returns the result and the output once the process has ended or is overdue."""
        seconds = time.monotonic() - self._began
        is_overdue = self.job.seconds_max is not None and seconds > self.job.seconds_max
        if not is_overdue and not os.waitid(os.P_PID, self._process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
            return None
        cpu_seconds, output = self.stop()
        failures = [f"{self.job.name} took over {self.job.seconds_max} s"] if is_overdue else self.job.failures(self._process.returncode, output)
        if failures:
            output += f"Its files are kept in {self._folder}\n"
        else:
            self.delete_files()
        return Result(self.job.name, seconds, cpu_seconds, failures), output

    def stop(self):
        """Kills what is left of the job, and returns its CPU seconds and its output without colours."""
        os.killpg(self._process.pid, signal.SIGKILL)
        _, status, usage = os.wait4(self._process.pid, 0)
        self._process.returncode = os.waitstatus_to_exitcode(status)
        output = re.sub(r"\x1b\[[0-9;]*m", "", (self._folder / "output").read_text(errors="replace"))
        return usage.ru_utime + usage.ru_stime, output

    def delete_files(self):
        shutil.rmtree(self._folder, ignore_errors=True)


class Lanes:
    def __init__(self, launcher):
        self._launcher, self._began = launcher, time.monotonic()
        self._omissions = set()
        self.results = []

    def run(self, jobs, width):
        """Starts the jobs in their order, `width` at a time, and prints the output of each when it ends."""
        self._omissions.update(f"{job.name}: {job.obstacle}" for job in jobs if job.obstacle)
        waiting, running = [job for job in jobs if not job.obstacle], []
        total = len(self.results) + len(waiting)
        try:
            while waiting or running:
                while waiting and len(running) < width:
                    running.append(Run(waiting.pop(0), self._launcher))
                time.sleep(POLL_SECONDS)
                for run in running[:]:
                    if ending := run.poll():
                        running.remove(run)
                        result, output = ending
                        self.results.append(result)
                        self._omissions.update(run.job.skipped_tests(output))
                        print(f"== {result.name} ({len(self.results)} of {total}){' FAILED' if result.failures else ''}\n{output}", flush=True)
        finally:
            for run in running:
                print(f"== {run.job.name} was interrupted\n{run.stop()[1]}", flush=True)
                run.delete_files()

    def print_times(self):
        print("   wall      CPU")
        for result in sorted(self.results, key=lambda result: -result.seconds):
            print(f"{result.seconds:7.1f}  {result.cpu_seconds:7.1f}  {result.name}{'  FAILED' if result.failures else ''}")
        cpu_seconds, seconds = sum(result.cpu_seconds for result in self.results), sum(result.seconds for result in self.results)
        print(f"{time.monotonic() - self._began:7.1f}  {cpu_seconds:7.1f}  seconds in all, for {seconds:.0f} s of suites")

    def print_problems(self):
        """Repeats what was skipped or has failed, which would be lost among the tests that passed. Returns the number of failed jobs."""
        for line in sorted(self._omissions):
            print("not run:", line)
        if failed := [result for result in self.results if result.failures]:
            print("\nWhat failed:", *(line for result in failed for line in result.failures[: 1 + FAILURES_SHOWN_MAX // len(failed)]), sep="\n")
        return len(failed)
