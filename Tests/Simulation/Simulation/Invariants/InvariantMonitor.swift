/// Checks a workload's invariants in every cluster that its scripts create.
///
/// A run is synchronous, so only one thread uses its monitor.
final class InvariantMonitor: @unchecked Sendable {
    /// The name under which a run counts the events that its invariants have seen.
    static let eventsName = "events under invariants"

    /// The monitor of the run in progress. Scripts need not pass it on, so none can create a cluster that goes unchecked.
    @TaskLocal static var current: InvariantMonitor?

    private final class Observer: ClusterObserver {
        private unowned let cluster: VirtualCluster
        private var invariants: [any Invariant]
        /// Only the first, because a broken rule gives thousands.
        private(set) var failure: Failure?
        private(set) var events = 0

        init(of cluster: VirtualCluster, invariants: [any Invariant]) {
            (self.cluster, self.invariants) = (cluster, invariants)
        }

        func happened(_ event: ClusterEvent) {
            guard failure == nil, !invariants.isEmpty else { return }
            events += 1
            for index in invariants.indices {
                guard let problem = invariants[index].check(event, in: cluster) else { continue }
                cluster.note("FAILS \(invariants[index].name): \(problem)")
                failure = failure ?? Failure(check: invariants[index].name, detail: problem)
            }
        }
    }

    private let workload: Workload
    private var observers: [Observer] = []

    init(_ workload: Workload) { self.workload = workload }

    /// Returns the result of `body`, with the failures of the invariants first.
    func run(_ body: () -> RunResult) -> RunResult {
        var result = Self.$current.withValue(self, operation: body)
        result.failures = observers.compactMap(\.failure) + result.failures
        for observer in observers { result.statistics.add(.checked, Self.eventsName, observer.events) }
        return result
    }

    /// Follows a cluster whose nodes have just started.
    func watch(_ cluster: VirtualCluster) {
        let observer = Observer(of: cluster, invariants: Invariants.all(workload))
        observers.append(observer)
        cluster.observer = observer
        for node in cluster.virtualNodes.indices { observer.happened(.started(node)) }
    }
}
