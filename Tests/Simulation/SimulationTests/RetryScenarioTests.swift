import Simulation
import Testing

/// Retries by write id under faults. `make sim` runs many more scenarios.
@Suite struct RetryScenarioTests {
    @Test func `a retried put or publish takes effect once`() {
        for seed in 0..<UInt64(12) {
            let failures = Simulator.run(Scenario(seed: seed, .retries)).failures
            #expect(failures.isEmpty, "stormo-sim run --retries --seed \(seed) --trace: \(failures)")
        }
    }

    @Test func `a named write takes effect once, and its retry is told the truth`() {
        for seed in 0..<UInt64(4) {
            let failures = Simulator.run(Scenario(seed: seed, .names)).failures
            #expect(failures.isEmpty, "stormo-sim run --names --seed \(seed) --trace: \(failures)")
        }
    }

    @Test func `a call with an idempotency key acts once, and never after it has returned`() {
        for seed in 0..<UInt64(4) {
            let failures = Simulator.run(Scenario(seed: seed, .claims)).failures
            #expect(failures.isEmpty, "stormo-sim run --claims --seed \(seed) --trace: \(failures)")
        }
    }
}
