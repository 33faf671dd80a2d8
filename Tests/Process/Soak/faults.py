"""The kinds of faults, and the pairs of them that a seed draws."""

import asyncio
import contextlib
import json
import random
import shutil
import time
from dataclasses import dataclass
from datetime import datetime

import stormo
from cluster import GATEWAYS, CommandFailed, Shape
from evidence import OUTAGES, PATIENCE_SECONDS
from loads.fragile import FRAGILE_TOPIC

DAY = 86_400


class Fault:
    """The constructor makes all random choices. Faults of one node take the node `victim`."""

    # The servers that work must be able to do without.
    impaired = ()
    # The nodes whose clocks `status` must report.
    wrong_clocks = ()

    async def prepare(self, run):
        """Runs while the cluster is healthy."""

    def apply(self, cluster):
        """Returns the context managers within which the fault lasts."""
        raise NotImplementedError

    async def finish(self, cluster):
        """Runs after both faults of a round have ended."""


class Kill(Fault):
    def __init__(self, draw, victim, shape):
        self.impaired = [victim]

    def __str__(self):
        return f"kill {' '.join(self.impaired)}"

    def apply(self, cluster):
        return [cluster.servers[name].killed() for name in self.impaired]


class KillGateway(Kill):
    def __init__(self, draw, victim, shape):
        self.impaired = [draw.choice(GATEWAYS)]


class KillMost(Kill):
    def __init__(self, draw, victim, shape):
        self.impaired = draw.sample(shape.nodes, draw.choice((shape.majority, len(shape.nodes))))


class SickTopic(Kill):
    """Kills the only follower of the fragile topic, whose primary then lives and cannot commit."""

    def __str__(self):
        return f"{super().__str__()}, the follower of topic {FRAGILE_TOPIC}"

    async def prepare(self, run):
        [partition] = (await run.patient_client.describe_topic(FRAGILE_TOPIC))["partitions"]
        self.impaired = [name for name in partition["replicas"] if name != partition["primary"]][:1]


class KillWorkers(Fault):
    def __init__(self, draw, victim, shape):
        self._seconds = draw.randint(3, 5)

    def __str__(self):
        return f"kill a worker every {self._seconds} s"

    def apply(self, cluster):
        return [in_background(self._kill_repeatedly(worker)) for worker in cluster.workers[:1]]

    async def _kill_repeatedly(self, worker):
        while True:
            worker.kill()
            worker.start()
            await asyncio.sleep(self._seconds)


class Pause(Fault):
    def __init__(self, draw, victim, shape):
        self.impaired = [draw.choice((victim, victim, draw.choice(GATEWAYS)))]

    def __str__(self):
        return f"pause {self.impaired[0]}"

    def apply(self, cluster):
        return [cluster.servers[self.impaired[0]].paused()]


class Cut(Fault):
    def __init__(self, draw, victim, shape):
        peers = [name for name in shape.nodes if name != victim]
        cuts = [(victim, peers), (victim, [*peers, *GATEWAYS]), (victim, [draw.choice(peers)]), (draw.choice(GATEWAYS), shape.nodes)]
        name, self._others = draw.choice(cuts)
        self.impaired = [name]

    def __str__(self):
        return f"cut {self.impaired[0]} from {' '.join(self._others)}"

    def apply(self, cluster):
        return [cluster.cut([(self.impaired[0], other) for other in self._others])]


class CutLink(Cut):
    """The link joins two domains, because the nodes of one share no data."""

    def __init__(self, draw, victim, shape):
        self.impaired = [victim]
        self._others = [draw.choice([name for name in shape.nodes if shape.domain(name) != shape.domain(victim)])]


class HalfConnect(Cut):
    """A node reaches the gateways, and too few peers for a majority. Those peers keep it alive in the gossip."""

    def __init__(self, draw, victim, shape):
        self.impaired = [victim]
        peers = [name for name in shape.nodes if name != victim]
        reached = draw.sample(peers, draw.randint(1, max(1, shape.majority - 2)))
        self._others = [name for name in peers if name not in reached]


class FullDisk(Fault):
    def __init__(self, draw, victim, shape):
        self.impaired = draw.choice(([victim], [victim], draw.sample(shape.nodes, 2), shape.nodes))
        # With a little room a node refuses writes by itself. Without any, its writes fail.
        self._free_mebibytes = draw.choice((0, 4))

    def __str__(self):
        return f"leave {self._free_mebibytes} MiB free on {' '.join(self.impaired)}"

    def apply(self, cluster):
        return [cluster.disks[name].filled(self._free_mebibytes << 20) for name in self.impaired]


class SlowDisk(Fault):
    def __init__(self, draw, victim, shape):
        self.impaired, self._milliseconds = [victim], draw.choice((100, 1_000, 600_000))

    def __str__(self):
        return f"delay the syncs of {self.impaired[0]} by {self._milliseconds} ms"

    def apply(self, cluster):
        return [cluster.servers[self.impaired[0]].sync_delay(self._milliseconds)]


