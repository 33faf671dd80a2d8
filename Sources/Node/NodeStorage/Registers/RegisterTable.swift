import NodeCore
import Wire

/// The registers in SQLite, for reading.
struct RegisterReader {
    private let database: SQLiteDatabase
    private let one: SQLiteStatement
    private let range: SQLiteStatement
    private let open: SQLiteStatement
    private let rangeDown: SQLiteStatement
    private let openDown: SQLiteStatement
    private let tokens: SQLiteStatement

    /// Prepares the statements.
    init(_ database: SQLiteDatabase) throws(SQLiteError) {
        self.database = database
        one = try database.prepare("SELECT state FROM registers WHERE key = ?1")
        range = try database.prepare("SELECT key, state FROM registers WHERE key >= ?1 AND key < ?2 ORDER BY key")
        open = try database.prepare("SELECT key, state FROM registers WHERE key >= ?1 ORDER BY key")
        rangeDown = try database.prepare(
            "SELECT key, state FROM registers WHERE key >= ?1 AND key < ?2 ORDER BY key DESC")
        openDown = try database.prepare("SELECT key, state FROM registers WHERE key >= ?1 ORDER BY key DESC")
        // The join's order is given: SQLite would weigh it by statistics that it does not have.
        tokens = try database.prepare(
            """
            SELECT key, state FROM tokens CROSS JOIN registers USING (id) WHERE token BETWEEN ?1 AND ?2
            ORDER BY token, key
            """)
    }

    /// A key's state; nil when the table does not have it. Throws `corrupt` when it is damaged.
    func state(_ key: Key) throws(StoreError) -> RegisterState? {
        do throws(SQLiteError) {
            one.bind(1, key.bytes)
            guard try one.step() else { return nil }
        } catch { throw error.storeError }
        defer { one.reset() }
        return try RegisterRow.decode(one.view(0), key: key, path: database.path)
    }

    /// Walks the keys from `lower` on that are below `upper`, from the last to the first when `isDescending`.
    func cursor(
        from lower: [UInt8], below upper: [UInt8]?, isDescending: Bool
    ) throws(StoreError) -> RegisterCursor {
        let statement =
            switch (upper == nil, isDescending) {
            case (true, false): open
            case (true, true): openDown
            case (false, false): range
            case (false, true): rangeDown
            }
        statement.reset()
        statement.bind(1, lower)
        if let upper { statement.bind(2, upper) }
        return try cursor(statement)
    }

    /// Walks the keys whose tokens have their places in a range, in the order of `TokenCursor`.
    func cursor(of tokenRange: ClosedRange<Int64>) throws(StoreError) -> RegisterCursor {
        tokens.reset()
        tokens.bind(1, tokenRange.lowerBound)
        tokens.bind(2, tokenRange.upperBound)
        return try cursor(tokens)
    }

    private func cursor(_ statement: SQLiteStatement) throws(StoreError) -> RegisterCursor {
        var cursor = RegisterCursor(statement: statement, path: database.path)
        try cursor.advance()
        return cursor
    }
}

/// A walk over registers in SQLite, in one of their orders. One at a time; `end` it.
struct RegisterCursor {
    private let statement: SQLiteStatement
    private let path: String
    /// The key it stands at; nil at the end.
    private(set) var current: Key?

    fileprivate init(statement: SQLiteStatement, path: String) {
        self.statement = statement
        self.path = path
    }

    /// Goes to the next key.
    mutating func advance() throws(StoreError) {
        do throws(SQLiteError) {
            current = try statement.step() ? Key(statement.bytes(0)) : nil
        } catch { throw error.storeError }
    }

    /// The state of the key it stands at. Throws `corrupt` when it is damaged.
    func state() throws(StoreError) -> RegisterState {
        guard let current else { return .empty }
        return try RegisterRow.decode(statement.view(1), key: current, path: path)
    }

    /// Leaves the keys that are left.
    func end() { statement.reset() }
}

