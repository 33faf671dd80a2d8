import NodeCore
import Simulation
import Testing
import Wire

@Suite struct RollbackTests {
    private func put(_ scene: TopicScene, _ keys: Range<Int>) {
        for index in keys {
            let change = RegisterChange.put(value: [UInt8(index)], ttlMs: nil, condition: .none)
            let answer = scene.ask(
                0, .writeRequest(WriteRequest(key: Key("k\(index)"), consistency: .quorum, change: change)))
            #expect(answer != nil && answer?.refusal == nil)
        }
    }

    /// The keys that a quorum read at a node finds. A refusal counts as a failure of the test.
    private func found(_ scene: TopicScene, _ keys: Range<Int>, at node: Int) -> [Int] {
        keys.filter { index in
            let answer = scene.ask(node, .readRequest(ReadRequest(key: Key("k\(index)"), consistency: .quorum)))
            guard case .readAnswer(let read)? = answer else {
                Issue.record("k\(index): \(String(describing: answer))")
                return false
            }
            return read.cell?.content == .value([UInt8(index)])
        }
    }

    private func gauge(_ name: String, _ cluster: VirtualCluster, _ node: Int) -> UInt64? {
        cluster.nodes[node]?.gauges.first { $0.name == name }?.value
    }

    private func rollbacks(_ cluster: VirtualCluster) -> [UInt64?] { cluster.nodes.map { $0?.counters[.rollbacks] } }

    private func awaitRecovery(_ cluster: VirtualCluster, _ node: Int) {
        cluster.run(forMs: 100)
        #expect(cluster.run(forMs: 60_000) { gauge("recovering", cluster, node) == 0 })
    }

    private func publish(_ scene: TopicScene, _ numbers: Range<Int>) throws {
        for number in numbers { try scene.publish(["\(number)"]) }
        scene.cluster.run(forMs: 250)
    }

    private func texts(_ numbers: Range<Int>) -> [String] { numbers.map(String.init) }

    @Test func `a restored primary loses no record when all nodes restart`() throws {
        let scene = try TopicScene()
        let cluster = scene.cluster
        try publish(scene, 0..<9)
        let primary = try #require(scene.primary)
        let image = cluster.stores[primary].afterCrash()
        try publish(scene, 9..<69)
        for node in 0..<3 { cluster.crash(node) }
        cluster.restore(primary, from: image)
        for node in 0..<3 { cluster.restart(node) }

        #expect(try scene.fetched(from: 0)?.values == texts(0..<69))
        #expect(rollbacks(cluster) == (0..<3).map { $0 == primary ? 1 : 0 })
        #expect(cluster.notes.contains { $0.contains("runs on an older copy of its data directory") })
        awaitRecovery(cluster, primary)
        #expect(cluster.stores[primary].allBatches(scene.partition).count == 69)
        #expect(scene.partitions.first?.inSync.count == 3)
    }

    @Test func `a restored node does not vote with a replica that missed the writes`() throws {
        let scene = try TopicScene()
        let cluster = scene.cluster
        cluster.run(forMs: 250)
        let image = cluster.stores[2].afterCrash()
        cluster.crash(1)
        cluster.announce(1, .dead)
        put(scene, 0..<40)
        cluster.run(forMs: 250)
        cluster.crash(2)
        cluster.restore(2, from: image)
        cluster.restart(2)
        cluster.run(forMs: 50)
        cluster.crash(0)
        cluster.restart(1)
        cluster.run(forMs: 20_000)

        let read = Message.readRequest(ReadRequest(key: Key("k0"), consistency: .quorum))
        #expect([.noQuorum, .recovering].contains(scene.ask(1, read)?.refusal))
        cluster.restart(0)
        awaitRecovery(cluster, 2)
        cluster.crash(0)
        #expect(found(scene, 0..<40, at: 1) == Array(0..<40))
    }

    @Test func `a starting node waits for the only peer that knows, and not for ever`() throws {
        let scene = try TopicScene()
        let cluster = scene.cluster
        cluster.run(forMs: 250)
        let image = cluster.stores[2].afterCrash()
        cluster.crash(1)
        put(scene, 0..<5)
        cluster.run(forMs: 250)
        for node in [0, 2] { cluster.crash(node) }
        cluster.restore(2, from: image)
        cluster.reportsTheDead = false
        for node in [1, 2] { cluster.restart(node) }
        cluster.run(forMs: 100)

        let read = Message.readRequest(ReadRequest(key: Key("k0"), consistency: .quorum))
        #expect([.noQuorum, .recovering].contains(scene.ask(1, read)?.refusal))
        cluster.run(forMs: cluster.limits.marksWaitMs)
        #expect(scene.ask(1, read)?.refusal == nil)
        // The node has made marks of its own meanwhile, which must not hide the rollback.
        for _ in 0..<20 { try publish(scene, 0..<1) }
        cluster.restart(0)
        awaitRecovery(cluster, 2)
        #expect(rollbacks(cluster) == [0, 0, 1])
        cluster.crash(0)
        #expect(found(scene, 0..<5, at: 1) == Array(0..<5))
    }

