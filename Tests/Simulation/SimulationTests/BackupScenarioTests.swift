import Simulation
import Testing

@Suite struct BackupScenarioTests {
    @Test func `backups under faults are of one moment`() {
        let statistics = Seeds.range.prefix(10).reduce(into: Statistics()) { statistics, seed in
            let result = Simulator.run(Scenario(seed: UInt64(seed), .backups))
            #expect(result.failures == [], "stormo-sim run --backups --seed \(seed) --trace")
            statistics.merge(result.statistics)
        }
        for outcome in ["backups without a node", "keys finished by backups", "batches finished by backups"] {
            #expect(statistics.count(.outcomes, outcome) > 0, "no scenario has \(outcome)")
        }
    }
}
