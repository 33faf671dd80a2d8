import NodeCore
import Wire

/// One site is far from the others, which must cost neither speed nor the copies that outlast a site.
extension ClusterDrill {
    private static let farMs: UInt64 = 60

    private var far: Int { Int(variant % 3) }
    private var near: Int { (far + 1 + Int(variant / 3 % 2)) % 3 }

    func publishBesideDistantSite() -> String? {
        let scene = TransactionCluster(seed: seed, zones: 3)
        scene.cluster.setRoundTrips(of: far, toMs: Self.farMs)
        scene.cluster.run(forMs: 12_000)
        // A node's first transaction also asks for the partition's primary.
        _ = scene.timeToPublish(at: near)
        // Each transaction has a key of its own, so some have the distant node as their first replica.
        let slowestMs = (0..<12).map { _ in scene.timeToPublish(at: near) }.max() ?? .max
        guard slowestMs < Self.farMs else { return "a transaction waits for the distant site" }
        scene.cluster.crash(near)
        scene.cluster.announce(near, .dead)
        return scene.timeToPublish(at: 3 - far - near) < 1_900 ? nil : "the partition stops when a near site fails"
    }

    /// A near client changes a key without a pause. The distant one first insists, and then leaves each of its turns unused.
    func competeFromDistantSite() -> String? {
        let scene = TransactionCluster(seed: seed, zones: 3)
        scene.cluster.setRoundTrips(of: far, toMs: Self.farMs)
        scene.cluster.run(forMs: 12_000)
        var writers = [1_000, 1_001].map { CompetingWriter(client: $0, key: key, node: near) }
        func compete(distantPausesMs: [UInt64]) -> (near: Int, distant: Int, longestGapMs: UInt64) {
            (writers[0].winsMs, writers[1].winsMs) = ([scene.cluster.nowMs], [])
            writers[1].pausesMs = distantPausesMs
            for _ in 0..<2_000 {
                for index in writers.indices { writers[index].advance(in: scene.cluster) }
                scene.cluster.run(forMs: 1)
            }
            let winsMs = writers[0].winsMs + [scene.cluster.nowMs]
            return (winsMs.count, writers[1].winsMs.count, zip(winsMs.dropFirst(), winsMs).map(-).max() ?? 0)
        }
        let alone = compete(distantPausesMs: [1_000])
        let insisting = compete(distantPausesMs: [Self.farMs])
        guard insisting.distant >= 4 else { return "a distant client's compare-and-sets starve" }
        let leaving = compete(distantPausesMs: [Self.farMs, 300])
        guard leaving.longestGapMs < 3 * Self.farMs else { return "an unused turn blocks its key" }
        return 2 * min(insisting.near, leaving.near) > alone.near ? nil : "turns take most of a near client's time"
    }

    /// The near nodes share a zone, or nobody has said where they stand.
    func publishFromOneSite() -> String? {
        let isLabelled = variant % 2 == 0
        let scene = TransactionCluster(seed: seed, zones: isLabelled ? 2 : 1)
        // Of three nodes in two zones, the second is alone in its zone.
        let (near, far) = (0, 1)
        scene.cluster.setRoundTrips(of: far, toMs: Self.farMs)
        scene.cluster.run(forMs: 12_000)
        guard scene.timeToPublish(at: near) < .max else { return "a transaction fails" }
        let end = scene.cluster.stores[near].allBatches(scene.partition).last?.endOffset
        return scene.cluster.stores[far].durableLog(scene.partition)?.batches.last?.endOffset == end
            ? nil : "a record was confirmed on one site, although two work"
    }

    /// Equal sites stay equal, and a link that is slow now and then changes a node's part only once.
    func varyDistances() -> String? {
        var limits = CoreLimits()
        limits.distance.returnMs = 20_000
        let scene = TransactionCluster(seed: seed, limits: limits, zones: 3)
        scene.cluster.skipsIdleTicks = true
        func changes(afterMs milliseconds: UInt64) -> Int {
            scene.cluster.run(forMs: milliseconds)
            return scene.cluster.notes.count { $0.contains(" trails") || $0.contains("no longer far") }
        }
        for node in 0..<3 { scene.cluster.setRoundTrips(of: node, toMs: Self.farMs) }
        guard changes(afterMs: 12_000) == 0 else { return "one of three equal sites trails" }
        for _ in 0..<2 {
            for node in 0..<3 { scene.cluster.setRoundTrips(of: node, toMs: 0) }
            scene.cluster.run(forMs: 5_000)
            scene.cluster.setRoundTrips(of: far, toMs: Self.farMs)
            guard changes(afterMs: 12_000) == 1 else { return "a node comes and goes with the delay of its link" }
        }
        scene.cluster.setRoundTrips(of: far, toMs: 0)
        return changes(afterMs: limits.distance.returnMs + 2_000) == 2 ? nil : "a node never returns"
    }
}
