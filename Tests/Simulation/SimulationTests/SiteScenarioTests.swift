import Simulation
import Testing

/// A zone is cut off, lost and replaced. `make sim` runs many more scenarios.
@Suite struct SiteScenarioTests {
    @Test(arguments: 0..<UInt64(3)) func `a lost zone costs no confirmed write, and can be replaced`(seed: UInt64) {
        let failures = Simulator.run(Scenario(seed: seed, .sites)).failures
        #expect(failures.isEmpty, "stormo-sim run --sites --seed \(seed): \(failures)")
    }
}
