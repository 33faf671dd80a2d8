"""The certificate authorities that a client trusts."""

import os
import ssl
import threading
from dataclasses import dataclass
from typing import TypeAlias

from ._interruptions import SuppressOwn, reraise_interruption

Authority: TypeAlias = str | os.PathLike[str] | ssl.SSLContext | None


@dataclass(frozen=True)
class AuthorityFile:
    """The content stands in for a file that has been removed since."""

    path: str
    content: bytes

    def make_context(self) -> ssl.SSLContext:
        try:
            return ssl.create_default_context(cafile=self.path)
        except OSError as error:
            reraise_interruption(error)
            return ssl.create_default_context(cadata=self.content.decode("ascii", "ignore"))


def _read_file(path: str) -> AuthorityFile:
    """Raises OSError unless the file has a certificate."""
    with open(path, "rb") as file:
        content = file.read()
    ssl.create_default_context(cafile=path)
    return AuthorityFile(path, content)


def check_authority(ca: Authority) -> AuthorityFile | ssl.SSLContext | None:
    if not isinstance(ca, str | bytes | os.PathLike):
        # gevent replaces the class of contexts, so its name cannot identify one.
        if ca is not None and not hasattr(ca, "wrap_socket"):
            raise TypeError(f"ca must be a file's name or an ssl.SSLContext, not {type(ca).__name__}")
        return ca
    try:
        return _read_file(os.path.abspath(ca)) if ca else None
    except OSError as error:
        reraise_interruption(error)
        raise ValueError(f"cannot read the certificate authority {ca}: {error}") from error


class Trust:
    """Makes its context at the first TLS connection: the system's authorities take 80 ms to load, and gevent may patch `ssl` first."""

    def __init__(self, authority: AuthorityFile | ssl.SSLContext | None) -> None:
        self._file = authority if isinstance(authority, AuthorityFile) else None
        self._context = None if isinstance(authority, AuthorityFile) else authority
        self._mutex = threading.Lock()

    def context(self) -> ssl.SSLContext:
        with self._mutex:
            if self._context is None:
                self._context = self._file.make_context() if self._file else ssl.create_default_context()
            return self._context

    def reload(self, refusing: ssl.SSLContext) -> bool:
        """Reads the file again after a context has refused a certificate. Returns whether the next context is another one."""
        with self._mutex, SuppressOwn(OSError):
            if self._file and self._context is refusing and (present := _read_file(self._file.path)) != self._file:
                self._file, self._context = present, None
        return self._context is not refusing
