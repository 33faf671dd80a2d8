"""Runs commands under a lease, and finds their processes."""

import contextlib
import os
import signal
import subprocess
import time
import uuid
from pathlib import Path

PROGRAM = os.path.abspath(os.environ.get("STORMO_BINARY", Path(__file__).resolve().parents[3] / ".build/release/stormo"))
PATIENCE_SECONDS = 60
LEASE = "5s"


def eventually(what, condition, pause=0.01):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(pause)
    return result


def read(path):
    """Returns nothing for a file that is missing, or whose process has ended."""
    try:
        return Path(path).read_text(errors="replace")
    except OSError:
        return ""


def children(pid):
    """Includes zombies."""
    with contextlib.suppress(OSError):
        return [int(child) for thread in os.listdir(f"/proc/{pid}/task") for child in read(f"/proc/{pid}/task/{thread}/children").split()]
    return []


def is_running(pid):
    return read(f"/proc/{pid}/cmdline") != ""


def send(pid, number):
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


class Scene:
    """A folder, and a name for a lock and a queue. Every process that it starts inherits that name, and is killed at the end."""

    def __init__(self, environment, folder):
        self.folder, self.name = folder, uuid.uuid4().hex
        self.environment = environment | {"SCENE": self.name}
        self.started = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        while found := self.processes():
            for pid in found:
                send(pid, signal.SIGKILL)
        for process in self.started:
            process.wait()

    def processes(self, name=None):
        """Returns the living processes, or those of one program."""
        pids = [int(entry) for entry in os.listdir("/proc") if entry.isdigit()]
        return [pid for pid in pids if self.name in read(f"/proc/{pid}/environ") and name in (None, read(f"/proc/{pid}/comm").strip())]

    def text(self, name="output"):
        return read(self.folder / name)

    def run(self, *arguments, **options):
        done = subprocess.run(
            [PROGRAM, *arguments], env=self.environment, cwd=self.folder, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False, **options
        )
        assert done.returncode == 0, done
        return done.stdout

    def start(self, *command, **options):
        with (self.folder / "output").open("a") as output:
            options = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output, "process_group": 0} | options
            self.started.append(subprocess.Popen(command, env=self.environment, cwd=self.folder, **options))
        return self.started[-1]

    def fill_queue(self, jobs, is_ordered=False):
        """In an ordered queue all jobs have one key, so the next worker gets a job only once the first is settled or has expired."""
        self.run("queue", "create", self.name, "--owns-topic", "--ack-wait", LEASE, "--backoff", "100ms", *["--ordered"] * is_ordered)
        self.run("topic", "publish", self.name, *["--key", "k"] * is_ordered, input="job\n" * jobs)

    def holder(self, kind, *flags):
        """Returns the words that precede a command under this scene's lock, or for one job of its queue."""
        if kind == "lock":
            return [PROGRAM, "lock", self.name, "--ttl", LEASE, *flags, "--"]
        return [PROGRAM, "queue", "work", self.name, *(flags or ["--count", "1"]), "--"]
