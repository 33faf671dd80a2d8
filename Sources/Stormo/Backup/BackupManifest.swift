import CommandKit
import Telemetry
import Wire

/// What a backup holds. The file begins with a line that names its format and its own checksum; JSON follows.
struct BackupManifest: Codable, Sendable, Hashable {
    /// A file of the backup.
    struct Part: Codable, Sendable, Hashable {
        /// Its path within the backup.
        var file: String
        /// Its length.
        var bytes: Int
        /// XXH64 over all of it, in hexadecimal.
        var checksum: String
        /// Keys or records in it.
        var items: UInt64
    }

    /// A part of a partition's log.
    struct LogPart: Codable, Sendable, Hashable {
        var part: Part
        /// Offset of the first record.
        var from: UInt64
        /// The offset behind the last one.
        var end: UInt64
        /// The primary's epoch and the checksum of the last batch, by which the next backup knows that the log is still the same.
        var lastEpoch: UInt64
        var lastChecksum: UInt32
    }

    struct Partition: Codable, Sendable, Hashable {
        /// Where the log begins, in the first part.
        var firstOffset: UInt64
        /// Up to here the log is in the backup.
        var highWatermark: UInt64
        var parts: [LogPart]
    }

    struct Topic: Codable, Sendable, Hashable {
        var name: String
        /// Its life: a topic that was deleted and made again has another one.
        var id: String
        var replicationFactor: UInt16
        var minInSync: UInt16
        /// See `TopicConfiguration.storedRetentionMs`.
        var retentionMs: UInt64
        var retentionBytes: UInt64
        var isCompacted: Bool
        var partitions: [Partition]
        /// Of a topic that was itself restored; see `TopicOrigin`.
        var ancestors: [Ancestor]?
        /// See `SourceTopic.revision`. Releases before 0.7.0 neither write nor read it.
        var revision: String?
    }

    struct Ancestor: Codable, Sendable, Hashable {
        var id: String
        var offsets: [Range<UInt64>]
    }

    /// Where a consumer group goes on.
    struct Position: Codable, Sendable, Hashable {
        var group: String
        var topic: String
        var partition: UInt32
        var offset: UInt64
    }

    /// A period of the cluster's `LeadHistory`.
    struct Period: Codable, Sendable, Hashable {
        var fromMs: UInt64
        var dayMs: UInt64
    }

    /// The highest format that is read. Format 2 adds layers, and logs that begin after the start of their first file.
    static let format = 2
    private static let title = "stormo-backup"
    /// Largest manifest that is read, in bytes: a million parts.
    static let bytesMax = 256 << 20

    /// The cluster's name.
    var cluster: String
    /// Nil in a salvaged backup, and in one of an earlier release. The decoder finds `cluster_id` only under this spelling.
    var clusterId: String?
    /// The clusters whose data this one took over; see `ClusterLineage`. Nil if there are none, or before 0.6.0.
    var restoredFrom: [String]?
    /// The program that has made it.
    var version: String
    /// When it was begun and finished, in milliseconds since 1970.
    var startedMs: UInt64
    var finishedMs: UInt64
    /// The base: all keys as this backup or an earlier one has found them.
    var keys: [Part]
    /// The changes since the base, oldest first; nil for none.
    var layers: [[Part]]?
    /// Nil if the keys may not be in `KeyOrder`: in a salvaged backup, and before 0.6.0.
    var livingKeys: UInt64?
    var topics: [Topic]
    var positions: [Position]
    /// Nil if the cluster's time was always the time of day, or an earlier release has saved it.
    private var periods: [Period]?

    /// What turns the append times and the ends of delays in it into times of day.
    var leads: LeadHistory {
        get {
            LeadHistory(
                changedMs: 0, settlesMs: 0, periods: (periods ?? []).map { .init(fromMs: $0.fromMs, dayMs: $0.dayMs) })
        }
        set {
            periods =
                newValue.periods.isEmpty ? nil : newValue.periods.map { Period(fromMs: $0.fromMs, dayMs: $0.dayMs) }
        }
    }

