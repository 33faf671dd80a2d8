"""Clusters and their faults. A seed fixes the case and its ring. The cluster still draws the ids of topics and queues."""

import itertools
import random
from collections.abc import Callable
from dataclasses import dataclass

from cluster import Shape

# Registers that exist once per cluster. No request may depend on a majority of their replicas.
SINGLE_KEYS = {
    "accounts": "\0gateway/accounts",
    "signing-key": "\0gateway/signing-key",
    "restore": "\0restore",
    "txn-enabled": "\0txn-enabled",
}


@dataclass(frozen=True)
class Fault:
    killed: tuple = ()
    # Pairs of nodes. The gateway reaches every node.
    links: tuple = ()

    def __bool__(self):
        return bool(self.killed or self.links)

    def __str__(self):
        return f"killed: {' '.join(self.killed) or 'none'}; cut: {' '.join(map('-'.join, self.links)) or 'none'}"


@dataclass(frozen=True)
class Case:
    shape: Shape
    # Takes the `Placement`, and returns the `Fault`.
    choose_fault: Callable
    # Whether every request runs once before the fault. Otherwise no cache is filled, and no register of a first use exists.
    is_warm: bool = True
    # It fixes the ring. Without it, each run draws one.
    seed: int | None = None


def kill_majority(replicas):
    return Fault(killed=tuple(sorted(replicas)[:2]))


def half_connect(node, reached, nodes):
    return Fault(links=tuple((node, other) for other in nodes if other != node and other not in reached))


def losing_single_key(name):
    return Case(Shape.numbered(6), lambda placement: kill_majority(placement.ring.replicas(SINGLE_KEYS[name])), is_warm=False)


SIX = Shape.numbered(6)
FIXED = {
    # The victims are two replicas of a topic, so that `status` has one to name.
    "two-of-ten-killed": Case(Shape.numbered(10), lambda placement: kill_majority(placement.partitions[0].replicas)),
    "half-connected": Case(SIX, lambda _: half_connect("n6", ["n1"], SIX.nodes)),
    "one-link-of-three": Case(Shape.numbered(3), lambda _: Fault(links=(("n1", "n3"),))),
    "no-fault": Case(Shape.numbered(5), lambda _: Fault()),
    # In this seed's ring, these two nodes also hold the majorities of most copies.
    "lost-accounts-and-copies": Case(Shape.numbered(5), lambda _: Fault(killed=("n1", "n5")), is_warm=False, seed=4),
    **{f"lost-{name}": losing_single_key(name) for name in SINGLE_KEYS},
}


def draw_kills(draw, shape):
    return Fault(killed=tuple(draw.sample(shape.nodes, draw.randint(1, shape.majority - 1))))


def draw_lost_domain(draw, shape):
    """Kills a zone, or without zones a node, and one more node."""
    domain = shape.domain(draw.choice(shape.nodes))
    inside = [name for name in shape.nodes if shape.domain(name) == domain]
    return Fault(killed=(*inside, draw.choice([name for name in shape.nodes if name not in inside])))


def draw_half_connection(draw, shape):
    node, *reached = draw.sample(shape.nodes, draw.randint(2, 3))
    return half_connect(node, reached, shape.nodes)


def draw_links(draw, shape):
    return Fault(links=tuple(draw.sample(list(itertools.combinations(shape.nodes, 2)), draw.randint(1, len(shape.nodes) // 2))))


def draw_split(draw, shape):
    minority = draw.sample(shape.nodes, draw.randint(1, shape.majority - 1))
    return Fault(links=tuple((one, other) for one in minority for other in shape.nodes if other not in minority))


def draw_kill_and_links(draw, shape):
    return Fault(killed=(draw.choice(shape.nodes),), links=draw_links(draw, shape).links)


DRAWS = (draw_kills, draw_links, draw_half_connection, draw_lost_domain, draw_split, draw_kill_and_links)


def draw_case(seed):
    """Consecutive seeds take the kinds of faults in turn."""
    draw = random.Random(seed)
    shape = Shape.numbered(draw.randint(5, 12), draw.choice(("", "", "abc", "abcd")))
    fault = DRAWS[seed % len(DRAWS)](draw, shape)
    return Case(shape, lambda _: fault, is_warm=draw.random() < 0.5, seed=seed)