class WrongClock(Fault):
    """A wrong clock impairs nothing: its process goes by the time of the others."""

    def __init__(self, draw, victim, shape):
        node = draw.choice(shape.nodes)
        self._names = draw.choice(([node], [node, draw.choice(GATEWAYS)], GATEWAYS))
        self._seconds = draw.choice((1, 2, 3_600, 30 * DAY, -2, -3_600))

    @property
    def wrong_clocks(self):
        return [name for name in self._names if name not in GATEWAYS]

    def __str__(self):
        return f"move the clock of {' '.join(self._names)} by {self._seconds:+} s"

    def apply(self, cluster):
        return [cluster.servers[name].clock_offset(self._seconds) for name in self._names]


class ClockLeap(WrongClock):
    """A round ends long before dated timers follow a leap of most clocks."""

    def __init__(self, draw, victim, shape):
        self._names = draw.choice((draw.sample(shape.nodes, shape.majority), (*shape.nodes, *GATEWAYS)))
        self._seconds = draw.choice((120, 7_200, 30 * DAY, -7_200))


class BootBehind(Fault):
    """All hosts boot with clocks that are behind, and are set right when the fault ends."""

    def __init__(self, draw, victim, shape):
        self.impaired = (*shape.nodes, *GATEWAYS)
        self._seconds = draw.choice((3_660, 10 * DAY))

    def __str__(self):
        return f"boot all hosts {self._seconds} s behind"

    def apply(self, cluster):
        return [self._booted(cluster)]

    @contextlib.contextmanager
    def _booted(self, cluster):
        cluster.unnoticed_outages += 1
        with contextlib.ExitStack() as clocks:
            with contextlib.ExitStack() as outage:
                for name in self.impaired:
                    outage.enter_context(cluster.servers[name].killed())
                for name in self.impaired:
                    clocks.enter_context(cluster.servers[name].clock_offset(-self._seconds))
            yield

    async def finish(self, cluster):
        # The date has leapt ahead by the outage, and dated timers would follow it only after ten minutes.
        await repeat("the clocks cannot be confirmed", self._confirm, cluster)

    async def _confirm(self, cluster):
        for node in json.loads(await cluster.command("clock", "confirm", "-o", "json")):
            if "time_of_day" not in node or abs(datetime.fromisoformat(node["time_of_day"]).timestamp() - time.time()) > 60:
                raise CommandFailed(f"the time of day is still wrong: {node}")


class UncleanElection(Fault):
    """A queue works off jobs that one replica lacks, and that replica is then elected. Every later job must arrive."""

    NAME = "unclean"

    def __init__(self, draw, victim, shape):
        self._lost_count, self._new_count = draw.randint(1, 50), draw.randint(1, 20)

    def __str__(self):
        return f"elect {self.impaired[0]} without the last {self._lost_count} jobs of {self.impaired[1]}"

    async def prepare(self, run):
        self._client = run.patient_client
        await self._client.create_topic(self.NAME, partitions=1, replication_factor=2, min_in_sync=1)
        await self._client.create_queue(self.NAME, self.NAME, ack_wait=5)
        await repeat("the queue does not work", self._work_off, "first", 1)
        [partition] = (await self._client.describe_topic(self.NAME))["partitions"]
        self.impaired = sorted(partition["replicas"], key=lambda name: name == partition["primary"])

    def apply(self, cluster):
        self._operator = asyncio.create_task(self._elect(cluster))
        return []

    async def _elect(self, cluster):
        follower, primary = (cluster.servers[name] for name in self.impaired)
        with contextlib.ExitStack() as later:
            with follower.killed():
                await repeat("the queue needs its follower", self._work_off, "old", self._lost_count)
                later.enter_context(primary.killed())
            await repeat("the election fails", cluster.command, "topic", "elect", self.NAME, "0", "--node", follower.name, "--unclean")

    async def _work_off(self, label, count):
        """Publishes jobs, and returns when they have arrived and the queue has no unsettled one."""
        missing = {f"{label} {number}" for number in range(count)}
        await self._client.publish_many(self.NAME, list(map(stormo.NewRecord, missing)))
        while missing or (await self._client.describe_queue(self.NAME))["in_flight"]:
            if messages := await self._client.receive(self.NAME, limit=100, wait=1):
                await self._client.ack(self.NAME, messages)
                missing -= {message.value for message in messages}

    async def finish(self, cluster):
        await self._operator
        await repeat("jobs after an unclean election do not arrive", self._work_off, "new", self._new_count)
        await repeat("the queue stays", self._client.delete_queue, self.NAME)
        await repeat("the topic stays", self._client.delete_topic, self.NAME)


