import Testing
import Wire

@testable import NodeCore
@testable import Simulation

/// Nodes that have many times as many partitions as turns.
@Suite struct ManyPartitionsTests {
    private static let count = 30

    /// Every partition has a record, and rests.
    private func scene(nodes: Int = 3, heartbeatMs: UInt64 = 600_000) throws -> TopicScene {
        var limits = CoreLimits()
        (limits.partitions.turnsMax, limits.topics.partitionMovesMax) = (2, 2)
        (limits.partitions.restHeartbeatMs, limits.topics.balanceIntervalMs) = (heartbeatMs, 4_000)
        let scene = try TopicScene(TopicConfiguration(partitions: UInt32(Self.count)), nodes: nodes, limits: limits)
        scene.cluster.skipsIdleTicks = true
        for index in 0..<Self.count { #expect(scene.askPrimary(try record(scene, index))?.type == .produced) }
        scene.cluster.run(forMs: 6_000)
        return scene
    }

    private func record(_ scene: TopicScene, _ index: Int) throws -> Message {
        .produce(
            Produce(partition: PartitionID(topic: scene.topic.id, index: UInt32(index)), batch: try scene.batch(["a"])))
    }

    private func total(_ counter: CoreCounter, _ scene: TopicScene) -> Int {
        scene.cluster.nodes.reduce(0) { $0 + Int($1?.counters[counter] ?? 0) }
    }

    /// Reads a disk, because a description would start elections.
    private func configurations(_ scene: TopicScene) -> [PartitionConfiguration] {
        (0..<UInt32(Self.count)).compactMap { index in
            let key = PartitionConfiguration.key(PartitionID(topic: scene.topic.id, index: index))
            return PartitionConfiguration(in: scene.cluster.stores[0].registers[key]?.accepted?.cell)
        }
    }

    @Test(arguments: [0, 30] as [UInt64])
    func `after a restart each partition is elected once, however slow the hosts are`(msPerMessage: UInt64) throws {
        let scene = try scene()
        let cluster = scene.cluster
        var (busyUntilMs, appends) = ([UInt64](repeating: 0, count: 3), 0)
        cluster.stall = { [unowned cluster] _, to, _, message in
            if message.type == .append { appends += 1 }
            if message.type != .marks { busyUntilMs[to] = max(busyUntilMs[to], cluster.nowMs) + msPerMessage }
            return max(busyUntilMs[to], cluster.nowMs) - cluster.nowMs
        }
        for node in 0..<3 { cluster.crash(node) }
        for node in 0..<3 { cluster.restart(node) }
        for _ in 0..<60 where total(.electionsWon, scene) < Self.count { cluster.run(forMs: 1_000) }
        cluster.run(forMs: 4_000)
        #expect(total(.electionsWon, scene) == Self.count)
        #expect(total(.inSyncChanges, scene) == 0)
        #expect(appends <= 2 * Self.count * (msPerMessage == 0 ? 2 : 4))
    }

    @Test func `a publish overtakes the elections of idle partitions, and a node that returns joins all sets`() throws {
        let scene = try scene()
        let last = try #require(configurations(scene).lastIndex { $0.primary == NodeID(3) })
        scene.cluster.crash(2)
        scene.cluster.announce(2, .dead)
        scene.cluster.run(forMs: 20)
        #expect(scene.ask(configurations(scene)[last].replicas[1].index, try record(scene, last))?.type == .produced)
        #expect(configurations(scene).count { $0.primary == NodeID(3) } > Self.count / 6)
        scene.cluster.run(forMs: 3_000)
        #expect(configurations(scene).allSatisfy { $0.primary != NodeID(3) && $0.inSync.count == 2 })
        scene.cluster.restart(2)
        scene.cluster.run(forMs: 5_000)
        #expect(configurations(scene).allSatisfy { $0.inSync.count == 3 })
    }

    @Test func `a hung follower leaves the set that a publish waits for in time, and no other`() throws {
        let scene = try scene()
        let index = try #require(configurations(scene).map(\.primary).firstIndex(of: NodeID(1)))
        scene.cluster.pause(2, forMs: 1_500)
        scene.cluster.announce(2, .suspect)
        #expect(scene.ask(0, try record(scene, index), withinMs: 400)?.type == .produced)
        scene.cluster.run(forMs: 1_500)
        scene.cluster.announce(2, .alive)
        scene.cluster.run(forMs: 3_000)
        #expect(total(.inSyncChanges, scene) == 2)
    }

    @Test func `a follower that stays silent leaves the sets of idle partitions too`() throws {
        let scene = try scene(heartbeatMs: 2_000)
        scene.cluster.stall = { from, _, _, message in from == 2 && message.type == .appended ? nil : 0 }
        scene.cluster.run(forMs: 19_000)
        #expect(configurations(scene).allSatisfy { $0.inSync.count == ($0.primary == NodeID(3) ? 3 : 2) })
    }

    @Test func `a move starts when another ends, and no more run than the limit`() throws {
        let scene = try scene(nodes: 4)
        scene.cluster.crash(2)
        scene.cluster.announce(2, .dead)
        #expect(
            scene.ask(0, .changeRing(ChangeRing(change: .replace("n3", with: "n4"), dryRun: false)))?.type == .ringPlan)
        // The first look finds the new node's acknowledgements lost, and the second one finds the limit reached.
        scene.cluster.stall = { from, _, _, message in from == 3 && message.type == .appended ? nil : 0 }
        scene.cluster.run(forMs: 8_000)
        #expect(configurations(scene).count { !$0.target.isEmpty } == 2)
        scene.cluster.stall = { _, _, _, _ in 0 }
        for _ in 0..<20 {
            scene.cluster.run(forMs: 170)
            #expect(configurations(scene).count { !$0.target.isEmpty } <= 2)
        }
        #expect(configurations(scene).allSatisfy { Set($0.inSync.map(\.node.rawValue)) == [1, 2, 4] })
    }

    @Test func `moves to a node that has died get another target although the limit is reached`() throws {
        let scene = try scene(nodes: 5)
        scene.cluster.stall = { from, _, _, message in from == 3 && message.type == .appended ? nil : 0 }
        for (old, new) in [(3, 4), (4, 5)] {
            scene.cluster.crash(old - 1)
            scene.cluster.announce(old - 1, .dead)
            let change = ChangeRing(change: .replace("n\(old)", with: "n\(new)"), dryRun: false)
            #expect(scene.ask(0, .changeRing(change))?.type == .ringPlan)
            scene.cluster.run(forMs: 10_000)
        }
        #expect(configurations(scene).allSatisfy { Set($0.replicas.map(\.rawValue)) == [1, 2, 5] })
    }
}
