package import Wire

extension VotePlan {
    /// Whether it commits only by a stored decision that its coordinator has proposed.
    package var isSlow: Bool { sets.isEmpty }

    /// One bit for each batch.
    var allBatches: UInt32 { UInt32(truncatingIfNeeded: UInt64(1) << UInt64(batches.count) - 1) }

    /// The keys whose replicas vote: its own, and the registers of its partitions.
    package var votedKeys: [Key] { keys.map(\.key) + batches.map { PartitionConfiguration.key($0.partition) } }

    /// About its size in memory.
    var bytes: Int {
        keys.reduce(256) { $0 + 128 + $1.key.bytes.count + ($1.cell?.contentBytes ?? 0) }
            + batches.reduce(0) { $0 + $1.batch.encodedCount }
    }

    /// Whether it may run on full disks, because it only deletes or acknowledges.
    var storesNoData: Bool {
        batches.isEmpty
            && keys.allSatisfy { $0.cell?.contentBytes ?? 0 == 0 || [.outcome, .queue].contains(SystemKeys($0.key)) }
    }

    /// The request that has a batch appended once.
    func publish(_ index: Int) -> PublishTagged {
        PublishTagged(partition: batches[index].partition, from: .max, batch: batches[index].batch)
    }
}

extension PublishTagged {
    /// Whether a batch of the log is this one. Compaction keeps the fields that are compared.
    package func matches(_ stored: RecordBatch) -> Bool { stored.producerID == 0 && stored.sequence == batch.sequence }

    /// The time of the attempt's id, in milliseconds since 1970. Its batch is never appended with an earlier one.
    var attemptMs: UInt64? { from == .max ? batch.appendedMs : nil }
}
