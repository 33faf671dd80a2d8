/// The database `runs/catalog.sqlite`. A run exists from the transaction that lists it here.
///
/// It is apart from `state.sqlite`, so that keys and topics never wait for each other's lock, and has that file's format version.
/// Readers use `KeySnapshot`, so there is one connection.
struct RunCatalog {
    struct Progress {
        /// The runs hold all registers of the journal up to this use.
        var journalUse: UInt64
        /// Above the number of every file that was ever listed. Even.
        var nextFile: UInt64 = 0
        /// The last row of `RegisterTable` that was converted; nil when no conversion is under way.
        var convertedRow: Int64?
    }

    private let database: SQLiteDatabase
    private let storeRun: SQLiteStatement
    private let removeRun: SQLiteStatement
    private let storeFile: SQLiteStatement
    private let removeFile: SQLiteStatement
    private let storeDead: SQLiteStatement
    private let removeDead: SQLiteStatement
    private let storeProgress: SQLiteStatement

    private static let cacheBytes = 1 << 20

    /// Creates an empty catalog in the place of an unfinished one. Throws `corrupt` when there are runs, which it would orphan.
    static func create(for files: RunFiles, progress: Progress) throws(StorageOpenError) {
        guard try StorageOpenError.fromDisk(files.list).isEmpty else {
            throw .corrupt("\(files.folder) holds runs that do not belong to the database beside it")
        }
        try StorageOpenError.fromDisk { () throws(DiskError) in
            try PosixDirectory.create(files.folder)
            try DatabaseFiles.remove(files.catalogPath)
            try DatabaseFiles.create(files.catalogPath)
        }
        try StorageOpenError.fromSQLite { () throws(SQLiteError) in
            let database = try SQLiteDatabase(path: files.catalogPath, cacheBytes: cacheBytes, access: .exclusive)
            defer { database.close() }
            try database.execute(
                """
                BEGIN IMMEDIATE;
                CREATE TABLE runs (
                    file, position, bytes, tree, index_start, index_end, rows, rows_without_value, markers, raw_bytes,
                    value_bytes, tally_keys, tally_values, tally_bytes, is_counted, lower,
                    PRIMARY KEY (file, position)) WITHOUT ROWID;
                CREATE TABLE files (file INTEGER PRIMARY KEY, bytes, live_bytes);
                CREATE TABLE dead (file, position, bytes, PRIMARY KEY (file, position)) WITHOUT ROWID;
                CREATE TABLE progress (journal_use, next_file, converted_row);
                INSERT INTO progress VALUES (\(progress.journalUse), 0, \(progress.convertedRow ?? -1));
                PRAGMA user_version = \(StorageSchema.version);
                COMMIT;
                """)
        }
    }

    /// Opens a catalog that must exist.
    init(for files: RunFiles, damage: DatabaseDamage) throws(StorageOpenError) {
        try DatabaseFiles.check(files.catalogPath, isInUse: true)
        do throws(SQLiteError) {
            database = try SQLiteDatabase(
                path: files.catalogPath, cacheBytes: Self.cacheBytes, damage: damage, access: .exclusive)
            guard try database.number("PRAGMA user_version") == StorageSchema.version else {
                throw SQLiteError(code: 0, message: "the tables are gone", path: database.path)
            }
            storeRun = try database.prepare("REPLACE INTO runs VALUES (?\(String(repeating: ", ?", count: 15)))")
            removeRun = try database.prepare("DELETE FROM runs WHERE file = ? AND position = ?")
            storeFile = try database.prepare("REPLACE INTO files VALUES (?, ?, ?)")
            removeFile = try database.prepare("DELETE FROM files WHERE file = ?")
            storeDead = try database.prepare("INSERT INTO dead VALUES (?, ?, ?)")
            removeDead = try database.prepare("DELETE FROM dead WHERE file = ? AND position = ?")
            storeProgress = try database.prepare(
                "UPDATE progress SET journal_use = ?, next_file = ?, converted_row = ?")
        } catch { throw error.openError }
    }

    func close() { database.close() }

    // MARK: Reading, once at the start

