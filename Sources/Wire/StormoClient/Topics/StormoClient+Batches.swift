public import Wire

/// Whole batches, as logs hold them: for backups.
extension StormoClient {
    /// Batches of a partition from the one that holds `offset` on, as many as one answer has; none at the end. Throws
    /// `offsetOutOfRange` for what retention has taken.
    public func batches(
        _ topic: TopicInfo, partition: UInt32, from offset: Offset
    ) async throws(ClientError) -> [RecordBatch] {
        try await router.batches(topic, partition: partition, from: offset)
    }

    /// Appends batches of a backup to a partition that ends at `end`.
    public func batchWriter(of partition: PartitionID, topic: String, from end: Offset) -> BatchWriter {
        BatchWriter(router: router, topic: topic, partition: partition, end: end)
    }
}

/// Appends the batches of a backup to a partition, each at the offset that it had.
public struct BatchWriter: Sendable {
    let router: Router
    let topic: String
    let partition: PartitionID
    /// Where the partition ends.
    public private(set) var end: Offset
    /// Whether batches keep their append times. Only a topic with a `TopicOrigin` protects old records from retention.
    package var keepsTimes = false
    private let producerID = UInt64.random(in: 1...UInt64.max)
    private var sequence: UInt64 = 0

    init(router: Router, topic: String, partition: PartitionID, end: Offset) {
        self.router = router
        self.topic = topic
        self.partition = partition
        self.end = end
    }

    /// Leaves out everything below an offset: what retention had taken. Nothing when the partition is beyond it.
    public mutating func skip(to offset: Offset) async throws(ClientError) {
        try await skip(to: offset, appendedMs: .max)
    }

    /// The same with the append time of the gap, which must not exceed that of the next batch.
    package mutating func skip(to offset: Offset, appendedMs: UInt64) async throws(ClientError) {
        while end < offset {
            let count = UInt32(clamping: min(offset - end, Offset(UInt32.max)))
            var gap = RecordBatch(emptyOf: count, at: end)
            gap.appendedMs = appendedMs
            try await append(gap)
        }
    }

    /// Appends a batch, which must have stood where the partition ends. Sent as often as it takes, and kept once.
    public mutating func append(_ batch: RecordBatch) async throws(ClientError) {
        guard batch.baseOffset == end else {
            throw .refused(.offsetOutOfRange, "a batch of offset \(batch.baseOffset) does not fit behind \(end)")
        }
        var sent = batch.renumbered(producerID: producerID, sequence: sequence)
        // The batch of a transaction that the backup has finished was never appended, and gets the present time.
        if keepsTimes, batch.appendedMs > 0 { sent.keepAppendTime(batch.appendedMs) }
        let base = try await router.append(sent, topic: topic, partition: partition)
        guard base == end else {
            throw .refused(
                .offsetOutOfRange,
                "somebody else publishes to partition \(partition.index) of topic '\(topic)': stop the applications first"
            )
        }
        sequence += UInt64(batch.count)
        end += Offset(batch.count)
    }
}
