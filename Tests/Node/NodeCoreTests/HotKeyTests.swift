import NodeCore
import Testing
import Wire

@testable import Simulation

/// Compare-and-sets beside transactions that never leave their key alone, on virtual time.
@Suite struct HotKeyTests {
    /// Runs four transacting clients and one that compares, and counts their writes. The latter may learn from its refusals.
    private func compete(seed: UInt64, comparing: Bool = true, learning: Bool) -> (
        committed: Int, applied: Int, refused: Int
    ) {
        let (scene, key) = (TransactionCluster(seed: seed), Key("hot"))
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

    /// Transactions run beside some changes, and outdate the promised path of others.
    @Test(arguments: UInt64(1)...3) func `a compare-and-set beside transactions knows its outcome`(seed: UInt64) {
        let (scene, key) = (TransactionCluster(seed: seed), Key("hot"))
        let node = scene.replicas(of: key)[0]
        var version = Ballot.zero
        for round in 0..<30 {
            let change = RegisterChange.put(value: Array("0".utf8), ttlMs: nil, condition: .version(version))
            if round % 3 == 2 { for _ in 0..<3 { _ = scene.ask(.transact(scene.increment([key])), at: node) } }
            let writer = scene.send(
                .writeRequest(WriteRequest(key: key, consistency: .serial, change: change)), to: node)
            while round % 3 == 0, scene.cluster.answer(of: writer) == nil {
                _ = scene.ask(.transact(scene.increment([key])), at: node)
            }
            guard case .writeAnswer(let answer)? = scene.response(to: writer) else {
                Issue.record("round \(round): \(String(describing: scene.response(to: writer)))")
                return
            }
            version = answer.version ?? answer.current?.version ?? version
        }
    }

    @Test func `writes that never use their turn leave transactions over a third of their rate`() {
        // Each refusal commits the cell again, which costs the next attempt its votes.
        let undisturbed = compete(seed: 1, comparing: false, learning: false).committed
        #expect(compete(seed: 1, learning: false).committed > undisturbed / 3)
    }
}
