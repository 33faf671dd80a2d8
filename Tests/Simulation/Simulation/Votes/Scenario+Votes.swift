import NodeCore
import Wire

extension Scenario {
    static let voteDice: UInt64 = 62

    /// The other workloads that send transactions, or whose logs wait for horizons.
    private static let companions: [Workload] = [
        .timers, .watches, .claims, .recoveries, .shapes, .outages, .readers, .logs, .names,
    ]

    /// The workload that runs with votes in place of this scenario; nil for most seeds.
    var companion: Workload? {
        guard workload == .votes else { return nil }
        return seed % 8 == 7 ? .backups : seed % 16 == 3 ? Self.companions[Int(seed / 16) % Self.companions.count] : nil
    }

    /// Turns a scenario of transactions into one of votes. Half of them keep next to no records.
    mutating func drawVotes() {
        var dice = Dice(seed: seed, Self.voteDice)
        limits.transactions.horizonAgeMs = dice.pick(0...300)
        if dice.chance(0.2) { limits.transactions.fastVotersMax = 0 }
        limits.transactions.votesMax = dice.chance(0.2) ? dice.pick(4...8) : 64
        let outages = transactions?.outages ?? []
        transactions?.outages = outages.map {
            .init(type: $0.type == .release ? .voteUpdate : $0.type, atMs: $0.atMs, forMs: $0.forMs)
        }
        guard dice.chance(0.5) else { return }
        let publishes = dice.pick(0.3...0.9)
        transactions?.publishes = publishes
        limits.partitions.topicReviewMs = dice.pick(20...100)
        logs?.topics[0].configuration.retentionMs = dice.pick(1...200)
    }

    func suits(_ mutation: VoteMutation) -> Bool {
        let drill = VoteDrill(seed: seed)?.kind
        switch mutation {
        case .backupSkipsVotes: return companion == .backups
        case _ where companion != nil: return false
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
        guard scenario.workload == .votes,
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
