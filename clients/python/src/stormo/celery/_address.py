"""What a URL names: the gateways, the credentials, and the application's queues, topics and keys."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from urllib.parse import parse_qsl, unquote, urlsplit

from .._interruptions import reraise_interruption

PORT_DEFAULT = 8080
NAMESPACE_DEFAULT = "celery"
# Stormo's 200 bytes, less the longest suffix.
QUEUE_NAME_BYTES_MAX = 190

_FORM = "stormo://:TOKEN@HOST:PORT/NAMESPACE, or stormos://… for TLS"
_NAMESPACE = re.compile(r"[A-Za-z0-9_-]{1,64}")
# A dot stays only before a plain character and not at the start, so two dots always begin an escape or a suffix.
_ESCAPED = re.compile(r"[^A-Za-z0-9_.-]|^\.|\.(?![A-Za-z0-9_-])")


@dataclass(frozen=True)
class Address:
    """One application's place in a cluster. Queues and topics begin with `NAMESPACE.`, and keys with `NAMESPACE/`."""

    gateways: tuple[str, ...]
    namespace: str
    token: str | None = field(repr=False)
    ca: str | None

    @property
    def uses_tls(self) -> bool:
        return self.gateways[0].startswith("https:")

    @property
    def public_url(self) -> str:
        scheme, user = "stormos" if self.uses_tls else "stormo", ":**@" if self.token else ""
        return ";".join(f"{scheme}://{user}{urlsplit(gateway).netloc}/{self.namespace}" for gateway in self.gateways)

    def key(self, path: str) -> str:
        return f"{self.namespace}/{path}"

    def queue(self, name: str, level: int = 0) -> str:
        """Returns the queue, and its topic, for one level of priority of a Celery queue."""
        return self._named("", name) + (f"..p{level}" if level else "")

    def dead_letters(self, name: str) -> str:
        return f"{self.queue(name)}..rejected"

    def broadcasts(self, exchange: str) -> str:
        return self._named(".x.", exchange)

    def _named(self, kind: str, name: str) -> str:
        escaped = _ESCAPED.sub(lambda found: "".join(f"..{byte:02x}" for byte in found[0].encode()), name)
        if len(whole := f"{self.namespace}.{kind}{escaped}") > QUEUE_NAME_BYTES_MAX:
            raise ValueError(
                f"the name {name!r} is too long: Stormo would call it {whole!r}, and takes {QUEUE_NAME_BYTES_MAX} bytes"
            )
        return whole


def address_of(
    scheme: str, host: str | None, port: int | None, user: str | None, token: str | None, path: str, options: Mapping[str, str]
) -> Address:
    """Checks the parts of one URL. No message repeats a part that may be a misplaced token."""
    if scheme not in ("stormo", "stormos") or not host or "/" in host or port == 0:
        raise ValueError(f"expected a URL of the form {_FORM}")
    if user:
        raise ValueError(f"the URL has a user name; put a colon before the token: {_FORM}")
    if not _NAMESPACE.fullmatch(namespace := path.strip("/") or NAMESPACE_DEFAULT):
        raise ValueError("the URL's path must be a namespace of 1 to 64 letters, digits, '_' or '-'")
    if unknown := sorted(set(options) - {"ssl_ca_certs"}):
        raise ValueError(f"the URL has the unknown option {unknown[0]}; the only one is ssl_ca_certs")
    if options and scheme == "stormo":
        raise ValueError("ssl_ca_certs needs the scheme stormos://, because stormo:// is not encrypted")
    authority = f"{f'[{host}]' if ':' in host else host}:{port or PORT_DEFAULT}"
    return Address(
        (f"{'https' if scheme == 'stormos' else 'http'}://{authority}",), namespace, token or None, options.get("ssl_ca_certs")
    )


def parse_urls(urls: Sequence[str]) -> Address:
    """Reads the URLs of one cluster's gateways. The later ones may omit all but their scheme, host and port."""
    first, *others = map(_parse_url, urls)
    for other in others:
        if (
            other.uses_tls != first.uses_tls
            or other.token not in (None, first.token)
            or other.ca not in (None, first.ca)
            or other.namespace not in (NAMESPACE_DEFAULT, first.namespace)
        ):
            raise ValueError(f"the URL of {other.gateways[0]} differs from the first in its scheme, token, namespace or option")
    return replace(first, gateways=tuple(address.gateways[0] for address in (first, *others)))


def _parse_url(url: str) -> Address:
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError as error:
        reraise_interruption(error)
        raise ValueError(f"the URL's host or port is invalid: expected {_FORM}") from None
    token, options = unquote(parts.password or ""), dict(parse_qsl(parts.query))
    return address_of(parts.scheme, parts.hostname, port, parts.username, token, unquote(parts.path), options)
