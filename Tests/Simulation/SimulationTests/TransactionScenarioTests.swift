import Testing

@testable import Simulation

/// Transactions under faults. `make sim` runs many more scenarios.
@Suite struct TransactionScenarioTests {
    @Test func `histories with transactions have one serial order`() {
        for seed in 0..<UInt64(60) {
            let failures = Simulator.run(Scenario(seed: seed, .transactions)).failures
            #expect(failures.isEmpty, "stormo-sim run --transactions --seed \(seed) --trace: \(failures)")
        }
    }

    @Test func `the check refuses write skew, which each key alone would allow`() {
        func verdict(secondSees seen: Int64?) -> Linearizability.Verdict {
            let history = [nil, seen].enumerated().map { key, seen in
                let steps: [SerialModel.Step] = [
                    .init(key: 1 - key, reads: true), .init(key: key, effect: .put(7, isMortal: false)),
                ]
                return TimedOperation(
                    SerialModel.Operation.request(.init(steps: steps, result: .init(reads: [seen]))), invoked: 1,
                    returned: 2)
            }
            return Linearizability.check(SerialModel(keys: 2), history)
        }
        #expect(verdict(secondSees: 7) == .holds)
        #expect(verdict(secondSees: nil) == .violated(at: 1))
    }
}
