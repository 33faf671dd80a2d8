import NodeCore
import Wire

/// Grace periods pass. What is dead must go, and nothing that a node still needs.
extension ClusterDrill {
    private var collectingLimits: CoreLimits {
        var limits = Self.shortLimits
        limits.graceMs = 1_300
        limits.ballotCeilingLeadMs = 100
        limits.repair.repairIntervalMs = 200
        return limits
    }

    /// The absent node has a log, but no copy of the partition's register, whose replicas could collect the tombstone without it.
    func deleteTopicWithoutReplica() -> String? {
        let limits = collectingLimits
        let scene = TransactionCluster(nodes: 5, seed: seed, limits: limits)
        let (cluster, register) = (scene.cluster, PartitionConfiguration.key(scene.partition))
        _ = scene.ask(.transact(scene.increment([], publishing: true)))
        cluster.run(forMs: 100)
        let holders = (0..<5).filter { cluster.stores[$0].logFacts(scene.partition) != nil }
        guard let absent = holders.first(where: { !scene.replicas(of: register).contains($0) }) ?? holders.first else {
            return "the partition has no log"
        }
        cluster.crash(absent)
        guard scene.ask(.deleteTopic(DescribeTopics(name: "t")), at: (absent + 1) % 5)?.type == .deleted else {
            return "the topic cannot be deleted"
        }
        cluster.run(forMs: 4 * limits.graceMs)
        cluster.restart(absent)
        func holdsEverywhere(_ holds: (MemoryStore) -> Bool) -> Bool {
            cluster.run(forMs: 20_000) { cluster.stores.allSatisfy(holds) }
        }
        guard holdsEverywhere({ $0.logFacts(scene.partition) == nil }) else { return "an absent node keeps its log" }
        return holdsEverywhere { $0.registers[register] == nil && $0.registers[TopicRegister.key("t")] == nil }
            ? nil : "the tombstones outlive the logs"
    }

    /// The replicas have stored the promise of an absent key, as they do while their table of promises is full.
    func collectStoredPromise() -> String? {
        var limits = collectingLimits
        limits.replica.unstoredPromisesMax = 0
        let scene = TransactionCluster(seed: seed, limits: limits)
        let cluster = scene.cluster
        _ = scene.ask(.readRequest(ReadRequest(key: key, consistency: .serial)))
        let promised = cluster.stores[0].durableRegister(key).promised
        guard promised != .zero else { return "the promise was not stored" }
        cluster.run(forMs: 2 * limits.graceMs)
        guard cluster.run(forMs: 5_000, until: { cluster.stores.allSatisfy { $0.registers[key] == nil } }) else {
            return "a promise without a cell stays"
        }
        return cluster.virtualNodes[0].promise(for: key) < promised ? "a dropped promise no longer holds" : nil
    }
}
