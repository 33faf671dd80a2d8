import CommandKit
import Synchronization
import Wire

/// Writes the files of a backup, and takes those that are in the one before instead where they are the same.
final class PartWriter: Sendable {
    let path: String
    let previous: PreviousBackup?
    private let lastNumber = Atomic(0)
    /// The bytes written for each file; 0 for a link.
    private let newBytes = Mutex<[String: UInt64]>([:])

    /// Bytes that were not in the backup before.
    var written: UInt64 { newBytes.withLock { $0.values.reduce(0, +) } }

    init(path: String, previous: PreviousBackup?) {
        self.path = path
        self.previous = previous
    }

    /// Writes a file, whose name begins with `kind`.
    func write(_ content: [UInt8], kind: String, items: UInt64) throws(FileError) -> BackupManifest.Part {
        let part = BackupManifest.Part(
            file: nextFile(kind), bytes: content.count, checksum: Hex.fixed(XXH64.hash(content)), items: items)
        guard !link(part) else { return part }
        newBytes.withLock { $0[part.file] = UInt64(content.count) }
        try Files.replace("\(path)/\(part.file)", with: content, mode: 0o600)
        return part
    }

    /// Takes over a part of the backup before, without asking the cluster. Nil when that is not possible, as when the file is damaged:
    /// a disk's mistake must not live on in all backups to come.
    func keep(_ part: BackupManifest.Part, kind: String) -> BackupManifest.Part? {
        var kept = part
        kept.file = nextFile(kind)
        return link(kept) ? kept : nil
    }

    /// Removes the files of reads that were given up, and the links to files that were joined or trimmed.
    func removeFiles(except parts: [BackupManifest.Part]) {
        newBytes.withLock { files in
            for file in Set(files.keys).subtracting(parts.map(\.file)) {
                files[file] = nil
                Files.removeTree("\(path)/\(file)")
            }
        }
    }

    private func nextFile(_ kind: String) -> String {
        let digits = "\(lastNumber.add(1, ordering: .relaxed).newValue)"
        return "\(kind)-\(String(repeating: "0", count: max(0, 6 - digits.count)))\(digits)"
    }

    private func link(_ part: BackupManifest.Part) -> Bool {
        guard let old = previous?.path(ofIntact: part) else { return false }
        newBytes.withLock { $0[part.file] = 0 }
        return Files.link(old, to: "\(path)/\(part.file)")
    }
}
