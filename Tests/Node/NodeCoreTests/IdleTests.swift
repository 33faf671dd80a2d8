import NodeCore
import Simulation
import Testing
import Wire

/// Nodes and partitions that have nothing to do.
@Suite struct IdleTests {
    /// A topic that has rested for a while, on nodes that get only the ticks that they ask for.
    private func restingScene() throws -> (scene: TopicScene, primary: Int) {
        let scene = try TopicScene()
        scene.cluster.skipsIdleTicks = true
        try scene.publish(["a"])
        let primary = try #require(scene.primary)
        scene.cluster.run(forMs: 3_000)
        return (scene, primary)
    }

    @Test func `an idle topic sends almost nothing, stays in sync, and lets its nodes sleep`() throws {
        let (scene, _) = try restingScene()
        scene.cluster.isTracing = true
        var awake = 0
        for _ in 0..<600 {
            scene.cluster.run(forMs: 100)
            awake += scene.cluster.nodes.count { $0?.nextTickMs ?? 0 <= scene.cluster.nowMs }
        }
        #expect(awake < 3 * 600 / 10)
        // Two rounds of heartbeats to two followers, and their answers.
        #expect(scene.cluster.trace.count { $0.lowercased().contains("append") } == 8)
        #expect(scene.partitions.first?.inSync.count == 3)
        #expect(scene.cluster.nodes.allSatisfy { $0?.counters[.inSyncChanges] == 0 })
    }

    @Test func `a publish after a rest keeps the in-sync set`() throws {
        let (scene, primary) = try restingScene()
        #expect(try scene.publish(["b"], at: primary)?.type == .produced)
        scene.cluster.run(forMs: 1_000)
        #expect(scene.cluster.nodes[primary]?.counters[.inSyncChanges] == 0)
    }

    @Test(arguments: [0, 1]) func `a resting partition notices a dead node at once`(afterPrimary: Int) throws {
        let (scene, primary) = try restingScene()
        let dead = (primary + afterPrimary) % 3
        scene.cluster.crash(dead)
        scene.cluster.announce(dead, .dead)
        scene.cluster.run(forMs: 1_000)
        #expect(scene.primary != dead && scene.partitions.first?.inSync.count == 2)
    }

    @Test func `a follower that went silent during a rest delays a publish by the usual timeout`() throws {
        let (scene, primary) = try restingScene()
        scene.cluster.cut((primary + 1) % 3, primary)
        let startMs = scene.cluster.nowMs
        #expect(try scene.publish(["b"], at: primary)?.type == .produced)
        #expect(scene.cluster.nowMs - startMs < 2 * scene.cluster.limits.partitions.inSyncTimeoutMs)
    }

    @Test func `a fetch that waits at a resting partition ends on time`() throws {
        let (scene, primary) = try restingScene()
        let startMs = scene.cluster.nowMs
        let fetch = Fetch(partition: scene.partition, offset: 1, bytesMax: 1_000, waitMs: 1_330)
        #expect(scene.ask(primary, .fetch(fetch))?.type == .fetched)
        #expect((1_330...1_340).contains(scene.cluster.nowMs - startMs))
    }
}
