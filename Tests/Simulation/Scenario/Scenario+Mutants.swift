import NodeCore

extension Scenario {
    /// Whether the scenario has the faults that a mutant needs in order to show. A search skips the others, which matters
    /// for the few mutants that only one scenario in thousands catches.
    package func suits(_ mutant: Mutant) -> Bool {
        switch mutant {
        case .node(.fastPathWithoutPromise): aim == .promisedPaths
        case .node(.rollbackKeepsCollected): aim == .collection && kinds.contains(.rolledBackDisks)
        case .node(.leadsWithAnotherLog): isDense && logs?.faults.contains { $0.kind == .damage } == true
        default: true
        }
    }
}