class Replace(Fault):
    """A host comes back with an empty disk, and an operator repeats `ring replace` until it is accepted."""

    def __init__(self, draw, victim, shape):
        self.impaired, self._name = [victim], victim

    def __str__(self):
        return f"replace {self._name}"

    async def prepare(self, run):
        self._old_id = next(node["id"] for node in (await run.cluster.status())["nodes"] if node["name"] == self._name)

    def apply(self, cluster):
        with cluster.servers[self._name].killed():
            shutil.rmtree(cluster.disks[self._name].data)
        self._error = None
        self._operator = asyncio.create_task(self._replace(cluster))
        return []

    async def _replace(self, cluster):
        while True:
            await asyncio.sleep(2)
            try:
                status = await cluster.status()
                ids = [node["id"] for node in status["nodes"]]
                if status.get("change") or (ids and self._old_id not in ids):
                    return
                await cluster.command("ring", "replace", self._name, self._name)
            except OUTAGES as error:
                self._error = error

    async def finish(self, cluster):
        try:
            await asyncio.wait_for(self._operator, PATIENCE_SECONDS)
        except TimeoutError:
            raise CommandFailed(f"{self._name} cannot be replaced: {self._error}") from None


KINDS = {
    "kill": Kill,
    "kill-gateway": KillGateway,
    "kill-most": KillMost,
    "kill-workers": KillWorkers,
    "sick-topic": SickTopic,
    "pause": Pause,
    "cut": Cut,
    "full-disk": FullDisk,
    "slow-disk": SlowDisk,
    "wrong-clock": WrongClock,
    "clock-leap": ClockLeap,
    "replace": Replace,
    "boot-behind": BootBehind,
    "unclean-election": UncleanElection,
    "cut-link": CutLink,
    "half-connect": HalfConnect,
}
LINK_KINDS = ("cut-link", "half-connect")
# By shape. A change of a list changes the faults of every seed.
DEFAULT_KINDS = {
    "three": [kind for kind in KINDS if kind not in LINK_KINDS],
    "zones": [*LINK_KINDS, "cut", "kill", "kill-gateway", "kill-most", "pause", "sick-topic"],
}
# The share of rounds whose victims are in one zone. Only such rounds check that work goes on without both.
ONE_ZONE_SHARE = 0.75
# Each of these has a round to itself, because it needs certain nodes to run or to be off.
RECOVERIES = {"boot-behind", "unclean-election"}
EXCLUDED_PAIRS = (
    # Both set the same clocks.
    {"clock-leap", "wrong-clock"},
    # Nodes that start together with clocks that agree rightly believe them.
    {"clock-leap", "kill-most"},
    # A new node cannot create its directory on a full disk, and rightly exits.
    {"full-disk", "replace"},
)


async def repeat(failure, action, *arguments):
    """Repeats an action through outages, for as long as a check may take."""
    last_error = "it has not returned"
    try:
        async with asyncio.timeout(PATIENCE_SECONDS):
            while True:
                try:
                    return await action(*arguments)
                except OUTAGES as error:
                    last_error = error
                    await asyncio.sleep(1)
    except TimeoutError:
        raise CommandFailed(f"{failure}: {last_error}") from None


@contextlib.contextmanager
def in_background(coroutine):
    task = asyncio.create_task(coroutine)
    yield
    task.cancel()


@dataclass
class Round:
    shape: Shape
    faults: list
    # The time between the starts of the faults, and between their ends.
    gap_seconds: float
    # How long the loads run at full speed before each fault.
    burst_seconds: float

    def __str__(self):
        return "; ".join(map(str, self.faults))

    @property
    def impaired(self):
        return {name for fault in self.faults for name in fault.impaired}

    @property
    def leaves_service(self):
        """Whether a gateway and a quorum of all data are intact."""
        domains = {self.shape.domain(name) for name in self.impaired.difference(GATEWAYS)}
        return len(domains) <= 1 and not self.impaired >= set(GATEWAYS)

    @property
    def has_visible_wrong_clock(self):
        return any(set(fault.wrong_clocks) - self.impaired for fault in self.faults)


def draw_candidates(draw, shape):
    """Returns the nodes among which a round draws its victims."""
    if shape.zones and draw.random() < ONE_ZONE_SHARE:
        zone = draw.choice(shape.zones)
        return [name for name in shape.nodes if shape.domain(name) == zone]
    return shape.nodes


def draw_rounds(seed, kinds, shape):
    """Yields rounds without end. Every kind occurs once before any occurs again."""
    draw = random.Random(seed)
    while True:
        deck = draw.sample(kinds, len(kinds))
        while deck:
            first = deck.pop()
            partners = [kind for kind in deck if {first, kind} not in EXCLUDED_PAIRS and RECOVERIES.isdisjoint((first, kind))][:1]
            deck = [kind for kind in deck if kind not in partners]
            candidates = draw_candidates(draw, shape)
            faults = [KINDS[kind](draw, draw.choice(candidates), shape) for kind in (first, *partners)]
            yield Round(shape, faults, gap_seconds=draw.uniform(0, 3), burst_seconds=draw.uniform(0.02, 0.3))
