import NodeCore
import Wire

extension TransactionDrill {
    /// Another node finishes a plan, and retention deletes its batch. Then the frozen coordinator wakes, or its delayed frame arrives.
    func publishAfterTrim(isFrozen: Bool) -> String? {
        let scene = TransactionCluster(seed: seed)
        let (cluster, absenceMs) = (scene.cluster, UInt64(25_000))
        let brief = TopicConfiguration(partitions: 1, retentionMs: 1)
        _ = scene.ask(.alterTopic(CreateTopic(name: "t", configuration: brief)))
        _ = scene.ask(.transact(scene.increment([], publishing: true)))
        guard let primary = scene.latestPrimary else { return "the partition has no primary" }
        let (coordinator, endMs) = ((primary + 1) % 3, cluster.nowMs + absenceMs)
        cluster.stall = { [unowned cluster] from, _, _, message in
            guard from == coordinator, message.type == .publishTagged, cluster.nowMs < endMs else { return 0 }
            return isFrozen ? nil : absenceMs
        }
        _ = scene.send(.transact(scene.increment([keys[0]], publishing: true)), to: coordinator)
        guard cluster.run(forMs: 3_000, until: { cluster.hasVotes }) else { return "nothing commits" }
        cluster.run(forMs: 100)
        if isFrozen { cluster.pause(coordinator, forMs: absenceMs) }
        cluster.run(forMs: absenceMs + 10_000)
        let ends = cluster.stores.compactMap { $0.logFacts(scene.partition)?.highWatermark }
        return ends.max() == 2 ? nil : "the logs end at \(ends) after two transactions"
    }
}

extension TransactionCluster {
    /// Unlike a fetch from offset 0, this question succeeds after retention.
    fileprivate var latestPrimary: Int? {
        let request = Message.offsetRequest(OffsetRequest(partition: partition, query: .latest))
        return cluster.virtualNodes.indices.first { ask(request, at: $0)?.errorCode == nil }
    }
}
