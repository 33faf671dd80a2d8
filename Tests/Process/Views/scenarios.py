"""Clusters and their faults. A seed fixes the scenario and its ring. The cluster still draws the ids of topics and queues."""

import enum
import itertools
import random
from collections.abc import Callable
from dataclasses import dataclass

from cluster import GATEWAYS, Shape

QUEUE = "jobs"
# Its description is also read as text.
PRINTED_TOPIC = "events"
# The number of partitions, by name. The queue reads the topic of its name.
TOPICS = {PRINTED_TOPIC: 8, "single": 1, QUEUE: 4}
SLOW_MS, HUNG_MS, HUNG_FOR_GOOD_MS = 100, 3_000, 600_000


class Kind(enum.StrEnum):
    KILLED = "killed"
    FROZEN = "frozen"
    CUT_LINK = "cut link"
    CLOSED_PORT = "closed port"
    FULL_DISK = "full disk"
    SLOW_DISK = "slow disk"
    HUNG_DISK = "hung disk"
    WRONG_CLOCK = "wrong clock"
    DEAD_GATEWAY = "dead gateway"
    CUT_OFF_GATEWAY = "cut-off gateway"
    # It has never reached a node, and need not listen.
    RESTARTED_GATEWAY = "restarted gateway"


@dataclass(frozen=True)
class Fault:
    kind: Kind
    server: str
    # The other end of a link, or the only servers to which a port is closed.
    peers: tuple = ()
    # A disk's free bytes, a sync's milliseconds, or a clock's seconds.
    amount: int = 0

    def __str__(self):
        peers, amount = f" from {','.join(self.peers)}" if self.peers else "", f" ({self.amount})" if self.amount else ""
        return f"{self.kind}: {self.server}{peers}{amount}"

    @property
    def culprits(self):
        """The servers that a report may name as its cause."""
        return {self.server, *self.peers} if self.kind == Kind.CUT_LINK else {self.server}


@dataclass(frozen=True)
class Scenario:
    shape: Shape
    # Takes the `Placement`, and returns the faults.
    choose_faults: Callable
    # It fixes the ring.
    seed: int = 1
    # The kinds of requests that must fail, or the scenario has missed its point.
    harms: tuple = ()
    disk_mebibytes: int = 128


def each(kind, servers, amount=0):
    return [Fault(kind, name, amount=amount) for name in sorted(servers)]


def fixed(count, faults, **options):
    return Scenario(Shape.numbered(count), faults if callable(faults) else lambda _: faults, **options)


def followers(partition):
    return partition.replicas - {partition.primary}


def kill_queue_state(placement):
    """Kills a majority of some of the queue's data. If it can, it spares the definition and the topic's register, which hold the names."""
    names = placement.of_keys(f"\0queue/{QUEUE}/definition", f"\0topic/{QUEUE}")
    pairs = [set(pair) for replicas in reversed(placement.of_queue(QUEUE)) for pair in itertools.combinations(sorted(replicas), 2)]
    return each(Kind.KILLED, min(pairs, key=lambda pair: sum(pair <= replicas for replicas in names)))


THREE = Shape.numbered(3).nodes
FIXED = {
    "no-fault": fixed(3, []),
    "all-disks-hung": fixed(3, each(Kind.HUNG_DISK, THREE, HUNG_MS), harms=("put",)),
    "all-disks-full": fixed(3, each(Kind.FULL_DISK, THREE), harms=("put", "publish")),
    "one-of-three-killed": fixed(3, each(Kind.KILLED, ["n2"])),
    "two-replicas-killed": fixed(5, lambda placement: each(Kind.KILLED, sorted(placement.partitions[0].replicas)[:2]), harms=("publish", "list")),
    "queue-of-eight": fixed(8, kill_queue_state, harms=("receive",)),
    "gateway-cut-off": fixed(3, each(Kind.CUT_OFF_GATEWAY, ["g1"])),
    "gateway-stopped": fixed(3, each(Kind.DEAD_GATEWAY, ["g2"])),
    "both-gateways-cut-off": fixed(3, each(Kind.CUT_OFF_GATEWAY, GATEWAYS)),
    # Any key has two replicas in one of these halves, so a readiness that reads a key fails in one of the scenarios.
    "first-half-frozen": fixed(4, each(Kind.FROZEN, ["n1", "n2"]), harms=("put",)),
    "second-half-frozen": fixed(4, each(Kind.FROZEN, ["n3", "n4"]), harms=("put",)),
    "all-frozen": fixed(3, each(Kind.FROZEN, THREE)),
    "two-followers-frozen": fixed(6, lambda placement: each(Kind.FROZEN, followers(placement.partitions[0])), harms=("publish",)),
    "power-cut": fixed(3, each(Kind.KILLED, THREE) + each(Kind.RESTARTED_GATEWAY, GATEWAYS)),
}
# The load must not fill the disks.
LOADED = fixed(3, [], disk_mebibytes=2_048)


def draw_victims(draw, free):
    """Removes mostly one node from `free`, and sometimes more."""
    count = draw.choices((1, 2, draw.randint(1, len(free))), weights=(5, 4, 1))[0]
    return [free.pop() for _ in range(min(count, len(free)))]


def draw_faults(draw, kind, shape, free):
    if kind in (Kind.DEAD_GATEWAY, Kind.CUT_OFF_GATEWAY):
        return each(kind, [draw.choice(GATEWAYS)])
    if kind in (Kind.KILLED, Kind.FROZEN):
        return each(kind, draw_victims(draw, free))
    if kind == Kind.FULL_DISK:
        # With a little room a node refuses writes by itself. Without any, its writes fail.
        return each(kind, draw_victims(draw, free), draw.choice((0, 2 << 20)))
    if kind == Kind.HUNG_DISK:
        return each(kind, draw_victims(draw, free), draw.choice((HUNG_MS, HUNG_FOR_GOOD_MS)))
    if kind == Kind.SLOW_DISK:
        return each(kind, draw_victims(draw, free), SLOW_MS)
    node = free.pop()
    others = [name for name in shape.nodes if name != node]
    if kind == Kind.WRONG_CLOCK:
        return each(kind, [node], draw.choice((2, -2, 3_600, -3_600)))
    if kind == Kind.CLOSED_PORT:
        return [Fault(kind, node, draw.choice(((), tuple(others))))]
    return [Fault(kind, node, (other,)) for other in sorted(draw.sample(others, draw.choice((1, 2, len(others)))))]


DRAWN_KINDS = [kind for kind in Kind if kind != Kind.RESTARTED_GATEWAY]


def draw_scenario(seed):
    """Consecutive seeds take the kinds of their first fault in turn. A node is the victim of one fault at most, and so is one gateway."""
    draw = random.Random(seed)
    shape = Shape.numbered(draw.randint(3, 9), draw.choice(("", "", "abc", "abcd")))
    first = DRAWN_KINDS[seed % len(DRAWN_KINDS)]
    free, faults = draw.sample(shape.nodes, len(shape.nodes)), []
    for kind in [first, *draw.sample([kind for kind in DRAWN_KINDS if kind != first], draw.randint(0, 2))]:
        if free and not (kind.endswith("gateway") and any(fault.server in GATEWAYS for fault in faults)):
            faults += draw_faults(draw, kind, shape, free)
    return Scenario(shape, lambda _: faults, seed)
