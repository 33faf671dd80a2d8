"""The behaviour that the Python and TypeScript packages share, in Python's spelling.

A step calls a method of the client, of the drivers, or of `World` in test_scenarios.py. `gives` is the expected result: a
dictionary names only the members that matter, `AnyOrder` is a list in any order, and a pattern searches a text. `raises` is the
expected error. `soon` repeats the step until it is as expected, and `keep` names its outcome for `Kept`.
"""

import math
import re
from datetime import datetime, timedelta, timezone

from drivers import Kept
from stormo import (
    Absent,
    Cancel,
    DelayedRecord,
    Delete,
    HasValue,
    Increment,
    NewRecord,
    Publish,
    Put,
)

TOMORROW = datetime.now(timezone(timedelta(hours=2))).replace(microsecond=0) + timedelta(days=1)
EMPTY = {"ready": 0, "in_flight": 0, "delayed": 0}
# Each of its signs means something else in a URL.
ODD_KEY = "a&b=c +%2F/é?#"
PRETTY = b'{\r\n  "a": 1\n}\n'


class AnyOrder:
    def __init__(self, *items):
        self.items = items

    def __repr__(self):
        return f"AnyOrder{self.items}"


class Step:
    def __init__(self, method, *args, gives=..., raises=None, soon=False, keep=None, **options):
        self.method, self.args, self.options, self.soon, self.keep = method, args, options, soon, keep
        self.expected = {"raises": {"name": raises} if isinstance(raises, str) else raises} if raises else {"gives": gives}


def queue_of(name, *jobs, **settings):
    """A job's words tell the drivers' handlers what to do. No deadline passes unless a scenario sets one."""
    return [
        Step("create_topic", name, partitions=1),
        Step("create_queue", name, name, **{"ack_wait": 600, "backoff": [0], **settings}),
        Step("publish_many", name, [NewRecord(job) for job in jobs]),
    ]


def ordered_queue_of(name, *jobs, **settings):
    """A job's first letter is its key, which is not text for `b` and missing for `-`."""
    records = [NewRecord(job, key={"b": b"\xff", "-": None}.get(job[0], job[0])) for job in jobs]
    return [*queue_of(name, ordered=True, **settings), Step("publish_many", name, records)]


def values(*jobs):
    return [{"value": job} for job in jobs]


