import Wire

/// The messages of the vectors about votes.
enum VoteSamples {
    static func messages() throws -> [(name: String, message: Message)] {
        let plan = VotePlan(
            id: Samples.later, epoch: Epoch(3), sets: [.init(nodes: [NodeID(1), NodeID(3)])],
            keys: [
                .init(key: Key("a"), expected: Samples.ballot, isAlive: true, cell: Samples.casCell),
                .init(key: Key("b"), expected: .zero, isAlive: false, cell: nil),
            ], batches: [.init(partition: Samples.partition, batch: try Samples.sentBatch())])
        let messages: [Message] = [
            .voteRequest(VoteRequest(plan: plan, sinceMs: 7, turnMs: 50)),
            .voteAnswer(VoteAnswer(outcome: .contended, stale: [1])),
            .voteQuery(VoteQuery(id: Samples.later)),
            .voteUpdate(VoteUpdate(id: Samples.later, verdict: .committed, published: 5)),
            .horizonRequest(HorizonRequest(key: Key("a"))), .horizon(Horizon(hasOpen: true, beforeMs: 8)),
            .votesRequest(VotesRequest(after: Samples.ballot)),
            .votesPage(VotesPage(plans: [plan], hasMore: true, floor: HybridTime(9))), .waitsRequest,
            .waits(
                TransactionWaits(
                    votes: [
                        .init(
                            ageMs: 7, isCommitted: false, keys: [Key("a")], partitions: [Samples.partition],
                            missing: [NodeID(3)])
                    ], migrationObstacle: "")),
        ]
        return messages.map { ("\($0.type)", $0) }
    }
}
