import Wire

/// Reads the votes of a cut.
package struct CutVotes: Sendable {
    private let cut: Cut
    /// The key after which each node's next page begins.
    private var cursors: [NodeID: [UInt8]]
    /// The nodes whose last page has arrived.
    private var complete: [NodeID] = []
    /// The votes so far.
    package private(set) var found = FoundVotes()

    /// Begins before every voter's first page.
    package init(_ cut: Cut) {
        self.cut = cut
        cursors = Dictionary(uniqueKeysWithValues: cut.voters.map { ($0, []) })
    }

    /// The next round; nil at the end.
    package var requests: Cut.Round? {
        cursors.isEmpty
            ? nil : cursors.mapValues { .scanPin(ScanPin(id: cut.id, prefix: StoredVote.keyPrefix, after: $0)) }
    }

    /// Any quorum is right, so it goes on without a node that fails.
    package mutating func receive(_ responses: Cut.Round) throws(CutError) {
        for node in exchange(&cursors, with: [:]).keys.sorted() {
            guard case .replicaPage(let page)? = responses[node],
                let stored = try? page.items.map({ try StoredVote($0.accepted.cell) })
            else { continue }
            for vote in stored { found.add(vote, of: node) }
            if page.hasMore { cursors[node] = page.items.last?.key.bytes } else { complete.append(node) }
        }
        guard cut.isQuorum(complete + cursors.keys) else {
            throw CutError("too few nodes are left to read the votes from", responses)
        }
    }
}
