"""Backups of the running cluster, restores of one topic into it, and the restore of a whole backup into another cluster."""

import asyncio
import contextlib
import functools
import shutil
import time
from datetime import timedelta

import stormo
from cluster import TOKEN
from evidence import PATIENCE_SECONDS

from . import transfers
from .load import Load, read_topic


def contents(records):
    return {(record.partition, record.offset, record.data) for record in records}


class Backups(Load):
    """Saves a backup, restores the transfers' events as a copy, checks that and deletes it. A step that fails is repeated."""

    name = "backups"
    activities = ("step",)

    async def start(self, client):
        self._steps, self._count = [], 0
        self._newest, self._kept = (self.run.cluster.folder / name for name in ("newest-backup", "kept-backup"))
        self.produce(4, self._advance)

    @property
    def _copy(self):
        return f"events-{self._count}"

    async def _advance(self):
        began = time.monotonic()
        self._steps = self._steps or [self._save, self._restore, self._compare, self._delete]
        await self._steps[0]()
        del self._steps[0]
        self.progress.mark("step", began)

    async def _save(self):
        shutil.rmtree(self._newest, ignore_errors=True)
        events = await read_topic(self.client, "events")
        self._events_before = contents(events)
        self._newest_event = max((record.timestamp for record in events), default=None)
        is_disturbed = self.run.is_disturbed
        await self.run.cluster.command("backup", "save", self._newest, "-o", "json")
        self._count += 1
        # The whole restore prefers a backup that met a fault.
        if self._events_before and (is_disturbed or not self._kept.exists()):
            shutil.rmtree(self._kept, ignore_errors=True)
            shutil.copytree(self._newest, self._kept)

    async def _restore(self):
        await self.run.cluster.command("backup", "restore", self._newest, "--topic", "events", "--as", self._copy)

    async def _compare(self):
        for problem in (await self.run.cluster.status())["problems"]:
            if problem["kind"] == "unfinished_restore":
                self.fail(f"after a successful restore, {problem['text']}")
        copy = contents(await read_topic(self.client, self._copy))
        missing, foreign = self._events_before - copy, copy - contents(await read_topic(self.client, "events"))
        if missing or foreign:
            self.fail(f"{self._copy} lacks {len(missing)} records from before its backup, and has {len(foreign)} that the topic lacks")
        await self._compare_time_ranges()

    async def _compare_time_ranges(self):
        """A report up to a moment shortly before the backup must find the same records in the copy."""
        # While a fault changes the time of day, two requests may mean different moments by one date.
        if not self._events_before or self.run.is_disturbed:
            return
        until = self._newest_event - timedelta(seconds=1)
        original, copy, again = [
            contents([record async for record in self.client.read_range(topic, until=until)]) & self._events_before
            for topic in ("events", self._copy, "events")
        ]
        if original == again != copy and not self.run.is_disturbed:
            self.fail(f"until {until}, {self._copy} has {len(copy)} records and its original {len(original)}")

    async def _delete(self):
        with contextlib.suppress(stormo.NotFound):
            await self.client.delete_topic(self._copy)

    async def problems(self):
        while self._steps:
            await self._advance()
        if not self._kept.exists():
            yield "no backup of one moment was saved"

    async def check_whole_restore(self, cluster):
        """The books must balance as they were saved, and again when the restored queue is worked off."""
        cluster.start_nodes()
        await cluster.command("backup", "restore", self._kept, "--timeout", f"{PATIENCE_SECONDS}s")
        cluster.start_gateways()
        async with stormo.AsyncClient(cluster.url, token=TOKEN) as client:
            await self.run.verdict.require("restored cluster", functools.partial(transfers.audit_books, client, is_finished=False))
            worker = asyncio.create_task(transfers.work(client, cluster.folder))
            await self.run.verdict.require("restored cluster", functools.partial(transfers.audit_books, client, is_finished=True))
            worker.cancel()
            await asyncio.gather(worker, return_exceptions=True)
        cluster.kill()

    def summary(self):
        return f"{self._count} saved and restored in part"
