"""Celery's result backend: results are keys that expire, and a transaction starts a chord's body."""

import math
import time
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import cached_property, partial
from typing import Any, TypeAlias

from .. import Client, Conflict, Entry, OutcomeUnknown, Put
from ._address import Address, parse_urls
from ._chords import Chord, size_min_of
from ._libraries import ChordError, EncodeError, GroupResult, KeyValueStoreBackend, ResultTimeout, allow_join_result, states
from ._parts import TTL_MAX, VALUE_BYTES_MAX, Parts
from ._polling import ChangeReader, rounds
from ._requests import OUTAGES, SHORT_TIMEOUT, TIMEOUT, client_of, is_in_task, log, persist
from ._sending import diverted

Meta: TypeAlias = dict[str, Any]

# A chord's keys last at least this many seconds, for which its members can wait in a queue.
CHORD_TTL_MIN = 7 * 86_400

_NO_STATE: tuple[str, str | None, bytes] = ("", None, b"")
_read_ahead: ContextVar[tuple[object, dict[str, bytes | None]] | None] = ContextVar("read_ahead", default=None)


class Backend(KeyValueStoreBackend):  # type: ignore[misc, unused-ignore]
    """The result backend of the URL schemes `stormo` and `stormos`. Its methods are Celery's interface, not this package's."""

    key_t = str
    supports_autoexpire = supports_native_join = supports_result_compression = True

    def __init__(self, app: Any = None, url: str | None = None, **options: Any) -> None:
        self._address: Address = parse_urls((url or "").split(";"))
        self.task_keyprefix = self._address.key("results/")
        self.group_keyprefix = self._address.key("groups/")
        self.chord_keyprefix = self._address.key("chords/")
        # The key, version and value of the last state other than a success that this backend has stored.
        self._last_state = _NO_STATE
        super().__init__(app=app, url=url, **options)

    def __reduce__(self, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None) -> Any:
        return super().__reduce__(args, {**(kwargs or {}), "url": self.url, "expires": self.expires})

    def as_uri(self, include_password: bool = False) -> str:
        return str(self.url) if include_password else self._address.public_url

    def exception_safe_to_retry(self, exc: Exception) -> bool:
        return isinstance(exc, OUTAGES)

    @cached_property
    def _client(self) -> Client:
        return client_of(self._address)

    @cached_property
    def _parts(self) -> Parts:
        return Parts(self._address, self._client)

    @property
    def _ttl(self) -> int | None:
        return min(max(1, math.ceil(self.expires)), TTL_MAX) if self.expires else None

    # Keys

    def get(self, key: str) -> bytes | None:
        if (known := _read_ahead.get()) and known[0] is self and key in known[1]:
            return known[1][key]
        return self._value(persist(lambda: self._client.get(key)))

    def mget(self, keys: list[str]) -> list[bytes | None]:
        entries = persist(lambda: self._client.get_many(keys))
        return [self._value(entries.get(key)) for key in keys]

    @contextmanager
    def having_read(self, task_ids: list[str]) -> Iterator[None]:
        """Serves this thread's reads of these results from one request."""
        keys = [self.get_key_for_task(task_id) for task_id in task_ids]
        token = _read_ahead.set((self, dict(zip(keys, self.mget(keys), strict=True))))
        try:
            yield
        finally:
            _read_ahead.reset(token)

    def set(self, key: str, value: str | bytes) -> None:
        self._write(Put(key, self._stored(value, self._ttl), ttl=self._ttl))

    def delete(self, key: str) -> None:
        if entry := persist(lambda: self._client.get(key)):
            self._parts.delete(entry.data)
            persist(lambda: self._client.delete(key))

    def _value(self, entry: Entry | None) -> bytes | None:
        while entry and (value := self._parts.load(entry.data)) is None:
            # A later state may have replaced the value, and deleted its parts.
            later = persist(partial(self._client.get, entry.key))
            entry = later if later and later.version != entry.version else None
        return value if entry else None

    def _stored(self, value: str | bytes, ttl: float | None) -> bytes:
        """Returns the value, or a reference to its parts."""
        data = value.encode() if isinstance(value, str) else value
        if len(data) > VALUE_BYTES_MAX:
            raise EncodeError(f"the result has {len(data):,} bytes, and Stormo stores at most {VALUE_BYTES_MAX:,}")
        with self._parts.storing(data, ttl) as stored:
            return stored

    def _write(self, put: Put | None) -> None:
        if put:
            persist(lambda: self._client.put(put.key, put.value, ttl=put.ttl))
            if self._last_state[0] == put.key:
                self._parts.delete(self._last_state[2])

    # Results

    def _store_result(self, task_id: str, result: Any, state: str, traceback: Any = None, request: Any = None, **_: Any) -> Any:
        put = self._result_write(task_id, result, state, traceback, request)
        if state == states.SUCCESS:
            self._write(put)
        else:
            persist(lambda: self._write_unless_successful(put))
        return result

    def _result_write(self, task_id: str, result: Any, state: str, traceback: Any, request: Any) -> Put:
        def encode(result: Any, traceback: Any, request: Any) -> bytes:
            meta = self._get_result_meta(result=result, state=state, traceback=traceback, request=request)
            return self._stored(self.encode({**meta, "task_id": str(task_id)}), self._ttl)

        try:
            value = encode(result, traceback, request)
        except EncodeError as error:
            # Celery fails a task whose result is refused, but nothing would replace a refused failure.
            if state not in states.EXCEPTION_STATES:
                raise
            value = encode(self.prepare_exception(error), None, None)
        return Put(self.get_key_for_task(task_id), value, ttl=self._ttl)

    def _write_unless_successful(self, put: Put) -> None:
        """Keeps a late report of another run, or of a revocation, from hiding a success. The first attempt needs no read."""
        assert isinstance(put.value, bytes)
        _, version, replaced = last if (last := self._last_state)[0] == put.key else _NO_STATE
        deadline = time.monotonic() + TIMEOUT
        while True:
            # The read settles an unknown outcome, which saves the writes of an idempotency key.
            with suppress(Conflict, *([OutcomeUnknown] if time.monotonic() < deadline else [])):
                version = self._client.put(
                    put.key, put.value, ttl=put.ttl, if_version=version, if_absent=not version, idempotency_key=False
                )
                break
            if not (entry := self._client.get(put.key)):
                version = None
                continue
            version = entry.version
            if entry.data == put.value:
                break
            if (value := self._value(entry)) and self.decode(value)["status"] == states.SUCCESS:
                self._parts.delete(put.value)
                return
            replaced = entry.data
        self._parts.delete(replaced)
        self._last_state = (put.key, version, put.value)

    def wait_for_pending(self, result: Any, callback: Any = None, propagate: bool = True, **options: Any) -> Any:
        self._ensure_not_eager()
        for _, meta in self.get_many([result.id], **options):
            result._maybe_set_cache(meta)
            # Celery passes a function that raises the error of a failed parent, which is the cause of this one.
            if meta["status"] in states.PROPAGATE_STATES and (check_parents := options.get("on_interval")):
                check_parents()
        return result.maybe_throw(propagate=propagate, callback=callback)

    def get_many(
        self,
        task_ids: Iterable[str],
        timeout: float | None = None,
        interval: float | None = None,
        no_ack: bool = True,
        on_message: Callable[[Meta], object] | None = None,
        on_interval: Callable[[], object] | None = None,
        max_iterations: int | None = None,
        READY_STATES: Collection[str] = states.READY_STATES,
    ) -> Iterator[tuple[str, Meta]]:
        """Yields results as they become ready, also through an outage. `on_message` gets each state that a read finds."""
        pending = {self.get_key_for_task(task_id): task_id for task_id in task_ids}
        for key, task_id in list(pending.items()):
            if (cached := self._cache.get(task_id)) and cached["status"] in READY_STATES:
                yield pending.pop(key), cached
        if not pending:
            return
        reader, versions = ChangeReader(client_of(self._address, SHORT_TIMEOUT)), dict[str, str]()
        for count, wait in enumerate(rounds(timeout, interval, on_interval), 1):
            try:
                entries = reader.read({key: versions.get(key) for key in pending}, 0 if max_iterations == 1 else wait)
                values = {key: self._value(entry) for key, entry in entries.items() if versions.get(key) != entry.version}
            except OUTAGES as error:
                if max_iterations:
                    raise
                log.warning("The read of results waits for the cluster: %s", error)
                continue
            versions = {key: entry.version for key, entry in entries.items()}
            for key, meta in ((key, self.decode_result(value)) for key, value in values.items() if value):
                if on_message:
                    on_message(meta)
                if meta["status"] in READY_STATES:
                    if meta["status"] == states.SUCCESS:
                        self._cache[pending[key]] = meta
                    yield pending.pop(key), meta
            if not pending or count == max_iterations:
                return

    # Chords

    def apply_chord(self, header_result_args: tuple[Any, ...], body: Any, **_: Any) -> None:
        """Saves the shape of a header with nested groups. A generator is left unread, so that its tasks start as it yields them."""
        group_id, members = header_result_args[:2]
        # A caller that sends a frozen chord again wants it to run again. A task does so only because it runs twice itself.
        if not is_in_task():
            self._chord(group_id).reset_if_done()
        if type(members) in (list, tuple) and any(isinstance(member, GroupResult) for member in members):
            header = self.app.GroupResult(*header_result_args)
            shape = self._stored(self.encode({"result": header.as_tuple()}), self._chord_ttl)
            self._write(Put(self.get_key_for_group(header.id), shape, ttl=self._chord_ttl))

    def set_chord_size(self, group_id: str, chord_size: int) -> None:
        self._chord(group_id).set_size(chord_size)

    def add_to_chord(self, group_id: str, result: Any) -> None:
        self._chord(group_id).grow()

    def mark_as_done(
        self, task_id: str, result: Any, request: Any = None, store_result: bool = True, state: str = states.SUCCESS
    ) -> None:
        """Stores a member's success only after its chord has counted it, because Celery may not run a successful task again."""
        if request and request.chord and request.group and store_result and not getattr(request, "ignore_result", False):
            self._join(
                request, state, result, self._result_write(task_id, self.encode_result(result, state), state, None, request)
            )
        else:
            super().mark_as_done(task_id, result, request=request, store_result=store_result, state=state)

    def on_chord_part_return(self, request: Any, state: str, result: Any, **_: Any) -> None:
        if request.id and request.group:
            self._join(request, state, result, None)

    @property
    def _chord_ttl(self) -> int | None:
        wanted = self.prepare_expires(self.app.conf.get("result_chord_expires"))
        return min(max(math.ceil(wanted), self._ttl or 0, CHORD_TTL_MIN), TTL_MAX) if wanted else None

    def _chord(self, group_id: str) -> Chord:
        return Chord(self._client, self._parts, self.get_key_for_chord(group_id), self._chord_ttl)

    def _join(self, request: Any, state: str, result: Any, stored: Put | None) -> None:
        """Reports a member's outcome, and starts or fails the body after the last. `stored` is the member's unwritten result."""
        chord, outcome = self._chord(request.group), self._outcome(request, state, result, is_stored=stored is not None)
        outcomes = chord.report(request.id, outcome, is_success=state == states.SUCCESS, size_min=size_min_of(request))
        if outcomes is None:
            self._write(stored)
            return
        self._start_body(chord, request, {task_id: self.decode(data) for task_id, data in outcomes.items()}, stored)
        chord.finish()

    def _outcome(self, request: Any, state: str, result: Any, is_stored: bool) -> bytes:
        def encode(value: Any) -> bytes:
            index = getattr(request, "group_index", None)
            outcome = {"index": index, "status": state, "result": self.encode_result(value, state), "stored": is_stored}
            return self._stored(self.encode(outcome), self._chord_ttl)

        try:
            return encode(result)
        except EncodeError as error:
            if state not in states.EXCEPTION_STATES:
                raise
            return encode(error)

    def _start_body(self, chord: Chord, request: Any, members: dict[str, Meta], stored: Put | None) -> None:
        order = sorted(members, key=lambda task_id: math.inf if members[task_id]["index"] is None else members[task_id]["index"])
        # The body and its error handlers may read the members' results, which follow their reports at once.
        with suppress(ResultTimeout):
            others = [task_id for task_id in order if members[task_id]["stored"] and task_id != request.id]
            list(self.get_many(others, timeout=self.app.conf.result_chord_join_timeout))
        values = {task_id: self.meta_from_decoded(members[task_id])["result"] for task_id in order}
        if failed := next((task_id for task_id in order if members[task_id]["status"] in states.PROPAGATE_STATES), None):
            self._write(stored)
            self._fail_chord(request, f"Dependency {failed} raised {values[failed]!r}", values[failed])
            return
        try:
            header = self.restore_group(request.group, cache=False)
            arguments = list(values.values()) if header is None else self._nest(header, values)
            with diverted(self._address, chord.send):
                self.app.signature(request.chord).delay(arguments)
            chord.flush(stored)
        except Exception as error:  # noqa: BLE001 (the body's result reports it)
            self._fail_chord(request, f"Callback error: {error!r}", error)
        self._write(stored)

    def _nest(self, node: Any, values: dict[str, Any]) -> Any:
        """Returns the members' values in the shape of a saved header."""
        if isinstance(node, GroupResult):
            return [self._nest(child, values) for child in node.results]
        if node.id in values:
            return values[node.id]
        with allow_join_result():
            return node.get(timeout=self.app.conf.result_chord_join_timeout)

    def _fail_chord(self, request: Any, reason: str, cause: BaseException) -> None:
        log.error("The chord %s has failed: %s", request.group, reason)
        # Celery takes the traceback from the exception that is being handled.
        try:
            raise ChordError(reason) from cause
        except ChordError as error:
            self.chord_error_from_stack(self.app.signature(request.chord), error)
