"""Gives the first attempt at every changing call every fate: a call acts once, and never after it has returned."""

import collections
import contextlib
import itertools
import queue
import random
import re
import threading
import uuid
from pathlib import Path

import drivers
import fates
import httpx
import kit
import pytest
import stormo
from changing_calls import CALLS, EXEMPT, READS, ROUTES_WITHOUT_KEY

LANES = 16
# The whole sweep runs in parts, so that each ends within the runner's limit.
PARTS = 11
SAMPLE_SIZE = 150
# The shapes that have gone wrong before. Each is a call's title, a fate, a write, and whether the key was just written.
KNOWN = [
    ("update", "dies after", 1, True),
    ("put if version, as a first call", "dies after", 2, True),
    ("delete_prefix", "arrives late", 0, False),
    ("touch", "arrives late", 0, False),
    ("alter_queue", "arrives late", 0, False),
    ("put if absent, refused, as a first call", "arrives late", 0, False),
    ("lock, refused, as a first call", "arrives late", 0, False),
    ("put if absent, refused, with a key", "arrives late", 0, False),
    ("put if absent with curl, refused", "arrives late", 0, False),
    ("publish with a key, refused", "arrives late", 0, False),
    ("put with a key", "freezes after", 1, False),
    ("lock, as a first call", "freezes after", 1, False),
    ("resume the fleet", "freezes after", 1, False),
]


def rivals(call):
    return (None, fates.BLIND, fates.RECORDING) if call.is_undone_by_rival else (None, fates.BLIND)


def all_cases():
    """A fate of the gateway stands for that fate at each of its writes."""
    all_fates = (*fates.NETWORK_FATES, *fates.GATEWAY_FATES)
    return [
        fates.Case(call, package, fate, 0, is_just_written, rival)
        for call in CALLS
        for package, fate, is_just_written, rival in itertools.product(call.packages, all_fates, (False, True), rivals(call))
    ]


