"""A plain client of event streams, with the rules of a browser's EventSource."""

import dataclasses
import json
import threading
import time

import httpx


@dataclasses.dataclass
class Connection:
    status: int
    gateway: str
    opened_at: float
    ended_at: float | None = None
    is_broken: bool = False


class EventSource:
    """It reads in a thread until the server stops. With `reconnects` it resumes after every end, but gives up after an error status."""

    def __init__(self, url, token, last_id=None, reconnects=False):
        self.last_id, self.values, self.connections = last_id, [], []
        self._url, self._token, self._retry_seconds, self.reconnects = url, token, 3, reconnects
        threading.Thread(target=self._run, daemon=True).start()

    def __repr__(self):
        return f"{self._url} with {self.values} from {self.connections}"

    @property
    def has_ended(self):
        return bool(self.connections and self.connections[-1].ended_at)

    def _run(self):
        while self._follow() and self.reconnects:
            time.sleep(self._retry_seconds)

    def _follow(self):
        """Returns whether the stream was accepted."""
        headers = {"Accept": "text/event-stream", "Authorization": f"Bearer {self._token}"}
        headers |= {"Last-Event-ID": self.last_id} if self.last_id else {}
        opened_at, connection = time.monotonic(), None
        try:
            # Nothing here uses TLS, and loading the system's certificates is slow.
            with httpx.stream("GET", self._url, headers=headers, timeout=None, trust_env=False, verify=False) as response:
                self.connections.append(connection := Connection(response.status_code, response.headers.get("X-Served-By"), opened_at))
                self._read(response.iter_lines())
        except httpx.TransportError:
            if not connection:
                self.connections.append(connection := Connection(0, "", opened_at))
            connection.is_broken = True
        connection.ended_at = time.monotonic()
        return connection.status == 200

    def _read(self, lines):
        fields = {}
        for line in lines:
            if line:
                name, _, fields[name] = line.partition(": ")
                continue
            self._retry_seconds = int(fields["retry"]) / 1000 if "retry" in fields else self._retry_seconds
            if (name := fields.get("event")) and name != "position":
                self.values.append(value_of(name, json.loads(fields["data"])))
            self.last_id, fields = fields.get("id", self.last_id), {}


def value_of(name, document):
    """Returns the member that identifies an event, or else the event's name."""
    member = {"record": "value", "put": "value", "held": "owner", "delivery": "reference"}.get(name)
    return document[member] if member else name
