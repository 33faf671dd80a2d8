"""What scripts under `stormo lock` and `stormo queue work` can rely on."""

import json
import os
import pty
import shlex
import signal

import pytest
from scene import PATIENCE_SECONDS, children, eventually, is_running, read, send

KINDS = ["lock", "work"]


def holder(scene, kind):
    if kind == "work":
        scene.fill_queue(1)
    return scene.holder(kind)


def test_a_worker_that_is_killed_while_it_starts_commands_leaves_none(scene):
    scene.fill_queue(400)
    for _ in range(12):
        worker = scene.start(*scene.holder("work", "--concurrency", "16"), "sleep", "900")
        eventually("a command appears", lambda worker=worker: len(children(worker.pid)) > 1, pause=0)
        worker.kill()
    eventually("no process is left", lambda: not scene.processes())


def signal_new_children(worker, number, until):
    """Looks without a pause, so that some signals arrive before a guard's `exec`. Returns the children, which each got one signal."""
    signalled = set()

    def signal_and_check():
        for child in set(children(worker.pid)) - signalled:
            send(child, number)
            signalled.add(child)
        return until()

    eventually("the worker has handled all jobs", signal_and_check, pause=0)
    return signalled


@pytest.mark.parametrize("concurrency", ["1", "4"])
def test_a_guard_that_is_suspended_as_it_starts_goes_on_but_a_daemon_does_not(scene, concurrency):
    scene.fill_queue(100)
    worker = scene.start(*scene.holder("work", "--concurrency", concurrency), "sh", "-c", "setsid sleep 900 & echo >> jobs")
    suspended = signal_new_children(worker, signal.SIGSTOP, until=lambda: len(scene.text("jobs")) >= 100)
    daemons = suspended.intersection(scene.processes("sleep"))
    assert daemons
    eventually("the daemons are suspended", lambda: all("State:\tT" in read(f"/proc/{pid}/status") for pid in daemons))


def test_a_guard_that_is_killed_as_it_starts_ends_its_attempt(scene):
    scene.fill_queue(100)
    worker = scene.start(*scene.holder("work", "--concurrency", "4", "--count", "100", "-o", "json"), "sleep", "900")
    signal_new_children(worker, signal.SIGKILL, until=lambda: worker.poll() is not None)
    assert worker.returncode == 0 and json.loads(scene.text()[scene.text().index("{") :]) == {"succeeded": 0, "failed": 100}


@pytest.mark.parametrize("kind", KINDS)
def test_what_a_script_leaves_behind_may_end_by_itself(scene, kind):
    script = "exec > >(sleep 0.05; tee log > /dev/null); echo last"
    assert scene.start(*holder(scene, kind), "bash", "-c", script).wait(PATIENCE_SECONDS) == 0
    assert (scene.text("log"), scene.text()) == ("last\n", "")


@pytest.mark.parametrize("ending", [signal.SIGTERM, signal.SIGKILL])
@pytest.mark.parametrize("wrapper", ["setsid --fork --wait sh", "su -s /bin/sh nobody"])
def test_a_pipeline_in_the_session_of_a_waiting_parent_ends_with_its_lock(scene, wrapper, ending):
    if wrapper.startswith("su") and os.geteuid():
        pytest.skip("su needs root")
    process = scene.start(*scene.holder("lock"), *wrapper.split(), "-c", "sleep 900 | cat; true")
    eventually("the pipeline runs", lambda: scene.processes("sleep") and scene.processes("cat"))
    process.send_signal(ending)
    process.wait(PATIENCE_SECONDS)
    if ending == signal.SIGKILL:
        eventually("the guard has ended", lambda: not scene.processes())
    assert not scene.processes("sleep") and not scene.processes("cat")


def test_a_thousand_leftovers_are_stopped_and_reported(scene):
    script = "set -m; for _ in $(seq 1000); do sleep 900 & done; exit 7"
    assert scene.start(*scene.holder("lock"), "bash", "-c", script).wait(PATIENCE_SECONDS) == 7
    assert not scene.processes()
    assert "stopped 1000 processes that the command left running" in scene.text()


def test_a_time_limit_that_stops_only_leftovers_does_not_fail_the_job(scene):
    scene.fill_queue(1)
    worker = scene.holder("work", "--count", "1", "--time-limit", "2s", "-o", "json")
    assert json.loads(scene.run(*worker[1:], "sh", "-c", "trap '' TERM; sleep 900 &")) == {"succeeded": 1, "failed": 0}
    assert not scene.processes()


