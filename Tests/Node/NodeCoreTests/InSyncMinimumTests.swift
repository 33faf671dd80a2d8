import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct InSyncMinimumTests {
    @Test(arguments: [
        (factor: 3, chosen: 0, replicas: 1, minimum: 1), (3, 0, 2, 2), (3, 0, 3, 2), (5, 0, 5, 3), (5, 0, 3, 2),
        (3, 0, 4, 2), (3, 1, 3, 1), (3, 3, 1, 1), (2, 3, 3, 2),
    ])
    func `the minimum counts only the replicas that stay`(factor: Int, chosen: Int, replicas: Int, minimum: Int) {
        let settings = TopicConfiguration(replicationFactor: UInt16(factor), minInSync: UInt16(chosen))
        #expect(settings.inSyncMinimum(ofReplicas: replicas) == minimum)
    }

    @Test(arguments: [1, 3]) func `a restarted primary corrects a stored minimum`(outdated: Int) throws {
        let scene = try TopicScene()
        try scene.publish(["a"])
        let primary = try #require(scene.primary)
        var stored = try #require(configurations(in: scene).first)
        stored.minInSync = outdated
        let change = RegisterChange.put(value: stored.encoded, ttlMs: nil, condition: .none)
        let key = PartitionConfiguration.key(scene.partition)
        _ = scene.ask(0, .writeRequest(WriteRequest(key: key, consistency: .serial, change: change)))
        #expect(configurations(in: scene).map(\.minInSync) == [outdated])

        scene.cluster.crash(primary)
        scene.cluster.restart(primary)
        scene.cluster.run(forMs: 3_000)
        #expect(configurations(in: scene).map(\.minInSync) == [2])
    }

    @Test func `an alteration reaches a thousand resting partitions`() throws {
        let scene = try TopicScene(TopicConfiguration(partitions: 1_000))
        scene.cluster.skipsIdleTicks = true
        scene.cluster.run(forMs: 2_000)
        let strict = TopicConfiguration(partitions: 1_000, minInSync: 3)
        #expect(scene.ask(0, .alterTopic(CreateTopic(name: "t", configuration: strict)))?.type == .topics)
        scene.cluster.run(forMs: 1_000)
        #expect(configurations(in: scene).count { $0.minInSync == 3 } == 1_000)
    }

    private func configurations(in scene: TopicScene) -> [PartitionConfiguration] {
        scene.topic.partitions.compactMap { partition in
            let key = PartitionConfiguration.key(PartitionID(topic: scene.topic.id, index: partition.index))
            let cells = scene.cluster.stores.compactMap { $0.registers[key]?.accepted?.cell }
            return PartitionConfiguration(in: cells.max { $0.version < $1.version })
        }
    }
}
