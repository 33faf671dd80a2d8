"""A local cluster with what data-size.py observes of its storage: statistics, files, the page cache and threads."""

import collections
import contextlib
import json
import os
import pathlib
import time

from figures_kit import groups, local_cluster, progress, report

NODES = ("node-1", "node-2", "node-3")
WRITING_THREADS = ("stormo-flush", "stormo-keys")
SETTLE_SECONDS_MAX = 20


class Store:
    """A cluster and the keys of `stormo bench` in it. The client may be another program than the servers."""

    def __init__(self, cluster, client, keys, value_bytes):
        self.cluster, self.client, self.keys, self.value_bytes = cluster, client, keys, value_bytes

    def bench(self, workload, in_flight, seconds, *flags, warm_up=0):
        """Returns one run. Failed operations are part of the result."""
        times = ["--duration", f"{seconds * 1000:.0f}ms", "--warm-up", f"{warm_up * 1000:.0f}ms"]
        data = ["--data", self.cluster.data, "--keys", self.keys, "--value-bytes", self.value_bytes]
        (run,) = report(self.client, "bench", *workload.split(), "--concurrency", in_flight, *times, *data, *flags)["runs"]
        return run

    def statistics(self):
        """Returns the statistics of the nodes that respond, by name."""
        nodes = report(self.cluster.program, "status", "--data", self.cluster.data).get("nodes", [])
        return {node["name"]: node["statistics"] for node in nodes if node.get("statistics")}

    def complete_statistics(self):
        found = {}
        self.cluster.wait_until(lambda: found.update(self.statistics()) or len(found) == len(NODES))
        return list(found.values())

    def settle(self):
        """Waits for the flushes and merges that earlier work left."""
        deadline = time.monotonic() + SETTLE_SECONDS_MAX
        while any(node.get("storage_memtables_waiting") or node.get("storage_merge_debt_bytes") for node in self.complete_statistics()):
            if time.monotonic() > deadline:
                progress(f"  flushes or merges still run after {SETTLE_SECONDS_MAX} s")
                return
            time.sleep(0.5)

    def files(self, node):
        return [pathlib.Path(folder, name) for folder, _, names in os.walk(self.cluster.data / node) for name in names]

    def cool(self):
        """Evicts the nodes' files from the page cache. The kernel keeps dirty pages, so they are synced first."""
        for node in NODES:
            for path in self.files(node):
                with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                    os.fdatasync(file)
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def key_file_bytes(self):
        """Returns the space allocated to a node's runs and databases, as the mean of all nodes. Holes do not count."""
        total = 0
        for node in NODES:
            for path in self.files(node):
                if path.is_relative_to(self.cluster.data / node / "runs") or ".sqlite" in path.name:
                    with contextlib.suppress(FileNotFoundError):
                        total += path.stat().st_blocks * 512
        return total / len(NODES)

    def live_bytes(self):
        """Returns the uncompressed size of the keys and values, of which every node has a copy."""
        return self.keys * (len(f"bench:{self.keys - 1}") + self.value_bytes)

    def process(self, node):
        return pathlib.Path(f"/proc/{self.cluster.pid(node)}")

    def peak_mib(self):
        return max(int(*groups(r"VmHWM:\s+(\d+)", (self.process(node) / "status").read_text())) for node in NODES) / 1024

    def counters(self):
        """Returns the sums of all nodes' statistics, and of the kernel's I/O counters for the threads that flush and merge."""
        sums = collections.Counter()
        for node in self.complete_statistics():
            sums.update(node)
        for node in NODES:
            for task in (self.process(node) / "task").iterdir():
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    if (task / "comm").read_text().strip() in WRITING_THREADS:
                        sums.update({name: int(count) for name, count in (line.split(":") for line in (task / "io").read_text().splitlines())})
        return sums

    def remember_load(self):
        load_record(self.cluster.data).write_text(json.dumps({"keys": self.keys, "key_file_bytes": self.key_file_bytes()}))

    def remembered_load(self):
        return json.loads(load_record(self.cluster.data).read_text())


def load_record(data):
    """This file exists once a directory's keys are loaded."""
    return data / "loaded.json"


@contextlib.contextmanager
def running_store(server, client, keys, value_bytes=100, data=None):
    with local_cluster(server, "--apps", "none", "--restart-pause", "10ms", data=data) as cluster:
        yield Store(cluster, client, keys, value_bytes)
