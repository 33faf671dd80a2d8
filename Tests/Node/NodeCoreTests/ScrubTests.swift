import NodeCore
import Simulation
import Testing
import Wire

/// The scrub finds damage that no client reads, and the replicas repair it from each other.
@Suite struct ScrubTests {
    private func scene(
        _ topic: TopicConfiguration = TopicConfiguration(partitions: 1), _ change: (inout CoreLimits) -> Void = { _ in }
    ) throws -> TopicScene {
        var limits = CoreLimits()
        change(&limits)
        let scene = try TopicScene(topic, limits: limits)
        return scene
    }

    private func damage(_ scene: TopicScene, _ node: Int, batch: Int) {
        let store = scene.cluster.stores[node]
        store.damage(store.allBatches(scene.partition)[batch], of: scene.partition)
    }

    private func statistic(_ scene: TopicScene, _ node: Int, _ name: String) -> UInt64? {
        guard let node = scene.cluster.nodes[node] else { return nil }
        return (node.gauges + node.counters.items).first { $0.name == name }?.value
    }

    private func orderScrub(_ scene: TopicScene) {
        for node in 0..<3 { _ = scene.ask(node, .repairRequest(RepairRequest(begin: true))) }
    }

    private func heals(_ scene: TopicScene) -> Bool {
        scene.cluster.run(forMs: 30_000) {
            scene.cluster.stores.allSatisfy { $0.damagedCount() == 0 && $0.damaged.isEmpty }
        }
    }

    @Test func `the periodic scrub repairs every replica, none of which is intact, and a key`() throws {
        let scene = try scene {
            ($0.scrub.intervalMs, $0.scrub.startDelayMs, $0.repair.repairIntervalMs) = (5_000, 100, 0)
        }
        for value in ["a", "b", "c"] { try scene.publish([value]) }
        let key = TopicRegister.key("t")
        scene.cluster.run(forMs: 1_000)
        let before = scene.cluster.stores[0].allBatches(scene.partition)
        for node in 0..<3 { damage(scene, node, batch: node) }
        scene.cluster.stores[1].damaged = [key]
        #expect(heals(scene))
        for node in 0..<3 {
            #expect(scene.cluster.stores[node].allBatches(scene.partition) == before)
            #expect(statistic(scene, node, "batches_repaired_total") == 1)
            #expect(statistic(scene, node, "logs_dropped_total") == 0)
        }
    }

    @Test func `a batch without a good copy is reported and kept, and holds up no other`() throws {
        let scene = try scene()
        for value in ["a", "b", "c"] { try scene.publish([value]) }
        scene.cluster.run(forMs: 500)
        for node in 0..<3 { damage(scene, node, batch: 0) }
        damage(scene, 1, batch: 2)
        orderScrub(scene)
        scene.cluster.run(forMs: 15_000)
        for node in 0..<3 {
            #expect(statistic(scene, node, "records_damaged") == 1)
            #expect(statistic(scene, node, "resignations_total") == 0)
            #expect(scene.cluster.stores[node].allBatches(scene.partition).count == 3)
        }
        try scene.publish(["d"])
        #expect(try scene.fetched(from: 1)?.values == ["b", "c", "d"])
    }

    @Test func `a restart neither repeats a scrub nor begins it anew`() throws {
        let scene = try scene {
            ($0.scrub.intervalMs, $0.scrub.startDelayMs, $0.scrub.saveMs) = (60_000, 3_000, 100)
            ($0.scrub.sliceBytes, $0.scrub.bytesPerSecond) = (1, 1_000)
        }
        for number in 0..<60 { try scene.publish(["\(number)"]) }
        let cluster = scene.cluster
        func restart() {
            cluster.crash(0)
            cluster.restart(0)
        }
        #expect(cluster.run(forMs: 10_000) { statistic(scene, 0, "scrub_read_bytes") ?? 0 > 3_000 })
        damage(scene, 0, batch: 0)
        damage(scene, 0, batch: 59)
        restart()
        #expect(cluster.run(forMs: 10_000) { cluster.stores[0].damagedCount() == 1 })
        #expect(statistic(scene, 0, "batches_repaired_total") == 1)

        let quick = try self.scene { ($0.scrub.intervalMs, $0.scrub.startDelayMs) = (20_000, 100) }
        #expect(quick.cluster.run(forMs: 2_000) { statistic(quick, 0, "scrub_runs_total") == 1 })
        quick.cluster.run(forMs: 100)
        quick.cluster.crash(0)
        quick.cluster.restart(0)
        quick.cluster.run(forMs: 15_000)
        #expect(statistic(quick, 0, "scrub_runs_total") == 0)
        #expect(quick.cluster.run(forMs: 6_000) { statistic(quick, 0, "scrub_runs_total") == 1 })
    }

    /// The primary has purged the marker of `k`, and the followers have not compacted at all.
    @Test(arguments: [true, false]) func `a copy that is compacted differently brings no deleted record back`(
        atPrimary: Bool
    ) throws {
        let scene = try scene(TopicConfiguration(partitions: 1, cleanup: .compact)) {
            $0.partitions.compactionBytesMin = .max
        }
        for record in ["k=old", "k=", "other=kept"] { try scene.publish([record], keyed: true) }
        scene.cluster.run(forMs: 500)
        let primary = try #require(scene.primary)
        let stores = scene.cluster.stores
        let batches = stores[primary].allBatches(scene.partition)
        let purged = [
            try batches[0].compacted { _ in false }, try batches[1].compacted(keeping: { _ in false }, purging: true),
        ]
        _ = stores[primary].apply(.compact(scene.partition, purged))
        if atPrimary {
            damage(scene, primary, batch: 0)
        } else {
            for node in 0..<3 where node != primary { damage(scene, node, batch: 1) }
        }
        orderScrub(scene)
        #expect(heals(scene))
        #expect(scene.cluster.run(forMs: 10_000) { stores.allSatisfy { $0.allBatches(scene.partition).count == 3 } })
        for store in stores {
            let records = try store.allBatches(scene.partition).flatMap { try $0.records() }
            #expect(records.last { $0.key == Array("k".utf8) }?.value ?? [] == [])
            #expect(records.last?.value == Array("kept".utf8))
        }
    }

    @Test func `a damaged batch that only the primary has holds up no publish for good`() throws {
        let scene = try scene(TopicConfiguration(partitions: 1, replicationFactor: 2, minInSync: 2))
        try scene.publish(["a"])
        let primary = try #require(scene.primary)
        let other = try #require(scene.partitions.first?.replicas.first { $0.rawValue != UInt64(primary + 1) })
        scene.cluster.cut(primary, Int(other.rawValue) - 1)
        scene.cluster.request(
            1, to: primary, .produce(Produce(partition: scene.partition, batch: try scene.batch(["b"]))))
        scene.cluster.run(forMs: 100)
        damage(scene, primary, batch: 1)
        scene.cluster.heal()
        #expect(heals(scene))
        try scene.publish(["c"])
        #expect(try scene.fetched(from: 0)?.values == ["a", "c"])
    }
}