    @Test(arguments: 0..<3)
    func `the only intact replica keeps its records when it returns after the others have gone on`(intact: Int) throws {
        let scene = try TopicScene()
        let cluster = scene.cluster
        let (absent, restored) = ((intact + 1) % 3, (intact + 2) % 3)
        try publish(scene, 0..<3)
        let image = cluster.stores[restored].afterCrash()
        cluster.crash(absent)
        cluster.announce(absent, .dead)
        try publish(scene, 3..<9)
        cluster.run(forMs: cluster.limits.partitions.highWatermarkSaveMs)
        for node in [intact, restored] { cluster.crash(node) }
        cluster.restore(restored, from: image)
        for node in [absent, restored] { cluster.restart(node) }
        try scene.publish(["after the rollback"])
        for _ in 0..<2 {
            cluster.restart(intact)
            cluster.run(forMs: 20_000)
            #expect(cluster.stores[intact].allBatches(scene.partition).count == 9)
            #expect(gauge("logs_in_conflict", cluster, intact) == 1)
            cluster.crash(intact)
        }
    }

    @Test func `the operator's flag recovers a node that no peer can expose`() throws {
        let scene = try TopicScene()
        let cluster = scene.cluster
        cluster.run(forMs: 250)
        cluster.crash(2)
        cluster.restart(2, origin: .restored)
        cluster.run(forMs: 100)
        #expect(gauge("recovering", cluster, 2) == 1)
        awaitRecovery(cluster, 2)
        #expect(rollbacks(cluster) == [0, 0, 1])
    }

    @Test func `the same image is noticed each time that it is restored`() throws {
        let scene = try TopicScene()
        let cluster = scene.cluster
        let image = cluster.stores[2].afterCrash()
        for round in 0..<2 {
            put(scene, round..<round + 1)
            cluster.run(forMs: 250)
            cluster.crash(2)
            cluster.restore(2, from: image)
            cluster.restart(2)
            awaitRecovery(cluster, 2)
            #expect(rollbacks(cluster) == [0, 0, 1])
        }
    }

    @Test func `restarts are no rollback, also for a peer that has missed many`() throws {
        let scene = try TopicScene()
        let cluster = scene.cluster
        cluster.run(forMs: 250)
        cluster.crash(1)
        for _ in 0..<40 {
            cluster.crash(2)
            cluster.restart(2)
            cluster.run(forMs: 150)
        }
        cluster.restart(1)
        cluster.run(forMs: 250)
        #expect(rollbacks(cluster) == [0, 0, 0])
    }

    @Test func `an idle cluster stops writing marks`() throws {
        let scene = try TopicScene()
        try publish(scene, 0..<1)
        scene.cluster.run(forMs: 1_000)
        let before = scene.cluster.stores.map(\.latest)
        scene.cluster.run(forMs: 5_000)
        #expect(scene.cluster.stores.map(\.latest) == before)
    }

    @Test func `a restored majority waits until the operator accepts the rollback`() throws {
        let scene = try TopicScene()
        let cluster = scene.cluster
        put(scene, 0..<3)
        try publish(scene, 0..<3)
        let images = cluster.stores.map { $0.afterCrash() }
        try publish(scene, 3..<6)
        for node in 0..<3 { cluster.crash(node) }
        for node in [1, 2] { cluster.restore(node, from: images[node]) }
        for node in 0..<3 { cluster.restart(node) }
        cluster.run(forMs: 20_000)
        #expect((0..<3).map { gauge("recovering", cluster, $0) } == [0, 1, 1])

        for node in 0..<3 { cluster.crash(node) }
        for node in 0..<3 { cluster.restart(node, origin: .rollbackAccepted) }
        cluster.run(forMs: 3_000)
        #expect(found(scene, 0..<3, at: 1) == [0, 1, 2])
        #expect((0..<3).map { gauge("registers_damaged", cluster, $0) } == [0, 0, 0])
        #expect(try scene.fetched(from: 0)?.values == texts(0..<6))
    }

    @Test func `a replica outside of the in-sync set keeps committed records until an unclean election`() throws {
        let scene = try TopicScene(TopicConfiguration(partitions: 1, replicationFactor: 2, minInSync: 1))
        let cluster = scene.cluster
        try publish(scene, 0..<6)
        let primary = try #require(scene.primary)
        let follower = try #require(
            (0..<3).first { $0 != primary && !cluster.stores[$0].allBatches(scene.partition).isEmpty })
        for node in 0..<3 where node != follower {
            cluster.cut(node, follower)
            cluster.cut(follower, node)
        }
        cluster.run(forMs: 2_000)
        cluster.crash(primary)
        cluster.loseTail(of: scene.partition, at: primary, from: 2)
        cluster.restart(primary)
        cluster.run(forMs: 3_000)
        cluster.heal()
        cluster.run(forMs: 15_000)
        #expect(cluster.stores[follower].allBatches(scene.partition).count == 6)
        #expect(gauge("logs_in_conflict", cluster, follower) == 1)
        #expect(cluster.notes.contains { $0.contains("until an operator chooses one log") })

        let order = ElectPrimary(topic: "t", partition: 0, node: NodeID(UInt64(primary + 1)), unclean: true)
        #expect(scene.ask(primary, .electPrimary(order))?.type == .elected)
        cluster.run(forMs: 3_000)
        try scene.publish(["new"])
        #expect(try scene.fetched(from: 0)?.values == ["0", "1", "new"])
        #expect(gauge("logs_in_conflict", cluster, follower) == 0)
        #expect(scene.partitions.first?.inSync.count == 2)
    }
}
