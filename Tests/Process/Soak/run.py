"""One run: the loads start, rounds of faults follow, and then the results are checked."""

import asyncio
import contextlib
import functools
import itertools
import logging
import sys
import time

import stormo
from cluster import FOLDER, SHAPES, TOKEN, Cluster, Process, Shape
from evidence import PATIENCE_SECONDS, Verdict, say
from faults import draw_rounds
from levels import Levels
from loads.backups import Backups
from loads.fragile import FRAGILE_TOPIC, Fragile
from loads.keys import Counters, Keys
from loads.lifetimes import Lifetimes
from loads.locks import Locks
from loads.ordered import Ordered
from loads.redrives import Redrives
from loads.sqs import SQS
from loads.timers import Timers
from loads.topics import Topics
from loads.transfers import Transfers
from tempo import Tempo
from worker import REQUEST_SECONDS, WORK

LOADS = {load.name: load for load in (Keys, Counters, Locks, Lifetimes, Topics, Ordered, Transfers, Redrives, Fragile, Timers, SQS, Backups)}
# The shortest round. The number of rounds follows from it, so that a slow machine takes longer and leaves nothing out.
ROUND_SECONDS = 20
FAULT_SECONDS_MIN = 8
# Work counts as going on only if it began after a fault had this long to do its harm.
ONSET_SECONDS = 3
# Problems of `status` that a busy machine causes, and that say nothing about recovery.
SIGNS_OF_LOAD = {"node_paused", "in_sync_flapping", "slow_requests", "slow_disk"}


class Aborted(Exception):
    """A finding makes the rest of the run pointless."""


