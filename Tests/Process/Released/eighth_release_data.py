"""Writes and checks the unfinished transactions of a killed cluster, and the named writes that release 0.8.0 added.

    eighth_release_data.py write|open|salvage PROGRAM FOLDER

`write` stores the killed cluster as FOLDER/transactions.tar.xz, just before write_fixture.py runs. Its nodes hold a deferred batch, a
stored plan and an undecided intent. `open` starts them, and `salvage` restores a backup of their directories into one new node. Both need
the clock that stored_data.py needs.
"""

import concurrent.futures
import itertools
import json
import shutil
import signal
import sys
import tarfile
import tempfile
import time
import uuid
from pathlib import Path
from typing import Any

from programs import Gateway, Programs, eventually, wire_client
from stored_data import ADMIN_TOKEN, restore
from third_release_data import read_values
from write_fixture import without_owner

# The stored ring names these addresses, which follow those of seventh_release_data.py.
ADDRESSES = {f"t{number}": f"127.0.0.1:{31520 + number}" for number in range(1, 8)}
SEEDS = ",".join(ADDRESSES.values())
REPLICAS = 3
# The nodes choose the slots and the outcomes' keys, and a transaction stops too early if one of those has lost its majority.
WRITE_ATTEMPTS_MAX = 20
# A ring lacks some sets of replicas. Searching more keys than this for one costs more than drawing another ring.
KEYS_TRIED_MAX = 2000
# Enough for a round among running nodes. Two of these stay below the second after which nodes finish or abort a transaction.
ROUND_SECONDS = 0.25
SLOT_PREFIX = b"\0txn/"
# A slot's value has a version byte and a ballot before the flag of its plan.
PLAN_FLAG_OFFSET = 17
NAMED_WRITES = {
    "/kv/cas": {"key": "named/swapped", "old": None, "new": 1},
    "/lock/acquire": {"name": "named", "owner": "first", "ttl_sec": 3600},
    "/topics/reminders/records": {"records": [{"value": "named", "delay_sec": 86400}]},
}

Document = dict[str, Any]


class Missed(Exception):
    """The killed nodes do not hold what the fixture needs."""


def start_node(programs: Programs, name: str, data: str | None = None) -> None:
    flags = ("--listen", ADDRESSES[name], "--seeds", SEEDS, "--bootstrap-expect", str(len(ADDRESSES)), "--data", data or name)
    programs.start(name, "node", "--name", name, *flags)


def start_cluster(programs: Programs) -> Gateway:
    for name in ADDRESSES:
        start_node(programs, name)
    gateway = programs.start_gateway(SEEDS, ADMIN_TOKEN)
    gateway.get("/ready")
    return gateway


def send(gateway: Gateway, name: str, request: Document) -> tuple[int, Document]:
    return gateway.attempt("POST", "/txn", request, headers={"Idempotency-Key": name})


def write_named(gateway: Gateway) -> Document:
    """Returns the id and the response of each first attempt."""

    def attempt(path: str, body: Document) -> Document:
        gateway.get("/ready")
        write_id = f"w2.{gateway.headers['Stormo-Time']}.0.{uuid.uuid4().hex}"
        return {"id": write_id, "response": gateway.call("POST", f"{path}?first={write_id}", body)}

    gateway.call("PUT", "/topics/reminders", {"partitions": 1})
    eventually("the gateway takes named writes", lambda: gateway.get("/ready") and gateway.headers["Stormo-Write-Ids"] == "w2")
    return {path: attempt(path, body) for path, body in NAMED_WRITES.items()}


def require_named_writes_are_recognised(gateway: Gateway, stored: Document) -> None:
    """A retry that missed its first attempt would be refused, or would store a second record."""
    responses = {path: gateway.call("POST", f"{path}?retry={stored[path]['id']}", body) for path, body in NAMED_WRITES.items()}
    for path, field in (("/kv/cas", "version"), ("/lock/acquire", "token")):
        assert responses[path][field] == stored[path]["response"][field], (responses[path], stored[path])
    assert [item["value"] for item in gateway.get("/topics/reminders/scheduled")["items"]] == ["named"]