    func readProgress() throws(SQLiteError) -> Progress {
        let found = try rows("SELECT * FROM progress") {
            Progress(journalUse: $0.uint64(0), nextFile: $0.uint64(1), convertedRow: $0[2] < 0 ? nil : $0.int64(2))
        }
        guard let progress = found.first else {
            throw SQLiteError(code: 0, message: "the progress is missing", path: database.path)
        }
        return progress
    }

    /// The runs without their indexes and filters.
    func readTrees() throws(SQLiteError) -> RunTrees {
        var trees = RunTrees()
        for kind in TreeKind.allCases {
            var ranges: [KeyRange] = []
            _ = try rows("SELECT * FROM runs WHERE tree = \(kind.rawValue) ORDER BY lower, file") { row in
                let content = Run.Content(
                    rows: row[6], rowsWithoutValue: row[7], markers: row[8], rawBytes: row[9], valueBytes: row[10])
                let run = Run(
                    extent: row.extent, indexPlace: row[4]..<row[5], content: content,
                    tally: Tally(keys: row[11], values: row[12], bytes: row[13]), isCounted: row[14] != 0)
                if ranges.last?.lower != row.bytes(15) { ranges.append(KeyRange(lower: row.bytes(15), runs: [])) }
                ranges[ranges.count - 1].runs.append(run)
            }
            trees[kind].replace(0..<1, with: ranges)
        }
        return trees
    }

    func readFiles() throws(SQLiteError) -> [UInt64: FileUsage] {
        let files = try rows("SELECT * FROM files") { ($0.uint64(0), FileUsage(bytes: $0[1], liveBytes: $0[2])) }
        return Dictionary(uniqueKeysWithValues: files)
    }

    /// The extents whose space may not be free yet.
    func readDead() throws(SQLiteError) -> [Extent] { try rows("SELECT * FROM dead", \.extent) }

    private func rows<T>(_ sql: String, _ read: (SQLiteStatement) -> T) throws(SQLiteError) -> [T] {
        let statement = try database.prepare(sql)
        var found: [T] = []
        while try statement.step() { found.append(read(statement)) }
        return found
    }

    // MARK: Writing

    /// Stores an edit durably, with the new usage of the files that it touches. `freed` are dead extents that need no record any more.
    func commit(_ edit: TreeEdit, usage: [UInt64: FileUsage], freed: [Extent]) throws(SQLiteError) {
        defer { if database.isInTransaction { try? database.execute("ROLLBACK") } }
        try database.execute("BEGIN IMMEDIATE")
        for extent in freed { try removeDead.run([Int(extent.file), extent.position]) }
        for extent in edit.dead {
            try removeRun.run([Int(extent.file), extent.position])
            if usage[extent.file]?.liveBytes != 0 {
                try storeDead.run([Int(extent.file), extent.position, extent.bytes])
            }
        }
        for placed in edit.stored { try store(placed) }
        for (file, usage) in usage {
            try usage.liveBytes == 0
                ? removeFile.run([Int(file)]) : storeFile.run([Int(file), usage.bytes, usage.liveBytes])
        }
        let progress = edit.progress
        try storeProgress.run([Int(progress.journalUse), Int(progress.nextFile), Int(progress.convertedRow ?? -1)])
        try database.execute("COMMIT")
        // SQLite takes a damaged write-ahead log for a torn one, so commits do not stay there. The next commit tries again.
        try? database.checkpoint()
    }

    private func store(_ placed: TreeEdit.Placed) throws(SQLiteError) {
        let (run, content) = (placed.run, placed.run.content)
        storeRun.bind(16, placed.lower)
        try storeRun.run([
            Int(run.extent.file), run.extent.position, run.extent.bytes, placed.kind.rawValue,
            run.indexPlace.lowerBound, run.indexPlace.upperBound, content.rows, content.rowsWithoutValue,
            content.markers, content.rawBytes, content.valueBytes, run.tally.keys, run.tally.values, run.tally.bytes,
            run.isCounted ? 1 : 0,
        ])
    }
}

extension SQLiteStatement {
    fileprivate subscript(_ column: Int32) -> Int { Int(int64(column)) }

    fileprivate var extent: Extent { Extent(file: uint64(0), position: self[1], bytes: self[2]) }

    fileprivate func run(_ numbers: [Int]) throws(SQLiteError) {
        for (index, number) in numbers.enumerated() { bind(Int32(index + 1), Int64(number)) }
        try run()
    }
}
