"""A temporary queue's view of one exchange."""

import threading
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from .. import Denied, Page, Refused, Unavailable
from ._broadcasts import RECORD_KEY, WORKER_EVENTS, WORKERS_KEY, BroadcastLog
from ._inbox import Inbox
from ._requests import OUTAGES, RETRY_PAUSE, is_disk_full, log
from ._worker import Bookmark, Place, this_worker

PAGE_MAX = 500
# A subscriber reads this far ahead of a busy worker, because the cluster keeps records only briefly.
BACKLOG_BYTES_MAX = 16 << 20
# In seconds.
READ_WAIT = 25.0


class Subscription:
    """It gets each record that is appended after its first binding. A worker's commands and tasks go on where its last connection ended.

    `announce` tells the publishers that the exchange has a subscriber.
    """

    def __init__(self, source: BroadcastLog, queue: str, inbox: Inbox, announce: Callable[[], None]) -> None:
        self.routing_keys: set[str] = set()
        self._source, self._queue, self._inbox, self._announce = source, queue, inbox, announce
        self._stop = threading.Event()
        self._backlog_bytes = 0
        self._drained = threading.Condition()
        self._key = ""
        # Of the next record to read. None until full disks let it begin.
        self._place: Place | None = None
        self._is_behind = True
        self._outlasts_connection = this_worker().is_caller and not (source.has_events or source.has_replies)
        self._bookmark: Bookmark | None = None

    def bind(self, routing_key: str) -> None:
        keys = self.routing_keys | {routing_key}
        is_narrow = self._source.has_events and all((key or "").startswith(WORKER_EVENTS) for key in keys)
        if self._key not in (key := WORKERS_KEY if is_narrow else RECORD_KEY, RECORD_KEY):
            try:
                self._place = self._find_start(key)
            except Unavailable as error:
                if not (is_disk_full(error) and this_worker().is_caller):
                    raise
                self._place = None
            self._key = key
        self.routing_keys = keys

    def start(self, deliver: Callable[[bytes], bool]) -> None:
        self._keep_bookmark()
        self._inbox.repeat(f"subscription to {self._source.topic}", partial(self._read, deliver), self._stop)

    def stop(self) -> None:
        self._stop.set()
        if self._bookmark:
            self._bookmark.is_settled.clear()
        with self._drained:
            self._drained.notify()

    def _find_start(self, key: str) -> Place:
        self._announce()
        earlier = this_worker().bookmark(self._source.topic, self._queue) if self._outlasts_connection else None
        # On the same connection, Celery has cancelled the subscription on purpose.
        return earlier.place if earlier and earlier.reader is not self._inbox else self._source.find_end(key)

    def _keep_bookmark(self) -> None:
        if self._outlasts_connection and self._place:
            earlier = this_worker().bookmark(self._source.topic, self._queue)
            self._bookmark = earlier or Bookmark(self._place, self._inbox, self._source.has_commands)
            self._bookmark.place, self._bookmark.reader = self._place, self._inbox
            this_worker().keep_bookmark(self._source.topic, self._queue, self._bookmark)

    def _read(self, deliver: Callable[[bytes], bool]) -> None:
        if not (place := self._place):
            self._place = self._find_start(self._key)
            self._keep_bookmark()
            return
        if not (page := self._read_page(place)):
            return
        records = [record for record in page.records if record.key == place.key and record.data]
        # The channel reports a reference whose parts have expired.
        values = [(self._source.parts.load(record.data) or record.data, record.offset + 1) for record in records]
        if self._place is not place:
            return
        self._place, self._is_behind = replace(place, offset=page.next_offset), self._is_behind and bool(page.records)
        steps = [partial(self._hand_over, deliver, data, replace(place, offset=end)) for data, end in values]
        if self._bookmark:
            steps.append(partial(self._finish_page, self._bookmark, self._place, self._is_behind))
        with self._drained:
            self._backlog_bytes += sum(len(data) for data, _ in values)
            if steps and not self._stop.is_set():
                self._inbox.post([*steps])
            self._drained.wait_for(lambda: self._backlog_bytes < BACKLOG_BYTES_MAX or self._stop.is_set())

    def _read_page(self, place: Place) -> Page | None:
        """Returns None, and moves on, if the place is gone."""
        wait = 0 if self._bookmark and self._is_behind else READ_WAIT
        try:
            return self._source.client.read(self._source.topic, place.partition, offset=place.offset, limit=PAGE_MAX, wait=wait)
        except OUTAGES:
            self._is_behind = True
            if self._bookmark and not self._stop.is_set():
                self._bookmark.is_settled.clear()
            raise
        except Denied:
            raise
        # The topic may also have been created again, with fewer partitions.
        except Refused as error:
            if not self._stop.is_set():
                log.warning("The subscription to %s may have missed messages: %s", self._source.topic, error)
                if (first := error.problem.get("first_offset", 0)) > place.offset:
                    self._place = replace(place, offset=first)
                else:
                    self._place = self._source.find_end(place.key)
                    self._stop.wait(RETRY_PAUSE)
            return None

    def _hand_over(self, deliver: Callable[[bytes], bool], data: bytes, after: Place) -> bool:
        with self._drained:
            self._backlog_bytes -= len(data)
            self._drained.notify()
        if self._stop.is_set():
            return False
        if self._bookmark:
            self._bookmark.place = after
        return deliver(data)

    def _finish_page(self, bookmark: Bookmark, after: Place, is_behind: bool) -> bool:
        if not self._stop.is_set():
            bookmark.place = after
            if not is_behind:
                bookmark.is_settled.set()
        return False
