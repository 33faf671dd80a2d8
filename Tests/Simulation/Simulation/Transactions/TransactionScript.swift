import NodeCore
import Wire

/// What the clients of transactions do in a scenario. Times are in milliseconds.
struct TransactionScript: Sendable {
    enum Kind: CaseIterable {
        case transaction, consistentRead, get, scan, overwrite, compareAndSet, lock, redelivery
    }

    /// For a while, all messages of one type between nodes are lost, so that transactions stand still in one stage.
    struct Outage {
        let type: MessageType
        let atMs: UInt64
        let forMs: UInt64
    }

    var weights: [(Kind, weight: Int)] = []
    var keys = 2
    var clients = 3
    var operations = 60
    var thinkMaxMs: UInt64 = 20
    var ttlMs: ClosedRange<UInt64> = 1...100
    /// The chances of a request's parts.
    var (expires, deletes, checks, publishes, repeats) = (0.0, 0.0, 0.0, 0.0, 0.0)
    var outages: [Outage] = []
    /// Of a hundred rounds, so many reach all of their replicas late, by up to `stallMaxMs`.
    var (stallPercent, stallMaxMs): (UInt64, UInt64) = (0, 1)

    /// How much more often clients choose the first node than each other one.
    var firstNodeWeight = 1

    /// Groups need several transactions that wait at one coordinator.
    mutating func favourGroups() {
        firstNodeWeight = 20
        clients = max(clients, 5)
        thinkMaxMs = 3
        weights = weights.map { ($0.0, $0.0 == .transaction ? 3 * $0.weight : $0.weight) }
    }

    func uses(_ kind: Kind) -> Bool { weights.contains { $0.0 == kind && $0.weight > 0 } }
}

extension Scenario {
    static let transactionDice: UInt64 = 61

    /// Adds transactions to a scenario of topics. Its logs keep every record, which is the evidence of each commit.
    mutating func drawTransactions() {
        var dice = Dice(seed: seed, Self.transactionDice)
        var script = TransactionScript()
        script.weights = TransactionScript.Kind.allCases.map { kind in
            (
                kind,
                kind == .transaction ? dice.pick(3...8) : dice.chance(kind == .lock ? 0.2 : 0.55) ? dice.pick(1...6) : 0
            )
        }
        (script.keys, script.clients, script.operations) = (dice.pick(1...3), dice.pick(2...6), dice.pick(40...120))
        script.thinkMaxMs = dice.pick([(3, weight: 2), (30, weight: 2), (200, weight: 1)]) ?? 3
        script.ttlMs = 1...dice.pick(20...300)
        func chance(usedIn share: Double) -> Double { dice.chance(share) ? dice.pick(0.2...0.9) : 0 }
        (script.expires, script.deletes) = (chance(usedIn: 0.35), chance(usedIn: 0.5) / 2)
        (script.checks, script.publishes) = (chance(usedIn: 0.6) / 2, chance(usedIn: 0.5))
        script.repeats = chance(usedIn: 0.35)

        // A transaction takes about ten messages in a row.
        limits.operationTimeoutMs = max(
            limits.operationTimeoutMs, 200 + 40 * weather.delayMs.upperBound + 15 * syncMs.upperBound)
        limits.operationAgeMaxMs = max(limits.operationAgeMaxMs, limits.operationTimeoutMs)
        limits.transactions = CoreLimits.Transactions()
        limits.transactions.overdueMs = dice.pick(limits.operationTimeoutMs / 10...limits.operationTimeoutMs / 3)
        (limits.transactions.patienceMs, limits.transactions.retryPauseMs) = (dice.pick(5...50), dice.pick(5...50))
        (limits.repair.repairBusyRequests, limits.partitions.topicReviewMs) = (.max, 5_000)
        if dice.chance(0.25) { limits.coordinator.promisedValueBytesMax = 0 }
        if dice.chance(0.3) { limits.repair.repairIntervalMs = dice.pick(100...1_000) }
        if dice.chance(0.1) {
            (limits.operationAgeMaxMs, limits.repair.repairIntervalMs) = (
                limits.operationTimeoutMs, dice.pick(50...300)
            )
            limits.graceMs = 3 * limits.operationTimeoutMs + 2 * limits.clockDriftMaxMs
        }
        for _ in 0..<(dice.chance(0.4) ? dice.pick(1...4) : 0) {
            let type = dice.pick([
                (MessageType.append, weight: 1), (.publishTagged, weight: 1), (.voteUpdate, weight: 2),
            ])
            script.outages.append(
                .init(type: type ?? .voteUpdate, atMs: dice.pick(0...1_500), forMs: dice.pick(20...1_000)))
        }
        if dice.chance(0.5) { (script.stallPercent, script.stallMaxMs) = (dice.pick(2...15), dice.pick(10...200)) }
        transactions = script
        keepAllRecords()
        if dice.chance(0.4) { leaveOnlyRaces(&dice) }
        if seed % 6 == 2 { transactions?.favourGroups() }
    }

    private mutating func keepAllRecords() {
        guard var plan = logs else { return }
        let kept = plan.topics[0].configuration
        let configuration = TopicConfiguration(
            partitions: kept.partitions, replicationFactor: kept.replicationFactor, minInSync: kept.minInSync,
            retentionMs: 0, retentionBytes: 0)
        plan.topics = [LogPlan.Topic(name: plan.topics[0].name, configuration: configuration)]
        plan.producers = [
            LogPlan.Producer(
                partition: 0, isNumbered: false, batches: 15, recordsMax: 3, bytesMax: 0, thinkMaxMs: 100,
                patienceMs: limits.operationTimeoutMs, deadlineMs: limits.operationTimeoutMs)
        ]
        plan.consumers = Array(plan.consumers.prefix(1))
        plan.faults.removeAll { $0.partition >= kept.partitions }
        logs = plan
    }

    /// Most requests succeed when no node fails, so far more of them interleave.
    private mutating func leaveOnlyRaces(_ dice: inout Dice) {
        for kind in FaultKind.allCases where ![.skew, .duplicates, .lateCopies].contains(kind) { leaveOut(kind) }
        logs?.faults = []
        limits.coordinator.roundTimeoutMs *= 2
        (limits.partitions.appendHeartbeatMs, limits.partitions.inSyncTimeoutMs) = (200, 1_000)
        kinds.insert(.lateness)
        (weather.lateness, weather.lateMs) = (dice.pick(0.01...0.1), 5...dice.pick(20...100))
        limits.operationTimeoutMs = min(limits.operationTimeoutMs * 3, limits.operationAgeMaxMs)
        limits.transactions.overdueMs = min(limits.transactions.overdueMs * 3, limits.operationTimeoutMs / 2)
    }
}
