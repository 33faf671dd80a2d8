"""Where data is stored, and which of it a fault leaves available. It is computed as proto-spec/hashing.md describes, not by the program."""

import bisect
import itertools
import struct
from dataclasses import dataclass

import stormo_client
import stormo_wire as wire

ACCOUNT_COPIES = 7
TOKENS = 1 << 64


def has_majority(replicas, nodes):
    return 2 * len(replicas & nodes) > len(replicas)


class Ring:
    """A replica set is a frozenset of the nodes' names."""

    def __init__(self, layout):
        self.layout, self.replication_factor = layout, layout["replication_factor"]
        self.names = {member["id"]: member["name"] for member in layout["members"]}
        zones = {member["id"]: member["zone"] for member in layout["members"]}
        points = sorted((token, member["id"]) for member in layout["members"] for token in wire.member_tokens(member))
        self._tokens, owners = zip(*points, strict=True)
        self._sets = [self._walk(owners[start:] + owners[:start], zones) for start in range(len(points))]

    def _walk(self, owners, zones):
        taken, skipped = [], []
        for owner in dict.fromkeys(owners):
            used = {zones[node] for node in taken}
            (skipped if zones[owner] in used and used != set(zones.values()) else taken).append(owner)
        return frozenset(self.names[node] for node in (taken + skipped)[: self.replication_factor])

    @property
    def replica_sets(self):
        return set(self._sets)

    def replicas(self, key):
        return self._sets[bisect.bisect_left(self._tokens, wire.xxh64(key.encode())) % len(self._tokens)]

    def percent(self, condition):
        """Returns the percentage of all keys whose replica set meets the condition."""
        widths = ((token - self._tokens[index - 1]) % TOKENS for index, token in enumerate(self._tokens))
        return 100 * sum(width for width, replicas in zip(widths, self._sets, strict=True) if condition(replicas)) / TOKENS


@dataclass(frozen=True)
class Partition:
    topic: str
    topic_id: int
    index: int
    replicas: frozenset
    in_sync: frozenset
    # A record with this key goes to the partition.
    record_key: str
    # None during an election.
    primary: str | None

    def __str__(self):
        return f"{self.topic}/{self.index}"

    @property
    def registers(self):
        return [f"\0topic/{self.topic}", f"\0partition/{self.topic_id:016x}/{self.index:04}"]


class Placement:
    """The ring and the partitions of a healthy cluster. The data of a request is a list of replica sets."""

    def __init__(self, seeds, topics, queues):
        client = stormo_client.Client(seeds)
        try:
            client.refresh()
            self.ring = Ring(client.ring["layout"])
            self.epoch, self.acceptors = client.ring["epoch"], frozenset(self.ring.names[node] for node in client.ring["acceptors"])
            self.topics = {name: self._partitions(client.topic(name)) for name in topics}
            self._queue_ids = {name: self._queue_id(client, name) for name in queues}
            # A misspelled register would have other replicas.
            for key in self.partitions[0].registers if topics else ():
                assert client.read(key.encode())[0], f"there is no register {key!r}"
        finally:
            for connection in client.connections.values():
                connection.socket.close()

    def _partitions(self, topic):
        def names(nodes):
            return frozenset(self.ring.names[node] for node in nodes)

        def record_key(index):
            return next(key for key in map(str, itertools.count()) if wire.xxh64(key.encode()) % len(topic["partitions"]) == index)

        return [
            Partition(
                topic["name"], topic["id"], index, names(partition["replicas"]), names(partition["in_sync"]), record_key(index),
                self.ring.names.get(partition["primary"]),
            )
            for index, partition in enumerate(topic["partitions"])
        ]

    @staticmethod
    def _queue_id(client, name):
        definition, _ = client.read(f"\0queue/{name}/definition".encode())
        # The id follows the version byte.
        return struct.unpack_from("<Q", definition, 1)[0]

    @property
    def partitions(self):
        return [partition for partitions in self.topics.values() for partition in partitions]

    @property
    def is_settled(self):
        return all(len(each.replicas) == self.ring.replication_factor and each.in_sync == each.replicas for each in self.partitions)

    def of_keys(self, *keys):
        return [self.ring.replicas(key) for key in keys]

    def has_accounts(self, is_available):
        """The accounts need their key, or most of its copies (docs/internals/gateway.md)."""
        key, *copies = self.of_keys("\0gateway/accounts", *(f"\0gateway/copy/{number}/accounts" for number in range(ACCOUNT_COPIES)))
        return is_available(key) or 2 * sum(map(is_available, copies)) > ACCOUNT_COPIES

    def of_partition(self, partition):
        return [partition.replicas, *self.of_keys(*partition.registers)]

    def of_queue(self, name):
        """The queue's topic has the same name. Its dead-letter topic is not needed until a message dies."""
        data = self.of_keys(f"\0queue/{name}/definition")
        for partition in self.topics[name]:
            data += self.of_partition(partition) + self.of_keys(f"\0queue/{name}/{self._queue_ids[name]:016x}/{partition.index}")
        return data


class Survivors:
    """The nodes that a fault leaves running, and the links between them."""

    def __init__(self, nodes, fault):
        self.nodes = frozenset(nodes) - set(fault.killed)
        # The sets of nodes that all reach each other: each cut link splits the sets that have both of its ends.
        self._cliques = {self.nodes}
        for link in fault.links:
            self._cliques = {clique - {end} if clique.issuperset(link) else clique for clique in self._cliques for end in link}

    def can_serve(self, data):
        """Whether nodes that all reach each other hold a majority of each replica set."""
        return any(all(has_majority(replicas, clique) for replicas in data) for clique in self._cliques)

    def can_fire_timer(self, data):
        """A timer is stored on the side of a split that has most running nodes, so its other data must be there too."""
        if not self.can_serve(data):
            return False
        side = set(next(clique for clique in self._cliques if all(has_majority(replicas, clique) for replicas in data)))
        for _ in self.nodes:
            side = side.union(*(clique for clique in self._cliques if clique & side))
        return has_majority(self.nodes, side)

    def can_read_accounts(self, placement):
        return placement.has_accounts(lambda replicas: self.can_serve([replicas]))

    def have_lost_accounts(self, placement):
        return not placement.has_accounts(lambda replicas: not self.have_lost(replicas))

    def have_lost(self, replicas):
        """Whether a majority is dead. Data that has only lost links may still be served, through a node that reaches both ends."""
        return not has_majority(replicas, self.nodes)
