import Synchronization

/// Named counters that only grow.
package final class AgentCounters<Name: CaseIterable & RawRepresentable & Hashable & Sendable>: Sendable
where Name.RawValue == String {
    private let values = Mutex<[Name: UInt64]>([:])

    /// All at zero.
    package init() {}

    /// Counts.
    package func add(_ name: Name, _ amount: UInt64 = 1) {
        values.withLock { $0[name, default: 0] += amount }
    }

    /// One counter.
    package subscript(_ name: Name) -> UInt64 {
        values.withLock { $0[name] ?? 0 }
    }
}

/// The name of a counter that is exported as a metric.
package protocol MetricCounter: CaseIterable, RawRepresentable<String>, Hashable, Sendable {
    /// The metric's help text: one sentence.
    var help: String { get }
}

extension AgentCounters where Name: MetricCounter {
    /// Every counter as the statistic `PREFIX_NAME_total`, for ``AgentStatistics/add(_:)``.
    package func statistics(prefix: String) -> [AgentStatistics.Statistic] {
        let values = values.withLock { $0 }
        return Name.allCases.map { ("\(prefix)_\($0.rawValue)_total", Int(clamping: values[$0] ?? 0), $0.help) }
    }
}
