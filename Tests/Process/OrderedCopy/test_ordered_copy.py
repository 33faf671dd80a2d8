"""Workers that copy their batches in transactions reproduce each key's sequence, under kills and after a restore."""

import collections
import contextlib
import itertools
import random
import signal
import sys
import threading
from pathlib import Path

import kit
import stormo
from kit import eventually

KEY_WEIGHTS = {"busy": 8, "a": 3, "b": 2, "c": 1, "d": 1}
BACKLOG = 300


class Scene:
    """Three workers, and a publisher that keeps them busy until the scene is checked."""

    def __init__(self, cluster, client, stack):
        self.cluster, self.client = cluster, client
        command = [sys.executable, Path(__file__).with_name("copier.py"), kit.TOKEN]
        self.workers = [
            kit.Process([*command, *cluster.urls[:: (-1) ** number]], cluster.folder / f"worker-{number}.log") for number in range(3)
        ]
        for worker in self.workers:
            stack.callback(worker.kill)
        self._stop = threading.Event()
        stack.callback(self._stop.set)
        self._await_publisher = kit.in_background(self._publish)

    def _publish(self):
        dice, numbers = random.Random(1), itertools.count()
        while not self._stop.wait(0.02):
            if (self.client.describe_queue("source")["ready"] or 0) < BACKLOG:
                keys = dice.choices(list(KEY_WEIGHTS), list(KEY_WEIGHTS.values()), k=100)
                records = [stormo.NewRecord([self.cluster.folder.name, next(numbers)], key=key) for key in keys]
                # The copy is compared with what the topic has, so either outcome will do.
                with contextlib.suppress(stormo.OutcomeUnknown):
                    self.client.publish_many("source", records)

    def _runs(self):
        return [int(line.split()[1]) for worker in self.workers for line in worker.lines() if line.startswith("run ")]

    def await_progress(self):
        count = len(self._runs()) + 20
        eventually(lambda: len(self._runs()) >= count)

    def kill_worker_with_batch(self):
        """Chooses a worker that has committed, and so has blocked the signal."""
        worker = eventually(lambda: next((worker for worker in self.workers if worker.lines()), None))
        worker.child.send_signal(signal.SIGUSR1)
        assert worker.child.wait(kit.PATIENCE_SECONDS) == -signal.SIGKILL
        worker.start()

    def check(self):
        self._stop.set()
        self._await_publisher()
        source = sequences(self.client, "source")
        eventually(lambda: self.client.describe_queue("source")["settled"] == total(source))
        eventually(lambda: total(sequences(self.client, "copy")) >= total(source))
        assert sequences(self.client, "copy") == source
        assert source.keys() == KEY_WEIGHTS.keys() and max(self._runs()) == 8
        assert [worker.child.poll() for worker in self.workers] == [None] * 3


def sequences(client, topic):
    found = collections.defaultdict(list)
    for record in client.read_range(topic):
        found[record.key].append(record.value)
    return found


def total(by_key):
    return sum(map(len, by_key.values()))


def start(folder, stack, backup=None):
    folder.mkdir()
    cluster = kit.Cluster(folder, backup)
    stack.callback(cluster.stop)
    cluster.restore()
    return cluster, stack.enter_context(stormo.Client(cluster.urls, token=kit.TOKEN))


def test_each_sequence_is_copied_exactly(tmp_path):
    with contextlib.ExitStack() as stack:
        cluster, client = start(tmp_path / "original", stack)
        client.create_topic("source", partitions=2)
        client.create_topic("copy", partitions=3)
        client.create_queue("source", "source", ordered=True, ack_wait=2, max_attempts=1000)
        scene = Scene(cluster, client, stack)
        scene.kill_worker_with_batch()
        for process in [*cluster.nodes, *cluster.gateways, *scene.workers]:
            process.kill()
            scene.await_progress()
            process.start()
            cluster.restore()
        # The backup has messages in flight, whose worker never returns.
        held = eventually(lambda: client.receive("source", limit=8, max_per_key=8, wait=1, ack_wait=5))
        kit.run(kit.BINARY, "backup", "save", tmp_path / "backups", "--seeds", cluster.seeds)
        client.release("source", held)
        scene.check()

    with contextlib.ExitStack() as stack:
        cluster, client = start(tmp_path / "restored", stack, tmp_path / "backups")
        assert 0 < total(sequences(client, "copy")) < total(sequences(client, "source"))
        scene = Scene(cluster, client, stack)
        scene.kill_worker_with_batch()
        scene.await_progress()
        scene.check()
