import Simulation
import Testing

/// Gateways and workers of a queue under faults. `make sim` runs many more scenarios.
@Suite struct QueueScenarioTests {
    @Test func `the promises of queues hold under crashes, lost answers and retention`() {
        var statistics = Statistics()
        for seed in Seeds.range.prefix(20) {
            let result = Simulator.run(Scenario(seed: UInt64(seed), .queues))
            #expect(result.failures.isEmpty, "stormo-sim run --queues --seed \(seed) --trace: \(result.failures)")
            statistics.merge(result.statistics)
        }
        #expect(statistics.count(.faults, "gateways crashed") > 0)
        let outcomes = [
            "dead letters", "receipts stale", "rounds of queues in doubt", "messages lost to retention",
            "records copied", "shelves written", "messages redriven", "fair deals",
        ]
        for outcome in outcomes {
            #expect(statistics.count(.outcomes, outcome) > 0, "no scenario has \(outcome)")
        }
    }
}
