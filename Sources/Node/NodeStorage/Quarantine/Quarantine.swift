import NodeCore
import Wire

/// A folder `damaged-<n>` of the data directory. It keeps damaged data, which may be the last copy, until the node holds all
/// of it again.
package struct Quarantine: Hashable, Sendable {
    /// The folder.
    package let path: String

    private static let prefix = "damaged-"
    // "STORMOEN" in the order of the bytes.
    private static let magic: UInt64 = 0x4E45_4F4D_524F_5453
    private static let version: UInt64 = 1

    /// The quarantines of a data directory.
    package static func all(in directory: String) throws(DiskError) -> [Quarantine] {
        try numbers(in: directory).map { Quarantine(path: "\(directory)/\(prefix)\($0)") }
    }

    /// The one to create next.
    static func next(in directory: String) throws(DiskError) -> Quarantine {
        Quarantine(path: "\(directory)/\(prefix)\((try numbers(in: directory).last ?? 0) + 1)")
    }

    /// Moves the files of a damaged log into a new quarantine; does nothing when the log has none.
    static func keep(_ partition: PartitionID, endingAt end: LogEnd, in directory: String) throws(DiskError) {
        let paths = LogPaths(directory: directory)
        guard try PosixDirectory.exists(paths.partition(partition)) else { return }
        let quarantine = try next(in: directory)
        let aside = LogPaths(directory: quarantine.path)
        try PosixDirectory.create(aside.topic(partition))
        try quarantine.record(LogEnds(ends: [partition: [end]]))
        try PosixDirectory.rename(paths.partition(partition), to: aside.partition(partition))
        try PosixDirectory.sync(aside.topic(partition))
    }

    /// Stores where the quarantined logs end.
    func record(_ ends: LogEnds) throws(DiskError) {
        try SealedFile.store(ends.encoded, at: path + "/ENDS", in: path, magic: Self.magic, version: Self.version)
    }

    /// Where the quarantined logs end; nil when that is unknown, so that nothing can prove the quarantine redundant.
    package var ends: LogEnds? {
        let content = try? SealedFile.load(
            path + "/ENDS", magic: Self.magic, version: Self.version, kind: "a list of log ends")
        return content.flatMap { LogEnds(encoded: $0) }
    }

    /// Deletes the folder. The record goes last, so that an interrupted deletion continues at the next start.
    package func delete() throws(DiskError) {
        for name in try PosixDirectory.names(path) where name != "ENDS" {
            try PosixDirectory.removeTree(path + "/" + name)
        }
        try PosixDirectory.removeTree(path)
    }

    private static func numbers(in directory: String) throws(DiskError) -> [UInt32] {
        try PosixDirectory.names(directory).compactMap { name in
            name.hasPrefix(prefix) ? UInt32(name.dropFirst(prefix.count)) : nil
        }.sorted()
    }
}

extension StorageEngine {
    /// Whether the node has recovered what a quarantine holds: its registers, and each log up to its end or past retention.
    package func hasRecovered(_ quarantined: LogEnds) -> Bool {
        guard fact(.stateLoss)?.isEmpty ?? true else { return false }
        return quarantined.ends.allSatisfy { partition, ends in
            guard let log = logs.logs[partition] else { return false }
            return ends.allSatisfy { $0.isCovered(by: log) }
        }
    }
}
