"""Performs the core's I/O: the vehicle's port, the gateway, the state file and the log."""

import logging
import os
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from .._documents import Document, segment
from .._errors import StormoError
from .._http import now
from .._session import Request, Safety
from .._sync import Client
from ._bridge import Bridge, Fault, Input, Output
from ._codec import Codec
from ._journal import Journal
from ._messages import Message
from ._notices import Notice
from ._ports import Port
from ._reporter import Answer, Call

TICK_S = 0.05
REOPEN_PAUSE_S = 1.0
# Bounds one call with its retries. A report that takes longer is outdated, and the next one replaces it.
CALL_MAX_S = 4.0

log = logging.getLogger("stormo.mavlink")


class FleetClient(Client):
    def answer(self, drone_id: str, call: Call) -> Answer:
        method, path = call.route.value
        request = Request(method, f"/drones/{segment(drone_id)}{path}", Safety.REPEATABLE, call.body, may_be_null=True)
        try:
            document: Document = self._shell.advance(self._shell.session.call(request)).result
        except StormoError as error:
            return Answer(error)
        return Answer(document)


def load_journal(path: Path) -> Journal:
    """Also proves that the file can be written, before a flight depends on it."""
    try:
        journal = Journal.decode(path.read_bytes()) if path.exists() else Journal()
        path.parent.mkdir(parents=True, exist_ok=True)
        save_journal(journal, path)
    except (OSError, ValueError) as error:
        raise ValueError(f"cannot use the state file {path}: {error}; move it away, or pass another --state") from error
    return journal


def save_journal(journal: Journal, path: Path) -> None:
    draft = path.with_name(f"{path.name}.new")
    with draft.open("wb") as file:
        file.write(journal.encoded())
        file.flush()
        os.fsync(file.fileno())
    draft.replace(path)
    folder = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


class Shell:
    """Calls to the gateway run in a second thread, so that a slow gateway never delays the vehicle's messages."""

    def __init__(
        self, bridge: Bridge, codec: Codec, open_port: Callable[[], Port], ask: Callable[[Call], Answer], state_file: Path
    ) -> None:
        self._bridge, self._codec, self._open_port, self._ask, self._state_file = bridge, codec, open_port, ask, state_file
        self._port: Port | None = open_port()
        self._caller = ThreadPoolExecutor(1, "stormo")
        self._answer: Future[Answer] | None = None
        self._faults: list[Fault] = []

    def run(self) -> None:
        """Ends only by an exception, such as KeyboardInterrupt."""
        try:
            while True:
                for event in self._inputs():
                    for output in self._bridge.handle(event, now()):
                        self._perform(output)
        finally:
            self._caller.shutdown()
            if self._port:
                self._port.close()

    def _inputs(self) -> Iterator[Input]:
        faults, self._faults = self._faults, []
        yield from faults
        yield from self._read()
        yield None
        if self._answer and self._answer.done():
            answer, self._answer = self._answer.result(), None
            yield answer

    def _read(self) -> list[Message | Fault]:
        try:
            if self._port is None:
                time.sleep(REOPEN_PAUSE_S)
                self._port = self._open_port()
            received = self._port.read(TICK_S)
        except OSError as error:
            if self._port:
                self._port.close()
            self._port = None
            return [Fault("port", f"the connection to the vehicle failed, and is opened again each second: {error}")]
        return self._codec.decode(*received, now()) if received else []

    def _perform(self, output: Output) -> None:
        try:
            match output:
                case Journal():
                    save_journal(output, self._state_file)
                case Message() if self._port:
                    self._port.write(self._codec.encode(output), self._codec.sender)
                case Call():
                    self._answer = self._caller.submit(self._ask, output)
                case Notice(level, text):
                    log.log(level, "%s", text)
        except OSError as error:
            what = f"write {self._state_file}" if isinstance(output, Journal) else "send to the vehicle"
            self._faults.append(Fault(what, f"cannot {what}: {error}"))
