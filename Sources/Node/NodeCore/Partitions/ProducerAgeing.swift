import Wire

/// Ends the entries of a node's producer tables: after `producerAgeMaxMs`, and sooner if the tables exceed their share of memory.
///
/// An eviction takes two passes. The first raises a table's `evictedMs`, which tells retries to search the log, and the second removes the
/// entries. A retry that has asked just before the first pass thus still meets its entry.
struct ProducerAgeing {
    /// The entries that one tick examines before it leaves further tables to the next.
    private static let entriesPerTick = 10_000

    private var remaining: [PartitionID] = []
    /// What each table may take in this pass.
    private var tableBytesMax = Int.max
    private var nextPassMs: UInt64
    private var bytes = 0
    private var evicted = 0

    init(_ context: NodeContext) { nextPassMs = context.nowMs + context.limits.partitions.topicReviewMs }

    var isIdle: Bool { remaining.isEmpty }

    var statistics: [NodeStatistics.Item] {
        [Statistic.memoryProducersBytes.item(bytes), Statistic.producersEvicted.item(evicted)]
    }

    mutating func tick(_ partitions: PartitionTable, _ context: inout NodeContext) {
        if isIdle {
            guard context.nowMs >= nextPassMs else { return }
            beginPass(partitions, context)
        }
        var examined = 0
        while examined < Self.entriesPerTick, let id = remaining.popLast() {
            if let log = partitions[id]?.log { examined += ageTable(of: id, log, context) }
        }
        nextPassMs = context.nowMs + context.limits.partitions.topicReviewMs
    }

    private mutating func beginPass(_ partitions: PartitionTable, _ context: NodeContext) {
        remaining = partitions.all.map(\.id).filter { !context.store.producers(of: $0).isEmpty }
        let sizes = remaining.map { context.store.producers(of: $0).bytes }
        bytes = sizes.reduce(0, +)
        tableBytesMax = Self.fairShare(of: context.limits.memory.producerBytesMax, among: sizes)
    }

    /// The bound on each size under which their sum fits. A busy partition thus cannot displace the producers of a quiet one.
    private static func fairShare(of total: Int, among sizes: [Int]) -> Int {
        var left = total
        for (index, size) in sizes.sorted().enumerated() {
            let share = left / (sizes.count - index)
            if size > share { return share }
            left -= size
        }
        return .max
    }

    /// Returns the number of entries that it has examined.
    private mutating func ageTable(of id: PartitionID, _ log: ReplicaLog, _ context: NodeContext) -> Int {
        var table = context.store.producers(of: id)
        let (count, announcedMs) = (table.count, table.evictedMs)
        // The batches of a running restore are old, so the last one of a log keeps its producer.
        let lastMs = log.end > log.facts.firstOffset ? log.appendedMs : .max
        let idleSinceMs = min(context.producersIdleSinceMs, lastMs)
        let evictedBeforeMs = min(announcedMs == 0 ? 0 : announcedMs + 1, lastMs)
        // The slack spares a steady stream of producers a rebuild in every pass.
        let hasIdle = table.oldestMs < idleSinceMs.less(Int64(context.limits.partitions.producerAgeMaxMs / 16))
        if table.oldestMs < evictedBeforeMs { table.forget(idleSince: evictedBeforeMs) }
        evicted += count - table.count
        if hasIdle { table.forget(idleSince: idleSinceMs) }
        table.endEviction(before: idleSinceMs)
        table.announceEviction(
            toBytes: tableBytesMax, limitMs: context.wallMs.less(Int64(LostPublish.producerKeptMsMin)))
        guard hasIdle || table.count != count || table.evictedMs != announcedMs else { return 0 }
        context.store.setProducers(table, of: id)
        return count
    }
}

extension NodeContext {
    /// Producers without a batch since this time may be forgotten.
    var producersIdleSinceMs: UInt64 { wallMs - min(wallMs, limits.partitions.producerAgeMaxMs) }
}
