"""HTTP/1.1 messages as bytes, without I/O. llhttp parses the responses."""

from urllib.parse import quote, urlsplit

import httptools

from ._effects import Response, Send

# A gateway's largest response has 4 MiB of values and one more value, each up to eight times as long in JSON.
RESPONSE_BYTES_MAX = 256 << 20


class Endpoint:
    """The parts of a gateway's URL."""

    def __init__(self, url: str) -> None:
        parts = urlsplit(url)
        self.uses_tls = parts.scheme == "https"
        self.host = parts.hostname or ""
        self.port = parts.port or (443 if self.uses_tls else 80)
        self._prefix = quote(parts.path, safe="/%:@!$&'()*+;=")
        name = self.host if self.host.isascii() else self.host.encode("idna").decode()
        self._authority = (f"[{name}]" if ":" in name else name) + (f":{parts.port}" if parts.port else "")

    def frame(self, send: Send) -> bytes:
        """Returns a whole request. The core has escaped its target and checked its headers."""
        head = f"{send.method} {self._prefix}{send.target} HTTP/1.1\r\nHost: {self._authority}\r\nAccept-Encoding: identity\r\n"
        for name, value in send.headers.items():
            head += f"{name}: {value}\r\n"
        if send.method == "GET":
            return f"{head}\r\n".encode()
        body = send.body or b""
        return f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body


class _Unrequested(Exception):
    """A response arrived without a request."""


class ResponseReader:
    """Reads the responses of one connection. It raises ConnectionError for bytes that are not the expected response."""

    def __init__(self) -> None:
        self._parser = httptools.HttpResponseParser(self)
        self._headers: dict[bytes, bytes] = {}
        self._chunks: list[bytes] = []
        self._status = 0
        self._may_stream = False
        # The bytes that arrived since the body was last taken.
        self.buffered = 0
        self.is_stream = False
        self.is_complete = True
        self.is_reusable = False

    def expect(self, may_stream: bool) -> None:
        # A call that a signal handler has ended may have left its body here.
        self._status, self._may_stream, self._chunks = 0, may_stream, []
        self.is_stream = self.is_complete = self.is_reusable = False

    def feed(self, data: bytes | memoryview) -> None:
        """Empty data marks the end of the connection, which only a body without a stated length may end with."""
        if not data:
            if not self._status or b"content-length" in self._headers or b"transfer-encoding" in self._headers:
                raise ConnectionError("the connection closed before the response was complete")
            self.is_complete = True
            return
        self.buffered += len(data)
        if self.buffered > RESPONSE_BYTES_MAX:
            raise ConnectionError(f"the response has more than {RESPONSE_BYTES_MAX} bytes")
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            self.is_reusable = False
            # The parser wraps whatever is raised while it calls back, such as the exception of a signal handler.
            cause = error.__context__ if isinstance(error, httptools.HttpParserCallbackError) else None
            if cause is not None and not isinstance(cause, _Unrequested):
                raise cause from None
            if not self.is_complete:
                raise ConnectionError(f"the response is not valid HTTP: {error}") from error

    def take_body(self) -> bytes:
        body, self._chunks, self.buffered = b"".join(self._chunks), [], 0
        return body

    def response(self, connection: object) -> Response:
        if self.is_stream:
            return Response(self._status, None, b"", connection)
        return Response(self._status, self._header(b"retry-after"), self.take_body(), None, self._header(b"stormo-time"))

    def _header(self, name: bytes) -> str | None:
        value = self._headers.get(name)
        return value.decode("latin-1") if value else None

    # The parser calls the following methods.

    def on_message_begin(self) -> None:
        if self.is_complete:
            raise _Unrequested
        self._headers = {}

    def on_header(self, name: bytes, value: bytes) -> None:
        self._headers[name.lower()] = value

    def on_headers_complete(self) -> None:
        status = self._parser.get_status_code()
        # An interim response precedes the real one.
        self._status = status if status >= 200 else 0
        if self._may_stream and status == 200:
            self.is_stream = self._headers.get(b"content-type", b"").startswith(b"text/event-stream")

    def on_body(self, chunk: bytes) -> None:
        self._chunks.append(chunk)

    def on_message_complete(self) -> None:
        if self._status:
            self.is_complete = True
            self.is_reusable = self._parser.should_keep_alive() and not self.is_stream
