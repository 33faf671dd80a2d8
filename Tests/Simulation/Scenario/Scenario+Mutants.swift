package import NodeCore

extension Scenario {
    /// Whether the scenario has the faults that a mutant needs in order to show. A search skips the others, which matters
    /// for the few mutants that only one scenario in thousands catches.
    package func suits(_ mutation: Mutation) -> Bool {
        switch mutation {
        case .fastPathWithoutPromise: aim == .promisedPaths
        case .rollbackKeepsCollected: aim == .collection && kinds.contains(.rolledBackDisks)
        case .leadsWithAnotherLog: isDense && logs?.faults.contains { $0.kind == .damage } == true
        default: true
        }
    }
}
