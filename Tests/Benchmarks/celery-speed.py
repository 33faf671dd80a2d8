#!/usr/bin/env python3
"""Compares Celery on Stormo, natively and through SQS, with RabbitMQ and Valkey, in turns, and writes the table of docs/benchmarks/celery.md.

    .build/python/bin/python Tests/Benchmarks/celery-speed.py .build/release/stormo

It needs `make test-tools`, and root or user namespaces. All servers and clients
run in a network of their own, and end with the script. The machine should be idle for several minutes."""

import argparse
import collections
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

from figures_kit import (
    HERE,
    absolute,
    build_and_machine,
    groups,
    markdown,
    number,
    output,
    positive,
    progress,
    report,
)
from queue_kit import Cluster, cpu_seconds

RABBITMQ = pathlib.Path("/usr/lib/rabbitmq/bin")
BLOCK = re.compile(r"(?s)(?<=<!-- bench-celery begin -->\n).*?(?=<!-- bench-celery end -->)")
PATIENCE_SECONDS = 120
CALLS = 100
# Whether results are stored, whether tasks are acknowledged late, and the prefetch multiplier.
CASES = {
    "Celery's defaults": (False, False, 4),
    "defaults, results": (True, False, 4),
    "late acks": (False, True, 4),
    "late acks, results, prefetch 16": (True, True, 16),
}
FIGURES = {
    "done": "tasks done per second",
    "sent": "tasks sent per second",
    "servers": "servers' CPU time per task, ms",
    "worker": "worker's CPU time per task, ms",
    "round_trip": "round trip of a lone task, ms",
    "chord": f"chord of {CALLS} tasks, ms",
}


@dataclasses.dataclass
class System:
    title: str
    settings: dict
    backend: str | None
    pids: list


class Daemon:
    def __init__(self, command, log, variables=None):
        self.log = log
        with log.open("w") as file:
            self.process = subprocess.Popen(command, env=os.environ | (variables or {}), stdin=subprocess.DEVNULL, stdout=file, stderr=file)

    def wait_for(self, condition):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not condition():
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise SystemExit(f"{self.process.args} failed:\n{self.log.read_text()[-3000:]}")
            time.sleep(0.05)

    def wait_for_line(self, pattern):
        self.wait_for(lambda: re.search(pattern, self.log.read_text()))
        return groups(pattern, self.log.read_text())

    def cpu_seconds(self):
        pid = self.process.pid
        return cpu_seconds([pid, *map(int, pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split())])


def start_peers(folder, valkey_program):
    """Starts three RabbitMQ nodes, and one Valkey with its default settings, which sync no write."""
    valkey = Daemon([valkey_program, "--bind", "127.0.0.1", "--dir", folder], folder / "valkey.log")
    (valkey_version,) = valkey.wait_for_line(r"(?s)version=([\d.]+).*Ready to accept")
    configuration, pids = ["cluster_formation.peer_discovery_backend = classic_config"], [valkey.process.pid]
    for index in range(3):
        base, name = folder / f"rabbit{index}", f"r{index}@localhost"
        configuration.append(f"cluster_formation.classic_config.nodes.{index} = {name}")
        base.with_suffix(".conf").write_text("\n".join([*configuration, ""]))
        variables = {
            "RABBITMQ_NODENAME": name,
            "RABBITMQ_NODE_PORT": str(5672 + index),
            "RABBITMQ_CONFIG_FILE": f"{base}.conf",
            "RABBITMQ_ENABLED_PLUGINS_FILE": f"{base}.plugins",
            "RABBITMQ_PID_FILE": f"{base}.pid",
            "RABBITMQ_MNESIA_BASE": str(base),
            "RABBITMQ_LOG_BASE": str(folder),
            "RABBITMQ_LOGS": "-",
        }
        node = Daemon([RABBITMQ / "rabbitmq-server"], base.with_suffix(".out"), variables)
        (version,) = node.wait_for_line(r"(?s)Starting RabbitMQ (\S+).*Server startup complete")
        pids.append(int(base.with_suffix(".pid").read_text()))
    settings = {"broker_url": "amqp://127.0.0.1", "task_default_queue_type": "quorum", "broker_transport_options": {"confirm_publish": True}}
    return System(f"RabbitMQ {version} and Valkey {valkey_version}", settings, "redis://127.0.0.1", pids)


@contextlib.contextmanager
def running_worker(folder):
    flags = ["--concurrency", "4", "--without-gossip", "--without-mingle", "--without-heartbeat"]
    worker = Daemon([sys.executable, "-m", "celery", "--workdir", HERE, "-A", "celery_jobs", "worker", *flags], folder / "worker.log")
    yield worker
    worker.process.terminate()
    worker.process.wait()


def run_caller(*arguments):
    return json.loads(output(sys.executable, HERE / "celery_jobs.py", *arguments))


