package import Wire

/// The pins of nodes that paused together. A backup reads from them what the cluster could recover after a crash at that moment.
package struct Cut: Sendable {
    /// The requests of one round, or their responses. A node that did not respond is absent.
    package typealias Round = [NodeID: Message]

    package let id: UInt64
    /// The nodes whose pins count.
    package let nodes: [NodeID]
    /// The time by which expiry is judged, in milliseconds since 1970.
    package let timeMs: UInt64
    /// The newest ring of the nodes. No later one was in use, because its quorums meet those of this one.
    package let ring: Ring
    /// The nodes that could vote on keys under that ring.
    let voters: [NodeID]

    /// `pinned` has the responses to `pin` that arrived before the first `keepPin` was sent, and `kept` the responses to that.
    package init(id: UInt64, pinned: Round, kept: Round) throws(CutError) {
        let paused = pinned.compactMap { node, response -> (node: NodeID, pin: Pinned)? in
            guard case .pinned(let pin) = response, kept[node] == .done else { return nil }
            return (node, pin)
        }
        // As in any quorum, two nodes count together only if they have checked each other for a restored disk.
        var usable: [(node: NodeID, pin: Pinned)] = []
        for next in paused.sorted(by: { ($1.pin.checkedPeers.count, $0.node) < ($0.pin.checkedPeers.count, $1.node) })
        where usable.allSatisfy({ $0.pin.trusts(next.node) && next.pin.trusts($0.node) }) {
            usable.append(next)
        }
        let failure = CutError(
            "too few nodes with all their keys paused together", kept.merging(pinned) { $1.type == .pinned ? $0 : $1 })
        guard let ring = usable.map(\.pin.ring).max(by: { $0.epoch < $1.epoch }) else { throw failure }
        (self.id, self.ring, nodes) = (id, ring, usable.map(\.node))
        timeMs = usable.reduce(0) { max($0, $1.pin.timeMs) }
        voters = usable.filter {
            $0.pin.ring.epoch == ring.epoch && ($0.pin.hasKeys || Mutation.backupCountsRecovering.isOn)
        }
        .map(\.node)
        guard isQuorum(voters) else { throw failure }
    }

    /// The same request for several nodes.
    package static func round(_ request: Message, to nodes: [NodeID]) -> Round {
        Dictionary(nodes.map { ($0, request) }) { first, _ in first }
    }

    /// Whether these nodes have a majority of every key's replicas.
    func isQuorum(_ nodes: [NodeID]) -> Bool {
        let members = ReplicaSet(allOf: ring)
        return members.isQuorum(members.bits(nodes.contains)) || Mutation.backupWithoutQuorum.isOn && !nodes.isEmpty
    }
}

extension Pinned {
    fileprivate func trusts(_ node: NodeID) -> Bool { checkedPeers.contains(node) || ring.member(node) == nil }
}

/// Why a cut cannot be taken or read. Another cut may succeed.
package struct CutError: Error, CustomStringConvertible {
    package let description: String

    /// Adds the nodes' own reasons to the problem.
    init(_ problem: String, _ responses: Cut.Round) {
        let reasons = responses.values.compactMap { if case .error(let error) = $0 { error.detail } else { nil } }
        description = ([problem] + reasons.sorted().prefix(3)).joined(separator: "; ")
    }
}
