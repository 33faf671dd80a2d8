import Simulation
import Testing

/// Restores, unclean elections and late retries. `make sim` runs many more scenarios.
@Suite struct RecoveryScenarioTests {
    @Test func `recoveries keep every job, time and record`() {
        for seed in 0..<UInt64(12) {
            let failures = Simulator.run(Scenario(seed: seed, .recoveries)).failures
            #expect(failures.isEmpty, "stormo-sim run --recoveries --seed \(seed) --trace: \(failures)")
        }
    }
}
