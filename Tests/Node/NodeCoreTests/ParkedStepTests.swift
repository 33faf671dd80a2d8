import NodeCore
import Simulation
import Testing
import Wire

/// Steps that wait for the disk.
@Suite struct ParkedStepTests {
    private func prepare(_ key: String, atMs ms: UInt64 = 1) -> Message {
        .prepare(Prepare(key: Key(key), ballot: Ballot(time: HybridTime(milliseconds: ms), node: NodeID(2))))
    }

    private func coldNode(limits: CoreLimits = CoreLimits()) -> LoneNode {
        var lone = LoneNode(limits: limits)
        lone.store.coldReads = ColdReads(loadMs: 0)
        lone.loads = []
        return lone
    }

    private func finishLoads(_ lone: inout LoneNode) {
        lone.store.coldReads = nil
        for id in lone.loads { lone.input(.loaded(id)) }
    }

    @Test func `requests for one key share a load and keep their order`() {
        var lone = coldNode()
        for number in UInt32(1)...3 { lone.request(number, prepare("k", atMs: UInt64(number)), from: NodeID(2)) }
        #expect(lone.loads.count == 1 && lone.answers.isEmpty)
        finishLoads(&lone)
        #expect(lone.answers.map(\.message.type) == [.promise, .promise, .promise])
    }

    @Test func `a request beyond the bound is refused as overloaded, and lookups do not wait for pages`() {
        var limits = CoreLimits()
        (limits.loads.lookupStepsMax, limits.loads.bulkStepsMax) = (2, 1)
        var lone = coldNode(limits: limits)
        let scan = Message.replicaScan(ScanRequest(prefix: [], after: [], limit: 10, keysOnly: false))
        for (number, message) in [scan, scan, prepare("a"), prepare("b"), prepare("c")].enumerated() {
            lone.request(UInt32(number + 1), message, from: NodeID(2))
        }
        #expect(lone.answers.map(\.request.rawValue) == [2, 5])
        #expect(lone.answers.allSatisfy { $0.message.refusal == .overloaded })
        finishLoads(&lone)
        #expect([1, 3, 4].map { lone.answer(of: $0)?.type } == [.replicaPage, .promise, .promise])
        #expect(lone.node.gauges.first { $0.name == "steps_waiting_for_reads" }?.value == 0)
    }

    @Test func `a request that has become too old while it was parked is refused`() {
        var limits = CoreLimits()
        limits.operationAgeMaxMs = 100
        var lone = coldNode(limits: limits)
        lone.request(1, prepare("k"), from: NodeID(2))
        lone.run(forMs: 110)
        finishLoads(&lone)
        #expect(lone.answer(of: 1)?.refusal == .tooOld)
    }

    @Test func `parked requests of an earlier ring epoch take no effect, the coordinator's own included`() throws {
        var lone = coldNode()
        lone.run(forMs: 2_000)
        lone.request(1, prepare("theirs"), from: NodeID(2))
        lone.request(2, .readRequest(ReadRequest(key: Key("own"), consistency: .serial)))
        #expect(lone.sent.contains { $0.message.type == .prepare })
        let ring = try #require(lone.node.ring)
        let next = Ring(clusterID: ring.clusterID, epoch: Epoch(2), layout: ring.layout)
        lone.message(from: NodeID(2), .ringState(RingState(ring: next)))
        finishLoads(&lone)
        #expect(lone.answer(of: 1)?.refusal == .staleEpoch)
        for key in ["theirs", "own"] { #expect(try lone.store.register(Key(key)) == .empty) }
    }

    @Test func `a publish is acknowledged while a fetch waits for the disk`() throws {
        let scene = try TopicScene()
        try scene.publish(["a"])
        let primary = try #require(scene.primary)
        scene.cluster.stores[primary].coldReads = ColdReads(loadMs: 500)
        let fetch = Fetch(partition: scene.partition, offset: 0, bytesMax: 1 << 20, waitMs: 0)
        scene.cluster.request(1, to: primary, .fetch(fetch))
        #expect(try scene.publish(["b"], at: primary)?.type == .produced)
        #expect(scene.cluster.answer(of: 1) == nil)
        scene.cluster.run(forMs: 500)
        guard case .fetched(let fetched)? = scene.cluster.answer(of: 1) else { return #expect(Bool(false)) }
        #expect(fetched.batches.map(\.baseOffset) == [0, 1])
    }

    @Test func `retention takes effect on all replicas when every read misses`() throws {
        var configuration = TopicConfiguration(partitions: 1)
        configuration.retentionMs = 1_000
        let scene = try TopicScene(configuration)
        try scene.publish(["a"])
        for store in scene.cluster.stores { store.coldReads = ColdReads(loadMs: 15) }
        #expect(
            scene.cluster.run(forMs: 15_000) {
                scene.cluster.stores.allSatisfy { $0.allBatches(scene.partition).isEmpty }
            })
    }
}