class Staging:
    """Freezes nodes so that three transactions stop at different steps. Each topic has one replica, so no other node takes it over."""

    def __init__(self, programs: Programs, gateway: Gateway, pool: concurrent.futures.Executor) -> None:
        self._programs, self._gateway, self._pool = programs, gateway, pool
        self._ring = wire_client(SEEDS)
        self._ring.refresh()
        self._numbers = itertools.count()
        self.requests: dict[str, Document] = {}
        self.before: Document = {}

    def run(self) -> None:
        topics = self._create_topics(3)
        dead, frozen, coordinator = topics
        helper = next(name for name in ADDRESSES if name not in topics)
        self._prepare("deferred", coordinator, {frozen, helper}, [topics[dead]])
        self._prepare("planned", coordinator, {dead, helper}, [topics[frozen], topics[coordinator]])
        self._prepare("undecided", coordinator, {dead, frozen}, [topics[coordinator]])
        if (status := self._commit_without(dead, "deferred", [frozen, helper]).result()[0]) != 202:
            raise Missed(f"the first transaction got {status}")
        self._programs.kill(dead)
        eventually(f"only {dead} is dead", lambda: self._states() == dict.fromkeys(ADDRESSES, "alive") | {dead: "dead"})
        self._commit_without(frozen, "planned", [helper])
        self._submit("undecided")
        time.sleep(ROUND_SECONDS)
        self._signal(signal.SIGSTOP, *self._programs.running)
        self._programs.kill(*self._programs.running)

    def _states(self) -> dict[str, str]:
        report = json.loads(self._programs.attempt("status", "--seeds", SEEDS, "-o", "json").stdout)
        return {node["name"]: node["state"] for node in report["nodes"]}

    def _create_topics(self, count: int) -> dict[str, str]:
        """Returns a topic for each of `count` primaries."""
        topics: dict[str, str] = {}
        while len(topics) < count:
            topic = f"ledger-{next(self._numbers)}"
            self._gateway.call("PUT", f"/topics/{topic}", {"partitions": 1, "replication_factor": 1, "retention_ms": 0})
            self._gateway.call("POST", f"/topics/{topic}/records", {"records": [{"value": "first"}]})
            topics.setdefault(self._gateway.get(f"/topics/{topic}")["partitions"][0]["primary"], topic)
        return topics

    def _key(self, prefix: str, first: str, others: set[str]) -> str:
        names = {address: name for name, address in ADDRESSES.items()}
        for number in itertools.islice(self._numbers, KEYS_TRIED_MAX):
            key = f"{prefix}/{number}"
            replicas = [names[self._ring.addresses[node]] for node in self._ring.replicas(key.encode())[:REPLICAS]]
            if replicas[0] == first and set(replicas[1:]) <= others:
                return key
        raise Missed(f"no key is on {first} and {others}")

    def _prepare(self, name: str, coordinator: str, stalling: set[str], topics: list[str]) -> None:
        """The last key has no majority while both `stalling` nodes are away. The second one does not exist yet."""
        steady = set(ADDRESSES) - stalling
        keys = [self._key(name, coordinator, others) for others in (steady, steady, stalling)]
        for key in keys[::2]:
            self.before[key] = self._gateway.call("PUT", f"/kv/{key}", {"value": 10})["version"]
        self.requests[name] = {
            "writes": [{"key": key, "increment": 1} for key in keys],
            "records": [{"topic": topic, "value": name} for topic in topics],
        }

    def _signal(self, number: signal.Signals, *names: str) -> None:
        for name in names:
            self._programs.running[name].send_signal(number)

    def _submit(self, name: str) -> concurrent.futures.Future[tuple[int, Document]]:
        return self._pool.submit(send, self._gateway, name, self.requests[name])

    def _commit_without(self, primary: str, name: str, stalling: list[str]) -> concurrent.futures.Future[tuple[int, Document]]:
        """The primary reports its watermark while a hold waits, and is frozen before the commit."""
        self._signal(signal.SIGSTOP, *stalling)
        response = self._submit(name)
        time.sleep(ROUND_SECONDS)
        self._signal(signal.SIGSTOP, primary)
        self._signal(signal.SIGCONT, *stalling)
        return response


def read_cells(programs: Programs, name: str) -> dict[bytes, Document]:
    """Returns a killed node's own cells. A copy of it runs alone, so it has no majority with which to change any."""
    shutil.copytree(programs.folder / name, programs.folder / f"copy-{name}")
    start_node(programs, name, f"copy-{name}")
    eventually(f"{name} has a time", lambda: programs.output("clock", "confirm", "--seeds", ADDRESSES[name], "--timeout", "1s"))
    # Only a pin shows intents to a client.
    connection = wire_client(ADDRESSES[name]).connect(ADDRESSES[name])
    connection.ask("pin", {"id": 1})
    connection.ask("keepPin", {"id": 1, "needs_keys": True})
    prefixes = (SLOT_PREFIX, b"deferred/", b"planned/", b"undecided/")
    pages = [connection.ask("scanPin", {"id": 1, "prefix": prefix.hex(), "after": ""}) for prefix in prefixes]
    assert not any(page["has_more"] for page in pages)
    programs.kill(name)
    return {bytes.fromhex(item["key"]): item["accepted"]["cell"]["content"] for page in pages for item in page["items"]}