class Run:
    def __init__(self, options, folder):
        self.options, self._folder, self._shape = options, folder, SHAPES[options.shape]
        self.tempo = Tempo()
        self.verdict, self.log = Verdict(self.tempo), logging.getLogger("soak")
        self.cluster = self._make_cluster(options.upgrade_from or options.program, "cluster", 1, self._shape)
        self.client = stormo.AsyncClient(self.cluster.url, token=TOKEN, timeout=REQUEST_SECONDS)
        self.patient_client = stormo.AsyncClient(self.cluster.url, token=TOKEN, timeout=PATIENCE_SECONDS)
        # The times of day from the start of each round's faults until `status` was in order again.
        self.disturbances = []
        self.is_disturbed = False
        # While it is set the loads do not pause, so that a fault meets requests in flight.
        self.burst = asyncio.Event()
        self._loads = {name: load(self) for name, load in LOADS.items() if name in options.loads}

    def _make_cluster(self, program, name, subnet, shape):
        mebibytes = 128 + self.options.seconds * self.options.scale // 30
        return Cluster(program, self._folder / name, subnet, shape, mebibytes)

    async def perform(self):
        tasks = [asyncio.create_task(work) for work in (self._perform_steps(), self._watch_processes(), self.tempo.measure())]
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        with contextlib.suppress(Aborted):
            done.pop().result()

    async def _watch_processes(self):
        while True:
            await asyncio.sleep(0.2)
            for process in self.cluster.processes:
                if process.exit_code is not None:
                    last_lines = "\n".join(process.log.read_text(errors="replace").splitlines()[-10:])
                    self.verdict.fail("processes", f"{process.name} ended with {process.exit_code}:\n{last_lines}")
                    raise Aborted

    async def _perform_steps(self):
        options, began = self.options, time.monotonic()
        await self._start()
        levels = Levels(self.cluster)
        await self._disturb()
        load_seconds = (time.monotonic() - began) * options.scale
        await asyncio.gather(*map(self._check_results, self._loads.values()))
        for worker in self.cluster.workers:
            worker.kill()
        if self.verdict.findings:
            return
        await levels.delete_data(self.patient_client)
        if backups := self._loads.get("backups"):
            await backups.check_whole_restore(self._make_cluster(options.program, "restored", 2, Shape.numbered(1)))
        await self.verdict.require("levels", functools.partial(levels.problems, load_seconds))
        say(levels.summary())

    async def _disturb(self):
        options = self.options
        rounds = enumerate(draw_rounds(options.seed, options.faults, self._shape), 1)
        for number, faults in itertools.islice(rounds, options.first_round - 1, max(1, options.seconds // ROUND_SECONDS)):
            await asyncio.gather(self._perform_round(f"round {number}", faults), asyncio.sleep(ROUND_SECONDS))

    async def _start(self):
        cluster = self.cluster
        cluster.start_nodes()
        cluster.start_gateways()
        await self._require_or_abort("start", self._status_problems)
        await self.patient_client.create_topic(FRAGILE_TOPIC, partitions=1, replication_factor=2)
        for load in self._loads.values():
            await load.start(self.patient_client)
        if queues := [name for name in self._loads if name in WORK]:
            command = [sys.executable, "-B", FOLDER / "worker.py", cluster.url, cluster.folder, *queues]
            cluster.workers += [Process(f"worker-{number}", cluster.folder, command, **self._worker_variables(number)) for number in (1, 2)]
        for worker in cluster.workers:
            worker.start()
        await self._require_or_abort("start", functools.partial(self._stalled_work, 0))

    def _worker_variables(self, number):
        return {}

    async def _perform_round(self, title, faults):
        for fault in faults.faults:
            await fault.prepare(self)
        say(f"{title}: {faults} (at {1 / self.tempo.slowdown:.0%} of the pace)")
        began, self.is_disturbed = time.time(), True
        async with contextlib.AsyncExitStack() as stack:
            for position, fault in enumerate(faults.faults):
                if position:
                    await asyncio.sleep(faults.gap_seconds)
                    stack.push_async_callback(asyncio.sleep, faults.gap_seconds)
                self.burst.set()
                await asyncio.sleep(faults.burst_seconds)
                self.burst.clear()
                for context in fault.apply(self.cluster):
                    stack.enter_context(context)
            await self._check_during_faults(title, faults)
        ended, healed = time.time(), time.monotonic()
        for fault in faults.faults:
            await fault.finish(self.cluster)
        await self._require_or_abort(f"after {title}", self._status_problems)
        self.disturbances.append((began, time.time()))
        self.is_disturbed = False
        await self._require_or_abort(f"after {title}", functools.partial(self._stalled_work, healed))
        say(f"  the faults lasted {ended - began:.0f} s, and all work had resumed {time.time() - ended:.0f} s later")

    async def _check_during_faults(self, title, faults):
        onset = time.monotonic() + ONSET_SECONDS
        await asyncio.sleep(FAULT_SECONDS_MIN)
        if faults.leaves_service:
            await self.verdict.require(title, functools.partial(self._stalled_work, onset, faults.impaired.isdisjoint(self._shape.nodes)))
            if faults.has_visible_wrong_clock:
                await self.verdict.require(title, self._unreported_clock)

    async def _check_results(self, load):
        await load.stop_producing()
        await self.verdict.require(load.name, load.problems)
        await load.stop_consuming()
        say(f"{load.name}: {load.summary()}")

    async def _require_or_abort(self, subject, problems):
        if not await self.verdict.require(subject, problems):
            raise Aborted

    async def _stalled_work(self, since, are_nodes_intact=True):
        for load in self._loads.values():
            if stalled := [name for name in load.progress.stalled_since(since) if are_nodes_intact or name in load.activities]:
                yield f"{load.name} makes no progress ({', '.join(stalled)}); its last error: {load.last_error}"

    async def _status_problems(self, expected=()):
        status = await self.cluster.status()
        if status.get("change"):
            yield f"the ring is still changing: {status['change']}"
        for node in status["nodes"]:
            if node.get("statistics", {}).get("withdrawn"):
                yield f"{node['name']} has withdrawn"
        for problem in status["problems"]:
            # A restore may be running; its load checks that each one ends.
            if problem["kind"] not in (*SIGNS_OF_LOAD, "unfinished_restore", *expected):
                yield f"status reports {problem['kind']}: {problem['text']}"

    async def _unreported_clock(self):
        status = await self.cluster.status()
        # Clocks that all leap back cannot be told from a correction, so that is a note.
        is_noted = any("the clocks were ahead" in note for note in status.get("notes", ()))
        if not is_noted and not any("clock" in problem["kind"] for problem in status["problems"]):
            yield "status reports no problem with the clocks"
