import NodeCore
import Testing
import Wire

@testable import Simulation

/// A change of an idle partition's primary is cut short. No request comes that would complete it.
@Suite struct InterruptedElectionTests {
    private func restingScene() throws -> (scene: TopicScene, primary: Int) {
        let scene = try TopicScene()
        scene.cluster.skipsIdleTicks = true
        try scene.publish(["a"])
        scene.cluster.run(forMs: 3_000)
        return (scene, try #require(scene.primary))
    }

    /// Whether the node that the configuration names leads in its epoch.
    private func isActive(_ scene: TopicScene) -> Bool {
        guard let primary = scene.primary,
            case .topics(let found)? = scene.ask(primary, .describeTopics(DescribeTopics(name: "t")))
        else { return false }
        return found.topics.first?.partitions.first?.extent != nil
    }

    @Test(arguments: [1, 2]) func `a primary restarts during its handover, while a follower is frozen`(next: Int) throws
    {
        for stopMs: UInt64 in stride(from: 0, through: 24, by: 4) {
            let (scene, primary) = try restingScene()
            let (cluster, frozen) = (scene.cluster, (primary + next) % 3)
            cluster.pause(frozen, forMs: 4_000)
            cluster.announce(frozen, .dead)
            cluster.run(forMs: 2_000)
            cluster.input(primary, .leaving)
            cluster.run(forMs: stopMs)
            cluster.crash(primary)
            cluster.run(forMs: 200)
            cluster.restart(primary)
            cluster.run(forMs: 2_000)
            cluster.announce(frozen, .alive)
            cluster.run(forMs: 4_000)
            #expect(isActive(scene), "stopped after \(stopMs) ms")
        }
    }

    @Test(arguments: [1, 2]) func `a follower restarts during the election that a frozen primary causes`(next: Int)
        throws
    {
        for stopMs: UInt64 in stride(from: 0, through: 24, by: 4) {
            let (scene, primary) = try restingScene()
            let (cluster, restarted) = (scene.cluster, (primary + next) % 3)
            cluster.pause(primary, forMs: 2_500)
            cluster.announce(primary, .dead)
            cluster.run(forMs: stopMs)
            cluster.crash(restarted)
            cluster.run(forMs: 2_500 - stopMs)
            cluster.announce(primary, .alive)
            cluster.restart(restarted)
            cluster.run(forMs: 4_000)
            #expect(isActive(scene), "stopped after \(stopMs) ms")
        }
    }

    @Test func `a successor that misses its nomination is told again`() throws {
        let (scene, primary) = try restingScene()
        scene.cluster.stall = { _, _, _, message in message.type == .reconfigured ? nil : 0 }
        scene.cluster.input(primary, .leaving)
        scene.cluster.run(forMs: 500)
        #expect(!isActive(scene))
        scene.cluster.stall = { _, _, _, _ in 0 }
        scene.cluster.run(forMs: 3_000)
        #expect(isActive(scene))
    }

    @Test(arguments: [true, false]) func `a partition rests again after a handover or a lost connection`(
        handsOver: Bool
    ) throws {
        let (scene, primary) = try restingScene()
        let cluster = scene.cluster
        if handsOver { cluster.input(primary, .leaving) } else { cluster.disconnect(primary, (primary + 1) % 3) }
        cluster.run(forMs: 500)
        cluster.heal()
        cluster.run(forMs: 3_000)
        var reads = 0
        cluster.stall = { _, _, _, message in
            if case .replicaRead(let read) = message, SystemKeys(read.key) == .partition { reads += 1 }
            return 0
        }
        cluster.run(forMs: 10_000)
        #expect(reads == 0 && isActive(scene))
    }
}
