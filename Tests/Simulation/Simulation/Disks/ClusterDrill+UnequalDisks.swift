import NodeCore
import Wire

/// One disk is slower than the others, which must cost neither speed, nor copies, nor availability.
extension ClusterDrill {
    func publishBesideSlowerDisk() -> String? {
        let scene = TransactionCluster(seed: seed)
        // The topic would take a single copy, so only the rule for trailing followers keeps a majority.
        let lax = TopicConfiguration(partitions: 1, minInSync: 1)
        _ = scene.ask(.alterTopic(CreateTopic(name: "t", configuration: lax)))
        let slow = Int(variant % 3)
        scene.cluster.setSync(of: slow, toMs: 60)
        scene.publishSteadily(forMs: 7_000)
        guard scene.timeToPublish() < 60 else { return "a transaction waits for the slower disk" }
        let lost = (slow + 1 + Int(variant / 3 % 2)) % 3
        scene.cluster.crash(lost)
        scene.cluster.announce(lost, .dead)
        guard scene.timeToPublish(at: slow) < 1_900 else { return "the partition stops when a quick member fails" }
        let end = scene.cluster.stores[3 - slow - lost].allBatches(scene.partition).last?.endOffset
        return scene.cluster.stores[slow].durableLog(scene.partition)?.batches.last?.endOffset == end
            ? nil : "a record was confirmed on one disk, although two work"
    }

    func slowAllDisks() -> String? {
        let scene = TransactionCluster(seed: seed)
        scene.publishSteadily(forMs: 1_500)
        for node in 0..<3 { scene.cluster.setSync(of: node, toMs: 30) }
        scene.publishSteadily(forMs: 7_000)
        return scene.cluster.notes.first { $0.contains("trails") }
    }
}

extension TransactionCluster {
    /// The milliseconds that a transaction with a record takes; `.max` if it fails.
    func timeToPublish(at node: Int = 0) -> UInt64 {
        let beganMs = cluster.nowMs
        let outcome = ask(.transact(increment([Key("\(beganMs)")], publishing: true)), at: node)?.transacted
        return outcome?.isPending == false ? cluster.nowMs - beganMs : .max
    }

    func publishSteadily(forMs milliseconds: UInt64) {
        let endMs = cluster.nowMs + milliseconds
        while cluster.nowMs < endMs {
            _ = timeToPublish()
            cluster.run(forMs: 50)
        }
    }
}
