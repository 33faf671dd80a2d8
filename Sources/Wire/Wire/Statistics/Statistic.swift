/// A number that nodes report. The node, its metrics and the diagnosis share this declaration, so none can misspell the name.
package struct Statistic: Sendable {
    /// Ends with `_total` if the number only grows, and names its unit with `_ms`, `_us` or `_bytes`.
    package let name: String
    /// The help text of the metric.
    package let help: String

    init(_ name: String, _ help: String) {
        self.name = name
        self.help = help
    }

    /// Every declared statistic.
    package static let all = ofClocks + ofPartitions + ofSignals + ofStorage + ofTransactions + ofWatches

    /// Returns the entry of a node's report.
    package func item(_ value: some BinaryInteger) -> NodeStatistics.Item {
        NodeStatistics.Item(name: name, value: UInt64(clamping: value))
    }
}

extension NodeStatistics {
    /// Nil if the node does not report the statistic, as one of an earlier release.
    package subscript(statistic: Statistic) -> UInt64? { self[statistic.name] }
}
