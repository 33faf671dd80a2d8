package import Wire

/// Reads the keys of a cut in order. As after a prepare, each key has the cell with the highest ballot in a quorum of its replicas.
///
/// Any quorum is right, so the scan goes on without a node that fails. Two quorums may differ about a write that was never
/// acknowledged, so a backup reads each key only once.
package struct CutScan: Sendable {
    private struct Cursor {
        let node: NodeID
        var items: ArraySlice<ReplicaPage.Item> = []
        /// The key after which the next page begins; nil after the last page.
        var after: [UInt8]? = []

        var needsPage: Bool { items.isEmpty && after != nil }
    }

    private let cut: Cut
    private let prefix: [UInt8]
    private var cursors: [Cursor]
    private var voted: VotedCells

    /// An empty prefix leaves out the system's keys.
    package init(_ cut: Cut, prefix: [UInt8], plans: CommittedPlans = CommittedPlans()) {
        (self.cut, self.prefix) = (cut, prefix)
        voted = plans.votedCells(under: prefix)
        cursors = cut.voters.map { Cursor(node: $0) }
    }

    /// The next round; nil at the end. One page of each node is in memory at a time.
    package var requests: Cut.Round? {
        var round = Cut.Round()
        for cursor in cursors where cursor.needsPage {
            round[cursor.node] = .scanPin(ScanPin(id: cut.id, prefix: prefix, after: cursor.after ?? []))
        }
        return round.isEmpty ? nil : round
    }

    /// Returns the next keys, with tombstones, expired values and intents.
    package mutating func receive(_ responses: Cut.Round) throws(CutError) -> [(key: Key, cell: Cell)] {
        cursors = cursors.compactMap { cursor in
            guard cursor.needsPage else { return cursor }
            guard case .replicaPage(let page)? = responses[cursor.node], !page.items.isEmpty || !page.hasMore else {
                return nil
            }
            return Cursor(
                node: cursor.node, items: page.items[...], after: page.hasMore ? page.items.last?.key.bytes : nil)
        }
        guard cut.isQuorum(cursors.map(\.node)) else {
            throw CutError("too few nodes are left to read the keys from", responses)
        }
        var found: [(key: Key, cell: Cell)] = []
        while !cursors.contains(where: \.needsPage),
            let key = voted.nextKey(before: cursors.lazy.compactMap(\.items.first?.key).min())
        {
            // A former owner may still have a key that was deleted since.
            let replicas = ReplicaSet(cut.ring, token: key.token).nodes
            var newest: AcceptedCell?
            for index in cursors.indices where cursors[index].items.first?.key == key {
                let copy = cursors[index].items.removeFirst().accepted
                if replicas.contains(cursors[index].node), copy.ballot >= newest?.ballot ?? .zero { newest = copy }
            }
            if let newest = voted.take(key, or: newest) { found.append((key, newest.cell)) }
        }
        return found
    }
}
