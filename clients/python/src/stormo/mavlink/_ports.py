"""The connections to a vehicle: UDP, TCP and serial. Each method raises OSError if its connection fails."""

import re
import select
import socket
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Protocol

import serial  # type: ignore[import-not-found, import-untyped, unused-ignore]

FORMS = "udpin:HOST:PORT, udpout:HOST:PORT, tcp:HOST:PORT or serial:DEVICE:BAUD"
# Longer than an Ethernet frame. The rest of a longer datagram is dropped.
_READ_MAX = 4096
_BLOCK_MAX_S = 2.0


class Port(Protocol):
    def read(self, timeout_s: float) -> tuple[bytes, str] | None:
        """Returns bytes and the name of their sender, or None after the timeout."""

    def write(self, data: bytes, receiver: str | None) -> None:
        """Sends to the sender of that name. A port with a fixed peer ignores the name."""

    def close(self) -> None: ...


class _Listener:
    def __init__(self, host: str, port: int) -> None:
        self._socket = _datagram_socket(host, port, socket.socket.bind)

    def read(self, timeout_s: float) -> tuple[bytes, str] | None:
        if not select.select([self._socket], [], [], timeout_s)[0]:
            return None
        data, (host, port, *_) = self._socket.recvfrom(_READ_MAX)
        return data, f"{host}:{port}"

    def write(self, data: bytes, receiver: str | None) -> None:
        if receiver:
            host, _, port = receiver.rpartition(":")
            self._socket.sendto(data, (host, int(port)))

    def close(self) -> None:
        self._socket.close()


class _Connection:
    def __init__(self, host: str, port: int, *, is_stream: bool) -> None:
        self._name, self._is_stream = f"{host}:{port}", is_stream
        if is_stream:
            self._socket = socket.create_connection((host, port), _BLOCK_MAX_S)
        else:
            self._socket = _datagram_socket(host, port, socket.socket.connect)

    def read(self, timeout_s: float) -> tuple[bytes, str] | None:
        # A refused datagram only means that the vehicle is not up, which the missing heartbeat reports.
        with suppress(ConnectionRefusedError):
            if select.select([self._socket], [], [], timeout_s)[0]:
                data = self._socket.recv(_READ_MAX)
                if not data and self._is_stream:
                    raise ConnectionError("the vehicle closed the connection")
                return data, self._name
        return None

    def write(self, data: bytes, receiver: str | None) -> None:
        with suppress(ConnectionRefusedError):
            self._socket.sendall(data)

    def close(self) -> None:
        self._socket.close()


class _Serial:
    def __init__(self, device: str, baud: int) -> None:
        self._name = device
        self._device = serial.Serial(device, baud, timeout=0, write_timeout=_BLOCK_MAX_S, exclusive=True)

    def read(self, timeout_s: float) -> tuple[bytes, str] | None:
        return (self._device.read(_READ_MAX), self._name) if select.select([self._device], [], [], timeout_s)[0] else None

    def write(self, data: bytes, receiver: str | None) -> None:
        self._device.write(data)

    def close(self) -> None:
        self._device.close()


def _datagram_socket(host: str, port: int, attach: Callable[[socket.socket, tuple[str, int]], None]) -> socket.socket:
    result = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_DGRAM)
    try:
        result.settimeout(_BLOCK_MAX_S)
        attach(result, (host, port))
    except OSError:
        result.close()
        raise
    return result


def port_opener(address: str) -> Callable[[], Port]:
    """Returns a function that opens the port. Raises ValueError for an address of another form."""
    parts = re.fullmatch(r"(udpin|udpout|tcp|serial):(?://)?(.+):([1-9][0-9]{0,6})", address)
    if not parts or (parts[1] != "serial" and int(parts[3]) > 65535):
        raise ValueError(f"--connect: expected {FORMS}, found {address!r}")
    scheme, place, number = parts[1], parts[2].strip("[]"), int(parts[3])
    if scheme == "serial":
        return partial(_Serial, place, number)
    if scheme == "udpin":
        return partial(_Listener, place, number)
    return partial(_Connection, place, number, is_stream=scheme == "tcp")
