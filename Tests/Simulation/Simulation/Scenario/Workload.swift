import NodeCore

/// What the clients of a scenario use.
package enum Workload: CaseIterable, Sendable {
    /// Keys and locks.
    case registers
    /// Topics.
    case logs
    /// Registers of consumer groups.
    case groups
    /// The register of a work queue.
    case queues

    /// The one that should notice that a rule is broken.
    package init(of mutant: Mutant) {
        guard case .node(let mutation) = mutant else {
            self = .queues
            return
        }
        self =
            Mutation.ofLogs.contains(mutation) ? .logs : Mutation.ofGroups.contains(mutation) ? .groups : .registers
    }
}
