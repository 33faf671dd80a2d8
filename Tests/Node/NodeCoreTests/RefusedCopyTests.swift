import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct RefusedCopyTests {
    @Test func `each replica warns once of an older node that retries its copy`() throws {
        var limits = CoreLimits()
        (limits.virtualNodes, limits.replicationFactor) = (2, 5)
        let scene = TransactionCluster(nodes: 6, members: 5, seed: 1, limits: limits)
        let cluster = scene.cluster
        func announce(_ features: ProtocolFeatures) {
            for node in 0..<5 { cluster.input(node, .peerFeatures(5.nodeID, features)) }
        }
        cluster.features = .known
        _ = scene.ask(.readRequest(ReadRequest(key: Key("k"), consistency: .serial)))
        // The ring admits no older node, so this one is downgraded after the change has begun.
        cluster.request(9_000, to: 0, .changeRing(ChangeRing(change: .add("n6"), dryRun: false)))
        try #require(cluster.run(forMs: 5_000) { cluster.nodes.contains { $0?.ring?.next != nil } })
        announce(ProtocolFeatures.known.subtracting(.sixthRelease))
        cluster.run(forMs: 10_000)
        #expect((1...5).contains(cluster.notes.count { $0.contains("cannot copy the promises") }))
        #expect(cluster.nodes[0]?.ring?.next != nil)
        announce(.known)
        #expect(cluster.run(forMs: 30_000) { cluster.nodes[5]?.ring?.epoch == Epoch(3) })
    }
}