/// The registers in SQLite, for writing.
struct RegisterWriter {
    private let database: SQLiteDatabase
    private let insert: SQLiteStatement
    private let update: SQLiteStatement
    private let deleteLonger: SQLiteStatement
    private let reinsert: SQLiteStatement
    private let place: SQLiteStatement
    private let delete: SQLiteStatement
    private let insertToken: SQLiteStatement
    private let deleteToken: SQLiteStatement
    private let count: SQLiteStatement
    private let countValues: SQLiteStatement
    private let shortStateOfKey: SQLiteStatement
    private let shortStateOfRow: SQLiteStatement
    private let tokenPlaces: SQLiteStatement
    private var writer = ByteWriter()
    private var changes: [TokenChange] = []

    /// Prepares the statements.
    init(_ database: SQLiteDatabase) throws(SQLiteError) {
        self.database = database
        insert = try database.prepare("INSERT INTO registers (key, state) VALUES (?1, ?2)")
        update = try database.prepare("UPDATE registers SET state = ?2 WHERE id = ?1")
        deleteLonger = try database.prepare("DELETE FROM registers WHERE id = ?1 AND length(state) > ?2 RETURNING id")
        reinsert = try database.prepare("INSERT INTO registers (id, state, key) VALUES (?1, ?2, ?3)")
        // Answered by the index alone.
        place = try database.prepare("SELECT id FROM registers WHERE key = ?1")
        delete = try database.prepare("DELETE FROM registers WHERE key = ?1 RETURNING id")
        insertToken = try database.prepare("INSERT INTO tokens (token, id) VALUES (?1, ?2)")
        deleteToken = try database.prepare("DELETE FROM tokens WHERE token = ?1 AND id = ?2")
        count = try database.prepare("UPDATE progress SET value = value + ?1 WHERE name = 'keys'")
        countValues = try database.prepare("UPDATE progress SET value = value + ?1 WHERE name = 'values'")
        // A longer state has a value, whose overflow pages are then not read.
        let shortState = "SELECT CASE WHEN length(state) <= \(Self.valuelessBytesMax) THEN state END FROM registers"
        shortStateOfKey = try database.prepare(shortState + " WHERE key = ?1")
        shortStateOfRow = try database.prepare(shortState + " WHERE id = ?1")
        tokenPlaces = try database.prepare("SELECT token FROM tokens WHERE token >= ?1 ORDER BY token LIMIT ?2")
    }

    // More than the row of any tombstone or promise takes.
    private static let valuelessBytesMax = 128

    /// Adds a key's row or removes it: an empty state is kept in none. Returns the id of a row that is there and has another state now:
    /// it is left to ``update(_:_:_:)``.
    mutating func write(_ key: Key, _ state: RegisterState) throws(SQLiteError) -> Int64? {
        guard state != .empty else {
            delete.bind(1, key.bytes)
            guard try delete.step() else { return nil }
            note(key, id: delete.int64(0), isAdded: false)
            delete.reset()
            return nil
        }
        place.bind(1, key.bytes)
        if try place.step() {
            defer { place.reset() }
            return place.int64(0)
        }
        insert.bind(1, key.bytes)
        insert.bind(2, RegisterRow.encode(state, key: key, &writer))
        try insert.run()
        note(key, id: database.lastInsertedID, isAdded: true)
        return nil
    }

    /// Sets the state in a key's row.
    mutating func update(_ id: Int64, _ key: Key, _ state: RegisterState) throws(SQLiteError) {
        let row = RegisterRow.encode(state, key: key, &writer)
        var statement = update
        if !state.hasValue {
            // SQLite merges sparse pages after a delete, but never after an update.
            deleteLonger.bind(1, id)
            deleteLonger.bind(2, Int64(row.count + RegisterState.rowBytes))
            if try deleteLonger.step() {
                deleteLonger.reset()
                statement = reinsert
                statement.bind(3, key.bytes)
            }
        }
        statement.bind(1, id)
        statement.bind(2, row)
        try statement.run()
    }

