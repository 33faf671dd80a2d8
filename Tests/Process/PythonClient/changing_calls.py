"""Every changing call, with a way to see its effect and to take that back. `fates.py` interrupts them."""

import copy
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass, field, replace
from datetime import UTC, datetime, timedelta

import kit
import stormo
from drivers import Kept

READS = {
    "get", "get_many", "scan", "watch", "watch_key", "snapshots", "lock_owner", "watch_lock", "describe_topic", "read", "read_range",
    "follow", "stream_ticket", "scheduled", "describe_schedule", "schedules", "describe_queue", "peek", "close",
}
# docs/reference/retries.md lists these as the calls that cannot keep the contract.
EXEMPT = {"receive", "work", "consume", "extend"}
ROUTES_WITHOUT_KEY = {
    "POST /login", "POST /logout", "POST /stream-tickets", "POST /internal/broadcast", "POST /kv/batch/read", "POST /key/batch/read",
    "PUT /users/{name}", "DELETE /users/{name}", "PUT /tokens/{name}", "DELETE /tokens/{name}", "POST /tokens/{name}/rotate",
    "POST /txn/batch", "POST /receive", *(f"POST /queues/{{name}}/{action}" for action in ("receive", "ack", "nack", "extend", "release", "reject")),
}
ORDER = {"origin": {"lat": 41.9028, "lon": 12.4964}, "destination": {"lat": 41.8902, "lon": 12.4922}, "weight": 0.8}
NEVER = "0 3 29 2 *"
FAR_OFF = datetime.now(UTC) + timedelta(days=30)


class Subject:
    """The things of one name. `client` and `http` use a gateway that no fault touches; `driver` makes the call under test."""

    def __init__(self, name, client, http, driver):
        self.name, self.client, self.http, self.driver = name, client, http, driver
        self.version, self.has_entered, self.counted, self.letters = None, False, 0, 0
        # Added to the options of the call under test.
        self.options = {}

    def perform(self, method, *args, keep=None, **options):
        return self.driver.perform(method, args, options | self.options, keep)

    def put(self, value, **options):
        self.version = self.client.put(self.name, value, **options)

    def delete(self):
        self.client.delete(self.name)

    def entry(self):
        return self.client.get(self.name)

    def value(self):
        entry = self.entry()
        return entry.value if entry else None

    def exchange(self, write):
        """Writes the key, and returns a view of the subject with the entry that this has replaced."""
        [replaced], view = self.client.transact(reads=[self.name], writes=[write]).reads, copy.copy(self)
        view.entry = lambda: replaced
        return view

    def create_topic(self, **settings):
        self.client.create_topic(self.name, partitions=1, **settings)

    def create_queue(self, **settings):
        self.create_topic()
        self.client.create_queue(self.name, self.name, **{"ack_wait": 600, **settings})

    def describe(self, kind):
        response = kit.eventually(lambda: (one := self.http.get(f"/{kind}/{self.name}")).status_code != 503 and one)
        return {} if response.status_code == 404 else response.raise_for_status().json()

    def count_records(self):
        return len(self.client.read(self.name, 0).records) if self.describe("topics") else 0

    def count_scheduled(self):
        return len(list(self.client.scheduled(self.name)))

    def count_fired(self):
        kit.eventually(lambda: not self.count_scheduled())
        return self.count_records()

    def count_messages(self, *states):
        # A count is unknown while its partition's primary does not respond.
        return sum(kit.eventually(lambda: None not in (counts := [*map(self.describe("queues").__getitem__, states)]) and counts))

    def schedule(self, value):
        self.client.put_schedule(self.name, self.name, value, cron=NEVER)

    def add_message(self):
        self.client.publish(self.name, "job")

    def add_dead_letter(self):
        self.add_message()
        self.client.reject(self.name, self.client.receive(self.name, limit=9, wait=10), "for the test")
        # The letter reaches its topic after the rejection has returned.
        self.letters += 1
        path = f"/topics/{self.name}.dead"
        kit.eventually(lambda: sum(one["next_offset"] or 0 for one in self.http.get(path).json().get("partitions", [])) >= self.letters)

    def receive_by_driver(self):
        self.create_queue()
        self.add_message()
        assert self.perform("receive", self.name, wait=10, keep="messages")["gives"]

    def deliver_again(self):
        """Leaves the queue's one message in flight, under another receipt."""
        self.client.seek_queue(self.name, "earliest")
        assert self.client.receive(self.name, wait=10)

    def take_lock(self):
        self.version = self.http.post("/lock/acquire", json={"name": self.name, "owner": "other", "ttl": 600}).json().get("token")

    def free_lock(self):
        if self.version:
            self.http.post("/lock/release", json={"name": self.name, "token": self.version})

    def leave_lock(self):
        self.free_lock()
        if self.has_entered:
            self.perform("leave", Kept("lock"))

    def add_vehicle(self):
        body = {"type": "light", "position": ORDER["origin"], "battery": 98}
        self.http.put(f"/drones/{self.name}", json=body).raise_for_status()

    def command(self, path):
        self.http.post(path).raise_for_status()

    def is_grounded(self):
        return self.describe("drones").get("grounded", False)


