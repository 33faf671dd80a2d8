"""A trace follows a job. Each program has a process of its own, because a tracer provider is global."""

import json
import sys
from pathlib import Path

import kit
import pytest

CLIENT, PRODUCER, CONSUMER = 2, 3, 4


@pytest.mark.parametrize("runtime", ["threads", "asyncio", "node"])
def test_a_job_continues_the_trace_of_its_own_publish(cluster, other, node_project, topic, runtime):
    other.create_queue(topic, topic, max_attempts=2, backoff=[0])
    other.publish(topic, "untraced")
    other.publish(topic, "malformed", headers={"traceparent": ["00", "01"]})
    program = ["node", node_project / "traced.mjs"] if runtime == "node" else [sys.executable, Path(__file__).with_name("traced.py"), runtime]
    spans = json.loads(kit.run(*program, cluster.urls[1], topic))
    by_id = {span["id"]: span for span in spans}

    def ancestors(span):
        return [parent := by_id[span["parent"]], *ancestors(parent)] if span["parent"] in by_id else []

    roots = {span["name"]: span["trace"] for span in spans if span["parent"] is None}
    handled = [(span["name"].split()[1], span) for span in spans if span["name"].startswith("handle")]
    assert len(handled) == 15
    for value, span in handled:
        process, *earlier = ancestors(span)
        assert (process["name"], process["kind"], process["failed"]) == (f"process {topic}", CONSUMER, value == "fails")
        assert process["parent"] is None if value in ("untraced", "malformed") else span["trace"] == roots[value]
        if value.startswith("shared"):
            assert [(one["name"], one["kind"]) for one in earlier] == [(f"publish {topic}", PRODUCER), (value, 0)]
    assert {(span["name"], span["kind"]) for span in spans} >= {("stormo get", CLIENT), ("stormo transact", CLIENT)}
    assert [span["name"] for span in spans if span["trace"] == roots["worker"]] == ["worker"]
    (letter,) = kit.eventually(lambda: list(other.peek(topic, "dead")))
    assert roots["fails"] in letter.record.headers["traceparent"]


@pytest.mark.parametrize("preamble", ["", "import opentelemetry.trace"], ids=["unused", "without a provider"])
def test_a_program_that_does_not_trace_imports_nothing_and_adds_no_header(cluster, other, topic, preamble):
    program = f"""{preamble}
import sys, stormo
stormo.Client({cluster.urls!r}).publish({topic!r}, 1)
print("opentelemetry" in sys.modules)"""
    assert kit.run(sys.executable, "-c", program) == f"{bool(preamble)}\n"
    assert other.read(topic, 0).records[0].headers == {}
