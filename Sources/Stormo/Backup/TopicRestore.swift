import StormoClient
import Wire

/// Restores one topic of a backup with its offsets. It continues where the cluster's partitions end.
struct TopicRestore: Sendable {
    /// Partitions that are written at the same time.
    private static let partitionsMax = 8

    let client: StormoClient
    let entry: BackupFolder.Entry
    let saved: BackupManifest.Topic
    /// The topic's name in the cluster.
    let name: String
    let progress: BackupProgress

    /// Creates the topic with the saved settings, or returns the one that has its name.
    func create() async throws -> TopicInfo {
        let topic = try await BackupRetry.run { try await client.topic(name, creating: saved.configuration) }
        guard let topic else { throw BackupError.log("topic '\(name)' could not be made") }
        return topic
    }

    /// Appends the saved records that the topic lacks. Each partition must be empty or hold the beginning of the saved one.
    func appendRecords(to topic: TopicInfo) async throws {
        _ = try await pipelined(Array(saved.partitions.indices), inFlightMax: Self.partitionsMax) { index in
            try await append(saved.partitions[index], to: PartitionID(topic: topic.id, index: UInt32(index)))
        }
    }

    private func append(_ partition: BackupManifest.Partition, to id: PartitionID) async throws {
        let end = try await BackupRetry.run { try await client.find(name, partition: id.index, .latest).highWatermark }
        var writer = client.batchWriter(of: id, topic: name, from: end)
        // The writer numbers its batches, so a repeated one is stored once.
        try await BackupRetry.run { try await writer.skip(to: partition.firstOffset) }
        for part in partition.parts where part.end > end {
            for batch in try entry.batches(part.part) where batch.endOffset > writer.end {
                try Task.checkCancellation()
                try await BackupRetry.run { try await writer.append(batch) }
                progress.add(records: UInt64(batch.count), bytes: batch.encodedCount)
            }
        }
        guard writer.end == partition.offsets.upperBound else {
            throw BackupError.log(
                "partition \(id.index) of topic '\(name)' ends at \(writer.end) instead of \(partition.highWatermark)")
        }
    }
}
