"""Eight days pass for topics with and without readers."""

import contextlib
import re
import time

import kit
import stormo

JOBS, LETTERS = 100, 20


def test_the_default_retention_waits_for_readers_and_a_chosen_one_does_not(site):
    def count(topic):
        return len(list(client.read_range(topic)))

    def holders():
        messages = [problem["text"] for problem in site.problems() or () if problem["kind"] == "reader_holds_records"]
        return sorted(re.match(r"(.*) holds? back ", message)[1] for message in messages)

    def take(queue, wanted):
        jobs = []
        while len(jobs) < wanted and (more := client.receive(queue, limit=wanted - len(jobs), wait=10)):
            jobs += more
        return jobs

    client = site.client
    for topic in ("waiting", "failed", "grouped", "finished", "unread", "chosen"):
        client.create_topic(topic, partitions=2, retention=7 * 86_400 if topic == "chosen" else None)
        if topic == "grouped":
            site.command("group", "seek", "audit", topic, "--to", "start")
        elif topic != "unread":
            client.create_queue(topic, topic)
        client.publish_many(topic, [stormo.NewRecord(number) for number in range(LETTERS if topic == "failed" else JOBS)])
    client.reject("failed", take("failed", LETTERS), "no")
    client.ack("finished", take("finished", JOBS))
    kit.eventually(lambda: client.describe_queue("failed")["dead_open"] == LETTERS)
    assert site.problems() == []

    with contextlib.ExitStack() as week:
        for server in site.cluster.servers.values():
            week.enter_context(server.slept(8 * 86_400))
        kit.eventually(lambda: site.problems() is not None and site.status_of("GET", "/kv/absent") == 404)
        assert count("chosen") == JOBS
        site.command("clock", "confirm")
        for topic in ("chosen", "unread", "finished", "failed"):
            kit.eventually(lambda topic=topic: count(topic) == 0)
        kit.eventually(lambda: holders() == ['group "audit"', "queue 'waiting'", "the open dead letters of queue 'failed'"])
        assert count("grouped") == JOBS
        jobs = take("waiting", JOBS)
        assert sorted(job.value for job in jobs) == list(range(JOBS))
        assert client.redrive("failed") == LETTERS
        assert sorted(job.value for job in take("failed", LETTERS)) == list(range(LETTERS))

        client.ack("waiting", jobs)
        site.command("group", "delete", "audit")
        # A node lists the readers once a minute.
        time.sleep(40)
        for topic in ("waiting", "grouped"):
            kit.eventually(lambda topic=topic: count(topic) == 0)
        kit.eventually(lambda: not holders())
