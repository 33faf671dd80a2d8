import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct DiskComparisonTests {
    private let scene = TransactionCluster(nodes: 4, members: 3)

    private func nodes(with gauge: String) -> [Int] {
        (0..<4).filter { scene.cluster.nodes[$0]?.gauges.contains { $0.name == gauge && $0.value > 0 } == true }
    }

    private var partition: PartitionInfo? {
        guard case .topics(let found)? = scene.ask(.describeTopics(DescribeTopics(name: "t"))) else { return nil }
        return found.topics.first?.partitions.first
    }

    private func slow(_ nodes: [Int], toMs syncMs: UInt64 = 30) {
        for node in nodes { scene.cluster.setSync(of: node, toMs: syncMs) }
        scene.publishSteadily(forMs: 7_000)
    }

    @Test(arguments: 0..<3) func `a slower node gets every write outside the set, and returns when idle`(node: Int) {
        slow([node])
        #expect(nodes(with: "trailing") == [node])
        #expect(partition?.inSync.contains(node.nodeID) == false)
        #expect(nodes(with: "partitions_under_replicated") == [] && nodes(with: "hints_pending") == [])
        scene.cluster.run(forMs: 2_000)
        #expect(Set((0..<3).map { scene.cluster.stores[$0].allBatches(scene.partition).count }).count == 1)
        scene.cluster.setSync(of: node, toMs: nil)
        scene.cluster.run(forMs: 25_000)
        #expect(nodes(with: "trailing") == [])
        #expect(partition?.inSync.count == 3)
    }

    @Test func `an idle partition rests, and takes its trailing follower back when a member dies`() {
        slow([1])
        scene.cluster.run(forMs: 2_000)
        var appends = 0
        scene.cluster.stall = { _, _, _, message in
            if message.type == .append { appends += 1 }
            return 0
        }
        scene.cluster.run(forMs: 3_000)
        #expect(appends <= 2)
        scene.cluster.crash(2)
        scene.cluster.announce(2, .dead)
        scene.cluster.run(forMs: 1_000)
        #expect(partition?.inSync.sorted() == [0.nodeID, 1.nodeID])
    }

    @Test func `a partition moves although one of its replicas trails`() {
        slow([1])
        for change in [ChangeRing(change: .add("n4"), dryRun: false), ChangeRing(change: .remove("n3"), dryRun: false)]
        {
            #expect(scene.ask(.changeRing(change))?.errorCode == nil)
            scene.cluster.run(forMs: 20_000)
        }
        #expect(partition?.replicas.sorted() == [0.nodeID, 1.nodeID, 3.nodeID])
    }

    @Test(arguments: [([0, 1], 30), ([0, 1, 2], 30), ([1], 5)] as [([Int], UInt64)])
    func `a slow majority and a small difference change nothing`(slower: [Int], syncMs: UInt64) {
        slow(slower, toMs: syncMs)
        #expect(nodes(with: "trailing") == [])
        #expect(partition?.epoch == 1)
    }

    @Test func `the pause before a sync does not make a disk count as slow`() {
        slow([0, 1, 2], toMs: 49)
        #expect(nodes(with: "recent_slow_sync_intervals") == [])
    }

    @Test func `single long syncs change nothing`() {
        for _ in 0..<8 {
            scene.cluster.setSync(of: 1, toMs: 90)
            _ = scene.timeToPublish()
            scene.cluster.setSync(of: 1, toMs: nil)
            scene.publishSteadily(forMs: 700)
        }
        #expect(!scene.cluster.notes.contains { $0.contains("trails") })
    }
}
