import Wire

/// Which replicas an error may blame. An operation that gives up early has not waited for the healthy ones.
extension NodeContext {
    /// The bits of the replicas that have not responded, although they have had the time or gossip suspects them.
    func lateReplicas(of operation: Operation) -> UInt64 {
        // A node that gets no gossip suspects all others.
        let doubted = operation.overdue | (peers.isUnreached ? 0 : operation.replicaSet.bits(peers.suspects.contains))
        // It is queued, or pauses between two rounds.
        guard operation.asked != 0 else { return doubted }
        return hasWaited(operation) ? operation.outstanding : operation.outstanding & doubted
    }

    /// Whether a read has no quorum without replicas that are late and dead. A frozen node keeps its connections, and a topic's
    /// description makes several reads within one deadline.
    func readWaitsForDead(_ operation: Operation) -> Bool {
        switch operation.phase {
        case .reading, .scanning: guard operation.versions.isEmpty, hasWaited(operation) else { return false }
        default: return false
        }
        let set = operation.replicaSet
        let dead = operation.outstanding & set.bits(isDead)
        return dead != 0 && !set.isQuorum(set.all & ~dead & ~set.bits { !peers.isConnected($0) })
    }

    private func hasWaited(_ operation: Operation) -> Bool {
        nowMs >= operation.roundStartedMs + limits.operationTimeoutMs / 8
    }

    /// The late and the disconnected replicas, if the operation has no quorum without them. Otherwise it is empty.
    func blockingReplicas(of operation: Operation) -> [NodeID] {
        let set = operation.replicaSet
        let missing = lateReplicas(of: operation) | set.bits { !peers.isConnected($0) }
        guard !set.isQuorum(set.all & ~missing) else { return [] }
        return set.nodes.indices.filter { missing & 1 << $0 != 0 }.map { set.nodes[$0] }
    }
}