def test_a_program_gets_one_sigterm_while_it_cleans_up(scene):
    step = "trap 'echo TERM >> signals' TERM; echo > ready; for _ in $(seq 20); do sleep 0.1; done; echo > cleaned"
    process = scene.start(*scene.holder("lock"), "sh", "-c", f"sh -c {shlex.quote(step)}; echo done")
    eventually("the step is ready", lambda: scene.text("ready"))
    process.terminate()
    assert process.wait(PATIENCE_SECONDS) == 128 + signal.SIGTERM
    assert (scene.text("signals"), scene.text("cleaned")) == ("TERM\n", "\n")


@pytest.mark.parametrize("script", ["sleep 0.1 & exit 0", "setsid sleep 0.7 & exit 0"])
def test_process_1_collects_orphans(scene, script):
    scene.fill_queue(8)
    namespace = scene.start(
        "unshare", "--map-root-user", "--pid", "--fork", "--mount-proc", *scene.holder("work", "--concurrency", "4"), "sh", "-c", f"echo >> jobs; {script}"
    )
    eventually("the jobs have run", lambda: len(scene.text("jobs")) == 8)
    [worker] = children(namespace.pid)
    eventually("the worker has no child", lambda: not children(worker))


def test_a_dead_guard_costs_only_its_own_command(scene):
    scene.fill_queue(2)
    script = "timeout 1h sleep 900 & echo $PPID $! >> jobs; wait"
    worker = shlex.join([*scene.holder("work", "--concurrency", "2", "--count", "2"), "sh", "-c", script])
    # The shell makes `cat` a child of the worker.
    scene.start("bash", "-c", f"exec {worker} 2> >(cat > errors)")
    eventually("both jobs run", lambda: scene.text("jobs").count("\n") == 2)
    (guard, step), (_, other) = (map(int, line.split()) for line in scene.text("jobs").splitlines())
    os.kill(guard, signal.SIGKILL)
    eventually("the worker reports it", lambda: "the process that guards it has died" in scene.text("errors"))
    assert not is_running(step) and is_running(other) and scene.processes("cat")


def test_a_script_reaches_its_worker_through_its_parent(scene):
    scene.fill_queue(3)
    script = "kill $PPID; until grep -q waiting output; do sleep 0.05; done; echo >> jobs"
    assert scene.start(*scene.holder("work", "--count", "3"), "sh", "-c", script).wait(PATIENCE_SECONDS) == 0
    assert scene.text("jobs") == "\n"


def test_a_command_inherits_only_what_stormo_was_given(scene):
    probe = ["sh", "-c", 'ls /proc/$$/fd; grep "^SigBlk" /proc/self/status; printf "[%s]" "$@"', "sh", "", "a b", "x" * 100_000, "y" * 100_000, "z" * 100_000]
    with (scene.folder / "given").open("w") as given:
        direct = scene.start(*probe, pass_fds=[given.fileno()])
        assert direct.wait(PATIENCE_SECONDS) == 0
        assert scene.run(*scene.holder("lock")[1:], *probe, pass_fds=[given.fileno()]) == scene.text()


def test_a_command_borrows_the_terminal_and_returns_it(scene):
    keyboard, terminal = pty.openpty()
    locked = shlex.join([*scene.holder("lock"), "sh", "-c", "read -r line; echo $line"])
    script = f"{locked}; read -r line; echo $line"
    process = scene.start("setsid", "--ctty", "--wait", "sh", "-c", script, stdin=terminal)
    os.write(keyboard, b"inside\nafter\n")
    assert process.wait(PATIENCE_SECONDS) == 0
    assert scene.text() == "inside\nafter\n"
    os.close(keyboard)
    os.close(terminal)


def test_a_lock_within_a_lock_ends_with_the_outer_one(scene):
    inner = [*scene.holder("lock")[:2], f"inner-{scene.name}", "--", "sh", "-c", "echo > ready; timeout 1h sleep 900; echo done"]
    process = scene.start(*scene.holder("lock"), *inner)
    eventually("the step is ready", lambda: scene.text("ready"))
    process.kill()
    eventually("no process is left", lambda: not scene.processes())
