import NodeCore
import Wire

/// Why a memtable was not written. Nothing of it counts as written; it can be tried again.
enum FlushFailure: Error {
    /// A file of a log or a directory.
    case disk(DiskError)
    /// The database.
    case sqlite(SQLiteError)
    /// The storage is closing; the journal has it all.
    case closing

    /// Whether there was no room.
    var isFull: Bool {
        switch self {
        case .disk(let error): error.isFull
        case .sqlite(let error): if case .full = error.storeError { true } else { false }
        case .closing: false
        }
    }

    /// As the node's reason for taking no writes.
    var reason: String {
        switch self {
        case .disk(let error): "\(error.isFull ? "the disk is full" : "the disk failed"): \(error)"
        case .sqlite(let error): error.storeError.description
        case .closing: "the storage is closing"
        }
    }
}

/// Writes memtables: batches to the files of their logs, all the rest to SQLite in one transaction.
struct LogWriter: Sendable {
    private let database: SQLiteDatabase
    private let facts: SQLiteStatement
    private let index: LogIndexWriter
    private var segments: LogSegmentWriter
    private let progress: SQLiteStatement
    private let directory: String
    private var factsFile: FactsFile
    // The logs of the present memtable whose damaged files are aside: a second attempt finds new files in their place.
    private var quarantined: Set<PartitionID> = []
    // How far later memtables delete each log: the present one need not write those batches.
    private var deletedLater: [PartitionID: Offset] = [:]

    /// So many small files that compaction has made become one.
    private static let smallFilesMax = 8

    /// Prepares the statements. `factsFile` is what that file holds.
    init(
        _ database: SQLiteDatabase, configuration: StorageConfiguration, factsFile: FactsFile
    ) throws(SQLiteError) {
        self.database = database
        directory = configuration.directory
        self.factsFile = factsFile
        facts = try FactTable.writer(database)
        index = try LogIndexWriter(database)
        segments = LogSegmentWriter(
            directory: configuration.directory, segmentBytesMax: configuration.logSegmentBytesMax)
        progress = try database.prepare("UPDATE progress SET value = ?1 WHERE name = 'journal use'")
    }

    /// Writes a memtable and notes that SQLite has everything up to a use of the journal's segments; all of it is
    /// durable when this returns. Calls `between` every now and then; what it throws ends the work. Returns the bytes
    /// in files of each log that was touched.
    mutating func write(
        _ memtable: LogMemtable, use: UInt64, between: () throws(FlushFailure) -> Void
    ) throws(FlushFailure) -> [PartitionID: UInt64] {
        do throws(FlushFailure) {
            try sql { () throws(SQLiteError) in try database.execute("BEGIN IMMEDIATE") }
            var bytes: [PartitionID: UInt64] = [:]
            for (partition, delta) in memtable.logs.sorted(by: { $0.key < $1.key }) {
                bytes[partition] = try write(delta, of: partition)
                try between()
            }
            try keep(memtable.facts, use: use)
            try sql { () throws(SQLiteError) in
                for fact in NodeFact.allCases {
                    if let value = memtable.facts[fact] { try FactTable.write(fact, value, with: facts) }
                }
                progress.bind(1, use)
                try progress.run()
                try database.execute("COMMIT")
            }
            quarantined = []
            deletedLater = [:]
            return bytes
        } catch {
            // The first error is the one to report.
            if database.isInTransaction { try? database.execute("ROLLBACK") }
            throw error
        }
    }

    /// Removes the files that a memtable, once written, has left without batches: those of logs that it compacts, which are
    /// read until the loop's view has moved, or those of the others.
    func removeFiles(after memtable: LogMemtable, compacted: Bool) throws(FlushFailure) {
        for (partition, delta) in memtable.logs.sorted(by: { $0.key < $1.key }) {
            guard delta.compacted.isEmpty != compacted else { continue }
            guard
                compacted || delta.reset || delta.cutFrom != .max || delta.summary?.facts.firstOffset ?? 0 > 0
            else { continue }
            try freeFiles(of: partition, through: 0)
        }
    }

    // Frees all of a log's files but the indexed batches that end after `offset`.
    private func freeFiles(of partition: PartitionID, through offset: Offset) throws(FlushFailure) {
        let (kept, first) = try sql { () throws(SQLiteError) in
            (try index.files(partition, after: offset), try index.first(partition, after: offset))
        }
        do throws(DiskError) { try segments.removeFiles(of: partition, except: kept) } catch { throw .disk(error) }
        if let first { segments.freeBytes(before: first, of: partition) }
    }

