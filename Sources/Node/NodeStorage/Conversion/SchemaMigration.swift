/// Takes a directory from schema 4 to 5 at the start. It copies the small tables into a new database and keeps the old one as
/// `RegisterTable`, because dropping the registers from it would write every page.
///
/// Until the first of two renamings the directory is one of schema 4, and the next start begins again. After it the next start
/// only makes the second.
enum SchemaMigration {
    static let legacyVersion: Int64 = 4

    /// Migrates the directory of `database`, and closes that.
    static func run(_ database: SQLiteDatabase, files: RunFiles, directory: String) throws(StorageOpenError) {
        let (path, staged) = (database.path, stagedPath(in: directory))
        defer { database.close() }
        // An immutable database is read without its write-ahead log.
        try StorageOpenError.fromSQLite(database.truncateLog)
        guard DatabaseFiles.logBytes(path) == 0 else {
            throw .database("\(path) cannot be converted while another program has it open")
        }
        do throws(StorageOpenError) {
            try StorageOpenError.fromDisk { () throws(DiskError) in
                try DatabaseFiles.remove(staged)
                try DatabaseFiles.create(staged)
            }
            let use = try StorageOpenError.fromSQLite { () throws(SQLiteError) in try copy(database, to: staged) }
            try RunCatalog.create(for: files, progress: RunCatalog.Progress(journalUse: use, convertedRow: 0))
        } catch {
            try? DatabaseFiles.remove(staged)
            throw error
        }
        database.close()
        try StorageOpenError.fromDisk { () throws(DiskError) in
            // A log that returned after a loss of power would be applied to the new database.
            for suffix in DatabaseFiles.suffixes.dropFirst() { try PosixDirectory.removeFile(path + suffix) }
            try PosixDirectory.sync(directory)
            try PosixDirectory.rename(path, to: RegisterTable.path(in: directory))
            try PosixDirectory.sync(directory)
            try finish(in: directory)
        }
    }

    /// For a salvage, which must get past the damaged pages at which a copy would fail.
    static func prepareReadingInPlace(_ database: SQLiteDatabase, files: RunFiles) throws(StorageOpenError) {
        let use = try StorageOpenError.fromSQLite { () throws(SQLiteError) in
            try database.truncateLog()
            return try StorageSchema.journalUse(of: database)
        }
        try RunCatalog.create(for: files, progress: RunCatalog.Progress(journalUse: use, convertedRow: 0))
    }

    /// Makes the second renaming if it is missing.
    static func finish(in directory: String) throws(DiskError) {
        let (path, staged) = (directory + "/state.sqlite", stagedPath(in: directory))
        guard try !PosixDirectory.exists(path), try PosixDirectory.exists(staged),
            try PosixDirectory.exists(RegisterTable.path(in: directory))
        else { return }
        try PosixDirectory.rename(staged, to: path)
        try PosixDirectory.sync(directory)
    }

    private static func stagedPath(in directory: String) -> String { directory + "/state.sqlite.v5" }

    /// Returns the journal's use that the database has reached.
    private static func copy(_ old: SQLiteDatabase, to path: String) throws(SQLiteError) -> UInt64 {
        let use = try StorageSchema.journalUse(of: old)
        let new = try SQLiteDatabase(path: path, cacheBytes: 1 << 20, access: .exclusive)
        defer { new.close() }
        // An unfinished copy is deleted, so it needs no log, which would double its space.
        try new.execute("PRAGMA journal_mode = OFF")
        try StorageSchema.create(new, DatabaseSeed(use: use))
        try new.execute("BEGIN IMMEDIATE")
        for table in ["facts", "logs", "batches"] { try new.copyRows(of: table, from: old) }
        try new.execute("COMMIT")
        return use
    }
}
