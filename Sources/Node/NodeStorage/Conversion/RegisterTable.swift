import NodeCore
import Wire

/// A connection to `LegacyRegisters`.
struct RegisterReader: Sendable {
    private let database: SQLiteDatabase
    private let one: SQLiteStatement
    private let range: SQLiteStatement
    private let open: SQLiteStatement
    private let rangeDown: SQLiteStatement
    private let openDown: SQLiteStatement
    private let tokens: SQLiteStatement
    private let stored: SQLiteStatement

    /// Prepares the statements.
    init(_ database: SQLiteDatabase) throws(SQLiteError) {
        self.database = database
        one = try database.prepare("SELECT state FROM registers WHERE key = ?1")
        range = try database.prepare("SELECT key, state FROM registers WHERE key >= ?1 AND key < ?2 ORDER BY key")
        open = try database.prepare("SELECT key, state FROM registers WHERE key >= ?1 ORDER BY key")
        rangeDown = try database.prepare(
            "SELECT key, state FROM registers WHERE key >= ?1 AND key < ?2 ORDER BY key DESC")
        openDown = try database.prepare("SELECT key, state FROM registers WHERE key >= ?1 ORDER BY key DESC")
        stored = try database.prepare("SELECT key, state, id FROM registers WHERE id > ?1 ORDER BY id")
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

    /// Walks the keys of a span.
    func cursor(of span: WalkSpan) throws(StoreError) -> RegisterCursor {
        switch span {
        case .keys(let lower, let upper, let isDescending):
            try cursor(from: lower, below: upper, isDescending: isDescending)
        case .tokens(let places): try cursor(of: places)
        }
    }

    /// Walks the rows in the order in which they are stored, which reads the file about sequentially.
    func cursor(afterRow row: Int64) throws(StoreError) -> RegisterCursor {
        stored.reset()
        stored.bind(1, row)
        return try cursor(stored)
    }

    /// Walks the keys from `lower` on that are below `upper`, from the last to the first when `isDescending`.
    private func cursor(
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
    private func cursor(of tokenRange: ClosedRange<Int64>) throws(StoreError) -> RegisterCursor {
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

    /// The id of the row it stands at, in a walk of `cursor(afterRow:)`.
    var row: Int64 { statement.int64(2) }

    /// Leaves the keys that are left.
    func end() { statement.reset() }
}

/// The form of a register's state in the table.
private enum RegisterRow {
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
