import Wire

/// The earliest deadline of each partition. Finding the due ones costs nothing for the others.
struct PartitionDeadlines {
    private var deadlinesMs: [PartitionID: UInt64] = [:]
    /// Most partitions share a few deadlines. An entry that differs from `deadlinesMs` was replaced by an earlier one.
    private var buckets: [UInt64: [PartitionID]] = [:]
    /// The keys of `buckets`, latest first.
    private var timesMs: [UInt64] = []

    var firstMs: UInt64 { timesMs.last ?? .max }

    /// Has no effect if the partition has an earlier deadline.
    mutating func insert(_ id: PartitionID, atMs: UInt64) {
        guard atMs < deadlinesMs[id] ?? .max else { return }
        deadlinesMs[id] = atMs
        if buckets[atMs] == nil { timesMs.insert(atMs, at: timesMs.firstIndex { $0 < atMs } ?? timesMs.count) }
        buckets[atMs, default: []].append(id)
    }

    /// Returns them in the order of their ids, so that the partitions of a topic stay together.
    mutating func removeDue(nowMs: UInt64) -> [PartitionID] {
        var due: [PartitionID] = []
        while firstMs <= nowMs, let timeMs = timesMs.popLast() {
            for id in buckets.removeValue(forKey: timeMs) ?? [] where deadlinesMs[id] == timeMs {
                deadlinesMs[id] = nil
                due.append(id)
            }
        }
        return due.sorted()
    }
}
