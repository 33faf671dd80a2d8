import Certificates
import Diagnosis
import Gateway
import NodeCore
import StormoClient
import Telemetry
import Wire
import WireTransport

/// Makes a backup of a running cluster.
struct BackupRun: Sendable {
    /// Partitions that are read at the same time.
    private static let partitionsMax = 4

    let source: any BackupSource
    let writer: PartWriter
    let progress: BackupProgress
    /// The cluster's time of day, which orders its backups.
    var nowMs: @Sendable () -> UInt64 = { SystemClock.wallMs }

    /// Writes all parts; what is returned says what they are.
    func run(cluster: String) async throws -> BackupManifest {
        // As the newest backup it would take the place of a whole one.
        let unfinished = try await source.value(of: UnfinishedRestore.key)
        if let unfinished { throw BackupError.unfinished(String(decoding: unfinished.value, as: UTF8.self)) }
        var manifest = BackupManifest(cluster: cluster, version: ProgramVersion.text, startedMs: nowMs())
        let positions = try await positions()
        try await saveKeys(in: &manifest)
        let topics = try await source.topics()
        for topic in topics { manifest.topics.append(try await read(topic)) }
        let ids = Dictionary(topics.map { ($0.register.id, $0.register.name) }) { first, _ in first }
        manifest.positions = positions.compactMap { position in
            ids[position.id.topic].map { topic in
                .init(group: position.group, topic: topic, partition: position.id.index, offset: position.offset)
            }
        }
        writer.removeFiles(except: manifest.parts)
        manifest.finishedMs = nowMs()
        return manifest
    }

    // MARK: Keys

    private func positions() async throws -> [(group: String, id: PartitionID, offset: Offset)] {
        var found: [(group: String, id: PartitionID, offset: Offset)] = []
        try await source.forEachValue(prefix: GroupRegister.keyPrefix.bytes) { key, value in
            guard let place = GroupRegister.parse(key), let offset = (try? GroupRegister(value.value))?.offset else {
                return
            }
            found.append((place.group, place.partition, offset))
        }
        return found
    }

    private func saveKeys(in manifest: inout BackupManifest) async throws {
        var parts = try KeyLayers(writer: writer, progress: progress)
        // Of the system's own keys only users, revoked certificates, outcomes of transactions, timers and queues: the others belong to this cluster alone.
        if let accounts = try await source.value(of: Accounts.key) { try parts.add(Accounts.key, accounts) }
        let revokedKey = CertificateList.revokedKey
        if let revoked = try await source.value(of: revokedKey) { try parts.add(revokedKey, revoked) }
        for (key, value) in try await source.queueRegisters() { try parts.add(key, value) }
        for prefix in KeyParts.systemPrefixes + [[]] {
            try await source.forEachValue(prefix: prefix) { try parts.add($0, $1) }
        }
        try parts.finish(in: &manifest)
    }

    // MARK: Topics

    /// A partition's files in the previous backup.
    private struct KnownLog: Sendable {
        let parts: [BackupManifest.LogPart]
        let mayBeCompacted: Bool
    }

    private func read(_ source: SourceTopic) async throws -> BackupManifest.Topic {
        let topic = source.register
        let id = "\(topic.id)"
        let isCompacted = topic.configuration.cleanup == .compact
        // What compaction has taken away since is only known from the whole log.
        let before = isCompacted ? nil : writer.previous?.entry.manifest.topics.first { $0.id == id && !$0.isCompacted }
        let partitions = try await withThrowingTaskGroup(of: (Int, BackupManifest.Partition).self) { group in
            var found: [Int: BackupManifest.Partition] = [:]
            for index in 0..<Int(topic.configuration.partitions) {
                if index >= Self.partitionsMax, let (done, partition) = try await group.next() {
                    found[done] = partition
                }
                let known = KnownLog(
                    parts: before?.partitions.dropFirst(index).first?.parts ?? [],
                    mayBeCompacted: source.revision == nil || source.revision != before?.revision)
                group.addTask {
                    let partition = try await read(source, UInt32(index), known)
                    return (index, partition)
                }
            }
            for try await (done, partition) in group { found[done] = partition }
            return found.sorted { $0.key < $1.key }.map(\.value)
        }
        var saved = BackupManifest.Topic(topic, partitions: partitions)
        saved.revision = source.revision
        return saved
    }

    /// Replicas differ in their last records and in their compaction, so a partition begins again when its log is lost.
    private func read(
        _ topic: SourceTopic, _ index: UInt32, _ known: KnownLog
    ) async throws -> BackupManifest.Partition {
        let logs = try await topic.logs(index)
        for log in logs.dropLast() {
            do { return try await read(log, of: topic.register, index, known) } catch is CutError { continue }
        }
        return try await read(logs.last ?? SourceLog(offsets: 0..<0) { _ in [] }, of: topic.register, index, known)
    }

    private func read(
        _ stored: SourceLog, of topic: TopicRegister, _ index: UInt32, _ known: KnownLog
    ) async throws -> BackupManifest.Partition {
        let planned = source.plans.batches(for: PartitionID(topic: topic.id, index: index))
        var log = LogParts(firstOffset: stored.offsets.lowerBound, planned: planned, writer: writer, progress: progress)
        let valid = try await validParts(known.parts, of: stored, before: planned)
        try log.link(known.mayBeCompacted ? try await unchangedParts(valid, of: stored) : valid)
        while log.end < stored.offsets.upperBound {
            let batches = try await stored.batches(log.end)
            for batch in batches where batch.baseOffset >= log.end && batch.baseOffset < stored.offsets.upperBound {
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

    /// The previous backup's files up to the last one at whose end the log is still the same, and has no planned batch.
    private func validParts(_ known: [BackupManifest.LogPart], of stored: SourceLog, before planned: PlannedBatches)
        async throws -> [BackupManifest.LogPart]
    {
        var parts = known.filter { stored.offsets.contains($0.end - 1) }
        while let last = parts.last {
            if let batch = try await stored.batches(last.end - 1).first, batch.endOffset == last.end,
                UInt64(batch.epoch) == last.lastEpoch, batch.checksum == last.lastChecksum, planned.follow(batch)
            {
                break
            }
            parts.removeLast()
        }
        return parts
    }

    /// The files before the first one that is damaged, or has a batch which the log has in another form.
    private func unchangedParts(_ parts: [BackupManifest.LogPart], of stored: SourceLog) async throws -> [BackupManifest
        .LogPart]
    {
        var present: ArraySlice<RecordBatch> = []
        for (index, part) in parts.enumerated() {
            guard let saved = try? writer.previous?.entry.batches(part.part) else { return Array(parts[..<index]) }
            for batch in saved where batch.baseOffset >= stored.offsets.lowerBound {
                if present.isEmpty { present = try await stored.batches(batch.baseOffset)[...] }
                guard let found = present.popFirst(), found.endOffset == batch.endOffset,
                    found.checksum == batch.checksum
                else { return Array(parts[..<index]) }
            }
        }
        return parts
    }
}