    /// What the order of tokens lacks after the writes since the last call, in that order: a row at a random place
    /// costs a whole page.
    mutating func takeTokenChanges() -> [TokenChange] {
        defer { changes = [] }
        return changes.sorted()
    }

    /// Brings a change into the order of tokens.
    func write(_ change: TokenChange) throws(SQLiteError) {
        let statement = change.isAdded ? insertToken : deleteToken
        statement.bind(1, change.place)
        statement.bind(2, change.id)
        try statement.run()
    }

    /// Adds to the number of keys.
    func count(_ more: Int) throws(SQLiteError) {
        guard more != 0 else { return }
        count.bind(1, Int64(more))
        try count.run()
    }

    /// Adds to the number of keys with a value.
    func countValues(_ more: Int) throws(SQLiteError) {
        guard more != 0 else { return }
        countValues.bind(1, Int64(more))
        try countValues.run()
    }

    /// Whether the table has a value for a key. A state that cannot be read counts as one.
    func hasValue(_ key: Key) throws(SQLiteError) -> Bool {
        shortStateOfKey.bind(1, key.bytes)
        return try hasValue(key, by: shortStateOfKey)
    }

    /// The same for a key whose row is known.
    func hasValue(_ key: Key, inRow id: Int64) throws(SQLiteError) -> Bool {
        shortStateOfRow.bind(1, id)
        return try hasValue(key, by: shortStateOfRow)
    }

    private func hasValue(_ key: Key, by statement: SQLiteStatement) throws(SQLiteError) -> Bool {
        defer { statement.reset() }
        guard try statement.step() else { return false }
        let row = statement.view(0)
        return row.isEmpty || (try? RegisterRow.decode(row, key: key, path: database.path))?.hasValue ?? true
    }

    /// Up to `limit` places of the order of tokens, from `first` on.
    func tokenPlaces(from first: Int64, limit: Int) throws(SQLiteError) -> [Int64] {
        tokenPlaces.bind(1, first)
        tokenPlaces.bind(2, Int64(limit))
        var places: [Int64] = []
        while try tokenPlaces.step() { places.append(tokenPlaces.int64(0)) }
        return places
    }

    /// Notes that a key's row came or went, for `takeTokenChanges`.
    mutating func note(_ key: Key, id: Int64, isAdded: Bool) {
        guard !key.isLocal else { return }
        changes.append(TokenChange(place: TokenOrder.place(key.token), id: id, isAdded: isAdded))
    }
}

/// A row of the registers that came or went, by its place in the order of tokens.
struct TokenChange: Hashable, Comparable, Sendable {
    /// See `TokenOrder`.
    var place: Int64
    /// The row's id.
    var id: Int64
    /// Whether it came.
    var isAdded: Bool

    /// By place; of a row that went and one that came under its id, the previous is first.
    static func < (a: TokenChange, b: TokenChange) -> Bool {
        (a.place, a.id, a.isAdded ? 1 : 0) < (b.place, b.id, b.isAdded ? 1 : 0)
    }
}

/// The form of a register's state in the table.
private enum RegisterRow {
    static func encode(_ state: RegisterState, key: Key, _ writer: inout ByteWriter) -> [UInt8] {
        writer.removeAll()
        writer.registerState(state)
        writer.integer(XXH64.hash(writer.bytes, seed: key.token))
        return writer.bytes
    }

    static func decode(_ bytes: UnsafeRawBufferPointer, key: Key, path: String) throws(StoreError) -> RegisterState {
        guard let content = Sealed.open(bytes, seed: key.token) else {
            throw .corrupt("\(path): the state of key \"\(key)\" fails its checksum", key: key)
        }
        var reader = ByteReader(content)
        do throws(WireError) {
            let state = try reader.registerState()
            try reader.end(of: "register state")
            return state
        } catch {
            throw .corrupt("\(path): the state of key \"\(key)\" cannot be read: \(error)", key: key)
        }
    }
}
