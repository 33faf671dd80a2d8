import Simulation
import Testing

/// Delayed records and schedules under faults. `make sim` runs many more scenarios.
@Suite struct TimerScenarioTests {
    @Test func `each timer fires once, on time, and not after its cancellation`() {
        for seed in Array(0..<UInt64(24)) + [541] {
            let failures = Simulator.run(Scenario(seed: seed, .timers)).failures
            #expect(failures.isEmpty, "stormo-sim run --timers --seed \(seed) --trace: \(failures)")
        }
    }
}
