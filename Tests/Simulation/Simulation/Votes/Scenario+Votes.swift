import NodeCore
import Wire

extension Scenario {
    static let voteDice: UInt64 = 62

    /// Half of the scenarios keep next to no records.
    mutating func drawVotes() {
        var dice = Dice(seed: seed, Self.voteDice)
        limits.transactions.horizonAgeMs = dice.pick(0...300)
        if dice.chance(0.2) { limits.transactions.fastVotersMax = 0 }
        limits.transactions.votesMax = dice.chance(0.2) ? dice.pick(4...8) : 64
        guard dice.chance(0.5) else { return }
        let publishes = dice.pick(0.3...0.9)
        transactions?.publishes = publishes
        limits.partitions.topicReviewMs = dice.pick(20...100)
        logs?.topics[0].configuration.retentionMs = dice.pick(1...200)
    }

    func suits(_ mutation: VoteMutation) -> Bool {
        let drill = VoteDrill(seed: seed)?.kind
        switch mutation {
        case .voteIgnoresDeletedTopic: return drill == .deletedTopics
        case .staleKeysNeverRead: return drill == .differingSurvivors
        case .voteIgnoresTurn: return drill == .distantRivals
        case .plainWriterClaimsNoTurn: return drill == .starvedComparisons
        case .plainWriterIgnoresTurn: return drill == .starvedTransactions
        case .collectionIgnoresVotes: return drill == .longVotes
        case .damagedVoteIgnored: return drill == .damagedVotes
        case .backupIgnoresHorizon: return drill == .backupsAfterDeletion
        case .replayIgnoresVotes: return drill == .pendingReplays
        case .voteIgnoresKeyOrder: return drill == .overtakingRecords
        case .questionSetsNoFence: return drill == .lateVotes
        case .crashForgetsAttempts: return drill == .lateVotesAfterRestarts
        case .horizonSetsNoFence: return drill == .votesBelowHorizons
        case .lateCountsAsRefusal: return drill == .repeatedVotes
        case .acceptIgnoresReadLock: return drill == .readLocks
        case .scanIgnoresLock: return drill == .lockedScans
        case .copyDropsOpenVotes, .copyIgnoresVotes: return drill == .movedVotes
        case .jointFastPath: return faults.contains(where: \.kind.changesRing)
        case .voteIgnoresExpiry, .planTrustsExpiry: return transactions?.expires ?? 0 > 0
        default: return true
        }
    }
}

extension Simulator {
    /// Records that retention deletes are evidence of their transactions, like those that a consumer sees.
    func recordDeletedRecords(_ event: ClusterEvent) {
        guard scenario.workload == .transactions,
            let (partition, batches) = transactions.deletions.observe(event, in: cluster),
            let index = logs.partitions.firstIndex(of: partition)
        else { return }
        for entry in batches.flatMap({ (try? $0.entries()) ?? [] }) {
            guard let label = RecordLabel(entry.record),
                let problem = logs.histories[index].saw(label, at: entry.offset)
            else { continue }
            fail(problem.check, "\(partition): \(problem.detail)")
        }
    }
}