    /// Frees the batches that `memtables` delete, and what a failed attempt to write one has left in the files. They are those
    /// that wait, in order, and durable in the journal; the index keeps its rows until each is written.
    mutating func deleteRecordsAhead(of memtables: [LogMemtable]) throws(FlushFailure) {
        var deleted: [PartitionID: Offset] = [:]
        var damaged: Set<PartitionID> = []
        for (place, memtable) in memtables.enumerated() {
            for (partition, delta) in memtable.logs {
                if delta.damagedEnd != nil { damaged.insert(partition) }
                deleted[partition] = max(deleted[partition] ?? 0, delta.deletedThrough)
                guard place > 0, !damaged.contains(partition) else { continue }
                deletedLater[partition] = max(deletedLater[partition] ?? 0, delta.deletedThrough)
            }
        }
        for (partition, offset) in deleted where !damaged.contains(partition) {
            try freeFiles(of: partition, through: offset)
            if let last = try sql({ () throws(SQLiteError) in try index.last(partition) }) {
                segments.freeBytes(after: last, of: partition)
            }
        }
    }

    /// The free space without which writing a memtable would fail.
    func bytesNeeded(for memtable: LogMemtable) -> Int {
        var bytes = 0
        for (partition, delta) in memtable.logs {
            bytes += undeleted(delta, of: partition).reduce(0) { $0 + $1.encodedCount }
        }
        return bytes
    }

    private func undeleted(_ delta: LogDelta, of partition: PartitionID) -> [RecordBatch] {
        let offset = max(delta.summary?.facts.firstOffset ?? 0, deletedLater[partition] ?? 0)
        return Array(delta.batches.drop { $0.endOffset <= offset })
    }

    /// Moves the write-ahead log into the database file, as far as readers allow.
    func checkpoint() throws(FlushFailure) {
        try sql { () throws(SQLiteError) in try database.checkpoint() }
    }

    /// See ``PageChecks/restBetweenPieces(_:)``.
    func restBetweenPieces(_ rest: @escaping @Sendable () -> Void) {
        database.restBetweenPieces(rest)
    }

    /// The size of the database file.
    func databaseSize() throws(FlushFailure) -> DatabaseSize {
        try sql { () throws(SQLiteError) in try DatabaseSize(of: database) }
    }

    /// Moves pages so that the next checkpoint cuts up to `count` free ones off the database file.
    func dropFreePages(_ count: Int) throws(FlushFailure) {
        try sql { () throws(SQLiteError) in try database.execute("PRAGMA incremental_vacuum(\(count))") }
    }

    /// See ``SQLiteDatabase/truncateLog()``.
    func truncateLog() throws(FlushFailure) { try sql { () throws(SQLiteError) in try database.truncateLog() } }

    /// Gives back the memory of pages that were read.
    func releaseMemory() { try? database.execute("PRAGMA shrink_memory") }

    /// Ends the connection.
    func close() { database.close() }

    // Before the transaction: once that is durable, the journal's segments that have the facts may go.
    private mutating func keep(_ changed: [NodeFact: [UInt8]], use: UInt64) throws(FlushFailure) {
        guard !changed.isEmpty else { return }
        var next = factsFile
        next.facts.merge(changed) { _, new in new }
        next.use = use
        do throws(DiskError) { try next.store(in: directory) } catch { throw .disk(error) }
        factsFile = next
    }

