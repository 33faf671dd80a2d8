"""Both pools work through HAProxy while nodes, gateways and workers are killed."""

import collections
import itertools
import json

import jobs
import kit
from celery import chord

WAIT = kit.PATIENCE_SECONDS
MEMBERS = 4


def published_ids(cluster, topic):
    """Counts a topic's messages, which is independent of how often they were delivered."""
    ids = collections.Counter()
    for partition in range(len(cluster.client.describe_topic(topic)["partitions"])):
        ids.update(record.value["headers"]["id"] for record in cluster.client.read(topic, partition, limit=1000).records)
    return ids


def are_replicas_in_sync(cluster, topics):
    """Only then does the next kill leave every partition a majority."""
    return all(len(partition["in_sync"]) == 3 for topic in topics for partition in cluster.client.describe_topic(topic)["partitions"])


def test_nothing_is_lost_and_each_body_and_countdown_is_published_once(site):
    cluster, numbers, path = site.cluster, itertools.count(), site.file()
    site.create_queue(ack_wait=4)
    # This queue shares its topic, which therefore keeps every record.
    audited = f"{site.namespace}.audited"
    cluster.client.create_topic(audited, partitions=2)
    cluster.client.create_queue(audited, audited, ack_wait=4, max_attempts=1000)
    topics = [audited, f"{site.namespace}.celery", f"{site.namespace}..x.celery.pidbox", f"{site.namespace}..x.reply.celery.pidbox"]
    flags = ["--queues", "celery,audited", "--without-gossip"]
    workers = [site.start_worker(*flags, "--pool", pool) for pool in ("prefork", "threads")]
    expected, audited_ids = {}, []

    def send():
        for number in itertools.islice(numbers, 4):
            values = [[number, member] for member in range(MEMBERS)]
            body = chord([jobs.record.s(value, str(path), 0.05) for value in values], jobs.echo.s().set(queue="audited"))()
            later = jobs.echo.apply_async([number], countdown=1, queue="audited")
            expected.update({body: values, later: number, jobs.add.delay(number, 1): number + 1})
            audited_ids.extend([body.id, later.id])

    def expect_results():
        assert {result: result.get(WAIT) for result in expected} == expected
        assert all(worker.child.poll() is None for worker in workers)

    def kill_at_work(*victims):
        before = path.read_text()
        send()
        kit.eventually(lambda: path.read_text() != before)
        for victim in victims:
            victim.kill()

    def heal():
        cluster.restore()
        kit.eventually(cluster.is_balanced)
        kit.eventually(lambda: are_replicas_in_sync(cluster, topics))

    for worker in workers:
        worker.wait_until_ready()
    for node, gateway, worker in zip(cluster.nodes, cluster.gateways, workers, strict=False):
        kill_at_work(node, gateway, worker)
        worker.start()
        send()
        expect_results()
        heal()

    # The outage outlasts the leases, and a task ends while its result cannot be stored.
    gate = site.file()
    held = jobs.hold.delay(str(gate))
    kit.eventually(lambda: held.state == "HOLDING")
    kill_at_work(*cluster.nodes[1:])
    gate.with_suffix(".go").touch()
    kit.eventually(lambda: any(f"The task {held.id} waits for the cluster" in worker.log.read_text() for worker in workers))
    heal()
    send()
    expect_results()
    assert held.get(WAIT) in ("w0@test", "w1@test")
    assert len(site.app.control.ping(timeout=WAIT, limit=2)) == 2

    kit.eventually(lambda: not any(site.describe(queue)[count] for queue in ("celery", "audited") for count in ("ready", "in_flight")))
    assert published_ids(cluster, audited) == collections.Counter(audited_ids)
    assert len({tuple(json.loads(line)) for line in path.read_text().splitlines()}) == next(numbers) * MEMBERS
    assert site.describe()["dead"] == 0
