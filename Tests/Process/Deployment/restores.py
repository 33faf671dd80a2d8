"""Restores and schedules that must refuse or recover: restores.py PROGRAM"""

import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Released"))

from programs import Programs, eventually, free_port

KEYS = 6_000


class Cluster:
    """One node, whose flags the commands share."""

    def __init__(self, programs, name, *, node=(), client=()):
        self.programs, address = programs, f"127.0.0.1:{free_port()}"
        self.flags = ["--seeds", address, *client]
        programs.start(name, "node", "--name", "n1", "--listen", address, "--seeds", address, "--bootstrap-expect", "1", "--data", name, *node)
        eventually(f"{name} is ready", lambda: self.attempt("status").returncode == 0)

    def attempt(self, *arguments):
        return self.programs.attempt(*arguments, *self.flags)

    def output(self, *arguments, text=""):
        return self.programs.output(*arguments, *self.flags, text=text)

    def fill(self, value):
        self.output("kv", "import", text="".join(json.dumps({"key": f"k/{number}", "value": value}) + "\n" for number in range(KEYS)))

    def save(self, directory, *flags):
        return self.programs.folder / directory / json.loads(self.output("backup", "save", directory, *flags, "-o", "json"))["name"]

    def values(self):
        return [json.loads(line)["value"] for line in self.output("kv", "scan", "k/", "-o", "jsonl").splitlines()]

    def interrupt_restore(self, directory):
        """The restore runs for moments only, until its first keys are there."""
        self.programs.start("restore", "backup", "restore", directory, *self.flags)
        restore = self.programs.running["restore"]
        while restore.poll() is None:
            time.sleep(0.01)
            restore.send_signal(signal.SIGSTOP)
            if self.output("kv", "scan", "--limit", "1", "-o", "jsonl"):
                break
            restore.send_signal(signal.SIGCONT)
        self.programs.kill("restore")


def check_second_restore(programs, old):
    old.output("queue", "create", "jobs")
    old.fill("right")
    right = old.save("backups")
    old.fill("mistaken")
    mistaken = old.save("backups")
    new, latest = Cluster(programs, "new"), programs.folder / "recovered/latest"
    shutil.copytree(mistaken, latest)
    new.interrupt_restore("recovered")
    assert [problem["kind"] for problem in json.loads(new.attempt("status", "-o", "json").stdout)["problems"]] == ["unfinished_restore"]
    shutil.rmtree(latest)
    shutil.copytree(right, latest)
    refused = new.attempt("backup", "restore", "recovered")
    assert refused.returncode == 1 and "start afresh" in refused.stderr and set(new.values()) == {"mistaken"}, refused
    # The same backup goes on under any name.
    new.output("backup", "restore", str(mistaken))
    assert new.values() == ["mistaken"] * KEYS and new.attempt("status").returncode == 0


def check_publish_during_restore(programs):
    source = Cluster(programs, "source")
    source.fill("kept")
    source.output("topic", "create", "events", "--partitions", "1")
    for number in range(5):
        source.output("topic", "publish", "events", f"saved {number}")
    backup = str(source.save("events"))
    quiet, busy = Cluster(programs, "quiet"), Cluster(programs, "busy")
    quiet.interrupt_restore(backup)
    quiet.output("backup", "restore", backup)
    assert quiet.output("topic", "consume", "events") == source.output("topic", "consume", "events")
    # The topic is as a restore leaves it that has only created it, and the new record has the shape of a saved one.
    busy.interrupt_restore(backup)
    busy.output("topic", "delete", "events", "--yes")
    busy.output("topic", "create", "events", "--partitions", "1")
    busy.output("topic", "publish", "events", "stray 0")
    refused = busy.attempt("backup", "restore", backup)
    assert refused.returncode == 1 and "topic 'events' has got records since" in refused.stderr, refused
    assert "saved" not in busy.output("topic", "consume", "events")
    for name in ("source", "quiet", "busy"):
        programs.kill(name)


def check_pruning_without_a_save(programs, old):
    whole = [old.save("full") for _ in range(4)][-1]
    damaged = old.save("full", "--full")
    next(damaged.glob("keys-*")).write_bytes(b"rot")
    old.fill(os.urandom(200).hex())
    # No file of a backup fits, as on a full disk.
    ignored = signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    command = [programs.binary, "backup", "run", "full", "--cron", "* * * * *", "--keep", "1w", *old.flags]
    with subprocess.Popen(
        command, cwd=programs.folder, restore_signals=False, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as schedule:
        try:
            resource.prlimit(schedule.pid, resource.RLIMIT_FSIZE, (4_096, 4_096))
            eventually("only the newest whole backup and the later one stay", lambda: sorted(whole.parent.glob("*Z")) == [whole, damaged])
        finally:
            schedule.kill()
    signal.signal(signal.SIGXFSZ, ignored)


def check_revoked_access(programs):
    folder, authority = programs.folder, ["--authority-dir", "ca"]
    (folder / "secret").write_text(os.urandom(32).hex())
    (folder / "secret").chmod(0o600)
    programs.output("cert", "init", *authority)
    programs.output("cert", "node", "n1", "127.0.0.1", "--directory", "n1", *authority)
    programs.output("cert", "client", "admin", "--directory", "admin", *authority)
    for name in ("n1", "admin"):
        shutil.copytree(folder / name, folder / f"far-{name}")
        programs.output("cert", "renew", name, *authority)

    def start(prefix):
        node, client = (["--secret-file", "secret", "--tls", prefix + name] for name in ("n1", "admin"))
        return Cluster(programs, prefix + "site", node=node, client=client)

    first, second = start(""), start("far-")
    first.fill("kept")
    for name in ("n1", "admin"):
        first.output("cert", "revoke", name, "--keep-newest", *authority)
    first.save("revoking")
    refused = second.attempt("backup", "restore", "revoking")
    assert refused.returncode == 1 and "of this command ('admin') and of n1" in refused.stderr, refused
    assert second.attempt("status").returncode == 0 and not second.values()
    for name in ("far-n1", "far-admin"):
        programs.output("cert", "renew", name, *authority)
    eventually("the node has its new certificate", lambda: second.attempt("backup", "restore", "revoking").returncode == 0)
    assert second.values() == ["kept"] * KEYS


def main():
    with tempfile.TemporaryDirectory() as name, Programs(sys.argv[1], Path(name)) as programs:
        old = Cluster(programs, "old")
        check_second_restore(programs, old)
        check_publish_during_restore(programs)
        check_revoked_access(programs)
        check_pruning_without_a_save(programs, old)
    print("the restores hold")


if __name__ == "__main__":
    main()