    /// The files of keys: the base, and then each layer.
    var keyLevels: [[Part]] { [keys] + (layers ?? []) }

    /// Every file of it.
    var parts: [Part] { keyLevels.flatMap(\.self) + partitions.flatMap { $0.parts.map(\.part) } }

    var partitions: [Partition] { topics.flatMap(\.partitions) }

    /// Whether the first two numbers of `version` exceed those of this program. A patch release adds no format.
    var isOfLaterRelease: Bool { Self.isEarlier(ProgramVersion.text, than: version) }

    /// Compares the first two numbers of two versions.
    static func isEarlier(_ version: String, than other: String) -> Bool {
        func release(_ text: String) -> [Int] { text.split(separator: ".").prefix(2).compactMap { Int($0) } }
        return release(version).lexicographicallyPrecedes(release(other))
    }

    /// The bytes of the file.
    var encoded: [UInt8] {
        let content = JSONText.bytes(self)
        let format = layers == nil && partitions.allSatisfy { $0.skippedCount == 0 } ? 1 : 2
        return Array("\(Self.title) \(format) \(Hex.fixed(XXH64.hash(content)))\n".utf8) + content
    }

    /// Reads a file; throws ``BackupError`` for one of a newer version, or a damaged one.
    init(_ bytes: [UInt8], path: String) throws(BackupError) {
        guard let end = bytes.firstIndex(of: 0x0A) else { throw .damaged(file: path, found: "it has no first line") }
        let words = String(decoding: bytes[..<end], as: UTF8.self).split(separator: " ")
        guard words.count == 3, words[0] == Self.title, let format = Int(words[1]) else {
            throw .damaged(file: path, found: "its first line is not that of a backup")
        }
        guard format <= Self.format else { throw .newer(file: path, format: format) }
        let content = Array(bytes[(end + 1)...])
        guard Hex.fixed(XXH64.hash(content)) == words[2] else {
            throw .damaged(file: path, found: "its checksum is not that of its content")
        }
        do { self = try JSONText.decode(BackupManifest.self, content) } catch {
            throw .damaged(file: path, found: "\(error)")
        }
    }

    init(cluster: String, version: String, startedMs: UInt64) {
        (self.cluster, self.version, self.startedMs) = (cluster, version, startedMs)
        finishedMs = startedMs
        (keys, topics, positions) = ([], [], [])
    }
}

extension BackupManifest.Topic {
    init(_ topic: TopicRegister, partitions: [BackupManifest.Partition]) {
        let configuration = topic.configuration
        self.init(
            name: topic.name, id: "\(topic.id)", replicationFactor: configuration.replicationFactor,
            minInSync: configuration.minInSync, retentionMs: configuration.storedRetentionMs,
            retentionBytes: configuration.retentionBytes, isCompacted: configuration.cleanup == .compact,
            partitions: partitions,
            ancestors: topic.origin?.ancestors.map { .init(id: "\($0.id)", offsets: $0.offsets) })
    }

    /// The origin of a topic that is restored from this one.
    var origin: TopicOrigin {
        func ancestor(_ id: String, _ offsets: [Range<Offset>]) -> TopicOrigin.Ancestor {
            .init(id: TopicID(Hex.number(id[...]) ?? 0), offsets: offsets)
        }
        return TopicOrigin(
            ancestor(id, partitions.map(\.offsets)), earlier: (ancestors ?? []).map { ancestor($0.id, $0.offsets) })
    }

    var configuration: TopicConfiguration {
        var configuration = TopicConfiguration(
            partitions: UInt32(partitions.count), replicationFactor: replicationFactor, minInSync: minInSync,
            retentionBytes: retentionBytes, cleanup: isCompacted ? .compact : .delete)
        configuration.storedRetentionMs = retentionMs
        return configuration
    }
}

extension BackupManifest.Partition {
    /// The offsets that the backup has.
    var offsets: Range<Offset> { firstOffset..<max(firstOffset, highWatermark) }

