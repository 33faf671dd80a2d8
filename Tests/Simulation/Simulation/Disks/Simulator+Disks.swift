import NodeCore
import Wire

/// Cold and failed reads, and full disks from which deletions get out.
extension Simulator {
    private var disks: DiskPlan { DiskPlan(seed: scenario.seed) }

    /// Makes a node's disk behave as the scenario's plan says; its reads fail only while the faults last.
    func applyDiskPlan(to index: Int) {
        let (disks, virtual) = (disks, cluster.virtualNodes[index])
        virtual.store.hasReserve = disks.hasReserve
        virtual.store.readFailures = nil
        virtual.store.coldReads = nil
        if disks.missChance > 0 {
            if isStormy { statistics.add(.faults, "disks with cold reads") }
            virtual.store.coldReads = ColdReads(
                chance: disks.missChance, loadMs: 0...(isStormy ? disks.loadMsMax : 1),
                stallChance: isStormy ? disks.stallChance : 0,
                stallMs: 1...min(2 * scenario.limits.operationAgeMaxMs, 6_000),
                dice: Dice(seed: scenario.seed, DiskPlan.dice, UInt64(1 << 32 | virtual.run << 8 | index)))
        }
        guard isStormy, disks.readFailureChance > 0 else { return }
        statistics.add(.faults, "disks with failing reads")
        virtual.store.readFailures = ReadFailures(
            chance: disks.readFailureChance,
            dice: Dice(seed: scenario.seed, DiskPlan.dice, UInt64(virtual.run << 8 | index)))
    }

    /// With every disk full, keys can be deleted, retention can be shortened and takes effect, and topics can be deleted.
    func deleteOnFullDisks() {
        guard disks.endsFull, scenario.groups == nil, scenario.queues == nil else { return }
        note("all disks are full")
        statistics.add(.faults, "all disks full")
        for index in cluster.virtualNodes.indices {
            if disks.restartsFull {
                cluster.crash(index)
                cluster.restart(index)
            }
            cluster.virtualNodes[index].store.readOnlyReason = "the disk is full"
            cluster.virtualNodes[index].store.hasReserve = true
        }
        cluster.run(forMs: scenario.limits.ballotCeilingLeadMs + scenario.limits.clockDriftMaxMs)
        for key in (scenario.keys[.register] ?? []).indices.prefix(3) {
            insist(.delete, key, key % cluster.virtualNodes.count)
            insist(.get, key, (key + 1) % cluster.virtualNodes.count)
        }
        for (place, topic) in (scenario.logs?.topics ?? []).enumerated() where failures.isEmpty {
            let partitions = zip(logs.partitions, scenario.logs?.partitions ?? []).filter { $1.topic == place }.map(\.0)
            var configuration = topic.configuration
            (configuration.cleanup, configuration.retentionMs) = (.delete, 1)
            insist(on: .alterTopic(CreateTopic(name: topic.name, configuration: configuration)), "retention") { store in
                partitions.allSatisfy { store.allBatches($0).isEmpty }
            }
            insist(on: .deleteTopic(DescribeTopics(name: topic.name)), "the deletion") { store in
                // A node that is no replica any more may keep the identity of its next copy.
                partitions.allSatisfy { store.logFacts($0)?.firstOffset ?? 0 == 0 }
            }
        }
    }

    /// Repeats an order until it is accepted and its effect holds for every store.
    private func insist(on order: Message, _ what: String, effect: (MemoryStore) -> Bool) {
        let deadlineMs = cluster.nowMs + patienceMs
        var isAccepted = false
        while failures.isEmpty, !isAccepted || !cluster.stores.allSatisfy(effect) {
            guard cluster.nowMs < deadlineMs else {
                return fail(
                    "full disks", "\(what) \(isAccepted ? "has freed nothing" : "is refused") after \(patienceMs) ms")
            }
            if !isAccepted, let answer = ask(0, order, stampMs: orderStampMs), answer.type != .error {
                isAccepted = true
            }
            cluster.run(forMs: 50)
        }
    }
}
