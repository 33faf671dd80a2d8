import Wire

/// Why a data directory could not be opened. Nothing in it was lost.
package enum StorageOpenError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A setting makes no sense.
    case configuration(String)
    /// Another process has the directory open.
    case inUse(directory: String)
    /// The directory belongs to another node or cluster.
    case foreign(directory: String, what: String, found: String, expected: String)
    /// Written by a version of the format that this program does not know.
    case unknownVersion(file: String, found: UInt64, known: UInt64)
    /// An intact file holds a kind of entry that only a later version writes.
    case unknownContent(file: String, what: String)
    /// What is on disk fails its checksum or its form.
    case corrupt(String)
    /// What is on disk is damaged, and so is, or may be, what the node must know about itself to go on without it.
    case identityLost(String)
    /// The disk failed, or there is no room or no permission.
    case disk(DiskError)
    /// The disk has no room for the keys of schema 4 as runs. The next start goes on where this one has ended.
    case conversionNeedsSpace(directory: String, missingBytes: Int)
    /// SQLite could not open or read its file.
    case database(String)
    /// The operating system gave no thread.
    case thread(code: Int32)

    /// Runs calls of the file system, and throws their failure as `disk`.
    static func fromDisk<T>(_ body: () throws(DiskError) -> T) throws(StorageOpenError) -> T {
        do throws(DiskError) { return try body() } catch { throw .disk(error) }
    }

    /// The same for calls of SQLite.
    static func fromSQLite<T>(_ body: () throws(SQLiteError) -> T) throws(StorageOpenError) -> T {
        do throws(SQLiteError) { return try body() } catch { throw error.openError }
    }

    /// Returns nil in place of throwing `corrupt`.
    static func unlessCorrupt<T>(_ body: () throws(StorageOpenError) -> T?) throws(StorageOpenError) -> T? {
        do throws(StorageOpenError) { return try body() } catch {
            if case .corrupt = error { return nil }
            throw error
        }
    }

    /// `unknownContent` if bytes that pass their checksum could not be decoded because of a fact or a kind of entry; else nil.
    init?(unknownNumber error: WireError, in file: String) {
        guard case .invalid(let field, let found, _) = error, field == "fact" || field == "kind of entry" else {
            return nil
        }
        self = .unknownContent(file: file, what: "\(field) \(found)")
    }

    /// Whether the directory needs another version of the program, so that starting this one again is useless.
    package var needsOtherVersion: Bool {
        switch self {
        case .unknownVersion, .unknownContent: true
        default: false
        }
    }

    /// One line: what was found, what was expected, what to do.
    package var description: String {
        switch self {
        case .configuration(let what): "the storage settings are wrong: \(what)"
        case .inUse(let directory):
            "directory \(directory) is in use by another stormo node; stop it or choose another data directory"
        case .foreign(let directory, let what, let found, let expected):
            "directory \(directory) belongs to \(what) \"\(found)\" and not to \"\(expected)\"; choose another data directory"
        case .unknownVersion(let file, let found, let known):
            "\(file) has format version \(found), this program knows \(known); start the version that wrote it"
        case .unknownContent(let file, let what):
            "\(file) holds \(what), which this program does not know; start the version that wrote it"
        case .corrupt(let what):
            "stored data is damaged: \(what); the node can go on without it and fetch it from the other replicas"
        case .identityLost(let what):
            "stored data is damaged beyond what the node can go on from: \(what); put the directory aside and start with "
                + "an empty one, as a replacement of this node"
        case .disk(let error): "the data directory cannot be used: \(error)"
        case .conversionNeedsSpace(let directory, let bytes):
            "the keys in \(directory) must be converted from the format of release 0.1.0 or 0.2.0, and the disk has too little room; "
                + "nothing is lost: free \((bytes >> 20) + 1) MiB more, and start again"
        case .database(let what): "the database cannot be used: \(what)"
        case .thread(let code): "no thread for the storage: error \(code); raise the limit of threads"
        }
    }
}
