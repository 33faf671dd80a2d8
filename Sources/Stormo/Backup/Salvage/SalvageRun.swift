import Certificates
import CommandKit
import Diagnosis
import NodeCore
import NodeStorage
import Settings
import StormoClient
import Telemetry
import Wire
import WireTransport

/// Makes a backup from the data directories of stopped nodes.
struct SalvageRun {
    private let survivors: [Survivor]
    private let quarantines: [QuarantineFolder]
    private let writer: PartWriter
    private let progress: BackupProgress
    private let onProgress: () -> Void
    private var keys: SurvivingKeys
    private var report = SalvageReport()

    /// Writes a new backup into `folder`, and calls `show` with lines of progress. A failure leaves no backup behind.
    static func salvage(
        _ paths: [String], into folder: BackupFolder, progress: BackupProgress, show: @escaping (String) -> Void
    ) throws -> (entry: BackupFolder.Entry, report: SalvageReport) {
        let quarantines = try paths.compactMap(QuarantineFolder.init)
        let directories = try paths.filter { path in !quarantines.contains { $0.path == path } }.map(
            StoppedDirectory.init)
        if directories.isEmpty, let first = quarantines.first {
            throw ConfigurationError.refused("\(first.path) holds only records: name its node's data directory too")
        }
        if let path = paths.first(where: { Files.isInside(folder.path, directory: $0) }) {
            throw SalvageError.destinationInside(destination: folder.path, directory: path)
        }
        try requireOneCluster(directories.compactMap { found in found.identity.clusterID.map { (found.path, $0) } })
        try folder.claim()
        let (name, path) = try folder.begin(atMs: SystemClock.wallMs)
        do {
            let (manifest, report) = try withSurvivors(directories, copiedInto: "\(path)/copies", show: show) {
                var run = try SalvageRun(
                    $0, quarantines: quarantines, writer: PartWriter(path: path, previous: nil), progress: progress
                ) {
                    show("salvaging\(LiveLine.separator)\(progress.text)")
                }
                let manifest = try run.writeParts()
                return (manifest, run.report)
            }
            try folder.finish(name, manifest)
            return (try folder.entry(named: name), report)
        } catch {
            folder.abandon(name)
            throw error
        }
    }

    private static func requireOneCluster(_ directories: [(path: String, cluster: ClusterID)]) throws(SalvageError) {
        guard let first = directories.first, let other = directories.first(where: { $0.cluster != first.cluster })
        else { return }
        throw .differentClusters(first.path, other.path)
    }

    /// Opens a scratch copy of each directory for the duration of `body`.
    private static func withSurvivors<Value>(
        _ directories: [StoppedDirectory], copiedInto scratch: String, show: (String) -> Void,
        _ body: ([Survivor]) throws -> Value
    ) throws -> Value {
        try Files.makePrivateDirectory(scratch)
        var survivors: [Survivor] = []
        defer {
            for survivor in survivors { survivor.close() }
            Files.removeTree(scratch)
        }
        for (index, directory) in directories.enumerated() {
            var copied: UInt64 = 0
            try directory.copy(to: "\(scratch)/\(index)") { bytes in
                copied += UInt64(bytes)
                show("copying \(directory.identity.name)\(LiveLine.separator)\(Text.size(bytes: copied))")
            }
            survivors.append(try Survivor(directory, copy: "\(scratch)/\(index)"))
        }
        return try body(survivors)
    }

    private init(
        _ survivors: [Survivor], quarantines: [QuarantineFolder], writer: PartWriter, progress: BackupProgress,
        onProgress: @escaping () -> Void
    ) throws {
        // A node that was killed while it joined has a ring, but no cluster in its identity yet.
        try Self.requireOneCluster(survivors.map { ($0.directory, $0.ring.clusterID) })
        guard let ring = survivors.map(\.ring).max(by: { $0.epoch < $1.epoch }) else {
            throw ConfigurationError.refused("name at least one data directory")
        }
        (self.survivors, self.writer, self.progress, self.onProgress) = (survivors, writer, progress, onProgress)
        self.quarantines = quarantines
        let intact = survivors.filter { $0.stateLoss == nil && $0.ring.epoch == ring.epoch }
        keys = SurvivingKeys(survivors, coverage: KeyCoverage(ring: ring, nodes: Set(intact.map(\.identity.nodeID))))
    }

