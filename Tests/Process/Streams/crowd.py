"""Many event streams in one thread."""

import json
import re
import selectors
import socket
import time
from pathlib import Path

import kit

OPENING_MAX = 256


class Stream:
    """It asks in HTTP/1.0, so that its body has no chunks. `states` has a watch's values by key, with None for a deletion."""

    def __init__(self, path, token=kit.TOKEN):
        self.path, self.token = path, token
        self.values, self.resets, self.last_id = [], 0, None
        self.states = {}

    def connect(self, gateway, receive_bytes=None):
        self.socket, self.status, self.unread, self.has_ended = socket.socket(), None, b"", False
        self.has_begun = False
        if receive_bytes:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
        self.socket.connect(("127.0.0.1", gateway.port))
        headers = {"Host": "localhost", "Authorization": self.token and f"Bearer {self.token}", "Last-Event-ID": self.last_id}
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items() if value)
        self.socket.sendall(f"GET {self.path} HTTP/1.0\r\n{lines}\r\n".encode())
        return self

    def read(self):
        try:
            data = self.socket.recv(1 << 20)
        except ConnectionResetError:
            data = b""
        self.has_ended = not data
        self.unread += data
        if self.status is None:
            if b"\r\n\r\n" not in self.unread:
                return
            head, _, self.unread = self.unread.partition(b"\r\n\r\n")
            self.status = int(head.split()[1])
        *events, self.unread = self.unread.split(b"\n\n")
        for event in events:
            fields = dict(line.partition(": ")[::2] for line in event.decode().split("\n"))
            self.last_id = fields.get("id", self.last_id)
            self.resets += fields.get("event") == "reset"
            self.has_begun = True
            match fields.get("event"):
                case "record":
                    self.values.append(json.loads(fields["data"])["value"])
                case "held" | "free":
                    self.values.append(json.loads(fields["data"]).get("owner"))
                case "put" | "delete":
                    change = json.loads(fields["data"])
                    self.states.setdefault(change["key"], []).append(change["value"])

    @property
    def latest(self):
        return {key: values[-1] for key, values in self.states.items()}


def peak_mib(process):
    return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text())[1]) / 1024


class Crowd:
    def __init__(self):
        self.selector = selectors.DefaultSelector()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for key in self.selector.get_map().values():
            key.fileobj.close()

    def add(self, stream):
        self.selector.register(stream.socket, selectors.EVENT_READ, stream)

    def close(self, stream):
        self.selector.unregister(stream.socket)
        stream.socket.close()

    def open(self, streams, gateway):
        for start in range(0, len(streams), OPENING_MAX):
            part = streams[start : start + OPENING_MAX]
            for stream in part:
                self.add(stream.connect(gateway))
            self.read_until("the streams are open", lambda stream: stream.status and (stream.has_begun or stream.status != 200), part)

    def read_until(self, what, condition, streams):
        deadline = time.monotonic() + kit.PATIENCE_SECONDS
        while streams := [stream for stream in streams if not condition(stream)]:
            ended = sum(stream.has_ended for stream in streams)
            assert time.monotonic() < deadline, f"{len(streams)} streams, of which {ended} have ended, waited in vain until {what}"
            for key, _ in self.selector.select(0.1):
                key.data.read()
                if key.data.has_ended:
                    self.close(key.data)
