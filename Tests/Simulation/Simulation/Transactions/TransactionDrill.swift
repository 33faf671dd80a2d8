import NodeCore
import Wire

/// A script for a rule that random faults hide or hardly reach: progress on a healthy cluster, and races of many steps.
struct TransactionDrill {
    enum Kind: CaseIterable {
        case deadlocks, starvation, longHolds, lateHints, unmetMembers
        case slowReads, slowCommits, abortedCommits, lostCommits, plannedExpiry, slowOverwrites, lostOverwrites,
            repeatedHolds, lostTails
        case sickPartitions, deferredBatches, lateDeferrals, replacedPrimaries, twoFullDisks, cancellations,
            outcomeBudgets
        case lostReleases, interruptedStreaks
        case frozenPublishers, latePublishes
        case backlogs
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
        case .deadlocks: crossHolds()
        case .starvation: readAmongWriters()
        case .longHolds: holdBeyondGrace()
        case .lateHints: deliverHintToHeldKey()
        case .unmetMembers: commitBesideUnmetMember()
        case .slowReads: expireBetweenReads()
        case .slowCommits: delayCommit(byMs: 300, isMet: true)
        case .abortedCommits: delayCommit(byMs: 1_400, isMet: true)
        case .lostCommits: delayCommit(byMs: 2_400, isMet: false)
        case .plannedExpiry: readPlanAroundExpiry()
        case .slowOverwrites: overtakeOverwrite()
        case .lostOverwrites: releaseOverMinority()
        case .repeatedHolds: repeatHoldAfterOverwrite()
        case .lostTails: failOverWhilePublishing()
        case .sickPartitions: commitToSickPartition()
        case .deferredBatches: deferBatch()
        case .lateDeferrals: deferDuringDrain()
        case .replacedPrimaries: readAtReplacedPrimary()
        case .twoFullDisks: fillTwoDisks()
        case .cancellations: cancelOnFullDisks()
        case .outcomeBudgets: exhaustOutcomeBudget()
        case .lostReleases: loseCarriedRelease()
        case .interruptedStreaks: interruptStreak()
        case .frozenPublishers: publishAfterTrim(isFrozen: true)
        case .latePublishes: publishAfterTrim(isFrozen: false)
        case .backlogs: recoverFromBacklog()
        }
    }

    private func crossHolds() -> String? {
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
        var writers = (0..<6).map { scene.send(.transact(scene.increment([keys[$0 % 3]])), to: $0 % 3) }
        var reader: Int?
        for step in 0..<300 where reader.flatMap(scene.cluster.answer) == nil {
            if step == 20 { reader = scene.send(.transact(Transact(reads: keys))) }
            scene.cluster.run(forMs: 10)
            for index in writers.indices where scene.cluster.answer(of: writers[index]) != nil {
                writers[index] = scene.send(.transact(scene.increment([keys[index % 3]])), to: index % 3)
            }
        }
        return reader.flatMap(scene.cluster.answer)?.transacted == nil ? "a consistent read starves" : nil
    }

    /// Commits increments whose record no follower gets, so that their keys stay held.
    func stall(_ scene: TransactionCluster, at node: Int) -> Bool {
        _ = scene.ask(.transact(scene.increment([], publishing: true)), at: node)
        scene.cluster.weather.lostTypes = [.append]
        return scene.ask(.transact(scene.increment(keys, publishing: true)), at: node)?.transacted?.isPending == true
    }

    var shortLimits: CoreLimits { ClusterDrill.shortLimits }

    private func holdBeyondGrace() -> String? {
        var limits = shortLimits
        (limits.graceMs, limits.repair.repairIntervalMs, limits.ballotCeilingLeadMs) = (1_300, 200, 100)
        limits.transactions.slots = 1
        let scene = TransactionCluster(seed: seed, limits: limits)
        scene.preventDeferrals()
        guard stall(scene, at: 0) else { return "the transaction is not pending" }
        scene.cluster.run(forMs: 3 * limits.graceMs)
        _ = scene.ask(.transact(scene.increment([Key("other")])))
        guard keys.allSatisfy({ scene.number(of: $0) == 1 }) else { return "a committed write cannot be read" }
        (scene.cluster.weather, scene.cluster.stall) = (Weather(), { _, _, _, _ in 0 })
        scene.cluster.run(forMs: 3_000)
        return scene.cluster.slotWithPlan == nil && scene.number(of: keys[0]) == 1 ? nil : "the plan was not finished"
    }

    private func deliverHintToHeldKey() -> String? {
        let scene = TransactionCluster(nodes: 4, seed: seed, limits: shortLimits)
        let replicas = scene.replicas(of: keys[0])
        guard let outsider = (0..<4).first(where: { !replicas.contains($0) }) else { return "all nodes are replicas" }
        scene.cluster.weather.lostTypes = [.accept]
        for replica in replicas { scene.cluster.announce(replica, .suspect, to: outsider) }
        _ = scene.ask(.put(7, to: keys[0], .any), at: outsider)
        scene.cluster.weather = Weather()
        scene.cluster.run(forMs: 1_000)
        guard stall(scene, at: replicas[0]) else { return "the transaction is not pending" }
        for replica in replicas { scene.cluster.announce(replica, .alive, to: outsider) }
        scene.cluster.run(forMs: 1_500)
        return scene.number(of: keys[0]) == 1 ? nil : "an earlier write has replaced a committed one"
    }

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
