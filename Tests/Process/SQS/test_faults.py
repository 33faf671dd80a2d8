"""Unmodified clients work through HAProxy while nodes and gateways are killed."""

import concurrent.futures
import contextlib
import http.client
import itertools
import sys
import time
from pathlib import Path

import jobs
import kit
from runs import is_in_order

FOLDER = Path(__file__).parent
OUTAGE_SECONDS = 35
GROUPS = 3


def events(program, *label):
    assert "Traceback" not in program.log.read_text(), program.log.read_text()
    return [words[2:] for words in map(str.split, program.lines()) if tuple(words[:2]) == label]


def received(program, kind):
    return {int(number) for number, *_ in events(program, kind, "received")}


def are_replicas_in_sync(cluster):
    """Only then does the next kill leave every partition a majority."""
    topics = [f"sqs.faults{rest}" for rest in ("", "-json", "-json.fifo", "-query", "-query.fifo")]
    pages = (cluster.native.get(f"/topics/{topic}") for topic in topics)
    return all(page.is_success and all(len(partition["in_sync"]) == 3 for partition in page.json()["partitions"]) for page in pages)


def test_a_slow_upload_does_not_use_up_the_deadline(cluster, sqs, name):
    def body():
        yield b"Action=SendMessage"
        time.sleep(4.1)
        yield b"&MessageBody=slow"

    sqs.send_message(QueueUrl=sqs.create_queue(QueueName=name)["QueueUrl"], MessageBody="first")
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", cluster.gateways[0].port)) as connection:
        connection.request("POST", f"/0/{name}", body(), {"Authorization": "AWS4-HMAC-SHA256 Credential=test/, SignedHeaders=host, Signature=0"})
        assert connection.getresponse().status == 200


def test_nothing_is_lost_and_the_worker_outlives_an_outage(cluster, sqs, name, tmp_path, monkeypatch):
    for variable in cluster.variables.items():
        monkeypatch.setenv(*variable)
    monkeypatch.setenv("AWS_MAX_ATTEMPTS", "10")
    done, numbers, sent = tmp_path / "done", itertools.count(), set()
    done.touch()
    with contextlib.ExitStack() as stack:

        def start(label, path, *arguments):
            process = kit.Process([sys.executable, *arguments], tmp_path / f"{label}.log", PYTHONPATH=str(path), **cluster.variables)
            stack.callback(process.kill)
            return process

        worker = start("celery", FOLDER, "-m", "celery", "-A", "jobs", "worker", "--concurrency", "2")
        paths = {"json": FOLDER, "query": Path(sys.prefix, "query-client")}
        programs = [start(protocol, path, FOLDER / "traffic.py", cluster.url, f"faults-{protocol}") for protocol, path in paths.items()]
        flows = list(itertools.product(programs, ("standard", "fifo")))

        def send_jobs():
            for number in itertools.islice(numbers, 5):
                jobs.record.delay(str(done), number)
                sent.add(str(number))

        def are_jobs_done():
            assert worker.child.poll() is None, worker.log.read_text()
            return set(done.read_text().split()) == sent

        def expect_progress():
            before = {flow: received(*flow) for flow in flows}
            send_jobs()
            kit.eventually(lambda: are_jobs_done() and all(received(*flow) > before[flow] for flow in flows))

        expect_progress()
        for victims in zip(cluster.nodes, cluster.gateways, strict=False):
            send_jobs()
            for victim in victims:
                victim.kill()
            expect_progress()
            cluster.restore()
            kit.eventually(cluster.is_balanced)
            kit.eventually(lambda: are_replicas_in_sync(cluster))

        # The cluster first loses its quorum, and then its last node. Polls without retries must never see an error.
        send_jobs()
        url, poller = sqs.create_queue(QueueName=name)["QueueUrl"], cluster.connect(retries={"max_attempts": 0})
        long_poll = stack.enter_context(concurrent.futures.ThreadPoolExecutor()).submit(poller.receive_message, QueueUrl=url, WaitTimeSeconds=20)
        began = time.monotonic()
        for victims, until in [(cluster.nodes[:2], OUTAGE_SECONDS / 2), (cluster.nodes[2:], OUTAGE_SECONDS)]:
            for victim in victims:
                victim.kill()
            while time.monotonic() < began + until:
                assert "Messages" not in poller.receive_message(QueueUrl=url)
        assert "Messages" not in long_poll.result()
        cluster.restore()
        kit.eventually(cluster.is_balanced)
        expect_progress()

        for program in programs:
            program.child.terminate()
        kit.eventually(lambda: all(events(*flow, "total") for flow in flows))
        kit.eventually(lambda: all(received(*flow) == set(range(int(events(*flow, "total")[0][0]))) for flow in flows))
    for program in programs:
        lines = events(program, "fifo", "received")
        deliveries = [(int(number), message_id) for number, message_id, _ in lines]
        assert len(set(deliveries)) == len(dict(deliveries)), "a repeated send was stored twice"
        for group in range(GROUPS):
            assert is_in_order([(int(batch), int(number)) for number, _, batch in lines if int(number) % GROUPS == group])
