import QueueCore
import Wire

/// Where a due timer is fired while a node of a larger ring is missing. A transaction fails with any of its partitions and keys, so only
/// timers with the same route share one.
struct TimerRoute: Hashable, Comparable {
    let partition: UInt32
    /// The node that runs the transaction.
    let coordinator: NodeID

    static func < (a: Self, b: Self) -> Bool { (a.partition, a.coordinator) < (b.partition, b.coordinator) }
}

extension NodeContext {
    /// This node, unless it is cut off from the partition's primary and a peer reaches all that the timer needs. Only a timer's replicas
    /// find it due, and all of them may be cut off from a primary that works.
    func coordinator(of timer: DueTimer, in partition: PartitionID, ledBy primary: NodeID) -> NodeID {
        guard links.isCut(identity.id, primary), !LinkMutation.timerWaitsAcrossCut.isOn else { return identity.id }
        let keys = timer.keys + [PartitionConfiguration.key(partition), DeferredKeys.barrier(of: partition)]
        let peer = ring?.members.first { member in
            peers.isAvailable(member.id) && reaches(identity.id, member.id) && reaches(member.id, primary)
                && keys.allSatisfy { reachesQuorum(of: $0, from: member.id) }
        }
        return peer?.id ?? identity.id
    }
}
