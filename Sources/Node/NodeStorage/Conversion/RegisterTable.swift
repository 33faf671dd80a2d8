import NodeCore
import Wire

/// The database of schema 4, which kept registers in a table. Only `Conversion` reads it, in the order of its rows.
struct RegisterTable {
    struct Entry {
        let row: Int64
        let key: Key
        /// A failure if the state is damaged.
        let state: Result<RegisterState, StoreError>
    }

    static let fileName = "state.sqlite.v4"

    let bytes: Int
    /// 0 for a salvage, which must not depend on the last page.
    let lastRow: Int64
    private let database: SQLiteDatabase
    private let rows: SQLiteStatement

    static func path(in directory: String) -> String { directory + "/" + fileName }

    init(_ configuration: StorageConfiguration, damage: DatabaseDamage) throws(StorageOpenError) {
        let aside = Self.path(in: configuration.directory)
        // See `SchemaMigration.prepareReadingInPlace`.
        let isInPlace = configuration.isOffline && (try? PosixDirectory.exists(aside)) == false
        let path = isInPlace ? configuration.directory + "/state.sqlite" : aside
        try DatabaseFiles.check(path, isInUse: true)
        do throws(SQLiteError) {
            let database = try SQLiteDatabase(
                path: path, cacheBytes: configuration.sqliteCacheBytes / 8, damage: damage, access: .immutable)
            self.database = database
            bytes = try DatabaseSize(of: database).bytes
            lastRow = configuration.isOffline ? 0 : try database.number("SELECT max(id) FROM registers") ?? 0
            rows = try database.prepare("SELECT id, key, state FROM registers WHERE id >= ?1 ORDER BY id")
        } catch { throw error.openError }
    }

    /// Makes `next` begin at this row, or at the first one after it.
    func seek(to row: Int64) {
        rows.reset()
        rows.bind(1, row)
    }

    /// Nil at the end. Throws `corrupt` at a damaged page, after which `seek` must be called.
    func next() throws(StoreError) -> Entry? {
        do throws(SQLiteError) { guard try rows.step() else { return nil } } catch { throw error.storeError }
        let key = Key(rows.bytes(1))
        return Entry(row: rows.int64(0), key: key, state: Result { () throws(StoreError) in try state(of: key) })
    }

    /// Returns where the table can be read again after a damaged page that follows `row`, or nil if nowhere. The numbers of rows have gaps of any
    /// size, so it doubles its steps and then halves them.
    /// A step can pass over intact rows into the next damaged page.
    func readableRow(after row: Int64) throws(StoreError) -> Int64? {
        var (damaged, step) = (row + 1, Int64(1))
        while try !isReadable(damaged + step) {
            damaged += step
            guard step < (.max - damaged) / 2 else { return nil }
            step *= 2
        }
        var readable = damaged + step
        while readable - damaged > 1 {
            let middle = damaged + (readable - damaged) / 2
            if try isReadable(middle) { readable = middle } else { damaged = middle }
        }
        return readable
    }

    func close() {
        rows.reset()
        database.close()
    }

    private func isReadable(_ row: Int64) throws(StoreError) -> Bool {
        seek(to: row)
        do throws(StoreError) { _ = try next() } catch {
            guard case .corrupt = error else { throw error }
            return false
        }
        return true
    }

    private func state(of key: Key) throws(StoreError) -> RegisterState {
        guard let content = Sealed.open(rows.view(2), seed: key.token) else {
            throw .corrupt("\(database.path): the state of key \"\(key)\" fails its checksum", key: key)
        }
        var reader = ByteReader(content)
        do throws(WireError) {
            let state = try reader.registerState()
            try reader.end(of: "register state")
            return state
        } catch {
            throw .corrupt("\(database.path): the state of key \"\(key)\" cannot be read: \(error)", key: key)
        }
    }
}
