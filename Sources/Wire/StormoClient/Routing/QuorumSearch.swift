import NIOCore
package import Wire

/// Decides whether a request goes on after a node has found no quorum for it, and has therefore done nothing.
///
/// That node may be the one that is cut off, so the others get a try. Writes make one round. Reads go on until their deadline, unless
/// the loss is evident.
extension OpenLinks {
    func isWorthRepeating(_ operation: Operation, in ring: KnownRing?, at now: NIODeadline) -> Bool {
        guard let layout = ring?.layout else { return !operation.isOnce }
        if operation.isOnce { return operation.hasHalfOfItsTime(at: now) && hasUntriedNode(for: operation, layout) }
        return hasUntriedNode(for: operation, layout) || !isPartlyDown(layout)
    }

    /// If a majority of a key's replicas reach each other, one of them can coordinate it. A transaction needs more than its key.
    private func hasUntriedNode(for operation: Operation, _ layout: RingLayout) -> Bool {
        let candidates: [NodeID] =
            switch operation.route {
            case .node, .primary: []
            case .key(let key) where operation.message.type != .transact: layout.replicas(of: key.token)
            case .key, .anyNode: layout.members.map(\.id)
            }
        return candidates.contains { !operation.hasTried($0) && isHeard($0) }
    }

    /// Whether most members work, and enough are missing to take a key's majority. Such a state lasts.
    private func isPartlyDown(_ layout: RingLayout) -> Bool {
        let missing = layout.members.count { !isHeard($0.id) }
        return missing > layout.replicas - layout.quorum && 2 * missing < layout.members.count
    }

    private func isHeard(_ node: NodeID) -> Bool { self[node].map { !$0.isSilent && !$0.isDoubted } ?? false }
}

extension ClientError {
    /// Whether too few replicas answered, so that nothing was done.
    package var lacksQuorum: Bool { if case .noQuorum = self { true } else { false } }
}

extension StormoClient {
    /// Whether gossip calls most members of the ring alive, but too few replicas of this key.
    package func hasLostMajorityAlone(_ key: Key) -> Bool {
        guard let cluster, let ring = cluster.ring else { return false }
        return ring.replicas(of: key.token).count { cluster.state(of: $0) == .alive } < ring.quorum
            && !cluster.isSeenAlone
    }

    /// Whether gossip calls most members alive, in a ring in which some keys can lose their majority alone.
    package var worksInPart: Bool { mayLoseKeysInPart && cluster?.isSeenAlone == false }

    /// Whether some keys can have a majority while others have none. A failed scan then says nothing about a single key.
    var mayLoseKeysInPart: Bool { cluster?.ring.map { $0.members.count > $0.replicas } ?? false }
}
