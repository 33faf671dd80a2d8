import Wire

/// A host that loses power closes no connection, so only gossip can end a wait for it early. Each such end equals a timeout, and
/// safety does not depend on gossip being right.
extension NodeContext {
    /// Whether a replica has refused the round, and only suspected ones could still save it. A higher ballot needs none of those.
    func isStuckOnSuspects(_ operation: Operation) -> Bool {
        switch operation.phase {
        case .accepting, .preparing: guard operation.seen != .zero else { return false }
        default: return false
        }
        let suspects = operation.replicaSet.bits(isSuspected)
        return operation.outstanding & ~suspects == 0 && operation.replicaSet.isQuorum(operation.asked & ~suspects)
    }

    /// Whether a transaction waits for a node whose work another can do. Any replica can hold or release a key, but a primary has
    /// no successor until it is dead.
    func callsSilentNode(_ operation: Operation) -> Bool {
        guard case .transaction(let step) = operation.requester, operation.replicas.count == 1 else { return false }
        let node = operation.replicas[0]
        if case .primary = step { return node != identity.id && isDead(node) }
        return isSuspected(node)
    }

    /// The suspects that a read can leave out of its first round, given the replicas that it may ask.
    @inline(__always)
    func needlessSuspects(of operation: Operation, among usable: UInt64) -> UInt64 {
        guard !peers.suspects.isEmpty else { return 0 }
        let suspects = operation.replicaSet.bits(isSuspected)
        return operation.replicaSet.isQuorum(usable & ~suspects) ? suspects : 0
    }

    private func isSuspected(_ node: NodeID) -> Bool { peers.suspects.contains(node) }
}
