import Diagnosis
import Gateway
import StormoClient
import Telemetry
import Wire
import WireTransport

/// Makes a backup of a running cluster.
///
/// Positions of groups are read first and the ends of logs last: so a position never lies beyond the records, and what keys say
/// of records is in the logs.
struct BackupRun: Sendable {
    /// Partitions that are read at the same time.
    private static let partitionsMax = 4

    let client: StormoClient
    let writer: PartWriter
    let previous: BackupManifest?
    let progress: BackupProgress

    /// Writes all parts; what is returned says what they are.
    func run(cluster: String) async throws -> BackupManifest {
        // As the newest backup it would take the place of a whole one.
        let unfinished = try await BackupRetry.run { try await UnfinishedRestore.backup(in: client) }
        if let unfinished { throw BackupError.unfinished(unfinished) }
        var manifest = BackupManifest(cluster: cluster, version: ProgramVersion.text, startedMs: SystemClock.wallMs)
        let positions = try await BackupRetry.run { try await self.positions() }
        manifest.keys = try await keys()
        let topics = try await BackupRetry.run { try await client.topics() }
        for topic in topics { manifest.topics.append(try await read(topic)) }
        let ids = Dictionary(topics.map { ($0.id, $0.name) }) { first, _ in first }
        manifest.positions = positions.compactMap { position in
            ids[position.id.topic].map { topic in
                .init(group: position.group, topic: topic, partition: position.id.index, offset: position.offset)
            }
        }
        manifest.finishedMs = SystemClock.wallMs
        return manifest
    }

    // MARK: Keys

    private func positions() async throws(ClientError) -> [(group: String, id: PartitionID, offset: Offset)] {
        var found: [(group: String, id: PartitionID, offset: Offset)] = []
        try await client.forEachPage(prefix: GroupRegister.keyPrefix.description) { items throws(ClientError) in
            for item in items {
                guard let place = GroupRegister.parse(item.key), let value = VersionedValue(item.cell),
                    let offset = (try? GroupRegister(value.value))?.offset
                else { continue }
                found.append((place.group, place.partition, offset))
            }
        }
        return found
    }

    private func keys() async throws -> [BackupManifest.Part] {
        var parts = KeyParts(writer: writer, progress: progress)
        // Of the system's own keys only the users and the queues: the others belong to this cluster alone.
        let accounts = try await BackupRetry.run { try await client.get(Accounts.key) }
        if let accounts { try parts.add(Accounts.key, accounts) }
        let registers = try await BackupRetry.run { try await QueueBackup.registers(of: client) }
        for (key, value) in registers { try parts.add(key, value) }
        var after: [UInt8]? = []
        while let from = after {
            let page = try await BackupRetry.run {
                try await client.scan(prefix: [], after: from, limit: WireLimits.scanItemsMax)
            }
            for item in page.items {
                if let value = VersionedValue(item.cell) { try parts.add(item.key, value) }
            }
            after = page.resumeAfter
        }
        return try parts.finish()
    }

    // MARK: Topics

    private func read(_ topic: TopicInfo) async throws -> BackupManifest.Topic {
        let id = "\(topic.id)"
        let isCompacted = topic.configuration.cleanup == .compact
        // What compaction has taken away since is only known from the whole log.
        let before = isCompacted ? nil : previous?.topics.first { $0.name == topic.name && $0.id == id }
        let partitions = try await withThrowingTaskGroup(of: (Int, BackupManifest.Partition).self) { group in
            var found: [Int: BackupManifest.Partition] = [:]
            for index in topic.partitions.indices {
                if index >= Self.partitionsMax, let (done, partition) = try await group.next() {
                    found[done] = partition
                }
                let known = before.flatMap { index < $0.partitions.count ? $0.partitions[index] : nil }
                group.addTask {
                    let partition = try await read(topic, UInt32(index), known)
                    return (index, partition)
                }
            }
            for try await (done, partition) in group { found[done] = partition }
            return found.sorted { $0.key < $1.key }.map(\.value)
        }
        return BackupManifest.Topic(name: topic.name, id: topic.id, topic.configuration, partitions: partitions)
    }

    private func read(
        _ topic: TopicInfo, _ index: UInt32, _ known: BackupManifest.Partition?
    ) async throws -> BackupManifest.Partition {
        let extent = try await BackupRetry.run { try await client.find(topic.name, partition: index, .latest) }
        var kept: [BackupManifest.LogPart] = []
        if let known { kept = try await keep(known, topic, index, extent) }
        var log = LogParts(firstOffset: extent.firstOffset, kept: kept, writer: writer, progress: progress)
        while log.end < extent.highWatermark {
            let batches = try await BackupRetry.run { try await client.batches(topic, partition: index, from: log.end) }
            for batch in batches where batch.baseOffset >= log.end && batch.baseOffset < extent.highWatermark {
                guard batch.baseOffset == log.end || log.isEmpty else {
                    throw BackupError.log(
                        "retention has taken records of partition \(index) of topic '\(topic.name)' while they were read: try again"
                    )
                }
                try log.append(batch)
            }
        }
        return try log.finish()
    }

    /// The parts of the backup before that still hold: whole files, when the log is the same where the last of them ends.
    private func keep(
        _ known: BackupManifest.Partition, _ topic: TopicInfo, _ index: UInt32, _ extent: OffsetAnswer
    ) async throws -> [BackupManifest.LogPart] {
        let whole = known.parts.filter { $0.part.bytes >= LogParts.partBytes && $0.end > extent.firstOffset }
        guard let last = whole.last, last.end <= extent.highWatermark else { return [] }
        let batches = try await BackupRetry.run {
            try await client.batches(topic, partition: index, from: last.end - 1)
        }
        guard let batch = batches.first, batch.endOffset == last.end, UInt64(batch.epoch) == last.lastEpoch,
            batch.checksum == last.lastChecksum
        else { return [] }
        var kept: [BackupManifest.LogPart] = []
        for old in whole {
            guard let part = writer.keep(old.part, kind: "log") else { return [] }
            var new = old
            new.part = part
            kept.append(new)
        }
        return kept
    }
}
