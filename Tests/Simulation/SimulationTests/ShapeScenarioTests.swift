import Simulation
import Testing

/// Growing and shrinking rings, and altered topics. `make sim` runs many more scenarios.
@Suite struct ShapeScenarioTests {
    @Test(arguments: 0..<UInt64(8)) func `a changed cluster behaves like one founded in its shape`(seed: UInt64) {
        let failures = Simulator.run(Scenario(seed: seed, .shapes)).failures
        #expect(failures.isEmpty, "stormo-sim run --shapes --seed \(seed) --trace: \(failures)")
    }
}
