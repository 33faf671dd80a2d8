"""Clusters in zones, and the zone that each one loses. A seed fixes the case and its ring, but not the ids of topics and queues."""

import random
from dataclasses import dataclass

from cluster import Shape
from identities import draw_ids

NODES_MAX = 10


@dataclass(frozen=True)
class Layout:
    # One letter for each node, such as "aabc". A cluster without zones has a "-" for each.
    zones: str
    replicas: int
    lost: str = "a"
    seed: int = 1
    # Whether the lost zone has the lowest ids. Acceptors that are chosen by id alone then gather there.
    loses_lowest_ids: bool = False

    def __str__(self):
        return f"zones {self.zones}, {self.replicas} replicas, seed {self.seed}, losing {self.lost}"

    @property
    def has_zones(self):
        return "-" not in self.zones

    @property
    def shape(self):
        return Shape.numbered(len(self.zones), self.zones if self.has_zones else ())

    @property
    def can_be_safe(self):
        """Whether the replicas can be placed so that a majority outlives any one zone."""
        spare_replicas = self.replicas - (self.replicas // 2 + 1)
        return sum(min(self.zones.count(zone), spare_replicas) for zone in set(self.zones)) >= self.replicas

    @property
    def new_nodes(self):
        """They take the place of the lost ones."""
        return [f"n{len(self.zones) + 1 + index}" for index in range(self.zones.count(self.lost))]

    @property
    def zone_by_node(self):
        return dict(zip(self.shape.nodes, self.zones, strict=True)) | dict.fromkeys(self.new_nodes, self.lost)

    def founders_in(self, zone):
        return [name for name in self.shape.nodes if self.zone_by_node[name] == zone]

    @property
    def ids(self):
        ids = draw_ids(self.zone_by_node, self.seed)
        if self.loses_lowest_ids:
            founders = sorted(self.shape.nodes, key=lambda name: self.zone_by_node[name] != self.lost)
            ids |= dict(zip(founders, sorted(ids[name] for name in founders), strict=True))
        return ids


FIXED = {
    # The lost zone has half of all nodes, so they cannot all be acceptors.
    "half-of-the-nodes": Layout("aabc", 3),
    "lowest-ids": Layout("aaabbbccc", 3, loses_lowest_ids=True),
    # One replica in each zone, and any two more, can be three in one zone.
    "five-replicas": Layout("aaabbbccc", 5),
    # Replacing one lost node would give new ranges to the other.
    "two-lost-nodes": Layout("aabbcc", 3, lost="c"),
    "unsafe-two-zones": Layout("aabb", 3),
    "unsafe-large-zone": Layout("aaaabc", 5),
}


def draw_layout(seed):
    draw = random.Random(seed)
    replicas, zone_count, zones = draw.choice((3, 5)), draw.choice((2, 3, 3, 3, 3, 4, 4, 4)), []
    while not replicas <= len(zones) <= NODES_MAX:
        zones = [zone for zone in "abcd"[:zone_count] for _ in range(draw.randint(1, 4))]
    # The order of the names must not matter.
    draw.shuffle(zones)
    return Layout("".join(zones), replicas, draw.choice(sorted(set(zones))), seed)
