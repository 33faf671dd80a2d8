import asyncio
import contextlib

import kit
import pytest
import stormo


@pytest.fixture
def queue(other, topic):
    """A queue of the records 0, 1 and 2. Its deadline outlasts a test, so only a nack brings a message back."""
    other.create_queue(topic, topic, start="earliest", ack_wait=600, backoff=[0])
    other.publish_many(topic, map(stormo.NewRecord, range(3)))
    return topic


def take(client, queue, count, **options):
    """Receives `count` messages. One response may have fewer than are ready."""
    messages = []
    while len(messages) < count:
        batch = client.receive(queue, limit=count - len(messages), wait=30, **options)
        assert batch, f"only {len(messages)} of {count} messages came"
        messages += batch
    return messages


def unsettled(client, queue):
    """Returns the values that the queue still delivers, and checks that no worker holds any other."""
    counts = client.describe_queue(queue)
    assert counts["in_flight"] == 0
    return sorted(message.value for message in take(client, queue, counts["ready"] + counts["delayed"]))


@pytest.mark.parametrize("batch", [1, 10])
def test_a_finished_body_acknowledges(client, queue, batch):
    assert [job.value for job in client.consume(queue, batch=batch, limit=2)] == [0, 1]
    assert [job.value for job in client.consume(queue, batch=batch, idle=0)] == [2]
    assert unsettled(client, queue) == []


@pytest.mark.parametrize(("batch", "error"), [(1, None), (1, ValueError), (10, None), (10, KeyboardInterrupt)])
def test_leaving_the_loop_does_not_acknowledge(other, queue, batch, error):
    jobs = other.consume(queue, batch=batch)
    with contextlib.suppress(ValueError, KeyboardInterrupt):
        for job in jobs:
            if job.value == 1 and error:
                raise error
            if job.value == 1:
                break
    # A second loop over the same object must not continue the first one.
    for _ in jobs:
        break
    assert unsettled(other, queue) == [1, 2]


@pytest.mark.parametrize("way", ["break", "raise", "cancel"])
def test_leaving_an_async_loop_does_not_acknowledge(cluster, other, queue, way):
    async def work():
        async with stormo.AsyncClient(cluster.urls, token=kit.TOKEN) as client:
            async for job in client.consume(queue, batch=10):
                if job.value == 0:
                    continue
                if way == "raise":
                    raise ValueError
                if way == "cancel":
                    asyncio.current_task().cancel()
                    await asyncio.Event().wait()
                break

    with contextlib.suppress(ValueError, asyncio.CancelledError):
        asyncio.run(work())
    assert unsettled(other, queue) == [1, 2]


def test_closing_the_client_does_not_acknowledge(client, other, queue):
    with pytest.raises(stormo.ClientClosed):
        for _ in client.consume(queue):
            client.close()
    assert unsettled(other, queue) == [0, 1, 2]


def test_retry_and_reject(client, other, queue):
    seen = []
    for job in client.consume(queue, batch=10, limit=4):
        seen.append((job.value, job.attempt))
        if seen[-1] == (0, 1):
            job.retry("not yet", delay=0)
        elif job.value == 1:
            job.reject("malformed")
    assert sorted(seen) == [(0, 1), (0, 2), (1, 1), (2, 1)]
    assert unsettled(client, queue) == []
    letter = next(other.follow(f"{queue}.dead", start="earliest"))
    assert letter.value == 1
    assert "malformed" in letter.headers.values()
    with pytest.raises(RuntimeError, match="moved on"):
        job.retry()


def test_a_long_job_is_extended_also_when_a_gateway_is_killed(client, other, cluster, queue):
    for job in client.consume(queue, ack_wait=2, limit=1):
        cluster.gateways[0].kill()
        # The second delivery of a message that was received later, with the same deadline, shows that the deadline has passed.
        assert [message.value for message in take(other, queue, 2, ack_wait=2.5)] == [1, 2]
        assert sorted(message.value for message in take(other, queue, 2)) == [1, 2]
        assert not job.lost
    assert other.describe_queue(queue)["in_flight"] == 2


def test_a_worker_learns_that_its_message_is_gone(client, other, queue):
    for job in client.consume(queue, ack_wait=0.6, limit=1):
        other.nack(queue, [job], delay=0)
        kit.eventually(lambda job=job: job.lost)


def test_single_requests(plain, queue):
    first, second, third = take(plain, queue, 3)
    assert plain.extend(queue, [first], ack_wait=60) == plain.ack(queue, [first]) == []
    assert plain.nack(queue, [second], delay=0) == plain.reject(queue, [third], "no") == []
    assert [(message.value, message.attempt) for message in take(plain, queue, 1)] == [(1, 2)]
    assert plain.ack(queue, [second]) == [second]
    with pytest.raises(stormo.Conflict):
        plain.create_queue(queue, queue, ordered=True)
    plain.delete_queue(queue)
    with pytest.raises(stormo.NotFound):
        next(iter(plain.consume(queue)))


def test_binary_messages_round_trip_and_a_bad_name_is_refused(plain, topic):
    with pytest.raises(stormo.Refused, match="invalid_queue"):
        plain.create_queue("a/../b?", topic)
    plain.create_queue(f"{topic}.v1", topic)
    plain.publish(topic, b"\xff\x00", key=b"\xfe", headers={"h": b"\xfd"})
    found = [(job.value, job.key, job.headers) for job in plain.consume(f"{topic}.v1", limit=1)]
    assert found == [(b"\xff\x00", b"\xfe", {"h": b"\xfd"})]


def test_a_worker_needs_only_the_grant_to_read_its_queue(cluster, queue):
    token = kit.run(kit.BINARY, "token", "create", f"{queue}worker", "--allow", f"read:queue:{queue}", "--seeds", cluster.seeds)
    with stormo.Client(cluster.urls[0], token=token.strip()) as worker:

        def is_known():
            with contextlib.suppress(stormo.Denied):
                return worker.describe_queue(queue)

        kit.eventually(is_known)
        assert [job.value for job in worker.consume(queue, limit=1)] == [0]
        with pytest.raises(stormo.Denied) as denial:
            worker.put(queue, 1)
        assert denial.value.status == 403


def test_a_failing_job_costs_the_rest_of_its_batch_no_attempt(client, queue):
    with contextlib.suppress(ValueError):
        for _ in client.consume(queue, batch=10):
            raise ValueError
    assert sorted((message.value, message.attempt) for message in take(client, queue, 3)) == [(0, 2), (1, 1), (2, 1)]


def test_a_seek_says_where_it_went_if_that_is_elsewhere(cluster, other, topic, caplog, node_project):
    other.create_queue(topic, topic)
    other.publish_many(topic, [stormo.NewRecord(1)] * 3)
    for to in (0, 3, "latest"):
        other.seek_queue(topic, to)
    assert not caplog.text
    other.seek_queue(topic, 1000)
    assert "offset 1000 is outside the records, so the seek went to 0@3" in caplog.text
    program = f"""import {{ Client }} from "stormo";
        const client = new Client("{cluster.urls[0]}", {{ warn: (_, cause) => console.log(cause) }});
        for (const to of [3, "latest", 1000]) await client.seekQueue("{topic}", to);"""
    assert kit.run("node", "--input-type=module", "--eval", program, cwd=node_project) == "offset 1000 is outside the records, so the seek went to 0@3\n"
    command = f'"{kit.BINARY}" queue seek {topic} --to 1000 --seeds {cluster.seeds} 2>&1'
    assert "partition 0 ends at offset 3" in kit.run("sh", "-c", command)
