"""Stores a value that exceeds Stormo's limit as parts in keys. A short reference then takes the value's place."""

import math
import re
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial

from .. import Client, OutcomeUnknown, StormoError
from .._errors import error_of
from ._address import Address
from ._requests import persist

VALUE_BYTES_MAX = 64_000_000
# The largest value that is stored in one piece. It also fits into a chord's transaction.
WHOLE_BYTES_MAX = 1_040_000
# The same for a delayed record, whose limit includes its key.
DELAYED_BYTES_MAX = 999_000
PART_BYTES = 700_000
# The seconds by which parts outlast their reference, which is written after them.
TTL_MARGIN = 3600
TTL_MAX = 3653 * 86_400

# The first member is the format's version.
_REFERENCE = re.compile(rb'\{"stormo_parts":1,"name":"([0-9a-f]{32})","bytes":([0-9]{1,8})\}')


def is_reference(data: bytes) -> bool:
    return _REFERENCE.fullmatch(data) is not None


class Parts:
    """The keys are `parts/NAME/N`. The parts of a queued message never expire, and `parts-of/NAME` says where it waits."""

    def __init__(self, address: Address, client: Client) -> None:
        self._address = address
        self._client = client

    @contextmanager
    def storing(self, data: bytes, ttl: float | None = None, place: object = None, whole_max: int = WHOLE_BYTES_MAX) -> Iterator[bytes]:
        """Yields what to write for `data`. The parts are deleted if that write certainly fails."""
        if len(data) <= whole_max:
            yield data
            return
        if len(data) > VALUE_BYTES_MAX:
            detail = f"the message has {len(data):,} bytes, and Stormo stores at most {VALUE_BYTES_MAX:,}"
            raise error_of(413, {"code": "body_too_large", "detail": detail})
        name, is_whole = uuid.uuid4().hex, False
        try:
            self._write(name, data, ttl and min(ttl + TTL_MARGIN, TTL_MAX), place)
            is_whole = True
            yield b'{"stormo_parts":1,"name":"%b","bytes":%d}' % (name.encode(), len(data))
        except StormoError as error:
            if not (is_whole and isinstance(error, OutcomeUnknown)):
                with suppress(StormoError):
                    self.delete_named(name)
            raise

    def load(self, data: bytes) -> bytes | None:
        """Returns the value that was stored as `data`, or None if its parts are gone."""
        if not (reference := _REFERENCE.fullmatch(data)):
            return data
        prefix, length, parts = self._prefix(reference[1].decode()), int(reference[2]), []
        for index in range(math.ceil(length / PART_BYTES)):
            if not (entry := persist(partial(self._client.get, f"{prefix}{index}"))):
                return None
            parts.append(entry.data)
        return b"".join(parts) if sum(map(len, parts)) == length else None

    def delete(self, data: bytes) -> None:
        if reference := _REFERENCE.fullmatch(data):
            persist(lambda: self.delete_named(reference[1].decode()))

    def delete_named(self, name: str) -> None:
        self._client.delete_prefix(self._prefix(name))
        self._client.delete(self._address.key(f"parts-of/{name}"))

    def _write(self, name: str, data: bytes, ttl: float | None, place: object) -> None:
        if place:
            persist(lambda: self._client.put(self._address.key(f"parts-of/{name}"), place))
        for index, start in enumerate(range(0, len(data), PART_BYTES)):
            persist(partial(self._client.put, f"{self._prefix(name)}{index}", data[start : start + PART_BYTES], ttl=ttl))

    def _prefix(self, name: str) -> str:
        return self._address.key(f"parts/{name}/")
