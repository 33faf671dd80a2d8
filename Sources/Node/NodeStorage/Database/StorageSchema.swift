import NodeCore
import Wire

/// The tables of `state.sqlite`: the node's facts and the index of its logs. Their version also covers the folder `runs`.
enum StorageSchema {
    /// The version of the tables; kept in the file's `user_version`.
    static let version: Int64 = 5
    // "STOR", in the file's `application_id`.
    private static let application: Int64 = 0x5354_4F52

    /// Opens a directory's database. It creates a new one, beginning with `seed`, migrates an earlier one, and throws for one of an
    /// unknown version or another program. `isInUse` says that there must be tables.
    static func open(
        _ configuration: StorageConfiguration, seed: DatabaseSeed, isInUse: Bool, damage: DatabaseDamage
    ) throws(StorageOpenError) -> SQLiteDatabase {
        let (directory, path) = (configuration.directory, configuration.directory + "/state.sqlite")
        try StorageOpenError.fromDisk { () throws(DiskError) in try SchemaMigration.finish(in: directory) }
        try DatabaseFiles.check(path, isInUse: isInUse)
        try StorageOpenError.fromDisk { () throws(DiskError) in try DatabaseFiles.create(path) }
        let database = try StorageOpenError.fromSQLite { () throws(SQLiteError) in
            try SQLiteDatabase(path: path, cacheBytes: configuration.sqliteCacheBytes, damage: damage)
        }
        let files = RunFiles(directory: directory)
        switch try StorageOpenError.fromSQLite({ () throws(SQLiteError) in try check(database) }) {
        case version: return database
        case SchemaMigration.legacyVersion where configuration.isOffline:
            try SchemaMigration.prepareReadingInPlace(database, files: files)
            return database
        case SchemaMigration.legacyVersion:
            try SchemaMigration.run(database, files: files, directory: directory)
            return try open(configuration, seed: seed, isInUse: isInUse, damage: damage)
        case 0:
            guard !isInUse else { throw .corrupt("\(path): the tables are gone") }
            // The catalog comes first, so that tables without one are always damage.
            try RunCatalog.create(for: files, progress: RunCatalog.Progress(journalUse: seed.use))
            try StorageOpenError.fromSQLite { () throws(SQLiteError) in try create(database, seed) }
            return database
        case let found: throw .unknownVersion(file: path, found: UInt64(bitPattern: found), known: UInt64(version))
        }
    }

    /// The use of the journal up to which the database has everything that belongs into it.
    static func journalUse(of database: SQLiteDatabase) throws(SQLiteError) -> UInt64 {
        guard let use = try database.number("SELECT value FROM progress WHERE name = 'journal use'") else {
            throw SQLiteError(code: 0, message: "the journal's progress is missing", path: database.path)
        }
        return UInt64(bitPattern: use)
    }

    // The version of the tables; 0 without tables. Throws for a database of another program.
    private static func check(_ database: SQLiteDatabase) throws(SQLiteError) -> Int64 {
        let found = try database.number("PRAGMA user_version") ?? 0
        let application = try database.number("PRAGMA application_id") ?? 0
        if found == 0 && application == 0, try database.number("SELECT count(*) FROM sqlite_schema") == 0 { return 0 }
        guard application == Self.application, found > 0 else {
            throw SQLiteError(code: 0, message: "not a database of stormo", path: database.path)
        }
        return found
    }

    /// Creates the tables in an empty database.
    static func create(_ database: SQLiteDatabase, _ seed: DatabaseSeed) throws(SQLiteError) {
        try database.execute(
            """
            BEGIN IMMEDIATE;
            CREATE TABLE facts (fact INTEGER PRIMARY KEY, value BLOB NOT NULL);
            CREATE TABLE logs (
                topic INTEGER NOT NULL, partition INTEGER NOT NULL, summary BLOB NOT NULL,
                PRIMARY KEY (topic, partition));
            CREATE TABLE batches (
                topic INTEGER NOT NULL, partition INTEGER NOT NULL, base INTEGER NOT NULL, end INTEGER NOT NULL,
                epoch INTEGER NOT NULL, file INTEGER NOT NULL, position INTEGER NOT NULL, length INTEGER NOT NULL,
                appended INTEGER NOT NULL, producer INTEGER NOT NULL, sequence INTEGER NOT NULL,
                PRIMARY KEY (topic, partition, base)) WITHOUT ROWID;
            CREATE TABLE progress (name TEXT PRIMARY KEY, value INTEGER NOT NULL);
            INSERT INTO progress VALUES ('journal use', \(Int64(bitPattern: seed.use)));
            PRAGMA application_id = \(application);
            PRAGMA user_version = \(version);
            """)
        let facts = try FactTable.writer(database)
        for fact in NodeFact.allCases {
            if let value = seed.facts[fact] { try FactTable.write(fact, value, with: facts) }
        }
        try database.execute("COMMIT")
    }
}

/// Values in the database carry a checksum that is seeded with what they belong to, so that neither a flipped bit nor
/// an exchanged row goes unseen.
enum Sealed {
    /// The value with its checksum behind it.
    static func seal(_ value: consuming [UInt8], seed: UInt64) -> [UInt8] {
        let digest = XXH64.hash(value, seed: seed)
        withUnsafeBytes(of: digest.littleEndian) { value.append(contentsOf: $0) }
        return value
    }

    /// The value without its checksum, in place; nil when it is damaged.
    static func open(_ bytes: UnsafeRawBufferPointer, seed: UInt64) -> UnsafeRawBufferPointer? {
        guard bytes.count >= 8 else { return nil }
        let value = UnsafeRawBufferPointer(rebasing: bytes.dropLast(8))
        return XXH64.hash(value, seed: seed) == bytes.word(value.count) ? value : nil
    }
}
