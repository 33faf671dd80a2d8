import Glibc

/// The format versions of a data directory's files. A start reads all of them before it writes anything, so that the version
/// that wrote a later format finds its directory as it left it.
enum StoredVersions {
    /// Where the first page of a database has its `user_version`, in four bytes, big-endian.
    private static let userVersionOffset = 60

    /// Throws `unknownVersion` or `unknownContent`. Damage is left to the opening, which knows how to go on from it.
    static func check(_ directory: String) throws(StorageOpenError) {
        _ = try StorageOpenError.unlessCorrupt { () throws(StorageOpenError) in try NodeIdentity.load(from: directory) }
        _ = try StorageOpenError.unlessCorrupt { () throws(StorageOpenError) in try FactsFile.load(from: directory) }
        let journal = try StorageOpenError.fromDisk { () throws(DiskError) -> PosixJournalDisk? in
            let path = directory + "/journal"
            return try PosixDirectory.exists(path) ? PosixJournalDisk(directory: path) : nil
        }
        if let journal { try Journal.checkVersions(on: journal) }
        let path = directory + "/state.sqlite"
        let found = try StorageOpenError.fromDisk { () throws(DiskError) in try databaseVersion(path) }
        guard found <= StorageSchema.version else {
            throw .unknownVersion(file: path, found: UInt64(found), known: UInt64(StorageSchema.version))
        }
    }

    /// The highest version in the database and in its write-ahead log; 0 without one. SQLite is not asked, because it writes
    /// when it opens a database that was not closed.
    private static func databaseVersion(_ path: String) throws(DiskError) -> Int64 {
        var highest: Int64 = 0
        if try PosixDirectory.exists(path) {
            let file = try PosixFile(path, O_RDONLY)
            defer { file.close() }
            highest = try version(ofFirstPageAt: 0, in: file)
        }
        guard try PosixDirectory.exists(path + "-wal") else { return highest }
        let log = try PosixFile(path + "-wal", O_RDONLY)
        defer { log.close() }
        for frame in stride(from: Int(WALFrames.firstFrameOffset), to: try log.count(), by: WALFrames.frameBytes) {
            guard try log.read(at: frame, count: 4) == [0, 0, 0, 1] else { continue }
            highest = max(highest, try version(ofFirstPageAt: frame + WALFrames.headerBytes, in: log))
        }
        return highest
    }

    /// Returns 0 for a page that fails its checksum.
    private static func version(ofFirstPageAt offset: Int, in file: PosixFile) throws(DiskError) -> Int64 {
        let page = try file.read(at: offset, count: PageChecks.pageBytes)
        guard page.withUnsafeBytes({ PageChecks(path: file.path).verify($0, at: 0, isWhole: true) }) else { return 0 }
        return page[userVersionOffset..<userVersionOffset + 4].reduce(0) { $0 << 8 | Int64($1) }
    }
}
