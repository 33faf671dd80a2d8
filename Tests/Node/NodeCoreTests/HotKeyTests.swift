import NodeCore
import Testing
import Wire

@testable import Simulation

/// Compare-and-sets beside transactions that never leave their key alone, on virtual time.
@Suite struct HotKeyTests {
    /// Runs four transacting clients and one that compares, and counts their writes. The latter may learn from its refusals.
    private func compete(seed: UInt64, comparing: Bool = true, learning: Bool, limits: CoreLimits = CoreLimits()) -> (
        committed: Int, applied: Int, refused: Int
    ) {
        let (scene, key) = (TransactionCluster(seed: seed, limits: limits), Key("hot"))
        let (node, increment) = (scene.replicas(of: key)[0], Message.transact(scene.increment([key])))
        var version = Ballot.zero
        func compare() -> Int {
            let change = RegisterChange.put(value: Array("0".utf8), ttlMs: nil, condition: .version(version))
            return scene.send(.writeRequest(WriteRequest(key: key, consistency: .serial, change: change)), to: node)
        }
        var calls = (0..<4).map { _ in scene.send(increment, to: node) } + (comparing ? [compare()] : [])
        var counts = (committed: 0, applied: 0, refused: 0)
        scene.cluster.run(forMs: 2_000) {
            for index in calls.indices {
                guard let response = scene.cluster.answer(of: calls[index]) else { continue }
                if case .writeAnswer(let answer) = response {
                    if answer.applied { counts.applied += 1 } else { counts.refused += 1 }
                    if learning { version = answer.current?.version ?? version }
                }
                if response.transacted != nil { counts.committed += 1 }
                calls[index] = index < 4 ? scene.send(increment, to: node) : compare()
            }
            return false
        }
        return counts
    }

    @Test(arguments: UInt64(1)...3) func `a refused write gets its turn with its retry`(seed: UInt64) {
        let counts = compete(seed: seed, learning: true)
        #expect(counts.applied >= counts.refused / 2 && counts.applied >= counts.committed / 8, "\(counts)")
        #expect(counts.committed >= max(10, counts.applied), "\(counts)")
    }

    @Test func `writes that never use their turn leave transactions most of the time`() {
        // Any rival ends a streak, so the measure is the rate without streaks.
        var limits = CoreLimits()
        limits.transactions.streakKeysMax = 0
        let undisturbed = compete(seed: 1, comparing: false, learning: false, limits: limits).committed
        #expect(compete(seed: 1, learning: false).committed > undisturbed / 2)
    }
}
