import Synchronization

/// What the parts of an agent count, for its metrics.
package final class AgentStatistics: Sendable {
    /// One number with its name and its help text. The metric is `stormo_NAME`: a counter if the name ends in `_total`,
    /// otherwise a gauge.
    package typealias Statistic = (name: String, value: Int, help: String)

    private let sources = Mutex<[@Sendable () -> [Statistic]]>([])

    /// Statistics without a source.
    package init() {}

    /// Adds a source, which is asked whenever somebody reads the metrics.
    package func add(_ source: @escaping @Sendable () -> [Statistic]) { sources.withLock { $0.append(source) } }

    /// The present values of all sources.
    package var present: [Statistic] { sources.withLock { $0 }.flatMap { $0() } }
}