    private mutating func writeParts() throws -> BackupManifest {
        var manifest = BackupManifest(
            cluster: survivors[0].identity.clusterName, version: ProgramVersion.text, startedMs: SystemClock.wallMs)
        manifest.restoredFrom = [keys.coverage.ring.clusterID.description]
        warnOfNodes()
        let histories = survivors.map { AgreedTime(stored: $0.store.fact(.agreedTime)).leads }
        manifest.leads = histories.max { $0.changedMs < $1.changedMs } ?? LeadHistory()
        let found = SurvivingTopics(&keys, logs: survivors.flatMap(\.logs.values))
        manifest.keys = try writeKeys(
            liveAtMs: manifest.startedMs, leadMs: manifest.leads.leadMs, topics: Set(found.topics.map(\.id)))
        for warning in found.warnings { report.warn(warning) }
        var topics: [TopicID: BackupManifest.Topic] = [:]
        for topic in found.topics { topics[topic.id] = try write(topic, configurations: found.partitions) }
        manifest.topics = topics.values.sorted { $0.name < $1.name }
        manifest.positions = readPositions(in: topics)
        manifest.finishedMs = SystemClock.wallMs
        for warning in keys.warnings { report.warn(warning) }
        report.nodes = zip(survivors, keys.lastWriteMs).map { survivor, keyMs in
            let lastMs = survivor.logs.values.reduce(keyMs) { max($0, $1.appendedMs) }
            return SalvageReport.Node(
                name: survivor.identity.name, directory: survivor.directory,
                lastWrite: lastMs == 0 ? nil : Timestamp.rfc3339(milliseconds: lastMs))
        }
        return manifest
    }

    private mutating func warnOfNodes() {
        let ring = keys.coverage.ring
        let named = survivors.map(\.directory) + quarantines.map(\.path)
        for survivor in survivors {
            if let reason = survivor.stateLoss {
                report.warn("\(survivor.identity.name) had not finished recovering its data (\(reason))")
            } else if survivor.ring.epoch < ring.epoch {
                report.warn("\(survivor.identity.name) missed a change of the ring, so it may bring back deleted keys")
            }
            for quarantine in (try? Quarantine.all(in: survivor.directory)) ?? []
            where !named.contains(where: { Files.isInside($0, directory: quarantine.path) }) {
                report.warn(
                    "\(quarantine.path) holds damaged data that was not read; name it too")
            }
        }
        for warning in keys.coverage.warnings { report.warn(warning) }
    }

    private mutating func writeKeys(liveAtMs nowMs: UInt64, leadMs: Int64, topics: Set<TopicID>) throws
        -> [BackupManifest.Part]
    {
        var parts = KeyParts(writer: writer, progress: progress)
        var count = 0
        // The fact of 0.8.0 has no step that was taken back, and only those matter here.
        let steps = survivors.map { StoredSteps.decode($0.store.fact(.timeSteps), floorMs: 0, waitMs: 0) }.max()
        let documents = [Key.accounts.bytes, CertificateList.revokedKey.bytes]
        for prefix in documents + KeyParts.systemPrefixes + [[]] {
            try keys.forEach(prefix: prefix) { [onProgress] key, stored in
                var cell = steps?.postponed(stored) ?? stored
                cell.expiryMs = cell.expiryMs?.less(leadMs)
                guard !documents.contains(prefix) || key.bytes == prefix, cell.value(atMs: nowMs) != nil,
                    let value = VersionedValue(cell)
                else { return }
                try parts.add(key, value)
                count += 1
                if count.isMultiple(of: 1_000) { onProgress() }
            }
        }
        try keys.forEach(prefix: QueueBackup.keyPrefix.bytes) { key, cell in
            if let value = VersionedValue(cell) {
                try parts.add(key, QueueBackup.saved(value, of: key, topics: topics))
            }
        }
        var isRestoring = false
        keys.forEach(prefix: UnfinishedRestore.key.bytes) { key, cell in
            if key == UnfinishedRestore.key { isRestoring = VersionedValue(cell) != nil }
        }
        if isRestoring {
            report.warn("a restore into this cluster was not finished: its backup has more than this one")
        }
        return try parts.finish()
    }

