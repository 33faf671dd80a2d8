import NodeCore
import Testing

@testable import Simulation

@Suite struct AgeingDrillTests {
    @Test(arguments: [TransactionDrill.Kind.evictedProducers, .deadKeys, .minorityDeletions, .leftovers, .gaps])
    func `a cluster with a past keeps its bounds and its promises`(kind: TransactionDrill.Kind) {
        for drill in (0..<200).compactMap(TransactionDrill.init) where drill.kind == kind {
            #expect(drill.run() == nil, "seed \(drill.seed)")
        }
    }
}
