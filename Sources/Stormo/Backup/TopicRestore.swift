import CommandKit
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
        try await BackupRetry.run { try await client.reserveTopic(name, saved.configuration, origin: saved.origin) }
        let topic = try await BackupRetry.run { try await client.topic(name, creating: saved.configuration) }
        guard let topic else { throw BackupError.log("topic '\(name)' could not be made") }
        return topic
    }

    /// Appends the saved records that the topic lacks. Each partition must be empty or hold the beginning of the saved one.
    /// The topic then has no retention until `StormoClient.startRetention`.
    func appendRecords(to topic: TopicInfo) async throws {
        try await BackupRetry.run { try await client.beginRestore(of: topic, origin: saved.origin) }
        _ = try await pipelined(Array(saved.partitions.indices), inFlightMax: Self.partitionsMax) { index in
            let id = PartitionID(topic: topic.id, index: UInt32(index))
            try await append(saved.partitions[index], to: id)
        }
    }

    private func append(_ partition: BackupManifest.Partition, to id: PartitionID) async throws {
        let end = try await BackupRetry.run { try await client.find(name, partition: id.index, .latest).highWatermark }
        var writer = client.batchWriter(of: id, topic: name, from: end)
        writer.keepsTimes = true
        let times = SavedTimes(in: entry.manifest, for: client)
        if end < partition.firstOffset {
            let first = try partition.parts.first.flatMap {
                try entry.batches($0.part).first { $0.endOffset > partition.firstOffset }
            }
            let gapMs =
                first.map { times.rebased($0.appendedMs) }
                ?? times.present.clusterMs(ofTimeOfDayMs: entry.manifest.startedMs)
            try await BackupRetry.run { try await writer.skip(to: partition.firstOffset, appendedMs: gapMs) }
        }
        // The writer numbers its batches, so a repeated one is stored once.
        for part in partition.parts where part.end > end {
            for var batch in try entry.batches(part.part) where batch.endOffset > writer.end {
                batch.appendedMs = times.rebased(batch.appendedMs)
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
