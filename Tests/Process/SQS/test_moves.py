"""Dead letters return by move tasks and by `stormo queue redrive`."""

import json
import subprocess

import kit
from test_actions import ATTRIBUTES, MISSING, counts, create, error, receive


def arn(url):
    return f"arn:aws:sqs:us-east-1:000000000000:{url.rsplit('/', 1)[1]}"


def create_source(sqs, name, dead, **attributes):
    return create(sqs, name, RedrivePolicy=json.dumps({"maxReceiveCount": 1, "deadLetterTargetArn": arn(dead)}), **attributes)


def bury(sqs, url, bodies, **parameters):
    for body in bodies:
        sqs.send_message(QueueUrl=url, MessageBody=body, **parameters)
        sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=receive(sqs, url)[0]["ReceiptHandle"], VisibilityTimeout=0)


def bodies(sqs, url, count):
    return [message["Body"] for message in receive(sqs, url, count)]


def latest(sqs, dead):
    return sqs.list_message_move_tasks(SourceArn=arn(dead))["Results"][0]


def ended(sqs, dead):
    kit.eventually(lambda: latest(sqs, dead)["Status"] != "RUNNING")
    return latest(sqs, dead)


def test_a_task_returns_each_letter_that_was_not_deleted_to_its_source(sqs, name):
    dead = create(sqs, f"{name}-dead")
    assert error(sqs.start_message_move_task, SourceArn=arn(dead)) == "InvalidParameterValue"
    first, second = (create_source(sqs, f"{name}-{number}", dead) for number in (1, 2))
    bury(sqs, first, ["deleted"])
    sqs.delete_message(QueueUrl=dead, ReceiptHandle=receive(sqs, dead)[0]["ReceiptHandle"])
    bury(sqs, first, ["x" * 900_000, "y" * 900_000])
    bury(sqs, second, ["b"], MessageAttributes=ATTRIBUTES)
    assert error(sqs.start_message_move_task, SourceArn=arn(dead), DestinationArn=f"{arn(first)}-not") == "ResourceNotFoundException"
    sqs.start_message_move_task(SourceArn=arn(dead))
    assert ended(sqs, dead).items() >= {"Status": "COMPLETED", "ApproximateNumberOfMessagesMoved": 3, "ApproximateNumberOfMessagesToMove": 3}.items()
    (message,) = receive(sqs, second)
    assert (message["MessageAttributes"], message["Attributes"]["ApproximateReceiveCount"]) == (ATTRIBUTES, "1")
    assert [counts(sqs, url) for url in (dead, first)] == [[0, 0, 0], [2, 0, 0]]
    sqs.send_message(QueueUrl=dead, MessageBody="no source")
    sqs.start_message_move_task(SourceArn=arn(dead))
    assert ended(sqs, dead)["FailureReason"] == "CouldNotDetermineMessageSource"
    assert counts(sqs, dead) == [1, 0, 0]
    assert [task["Status"] for task in sqs.list_message_move_tasks(SourceArn=arn(dead), MaxResults=10)["Results"]] == ["FAILED", "COMPLETED"]


def test_a_task_is_cancelled_or_fails_without_a_loss(sqs, name):
    dead, other = create(sqs, f"{name}-dead"), create(sqs, f"{name}-other")
    create_source(sqs, name, dead)
    for _ in range(10):
        sqs.send_message_batch(QueueUrl=dead, Entries=[{"Id": str(number), "MessageBody": "x"} for number in range(10)])
    slowly = {"SourceArn": arn(dead), "DestinationArn": arn(other), "MaxNumberOfMessagesPerSecond": 1}
    handle = sqs.start_message_move_task(**slowly)["TaskHandle"]
    assert error(sqs.start_message_move_task, **slowly) == "InvalidParameterValue"
    kit.eventually(lambda: latest(sqs, dead)["ApproximateNumberOfMessagesMoved"] > 0)
    moved = sqs.cancel_message_move_task(TaskHandle=handle)["ApproximateNumberOfMessagesMoved"]
    kit.eventually(lambda: [counts(sqs, url) for url in (dead, other)] == [[100 - moved, 0, 0], [moved, 0, 0]])
    assert latest(sqs, dead)["Status"] == "CANCELLED"
    sqs.start_message_move_task(**slowly)
    sqs.delete_queue(QueueUrl=other)
    task = ended(sqs, dead)
    assert (task["Status"], task["FailureReason"]) == ("FAILED", MISSING)
    assert counts(sqs, dead) == [100 - moved - task["ApproximateNumberOfMessagesMoved"], 0, 0]


def test_another_gateway_finishes_the_task_of_a_killed_one_in_order(cluster, sqs, name):
    fifo = {"FifoQueue": True, "ContentBasedDeduplication": True}
    dead = create(sqs, f"{name}-dead.fifo", **fifo)
    url = create_source(sqs, f"{name}.fifo", dead, **fifo)
    bury(sqs, url, "abcdef", MessageGroupId="g")
    cluster.connect(url=cluster.urls[0]).start_message_move_task(SourceArn=arn(dead), MaxNumberOfMessagesPerSecond=2)
    kit.eventually(lambda: latest(sqs, dead)["ApproximateNumberOfMessagesMoved"] > 0)
    cluster.gateways[0].kill()
    cluster.restore()
    kit.eventually(cluster.is_balanced)
    assert ended(sqs, dead).items() >= {"Status": "COMPLETED", "ApproximateNumberOfMessagesMoved": 6}.items()
    assert [counts(sqs, queue) for queue in (dead, url)] == [[0, 0, 0], [6, 0, 0]]
    assert bodies(sqs, url, 6) == list("abcdef")


def test_a_task_needs_the_right_to_send_to_each_target(cluster, sqs, name):
    dead = create(sqs, f"{name}-dead")
    mine, other = (create_source(sqs, f"{name}-{who}", dead) for who in ("mine", "other"))
    grants = [f"write:queue:{name}-dead", f"write:topic:sqs.{name}-dead", f"write:topic:sqs.{name}-mine"]
    client = cluster.connect(cluster.create_key(name, *(word for grant in grants for word in ("--allow", grant))))
    targets = [{}, {"DestinationArn": arn(other)}, {"DestinationArn": arn(mine)}]
    assert [error(client.start_message_move_task, SourceArn=arn(dead), **target) for target in targets] == ["AccessDenied", "AccessDenied", None]


def test_the_command_returns_the_letters_of_one_source(cluster, sqs, name):
    dead = create(sqs, f"{name}-dead")
    url, other = create_source(sqs, name, dead), create_source(sqs, f"{name}-other", dead)
    bury(sqs, other, "x")
    bury(sqs, url, "ab")
    replay = subprocess.run([kit.BINARY, "topic", "replay", f"sqs.{name}-dead", "--seeds", cluster.seeds], env=kit.ENVIRONMENT, capture_output=True, text=True, check=False)
    assert replay.returncode != 0
    assert "queue redrive" in replay.stderr
    assert cluster.command("queue", "redrive", name) == "2 dead letters redriven\n"
    assert sorted(bodies(sqs, url, 2)) == ["a", "b"]
    assert counts(sqs, dead) == [1, 0, 0]
    assert cluster.command("queue", "redrive", f"{name}-dead", "--to", name) == "1 dead letter redriven\n"
    assert (bodies(sqs, url, 1), counts(sqs, dead)) == (["x"], [0, 0, 0])
