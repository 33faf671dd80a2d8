import QueueCore
import Wire

/// What primaries do for queues: they signal new records, and delete the settled ones of a topic that a queue owns.
extension PartitionReplicas {
    /// A new interest in a topic begins with the present ends, so its client needs no read to close the gap before it.
    func changeInterests(
        _ change: ChangeInterests, for channel: ChannelID, _ request: RequestID, _ context: inout NodeContext
    ) {
        let ends = change.added.flatMap { partitions.all(of: TopicID($0)).compactMap(\.readableEnd) }
        context.reply(channel, request, context.signals.apply(change, ends: ends, nowMs: context.nowMs))
    }

    /// An empty log costs no read.
    func readOwningQueue(of partition: Partition, in topic: TopicRegister, _ context: inout NodeContext) {
        guard let owner = topic.owner, topic.configuration.cleanup == .delete,
            partition.extent(since: 0)?.records ?? 0 > 0
        else { return }
        let state = QueueKey.state(queue: owner.queue, id: owner.id, partition: partition.id.index)
        context.start(.read(.quorum), key: state.key, for: .partition(partition.id, .readQueue(owner.id)))
    }

    /// Deletes the batches that two reviews in a row have found settled. The delay lets a transaction find its batch again, and
    /// keeps a listing, which reads the state before the log, from counting them as lost.
    mutating func freeSettledRecords(
        of partition: Partition, queue: UInt64, _ result: OperationResult, _ context: inout NodeContext
    ) {
        guard let primary = partition.primary, let log = partition.extent(since: 0), case .read(let found?) = result,
            case .value(let bytes) = found.cell.content,
            let topic = primary.topicSettings,
            let end = try? QueueState(bytes).unneededEnd(in: topic, after: primary.configuration.cuts),
            let previous = exchange(&primary.settled, with: (queue, end)), previous.queue == queue,
            min(previous.end, end) > log.firstOffset
        else { return }
        var retention = primary.retention ?? Retention(limit: log.highWatermark)
        retention.searches.append(.holding(min(previous.end, end)))
        primary.retention = retention
        applyRetention(partition.id, &context)
    }
}

extension TopicRegister {
    /// The append time before which a partition has only expired dead letters. The client that found them cannot doubt an outage.
    func lettersKeptFromMs(in partition: PartitionID, _ context: NodeContext) -> UInt64 {
        guard let expired = letters?.expired, configuration.keepsEverything,
            expired.closedMs < context.clockHistory.cutoffMs(ageMs: LetterExpiry.keptMs, atMs: context.wallMs)
        else { return 0 }
        return expired[partition.index]
    }
}

extension Partition {
    /// Nil unless this node serves the partition as primary, and it has had a record.
    fileprivate var readableEnd: Signals.LogEnd? {
        guard let primary, primary.isReady, primary.highWatermark > 0 else { return nil }
        return Signals.LogEnd(partition: id, highWatermark: primary.highWatermark)
    }

    /// A new primary calls it too, because its predecessor may have died before its last signal.
    func signalEnd(_ context: inout NodeContext) {
        if let readableEnd { context.signals.record(readableEnd) }
    }
}
