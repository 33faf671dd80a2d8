import StormoClient
import Wire

/// Compares a topic of the cluster with the saved one. A partial restore keeps no state of its own: this tells it where to continue.
extension TopicRestore {
    /// How a topic of the cluster relates to the saved one.
    enum Relation: Sendable {
        /// It has the saved settings and the saved records, and no others.
        case same
        /// It has the saved settings and only the first of the saved records, as after an interrupted restore.
        case incomplete
        /// It has gone on from the saved topic, so saved offsets are valid in it.
        case continued
        case unrelated
    }

    /// Compares the ends of each partition, and the last batch that both logs should have.
    func relation(to topic: TopicInfo) async throws -> Relation {
        guard topic.partitions.count >= saved.partitions.count else { return .unrelated }
        var hasChanged = topic.configuration != saved.configuration
        var lacksRecords = false
        for (index, partition) in saved.partitions.enumerated() {
            let log = try await BackupRetry.run { try await client.find(name, partition: UInt32(index), .latest) }
            let end = partition.offsets.upperBound
            hasChanged = hasChanged || log.highWatermark > end || log.firstOffset > partition.firstOffset
            lacksRecords = lacksRecords || log.highWatermark < end
            let sharedEnd = min(end, log.highWatermark)
            guard sharedEnd > 0 else { continue }
            guard log.firstOffset < sharedEnd, try await hasSavedBatch(topic, index, at: sharedEnd - 1) else {
                return .unrelated
            }
        }
        if hasChanged { return lacksRecords ? .unrelated : .continued }
        return lacksRecords ? .incomplete : .same
    }

    /// Whether a partition has records that no restore has written. A restore stops at the first one, so its last batch tells.
    func hasOtherRecords(in topic: TopicInfo) async throws -> Bool {
        for (index, partition) in saved.partitions.enumerated() {
            let log = try await BackupRetry.run { try await client.find(name, partition: UInt32(index), .latest) }
            guard log.highWatermark <= partition.offsets.upperBound else { return true }
            guard log.firstOffset < log.highWatermark else { continue }
            guard try await hasSavedBatch(topic, index, at: log.highWatermark - 1) else { return true }
        }
        return false
    }

    private func hasSavedBatch(_ topic: TopicInfo, _ index: Int, at offset: Offset) async throws -> Bool {
        let batches = try await BackupRetry.run {
            try await client.batches(topic, partition: UInt32(index), from: offset)
        }
        guard let found = batches.first else { return false }
        let part = saved.partitions[index].parts.first { $0.from <= offset && offset < $0.end }
        guard offset >= saved.partitions[index].firstOffset, let part,
            let batch = try entry.batches(part.part).first(where: { $0.endOffset > offset })
        else {
            // A restore fills the offsets before the first saved record with empty batches.
            return found.rawCount == 0
        }
        if found.isGap { return true }
        guard found.baseOffset == batch.baseOffset, found.count == batch.count else { return false }
        // Compaction may have removed records since the restore.
        guard found.isSparse else { return found.payload == batch.payload }
        return try Set(batch.entries()).isSuperset(of: found.entries())
    }
}
