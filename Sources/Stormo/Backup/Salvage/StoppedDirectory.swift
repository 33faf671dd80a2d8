import CommandKit
import Glibc
import NodeStorage
import Wire

/// A data directory in which no node runs, and none can start while this object lives. It is only ever read.
final class StoppedDirectory {
    let path: String
    let identity: NodeIdentity
    /// Negative if the directory has no lock file, as when it was copied without one.
    private let lock: Int32

    init(_ path: String) throws {
        _ = try Files.names(in: path)
        let found: NodeIdentity?
        do throws(StorageOpenError) { found = try NodeIdentity.load(from: path) } catch {
            throw SalvageError(error, in: path)
        }
        guard let found else { throw SalvageError.notDataDirectory(path) }
        self.path = path
        identity = found
        lock = open("\(path)/LOCK", O_RDONLY | O_CLOEXEC)
        guard lock >= 0 || errno == ENOENT else { throw FileError.system("\(path)/LOCK") }
        guard lock < 0 || flock(lock, LOCK_SH | LOCK_NB) == 0 else {
            throw errno == EWOULDBLOCK ? SalvageError.running(path) : FileError.system("\(path)/LOCK")
        }
    }

    deinit { if lock >= 0 { close(lock) } }

    /// Copies the files that the storage reads. Opening them replays the journal, which must not happen to the original.
    func copy(to copy: String, onCopied: (Int) -> Void) throws(FileError) {
        try Files.makePrivateDirectory(copy)
        for name in try Files.names(in: path)
        where ["FACTS", "journal", "logs", "runs"].contains(name) || name.hasPrefix("state.sqlite") {
            try Files.copyTree("\(path)/\(name)", to: "\(copy)/\(name)", onCopied: onCopied)
        }
    }
}

extension SalvageError {
    /// The error of a directory, or of its scratch `copy`, whose path means nothing to the operator.
    init(_ error: StorageOpenError, in path: String, copy: String? = nil) {
        // The description of `corrupt` promises a recovery from other replicas, which a salvage cannot make.
        let reason = if case .corrupt(let what) = error { what } else { "\(error)" }
        self = .unreadable(path, reason: reason.replacing(copy ?? path, with: path))
    }
}
