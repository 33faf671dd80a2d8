import NodeCore
import Wire

@testable import NodeStorage

extension TemporaryDirectory {
    /// Turns the directory of a closed engine without keys into one of schema 4 with these registers.
    func makeLegacy(_ registers: [(Key, RegisterState)]) throws {
        try PosixDirectory.removeTree(path + "/runs")
        let database = try SQLiteDatabase(path: path + "/state.sqlite", cacheBytes: 1 << 20)
        defer { database.close() }
        try database.execute(
            """
            BEGIN;
            CREATE TABLE registers (id INTEGER PRIMARY KEY, key BLOB NOT NULL UNIQUE, state BLOB NOT NULL);
            CREATE TABLE tokens (token INTEGER NOT NULL, id INTEGER NOT NULL, PRIMARY KEY (token, id)) WITHOUT ROWID;
            PRAGMA user_version = 4;
            """)
        let row = try database.prepare("INSERT INTO registers (key, state) VALUES (?, ?)")
        let token = try database.prepare("INSERT INTO tokens VALUES (?, last_insert_rowid())")
        for (key, state) in registers {
            var writer = ByteWriter()
            writer.registerState(state)
            row.bind(1, key.bytes)
            row.bind(2, Sealed.seal(writer.bytes, seed: key.token))
            try row.run()
            token.bind(1, key.token)
            if !key.isLocal { try token.run() }
        }
        try database.execute("COMMIT")
    }

    /// Leaves such a directory as a release up to 0.8.0 did that served during the conversion: with newer states in its runs.
    func writeAboveLegacy(_ registers: [(Key, RegisterState)]) throws {
        let (configuration, damage) = (StorageConfiguration(directory: path), DatabaseDamage())
        try StorageSchema.open(configuration, seed: DatabaseSeed(), isInUse: true, damage: damage).close()
        let store = try RunStore(configuration, damage: damage)
        defer { store.close() }
        var memtable = Memtable(generation: 0)
        for (key, state) in registers { memtable.update(key, state) }
        memtable.sort()
        try store.edit { edit, writer throws(StoreError) in try MemtableFlush.write(memtable, to: &edit, &writer) }
    }
}
