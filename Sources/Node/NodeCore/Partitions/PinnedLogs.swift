import Wire

/// Where a node's logs began and ended at one moment. No batch is copied: a log serves its pin for as long as it only grows.
struct PinnedLogs {
    fileprivate struct Entry {
        let partition: Partition
        let generation: UInt64
        let compactedRepairs: UInt64
        let log: PinnedLog
    }

    fileprivate var entries: [PartitionID: Entry] = [:]
    /// Determines the id of a log that the node had not begun.
    fileprivate let losses: UInt64

    /// A log as it was pinned, without batches.
    func log(_ id: PartitionID, of node: NodeID) -> PinnedLog {
        entries[id]?.log ?? PinnedLog(logID: LogMember.first(node, of: id, losses: losses).logID)
    }

    /// Whether the stored batches from `offset` on are still the pinned ones. A primary without a pin goes on with retention.
    func isUnchanged(_ id: PartitionID, from offset: Offset) -> Bool {
        guard let entry = entries[id], let log = entry.partition.log else { return false }
        return (entry.partition.generation == entry.generation || Mutation.pinIgnoresTruncation.isOn)
            && entry.partition.compactedRepairs == entry.compactedRepairs && offset >= log.facts.firstOffset
    }
}

extension PartitionReplicas {
    func pinLogs(_ context: NodeContext) -> PinnedLogs {
        var pinned = PinnedLogs(losses: LogLosses.decode(context.store.fact(.logsLost)))
        for partition in partitions.all {
            guard let log = partition.log else { continue }
            let facts = log.facts
            pinned.entries[partition.id] = PinnedLogs.Entry(
                partition: partition, generation: partition.generation, compactedRepairs: partition.compactedRepairs,
                log: PinnedLog(
                    logID: facts.logID, firstOffset: facts.firstOffset, highWatermark: facts.highWatermark,
                    end: Mutation.pinEndsAtWatermark.isOn ? facts.highWatermark : log.end,
                    lastEpoch: log.epochs.last?.epoch ?? 0, isConfirmed: partition.isLogConfirmed))
        }
        return pinned
    }
}