@dataclass
class Call:
    """`effects` counts how often the call has acted since `undo`, the opposite call. Without `undo`, effects add up."""

    title: str
    prepare: Callable
    make: Callable
    effects: Callable
    undo: Callable | None = None
    _: KW_ONLY
    # The package's method, where the title is not its name.
    method: str = ""
    # What another client does in place of `undo`. It takes no effect back.
    rival: Callable | None = None
    # Whether its outcome must be known after any fault, unless a rival writes.
    is_exact: bool = True
    # Whether its first attempt has a named write id.
    is_named: bool = False
    # Whether it is its client's first call, which has no write id.
    is_first: bool = False
    # Whether its effect is a fired record, which leaves the listing at its transaction's commit and reaches the topic afterwards.
    fires: bool = False
    # Whether it changes what all subjects share.
    is_global: bool = False
    packages: tuple = field(default=("python", "typescript"))

    @property
    def is_undone_by_rival(self):
        return bool(self.undo and not self.rival)


def steps(*actions):
    return lambda s: [action(s) for action in actions]


def nothing(_):
    return None


def holds(value):
    return lambda s: s.value() == value


def put_other(s):
    s.put("other")


# The undoing actions that write one key, as writes of a transaction.
KEY_WRITES = {put_other: lambda s: stormo.Put(s.name, "other"), Subject.delete: lambda s: stormo.Delete(s.name)}


def number(s):
    return s.value() or 0


def is_expiring(s):
    return getattr(s.entry(), "expires_at", None) is not None


def holds_lock(s):
    return s.client.lock_owner(s.name) == "me"


def swap(s):
    result = s.perform("compare_and_set", s.name, "other", "mine")
    return {"raises": {"name": "Conflict"}} if result.get("gives") is False else result


def enter(s, wait=0):
    result = s.perform("enter", s.name, owner="me", ttl=600, wait=wait, keep="lock")
    s.has_entered = "gives" in result
    return result


def retention(s):
    return s.describe("topics").get("configuration", {}).get("retention_ms")


def set_later(s):
    s.client.publish_later(s.name, "later", delay=3600, id="one")


def settle(method, *args, **options):
    return lambda s: s.perform(method, s.name, Kept("messages"), *args, **options)


def request(method, path, body=None):
    return lambda s: s.perform("request", method, path.format(s.name), body(s) if body else None)


def over_http(*parts, **options):
    return Call(*parts, packages=("http",), **options)


def named(*parts, **options):
    return Call(*parts, is_named=True, **options)


def put_if_absent(s):
    return s.perform("put", s.name, "mine", if_absent=True)


CONDITIONAL = [
    named("put if absent", Subject.delete, put_if_absent, holds("mine"), Subject.delete, method="put"),
    named("put if absent, refused", put_other, put_if_absent, holds("mine"), Subject.delete, method="put"),
    named("put if version", put_other, lambda s: s.perform("put", s.name, "mine", if_version=s.version), holds("mine"), put_other,
          method="put"),
    named("delete if version", put_other, lambda s: s.perform("delete", s.name, if_version=s.version), holds(None), put_other,
          method="delete"),
    named("compare_and_set", put_other, swap, holds("mine"), put_other),
    named("compare_and_set, refused", Subject.delete, swap, holds("mine"), put_other, method="compare_and_set"),
]
LOCKS = [
    named("lock", nothing, enter, holds_lock, Subject.leave_lock, rival=steps(Subject.take_lock, Subject.free_lock)),
    named("lock that waits", nothing, lambda s: enter(s, wait=1), holds_lock, Subject.leave_lock, method="lock",
          rival=steps(Subject.take_lock, Subject.free_lock)),
    named("lock, refused", Subject.take_lock, enter, holds_lock, Subject.leave_lock, method="lock", rival=Subject.free_lock),
]


