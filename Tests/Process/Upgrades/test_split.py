"""Processes of two versions of the protocol meet."""

import concurrent.futures
import contextlib
import itertools
import os
import re
import subprocess
import threading
from collections.abc import Callable, Iterator

import kit
import stormo
from hosts import Hosts, restart

PARTITIONS = 10


class Ledger:
    """Writes keys and records through each gateway alone, and remembers those that were confirmed."""

    def __init__(self, hosts: Hosts) -> None:
        self._hosts, self._numbers, self._stopping = hosts, itertools.count(), threading.Event()
        self._keys: list[int] = []
        self._records: list[int] = []
        self._increments: list[tuple[int, int]] = []
        with hosts.client() as client:
            client.create_topic("ledger", partitions=PARTITIONS)

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        steps = [*itertools.product(self._hosts.urls, (self._put, self._publish, self._increment))]
        with concurrent.futures.ThreadPoolExecutor(len(steps)) as pool:
            writers = [pool.submit(self._repeat, *step) for step in steps]
            try:
                yield
            finally:
                self._stopping.set()
            for writer in writers:
                writer.result()

    def wait_for_progress(self, is_split: bool = False) -> None:
        """In a split cluster, only some keys are sure to have their majority on one side."""
        lists = (self._keys,) if is_split else (self._keys, self._records, self._increments)
        before = [*map(len, lists)]
        kit.eventually(lambda: all(len(confirmed) >= count + 3 for confirmed, count in zip(lists, before, strict=True)))

    def require_nothing_lost(self) -> None:
        with self._hosts.client() as client:
            assert not set(self._keys) - {entry.value for entry in client.scan("key/")}
            records = [record.value for record in client.read_range("ledger")]
            assert not set(self._records) - set(records) and len(records) == len(set(records))
            # If both sides had changed a counter, two increments would have returned the same value.
            assert len(self._increments) == len(set(self._increments))
            assert all(client.get(f"counter/{counter}").value >= value for counter, value in dict(sorted(self._increments)).items())
        print(f"{len(self._keys)} keys, {len(self._records)} records and {len(self._increments)} increments have remained")

    def _repeat(self, url: str, step: Callable[[stormo.Client, int], None]) -> None:
        with stormo.Client(url, token=kit.TOKEN, timeout=1) as client:
            while not self._stopping.wait(0.02):
                with contextlib.suppress(stormo.Unavailable, stormo.OutcomeUnknown):
                    step(client, next(self._numbers))

    def _put(self, client: stormo.Client, number: int) -> None:
        client.put(f"key/{number}", number)
        self._keys.append(number)

    def _publish(self, client: stormo.Client, number: int) -> None:
        client.publish("ledger", number, key=str(number))
        self._records.append(number)

    def _increment(self, client: stormo.Client, number: int) -> None:
        self._increments.append((counter := number % PARTITIONS, client.increment(f"counter/{counter}")))


def require_advice(hosts: Hosts, older: list[str]) -> None:
    """`status` names the nodes of both sides and the remedy, and advises nothing that gives up their data."""

    names = [f"n{number}" for number in range(1, len(hosts.nodes) + 1)]

    def problems_once_all_are_named() -> list[dict[str, str]]:
        problems = hosts.status().get("problems", [])
        text = " ".join(problem["text"] for problem in problems if problem["kind"] == "wrong_version")
        return problems if all(re.search(rf"\b{name}\b", text) for name in names) else []

    problems = kit.eventually(problems_once_all_are_named)
    print(f"with {', '.join(older)} left:", *(f"  {problem['kind']}: {problem['text']} -> {problem.get('fix')}" for problem in problems), sep="\n")
    assert all(f"upgrade {', '.join(older)}," in problem["fix"] for problem in problems if problem["kind"] == "wrong_version")
    assert not re.search(r"ring (replace|remove)|unclean|salvage|\bdead\b", str(problems))


def test_five_nodes_that_are_upgraded_one_at_a_time_lose_nothing(start_hosts: Callable[..., Hosts], other_protocol: str) -> None:
    hosts = start_hosts(other_protocol, nodes=5, gateways=2)
    ledger = Ledger(hosts)
    with ledger.writing():
        ledger.wait_for_progress()
        # The first host has a gateway, and so has the last.
        for index, node in enumerate(hosts.nodes[:-1]):
            restart([node, hosts.gateways[0]] if index == 0 else [node], kit.BINARY)
            require_advice(hosts, [f"n{number}" for number in range(index + 2, 6)])
            ledger.wait_for_progress(is_split=True)
        # With one old node left, the new side has the majority of everything.
        ledger.wait_for_progress()
        kit.eventually(lambda: {"no_quorum", "no_data"}.isdisjoint(problem["kind"] for problem in hosts.status()["problems"]))
        assert [process.exit_code for process in (*hosts.nodes[:-1], hosts.gateways[0])] == [None] * 5
        # The older side may have given up by now.
        for process in (hosts.nodes[-1], hosts.gateways[-1]):
            process.kill()
            process.command[0] = kit.BINARY
            process.start()
        hosts.wait_until_healthy()
        ledger.wait_for_progress()
    ledger.require_nothing_lost()


def test_a_host_that_returns_late_is_down_until_it_is_upgraded(start_hosts: Callable[..., Hosts], other_protocol: str) -> None:
    hosts = start_hosts(other_protocol)
    ledger, late = Ledger(hosts), hosts.nodes[-1]
    with ledger.writing():
        ledger.wait_for_progress()
        late.kill()
        restart([*hosts.gateways, *hosts.nodes[:-1]], kit.BINARY)
        ledger.wait_for_progress()
        late.start()
        require_advice(hosts, ["n3"])
        ledger.wait_for_progress()
        late.kill()
        late.command[0] = kit.BINARY
        late.start()
        hosts.wait_until_healthy()
        hosts.nodes[0].kill()
        ledger.wait_for_progress()
    ledger.require_nothing_lost()


def test_the_earlier_program_refuses_an_upgraded_directory(start_hosts: Callable[..., Hosts], other_protocol: str) -> None:
    hosts = start_hosts(other_protocol, nodes=1)
    with hosts.client() as client:
        client.put("kept", 1)
        hosts.upgrade()
        [node] = hosts.nodes
        node.kill()
        command = [other_protocol, *map(str, node.command[1:])]
        refusal = subprocess.run(command, env=kit.ENVIRONMENT, capture_output=True, text=True, timeout=kit.PATIENCE_SECONDS, check=False)
        print(refusal.stderr)
        assert refusal.returncode == os.EX_CONFIG
        node.start()
        assert client.get("kept").value == 1


def test_the_earlier_program_saves_no_backup_of_an_upgraded_cluster(start_hosts: Callable[..., Hosts], other_protocol: str) -> None:
    hosts = start_hosts(other_protocol)
    hosts.run(other_protocol, "kv", "put", "kept", "1")
    hosts.upgrade()
    backups = hosts.folder / "backups"
    backups.mkdir()
    service = hosts.start("backup", other_protocol, "backup", "run", backups, "--cron", "* * * * *")
    kit.eventually(lambda: "fail" in service.log.read_text() or [*backups.glob("*/manifest")])
    print(service.log.read_text())
    assert not [*backups.glob("*/manifest")]
    assert "of another release" in service.log.read_text()
    service.kill()
    hosts.run(kit.BINARY, "backup", "save", backups)
    assert len([*backups.glob("*/manifest")]) == 1
