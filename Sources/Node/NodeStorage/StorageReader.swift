import NodeCore
import Wire

/// One thread's view of SQLite and of the files of logs. The event loop's is as of the last memtable that it knows to be written.
/// Registers come from the newest snapshot, because memtables hide whatever it has beyond that.
struct StorageReader {
    private let database: SQLiteDatabase
    private let begin: SQLiteStatement
    private let end: SQLiteStatement
    private var segments: LogSegmentReader
    private let published: PublishedKeys
    private let skipsDamage: Bool
    /// Places of batches.
    let index: LogIndexReader

    /// Prepares the statements and begins a view.
    init(_ database: SQLiteDatabase, keys: PublishedKeys, configuration: StorageConfiguration) throws(SQLiteError) {
        self.database = database
        (published, skipsDamage) = (keys, configuration.isOffline)
        index = try LogIndexReader(database)
        begin = try database.prepare("BEGIN")
        end = try database.prepare("ROLLBACK")
        segments = LogSegmentReader(directory: configuration.directory, openMax: configuration.openLogFilesMax)
        refresh()
    }

    /// Moves the view to what is written now. The view is a held read transaction, which saves each read the beginning
    /// of one; without it, should it fail, reads are right all the same.
    func refresh() {
        beginView()
        _ = try? StorageSchema.journalUse(of: database)
    }

    /// Begins a view of what is written when its first read is made.
    func beginView() {
        endView()
        try? begin.run()
    }

    /// Ends the view, which would hold back checkpoints.
    func endView() { if database.isInTransaction { try? end.run() } }

    /// Closes open files of logs.
    mutating func closeFiles() { segments.closeAll() }

    /// Makes a read, and blocks for as long as the disk takes.
    mutating func read(_ read: DiskRead) throws(StoreError) -> DiskData {
        switch read {
        case .register(let key): return .register(try published.current.state(key))
        case .rows(var query, let skip):
            if let skip { query.walk = query.walk.resumed(after: skip.last) }
            return .rows(try published.current.rows(query, skipsDamage: skipsDamage || query.isScrub))
        case .page(let query, let pin): return .page(try pin.page(query))
        case .batches(let query):
            let (places, isAll) = try index.places(
                query.partition, from: query.from, limit: query.limit, end: query.end, bytesMax: query.bytesMax)
            let batches = try segments.batches(query.partition, places, bypassesCache: query.isScrub)
            return .batches(batches, isAll: isAll && batches.count == places.count)
        case .find(let search, let partition, let from, let limit):
            return .find(try index.find(search, in: partition, from: from, limit: limit))
        case .bytes(let partition, let from, let limit, let compacted):
            let bytes = try index.bytes(of: partition, from: from, limit: limit)
            do throws(SQLiteError) {
                return .bytes(
                    UInt64(clamping: Int64(clamping: bytes) + (try index.growth(by: compacted, of: partition))))
            } catch { throw error.storeError }
        }
    }

    /// Ends the view and the connection.
    mutating func close() {
        segments.closeAll()
        database.close()
    }
}
