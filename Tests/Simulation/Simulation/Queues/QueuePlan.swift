import NodeCore
import QueueCore
import Wire

/// What the gateways and workers of a queue do in a scenario. Times are in milliseconds.
struct QueuePlan: Sendable {
    /// How the log loses records.
    enum Cleanup {
        case none, retention, compaction
    }

    var policy = QueuePolicy(attemptsMax: 3, backoffMs: [], isOrdered: false)
    var ackWaitMs: UInt64 = 1_000
    var gateways = 2
    var workers = 4
    /// Messages of one receive, at most.
    var batchMax = 3
    /// Those of one key among them.
    var perKeyMax = 1
    /// False for the receives of SQS.
    var isolatesSuspects = true

    func batching(perKeyMax: Int) -> QueueBatching {
        QueueBatching(perKeyMax: perKeyMax, isolatesSuspects: isolatesSuspects)
    }

    var keys = 4
    /// Records that are published while the faults last, at most.
    var recordsMax = 100
    var cleanup = Cleanup.none
    /// Bytes of records that a gateway caches.
    var cacheBytesMax = 1 << 20
    /// The longest pause of a worker, the producer, a fetch and the publishing of a dead letter.
    var pauseMaxMs: UInt64 = 50
    /// How long a gateway waits for an answer.
    var patienceMs: UInt64 = 1_000
    var spanMs: UInt64 = 3_000
    /// The chance that a gateway crashes, at each of its steps.
    var crashes = 0.0
    /// The chance that a worker does anything but acknowledge a message.
    var mishaps = 0.0
    /// The chance that a dead letter is redriven.
    var redrives = 0.0
}

extension Scenario {
    static let queueDice: UInt64 = 23

    mutating func drawQueues() {
        var dice = Dice(seed: seed, Self.queueDice)
        var plan = QueuePlan()
        plan.policy = QueuePolicy(
            attemptsMax: UInt16(dice.pick(1...4)), backoffMs: (0..<dice.pick(0...2)).map { _ in dice.pick(0...300) },
            isOrdered: dice.chance(0.5))
        plan.policy.windowMax = dice.chance(0.4) ? dice.pick(3...12) : QueuePolicy.windowMax
        plan.policy.letterLeaseMs = dice.pick(20...500)
        plan.ackWaitMs = limits.clockDriftMaxMs + dice.pick(150...800)
        plan.gateways = dice.pick(1...3)
        plan.workers = dice.pick(2...6)
        plan.batchMax = dice.pick(1...8)
        plan.keys = dice.pick(1...8)
        plan.recordsMax = dice.pick(20...150)
        plan.cleanup = dice.pick([(.none, weight: 2), (.retention, weight: 2), (.compaction, weight: 1)]) ?? .none
        plan.cacheBytesMax = dice.chance(0.5) ? dice.pick(100...2_000) : 1 << 20
        plan.pauseMaxMs = dice.pick(5...100)
        let isImpatient = kinds.contains(.impatience)
        plan.patienceMs = isImpatient ? dice.pick(5...limits.operationTimeoutMs) : limits.operationTimeoutMs * 2
        plan.spanMs = dice.pick(isDense ? 500...4_000 : 2_000...9_000)
        plan.crashes = dice.chance(0.6) ? dice.pick(0...0.1) : 0
        plan.mishaps = dice.pick(0.05...0.7)
        plan.policy.shelveAfterMs = dice.pick(0...100)
        plan.policy.copyAfterMs = plan.cleanup == .retention ? 0 : nil
        plan.policy.runMsMax = dice.chance(0.4) ? plan.ackWaitMs + dice.pick(0...100) : nil
        plan.redrives = dice.chance(0.5) ? dice.pick(0...1.0) : 0
        if plan.redrives > 0 {
            limits.transactions = CoreLimits.Transactions()
            limits.transactions.overdueMs = limits.operationTimeoutMs / 2
        }
        plan.policy.ownsTopic = plan.cleanup != .compaction && dice.chance(0.35)
        if plan.policy.ownsTopic, plan.cleanup == .none, dice.chance(0.7) { plan.policy.lagMin = dice.pick(1...4) }
        if plan.policy.isOrdered, dice.chance(0.5) { plan.perKeyMax = dice.pick(2...6) }
        if plan.policy.ownsTopic { plan.isolatesSuspects = dice.chance(0.5) }
        queues = plan
    }
}
