import NodeCore
import Testing
import Wire

@testable import Simulation

/// A node to which no other node can connect.
@Suite struct UnreachedNodeTests {
    @Test func `it leaves the partition to the others, although it takes them for dead`() throws {
        let scene = TransactionCluster()
        let (cluster, deaf) = (scene.cluster, try #require(scene.log()).primary)
        let others = (0..<3).filter { $0 != deaf }
        cluster.stall = { _, to, _, _ in to == deaf ? nil : 0 }
        cluster.input(deaf, .unreached(true))
        cluster.announce(deaf, .dead)
        for other in others { cluster.announce(other, .dead, to: deaf) }
        let won = cluster.nodes[deaf]?.counters[.electionsWon]
        cluster.run(forMs: 10_000)
        #expect(others.contains(try #require(scene.log()).primary))
        #expect(cluster.nodes[deaf]?.counters[.electionsWon] == won)
    }

    @Test func `it leads again once it is reached, and always where it is the only replica`() throws {
        let scene = TransactionCluster()
        let single = CreateTopic(name: "s", configuration: TopicConfiguration(partitions: 1, replicationFactor: 1))
        let made =
            if case .topics(let made)? = scene.ask(.createTopic(single)) { made.topics.first } else { TopicInfo?.none }
        for node in 0..<3 { scene.cluster.input(node, .unreached(true)) }
        scene.cluster.run(forMs: 1_000)
        #expect(scene.log() == nil)
        #expect(scene.batches(of: PartitionID(topic: try #require(made).id, index: 0)) != nil)
        for node in 0..<3 { scene.cluster.input(node, .unreached(false)) }
        scene.cluster.run(forMs: 1_000)
        #expect(scene.log() != nil)
    }
}