def table(n):
    """Returns the scenarios by title. All names in the cluster begin with `n`."""
    a, b, odd = f"{n}a", f"{n}b", f"{n}/../é +?#%2F"
    document = {"text": 'a"\\,:]}\u2028😀', "id": 2**63 - 1, "value": [[], {}, -0.5, 1e300, True]}
    return {
        "values and names arrive unchanged": [
            Step("get", odd, gives=None),
            Step("put", odd, document),
            Step("get", odd, gives={"key": odd, "value": document, "expires_at": None}),
            *(
                step
                for data, value in [(b' {"a" : 1.50}\n', {"a": 1.5}), (b"\xff\x00", b"\xff\x00"), (b"", b""), (b"\xef\xbb\xbf1", ...)]
                for step in (Step("put", a, data), Step("all", "scan", a, gives=[{"data": data, "value": value}]))
            ),
            Step("increment", b, 2**53 + 1, gives=2**53 + 1),
            Step("transact", writes=[Increment(b, 2)], gives={"writes": [{"key": b, "value": 2**53 + 3}]}),
        ],
        "streams keep the line breaks of a value": [
            Step("create_topic", n, partitions=1),
            Step("publish", n, PRETTY),
            Step("follow", n, start="earliest", keep="records"),
            Step("next", Kept("records"), gives={"data": PRETTY, "value": {"a": 1}}),
            Step("put", a, PRETTY),
            Step("watch", n, keep="events"),
            Step("next", Kept("events"), gives={"entry": {"data": PRETTY, "value": {"a": 1}}}),
            Step("watch_key", a, keep="changes"),
            Step("next", Kept("changes"), gives={"entry": {"data": PRETTY, "value": {"a": 1}}}),
        ],
        "update keeps the expiry, and put replaces it": [
            Step("put", a, 1, ttl=4),
            Step("put", b, 1, ttl=4),
            Step("add_one", "update", a),
            Step("get", a, gives={"value": 2}),
            Step("put", b, 2),
            Step("add_one", "update", b),
            Step("get", a, gives=None, soon=True),
            Step("get", b, gives={"value": 3, "expires_at": None}),
        ],
        "conditions and batches": [
            Step("put", a, 1, if_absent=True, ttl=600, keep="first"),
            Step("put", a, 2, if_absent=True, raises={"name": "Conflict", "code": "precondition_failed"}),
            Step("put", a, 2, if_version=Kept("first")),
            Step("delete", a, if_version=Kept("first"), raises="Conflict"),
            Step("compare_and_set", a, 1, 3, gives=False),
            Step("compare_and_set", a, 2, 1, gives=True),
            Step("double_contended", "update", a),
            Step("touch", b, 5, raises="NotFound"),
            Step("write_many", [Put(a, 0, if_absent=True), Put(b, 5)], gives=[{"error": {"name": "Conflict"}}, {"error": None}]),
            Step("get_many", [a, b, odd], gives={a: {"value": 20}, b: {"value": 5}, odd: None}),
            Step("delete_prefix", n, gives=2),
        ],
        "mistakes have clear errors": [
            Step("put", a, 1, idempotency_key=True, raises={"name": "TypeError", "message": re.compile("must be a string")}),
            Step("get_many", a, raises="TypeError"),
            Step("discard", n, "0@1", raises="TypeError"),
            Step("publish", n, 1, raises={"name": "NotFound", "code": "topic_not_found"}),
            Step("publish_later", n, 1, id="x", raises="RangeError"),
            Step("publish_later", n, 1, at="tomorrow", raises="RangeError"),
            Step("publish_many", n, [DelayedRecord(1, delay=5)], raises="TypeError"),
            Step("work", [], limit=1, raises="RangeError"),
            Step("work", n, concurrency=0, raises="RangeError"),
            Step("work", n, time_limit=0, raises="RangeError"),
            Step("work", n, ack_wait=5, raises="NotFound"),
            Step("stream_ticket", "/kv", raises="Refused"),
            Step("use", "first", token="wrong"),
            Step("get", a, raises="Denied"),
            Step("close"),
            Step("get", a, raises="ClientClosed"),
        ],
        "a wrong option or an impossible delay is refused before anything is sent": [
            Step("use", "lossy", timeout=0.1),
            Step("put", a, 1, absent=True, raises="TypeError"),
            Step("put", a, 1, timeout=0, raises="RangeError"),
            Step("describe_topic", n, timeout="5", raises="TypeError"),
            Step("put_schedule", n, n, 1, cron="* * * * *", timezone="Asia/Tokyo", raises="TypeError"),
            Step("put_schedule", n, n, 1, cron="* * * * *", missed="some", raises="RangeError"),
            Step("alter_queue", n, attempts=3, raises="TypeError"),
            Step("alter_queue", n, max_attempts=0, raises="RangeError"),
            Step("create_queue", n, n, backoff=[1, 8 * 86_400], raises="RangeError"),
            Step("create_queue", n, n, ack_wait="30", raises="TypeError"),
            Step("nack", n, [], delay=7 * 86_400 + 1, raises={"name": "RangeError", "message": re.compile("7 days")}),
            Step("nack", n, [], delay=7 * 86_400, gives=[]),
            Step("receive", n, wait=61, raises="RangeError"),
            Step("publish_later", n, 1, delay=-1, raises="RangeError"),
            Step("publish_later", n, 1, at=TOMORROW + timedelta(4000), raises="RangeError"),
            Step("transact", records=[Publish(n, 1, delay=1e9)], raises="RangeError"),
            Step("transact", records=[Publish(n, 1, delay=1, at=TOMORROW)], raises="RangeError"),
            Step("work", n, ack_wait=0.01, raises="RangeError"),
            Step("work", n, limit=1.5, raises="RangeError"),
            Step("consume", n, batch=1001, raises="RangeError"),
            Step("consume", n, max_per_key=0, raises="RangeError"),
            Step("receive", n, max_per_key=1001, raises={"name": "RangeError", "message": re.compile("from 1 to 1000")}),
            Step("work", n, max_per_key=2, raises="TypeError"),
            *(Step("seek_queue", n, to, raises="RangeError") for to in ("start", "3", -1, 1.5, True, None)),
            Step("use", "first"),
            *queue_of(n, "postpone", max_attempts=1),
            Step("work", n, limit=1),
            Step("all", "peek", n, "dead", gives=[{"reason": re.compile("delay must be")}], soon=True),
        ],
        "a range has the records of its period from all partitions, and ends": [
            Step("create_topic", n, partitions=3),
            Step("all", "read_range", n, gives=[]),
            Step("publish_many", n, [NewRecord("before", key="k")] * 1001),
            Step("keep_time", "since"),
            Step("publish_many", n, [NewRecord("within", key=key) for key in "klmnop"]),
            Step("keep_time", "until"),
            Step("publish", n, "after", key="k"),
            Step("all", "read_range", n, since=Kept("since"), until=Kept("until"), gives=[{"value": "within"}] * 6),
            Step("all", "read_range", n, until=Kept("since"), gives=[{"offset": offset} for offset in range(1001)]),
            Step("all", "read_range", n, since=Kept("until"), gives=[{"value": "after"}]),
            Step("all", "read_range", n, since=TOMORROW, gives=[]),
            Step("all", "read_range", n, since=TOMORROW, until=Kept("until"), raises="RangeError"),
        ],
        "a transaction cancels delayed records only if it commits": [
            Step("create_topic", n, partitions=1),
            Step("publish_later", n, "named", delay=600, id=odd),
            Step("publish_later", n, "unnamed", delay=700, keep="unnamed"),
            Step("transact", checks=[HasValue(a, 1)], cancels=[Cancel(n, odd)], raises="Conflict"),
            Step("transact", writes=[Put(a, 1)], cancels=[Cancel(b, odd)], raises="NotFound"),
            Step("transact", records=[Publish(n, 1, delay=9, id=odd)], cancels=[Cancel(n, odd)], raises="Refused"),
            Step("all", "scheduled", n, gives=[{"value": "named"}, {"value": "unnamed"}]),
            Step("transact", writes=[Put(a, 1)], cancels=[Cancel(n, odd), Cancel(n, "none")], gives={"writes": [{"key": a}]}),
            Step("transact", records=[Publish(n, "next", delay=600)], cancels=[Cancel(n, Kept("unnamed", "id"))]),
            Step("all", "scheduled", n, gives=[{"value": "next"}]),
            Step("transact", cancels=[Cancel(n, odd)], idempotency_key=n),
            Step("transact", cancels=[Cancel(n, "other")], idempotency_key=n, raises={"code": "idempotency_key_reused"}),
        ],
        "transactions": [
            Step("create_topic", n, partitions=1),
            Step("transact", checks=[Absent(a)], writes=[Put(a, 1), Put(b, 1)], records=[Publish(n, "made", key="k")]),
            Step("transact", writes=[Delete(b), Put(a, 2, if_absent=True)], records=[Publish(n, "no")], raises="Conflict"),
            Step("transact", checks=[HasValue(a, 1)], reads=[b, odd], gives={"reads": [{"value": 1}, None]}),
            Step("read", n, 0, gives={"records": [{"key": "k", "value": "made"}], "next_offset": 1}),
            Step("double_contended", "transact", a),
            Step("get", a, gives={"value": 20}),
        ],
        "a lost response is settled by its key": [
            Step("use", "lossy", "first"),
            Step("increment", a, gives=1),
            Step("use", "lossy", timeout=0.3),
            Step("increment", a, raises="OutcomeUnknown", keep="unknown"),
            Step("get", a, raises="Unavailable"),
            Step("use", "lossy", "first"),
            Step("put", b, 1, idempotency_key=False, raises="OutcomeUnknown"),
            Step("increment", a, 1, idempotency_key=Kept("unknown", "idempotency_key"), gives=2),
            Step("get", a, gives={"value": 2}),
        ],
        "streams, locks and requests move to another gateway": [
            Step("create_topic", n, partitions=1),
            Step("publish", n, b"\xff", key=b"\xfe", headers={"h": ["x", b"\xfd"], "t": "é"}, gives={"offset": 0}),
            Step("follow", n, start="earliest", keep="records"),
            Step("next", Kept("records"), gives={"key": b"\xfe", "headers": {"h": ["x", b"\xfd"], "t": "é"}}),
            Step("put", a, 1),
            Step("watch", n, keep="events"),
            Step("next", Kept("events"), gives={"kind": "put", "entry": {"value": 1}}),
            Step("next", Kept("events"), gives={"kind": "synced"}),
            Step("snapshots", n, keep="states"),
            Step("next", Kept("states"), gives={a: 1}),
            Step("enter", n, owner="me", keep="lock"),
            Step("kill_first_gateway"),
            Step("delete", a),
            Step("publish", n, None, key="gone"),
            Step("next", Kept("records"), gives={"offset": 1, "value": None, "data": b""}),
            Step("next", Kept("events"), gives={"kind": "delete", "key": a}),
            Step("next", Kept("states"), gives={a: None}),
            Step("leave", Kept("lock")),
            Step("use", "first", timeout=1),
            Step("put", a, 1, raises="Unavailable"),
        ],
        "a stream reports a gap, and a watch can follow one key": [
            *queue_of(n, "old"),
            Step("follow", n, start="earliest", keep="records"),
            Step("next", Kept("records"), keep="record"),
            Step("delete_queue", n),
            Step("delete_topic", n),
            Step("describe_topic", n, raises="NotFound"),
            Step("create_topic", n, partitions=1),
            Step("follow", n, after=Kept("record", "position"), keep="later"),
            Step("next", Kept("later"), raises="RecordsLost"),
            Step("write_many", [Put(n, 1), Put(a, 2)]),
            Step("watch_key", n, keep="events"),
            Step("next", Kept("events"), gives={"key": n}),
            Step("next", Kept("events"), gives={"kind": "synced"}),
        ],
        "a stream of one key has only its records, also after its gateway is killed": [
            Step("create_topic", n, partitions=3),
            Step("publish_many", n, [NewRecord(number, key=key) for number, key in enumerate([None, "a", ODD_KEY, f"{ODD_KEY}2", ODD_KEY])]),
            Step("follow", n, key=ODD_KEY, start="earliest", keep="records"),
            Step("next", Kept("records"), gives={"key": ODD_KEY, "value": 2}, keep="first"),
            Step("next", Kept("records"), gives={"value": 4}),
            Step("kill_first_gateway"),
            Step("publish_many", n, [NewRecord(5, key="a"), NewRecord(6, key=ODD_KEY)]),
            Step("next", Kept("records"), gives={"value": 6}),
            Step("follow", n, key=ODD_KEY, after=Kept("first", "position"), keep="later"),
            Step("next", Kept("later"), gives={"value": 4}),
            Step("follow", n, key="", start="earliest", keep="empty"),
            Step("next", Kept("empty"), raises={"name": "Refused", "code": "invalid_parameter"}),
        ],
        "a lock renews itself, fences writes and reports its loss": [
            Step("enter", n, owner="me", ttl=3, keep="lock"),
            Step("watch_lock", n, keep="owners"),
            Step("next", Kept("owners"), gives="me"),
            Step("enter", n, wait=3.1, raises="LockHeld"),
            Step("transact", checks=[Kept("lock")], writes=[Put(a, 1)]),
            Step("break_lock", "lock"),
            Step("value", Kept("lock", "held"), gives=False, soon=True),
            Step("transact", checks=[Kept("lock")], writes=[Put(a, 2)], raises="Conflict"),
            Step("leave", Kept("lock"), raises="LockLost"),
            Step("lock_owner", n, gives=None),
        ],
        "delayed records and schedules": [
            *queue_of(n),
            Step("publish_later", n, "first", delay=600, id=odd),
            Step("publish_later", n, "moved", at=TOMORROW, id=odd, gives={"id": odd, "deliver_at": TOMORROW}),
            Step("transact", records=[Publish(n, "sooner", delay=600, id="t")]),
            Step("all", "scheduled", n, gives=[{"id": "t"}, {"value": "moved", "deliver_at": TOMORROW}]),
            Step("cancel_scheduled", n, odd, gives=True),
            Step("cancel_scheduled", n, odd, gives=False),
            Step("publish_many_later", n, [DelayedRecord("past", at=TOMORROW - timedelta(9)), DelayedRecord("due", delay=0, id="t")]),
            Step("work", n, limit=2, gives={"jobs": AnyOrder("past#1", "due#1")}),
            Step("put_schedule", n, n, 1, cron="0 0 31 2 *", raises="Refused"),
            Step("put_schedule", n, n, [1], cron="0 3 29 2 *", time_zone="Asia/Tokyo", missed="skip", key="k"),
            Step("describe_schedule", n, gives={"missed": "skip", "next": [re.compile("-02-28T18:00")] * 5}),
            Step("all", "schedules", gives=[{"name": n, "record": {"key": "k", "value": [1]}}]),
            Step("delete_schedule", n),
            Step("describe_schedule", n, raises="NotFound"),
        ],
        "single requests and settings of a queue": [
            *queue_of(n, "x", "y", max_run=600),
            Step("receive", n, wait=30, keep="first", gives=[{"value": "x", "queue": n, "id": "0@0", "alone": False}]),
            Step("extend", n, Kept("first"), ack_wait=60, gives=[]),
            Step("all", "peek", n, "in_flight", gives=[{"record": {"value": "x"}, "deadline": {}}]),
            Step("release", n, Kept("first"), gives=[]),
            Step("receive", n, wait=30, keep="again", gives=[{"value": "x", "attempt": 1}]),
            Step("ack", n, Kept("first"), gives=[{"value": "x"}]),
            Step("nack", n, Kept("again"), delay=600, gives=[]),
            Step("all", "peek", n, "delayed", gives=[{"id": "0@0", "deliver_at": {}}], soon=True),
            Step("receive", n, wait=30, keep="second"),
            Step("alter_queue", n, paused=True, max_run=math.inf, gives={"paused": True, "max_run_sec": None}),
            Step("reject", n, Kept("second"), "no", gives=[]),
        ],
        "a receive takes several messages of a key, and holds the key until all are settled": [
            *ordered_queue_of(n, "a1", "a2", "b1", "a3", "a4", "b2"),
            *queue_of(a),
            Step("receive", n, limit=9, wait=30, keep="single", gives=values("a1", "b1")),
            Step("release", n, Kept("single"), gives=[]),
            Step("receive", [a, n], limit=9, max_per_key=3, wait=30, keep="run", gives=values("a1", "a2", "b1", "a3", "b2")),
            Step("nack", n, [Kept("run", 0)], delay=0, gives=[]),
            Step("receive", n, limit=9, max_per_key=9, gives=[]),
            Step("release", n, [Kept("run", 1), Kept("run", 3)], gives=[]),
            Step("receive", n, limit=9, max_per_key=9, wait=30, gives=values("a1", "a2", "a3", "a4")),
        ],
        "a worker's loop releases the later jobs of a key that has failed": [
            *ordered_queue_of(n, "a1", "a2 retry", "b1 conflict", "- retry", "c1 commit", "a3", "b2", "-", "c2 reject", "c3"),
            Step("consume", n, batch=10, max_per_key=10, limit=13, gives=[
                "a1#1", "a2 retry#1", "b1 conflict#1", "- retry#1", "c1 commit#1", "-#1", "c2 reject#1",
                "a2 retry#2", "b1 conflict#2", "- retry#2", "a3#1", "b2#1", "c3#1",
            ]),
            Step("describe_queue", n, gives={**EMPTY, "dead": 1}, soon=True),
            *ordered_queue_of(a, "a1", "a2 raise", "a3"),
            Step("consume", a, batch=10, max_per_key=10, raises="TypeError"),
            Step("consume", a, batch=10, max_per_key=10, limit=2, gives=["a2 raise#2", "a3#1"]),
        ],
        "a queue is moved to an end, an offset or a time": [
            *queue_of(n, "x", "y"),
            Step("keep_time", "between"),
            Step("publish", n, "z"),
            Step("seek_queue", n, "latest", gives=None),
            Step("receive", n, gives=[]),
            Step("seek_queue", n, Kept("between")),
            Step("consume", n, limit=1, gives=["z#1"]),
            Step("seek_queue", n, 1, partition=0),
            Step("consume", n, limit=2, gives=["y#1", "z#1"]),
            Step("seek_queue", n, "earliest"),
            Step("consume", n, limit=1, gives=["x#1"]),
            Step("seek_queue", n, 0, partition=1, raises="Refused"),
            Step("seek_queue", a, 0, raises="NotFound"),
        ],
        "a queue owns its topic, and is purged": [
            Step("create_queue", n, n, owns_topic=True, max_attempts=math.inf),
            Step("publish", n, "x"),
            Step("describe_queue", n, gives={"owns_topic": True, "max_attempts": 0, "ready": 1}, soon=True),
            Step("purge_queue", n),
            Step("receive", n, gives=[]),
            Step("delete_queue", n),
            Step("create_queue", n, n, raises="NotFound"),
        ],
        "a worker settles each job by its outcome": [
            *queue_of(n, "fine", "raise", "retry", "reject", "ack raise", "commit", "conflict", max_attempts=1),
            Step("work", n, limit=7, gives={"peak": 1}),
            Step("describe_queue", n, gives={**EMPTY, "dead_open": 4}, soon=True),
            Step("get", n, gives={"value": 1}),
            Step("all", "peek", n, "dead", gives=AnyOrder(*(
                {"reason": re.compile(reason)} for reason in ("^TypeError: bad job$", "^TypeError: .*long", "no use", "transaction")
            ))),
            Step("discard", n, [], gives=0),
            Step("redrive", n, ["0@3"], gives=1),
            Step("discard", n, gives=3),
            Step("receive", n, wait=30, gives=[{"value": "reject", "id": "0@3", "offset": 3}]),
        ],
        "a worker counts only the last decision of a transaction": [
            *queue_of(n, "outdated-nothing", "outdated-write", "outdated-commit", "ack outdated-nothing raise", max_attempts=1),
            Step("work", n, limit=4),
            Step("describe_queue", n, gives={**EMPTY, "dead_open": 0}),
            Step("publish_many", n, [NewRecord(job) for job in ("outdated-conflict", "outdated-error", "conflict outdated-nothing")]),
            Step("work", n, limit=3),
            Step("all", "peek", n, "dead", gives=[{"reason": re.compile("the transaction that")}] * 3, soon=True),
        ],
        "a worker keeps to its priorities and its concurrency, and stops after its running job": [
            *queue_of(b, "normal", "stop slow", *["meet"] * 7),
            *queue_of(a, "urgent"),
            Step("work", [a, b], limit=10, gives={"jobs": ["urgent#1", "normal#1", "stop slow#1"]}),
            Step("describe_queue", b, gives={**EMPTY, "ready": 7}),
            Step("work", [a, b], concurrency=3, limit=7, gives={"jobs": ["meet#1"] * 7, "peak": 3}),
            Step("work", b, idle=0, gives={"jobs": []}),
        ],
        "a hung job ends at the worker's or the queue's time limit": [
            *queue_of(a, "hang", max_attempts=1),
            Step("work", a, time_limit=0.1, limit=1),
            Step("all", "peek", a, "dead", gives=[{"reason": "the job exceeded its time limit of 0.1 s"}], soon=True),
            *queue_of(b, "hang", ack_wait=1.5, max_run=1),
            Step("work", b, limit=1, gives={"jobs": ["hang#1"]}),
            Step("receive", b, wait=30, gives=[{"attempt": 2}]),
        ],
        "a job whose worker died has its last attempt alone": [
            *queue_of(b, "deadly", "after", max_attempts=2),
            *queue_of(a, "slow"),
            Step("receive", b, wait=30, ack_wait=0.1),
            Step("describe_queue", b, gives={"in_flight": 0}, soon=True),
            Step("work", [a, b], concurrency=3, limit=3, gives={"jobs": AnyOrder("slow#1", "deadly#2", "after#1"), "beside_alone": False}),
        ],
        "a loop's batch does not wait for a job that reaches the queue's time limit": [
            *queue_of(n, "fine", "hang", "last", max_run=3, max_attempts=1),
            Step("consume", n, batch=3, limit=3, gives=["fine#1", "hang#1", "last#1"]),
            Step("describe_queue", n, gives={**EMPTY, "dead": 1}, soon=True),
        ],
        "a loop settles its batch however it ends": [
            *queue_of(n, "retry", "ack break", "break", "raise", "hang", "last", backoff=[600]),
            Step("consume", n, batch=10, gives=["retry#1", "ack break#1"]),
            Step("consume", n, batch=10, gives=["break#1"]),
            Step("consume", n, batch=10, raises="TypeError"),
            Step("consume", n, batch=10, limit=2, time_limit=0.3, gives=["hang#1", "last#1"]),
            Step("describe_queue", n, gives={**EMPTY, "delayed": 4}, soon=True),
        ],
    }
