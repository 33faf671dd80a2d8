import Wire

/// The last hour of a whole cluster, put together from what its nodes have kept.
struct ClusterHistory {
    /// One interval.
    struct Sample: Hashable {
        /// The end of the interval, in milliseconds since 1970.
        let timeMs: UInt64
        /// By operation: how many a second, the time within which half of them were answered, and 99 of 100, in milliseconds.
        /// Times are nil when there were none.
        let operations: [String: Rates]
        /// Records appended to topics, a second.
        let recordsPerSecond: Double
        /// Bytes sent and received by all nodes, a second.
        let bytesPerSecond: Double
    }

    /// How an operation went.
    struct Rates: Hashable {
        var perSecond = 0.0
        var medianMs: Double?
        var p99Ms: Double?
    }

    /// What clients ask for.
    static let operations = ["get", "put", "cas", "scan", "publish", "txn"]

    let intervalMs: UInt64
    /// The oldest first. Nodes sample at moments of their own: the nearest ones are one sample, once all nodes have theirs.
    let samples: [Sample]

    init(_ nodes: [History]) {
        let intervalMs = UInt64(nodes.map(\.intervalMs).max() ?? 10_000)
        self.intervalMs = max(1, intervalMs)
        let seconds = Double(self.intervalMs) / 1_000
        var byTime: [UInt64: [(names: [String], values: [UInt64])]] = [:]
        var newest: Set<UInt64> = []
        for node in nodes {
            guard let last = node.samples.last else { continue }
            let lastSlot = last.timeMs / self.intervalMs
            newest.insert(lastSlot)
            for sample in node.samples where sample.values.count == node.series.count {
                let back = (last.timeMs - min(sample.timeMs, last.timeMs) + self.intervalMs / 2) / self.intervalMs
                byTime[lastSlot - min(back, lastSlot), default: []].append((node.series, sample.values))
            }
        }
        // A node that was there an interval ago will have its part in a moment; one that is silent for longer is not waited for.
        if let last = newest.max(), last > 0, newest.contains(last - 1) { byTime[last] = nil }
        samples = byTime.sorted { $0.key < $1.key }.map { slot, parts in
            func values(_ name: String) -> [UInt64] {
                parts.compactMap { part in part.names.firstIndex(of: name).map { part.values[$0] } }
            }
            func sum(_ statistic: Statistic) -> Double { Double(values(statistic.name).reduce(0, +)) }
            var operations: [String: Rates] = [:]
            for operation in Self.operations {
                let counts = values("\(operation)_count")
                let medians = values("\(operation)_p50_us")
                let total = counts.reduce(0, +)
                var rates = Rates(perSecond: Double(total) / seconds)
                if total > 0, medians.count == counts.count {
                    // Of nodes with more operations, the median weighs more; the slowest node decides about the rest.
                    let weighted = zip(counts, medians).reduce(0) { $0 + Double($1.0) * Double($1.1) }
                    rates.medianMs = weighted / Double(total) / 1_000
                    rates.p99Ms = Double(values("\(operation)_p99_us").max() ?? 0) / 1_000
                }
                operations[operation] = rates
            }
            return Sample(
                timeMs: (slot + 1) * intervalMs, operations: operations,
                recordsPerSecond: sum(CoreCounter.recordsAppended.statistic) / seconds,
                bytesPerSecond: (sum(.wireBytesIn) + sum(.wireBytesOut)) / seconds)
        }
    }
}
