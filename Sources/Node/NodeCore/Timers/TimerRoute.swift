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

/// Only a timer's replicas find it due, and all of them may be cut off from data that works. They then use a peer's connections.
extension NodeContext {
    /// The node that is to fire a timer. One that cannot succeed still stays out of this node's transaction, which it would fail.
    func coordinator(of timer: DueTimer, in partition: PartitionID, ledBy primary: NodeID) -> NodeID {
        let keys = timer.keys + [PartitionConfiguration.key(partition)]
        return detour(to: keys, and: primary) ?? detour(to: timer.keys) ?? identity.id
    }

    /// Starts a quorum read, whose result is `OperationResult.storedCell`.
    mutating func readAcrossCuts(_ key: Key, for requester: Requester) {
        guard let peer = detour(to: [key]) else { return start(.read(.quorum), key: key, for: requester) }
        call(peer, .readRequest(ReadRequest(key: key, consistency: .quorum)), about: key, for: requester)
    }

    /// A peer that reaches the keys' majorities and the primary; nil if this node does so itself, or no peer does.
    func detour(to keys: [Key], and primary: NodeID? = nil) -> NodeID? {
        func reachesAll(_ node: NodeID) -> Bool {
            reaches(node, primary ?? node) && keys.allSatisfy { reachesQuorum(of: $0, from: node) }
        }
        guard links.hasCuts(at: identity.id), mayBePartlyDown, !reachesAll(identity.id),
            !LinkMutation.timerWaitsAcrossCut.isOn
        else { return nil }
        return ring?.members.first { peers.isAvailable($0.id) && reaches(identity.id, $0.id) && reachesAll($0.id) }?.id
    }
}

extension OperationResult {
    /// The cell that this node or a peer has read; nil if the read failed, or the key was never written.
    var storedCell: Cell? {
        if case .read(let found) = self { return found?.cell }
        return if case .readAnswer(let answer)? = response { answer.cell } else { nil }
    }
}
