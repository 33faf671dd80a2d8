import NodeCore
import Simulation
import Testing
import Wire

/// What partitions do when the membership has found a node stopped, rightly or wrongly.
@Suite struct StoppedNodeTests {
    @Test(arguments: [UInt64(0), 3_000]) func aPublishDoesNotWaitForAStoppedFollower(idleMs: UInt64) throws {
        let scene = try TopicScene()
        try scene.publish(["a"])
        scene.cluster.run(forMs: idleMs)
        let primary = try #require(scene.primary)
        let (follower, startMs) = ((primary + 1) % 3, scene.cluster.nowMs)
        scene.cluster.crash(follower)
        scene.cluster.announceStop(follower)
        guard case .produced? = try scene.publish(["b"], at: primary) else { throw NotAcknowledged() }
        #expect(scene.cluster.nowMs - startMs < scene.cluster.limits.partitions.inSyncTimeoutMs / 3)
    }

    @Test func aConnectedFollowerStaysInSync() throws {
        let scene = try TopicScene()
        try scene.publish(["a"])
        scene.cluster.run(forMs: 200)
        let primary = try #require(scene.primary)
        let changes = scene.cluster.nodes[primary]?.counters[.inSyncChanges]
        scene.cluster.input(primary, .peerStopped(NodeID(UInt64((primary + 1) % 3 + 1))))
        scene.cluster.run(forMs: 1_000)
        #expect(scene.cluster.nodes[primary]?.counters[.inSyncChanges] == changes)
    }

    @Test func aPrimaryThatIsWronglyFoundStoppedAcknowledgesNothingAndReturns() throws {
        let scene = try TopicScene()
        try scene.publish(["a"])
        let old = try #require(scene.primary)
        scene.cluster.announceStop(old)
        #expect(try scene.publish(["lost"], at: old)?.refusal != nil)
        #expect(try scene.publish(["b"]) == 1)
        scene.cluster.heal()
        scene.cluster.announce(old, .alive)
        scene.cluster.run(forMs: 3_000)
        #expect(scene.partitions.first?.inSync.count == 3)
        #expect(try scene.fetched(from: 0)?.values == ["a", "b"])
    }

    private struct NotAcknowledged: Error {}
}
