import Simulation
import Testing

/// Stopped nodes and cut links among five to twelve nodes. `make sim` runs many more scenarios.
@Suite struct OutageScenarioTests {
    @Test(arguments: 0..<UInt64(4)) func `an outage costs only the data whose majority it takes`(seed: UInt64) {
        let failures = Simulator.run(Scenario(seed: seed, .outages)).failures
        #expect(failures.isEmpty, "stormo-sim run --outages --seed \(seed) --trace: \(failures)")
    }
}
