"""Programs of the last release work with the upgraded cluster. Its command stands for any program built on its Swift client."""

import json
import sys
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

import kit
import pytest
import stormo
from hosts import Hosts

JOBS = 60


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory, earlier: str) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("hosts"), earlier) as hosts:
        hosts.upgrade()
        yield hosts


@pytest.fixture
def client(hosts: Hosts) -> Iterator[stormo.Client]:
    with hosts.client() as client:
        yield client


def curl(hosts: Hosts, method: str, path: str, body: object = None, *headers: str) -> tuple[int, Any]:
    flags = [flag for header in (f"Authorization: Bearer {kit.TOKEN}", *headers) for flag in ("--header", header)]
    flags += [] if body is None else ["--json", json.dumps(body)]
    output = kit.run("curl", "--silent", "--request", method, "--write-out", "\n%{http_code}", *flags, hosts.urls[0] + path)
    text, _, status = output.rpartition("\n")
    return int(status), json.loads(text)


def test_curl(hosts: Hosts) -> None:
    assert curl(hosts, "PUT", "/kv/curl/seat", {"value": "ada"}, "If-None-Match: *")[0] == 200
    assert curl(hosts, "PUT", "/kv/curl/seat", {"value": "bob"}, "If-None-Match: *")[0] == 412
    assert curl(hosts, "GET", "/kv/curl/seat")[1]["value"] == "ada"
    assert [curl(hosts, "POST", "/kv/increment", {"key": "curl/count"}, "Idempotency-Key: once")[1]["value"] for _ in range(2)] == [1, 1]
    curl(hosts, "PUT", "/queues/curl", {"topic": "curl", "owns_topic": True})
    assert curl(hosts, "POST", "/txn", {"records": [{"topic": "curl", "value": "job"}]})[0] == 200
    [message] = curl(hosts, "POST", "/queues/curl/receive", {"wait_ms": 30_000})[1]["messages"]
    assert message["value"] == "job"
    assert curl(hosts, "POST", "/queues/curl/ack", {"receipts": [message["receipt"]]})[1]["stale"] == []


def test_the_wire_client(hosts: Hosts, client: stormo.Client) -> None:
    command = [kit.unpack_release(hosts.folder) / "proto-spec/stormo_client.py", "--seeds", hosts.seeds]
    assert "records read back" in kit.run(sys.executable, *command, "exercise", "1", "60")
    client.put("wire", b"new")
    kit.run(sys.executable, *command, "cas", "wire", "new", "newer")
    assert client.get("wire").data == b"newer"


def test_transactions_and_locks_of_the_swift_client(hosts: Hosts, client: stormo.Client, earlier: str) -> None:
    hosts.run(earlier, "topic", "create", "bookings", "--partitions", "1")
    client.put("seats", 2)
    booking = {"writes": [{"key": "seats", "increment": -1, "min": 0}], "records": [{"topic": "bookings", "value": "ada"}]}
    (path := hosts.folder / "booking.json").write_text(json.dumps(booking))
    hosts.run(earlier, "lock", "desk", "--", earlier, "txn", path)
    assert client.get("seats").value == 1
    assert [record.value for record in client.read_range("bookings")] == ["ada"]
    assert client.lock_owner("desk") is None


@pytest.mark.parametrize("creator", ["swift-client", "gateway"])
def test_a_worker_of_the_swift_client_shares_a_queue_with_a_gateway(hosts: Hosts, client: stormo.Client, earlier: str, creator: str) -> None:
    """Each side delivers, delays and gives up jobs, in the state that the other has stored."""
    queue, done = f"by-{creator}", hosts.folder / f"{creator}.done"
    done.touch()
    if creator == "gateway":
        client.create_queue(queue, queue, owns_topic=True, max_attempts=2, backoff=[0.1])
    else:
        hosts.run(earlier, "queue", "create", queue, "--topic", queue, "--owns-topic", "--max-attempts", "2", "--backoff", "100ms")
    client.publish_many(queue, [stormo.NewRecord(number) for number in range(JOBS)])
    held = client.receive(queue, limit=JOBS // 2, wait=30)
    client.publish(queue, "failing")
    worker = hosts.start(queue, earlier, "queue", "work", queue, "--", "sh", "-c", f'job=$(cat); [ "$job" -ge 0 ] && echo "$job" >> {done}')
    kit.eventually(lambda: len(done.read_text().split()) >= JOBS - len(held))
    finished, returned = held[::2], held[1::2]
    assert returned and not client.ack(queue, finished) and not client.nack(queue, returned)
    kit.eventually(lambda: len(done.read_text().split()) >= JOBS - len(finished) and client.describe_queue(queue)["dead_open"])
    worker.child.terminate()
    assert worker.child.wait(kit.PATIENCE_SECONDS) == 0, worker.log.read_text()
    assert sorted([*map(int, done.read_text().split()), *(message.value for message in finished)]) == [*range(JOBS)]

    hosts.run(earlier, "queue", "pause", queue)
    hosts.run(earlier, "queue", "redrive", queue)
    assert not client.receive(queue)
    hosts.run(earlier, "queue", "resume", queue)
    [letter] = client.receive(queue, wait=30)
    assert letter.value == "failing" and not client.ack(queue, [letter])
    counts = client.describe_queue(queue)
    assert [counts[state] for state in ("ready", "in_flight", "delayed", "dead_open")] == [0] * 4


def test_commands_read_the_fleets_documents(hosts: Hosts, earlier: str) -> None:
    hosts.run(kit.BINARY, "fleet", "close", "Fire", "--center", "41.885,12.5", "--radius", "300", "--for", "2h")
    for view in ("closures", "city"):
        assert hosts.run(earlier, "fleet", view, "-o", "json") == hosts.run(kit.BINARY, "fleet", view, "-o", "json")
    assert "Fire" in hosts.run(earlier, "fleet", "closures")
    order = ["deliveries", "create", "41.9028,12.4964", "41.8902,12.4922", "--idempotency-key", "once"]
    assert hosts.run(kit.BINARY, *order) == hosts.run(earlier, *order)


def test_a_detector_reads_the_limits_and_the_baseline(hosts: Hosts, earlier: str) -> None:
    """Only the stored limit of the minimum power can raise the alert."""
    limits = {"kw": 100, "amp": 400, "volt_min": 207, "volt_max": 253, "dkwh": 100, "kw_min": 3}
    assert curl(hosts, "PUT", "/admin/thresholds", {"default": limits})[0] == 200
    agents = [hosts.start(agent, kit.BINARY, "agent", agent) for agent in ("ingestor", "detector")]
    hosts.run(kit.BINARY, "energy", "backfill", "--floors", "1", "--days", "14")
    kit.eventually(lambda: curl(hosts, "GET", "/floors/1/baseline")[0] == 200)
    agents[1].child.terminate()
    agents[1].child.wait(kit.PATIENCE_SECONDS)
    detector = hosts.start("earlier-detector", earlier, "agent", "detector")

    def is_alerted() -> bool:
        for floor, power in ((1, 5), (2, 1)):
            status, body = curl(hosts, "POST", "/readings", {"floor": floor, "kw": power, "timestamp": datetime.now(UTC).isoformat()})
            assert status < 300, body
        return any(item["piano"] == 2 and "kw_under" in json.dumps(item) for item in curl(hosts, "GET", "/notifications")[1]["items"])

    kit.eventually(is_alerted)
    assert "cannot be read" not in detector.log.read_text()