def as_first_call(call, is_exact):
    title, method = f"{call.title}, as a first call", call.method or call.title
    return replace(call, title=title, method=method, is_named=False, is_first=True, is_exact=is_exact)


def with_own_key(call):
    def make(s):
        s.options = {"idempotency_key": s.name}
        return call.make(s)

    return replace(call, title=f"{call.title}, with a key", make=make, method=call.method or call.title, is_named=False, is_exact=False)


def put_if_absent_over_http(s):
    return s.perform("request", "PUT", f"/kv/{s.name}", {"value": "mine"}, headers={"If-None-Match": "*"})


KEYS = [
    *CONDITIONAL,
    *LOCKS,
    *(as_first_call(call, is_exact=False) for call in CONDITIONAL),
    *(as_first_call(call, is_exact=True) for call in LOCKS),
    Call("put", nothing, lambda s: s.perform("put", s.name, "mine"), holds("mine"), put_other),
    Call(
        "put with a key", nothing, lambda s: s.perform("put", s.name, "mine", idempotency_key=s.name), holds("mine"), put_other,
        method="put",
    ),
    *(with_own_key(call) for call in CONDITIONAL),
    over_http("put if absent with curl, refused", put_other, put_if_absent_over_http, holds("mine"), Subject.delete, is_exact=False),
    Call("delete", put_other, lambda s: s.perform("delete", s.name), holds(None), put_other),
    Call("update", lambda s: s.put(0), lambda s: s.perform("add_one", "update", s.name), number),
    Call("increment", lambda s: s.put(0), lambda s: s.perform("increment", s.name), number),
    Call("increment with a key", lambda s: s.put(0), lambda s: s.perform("increment", s.name, 1, idempotency_key=s.name), number,
         method="increment", is_exact=False),
    Call("touch", put_other, lambda s: s.perform("touch", s.name, 3600), is_expiring, put_other),
    Call("touch, refused", Subject.delete, lambda s: s.perform("touch", s.name, 3600), is_expiring, put_other, method="touch",
         is_exact=False),
    Call("delete_prefix", put_other, lambda s: s.perform("delete_prefix", s.name), holds(None), put_other),
    Call("write_many", nothing, lambda s: s.perform("write_many", [stormo.Put(s.name, "mine")]), holds("mine"), put_other,
         is_exact=False),
    Call("transact", lambda s: s.put(0), lambda s: s.perform("transact", writes=[stormo.Increment(s.name)]), number),
    Call(
        "transact, refused", nothing, lambda s: s.perform("transact", records=[stormo.Publish(s.name, 1)]),
        lambda s: s.count_records() - s.counted, lambda s: (s.create_topic(), setattr(s, "counted", s.count_records())),
        method="transact", is_exact=False,
    ),
    Call("transact_with", lambda s: s.put(0), lambda s: s.perform("add_one", "transact_with", s.name), number),
]

