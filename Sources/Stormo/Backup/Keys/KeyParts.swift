import CommandKit
import QueueCore
import StormoClient
import Wire

/// Writes keys into as many files of a backup as they need.
struct KeyParts {
    /// The system's keys that are saved unchanged, like those of users.
    static let systemPrefixes = SystemKeys.allCases.filter { $0.inBackup == .copied }.map(\.prefix)

    private let writer: PartWriter
    private let progress: BackupProgress
    private let kind: String
    private var written: [BackupManifest.Part] = []
    private var current = KeyPart()

    init(writer: PartWriter, progress: BackupProgress, kind: String = "keys") {
        self.kind = kind
        self.writer = writer
        self.progress = progress
    }

    mutating func add(_ key: Key, _ value: VersionedValue) throws(FileError) {
        progress.add(keys: 1, bytes: key.bytes.count + value.value.count)
        try add(KeyPart.Item(key: key.bytes, value: value.value, expiryMs: value.expiryMs))
    }

    mutating func add(_ item: KeyPart.Item) throws(FileError) { if current.add(item) { try flush() } }

    /// Writes the last file and returns all of them.
    mutating func finish() throws(FileError) -> [BackupManifest.Part] {
        try flush()
        return written
    }

    private mutating func flush() throws(FileError) {
        guard current.count > 0 else { return }
        written.append(try writer.write(current.encoded, kind: kind, items: current.count))
        current = KeyPart()
    }
}
