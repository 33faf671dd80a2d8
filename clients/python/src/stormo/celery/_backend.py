"""Celery's result backend: results are keys that expire, and a transaction starts a chord's body."""

import math
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from functools import cached_property
from typing import Any, TypeAlias

from .. import Client, Conflict, Put
from ._address import Address, parse_urls
from ._chords import Chord
from ._libraries import ChordError, EncodeError, GroupResult, KeyValueStoreBackend, ResultTimeout, allow_join_result, states
from ._polling import polls
from ._requests import OUTAGES, SHORT_TIMEOUT, client_of, is_in_task, log, persist
from ._sending import diverted

Meta: TypeAlias = dict[str, Any]

# A value of this size also fits into a chord's transaction.
RESULT_BYTES_MAX = 1_000_000
# All durations are seconds.
TTL_MAX = 3653 * 86_400
# A chord's keys last at least as long as its members can wait in a queue.
CHORD_TTL_MIN = 7 * 86_400


class Backend(KeyValueStoreBackend):  # type: ignore[misc, unused-ignore]
    """The result backend of the URL schemes `stormo` and `stormos`. Its methods are Celery's interface, not this package's."""

    key_t = str
    supports_autoexpire = supports_native_join = supports_result_compression = True

    def __init__(self, app: Any = None, url: str | None = None, **options: Any) -> None:
        self._address: Address = parse_urls((url or "").split(";"))
        self.task_keyprefix = self._address.key("results/")
        self.group_keyprefix = self._address.key("groups/")
        self.chord_keyprefix = self._address.key("chords/")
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

    @property
    def _ttl(self) -> int | None:
        return min(max(1, math.ceil(self.expires)), TTL_MAX) if self.expires else None

    # Keys

    def get(self, key: str) -> bytes | None:
        entry = persist(lambda: self._client.get(key))
        return entry.data if entry else None

    def mget(self, keys: list[str]) -> dict[str, bytes]:
        return {key: entry.data for key, entry in persist(lambda: self._client.get_many(keys)).items()}

    def set(self, key: str, value: str | bytes) -> None:
        self._write(Put(key, _checked(value), ttl=self._ttl))

    def delete(self, key: str) -> None:
        persist(lambda: self._client.delete(key))

    def _write(self, put: Put | None) -> None:
        if put:
            persist(lambda: self._client.put(put.key, put.value, ttl=put.ttl))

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
            return _checked(self.encode({**meta, "task_id": str(task_id)}))

        try:
            value = encode(result, traceback, request)
        except EncodeError as error:
            # Celery fails a task whose result is refused, but nothing would replace a refused failure.
            if state not in states.EXCEPTION_STATES:
                raise
            value = encode(self.prepare_exception(error), None, None)
        return Put(self.get_key_for_task(task_id), value, ttl=self._ttl)

    def _write_unless_successful(self, put: Put) -> None:
        """Keeps a late report of another run, or of a revocation, from hiding a success."""
        while True:
            entry = self._client.get(put.key)
            if entry and (entry.data == put.value or self.decode(entry.data)["status"] == states.SUCCESS):
                return
            with suppress(Conflict):
                self._client.put(
                    put.key, put.value, ttl=put.ttl, if_version=entry.version if entry else None, if_absent=not entry
                )
                return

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
        client, versions = client_of(self._address, SHORT_TIMEOUT), dict[str, str]()
        for count, _ in enumerate(polls(timeout, interval, on_interval), 1):
            try:
                entries = client.get_many(pending)
            except OUTAGES as error:
                if max_iterations:
                    raise
                log.warning("The read of results waits for the cluster: %s", error)
                continue
            for key, entry in entries.items():
                if versions.get(key) == entry.version:
                    continue
                versions[key], meta = entry.version, self.decode_result(entry.data)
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
            self._write(
                Put(self.get_key_for_group(header.id), _checked(self.encode({"result": header.as_tuple()})), ttl=self._chord_ttl)
            )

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
        return Chord(self._client, self.get_key_for_chord(group_id), self._chord_ttl)

    def _join(self, request: Any, state: str, result: Any, stored: Put | None) -> None:
        """Reports a member's outcome, and starts or fails the body after the last. `stored` is the member's unwritten result."""
        chord, outcome = self._chord(request.group), self._outcome(request, state, result, is_stored=stored is not None)
        if (outcomes := chord.report(request.id, outcome, is_success=state == states.SUCCESS)) is None:
            self._write(stored)
            return
        self._start_body(chord, request, {task_id: self.decode(data) for task_id, data in outcomes.items()}, stored)
        chord.finish()

    def _outcome(self, request: Any, state: str, result: Any, is_stored: bool) -> bytes:
        def encode(value: Any) -> bytes:
            index = getattr(request, "group_index", None)
            return _checked(
                self.encode({"index": index, "status": state, "result": self.encode_result(value, state), "stored": is_stored})
            )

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


def _checked(value: str | bytes) -> bytes:
    data = value.encode() if isinstance(value, str) else value
    if len(data) > RESULT_BYTES_MAX:
        raise EncodeError(f"the result has {len(data):,} bytes, and Stormo stores at most {RESULT_BYTES_MAX:,}")
    return data
