import NodeCore
import Synchronization
import Wire

/// The database of schema 4, which kept registers in a table. It is only read, as the layer below the runs, until its keys are
/// converted.
final class LegacyRegisters: Sendable {
    /// Consecutive rows for the conversion.
    struct Batch {
        /// Those that have no newer row in the runs.
        var memtable = Memtable(generation: 0)
        /// The last row that was read; nil when none follows.
        var lastRow: Int64?
    }

    static let fileName = "state.sqlite.v4"
    /// A batch ends after this time, because a flush may be waiting.
    private static let batchNsMax: UInt64 = 500_000_000

    let path: String
    let bytes: Int
    let lastRow: Int64
    private let cacheBytes: Int
    private let damage: DatabaseDamage
    /// At most one for each thread of the storage.
    private let idleReaders = Mutex<[RegisterReader]>([])

    static func path(in directory: String) -> String { directory + "/" + fileName }

    init(_ configuration: StorageConfiguration, damage: DatabaseDamage) throws(StorageOpenError) {
        let aside = Self.path(in: configuration.directory)
        // See `SchemaMigration.prepareReadingInPlace`.
        let isInPlace = configuration.isOffline && (try? PosixDirectory.exists(aside)) == false
        path = isInPlace ? configuration.directory + "/state.sqlite" : aside
        cacheBytes = configuration.sqliteCacheBytes / 8
        self.damage = damage
        try DatabaseFiles.check(path, isInUse: true)
        do throws(SQLiteError) {
            let database = try SQLiteDatabase(path: path, cacheBytes: cacheBytes, damage: damage, access: .immutable)
            bytes = try DatabaseSize(of: database).bytes
            lastRow = configuration.isOffline ? 0 : try database.number("SELECT max(id) FROM registers") ?? 0
        } catch { throw error.openError }
    }

    /// Lends a connection to `body`.
    func read<T>(_ body: (RegisterReader) throws(StoreError) -> T) throws(StoreError) -> T {
        let reader = if let idle = idleReaders.withLock({ $0.popLast() }) { idle } else { try connect() }
        defer { idleReaders.withLock { $0.append(reader) } }
        return try body(reader)
    }

    /// Reads rows until they take about `bytesMax` in memory.
    func batch(afterRow row: Int64, bytesMax: Int, missingFrom snapshot: KeySnapshot) throws(StoreError) -> Batch {
        let endNs = StorageCounters.now() + Self.batchNsMax
        return try read { reader throws(StoreError) in
            var batch = Batch()
            var cursor = try reader.cursor(afterRow: row)
            defer { cursor.end() }
            while let key = cursor.current {
                if try snapshot.stateInRuns(key, omitsValue: true) == nil {
                    batch.memtable.update(key, try cursor.state())
                }
                if batch.memtable.bytes >= bytesMax || StorageCounters.now() >= endNs {
                    batch.lastRow = cursor.row
                    break
                }
                try cursor.advance()
            }
            batch.memtable.sort()
            return batch
        }
    }

    private func connect() throws(StoreError) -> RegisterReader {
        do throws(SQLiteError) {
            return try RegisterReader(
                SQLiteDatabase(path: path, cacheBytes: cacheBytes, damage: damage, access: .immutable))
        } catch { throw error.storeError }
    }
}
