import NodeCore
import Simulation
import Testing
import Wire

/// Partitions that nobody has written to have a living primary all the same.
@Suite struct UnusedPartitionTests {
    private func scene(balanceIntervalMs: UInt64) throws -> TopicScene {
        var limits = CoreLimits()
        limits.topics.balanceIntervalMs = balanceIntervalMs
        return try TopicScene(TopicConfiguration(partitions: 8, replicationFactor: 3), limits: limits)
    }

    /// Whether every partition has a primary in office among these nodes, as clients see it.
    private func isLed(_ scene: TopicScene, by nodes: Set<UInt64>) -> Bool {
        let partitions = scene.partitions
        return partitions.count == 8
            && partitions.allSatisfy { $0.epoch > 0 && nodes.contains($0.primary.rawValue) }
    }

    @Test func theyAreLedFromTheStart() throws {
        let scene = try scene(balanceIntervalMs: 0)
        scene.cluster.run(forMs: 1_000)
        #expect(isLed(scene, by: [1, 2, 3]))
    }

    /// Nobody asks for them meanwhile: the replicas themselves notice.
    @Test func aDeadNodesPartitionsAreTakenOver() throws {
        let scene = try scene(balanceIntervalMs: 0)
        scene.cluster.run(forMs: 15_000)
        scene.cluster.crash(0)
        scene.cluster.announce(0, .dead)
        scene.cluster.run(forMs: 3_000)
        #expect(isLed(scene, by: [2, 3]))
    }

    /// The nominated primary dies before it has heard of the topic, and the whole cluster restarts, so that nobody knows of
    /// the partitions: a client that asks where they are starts the elections.
    @Test func askingForThemStartsAnElection() throws {
        let scene = try scene(balanceIntervalMs: 0)
        for node in 0..<3 { scene.cluster.crash(node) }
        scene.cluster.restart(1)
        scene.cluster.restart(2)
        scene.cluster.announce(0, .dead)
        scene.cluster.run(forMs: 5_000)
        _ = scene.partitions
        scene.cluster.run(forMs: 2_000)
        #expect(isLed(scene, by: [2, 3]))
    }
}
