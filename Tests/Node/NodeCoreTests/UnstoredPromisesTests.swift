import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct UnstoredPromisesTests {
    private let key = Key("k")

    private func write(_ key: Key, if condition: Condition) -> Message {
        .writeRequest(
            WriteRequest(key: key, consistency: .quorum, change: .put(value: [1], ttlMs: nil, condition: condition)))
    }

    private func refuseWrite(of key: Key, in scene: TransactionCluster) {
        #expect(scene.ask(write(key, if: .version(Ballot(time: HybridTime(1), node: NodeID(1)))))?.type == .writeAnswer)
    }

    @Test func `a thousand refused writes of absent keys leave no rows`() {
        var limits = CoreLimits()
        limits.replica.unstoredPromisesMax = 400
        limits.operationTimeoutMs = 300
        let scene = TransactionCluster(limits: limits)
        for number in 0..<1_000 { refuseWrite(of: Key("k\(number)"), in: scene) }
        #expect(scene.cluster.stores.allSatisfy { $0.registers.keys.allSatisfy(\.isSystem) })
        #expect(scene.cluster.nodes.allSatisfy { $0?.unstoredPromises.floor != .zero })
        #expect(scene.ask(write(Key("k0"), if: .absent))?.type == .writeAnswer)
    }

    @Test func `a rolling restart pauses no write`() {
        let scene = TransactionCluster()
        refuseWrite(of: key, in: scene)
        for node in [1, 2, 1] {
            scene.cluster.input(node, .leaving)
            scene.cluster.crash(node, keeping: scene.cluster.stores[node].unsyncedCount)
            let beganMs = scene.cluster.nowMs
            #expect(scene.ask(write(Key("\(beganMs)"), if: .absent))?.type == .writeAnswer)
            #expect(scene.cluster.nowMs - beganMs < 30)
            scene.cluster.restart(node)
            scene.cluster.run(forMs: 20)
        }
    }

    @Test func `a crash of all nodes makes no scan read the expired values`() {
        let scene = TransactionCluster()
        refuseWrite(of: key, in: scene)
        _ = scene.ask(.put(1, to: Key("expiring"), ttlMs: 500))
        scene.cluster.run(forMs: 20)
        for node in 0..<3 { scene.cluster.crash(node) }
        for node in 0..<3 { scene.cluster.restart(node) }
        scene.cluster.run(forMs: 3_000)
        let before = scene.cluster.stores[0].registers[Key("expiring")]
        let scan = ScanRequest(prefix: [], after: [], limit: 10, keysOnly: false, isDescending: false)
        #expect(scene.ask(.scanRequest(scan))?.type == .scanAnswer)
        #expect(scene.cluster.stores[0].registers[Key("expiring")] == before)
    }

    @Test func `the fact of format 1 stays readable, and any other counts as open`() {
        func floor(_ fact: [UInt8]?) -> UInt64 {
            UnstoredPromises(fact: fact, ceiling: [9, 0, 0, 0, 0, 0, 0, 0]).floor.time.rawValue
        }
        let stored: [UInt8] = [1, 5, 0, 0, 0, 0, 0, 0, 0] + Array(repeating: 255, count: 8)
        #expect(floor(nil) == 0)
        #expect(floor(stored + [0]) == 5)
        #expect(floor(stored + [1]) == 9)
        #expect(floor([2]) == 9)
    }
}