@pytest.fixture
def sweep(cluster, node_project, tmp_path):
    """Returns a function that runs cases side by side, and fails with all breaches. A required case must meet its fate."""
    library = tmp_path / "interrupt.so"
    kit.run("cc", "-shared", "-fPIC", "-O1", "-Wall", "-Werror", "-o", library, Path(__file__).with_name("interrupt.c"))

    def make_driver(package):
        if package == "http":
            return fates.Http()
        return drivers.TypeScript(["node"], node_project) if package == "typescript" else drivers.Python(stormo.Client, None)

    def run(cases, required=()):
        waiting, outcomes, breaches = collections.deque(cases), collections.Counter(), queue.SimpleQueue()

        def run_at_each_write(lane, case):
            has_writes = case.fate in fates.GATEWAY_FATES and not case.write
            for one in (case._replace(write=write) for write in itertools.count(1)) if has_writes else [case]:
                try:
                    if not (outcome := lane.run(one)):
                        assert one not in required, f"the gateway made too few writes for this fate: {lane.unmet_response!r}"
                        return
                    outcomes[outcome] += 1
                except (AssertionError, LookupError, OSError, httpx.HTTPError, stormo.StormoError) as error:
                    breaches.put(f"{one}: {type(error).__name__}: {str(error).splitlines()[0][:300]}")
                    return

        def work():
            with contextlib.closing(fates.Lane(cluster, library, make_driver)) as lane, contextlib.suppress(IndexError):
                while True:
                    run_at_each_write(lane, waiting.popleft())

        threads = [threading.Thread(target=work) for _ in range(LANES)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        found = sorted(breaches.get() for _ in range(breaches.qsize()))
        print(f"outcomes: {dict(outcomes)}")
        assert not found, "\n".join([f"{len(found)} breaches:", *found])
        assert outcomes["returned"] > len(cases) / 3

    return run


def test_every_call_of_the_packages_is_swept_or_exempt(node_project):
    known = READS | EXEMPT | {call.method or call.title for call in CALLS if "python" in call.packages}
    assert {name for name in dir(stormo.Client) if not name.startswith("_")} == known
    with contextlib.closing(drivers.TypeScript(["node"], node_project)) as driver:
        assert set(driver.perform("methods", [], {})["gives"]) <= {drivers.camel(name) for name in known}


def test_a_sample_of_all_fates(sweep):
    calls, dice = {call.title: call for call in CALLS}, random.Random(103)
    known = [
        fates.Case(calls[title], package, fate, write, is_just_written, None)
        for title, fate, write, is_just_written in KNOWN
        for package in calls[title].packages
    ]
    sweep(known + [case._replace(write=dice.randint(1, 3)) for case in dice.sample(all_cases(), SAMPLE_SIZE)], required=known)


def test_named_write_ids_and_increments_with_and_without_a_rival(sweep):
    """A first attempt with a named id makes at most one write."""
    calls = [call for call in CALLS if call.is_named or call.title == "increment"]
    kinds, dice = (("loses its response", "arrives late"), ("dies after",), ("freezes before",)), random.Random(120)
    cases = [
        fates.Case(call, dice.choice(call.packages), dice.choice(kind), 1, dice.random() < 0.5, rival)
        for call, kind in itertools.product(calls, kinds)
        for rival in rivals(call)
    ]
    # A failed comparison only reads, and a delayed record is declined if a busy machine delays its id by over 64 ms.
    may_not_write = ("compare_and_set, refused", "publish_later")
    sweep(cases, required=[case for case in cases if not case.call.title.startswith(may_not_write)])


@pytest.mark.parametrize("part", range(PARTS))
def test_whole_sweep(sweep, part):
    cases = all_cases()
    random.Random(103).shuffle(cases)
    sweep(cases[part::PARTS])


def example_body(operation, schemas):
    content = operation.get("requestBody", {}).get("content", {})
    if "application/json" not in content:
        return {"content": b"time,kwh\n"} if content else {}
    schema = content["application/json"]["schema"]
    named = schemas.get(schema.get("$ref", "").rpartition("/")[2], {})
    return {"json": (schema.get("examples") or named.get("examples") or [{}])[0]}


def test_a_late_attempt_at_any_route_gets_the_stored_response(cluster):
    """The examples name things that mostly do not exist, so this also covers the routes' refusals."""
    first, second = (httpx.Client(base_url=url, headers=fates.AUTHORIZATION, timeout=30, trust_env=False) for url in cluster.urls)
    without_key, replayed = set(), 0
    with first, second:
        description = first.get("/openapi.json").json()
        for path, operations in description["paths"].items():
            for method, operation in operations.items():
                if method in ("get", "head"):
                    continue
                if not any(parameter.get("name") == "Idempotency-Key" for parameter in operation.get("parameters", [])):
                    without_key.add(f"{method.upper()} {path}")
                    continue
                body = example_body(operation, description["components"]["schemas"])
                target, key = re.sub(r"\{[^}]*\}", "1", path), uuid.uuid4().hex
                retry, late = (
                    gateway.request(method, target, headers={"Idempotency-Key": key, **scope}, **body)
                    for gateway, scope in ((second, {}), (first, {"Idempotency-Scope": "retries"}))
                )
                is_replayed = "Idempotency-Replayed" in late.headers
                replayed += is_replayed
                # A request whose body is not read, and a transaction that is invalid or lacks its topic, store nothing.
                may_run_again = retry.status_code == 415 or (path == "/txn" and retry.status_code in (404, 422))
                # A repeated order returns the delivery that exists.
                status = 200 if (path, retry.status_code) == ("/deliveries", 201) else retry.status_code
                assert late.status_code == status, f"{method} {path}: {retry.text} then {late.text}"
                assert is_replayed or may_run_again, f"{method} {path} ran again: {late.text}"
    assert without_key == ROUTES_WITHOUT_KEY
    assert replayed > 50