    private mutating func write(_ delta: LogDelta, of partition: PartitionID) throws(FlushFailure) -> UInt64 {
        if let end = delta.damagedEnd, !quarantined.contains(partition) {
            do throws(DiskError) { try Quarantine.keep(partition, endingAt: end, in: directory) } catch {
                throw .disk(error)
            }
            quarantined.insert(partition)
        }
        var bytes = try sql { () throws(SQLiteError) in
            if delta.reset {
                try index.reset(partition)
                return UInt64(0)
            }
            // What came is cut too, in case that it was written before and only the answer got lost.
            let from = min(delta.cutFrom, delta.batches.first?.baseOffset ?? .max)
            let bytes = try index.indexedBytes(partition)
            return bytes - min(bytes, try index.cut(partition, from: from))
        }
        guard var summary = delta.summary else {
            try sql { () throws(SQLiteError) in try index.set(partition, nil) }
            return 0
        }
        let last = try sql { () throws(SQLiteError) in try index.last(partition) }
        let places: [BatchPlace]
        do throws(DiskError) {
            places = try segments.append(undeleted(delta, of: partition), to: partition, after: last)
        } catch { throw .disk(error) }
        try sql { () throws(SQLiteError) in
            for place in places {
                try index.insert(partition, place)
                bytes += UInt64(place.length)
            }
        }
        bytes = UInt64(clamping: Int64(clamping: bytes) + (try compact(delta, of: partition)))
        try sql { () throws(SQLiteError) in
            bytes -= min(bytes, try index.drop(partition, below: summary.facts.firstOffset))
            summary.indexedBytes = bytes
            try index.set(partition, summary)
        }
        return bytes
    }

    /// Writes batches as compaction has left them to files of their own, with all that is left in files of which more is
    /// gone than is left: so that those files can be removed, and batches that change are not worth a file each. Returns by
    /// how many bytes the log has grown, which is less than 0.
    private mutating func compact(_ delta: LogDelta, of partition: PartitionID) throws(FlushFailure) -> Int64 {
        guard !delta.compacted.isEmpty, deletedLater[partition] != .max else { return 0 }
        var (moved, unused) = try sql { () throws(SQLiteError) in try moves(delta, of: partition) }
        let places: [BatchPlace]
        do throws(DiskError) {
            do throws(DiskError) {
                places = try segments.write(moved, of: partition, to: unused)
            } catch {
                // What only makes room must hold nothing up: it may be what cannot be read.
                moved.removeAll { $0.batch == nil }
                places = try segments.write(moved, of: partition, to: unused)
            }
        } catch { throw .disk(error) }
        return try sql { () throws(SQLiteError) in
            var difference: Int64 = 0
            for (place, previous) in zip(places, moved) {
                try index.insert(partition, place)
                difference += Int64(place.length - previous.place.length)
            }
            return difference
        }
    }

    // What is moved, in order, and to which file. The batches under gaps leave the index.
    private func moves(
        _ delta: LogDelta, of partition: PartitionID
    ) throws(SQLiteError) -> ([LogSegmentWriter.Moved], LogFile) {
        var leaving: [LogFile: [LogSegmentWriter.Moved]] = [:]
        // The committed index still refers to the files that gaps empty, so their names stay taken.
        let files = try index.files(partition)
        for gap in delta.compacted.batches where gap.isGap {
            guard let (place, emptied) = try index.removeBatches(under: gap, partition) else { continue }
            for file in emptied { leaving[file, default: []] += [] }
            leaving[place.file]?.append(LogSegmentWriter.Moved(place: place, batch: gap.clipped(from: place.base)))
        }
        for batch in delta.compacted.batches where !batch.isGap {
            // Those that were cut off meanwhile are not there any more.
            guard let place = try index.place(of: batch, partition) else { continue }
            leaving[place.file, default: []].append(LogSegmentWriter.Moved(place: place, batch: batch))
        }
        let small = files.filter { file in
            file.isCompacted && segments.bytes(partition, file).map { $0 < segments.segmentBytesMax / 2 } ?? false
        }
        if small.count >= Self.smallFilesMax { for file in small { leaving[file, default: []] += [] } }
        var moved: [LogSegmentWriter.Moved] = []
        for (file, changed) in leaving {
            moved += changed
            let bases = Set(changed.map(\.place.base))
            let staying = try index.places(partition, in: file).filter { !bases.contains($0.base) }
            let left = staying.reduce(0) { $0 + $1.length }
            guard let bytes = segments.bytes(partition, file),
                2 * left <= bytes || small.count >= Self.smallFilesMax && small.contains(file)
            else { continue }
            moved += staying.map { LogSegmentWriter.Moved(place: $0, batch: nil) }
        }
        moved.sort { $0.place.base < $1.place.base }
        return (moved, LogFile.unused(among: files))
    }

    private func sql<T>(_ body: () throws(SQLiteError) -> T) throws(FlushFailure) -> T {
        do throws(SQLiteError) { return try body() } catch { throw .sqlite(error) }
    }
}
