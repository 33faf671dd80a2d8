/// The values of one enum's counters. Counting is an indexed addition.
@usableFromInline package struct CounterTable<Name: CounterName>: Hashable, Sendable {
    @usableFromInline var values = [UInt64](repeating: 0, count: Name.allCases.count)

    package init() {}

    /// Zero until something is counted.
    @inlinable package subscript(name: Name) -> UInt64 {
        get { values[name.index] }
        set { values[name.index] = newValue }
    }

    /// Adds each value of another table.
    package mutating func add(_ other: Self) {
        for index in values.indices { values[index] += other.values[index] }
    }

    package var items: [NodeStatistics.Item] { Name.allCases.map { $0.item(self[$0]) } }
}