    private mutating func write(
        _ topic: TopicRegister, configurations: [PartitionID: PartitionConfiguration]
    ) throws -> BackupManifest.Topic {
        var partitions: [BackupManifest.Partition] = []
        var doubts: [PartitionDoubt: [String]] = [:]
        for index in 0..<topic.configuration.partitions {
            let id = PartitionID(topic: topic.id, index: index)
            let log = SurvivingLog(id, among: survivors, quarantined: quarantines.compactMap { $0.logs[id] })
            if let configuration = configurations[id] { keys.plans.applyHorizon(of: configuration, to: id) }
            var parts = LogParts(
                firstOffset: log?.firstOffset ?? 0, planned: keys.plans.batches(for: id), writer: writer,
                progress: progress)
            if let lost = try log?.write(to: &parts, onProgress: onProgress) {
                report.warn(
                    "topic '\(topic.name)', partition \(index): \(lost.count) records are unreadable and left out, "
                        + "the first at offset \(lost.first)")
            }
            partitions.append(try parts.finish())
            let isCurrent = keys.coverage.isComplete(PartitionConfiguration.key(id))
            if let doubt = PartitionDoubt(log, configurations[id], isCurrent: isCurrent) {
                doubts[doubt, default: []].append("\(index)")
            }
        }
        for doubt in PartitionDoubt.allCases {
            guard let indices = doubts[doubt] else { continue }
            let which =
                indices.count == partitions.count
                ? "all partitions" : "partition\(indices.count == 1 ? "" : "s") \(indices.joined(separator: ", "))"
            report.warn("topic '\(topic.name)', \(which): \(doubt.rawValue)")
        }
        return BackupManifest.Topic(topic, partitions: partitions)
    }

    /// A position beyond a salvaged log moves to its end, because the group would otherwise skip records published later.
    private mutating func readPositions(in topics: [TopicID: BackupManifest.Topic]) -> [BackupManifest.Position] {
        var positions: [BackupManifest.Position] = []
        var warnings: [String] = []
        keys.forEach(prefix: GroupRegister.keyPrefix.bytes) { key, cell in
            guard let (group, id) = GroupRegister.parse(key), let value = VersionedValue(cell)?.value,
                let offset = (try? GroupRegister(value))?.offset, let topic = topics[id.topic],
                id.index < topic.partitions.count
            else { return }
            let log = topic.partitions[Int(id.index)]
            let end = log.highWatermark
            positions.append(.init(group: group, topic: topic.name, partition: id.index, offset: min(offset, end)))
            guard offset > end else { return }
            warnings.append(
                "topic '\(topic.name)', partition \(id.index): offsets \(end) to \(offset - 1) are lost; "
                    + "group '\(group)' had read them and is set back to \(end)")
        }
        for warning in warnings { report.warn(warning) }
        return positions
    }
}

/// Why a salvaged partition may lack acknowledged records; the raw value is the text of the warning.
private enum PartitionDoubt: String, CaseIterable {
    case noReplica = "no replica is here, so any records are missing"
    case outOfSync = "no replica here was in sync, so the newest records are probably missing"
    case unconfirmed = "the newest records are missing if the other replicas went on without the ones here"

    /// Returns nil if the partition is complete. `isCurrent` says that the survivors cannot have missed a newer `configuration`.
    init?(_ log: SurvivingLog?, _ configuration: PartitionConfiguration?, isCurrent: Bool) {
        // No record is acknowledged before the first election.
        if isCurrent, configuration?.epoch ?? 0 == 0 { return nil }
        guard let log else {
            self = .noReplica
            return
        }
        if let configuration, !log.isInSync(configuration) {
            self = .outOfSync
        } else if isCurrent {
            return nil
        } else {
            self = .unconfirmed
        }
    }
}
