"""Converts between Python values and the gateway's JSON documents."""

import base64
import json
import re
from collections.abc import Mapping
from datetime import datetime
from typing import Any
from urllib.parse import quote

Document = dict[str, Any]

_DECODER = json.JSONDecoder()
# Finds the end of a stored value. Python refuses to convert very long integers, which other clients may have stored.
_SKIPPER = json.JSONDecoder(parse_int=str)
_SPACE = re.compile(r"[ \t\r\n]*")
# The members that hold documents with stored values.
_LISTS = ("items", "records", "messages", "results", "reads")


def encode(document: object) -> bytes:
    return json.dumps(document, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()


def present(**members: object) -> Document:
    """Returns the members that are not None."""
    return {name: value for name, value in members.items() if value is not None}


def segment(name: str) -> str:
    """Escapes a name as one path segment. Dots are escaped too, because HTTP libraries resolve `.` and `..`."""
    return quote(name, safe="").replace(".", "%2E")


def to_base64(data: bytes | bytearray | memoryview) -> str:
    return base64.b64encode(data).decode()


def value_member(value: object, name: str = "value") -> Document:
    """Returns the member that stores bytes as they are, and any other value as JSON."""
    if isinstance(value, bytes | bytearray | memoryview):
        return {f"{name}_base64": to_base64(value)}
    return {name: value}


def stored_bytes(document: Mapping[str, Any]) -> bytes:
    """Returns the stored value of a document that `parse` has read."""
    if "value_base64" in document:
        return base64.b64decode(document["value_base64"])
    text: str = document["value"]
    return text.encode()


def decode_value(data: bytes) -> Any:
    """Returns the JSON value of `data`, or `data` itself if it is not JSON."""
    try:
        return json.loads(data.decode(), parse_constant=_refuse_constant)
    except (ValueError, RecursionError):
        return data


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


def text_or_bytes(data: bytes) -> str | bytes:
    try:
        return data.decode()
    except UnicodeDecodeError:
        return data


def parse_time(text: str) -> datetime:
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


def optional_time(document: Mapping[str, Any], name: str) -> datetime | None:
    text = document.get(name)
    return parse_time(text) if text else None


def parse(body: bytes) -> Document:
    """Parses a JSON object, but leaves each stored `value` as its source text. Raises ValueError for any other body.

    The gateway embeds stored bytes that are valid JSON verbatim, so only the source text restores them exactly.
    """
    text = body.decode()
    return _parse_object(text, 0)[0]


def _skip_space(text: str, at: int) -> int:
    space = _SPACE.match(text, at)
    return space.end() if space else at


def _skip(text: str, at: int, mark: str) -> int:
    at = _skip_space(text, at)
    if not text.startswith(mark, at):
        raise ValueError(f"expected {mark!r} at character {at}")
    return at + 1


def _parse_object(text: str, at: int) -> tuple[Document, int]:
    document: Document = {}
    at = _skip(text, at, "{")
    while not text.startswith("}", at := _skip_space(text, at)):
        if document:
            at = _skip_space(text, _skip(text, at, ","))
        name, at = _DECODER.raw_decode(text, at)
        start = _skip(text, at, ":")
        at = _skip_space(text, start)
        if name == "value":
            at = _skip_space(text, _SKIPPER.raw_decode(text, at)[1])
            document[name] = text[start:at]
        elif name in _LISTS and text.startswith("[", at):
            document[name], at = _parse_list(text, at + 1)
        else:
            document[name], at = _DECODER.raw_decode(text, at)
    return document, at + 1


def _parse_list(text: str, at: int) -> tuple[list[Document], int]:
    documents: list[Document] = []
    while not text.startswith("]", at := _skip_space(text, at)):
        document, at = _parse_object(text, _skip(text, at, ",") if documents else at)
        documents.append(document)
    return documents, at + 1
