import NodeCore
import Wire

/// Scenarios of topics in which batches rot at any replica, and the scrub has to find them.
extension Scenario {
    private static let bitRotDice: UInt64 = 8_992

    /// Adds bit rot to a sixth of the scenarios, and leaves all others as they are.
    mutating func drawBitRot(_ plan: inout LogPlan) {
        var dice = Dice(seed: seed, Self.bitRotDice)
        guard dice.number().isMultiple(of: 6) else { return }
        plan.hasBitRot = true
        limits.scrub.intervalMs = dice.pick(100...3_000)
        limits.scrub.startDelayMs = dice.pick(10...500)
        limits.scrub.sliceBytes = dice.pick([(300, weight: 1), (1 << 20, weight: 2)]) ?? 300
        limits.scrub.saveMs = dice.pick(20...200)
        limits.scrub.retryPauseMs = 20...dice.pick(40...300)
        limits.scrub.patienceMs = dice.pick(50...1_000)
        for _ in 0..<dice.pick(1...4) {
            let (partition, atMs) = (dice.pick(0...plan.partitions.count - 1), dice.pick(UInt64(50)...3_000))
            // Together, so that several replicas are damaged before one of them is repaired.
            for _ in 0..<dice.pick(1...5) {
                plan.faults.append(
                    LogFault(kind: .rot, partition: partition, atMs: atMs, forMs: 0, draw: dice.number()))
            }
        }
    }
}

extension LogPlan {
    /// Whether compaction may purge deletion markers.
    var purgesMarkers: Bool { producers.contains { $0.keys?.markers ?? 0 > 0 } }
}

extension Simulator {
    /// Repeats the rot on the healthy cluster, where no other fault forbids it and only the scrub reads the followers' logs. At first
    /// no repair arrives, so that all replicas know of their damage at the same time.
    func rotAtRest() {
        guard let plan = scenario.logs, plan.hasBitRot else { return }
        for fault in plan.faults where fault.kind == .rot {
            if let configuration = configuration(of: fault.partition) { rotBatch(fault, configuration, isAtRest: true) }
        }
        cluster.weather.lostTypes.insert(.batchCopies)
        cluster.run(forMs: 2 * scenario.limits.scrub.intervalMs + scenario.limits.scrub.patienceMs)
        cluster.weather.lostTypes.remove(.batchCopies)
        recoverAllLogs()
    }

    /// Damages a batch that all other replicas hold intact, whatever else is damaged there. Among other faults it spares a
    /// cluster in which another node has lost something.
    func rotBatch(_ fault: LogFault, _ configuration: PartitionConfiguration, isAtRest: Bool = false) {
        let replicas = configuration.replicas.map(\.index)
        let node = replicas[Int((fault.draw >> 40) % UInt64(replicas.count))]
        // After a purge the repair may need a log without any damage.
        guard scenario.logs?.purgesMarkers == false, replicas.count >= 3 else { return damageBatch(fault, of: node) }
        guard isAtRest || canLose(node), configuration.minInSync >= 2, configuration.target.isEmpty,
            configuration.inSync.count == replicas.count
        else { return }
        let (id, stores) = (logs.partitions[fault.partition], cluster.stores)
        let batches = stores[node].allBatches(id).filter { batch in
            replicas.allSatisfy { stores[$0].holdsIntact(batch, of: id) }
        }
        guard !batches.isEmpty else { return }
        let batch = batches[Int((fault.draw >> 8) % UInt64(batches.count))]
        note("n\(node + 1)'s batch of \(id) at \(batch.baseOffset) rots")
        statistics.add(.faults, "batches rotten")
        stores[node].damage(batch, of: id)
    }
}
