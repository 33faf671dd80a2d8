import Simulation
import Testing

/// The cluster's time under wrong clocks. `make sim` runs many more scenarios.
@Suite struct ClockScenarioTests {
    @Test func `only a lasting majority moves the time, and the time of day becomes true`() {
        for seed in 0..<UInt64(70) {
            let failures = Simulator.run(Scenario(seed: seed, .clocks)).failures
            #expect(failures.isEmpty, "stormo-sim run --clocks --seed \(seed): \(failures)")
        }
    }
}
