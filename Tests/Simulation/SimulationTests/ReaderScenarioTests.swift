import Simulation
import Testing

/// `make sim` runs many more scenarios.
@Suite struct ReaderScenarioTests {
    @Test(arguments: 0..<6 as Range<UInt64>)
    func `watches show only states that their keys have had, and end with the last`(seed: UInt64) {
        let failures = Simulator.run(Scenario(seed: seed, .watches)).failures
        #expect(failures.isEmpty, "stormo-sim run --watches --seed \(seed) --trace: \(failures)")
    }

    @Test(arguments: 0..<6 as Range<UInt64>)
    func `the default retention deletes exactly what all readers have finished`(seed: UInt64) {
        let failures = Simulator.run(Scenario(seed: seed, .readers)).failures
        #expect(failures.isEmpty, "stormo-sim run --readers --seed \(seed): \(failures)")
    }
}
