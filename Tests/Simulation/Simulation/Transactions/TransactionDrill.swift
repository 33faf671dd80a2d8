import NodeCore
import Wire

/// A script for a rule that random faults hide or hardly reach: progress on a healthy cluster, and races of many steps.
struct TransactionDrill {
    enum Kind: CaseIterable {
        case deadlocks, starvation, unmetMembers
        case slowReads, slowVotes, overdueVotes, lostVotes, slowOverwrites, lostTails
        case sickPartitions, replacedPrimaries, twoFullDisks, cancellations, outcomeBudgets
        case frozenPublishers, latePublishes
        case backlogs, earlierPlans, skewedExpiries, lateMembers
    }

    let kind: Kind
    let seed: UInt64
    let keys: [Key]

    /// Nil for most seeds.
    init?(seed: UInt64) {
        guard seed % 50 < Kind.allCases.count else { return nil }
        (self.seed, kind) = (seed, Kind.allCases[Int(seed % 50)])
        keys = (0..<3).map { Key("\(seed)-\($0)") }
    }

    /// Returns what went wrong.
    func run() -> String? {
        switch kind {
        case .deadlocks: crossLocks()
        case .starvation: readAmongWriters()
        case .unmetMembers: commitBesideUnmetMember()
        case .slowReads: expireBetweenReads()
        case .slowVotes: delayVotes(byMs: 300, isMet: true)
        case .overdueVotes: delayVotes(byMs: 1_400, isMet: true)
        case .lostVotes: delayVotes(byMs: 2_400, isMet: false)
        case .slowOverwrites: overtakeOverwrite()
        case .lostTails: failOverWhilePublishing()
        case .sickPartitions: commitToSickPartition()
        case .replacedPrimaries: readAtReplacedPrimary()
        case .twoFullDisks: fillTwoDisks()
        case .cancellations: cancelOnFullDisks()
        case .outcomeBudgets: exhaustOutcomeBudget()
        case .frozenPublishers: publishAfterTrim(isFrozen: true)
        case .latePublishes: publishAfterTrim(isFrozen: false)
        case .backlogs: recoverFromBacklog()
        case .skewedExpiries: expireByAnotherClock()
        case .lateMembers: refuseLateMember()
        case .earlierPlans: InvariantMonitor.$current.withValue(nil) { SlotDrill(seed: seed).run() }
        }
    }

    private func crossLocks() -> String? {
        let scene = TransactionCluster(seed: seed)
        for _ in 0..<4 {
            let clients = (0..<3).map { scene.send(.transact(scene.increment(keys)), to: $0) }
            guard clients.allSatisfy({ scene.response(to: $0)?.transacted != nil }) else {
                return "a transaction failed"
            }
        }
        let isAborted = scene.cluster.nodes.contains { $0?.counters[.transactionsAborted] != 0 }
        return isAborted ? "a deadlock lasted until an attempt was overdue" : nil
    }

    private func readAmongWriters() -> String? {
        let scene = TransactionCluster(seed: seed)
        // The reader is so far away that a key changes between any two of its reads.
        scene.cluster.stall = { from, to, _, _ in from == 0 || to == 0 ? 15 : 0 }
        var writers = (0..<6).map { scene.send(.transact(scene.increment([keys[$0 % 3]])), to: 1) }
        var reader: Int?
        for step in 0..<3_000 where reader.flatMap(scene.cluster.answer) == nil {
            if step == 200 { reader = scene.send(.transact(Transact(reads: keys))) }
            scene.cluster.run(forMs: 1)
            for index in writers.indices where scene.cluster.answer(of: writers[index]) != nil {
                writers[index] = scene.send(.transact(scene.increment([keys[index % 3]])), to: 1)
            }
        }
        return reader.flatMap(scene.cluster.answer)?.transacted == nil ? "a consistent read starves" : nil
    }

    var shortLimits: CoreLimits { ClusterDrill.shortLimits }

    /// The cluster's first transaction goes to a node that has restarted while another member is down.
    private func commitBesideUnmetMember() -> String? {
        let scene = TransactionCluster(seed: seed)
        for node in [2, 0] { scene.cluster.crash(node) }
        scene.cluster.announce(2, .dead)
        scene.cluster.restart(0)
        scene.cluster.run(forMs: 1_000)
        return scene.ask(.transact(scene.increment(keys)))?.transacted == nil ? "a majority commits nothing" : nil
    }
}
