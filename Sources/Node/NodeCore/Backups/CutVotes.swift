package import Wire

/// Reads the votes of a cut, and judges them as a recovery after a crash at that moment would.
package struct CutVotes: Sendable {
    private let cut: Cut
    /// The key after which each node's next page begins.
    private var cursors: [NodeID: [UInt8]]
    /// The nodes whose last page has arrived.
    private var complete: [NodeID] = []
    private var votes: [Ballot: [(node: NodeID, vote: StoredVote)]] = [:]
    private var decisions: [Key: VoteDecision] = [:]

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
            for vote in stored { votes[vote.plan.id, default: []].append((node, vote)) }
            if page.hasMore { cursors[node] = page.items.last?.key.bytes } else { complete.append(node) }
        }
        guard cut.isQuorum(complete + cursors.keys) else {
            throw CutError("too few nodes are left to read the votes from", responses)
        }
    }

    /// Adds a key of `SystemKeys.decision`.
    package mutating func add(decision cell: Cell, at key: Key) { decisions[key] = VoteDecision(cell) }

    /// The cells of the committed votes, in the order of their keys. A key without a vote here is at a majority already.
    package var cells: [ReplicaPage.Item] {
        committed.joined().flatMap { _, vote in
            zip(vote.plan.keys, vote.owned).compactMap { entry, isOwned -> ReplicaPage.Item? in
                guard isOwned, let cell = entry.cell else { return nil }
                return ReplicaPage.Item(key: entry.key, accepted: AcceptedCell(ballot: vote.plan.id, cell: cell))
            }
        }.sorted { $0.key < $1.key }
    }

    /// The batches that a partition's log must have, in the order of their attempts. `configuration` is the one in the cut.
    package func batches(for partition: PartitionID, _ configuration: PartitionConfiguration?) -> PlannedBatches {
        let horizonMs = VoteMutation.backupIgnoresHorizon.isOn ? 0 : configuration?.horizonMs ?? 0
        let batches = committed.map { $0[0].vote.plan }.filter { $0.id.time.milliseconds >= horizonMs }.flatMap(
            \.batches)
        return PlannedBatches(
            missing: batches.filter { $0.partition == partition }.map {
                PublishTagged(partition: partition, from: 0, batch: $0.batch)
            })
    }

    /// The votes of each committed attempt. One that has committed without a decision has a vote at every voter of the cut.
    private var committed: [[(node: NodeID, vote: StoredVote)]] {
        votes.sorted { $0.key < $1.key }.map(\.value).filter { found in
            let plan = found[0].vote.plan
            if VoteMutation.backupSkipsVotes.isOn { return false }
            if found.contains(where: \.vote.isCopy) { return true }
            if let decision = decisions[VoteDecision.key(of: plan.id)] { return decision.isCommit }
            return plan.isProvableByVotes(in: cut.ring) && Electorate(named: plan).hasMajorityOfEach(found.map(\.node))
        }
    }
}
