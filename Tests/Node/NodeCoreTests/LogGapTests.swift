import NodeCore
import Testing
import Wire

@testable import Simulation

/// Replicas join emptied batches at different times, so their batches no longer begin at the same offsets.
@Suite struct LogGapTests {
    private let scene: TopicScene
    private let primary: Int
    private var follower: Int { (primary + 1) % 3 }
    private var third: Int { (primary + 2) % 3 }

    init() throws {
        var limits = CoreLimits()
        (limits.partitions.compactionBytesMin, limits.partitions.compactionDirtyPercent) = (1, 0)
        (limits.partitions.topicReviewMs, limits.partitions.followerReviewMs) = (500, 500)
        (limits.partitions.emptiedBatchAgeMs, limits.partitions.compactionSliceBytes) = (10_000, 200)
        scene = try TopicScene(
            TopicConfiguration(partitions: 1, replicationFactor: 3, cleanup: .compact), limits: limits)
        for round in 0..<4 { try scene.publish(["a=\(round)"], keyed: true) }
        primary = try #require(scene.primary)
    }

    private func batches(_ node: Int) -> [RecordBatch] { scene.cluster.stores[node].allBatches(scene.partition) }

    private func awaitStarts(_ offsets: [Offset], at nodes: [Int] = [0, 1, 2]) -> Bool {
        scene.cluster.run(forMs: 30_000) { nodes.allSatisfy { batches($0).map(\.baseOffset) == offsets } }
    }

    private func stopCompaction(at node: Int) {
        scene.cluster.stores[node].logBacklogBytes = CoreLimits().backlogBytesMax / 2
    }

    private func leaveFollowerWithinGap() throws {
        scene.cluster.crash(follower, keeping: .max)
        scene.cluster.announce(follower, .dead)
        for round in 4..<8 { try scene.publish(["a=\(round)"], keyed: true) }
        #expect(awaitStarts([0, 7], at: [primary, third]))
    }

    @Test func `emptied batches keep their headers for a while, and are then joined without a further publish`() throws
    {
        scene.cluster.run(forMs: 5_000)
        #expect(batches(primary).map(\.payload.isEmpty) == [true, true, true, false])
        #expect(awaitStarts([0, 3]))
        #expect(try scene.fetched(from: 1)?.values == ["3"])
    }

    @Test func `a follower whose log ends within a gap catches up without a cut`() throws {
        try leaveFollowerWithinGap()
        scene.cluster.restart(follower)
        #expect(awaitStarts([0, 7]))
        #expect(scene.cluster.nodes[follower]?.counters[.logTruncations] == 0)
    }

    @Test func `an unclean election within a gap gives every replica the elected records`() throws {
        try leaveFollowerWithinGap()
        scene.cluster.crash(primary, keeping: .max)
        scene.cluster.restart(follower)
        scene.cluster.run(forMs: 20)
        let election = ElectPrimary(topic: "t", partition: 0, node: NodeID(UInt64(follower + 1)), unclean: true)
        try #require(scene.ask(follower, .electPrimary(election))?.type == .elected)
        #expect(try scene.publish(["b=0"], keyed: true) == 4)
        #expect(awaitStarts([0, 3, 4], at: [follower, third]))
        #expect(try batches(third).flatMap { try $0.entries() }.map(\.offset) == [3, 4])
    }

    @Test func `retention within a follower's gap cuts none of its records`() throws {
        // A follower joins batches only below the horizon, which the primary moves when it is about to join them itself.
        let register = PartitionConfiguration.key(scene.partition)
        scene.cluster.run(forMs: 30_000) {
            let value = scene.cluster.stores[primary].registers[register]?.accepted?.cell.value(atMs: 0)
            return value.flatMap { PartitionConfiguration($0) }?.horizonMs ?? 0 > 0
        }
        stopCompaction(at: primary)
        #expect(awaitStarts([0, 3], at: [follower]) && batches(primary).count == 4)
        let bytes = UInt64(batches(primary).suffix(2).reduce(0) { $0 + $1.encodedCount })
        let limited = TopicConfiguration(partitions: 1, replicationFactor: 3, retentionMs: 0, retentionBytes: bytes)
        _ = scene.ask(primary, .alterTopic(CreateTopic(name: "t", configuration: limited)))
        #expect(
            scene.cluster.run(forMs: 10_000) {
                scene.cluster.stores[follower].recoveredLogs().first?.facts.firstOffset == 2
            })
        #expect(scene.cluster.nodes[follower]?.counters[.logTruncations] == 0)
    }

    @Test func `a late retry that meets a gap has an unknown outcome`() throws {
        #expect(awaitStarts([0, 3]))
        var publish = LostPublish(
            [Record(key: [1], value: [1], timestampMs: 0)], producerID: 7, rank: nil, partitions: 1)
        try publish.locateRecords(in: batches(primary)[0], of: 0)
        #expect(publish.doubt != nil)
    }

    @Test func `a gap and an expiry of letters keep their stored forms`() throws {
        let gap = try #require(RecordBatch(emptyOf: 2, at: 0).joined(with: RecordBatch(emptyOf: 3, at: 2)))
        #expect((gap.count, gap.producerID, gap.sequence, gap.isSparse) == (5, 0, 0x4000_0000_0000_0000, true))
        let earlier = TopicRegister(name: "t", id: TopicID(1), configuration: TopicConfiguration()).encoded
        let closedMs = [UInt8](repeating: 9, count: 8)
        let stored = earlier + [3, 0, 1] + closedMs + [0, 0, 0, 0]
        let register = try #require(TopicRegister(stored))
        #expect(register.letters?.expired?.closedMs == 0x0909_0909_0909_0909 && register.encoded == stored)
    }
}
