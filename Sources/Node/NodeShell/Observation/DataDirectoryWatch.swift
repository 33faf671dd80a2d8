import Glibc

/// Notices that the data directory of a running node was deleted, moved or replaced. The node keeps writing to the files that it has
/// open, so no write fails, but a restart would not find them.
struct DataDirectoryWatch {
    private struct FileID: Equatable {
        let device: UInt64
        let inode: UInt64
    }

    /// Entries that a running node never replaces. It holds the files open, so their inodes cannot be reused.
    private static let names = ["LOCK", "state.sqlite", "journal", "logs", "runs"]

    let directory: String
    /// Whether the last check found an entry missing or replaced.
    private(set) var isLost = false
    private var known: [String: FileID] = [:]

    /// Call it after the storage has been opened.
    init(directory: String) {
        self.directory = directory
        _ = check()
    }

    /// Compares the entries with those that were seen first. Returns whether ``isLost`` has changed.
    mutating func check() -> Bool {
        let wasLost = isLost
        isLost = false
        for name in Self.names {
            var status = stat()
            if stat("\(directory)/\(name)", &status) == 0 {
                let id = FileID(device: UInt64(status.st_dev), inode: UInt64(status.st_ino))
                if known[name, default: id] == id { known[name] = id } else { isLost = true }
            } else if errno == ENOENT || errno == ENOTDIR {
                if known[name] != nil { isLost = true }
            } else if wasLost {
                // Other errors, such as EIO, say nothing about the entry.
                isLost = true
            }
        }
        return isLost != wasLost
    }
}
