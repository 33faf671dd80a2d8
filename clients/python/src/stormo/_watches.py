"""Following the keys under a prefix."""

from dataclasses import dataclass
from typing import Any, Literal

from ._documents import decode_value
from ._effects import Source
from ._keys import Entry, entry_of
from ._session import Session
from ._streams import ServerEvent, subscribe


@dataclass(frozen=True)
class KeyEvent:
    """An event of `watch`.

    put: `key` now has `entry`.
    delete: `key` was deleted or has expired.
    synced: the events so far make up the complete state.
    reset: forget all keys; the complete state follows again, and then `synced`.
    """

    kind: Literal["put", "delete", "synced", "reset"]
    key: str = ""
    entry: Entry | None = None


class _Events:
    def __init__(self) -> None:
        self._position: str | None = None
        self._is_synced = False
        self._has_keys = False
        self._must_reset = False

    def resume_position(self) -> str | None:
        # An interrupted initial state starts again, and would not mention a key that was deleted meanwhile.
        self._must_reset = self._has_keys and not self._is_synced
        return self._position if self._is_synced else None

    def translate(self, event: ServerEvent) -> list[KeyEvent]:
        self._position = event.id or self._position
        events = []
        if event.name == "reset" or self._must_reset:
            self._is_synced = self._has_keys = self._must_reset = False
            events.append(KeyEvent("reset"))
        if event.name == "put":
            self._has_keys = True
            events.append(KeyEvent("put", event.document["key"], entry_of(event.document)))
        elif event.name == "delete":
            events.append(KeyEvent("delete", event.document["key"]))
        # The gateway repeats `synced` on every connection.
        elif event.name == "synced" and not self._is_synced:
            self._is_synced = True
            events.append(KeyEvent("synced"))
        return events


class _Snapshots:
    def __init__(self) -> None:
        self._events = _Events()
        self._entries: dict[str, Entry] = {}
        self._is_synced = False
        self._emitted: dict[str, bytes] | None = None

    def resume_position(self) -> str | None:
        return self._events.resume_position()

    def translate(self, event: ServerEvent) -> list[dict[str, Any]]:
        changes = self._events.translate(event)
        for change in changes:
            if change.entry:
                self._entries[change.key] = change.entry
            elif change.kind == "delete":
                self._entries.pop(change.key, None)
            elif change.kind == "reset":
                self._entries, self._is_synced = {}, False
            else:
                self._is_synced = True
        if not changes or not self._is_synced:
            return []
        state = {key: entry.data for key, entry in self._entries.items()}
        if state == self._emitted:
            return []
        self._emitted = state
        return [{key: decode_value(data) for key, data in sorted(state.items())}]


def watch(session: Session, prefix: str = "") -> Source[KeyEvent]:
    """Yields the keys under a prefix, then `synced`, then their changes. Quick successive changes of a key may merge."""
    return subscribe(session, "/watch", {"prefix": prefix, "synced": "true"}, _Events())


def watch_key(session: Session, key: str) -> Source[KeyEvent]:
    """Works like `watch`, for exactly one key."""
    return subscribe(session, "/watch", {"key": key, "synced": "true"}, _Events())


def snapshots(session: Session, prefix: str = "") -> Source[dict[str, Any]]:
    """Yields a new dictionary of all values under a prefix: once they are complete, and after each change."""
    return subscribe(session, "/watch", {"prefix": prefix, "synced": "true"}, _Snapshots())
