/// An enum of counters, in the order of their report. Each case is a counter's only declaration, with the raw value `name: help text`.
///
/// The enum needs 2 to 256 cases, so that it is stored as one byte.
@usableFromInline package protocol CounterName: CaseIterable, Sendable {
    var rawValue: String { get }
}

extension CounterName {
    /// The position in `allCases`, which is also the byte that represents the case.
    @inlinable package var index: Int { Int(unsafeBitCast(self, to: UInt8.self)) }

    package var name: String { String(decoding: rawValue.utf8.prefix { $0 != UInt8(ascii: ":") }, as: UTF8.self) }

    package var statistic: Statistic { Statistic(name, String(rawValue.dropFirst(name.count + 2))) }

    static var statistics: [Statistic] { allCases.map(\.statistic) }

    /// Returns the entry of a report.
    package func item(_ value: UInt64) -> NodeStatistics.Item { NodeStatistics.Item(name: name, value: value) }
}