def run_case(system, has_results, acks_late, multiplier, folder, tasks):
    """Sends a backlog, and then starts the worker. Its figures begin at its first task, and the servers' include the sending."""
    queue = f"q{os.urandom(4).hex()}"
    settings = {"task_default_queue": queue, "task_acks_late": acks_late, "worker_prefetch_multiplier": multiplier, "worker_enable_remote_control": False}
    os.environ["SETTINGS"] = json.dumps(system.settings | settings | ({"result_backend": system.backend} if has_results else {}))
    done, servers_before = folder / queue, cpu_seconds(system.pids)
    done.touch()
    figures = run_caller("send", done, tasks)
    with running_worker(folder) as worker:
        worker.wait_for(done.read_text)
        worker_before, early = worker.cpu_seconds(), done.read_text().count("\n")
        worker.wait_for(lambda: done.read_text().count("\n") > tasks)
        times = list(map(float, done.read_text().split()))
        figures["done"] = tasks / (max(times) - min(times))
        figures["worker"] = (worker.cpu_seconds() - worker_before) / max(1, len(times) - early) * 1e3
        figures["servers"] = (cpu_seconds(system.pids) - servers_before) / tasks * 1e3
        return figures | (run_caller("call", CALLS) if has_results else {})


def measure(options, folder):
    os.environ.update(HOME=str(folder), STORMO_GATEWAY_SQS="true", AWS_DEFAULT_REGION="us-east-1")
    peers, runs = start_peers(folder, options.valkey), collections.defaultdict(lambda: collections.defaultdict(list))
    with Cluster(options.program, folder, gateways=1) as cluster:
        url = f"stormo://:{cluster.token}@127.0.0.1:{cluster.ports[0]}"
        key = report(options.program, "token", "create", "bench", "--role", "operator", "--sqs", "--data", cluster.data)
        sqs_url = f"sqs://{key['access_key_id']}:{key['secret_access_key']}@127.0.0.1:{cluster.ports[0]}"
        native = System("`stormo.celery`", {"broker_url": url}, url, cluster.pids(""))
        sqs = System("Stormo's SQS", {"broker_url": sqs_url}, None, cluster.pids(""))
        for turn in range(options.rounds):
            for case, arguments in CASES.items():
                for system in [native, peers, *([] if arguments[0] else [sqs])][:: -1 if turn % 2 else 1]:
                    figures = run_case(system, *arguments, folder, options.tasks)
                    progress(f"{case}, {system.title}: { {name: number(value) for name, value in figures.items()} }")
                    for name, value in figures.items():
                        runs[case, name][system.title].append(value)
    groups(r"quorum\s+\[(r\d@localhost,? ?){3}\]", output(RABBITMQ / "rabbitmqctl", "-n", "r0@localhost", "list_queues", "type", "online"))
    rows = [["case", "figure", native.title, peers.title, "ratio", sqs.title]]
    for case in CASES:
        for name, title in FIGURES.items():
            if (case, name) in runs:
                ours, theirs = (statistics.median(runs[case, name][system.title]) for system in (native, peers))
                by_sqs = number(statistics.median(values)) if (values := runs[case, name][sqs.title]) else ""
                rows.append([case, title, number(ours), number(theirs), f"{ours / theirs:.2f}", by_sqs])
    return f"Medians of {options.rounds} runs with {options.tasks:,} tasks, with {build_and_machine(options.program)}.\n\n{markdown(rows)}"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--valkey", type=absolute, default=pathlib.Path(sys.executable).with_name("valkey-server"), help="the program valkey-server")
    parser.add_argument("--rounds", type=positive, default=3)
    parser.add_argument("--tasks", type=positive, default=2_000, help="in each run")
    parser.add_argument("--page", type=absolute, default=HERE.parents[1] / "docs/benchmarks/celery.md", help="the page to update")
    options = parser.parse_args()
    for needed in (RABBITMQ, options.valkey, options.page):
        if not needed.exists():
            parser.error(f"{needed} is missing")
    if os.getpid() == 1:
        output("ip", "link", "set", "lo", "up")
        print(table := measure(options, pathlib.Path(os.environ["TMPDIR"])))
        options.page.write_text(BLOCK.sub(lambda _: f"\n{table}\n", options.page.read_text()))
        return
    with tempfile.TemporaryDirectory(prefix="stormo-celery-") as folder:
        variables = [f"PATH={os.environ['PATH']}:/usr/sbin:/sbin", f"TMPDIR={folder}", f"PYTHONPATH={HERE.parents[1] / 'clients/python/src'}"]
        isolation = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", *(["--map-root-user"] if os.geteuid() else [])]
        clean = ["env", "-i", *variables, "LANG=C.UTF-8", "PYTHONDONTWRITEBYTECODE=1", "AWS_EC2_METADATA_DISABLED=true"]
        sys.exit(subprocess.call([*isolation, *clean, sys.executable, *sys.argv]))


main()
