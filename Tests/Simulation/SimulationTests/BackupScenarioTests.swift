import Simulation
import Testing

@Suite struct BackupScenarioTests {
    /// A follower has lost its tail; a restored disk is slow; a primary with older followers has a damaged batch.
    @Test(arguments: [1_607, 3_981, 3_629, 3_690] as [UInt64])
    func `rare scenarios pass`(seed: UInt64) { #expect(Simulator.run(Scenario(seed: seed, .backups)).failures == []) }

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