    var recordCount: UInt64 { parts.reduce(0) { $0 + $1.part.items } - skippedCount }

    /// The records in the first file that the log no longer had.
    fileprivate var skippedCount: UInt64 { firstOffset - min(firstOffset, parts.first?.from ?? .max) }
}

/// Why a backup cannot be made or used.
enum BackupError: Error, Hashable, Sendable, CustomStringConvertible {
    /// There is none there.
    case none(path: String)
    /// There is none of the name.
    case unknown(name: String, path: String, known: [String])
    /// The directory has backups of several clusters; `newest` describes the last one of each.
    case severalClusters(path: String, newest: [String])
    /// The directory belongs to other clusters than the one that is to be saved.
    case otherClusters(path: String, newest: [String])
    /// A file is not as it was written.
    case damaged(file: String, found: String)
    /// It was made by a later version of this program.
    case newer(file: String, format: Int)
    case laterRelease(path: String, version: String)
    /// The cluster holds something already.
    case notEmpty(String)
    /// The cluster has only a part of this backup.
    case unfinished(String)
    /// The cluster has a part of the backup of this name, which is not the given one.
    case otherRestore(String)
    /// The backup revokes the certificates of these.
    case revokesAccess([String])
    /// The log of a partition is not as the backup needs it.
    case log(String)
    /// The selected part is not in the backup, or the cluster has something in its place.
    case selection(String)
    /// A client has published to this topic during an unfinished restore.
    case publishedMeanwhile(String)
    /// One of the cluster's own registers has an unknown format.
    case unreadable(Key)

    var description: String {
        switch self {
        case .none(let path): "there is no backup in \(path): 'stormo backup save \(path)' makes one"
        case .unknown(let name, let path, let known):
            "there is no backup '\(name)' in \(path), which has \(known.suffix(10).joined(separator: ", "))"
        case .severalClusters(let path, let newest):
            "\(path) holds backups of \(newest.count) clusters: choose one with --name; the newest of each are "
                + newest.prefix(10).joined(separator: ", ")
        case .otherClusters(let path, let newest):
            "\(path) holds backups of a cluster that this one was not restored from, such as \(newest.first ?? ""): "
                + "restore that backup, move those backups away, or share the directory by running 'stormo backup save \(path)' once"
        case .damaged(let file, let found):
            "\(file) is damaged: \(found); nothing was restored from it: use another backup or copy. A new backup does not use this file"
        case .newer(let file, let format):
            "\(file) is of format \(format), made by a newer version of stormo; this one reads up to \(BackupManifest.format): "
                + "restore with that version"
        case .laterRelease(let path, let version):
            "\(path) was saved by stormo \(version), and this is \(ProgramVersion.text): restore it with that release or a later one"
        case .unfinished(let name):
            "the restore of backup \(name) was not finished, so the cluster has only a part of it: run 'stormo backup restore DIRECTORY --name \(name)' again"
        case .otherRestore(let name):
            "the restore of backup \(name) was not finished, and this is another backup; nothing was written. Restore that one again, or "
                + "start afresh: stop all nodes, move their data directories aside, and start them again"
        case .publishedMeanwhile(let topic):
            "topic '\(topic)' has got records since the restore began, so the saved ones cannot follow. Stop the "
                + "applications, read those records if you need them, and start afresh: stop all nodes, move their data directories aside, "
                + "and start them again"
        case .revokesAccess(let users):
            "the backup revokes the certificate of \(users.joined(separator: " and of ")); nothing was written. Renew each with "
                + "'stormo cert renew DIRECTORY', put it in place, and restore again"
        case .notEmpty(let what):
            "\(what): a backup is restored into an empty cluster, so that nothing is overwritten; --prefix, --topic and --queue restore a part of it here"
        case .unreadable(let key):
            "the cluster's register '\(PrintedBytes.line(key.bytes))' has an unknown format: save with the release that the nodes run"
        case .log(let problem), .selection(let problem): problem
        }
    }
}
