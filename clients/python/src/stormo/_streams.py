"""Server-Sent Events that continue at any gateway."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Protocol, TypeVar

from ._documents import Document, parse, parse_time, present
from ._effects import Close, Disconnected, Emit, Plan, Read, Source, Wait, with_cleanup
from ._errors import Refused, StormoError
from ._interruptions import reraise_interruption
from ._session import Request, Safety, Session, check_header, log, pause

T_co = TypeVar("T_co", covariant=True)
T = TypeVar("T")

# A value of 1 MiB takes at most 8 MiB as JSON.
EVENT_BYTES_MAX = 16 << 20
# A stream that opens within so many seconds has begun at once: at its first attempt, or after a failed one.
PROMPT_OPENING = 0.5
PROMPT_FAILOVER = 0.05
# The shortest lifetime of a ticket, in seconds.
TICKET_TTL_MIN = 1


@dataclass(frozen=True)
class ServerEvent:
    # Empty for a block that only announces a position.
    name: str
    id: str | None
    document: Document


@dataclass(frozen=True)
class StreamTicket:
    """`url` opens a stream at the gateway that issued it, and `path` does so at any other address of the cluster."""

    url: str
    path: str
    expires_at: datetime


def stream_ticket(session: Session, path: str, *, ttl: float | None = None, timeout: float | None = None) -> Plan[StreamTicket]:
    """Lets a browser open one stream, such as `/watch?prefix=a/`, with this client's rights: for `ttl` seconds, or an hour."""
    session = session.limited(timeout)
    reply = yield from session.send(Request("POST", "/stream-tickets", Safety.READ, present(path=path, ttl_sec=ttl)))
    return StreamTicket(reply.gateway + reply.document["url"], reply.document["url"], parse_time(reply.document["expires_at"]))


class EventParser:
    """Splits the bytes of one connection into events. It drops an unfinished event, and with it that event's id."""

    def __init__(self) -> None:
        self._unparsed = bytearray()

    def feed(self, chunk: bytes) -> list[ServerEvent]:
        searched = max(0, len(self._unparsed) - 1)
        self._unparsed += chunk
        end = self._unparsed.rfind(b"\n\n", searched)
        if end < 0:
            if len(self._unparsed) > EVENT_BYTES_MAX:
                raise StormoError(f"an event has more than {EVENT_BYTES_MAX} bytes")
            return []
        blocks = bytes(self._unparsed[:end]).split(b"\n\n")
        del self._unparsed[: end + 2]
        return [self._event(block) for block in blocks]

    @staticmethod
    def _event(block: bytes) -> ServerEvent:
        fields = {name: value.removeprefix(b" ") for name, _, value in (line.partition(b":") for line in block.split(b"\n"))}
        try:
            position = fields[b"id"].decode() if b"id" in fields else None
            return ServerEvent(fields.get(b"event", b"").decode(), position, parse(fields.get(b"data", b"{}")))
        except ValueError as error:
            reraise_interruption(error)
            raise StormoError(f"the gateway sent a malformed event: {error}") from error


class Subscription(Protocol[T_co]):
    """The state of one stream across its connections."""

    def resume_position(self) -> str | None:
        """Returns the Last-Event-ID for a new connection."""

    def translate(self, event: ServerEvent) -> Sequence[T_co]:
        """Returns the items that the application gets for an event. Unknown events have none."""


def subscribe(
    session: Session, path: str, query: Mapping[str, object], subscription: Subscription[T], *, starts_now: bool = False
) -> Source[T]:
    """Emits a stream's items without end, and reconnects whenever its connection ends.

    With `starts_now`, a connection without a position begins at its own opening. If that is late, it is replaced by one that
    begins at the first iteration.
    """
    failures, began_at, start, is_first_connection = 0, session.runtime.now(), None, True
    while True:
        if (position := subscription.resume_position()) is None:
            position = start
        headers = {} if position is None else {"Last-Event-ID": check_header("after", position)}
        request = Request("GET", path, Safety.READ, query=query, headers=headers, streams=True)
        reply = yield from session.outlast(f"the stream {path}", partial(session.send, request))
        opened_at = session.runtime.now()
        delay_max = PROMPT_OPENING if is_first_connection and reply.is_first_attempt else PROMPT_FAILOVER
        is_first_connection = False
        if starts_now and position is None and opened_at - began_at > delay_max:
            yield Close(reply.stream)
            start, starts_now = (yield from _position_at(session, path, began_at)), False
            continue
        try:
            yield from with_cleanup(_emit_items(reply.stream, subscription.translate), partial(_close, reply.stream))
        except Disconnected as failure:
            log.info("the stream %s reconnects: %s", path, failure)
        # A gateway ends a stream that it cannot serve, but would accept it again.
        session.leave(reply.gateway)
        # Only connections that end at once make the pause grow.
        failures = failures + 1 if session.runtime.now() - opened_at < 1 else 0
        yield Wait(pause(failures))


def _position_at(session: Session, path: str, moment: float) -> Plan[str | None]:
    """Returns the position of the whole second in which the monotonic `moment` lies.

    A ticket's expiry shows the cluster's time of day. This host's clock, `Date` and `Stormo-Time` can each differ from that.
    """
    try:
        ticket = yield from session.outlast(f"the stream {path}", partial(stream_ticket, session, path, ttl=TICKET_TTL_MIN))
    except Refused as error:
        log.warning("the stream %s skips what was published while it connected: %s", path, error)
        return None
    return f"@{math.floor(ticket.expires_at.timestamp() - TICKET_TTL_MIN - (session.runtime.now() - moment))}"


def _emit_items(stream: object, translate: Callable[[ServerEvent], Sequence[T]]) -> Source[T]:
    parser = EventParser()
    while chunk := (yield Read(stream)):
        for event in parser.feed(chunk):
            for item in translate(event):
                yield Emit(item)


def _close(stream: object) -> Plan[None]:
    yield Close(stream)
