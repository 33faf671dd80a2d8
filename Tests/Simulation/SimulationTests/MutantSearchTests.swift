import Simulation
import Testing

@Suite struct MutantSearchTests {
    /// The recorded scenario is seed 7 with jitter 2. Failures are given by seed and jitter, and the time lasts for five turns.
    private func search(mutated: [[UInt64]: String], unmutated: [[UInt64]: String] = [:])
        -> RecordedMutants.Replacement
    {
        var recorded = RecordedMutants()
        recorded.seeds["rule"] = (7, 2, "commits")
        var turns = (0..<5).makeIterator()
        return recorded.replacement(
            for: "rule", otherSeeds: UInt64(100)..., hasTime: { turns.next() != nil },
            failedChecks: { seed, jitter, isMutated in
                (isMutated ? mutated : unmutated)[[seed, jitter]].map { [$0] } ?? []
            })
    }

    @Test func `another jitter or another seed replaces a seed that misses`() {
        #expect(search(mutated: [[7, 4]: "commits"]) == .found(seed: 7, jitter: 4))
        #expect(search(mutated: [[7, 4]: "commits", [101, 0]: "commits"]) == .found(seed: 101, jitter: 0))
    }

    @Test func `the search ends in time, and accepts only the recorded check`() {
        #expect(search(mutated: [[7, 5]: "commits", [100, 0]: "liveness"]) == .notFound)
    }

    @Test func `a later catch does not hide a failure of the intact core`() {
        let mutated: [[UInt64]: String] = [[100, 0]: "commits", [101, 0]: "commits"]
        #expect(search(mutated: mutated, unmutated: [[7, 2]: "lost"]) == .coreFails(seed: 7, jitter: 2))
        #expect(search(mutated: mutated, unmutated: [[100, 0]: "commits"]) == .coreFails(seed: 100, jitter: 0))
    }
}
