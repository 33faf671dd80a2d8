"""Converts between Python values and the gateway's JSON documents."""

import base64
import json
import re
from collections.abc import Mapping
from datetime import datetime
from json.encoder import encode_basestring
from typing import Any, TypeVar
from urllib.parse import quote

from ._interruptions import reraise_interruption

T = TypeVar("T")
Document = dict[str, Any]


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))
_DECODER = json.JSONDecoder(parse_constant=_refuse_constant)
# Finds the end of a stored value. Python refuses to convert very long integers, which other clients may have stored.
_SKIPPER = json.JSONDecoder(parse_int=str)
_SPACES = " \t\r\n"
# Within a string every quote has a backslash before it, so this matches only a member's name.
_VALUE_NAME = re.compile(r'"value"(?<!\\"value")[ \t\r\n]*:([ \t\r\n]*)')
_PLAIN_SEGMENT = re.compile(r"[A-Za-z0-9_~-]*")
# The members that hold documents with stored values.
_LISTS = ("items", "records", "messages", "results", "reads")


def encode(document: object) -> bytes:
    return _ENCODER.encode(document).encode()


def encode_value(value: object) -> bytes:
    """Returns `encode(value_member(value))`, in less time."""
    if isinstance(value, (bytes, bytearray, memoryview)):
        return b'{"value_base64":"%b"}' % base64.b64encode(value)
    return b'{"value":%b}' % _ENCODER.encode(value).encode()


def encode_text(text: str) -> bytes:
    return encode_basestring(text).encode()


def present(**members: object) -> Document:
    """Returns the members that are not None."""
    return {name: value for name, value in members.items() if value is not None}


def exact(argument: T) -> T:
    """Returns the plain text or number that an instance of a subclass holds, which is also what JSON encodes.

    A subclass, such as an enum, may print, compare and hash as something else. Every argument passes through here before it
    becomes part of a URL or a header, or the key of a cache.
    """
    if type(argument) is str:
        return argument
    plain: Any = argument
    if isinstance(plain, str):
        plain = str.__str__(plain)
    elif isinstance(plain, int) and not isinstance(plain, bool):
        plain = int.__int__(plain)
    elif isinstance(plain, float):
        plain = float.__float__(plain)
    result: T = plain
    return result


def segment(name: str) -> str:
    """Escapes a name as one path segment. Dots are escaped too, because HTTP libraries resolve `.` and `..`."""
    name = exact(name)
    if isinstance(name, str) and _PLAIN_SEGMENT.fullmatch(name):
        return name
    return quote(name, safe="").replace(".", "%2E")


def to_base64(data: bytes | bytearray | memoryview) -> str:
    return base64.b64encode(data).decode()


def value_member(value: object, name: str = "value") -> Document:
    """Returns the member that stores bytes as they are, and any other value as JSON."""
    if isinstance(value, (bytes, bytearray, memoryview)):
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
        value, end = _DECODER.raw_decode(text := data.decode().strip(_SPACES))
    except (ValueError, RecursionError) as error:
        reraise_interruption(error)
        return data
    return value if end == len(text) else data


def from_fields(kind: type[T], fields: Document) -> T:
    """Makes a frozen dataclass from all its fields. Its own initializer would make a slow call for each."""
    made = object.__new__(kind)
    object.__setattr__(made, "__dict__", fields)
    return made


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
    text, count = body.decode().strip(_SPACES), 0
    if '"value"' in text:
        text, count = _quote_values(text)
    document, end = _DECODER.raw_decode(text)
    if end < len(text) or not isinstance(document, dict):
        raise ValueError("expected one JSON object")
    if count > ("value" in document):
        holders = _value_holders(document)
        if count > len(holders):
            _unquote_values(document, {id(holder) for holder in holders})
    return document


def with_decoded_values(problem: Document) -> Document:
    """Turns the source texts of a parsed document into values, for a document that the application reads itself."""
    for holder in _value_holders(problem):
        holder["value"] = decode_value(holder["value"].encode())
    return problem


def _quote_values(text: str) -> tuple[str, int]:
    """Replaces each outermost member named `value` by a string of its source text, and counts them."""
    parts: list[str] = []
    end = 0
    while name := _VALUE_NAME.search(text, end):
        start, first = name.span(1)
        parts.append(text[end:start])
        end = _SKIPPER.raw_decode(text, first)[1]
        while end < len(text) and text[end] in _SPACES:
            end += 1
        parts.append(encode_basestring(text[start:end]))
    return "".join(parts) + text[end:], len(parts) // 2


def _value_holders(document: Document) -> list[Document]:
    lists = [[document], *(items for name in _LISTS if isinstance(items := document.get(name), list))]
    return [item for items in lists for item in items if isinstance(item, dict) and "value" in item]


def _unquote_values(part: object, holders: set[int]) -> None:
    """Restores the members that are named `value` and are no stored value, such as a record's header."""
    if isinstance(part, list):
        for item in part:
            _unquote_values(item, holders)
    elif isinstance(part, dict):
        for member in part.values():
            _unquote_values(member, holders)
        if "value" in part and id(part) not in holders:
            part["value"] = _DECODER.decode(part["value"])