TOPICS = [
    Call("create_topic", nothing, lambda s: s.perform("create_topic", s.name, partitions=1), lambda s: bool(s.describe("topics")),
         lambda s: s.client.delete_topic(s.name)),
    Call(
        "create_topic, as a change", Subject.create_topic, lambda s: s.perform("create_topic", s.name, retention=3600),
        lambda s: retention(s) == 3_600_000, lambda s: s.create_topic(retention=7200), method="create_topic",
    ),
    Call("delete_topic", Subject.create_topic, lambda s: s.perform("delete_topic", s.name), lambda s: not s.describe("topics"),
         Subject.create_topic, is_exact=False),
    Call("publish", Subject.create_topic, lambda s: s.perform("publish", s.name, 1), Subject.count_records),
    Call(
        "publish with a key", Subject.create_topic, lambda s: s.perform("publish", s.name, 1, idempotency_key=s.name),
        Subject.count_records, lambda s: (s.client.delete_topic(s.name), s.create_topic()), method="publish", rival=nothing,
    ),
    Call(
        "publish with a key, refused", nothing, lambda s: s.perform("publish", s.name, 1, idempotency_key=s.name),
        Subject.count_records, Subject.create_topic, method="publish", rival=nothing, is_exact=False,
    ),
    Call("publish_many", Subject.create_topic, lambda s: s.perform("publish_many", s.name, [stormo.NewRecord(1)]), Subject.count_records),
    Call("publish_later", Subject.create_topic, lambda s: s.perform("publish_later", s.name, 1, delay=3600, id="one"),
         Subject.count_scheduled, lambda s: s.client.cancel_scheduled(s.name, "one")),
    named("publish_later without an id", Subject.create_topic, lambda s: s.perform("publish_later", s.name, 1, delay=3600),
          Subject.count_scheduled, method="publish_later"),
    named("publish_later that fires", Subject.create_topic, lambda s: s.perform("publish_later", s.name, 1, delay=0.1),
          Subject.count_fired, method="publish_later", fires=True),
    Call(
        "publish_many_later", Subject.create_topic, lambda s: s.perform("publish_many_later", s.name, [stormo.DelayedRecord(1, at=FAR_OFF)]),
        Subject.count_scheduled,
    ),
    Call("cancel_scheduled", steps(Subject.create_topic, set_later), lambda s: s.perform("cancel_scheduled", s.name, "one"),
         lambda s: not s.count_scheduled(), set_later, is_exact=False),
    Call(
        "put_schedule", Subject.create_topic, lambda s: s.perform("put_schedule", s.name, s.name, "mine", cron=NEVER),
        lambda s: s.describe("schedules").get("record", {}).get("value") == "mine", lambda s: s.schedule("other"),
    ),
    Call(
        "delete_schedule", steps(Subject.create_topic, lambda s: s.schedule("other")), lambda s: s.perform("delete_schedule", s.name),
        lambda s: not s.describe("schedules"), lambda s: s.schedule("other"), is_exact=False,
    ),
]

QUEUES = [
    Call("create_queue", Subject.create_topic, lambda s: s.perform("create_queue", s.name, s.name), lambda s: bool(s.describe("queues")),
         lambda s: s.client.delete_queue(s.name)),
    Call("alter_queue", Subject.create_queue, lambda s: s.perform("alter_queue", s.name, paused=True),
         lambda s: s.describe("queues")["paused"], lambda s: s.client.alter_queue(s.name, paused=False)),
    Call("delete_queue", Subject.create_queue, lambda s: s.perform("delete_queue", s.name), lambda s: not s.describe("queues"),
         Subject.create_queue, is_exact=False),
    Call("purge_queue", steps(Subject.create_queue, Subject.add_message), lambda s: s.perform("purge_queue", s.name),
         lambda s: not s.count_messages("ready"), Subject.add_message, is_exact=False),
    Call("seek_queue", steps(Subject.create_queue, Subject.add_message), lambda s: s.perform("seek_queue", s.name, "latest"),
         lambda s: not s.count_messages("ready"), Subject.add_message, is_exact=False),
    *(
        Call(method, steps(Subject.create_queue, Subject.add_dead_letter), lambda s, method=method: s.perform(method, s.name),
             lambda s: not s.count_messages("dead_open"), Subject.add_dead_letter, is_exact=False)
        for method in ("redrive", "discard")
    ),
    *(
        Call(method, Subject.receive_by_driver, settle(method, *args), lambda s: not s.count_messages("in_flight"), Subject.deliver_again,
             rival=nothing)
        for method, *args in (("ack",), ("nack",), ("release",), ("reject", "no use"))
    ),
]

FLEET = [
    over_http(
        "order", nothing, request("POST", "/deliveries", lambda s: ORDER | {"reference": s.name}),
        lambda s: s.http.get("/deliveries", params={"reference": s.name}).json()["count"],
    ),
    *(
        over_http(
            f"{command} {whom}", steps(Subject.add_vehicle, lambda s, undo=undo: s.command(undo.format(s.name))), request("POST", path),
            lambda s, command=command: s.is_grounded() == (command == "ground"), lambda s, undo=undo: s.command(undo.format(s.name)),
            is_global=True, is_exact=command == "ground",
            # A command that stops one drone is completed even after a rival's.
            rival=nothing if (command, whom) == ("ground", "a drone") else None,
        )
        for whom, base in (("the fleet", "/fleet/"), ("a drone", "/drones/{}/"))
        for command, opposite in (("ground", "resume"), ("resume", "ground"))
        for path, undo in [(base + command, base + opposite)]
    ),
]

CALLS = [*KEYS, *TOPICS, *QUEUES, *FLEET]
