"""The keys of one chord, which collect its members' outcomes and let each message of its body be published once."""

from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from .. import Client, Conflict, Delete, Entry, Publish, Put
from ._envelopes import Envelope
from ._parts import Parts
from ._requests import OUTAGES, batches, persist, persist_once

# A transaction holds 1 MiB.
TRANSACTION_BYTES_MAX = 1_000_000
# The property of a member's message that says how many members its chord has at least.
SIZE_MIN = "stormo_chord_size_min"


@dataclass(frozen=True)
class Header:
    """A group that is being sent. `size_min` counts its single tasks, each of which reports to the chord."""

    group_id: str | None
    size_min: int

    def stamp(self, envelope: Envelope) -> None:
        """Unlike a header of a message, a property is not passed on to the tasks that this one sends."""
        if self.group_id and envelope["headers"].get("group") == self.group_id:
            envelope["properties"][SIZE_MIN] = self.size_min


def size_min_of(request: object) -> int:
    """Returns 0 for a member whose message has no stamp."""
    stamp = (getattr(request, "properties", None) or {}).get(SIZE_MIN)
    return stamp if isinstance(stamp, int) else 0


class Chord:
    """Under its prefix, a chord has these keys, which expire after `ttl` seconds:

    size, added: the number of members that the chord began with, and that its tasks have added
    members/ID: the outcome of each member that has ended
    reports: how often members have ended, which is raised after their outcome is stored
    sent/N: the body's Nth message is published
    done: the body has started, or the chord has failed
    """

    def __init__(self, client: Client, parts: Parts, prefix: str, ttl: float | None) -> None:
        self._client = client
        self._parts = parts
        self._prefix = prefix
        self._ttl = ttl
        self._sent = 0
        self._unsent: Publish | None = None
        self._is_done = False
        self._read: list[Entry] = []

    def reset_if_done(self) -> None:
        if persist(lambda: self._client.get(self._key("done"))):
            persist(lambda: self._client.delete_prefix(self._key("")))

    def set_size(self, size: int) -> None:
        persist(lambda: self._client.put(self._key("size"), size, ttl=self._ttl))

    def grow(self) -> None:
        persist_once(lambda key: self._client.increment(self._key("added"), ttl=self._ttl, idempotency_key=key))

    def report(self, task_id: str, outcome: bytes, *, is_success: bool, size_min: int) -> dict[str, bytes] | None:
        """Stores a member's outcome, unless a failure would replace one. Returns all if they are complete and the chord is not done.

        A member that runs again gets them too, because its first run may have been killed before it started the body.
        """
        with suppress(Conflict):
            persist(lambda: self._client.put(self._key(f"members/{task_id}"), outcome, ttl=self._ttl, if_absent=not is_success))
        # Fewer reports than `size_min` mean that another member reports later, which saves this one a read.
        if (reports := self._count_report()) < size_min or not self._is_due(reports):
            return None
        prefix = self._key("members/")
        entries = persist(lambda: list(self._client.scan(prefix)))
        # A member may have added another during the scan.
        if not self._is_due(len(entries)):
            return None
        self._read = entries
        outcomes = {entry.key.removeprefix(prefix): data for entry in entries if (data := self._parts.load(entry.data))}
        # Parts are gone only if another run has finished the chord.
        return outcomes if len(outcomes) == len(entries) else None

    def send(self, record: Publish) -> None:
        """Holds back the body's latest message, because only `flush` knows that it is the last."""
        self._publish_unsent([])
        self._unsent = record

    def flush(self, result: Put | None) -> None:
        """Publishes the body's last message, and with it ends the chord and stores the last member's result if that fits."""
        if not self._unsent:
            return
        writes = [Put(self._key("done"), True, ttl=self._ttl)]
        if result and _length(self._unsent.value) + _length(result.value) <= TRANSACTION_BYTES_MAX:
            writes.append(result)
        self._publish_unsent(writes)
        self._is_done = True

    def finish(self) -> None:
        """Ends the chord, and deletes the outcomes that it has read. Those of a later run have other versions."""
        if not self._is_done:
            persist(lambda: self._client.put(self._key("done"), True, ttl=self._ttl))
        for batch in batches([Delete(entry.key, if_version=entry.version) for entry in self._read]):
            persist(partial(self._client.write_many, batch))
        for entry in self._read:
            self._parts.delete(entry.data)

    def _publish_unsent(self, writes: list[Put]) -> None:
        """A refusal means that another run of a member has published this message."""
        if not (record := self._unsent):
            return
        marker = Put(self._key(f"sent/{self._sent}"), True, ttl=self._ttl, if_absent=True)
        with suppress(Conflict):
            persist(lambda: self._client.transact(writes=[marker, *writes], records=[record]))
        self._sent, self._unsent = self._sent + 1, None

    def _count_report(self) -> int:
        """A report that counts twice only causes an early scan, so the first attempt saves the writes of an idempotency key."""
        increment = partial(self._client.increment, self._key("reports"), ttl=self._ttl)
        with suppress(*OUTAGES):
            return increment(idempotency_key=False)
        return persist(increment)

    def _is_due(self, ended: int) -> bool:
        """The size is missing until the header's last task is about to be sent."""
        keys = [self._key(name) for name in ("size", "added", "done")]
        size, added, done = map(persist(lambda: self._client.get_many(keys)).get, keys)
        return size is not None and not done and ended >= int(size.value) + (int(added.value) if added else 0)

    def _key(self, name: str) -> str:
        return f"{self._prefix}/{name}"


def _length(value: object) -> int:
    assert isinstance(value, bytes)
    return len(value)
