import NodeCore
import Testing
import Wire

@testable import Simulation

/// A node with a slow disk withdraws while the others can do without it.
@Suite struct DiskMonitorTests {
    private func put(_ scene: TopicScene, at node: Int) -> Message? {
        let change = RegisterChange.put(value: [1], ttlMs: nil, condition: .none)
        return scene.ask(node, .writeRequest(WriteRequest(key: Key("k"), consistency: .quorum, change: change)))
    }

    private func write(_ scene: TopicScene, through node: Int, forMs milliseconds: UInt64, check: () -> Void = {}) {
        let endMs = scene.cluster.nowMs + milliseconds
        while scene.cluster.nowMs < endMs {
            _ = put(scene, at: node)
            scene.cluster.run(forMs: 10)
            check()
        }
    }

    @Test(arguments: [150, 800, 1_000_000] as [UInt64])
    func theOthersServeInPlaceOfASlowPrimary(syncMs: UInt64) throws {
        let scene = try TopicScene()
        try scene.publish(["a"])
        let sick = try #require(scene.primary)
        let healthy = (sick + 1) % 3
        scene.cluster.setSync(of: sick, toMs: syncMs)
        write(scene, through: healthy, forMs: 2_000)
        #expect(scene.primary != sick)
        write(scene, through: healthy, forMs: 10_000) { #expect(scene.cluster.isWithdrawn(sick)) }

        let beganMs = scene.cluster.nowMs
        #expect(try scene.publish(["b"]) == 1)
        #expect(put(scene, at: healthy)?.type == .writeAnswer)
        #expect(scene.cluster.nowMs - beganMs < 50, "neither waits for the slow disk")
        guard case .error(let refusal)? = put(scene, at: sick) else { throw Unexpected() }
        #expect(refusal.code == .notReady && refusal.detail.contains("disk is slow"))

        scene.cluster.setSync(of: sick, toMs: nil)
        #expect(scene.cluster.run(forMs: 5_000) { !scene.cluster.isWithdrawn(sick) })
        #expect(put(scene, at: sick)?.type == .writeAnswer)
        #expect(scene.cluster.run(forMs: 5_000) { scene.cluster.stores[sick].allBatches(scene.partition).count == 2 })
    }

    @Test(arguments: [150, 800, 1_000_000] as [UInt64])
    func noNodeWithdrawsWhenAllDisksAreEquallySlow(syncMs: UInt64) throws {
        let scene = try TopicScene()
        for node in 0..<3 { scene.cluster.setSync(of: node, toMs: syncMs) }
        write(scene, through: 0, forMs: 8_000)
        #expect(!scene.cluster.notes.contains { $0.contains("withdraws") })
    }

    @Test(arguments: [true, false]) func `a full primary withdraws only if its disk also hangs`(hangs: Bool) throws {
        let scene = try TopicScene()
        try scene.publish(["a"])
        let sick = try #require(scene.primary)
        scene.cluster.stores[sick].readOnlyReason = "the disk is full"
        scene.cluster.stores[sick].hasReserve = true
        if hangs { scene.cluster.setSync(of: sick, toMs: 1_000_000) }
        write(scene, through: (sick + 1) % 3, forMs: 5_000)
        #expect(scene.cluster.isWithdrawn(sick) == hangs)
        #expect(scene.primary != sick)
        #expect(try scene.publish(["b"]) == 1)
    }

    @Test(arguments: [800, 3_000] as [UInt64])
    func `a disk counts as stalled from a sync that outlasts a request until a quick one, without clients`(
        syncMs: UInt64
    ) throws {
        let scene = try TopicScene()
        func stalled() -> [UInt64?] {
            (0..<3).map { scene.cluster.nodes[$0]?.gauges.first { $0.name == Statistic.diskStalled.name }?.value }
        }
        for node in 0..<3 { scene.cluster.setSync(of: node, toMs: syncMs) }
        write(scene, through: 0, forMs: 5_000)
        for _ in 0..<20 {
            scene.cluster.run(forMs: 1_100)
            #expect(stalled() == Array(repeating: syncMs > 2_000 ? 1 : 0, count: 3))
        }
        for node in 0..<3 { scene.cluster.setSync(of: node, toMs: nil) }
        scene.cluster.run(forMs: 5_000)
        #expect(stalled() == [0, 0, 0])
    }

    @Test func slowNodesDoNotKeepEachOtherWriting() throws {
        var limits = CoreLimits()
        limits.ballotCeilingUpkeepMs = 2_000
        let scene = try TopicScene(limits: limits)
        for node in 0..<3 { scene.cluster.setSync(of: node, toMs: 150) }
        write(scene, through: 0, forMs: 3_000)
        scene.cluster.run(forMs: 5_000)
        let written = scene.cluster.stores.map(\.latest)
        scene.cluster.run(forMs: 3_000)
        #expect(scene.cluster.stores.map(\.latest) == written)
    }

    @Test func aWithdrawnNodeReturnsWhenAQuorumNeedsIt() throws {
        let scene = try TopicScene()
        scene.cluster.setSync(of: 2, toMs: 150)
        write(scene, through: 0, forMs: 2_000)
        #expect(scene.cluster.isWithdrawn(2))
        scene.cluster.crash(1)
        #expect(scene.cluster.run(forMs: 100) { !scene.cluster.isWithdrawn(2) })
        #expect(put(scene, at: 0)?.type == .writeAnswer)
    }

    @Test func `two hung disks of five harm no key that has a healthy majority`() throws {
        let scene = TransactionCluster(nodes: 5)
        let (cluster, ring) = (scene.cluster, try #require(scene.cluster.nodes[0]?.ring))
        func put(_ key: Key, at node: Int) -> Message? {
            let change = RegisterChange.put(value: [1], ttlMs: nil, condition: .none)
            return scene.ask(.writeRequest(WriteRequest(key: key, consistency: .quorum, change: change)), at: node)
        }
        for node in [3, 4] { cluster.setSync(of: node, toMs: 1_000_000) }
        for number in 0..<8 { _ = put(Key("k\(number)"), at: 3 + number % 2) }
        #expect(cluster.run(forMs: 12_000) { cluster.isWithdrawn(3) && cluster.isWithdrawn(4) })
        for key in (0..<40).map({ Key("k\($0)") })
        where ring.replicas(of: key.token).count(where: { $0.rawValue > 3 }) < 2 {
            guard case .error(let refusal)? = put(key, at: 3) else { throw Unexpected() }
            #expect(refusal.code == .notReady && put(key, at: 0)?.type == .writeAnswer)
        }
        for node in [3, 4] { cluster.setSync(of: node, toMs: nil) }
        #expect(cluster.run(forMs: 10_000) { !cluster.isWithdrawn(3) && !cluster.isWithdrawn(4) })
    }

    @Test func aFollowerThatAnswersButLagsHoldsUpNoPublish() throws {
        let scene = try TopicScene()
        try scene.publish(["a"])
        let primary = try #require(scene.primary)
        let follower = (primary + 1) % 3
        let facts = try #require(scene.cluster.stores[follower].logFacts(scene.partition))
        scene.cluster.cut(follower, primary)
        let stale = Message.appended(
            Appended(partition: scene.partition, epoch: facts.epoch, logID: facts.logID, matched: true, end: 1))
        let produce = Produce(partition: scene.partition, batch: try scene.batch(["b"]))
        scene.cluster.request(9_999, to: primary, .produce(produce))
        for _ in 0..<10 where scene.cluster.answer(of: 9_999) == nil {
            let header = FrameHeader(
                type: .appended, requestID: .oneWay, time: HybridTime(milliseconds: scene.cluster.wallMs),
                epoch: Epoch(1))
            scene.cluster.input(primary, .request(ChannelID(1), peer: NodeID(UInt64(follower + 1)), header, stale))
            scene.cluster.run(forMs: 100)
        }
        #expect(scene.cluster.answer(of: 9_999) == .produced(Produced(baseOffset: 1)))
    }

    private struct Unexpected: Error {}
}
