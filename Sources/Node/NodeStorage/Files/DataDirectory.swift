import Glibc

/// The entries of a node's data directory as a whole.
enum DataDirectory {
    /// The beginnings of the names that a node creates there.
    private static let ownPrefixes = [
        "FACTS", "IDENTITY", "LOCK", "RESERVE", "damaged", "journal", "logs", "runs", "state.sqlite",
    ]

    /// Makes the node's entries private to their owner, and the directory too unless it holds files of others.
    static func makePrivate(_ directory: String) throws(DiskError) {
        let names = try PosixDirectory.names(directory).filter { $0 != "lost+found" }
        let own = names.filter { name in ownPrefixes.contains { name.hasPrefix($0) } }
        for name in own { PosixDirectory.makePrivate(directory + "/" + name) }
        if own.count == names.count { PosixDirectory.makePrivate(directory) }
    }

    /// Syncs what a killed process may have left in the page cache only. This run reads it as if it were durable, and
    /// reuses the journal segments that hold the only other copy.
    ///
    /// Call it before SQLite opens the database: closing a descriptor drops all of the process's locks on that file.
    static func syncLeftovers(_ directory: String) throws(DiskError) {
        for name in ["state.sqlite", "state.sqlite-wal", "runs/catalog.sqlite", "runs/catalog.sqlite-wal"]
        where try PosixDirectory.exists(directory + "/" + name) {
            let file = try PosixFile(directory + "/" + name, O_RDONLY)
            defer { file.close() }
            try file.sync()
        }
        for folder in [directory + "/journal", directory + "/runs"] where try PosixDirectory.exists(folder) {
            try PosixDirectory.sync(folder)
        }
        try PosixDirectory.sync(directory)
    }
}
