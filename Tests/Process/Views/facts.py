"""What is true of a cluster: its faults, and the outcomes of real requests. No view contributes to it."""

from dataclasses import dataclass

from cluster import GATEWAYS
from scenarios import Kind

KEY_REQUESTS, PARTITION_REQUESTS = ("get", "put"), ("read", "publish")
# A node with one of these faults acknowledges no other node's write.
DISABLING = (Kind.KILLED, Kind.FROZEN, Kind.CLOSED_PORT, Kind.FULL_DISK, Kind.HUNG_DISK)


@dataclass(frozen=True)
class Request:
    # One of `KEY_REQUESTS` and `PARTITION_REQUESTS`, `receive`, or `list`.
    kind: str
    # A key, `TOPIC/INDEX`, a queue, or a prefix.
    subject: str
    # The nodes that store a key or a partition.
    replicas: frozenset = frozenset()
    # The replica sets of the system keys that the request may need. The first one holds the name of its topic or queue.
    registers: tuple = ()

    def __str__(self):
        return f"{self.kind} {self.subject}"


@dataclass(frozen=True)
class Truth:
    nodes: tuple
    faults: list
    # For each `Request`, the errors of its attempts from just before the views were read until afterwards. None is a success.
    attempts: dict

    def having(self, *kinds):
        return {fault.server for fault in self.faults if fault.kind in kinds}

    @property
    def healthy(self):
        return set(self.nodes).difference(*(fault.culprits for fault in self.faults))

    @property
    def stopped(self):
        return self.having(Kind.KILLED, Kind.FROZEN)

    @property
    def disabled(self):
        return self.having(*DISABLING)

    @property
    def reachable(self):
        """The nodes that answer a command, and a gateway that is not cut off."""
        closed = {fault.server for fault in self.faults if fault.kind == Kind.CLOSED_PORT and not fault.peers}
        return set(self.nodes) - self.stopped - closed

    @property
    def listening_gateways(self):
        return [name for name in GATEWAYS if name not in self.having(Kind.DEAD_GATEWAY, Kind.RESTARTED_GATEWAY)]

    @property
    def connected_gateways(self):
        return [name for name in self.listening_gateways if self.reachable and name not in self.having(Kind.CUT_OFF_GATEWAY)]

    def failing(self, *kinds):
        """Returns the requests of these kinds of which every attempt failed."""
        return [request for request, errors in self.attempts.items() if request.kind in kinds and errors and all(errors)]

    def all_succeed(self, *kinds):
        return all(errors and not any(errors) for request, errors in self.attempts.items() if request.kind in kinds)

    @property
    def unsteady(self):
        return [request for request, errors in self.attempts.items() if any(errors) and not all(errors)]

    @property
    def harm(self):
        """A listing is left out, because it needs all ranges from one coordinator."""
        return self.failing(*KEY_REQUESTS, *PARTITION_REQUESTS, "receive")

    @property
    def is_harmless(self):
        return self.all_succeed(*KEY_REQUESTS, *PARTITION_REQUESTS, "receive")

    def has_failed(self, replica_sets, kinds=KEY_REQUESTS):
        """Whether a request has failed for a key with one of these replica sets."""
        return any(any(errors) for request, errors in self.attempts.items() if request.kind in kinds and request.replicas in replica_sets)

    def has_lost(self, registers, kinds=KEY_REQUESTS):
        """Nodes read registers themselves, so a node with a closed port is no part of their majority, although clients can use it for keys."""
        out = self.having(Kind.KILLED, Kind.FROZEN, Kind.CLOSED_PORT)
        return self.has_failed(registers, kinds) or any(2 * len(replicas - out) <= len(replicas) for replicas in registers)

    def lost_without(self, node):
        """Returns the writes that have a majority now, and certainly fail if this node stops too."""
        cut = {frozenset(fault.culprits) for fault in self.faults if fault.kind == Kind.CUT_LINK}
        working = set(self.nodes) - self.disabled
        # A node that only clients reach still coordinates keys, over its own connections.
        one_way = self.having(Kind.CLOSED_PORT) & self.reachable

        def is_lost(request):
            left = request.replicas & (working | one_way if request.kind == "put" else working) - {node}
            if len(left) != 2:
                return len(left) == 1
            # A third node can coordinate the replicas of a key, but not those of a partition.
            has_relay = request.kind == "put" and working - left - {node}
            return left in cut and not has_relay

        writes = [request for request in self.attempts if request.kind in ("put", "publish")]
        return [request for request in writes if node in request.replicas & working and is_lost(request)]

    @property
    def indispensable(self):
        return [node for node in self.nodes if self.lost_without(node)]
