import NodeCore
import Wire

/// One thread's view of SQLite and of the files of logs. The event loop's is as of the last memtable that it knows to be written.
struct StorageReader {
    private let database: SQLiteDatabase
    private let keyRows: SQLiteStatement
    private let valueRows: SQLiteStatement
    private let begin: SQLiteStatement
    private let end: SQLiteStatement
    private var segments: LogSegmentReader
    /// Registers by key.
    let registers: RegisterReader
    /// Places of batches.
    let index: LogIndexReader
    /// Keys in SQLite, without the node's own.
    private(set) var keys: UInt64 = 0
    /// Keys of users in SQLite that have a value; nil when the database does not count them.
    private(set) var values: UInt64?

    /// Prepares the statements and begins a view.
    init(_ database: SQLiteDatabase, configuration: StorageConfiguration) throws(SQLiteError) {
        self.database = database
        registers = try RegisterReader(database)
        index = try LogIndexReader(database)
        keyRows = try database.prepare("SELECT value FROM progress WHERE name = 'keys'")
        valueRows = try database.prepare("SELECT value FROM progress WHERE name = 'values'")
        begin = try database.prepare("BEGIN")
        end = try database.prepare("ROLLBACK")
        segments = LogSegmentReader(directory: configuration.directory, openMax: configuration.openLogFilesMax)
        refresh()
    }

    /// Moves the view to what is written now. The view is a held read transaction, which saves each read the beginning
    /// of one; without it, should it fail, reads are right all the same.
    mutating func refresh() {
        beginView()
        do throws(SQLiteError) {
            if try keyRows.step() { keys = keyRows.uint64(0) }
            if try valueRows.step() { values = valueRows.uint64(0) }
        } catch {
            // What was read last stands until the next time.
        }
        keyRows.reset()
        valueRows.reset()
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
        case .register(let key): return .register(try registers.state(key))
        case .rows(var query, let skip):
            if let skip { query.walk = query.walk.resumed(after: skip.last) }
            return .rows(try rows(query))
        case .batches(let query):
            let (places, isAll) = try index.places(
                query.partition, from: query.from, limit: query.limit, end: query.end, bytesMax: query.bytesMax)
            let batches = try segments.batches(query.partition, places)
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

    /// The rows for a page, and the one after them, which shows that the page is full.
    private func rows(_ query: RegisterQuery) throws(StoreError) -> Rows {
        let deadlineNs = query.readMsMax.map { StorageCounters.now() + $0 * 1_000_000 } ?? .max
        var found = Rows()
        var (listed, bytes) = (0, 0)
        for span in query.walk.spans {
            var cursor =
                switch span {
                case .keys(let lower, let upper, let isDescending):
                    try registers.cursor(from: lower, below: upper, isDescending: isDescending)
                case .tokens(let places): try registers.cursor(of: places)
                }
            defer { cursor.end() }
            while let key = cursor.current {
                let isFull = listed > query.limit || bytes > query.bytesMax || StorageCounters.now() >= deadlineNs
                if isFull, !found.rows.isEmpty {
                    found.hasMore = true
                    return found
                }
                if !query.walk.hasPassed(key) {
                    let row = Rows.Row(key: key, state: Result { () throws(StoreError) in try cursor.state() })
                    let state = (try? row.state.get()) ?? .empty
                    listed += query.walk.lists(state) ? 1 : 0
                    bytes += state.pageBytes(key: key)
                    found.rows.append(row)
                }
                try cursor.advance()
            }
        }
        return found
    }

    /// Ends the view and the connection.
    mutating func close() {
        segments.closeAll()
        database.close()
    }
}
