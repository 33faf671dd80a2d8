import Wire

/// Drains the partitions of which this replica stores deferred batches or a barrier. A sick partition costs one question per second,
/// however many batches wait for it.
struct DeferredBatches {
    private struct Backlog {
        /// Since when each key is stored, by the monotonic clock.
        var sinceMs: [Key: UInt64] = [:]
        var dueMs: UInt64
    }

    private var backlogs: [PartitionID: Backlog] = [:]
    private var drains: [PartitionID: DeferredDrain] = [:]

    var isIdle: Bool { backlogs.isEmpty && drains.isEmpty }

    func isDraining(_ partition: PartitionID) -> Bool { drains[partition] != nil }

    mutating func record(_ key: Key, of partition: PartitionID, isStored: Bool, _ context: NodeContext) {
        var backlog = backlogs.removeValue(forKey: partition) ?? Backlog(dueMs: context.nowMs)
        backlog.sinceMs[key] = isStored ? backlog.sinceMs[key] ?? context.nowMs : nil
        if !backlog.sinceMs.isEmpty { backlogs[partition] = backlog }
    }

    mutating func drain(_ partition: PartitionID, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        guard drains[partition] == nil, drains.count < context.limits.transactions.drainsMax else { return }
        drains[partition] = DeferredDrain(partition, primaries, &context)
    }

    /// Half of the drains are left to the partitions for which a transaction waits.
    mutating func tick(_ primaries: PrimaryCalls, _ context: inout NodeContext) {
        let (room, nowMs) = (context.limits.transactions.drainsMax / 2 - drains.count, context.nowMs)
        guard room > 0, !backlogs.isEmpty, context.ring != nil else { return }
        let due = backlogs.filter { $0.value.dueMs <= nowMs && drains[$0.key] == nil }
            .sorted { ($0.value.dueMs, $0.key) < ($1.value.dueMs, $1.key) }
        for (partition, _) in due.prefix(room) { drain(partition, primaries, &context) }
    }

    mutating func handle(
        _ step: DeferredDrain.Step, of partition: PartitionID, _ result: OperationResult, _ primaries: PrimaryCalls,
        _ context: inout NodeContext
    ) {
        drains[partition]?.handle(step, result, primaries, &context)
        guard drains[partition]?.isOver == true, let drain = drains.removeValue(forKey: partition) else { return }
        let limits = context.limits.transactions
        backlogs[partition]?.dueMs = context.nowMs + limits.overdueMs / 2 + context.random.next() % limits.overdueMs
        guard !drain.hasFailed, let left = backlogs[partition]?.sinceMs.keys.sorted() else { return }
        // This replica has missed a deletion, or holds a write that no quorum took. A serial read settles either.
        for key in left.prefix(limits.recoveriesMax) where context.hasRoomForBackgroundWork {
            if context.replicaSet(of: key).nodes.contains(context.identity.id) {
                context.start(.read(.serial), key: key, for: .nobody)
            } else {
                record(key, of: partition, isStored: false, context)
            }
        }
    }

    func gauges(_ context: NodeContext) -> [NodeStatistics.Item] {
        let times = backlogs.flatMap { partition, backlog in
            let barrier = DeferredKeys.barrier(of: partition)
            return backlog.sinceMs.filter { $0.key != barrier }.values
        }
        return [
            Statistic.deferredBatches.item(times.count),
            Statistic.deferredAge.item(context.nowMs - (times.min() ?? context.nowMs)),
        ]
    }
}
