import NIOCore
package import Wire

/// Decides whether a request goes on after a node has found no quorum for it, and has therefore done nothing.
///
/// That node may be the one that is cut off, so the others get a try. Writes make one round. Reads go on until their deadline, unless
/// the loss is evident.
extension OpenLinks {
    func isWorthRepeating(_ operation: Operation, in ring: KnownRing?, _ view: ClusterState?, at now: NIODeadline)
        -> Bool
    {
        guard let layout = ring?.layout else { return !operation.isOnce }
        if operation.isOnce { return operation.hasHalfOfItsTime(at: now) && hasUntriedNode(for: operation, layout) }
        return hasUntriedNode(for: operation, layout) || !isPartlyDown(layout, view)
    }

    /// If a majority of a key's replicas reach each other, one of them can coordinate it. A transaction needs more than its key.
    private func hasUntriedNode(for operation: Operation, _ layout: RingLayout) -> Bool {
        let candidates: [NodeID] =
            switch operation.route {
            case .node, .primary: []
            case .key(let key) where operation.message.type != .transact: layout.replicas(of: key.token)
            case .key, .anyNode: layout.members.map(\.id)
            }
        return candidates.contains { !operation.hasTried($0) && self[$0]?.isHeard == true }
    }

    /// Whether enough members work to give one key its majority, and enough are missing to take another's. Such a state lasts.
    private func isPartlyDown(_ layout: RingLayout, _ view: ClusterState?) -> Bool {
        func divides(working: Int, missing: Int) -> Bool {
            working >= layout.quorum && missing > layout.replicas - layout.quorum
        }
        let heard = layout.members.filter { self[$0.id]?.isSilent == false }
        let trusted = heard.count { self[$0.id]?.isDoubted == false }
        // Once half of the ring is dead, every node seems cut off and is doubted, although a large ring still serves many keys.
        return divides(working: trusted, missing: layout.members.count - trusted)
            || divides(
                working: heard.count { view?.state(of: $0.id) == .alive },
                missing: layout.members.count { view?.state(of: $0.id) == .dead })
    }
}

extension ClientError {
    /// Whether too few replicas answered, so that nothing was done.
    package var lacksQuorum: Bool { if case .noQuorum = self { true } else { false } }
}

extension StormoClient {
    /// Tests whether gossip calls too few replicas of a key alive. Nil unless some members are down, and most are not.
    package var testForLostKeys: ((Key) -> Bool)? {
        guard isLackOfQuorumLocal, let cluster, let ring = cluster.ring,
            ring.members.contains(where: { cluster.state(of: $0.id) != .alive })
        else { return nil }
        return { key in ring.replicas(of: key.token).count { cluster.state(of: $0) == .alive } < ring.quorum }
    }

    /// Whether a key's lack of a quorum would say nothing about other keys: the ring is large enough, and gossip calls most of it alive.
    package var isLackOfQuorumLocal: Bool { mayLoseKeysInPart && cluster?.isSeenAlone == false }

    /// Whether a node answers, and its gossip calls more than half of the ring alive.
    package var reachesMostNodes: Bool { reachesCluster && cluster?.isSeenAlone == false }

    /// Whether some keys can have a majority while others have none. A failed scan then says nothing about a single key.
    package var mayLoseKeysInPart: Bool { cluster?.ring.map { $0.members.count > $0.replicas } ?? false }
}
