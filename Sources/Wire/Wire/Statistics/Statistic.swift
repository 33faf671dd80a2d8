/// A number that a process reports. The process, its metrics and the diagnosis share this declaration, so none can misspell the name.
///
/// A plain counter is a case of a `CounterName` instead. Any other statistic also joins the list at the end of its file, which gives
/// its metric the help text.
package struct Statistic: Sendable {
    /// Ends with `_total` if the number only grows, and names its unit with `_ms`, `_us` or `_bytes`.
    package let name: String
    /// The help text of the metric.
    package let help: String

    init(_ name: String, _ help: String) {
        self.name = name
        self.help = help
    }

    /// The statistics that nodes report.
    package static let ofNodes = Array(
        [
            ofBackups, ofClocks, ofDelays, ofKeys, ofNetwork, ofPartitions, ofProcess, ofRepair,
            ofRequests, ofRing, ofScrub, ofSignals, ofStorage, ofTimers, ofTransactions, ofWatches,
            [certificateValidMs], CoreCounter.statistics, MembershipCounter.statistics, TimerCounter.statistics,
        ].joined())

    /// The statistics that gateways and agents report of their process and its client.
    package static let ofClientProcesses =
        ClientCounter.statistics + ofProcess + [clientTracesSkipped, firstCertificateValidMs]

    /// Returns the entry of a report.
    package func item(_ value: some BinaryInteger) -> NodeStatistics.Item {
        NodeStatistics.Item(name: name, value: UInt64(clamping: value))
    }
}

extension NodeStatistics {
    /// Nil if the node does not report the statistic.
    package subscript(statistic: Statistic) -> UInt64? { self[statistic.name] }
}
