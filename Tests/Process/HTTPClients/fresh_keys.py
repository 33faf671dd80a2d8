"""A schemathesis hook. The generator repeats its few valid idempotency keys, which a gateway must refuse for another request."""

import uuid

import schemathesis


@schemathesis.hook
def before_call(context, case, kwargs):
    if case.meta is not None and case.meta.generation.mode.is_positive and "Idempotency-Key" in (case.headers or {}):
        case.headers["Idempotency-Key"] = uuid.uuid4().hex
    # A made-up write id has expired, so its refusal would hide the rest of the request.
    if case.meta is not None and case.meta.generation.mode.is_positive and case.query:
        for name in ("first", "retry"):
            case.query.pop(name, None)
    # The generator repeats the names of locks and queues too, and a valid wait for one would outlast the request's timeout.
    waits = case.path in ("/lock/acquire", "/queues/{name}/receive")
    wait_ms = case.body.get("wait_ms") if waits and isinstance(case.body, dict) else None
    if isinstance(wait_ms, int) and 1 < wait_ms <= 60_000:
        case.body["wait_ms"] = 1
