import NodeCore
import Simulation
import Testing
import Wire

/// Partitions far below `compactionBytesMin`, which have one pass after a start.
@Suite struct CompactionAfterStartTests {
    private static let markerAgeMs: UInt64 = 40_000

    private func scene(partitions: Int = 1, _ change: (inout CoreLimits) -> Void = { _ in }) throws -> TopicScene {
        var limits = CoreLimits()
        (limits.partitions.topicReviewMs, limits.partitions.followerReviewMs) = (500, 500)
        limits.partitions.deletionMarkerAgeMs = Self.markerAgeMs
        change(&limits)
        return try TopicScene(
            TopicConfiguration(partitions: .init(partitions), replicationFactor: 3, cleanup: .compact), limits: limits)
    }

    private func restartAll(_ scene: TopicScene) {
        for node in 0..<3 {
            _ = scene.cluster.stores[node].sync()
            scene.cluster.crash(node)
        }
        for node in 0..<3 { scene.cluster.restart(node) }
    }

    /// The offsets of the records in each node's replica of the first partition.
    private func offsets(_ scene: TopicScene) -> [[Offset]] {
        scene.cluster.stores.map { store in
            store.allBatches(scene.partition).flatMap { (try? $0.entries()) ?? [] }.map(\.offset)
        }
    }

    private func reaches(_ expected: [Offset], _ scene: TopicScene) -> Bool {
        scene.cluster.run(forMs: 20_000) { offsets(scene).allSatisfy { $0 == expected } }
    }

    private func passes(_ scene: TopicScene) -> [UInt64] {
        scene.cluster.nodes.map { $0?.counters[.compactionPasses] ?? 0 }
    }

    @Test func `a small partition is compacted once, and then waits until it has grown`() throws {
        let scene = try scene()
        for value in ["a=1", "a=2", "b=1"] { try scene.publish([value], keyed: true) }
        scene.cluster.run(forMs: 5_000)
        #expect(passes(scene) == [0, 0, 0])
        restartAll(scene)
        #expect(reaches([1, 2], scene))
        scene.cluster.run(forMs: 15_000)
        try scene.publish(["a=3"], keyed: true)
        scene.cluster.run(forMs: 15_000)
        #expect(passes(scene) == [1, 1, 1])
        #expect(offsets(scene).allSatisfy { $0 == [1, 2, 3] })
    }

    @Test func `the pass covers the records above the stored high watermark`() throws {
        let scene = try scene()
        try scene.publish(["a=1"], keyed: true)
        scene.cluster.run(forMs: 3_000)
        for value in ["a=2", "a=3", "a=4"] { try scene.publish([value], keyed: true) }
        restartAll(scene)
        #expect(reaches([3], scene))
        scene.cluster.run(forMs: 5_000)
        #expect(passes(scene) == [1, 1, 1])
    }

    @Test func `a deletion marker that is too young for the pass ends later by itself`() throws {
        let scene = try scene()
        for value in ["a=1", "b=1", "a="] { try scene.publish([value], keyed: true) }
        restartAll(scene)
        #expect(reaches([1, 2], scene))
        let primary = try #require(scene.primary)
        #expect(scene.cluster.run(forMs: Self.markerAgeMs + 5_000) { offsets(scene)[primary] == [1] })
        scene.cluster.run(forMs: Self.markerAgeMs / 2)
        #expect(passes(scene) == (0..<3).map { $0 == primary ? 2 : 1 })
    }

    @Test func `keys that exceed the memory of a pass take several passes`() throws {
        let scene = try scene { $0.partitions.compactionKeyBytesMax = 1 }
        for value in ["a=1", "b=1", "a=2", "b=2"] { try scene.publish([value], keyed: true) }
        restartAll(scene)
        #expect(reaches([2, 3], scene))
        scene.cluster.run(forMs: 5_000)
        #expect(passes(scene) == [4, 4, 4])
    }

    @Test func `many small partitions take turns, and empty ones have no pass`() throws {
        let scene = try scene(partitions: 16)
        for index in 0..<12 {
            let partition = PartitionID(topic: scene.topic.id, index: .init(index))
            let batch = try scene.batch(["a=1", "a=2"], keyed: true)
            let answer = scene.askPrimary(.produce(Produce(partition: partition, batch: batch)))
            try #require(answer?.type == .produced)
        }
        restartAll(scene)
        for _ in 0..<30 {
            let before = passes(scene)
            scene.cluster.run(forMs: 900)
            #expect(zip(before, passes(scene)).allSatisfy { $1 <= $0 + 1 })
        }
        #expect(passes(scene) == [12, 12, 12])
        #expect(scene.cluster.nodes.allSatisfy { $0?.counters[.recordsCompacted] == 12 })
    }

    @Test func `a node whose compaction is off has no pass`() throws {
        let scene = try scene { $0.partitions.compactionBytesMin = .max }
        for value in ["a=1", "a=2"] { try scene.publish([value], keyed: true) }
        restartAll(scene)
        scene.cluster.run(forMs: 15_000)
        #expect(passes(scene) == [0, 0, 0])
    }
}
