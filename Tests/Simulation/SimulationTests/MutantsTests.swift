import Foundation
import Simulation
import Testing

/// `make sim-mutants-recorded` breaks each rule in its scenario; that needs a build of its own.
@Suite struct MutantsTests {
    @Test func everyRuleHasAScenarioThatNoticesIt() throws {
        let recorded = try RecordedMutants(contentsOf: Fixtures.folder.appending(path: "mutants.csv").path)
        #expect(Set(recorded.seeds.keys) == Set(Mutant.allCases.map(\.name)))
        #expect(recorded.seeds.count == Mutant.allCases.count, "two rules with one name would be broken together")
    }

    @Test func `a catch needs the recorded check to fail and the unmutated seed to pass`() {
        var recorded = RecordedMutants()
        recorded.seeds["rule"] = (7, 0, "commits")
        func reason(mutated: [String], unmutated: [String] = [], of mutant: String = "rule") -> String? {
            recorded.reasonNotCaught(mutant) { seed, isMutated in
                #expect(seed == 7)
                return isMutated ? mutated : unmutated
            }
        }
        #expect(reason(mutated: ["lost", "commits"]) == nil)
        #expect(reason(mutated: []) == "seed 7 passes with the mutation")
        #expect(reason(mutated: ["liveness"]) == "seed 7 fails 'liveness' instead of 'commits'")
        #expect(reason(mutated: ["commits"], unmutated: ["commits"]) == "seed 7 fails without the mutation: 'commits'")
        #expect(reason(mutated: ["commits"], of: "other") == "no seed is recorded")
    }
}
