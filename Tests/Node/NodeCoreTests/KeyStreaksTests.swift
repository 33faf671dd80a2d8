import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct KeyStreaksTests {
    private let keys = [Key("a"), Key("b")]
    private let scene = TransactionCluster()

    /// The requests between nodes about the keys, during ten transactions.
    private func requests(at node: Int = 0, pauseMs: UInt64 = 0) -> [MessageType: Int] {
        var counts: [MessageType: Int] = [:]
        scene.cluster.stall = { [keys] _, _, _, message in
            if message.type == .hold || message.type == .release || keys.contains(where: { $0 == message.roundKey }) {
                counts[message.type, default: 0] += 1
            }
            return 0
        }
        for _ in 0..<10 {
            #expect(scene.ask(.transact(scene.increment(keys)), at: node)?.transacted != nil)
            if pauseMs > 0 { scene.cluster.run(forMs: pauseMs) }
        }
        return counts
    }

    @Test(arguments: 0..<3) func `a streak takes one round and one read for each key`(node: Int) {
        let count = scene.runStreak(on: keys, at: node)
        #expect(requests(at: node) == [.accept: 40, .replicaRead: 20])
        scene.cluster.run(forMs: 100)
        #expect(scene.cluster.slotWithPlan == nil)
        #expect(keys.map { scene.number(of: $0) } == [count + 10, count + 10])
    }

    @Test func `transactions with pauses keep no keys`() {
        _ = requests(pauseMs: 50)
        let counts = requests(pauseMs: 50)
        #expect(counts[.accept] == 80 && counts[.prepare] == nil)
    }

    @Test func `a refused transaction ends a streak and loses no write`() {
        let count = scene.runStreak(on: keys)
        var request = scene.increment(keys)
        request.checks = [.init(key: keys[0], kind: .absent)]
        #expect(scene.ask(.transact(request))?.transacted?.failures.count == 1)
        scene.cluster.run(forMs: 200)
        #expect(scene.cluster.slotWithPlan == nil)
        #expect(keys.map { scene.number(of: $0) } == [count, count])
    }

    @Test(arguments: Array(stride(from: UInt64(0), through: 18, by: 3)))
    func `a coordinator that dies in a streak leaves whole transactions`(crashMs: UInt64) {
        let count = scene.runStreak(on: keys)
        _ = scene.send(.transact(scene.increment(keys)))
        scene.cluster.run(forMs: crashMs)
        scene.cluster.crash(0)
        scene.cluster.announce(0, .dead)
        let found = keys.map { scene.number(of: $0, at: 1) }
        #expect(found == [count, count] || found == [count + 1, count + 1])
    }

    @Test(arguments: [TransactionDrill.Kind.lostReleases, .interruptedStreaks])
    func `the simulator's drill passes`(kind: TransactionDrill.Kind) throws {
        let seed = try #require(TransactionDrill.Kind.allCases.firstIndex(of: kind))
        #expect(try #require(TransactionDrill(seed: UInt64(seed))).run() == nil)
    }
}
