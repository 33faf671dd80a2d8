import Glibc
import Wire

/// The files that make up a database.
enum DatabaseFiles {
    /// What their names have behind the path: the database itself first.
    static let suffixes = ["", "-wal", "-shm", "-journal"]

    /// Creates an empty database file unless there is one. SQLite would make it readable for all, and gives its
    /// permissions to the write-ahead log.
    static func create(_ path: String) throws(DiskError) { try PosixFile(path, O_RDONLY | O_CREAT).close() }

    /// Deletes them all.
    static func remove(_ path: String) throws(DiskError) {
        for suffix in suffixes { try PosixDirectory.removeFile(path + suffix) }
    }

    /// Bytes of the write-ahead log's file, which the next transaction overwrites; 0 without one.
    static func logBytes(_ path: String) -> Int {
        var status = stat()
        return stat(path + "-wal", &status) == 0 ? Int(status.st_size) : 0
    }

    /// Looks at a database's header before it is opened: another program's is distinguished from a damaged one. `isInUse` says
    /// that there must be one. Throws `corrupt`.
    static func check(_ path: String, isInUse: Bool) throws(StorageOpenError) {
        let header: [UInt8]
        do throws(DiskError) {
            let file = try PosixFile(path, O_RDONLY)
            defer { file.close() }
            header = try file.read(at: 0, count: PageChecks.headerBytes)
        } catch {
            guard error.code == ENOENT else { throw .disk(error) }
            header = []
        }
        guard !header.isEmpty else {
            guard !isInUse else { throw .corrupt("\(path) is missing or empty, although it was in use") }
            return
        }
        // A loss of power tore the very first page, which SQLite rolls back.
        if !isInUse, (try? PosixDirectory.exists(path + "-journal")) == true { return }
        guard header.count == PageChecks.headerBytes, header.starts(with: Array("SQLite format 3\0".utf8)),
            header[PageChecks.reservedOffset] == UInt8(PageChecks.reservedBytes)
        else { throw .corrupt("\(path) is not a database of stormo") }
    }
}