def take_inventory(programs: Programs, requests: dict[str, Document]) -> dict[str, list[str]]:
    """Returns the nodes that hold each part of the unfinished transactions. Raises `Missed` unless each part is on a majority."""
    cells = {name: read_cells(programs, name) for name in ADDRESSES}

    def with_intent(key: str) -> list[str]:
        return [name for name in cells if "intent" in cells[name].get(key.encode(), {})]

    def with_plan(value: str, is_deferred: bool) -> list[str]:
        def is_plan(key: bytes, content: Document) -> bool:
            stored = bytes.fromhex(content.get("bytes", ""))
            is_slot = key.startswith(SLOT_PREFIX) and key.startswith(SLOT_PREFIX + b"deferred/") == is_deferred
            return is_slot and stored[PLAN_FLAG_OFFSET:].startswith(b"\1") and json.dumps(value).encode() in stored

        return [name for name in cells if any(itertools.starmap(is_plan, cells[name].items()))]

    keys = {name: [write["key"] for write in request["writes"]] for name, request in requests.items()}
    present = {"deferred batch": with_plan("deferred", is_deferred=True), "plan": with_plan("planned", is_deferred=False)}
    present |= {f"intent on {key}": with_intent(key) for key in keys["planned"] + keys["undecided"][:2]}
    absent = [with_plan("deferred", is_deferred=False), with_plan("planned", is_deferred=True), with_plan("undecided", is_deferred=False)]
    if any(len(names) <= REPLICAS // 2 for names in present.values()) or any(absent):
        raise Missed(f"{present}, and also {absent}")
    return present


def write(programs: Programs, destination: Path) -> None:
    gateway = start_cluster(programs)
    eventually("the cluster is healthy", lambda: programs.output("status", "--seeds", SEEDS))
    stored = {"named": write_named(gateway)}
    staging = Staging(programs, gateway, concurrent.futures.ThreadPoolExecutor())
    staging.run()
    stored |= {"requests": staging.requests, "versions": staging.before, "inventory": take_inventory(programs, staging.requests)}
    (programs.folder / "expected.json").write_text(json.dumps(stored, indent=1))
    destination.mkdir(parents=True, exist_ok=True)
    with tarfile.open(destination / "transactions.tar.xz", "w:xz") as archive:
        for member in (*ADDRESSES, "expected.json"):
            archive.add(programs.folder / member, member, filter=without_owner)
    print(*(f"{part}: {', '.join(names)}" for part, names in stored["inventory"].items()), sep="\n")


def read_entries(gateway: Gateway, request: Document) -> list[Document]:
    keys = [write["key"] for write in request["writes"]]
    return eventually("the keys are read", lambda: gateway.call("POST", "/txn", {"reads": keys}))["reads"]


def require_outcomes(gateway: Gateway, stored: Document, is_restored: bool) -> None:
    """The two committed transactions take effect once and whole, and the undecided one leaves no trace."""
    requests = stored["requests"]
    for name, values in (("deferred", [11, 1, 11]), ("planned", [11, 1, 11]), ("undecided", [10, None, 10])):
        entries = read_entries(gateway, requests[name])
        assert [entry.get("value") for entry in entries] == values, f"{name}: {entries}"
    if not is_restored:
        for entry in read_entries(gateway, requests["undecided"])[::2]:
            assert entry["version"] == stored["versions"][entry["key"]], entry
    records = {record["topic"]: ["first", name] for name in ("deferred", "planned") for record in requests[name]["records"]}
    for topic, values in records.items():
        found = eventually(f"{topic} has its record", lambda topic=topic: (found := read_values(gateway, topic))[1:] and found)
        assert found == values, f"{topic}: {found}"

    # A retry replays a committed transaction, and performs the undecided one.
    for name, request in requests.items():
        status, response = send(gateway, name, request)
        assert status in (200, 202) and [write["value"] for write in response["writes"]] == [11, 1, 11], f"{name}: {status} {response}"
        assert (gateway.headers["Idempotency-Replayed"] is None) == (name == "undecided"), name
    records[requests["undecided"]["records"][0]["topic"]].append("undecided")
    for name, request in requests.items():
        response = gateway.call("POST", "/txn", request)
        assert [write["value"] for write in response["writes"]] == [12, 2, 12], f"{name}: {response}"
        for record in request["records"]:
            records[record["topic"]].append(name)
    assert {topic: read_values(gateway, topic) for topic in records} == records


def check(programs: Programs, fixture: Path, way: str) -> None:
    with tarfile.open(fixture / "transactions.tar.xz") as archive:
        archive.extractall(programs.folder)
    stored = json.loads((programs.folder / "expected.json").read_text())
    if way == "open":
        gateway = start_cluster(programs)
    else:
        programs.output("backup", "salvage", *ADDRESSES, "--to", "salvaged")
        gateway = programs.start_gateway(restore(programs, "salvaged", ()), ADMIN_TOKEN)
        gateway.get("/ready")
    require_outcomes(gateway, stored, is_restored=way != "open")
    if way == "open":
        require_named_writes_are_recognised(gateway, stored["named"])
        eventually("the cluster is healthy", lambda: programs.output("status", "--seeds", SEEDS))
    print("the transactions and the named writes are as stored")


def main(way: str, binary: str, fixture: Path) -> None:
    for _ in range(WRITE_ATTEMPTS_MAX):
        with tempfile.TemporaryDirectory() as scratch, Programs(binary, Path(scratch)) as programs:
            try:
                return write(programs, fixture) if way == "write" else check(programs, fixture, way)
            except Missed as missed:
                print(f"beginning again: {missed}", file=sys.stderr)
    sys.exit(f"{WRITE_ATTEMPTS_MAX} attempts have not left the transactions unfinished")


if __name__ == "__main__":
    if len(sys.argv) != 4 or sys.argv[1] not in ("write", "open", "salvage"):
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2], Path(sys.argv[3]))
