"""Draws a script, a signal, its target and its moment, and lets a rival wait for the same lease.

Every process of the script inherits a file lock, so the rival can tell whether one of them is still running.
"""

import dataclasses
import os
import random
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from scene import PATIENCE_SECONDS, Scene, children, eventually, is_running, send

CASES_AT_ONCE = 8
# A step that gets no signal ends by itself, but not before every lease and grace is over.
STEPS = {
    "polite": """trap 'trap "" TERM INT HUP; sleep 0.3; echo > cleaned; exit' TERM INT HUP; sleep 12 & echo > ready; wait; echo > cleaned""",
    "stubborn": """trap '' TERM INT HUP; echo > ready; sleep 12""",
}
# Each runs the script `$1`, and can be the inner one of another.
SHAPES = {
    "exec": 'exec bash "$1"',
    "plain": 'bash "$1"; echo done',
    "timeout": 'timeout 1h bash "$1"; echo done',
    "pipeline": 'bash "$1" | cat',
    "own group": 'set -m; bash "$1" & wait',
    "orphan": '(timeout 1h bash "$1" &); sleep 12',
    "left behind": 'timeout 1h bash "$1" & until [ -e ready ]; do sleep 0.05; done',
}
# The process is a daemon only once `setsid`, its parent, has exited. `cat` also ends if a signal has killed it before that.
DAEMON = "setsid --fork sh -c 'echo $$ > daemon; exec sleep 300 > /dev/null' 9>&- | cat; echo > detached"
SIGNALS = {
    "stormo": [signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGKILL, signal.SIGSTOP],
    "group of stormo": [signal.SIGTERM, signal.SIGINT, signal.SIGKILL],
    "guard": [signal.SIGTERM, signal.SIGKILL, signal.SIGSTOP],
    "script": [signal.SIGTERM, signal.SIGKILL],
}


@dataclasses.dataclass
class Case:
    seed: int
    kind: str
    shapes: list
    step: str
    has_daemon: bool
    target: str
    signal: signal.Signals
    # Counted from the holder's first child; None for the moment at which the step is ready.
    delay_seconds: float | None

    @classmethod
    def draw(cls, seed):
        draw = random.Random(seed)
        target = draw.choice(["stormo", *SIGNALS])
        return cls(
            seed, draw.choice(["lock", "work"]), draw.choices(list(SHAPES), k=draw.randint(1, 3)), draw.choice(["polite", "polite", "stubborn"]),
            draw.random() < 0.3, target, draw.choice(SIGNALS[target]), draw.choice([None, None, 0, draw.uniform(0, 0.05)]),
        )

    @property
    def promises_grace(self):
        """Only a dead guard, a suspended holder and a SIGKILL of the step itself leave no time to clean up."""
        is_killed = self.signal == signal.SIGKILL and (self.target == "guard" or (self.target == "script" and set(self.shapes) == {"exec"}))
        is_suspended = (self.target, self.signal) == ("stormo", signal.SIGSTOP)
        return self.step == "polite" and self.delay_seconds is None and not is_killed and not is_suspended


def write_scripts(case, folder):
    for level, shape in enumerate(case.shapes):
        (folder / f"level{level}").write_text(SHAPES[shape].replace("$1", f"level{level + 1}") + "\n")
    (folder / f"level{len(case.shapes)}").write_text(STEPS[case.step] + "\n")
    (folder / "job").write_text(f"exec 9> held; flock 9; echo $$ > script\n{DAEMON * case.has_daemon}\nexec bash level0\n")


def play(case, scene):
    write_scripts(case, scene.folder)
    if case.kind == "work":
        scene.fill_queue(2, is_ordered=True)
    # A worker waits for its command after SIGTERM, so it needs a limit.
    holder = scene.start(*scene.holder(case.kind, *["--count", "1", "--time-limit", "4s"] * (case.kind == "work")), "bash", "job")
    guard = eventually("the holder has a child", lambda: children(holder.pid), pause=0.001)[0]
    if case.delay_seconds is None:
        eventually("the step is ready", lambda: scene.text("ready"))
    else:
        time.sleep(case.delay_seconds)
    if case.target == "group of stormo":
        os.killpg(holder.pid, case.signal)
    elif case.target == "script":
        send(int(eventually("the script has begun", lambda: scene.text("script"))), case.signal)
    else:
        send(holder.pid if case.target == "stormo" else guard, case.signal)

    rival = scene.start(*scene.holder(case.kind), "sh", "-c", "flock --nonblock held echo free > verdict")
    rival.wait(PATIENCE_SECONDS)
    assert scene.text("verdict") == "free\n", "the rival got the lease while a descendant was running"
    assert scene.text("cleaned") or not case.promises_grace, "the step had no time to clean up"
    holder.send_signal(signal.SIGCONT)
    holder.wait(PATIENCE_SECONDS)
    if scene.text("detached") and (daemon := scene.text("daemon")):
        assert is_running(int(daemon)), "the daemon was stopped"
    eventually("only the daemon is left", lambda: scene.processes() == [pid for pid in map(int, scene.text("daemon").split()) if is_running(pid)])


def test_no_descendant_outlives_its_lease(environment, tmp_path, pytestconfig):
    def failure(seed):
        case, folder = Case.draw(seed), tmp_path / str(seed)
        folder.mkdir()
        with Scene(environment, folder) as scene:
            try:
                play(case, scene)
            except (AssertionError, subprocess.TimeoutExpired) as error:
                return f"{str(error).splitlines()[0]}: {case}\n{scene.text()}"
        return None

    first, last = map(int, pytestconfig.getoption("--seeds").split("-"))
    with ThreadPoolExecutor(CASES_AT_ONCE) as pool:
        failures = [found for found in pool.map(failure, range(first, last + 1)) if found]
    assert not failures, "\n".join([f"{len(failures)} cases have failed", *failures])
