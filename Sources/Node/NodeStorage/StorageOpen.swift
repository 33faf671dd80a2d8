package import NodeCore
import Wire

/// What an engine is made of, as found in its directory.
struct StorageParts {
    let context: StorageContext
    let lock: DirectoryLock
    let disk: any JournalDisk
    let journal: Journal
    let runs: RunStore
    let writer: LogWriter
    let reader: StorageReader
    let facts: [NodeFact: [UInt8]]
    let logs: LogTable
    let recovered: [RecoveredLog]
    /// What the journal has beyond each lane's last flush; nil when both have reached its end.
    let replayed: (keys: Memtable, logs: LogMemtable)?
}

extension StorageEngine {
    /// Opens a data directory, creating what is not there, and replays its journal.
    ///
    /// With `salvage` a database that was found damaged, here or by the engine before (`damage`), is moved into
    /// a `Quarantine` with the runs, the logs and the journal. The node then has no registers and no logs, its facts with `NodeFact.stateLoss`, and logs that it
    /// begins have new ids. Throws `identityLost` when the facts may be lost too.
    ///
    /// `onDurable` is called on a thread of the storage with the last durable entry, in order; it may repeat a number,
    /// which says that there is other news for `commit()`. It must not block. `journalDisk` stands in for the files of
    /// the journal in tests. `onConversion` gets the percentage of the keys of schema 4 that are converted.
    package static func open(
        configuration: StorageConfiguration, salvage: Bool = false, journalDisk: (any JournalDisk)? = nil,
        onConversion: (Int) -> Void = { _ in }, onDurable: @escaping @Sendable (JournalSequence) -> Void
    ) throws(StorageOpenError) -> StorageEngine {
        let configuration = try configuration.validated()
        do throws(DiskError) {
            try PosixDirectory.create(configuration.directory)
        } catch { throw .disk(error) }
        let lock = try DirectoryLock(directory: configuration.directory)
        do throws(StorageOpenError) {
            try StoredVersions.check(configuration.directory)
            // A start writes small files. The background takes the reserve back.
            DiskReserve(configuration).release()
            try StorageOpenError.fromDisk { () throws(DiskError) in
                try DataDirectory.makePrivate(configuration.directory)
                try DataDirectory.syncLeftovers(configuration.directory)
            }
            let seed = salvage ? try Salvage.putAside(configuration) : nil
            let disk = if let journalDisk { journalDisk } else { try files(configuration) }
            return try StorageEngine(
                recover(
                    configuration, lock: lock, disk: disk, seed: seed, onConversion: onConversion, onDurable: onDurable)
            )
        } catch {
            lock.release()
            throw error
        }
    }

    private static func files(_ configuration: StorageConfiguration) throws(StorageOpenError) -> any JournalDisk {
        do throws(DiskError) {
            let disk = try PosixJournalDisk(directory: configuration.directory + "/journal")
            try disk.removeUnfinished()
            try disk.prepareExtent()
            return disk
        } catch { throw .disk(error) }
    }

    private static func recover(
        _ configuration: StorageConfiguration, lock: DirectoryLock, disk: any JournalDisk, seed: DatabaseSeed?,
        onConversion: (Int) -> Void, onDurable: @escaping @Sendable (JournalSequence) -> Void
    ) throws(StorageOpenError) -> StorageParts {
        let directory = configuration.directory
        let path = directory + "/state.sqlite"
        let damage = DatabaseDamage()
        // A damaged one is recreated from the database.
        let factsFile = try StorageOpenError.unlessCorrupt { () throws(StorageOpenError) in
            try FactsFile.load(from: directory)
        }
        let isInUse = try StorageOpenError.fromDisk { () throws(DiskError) in
            try PosixDirectory.exists(directory + "/FACTS") && seed == nil
        }
        let database = try StorageSchema.open(
            configuration, seed: seed ?? DatabaseSeed(), isInUse: isInUse, damage: damage)
        let runs = try RunStore(configuration, damage: damage)
        let reader = try StorageOpenError.fromSQLite { () throws(SQLiteError) in
            let connection = try SQLiteDatabase(path: path, cacheBytes: configuration.sqliteCacheBytes, damage: damage)
            return try StorageReader(connection, keys: runs.published, configuration: configuration)
        }
        let logsUse = try StorageOpenError.fromSQLite { () throws(SQLiteError) in
            try StorageSchema.journalUse(of: database)
        }
        let keysUse = runs.progress.journalUse
        let use = min(keysUse, logsUse)
        var recovery = Recovery(facts: try FactTable.load(database))
        for (partition, summary) in try reader.index.logs() { recovery.restore(partition, summary) }

        // `FACTS` is made after the first segment.
        if isInUse { try Journal.requireSegments(on: disk) }
        do throws(DiskError) {
            if use == 0, try disk.slots().isEmpty { try disk.prepare(0, bytes: configuration.journalFirstSegmentBytes) }
        } catch { throw .disk(error) }
        var random = SystemRandomNumberGenerator()
        let limits = JournalLimits(
            segmentBytes: configuration.journalSegmentBytes, segmentsMax: configuration.journalSegmentsMax,
            saltSeed: random.next())
        var replayedUse = use
        var journal = try Journal.recover(
            disk: disk, limits: limits, flushedUse: use, beginUse: { replayedUse = $0 },
            replay: { entry throws(StorageOpenError) in
                if replayedUse > (entry.lane == .keys ? keysUse : logsUse) { try recovery.apply(entry) }
            })
        guard journal.lastUse >= max(keysUse, logsUse) else {
            throw .corrupt(
                "the journal ends with use \(journal.lastUse), before use \(max(keysUse, logsUse)) that was flushed")
        }
        try StorageOpenError.fromDisk(runs.removeUnlistedFiles)
        try Conversion.finish(runs, configuration, damage: damage, onProgress: onConversion)
        let recovered = try StorageOpenError.fromSQLite { () throws(SQLiteError) in
            try recovery.recoveredLogs(reader.index)
        }
        recovery.finish()
        let isCurrent = factsFile?.facts == recovery.facts
        let file = (isCurrent ? factsFile : nil) ?? FactsFile(facts: recovery.facts, use: journal.lastUse)
        var writer = try StorageOpenError.fromSQLite { () throws(SQLiteError) in
            try LogWriter(database, configuration: configuration, factsFile: file)
        }
        let reserve = DiskReserve(configuration)
        if reserve.freeBytes ?? .max < reserve.bytes {
            // There was no reserve to release. A failed flush and the journal may hold the space that a start needs.
            try? writer.deleteRecordsAhead(of: [recovery.memtable])
            try? journal.shrink()
        }
        if !isCurrent { try StorageOpenError.fromDisk { () throws(DiskError) in try file.store(in: directory) } }
        let context = StorageContext(
            configuration: configuration, damage: damage, reserve: reserve, notice: DurableNotice(onDurable))
        return StorageParts(
            context: context, lock: lock, disk: disk, journal: journal, runs: runs, writer: writer, reader: reader,
            facts: recovery.facts, logs: recovery.logs, recovered: recovered,
            replayed: journal.lastUse > use ? (recovery.keys, recovery.memtable) : nil)
    }
}

/// The state of a node while its journal is replayed over what was flushed.
private struct Recovery {
    private(set) var keys = Memtable(generation: 1)
    private(set) var memtable = LogMemtable(generation: 1)
    private(set) var facts: [NodeFact: [UInt8]]
    private(set) var logs = LogTable()
    private var stored: [PartitionID: LogSummary] = [:]

    init(facts: [NodeFact: [UInt8]]) { self.facts = facts }

    /// Takes a log that SQLite has.
    mutating func restore(_ partition: PartitionID, _ summary: LogSummary) {
        logs.restore(partition, summary)
        stored[partition] = summary
    }

    /// Takes an entry of the journal.
    mutating func apply(_ entry: JournalEntry) throws(StorageOpenError) {
        if let objection = logs.objection(to: entry) { throw .corrupt("the journal has \(objection)") }
        switch entry {
        case .register(let key, let state): keys.update(key, state)
        case .forget(let key): keys.update(key, .empty)
        case .fact(let fact, let value):
            memtable.update(fact, value)
            facts[fact] = value
        case .append, .compact, .truncate, .log, .producers, .remove, .renew: logs.apply(entry, to: &memtable)
        }
    }

    /// The logs as they are now, in order.
    func recoveredLogs(_ index: LogIndexReader) throws(SQLiteError) -> [RecoveredLog] {
        var recovered: [RecoveredLog] = []
        for (partition, log) in logs.logs.sorted(by: { $0.key < $1.key }) {
            var bytes = log.recentBytes(from: 0, limit: .max)
            if let stored = stored[partition], log.generation == 0 {
                let isWhole =
                    memtable.logs[partition]?.cutFrom ?? .max == .max
                    && stored.facts.firstOffset == log.facts.firstOffset
                bytes +=
                    isWhole
                    ? stored.indexedBytes
                    : try index.bytes(partition, after: log.facts.firstOffset, through: log.recentStart)
                bytes = UInt64(
                    clamping: Int64(clamping: bytes)
                        + (try log.compactedDifference(index, partition, from: 0, limit: .max)))
            }
            recovered.append(
                RecoveredLog(
                    partition: partition, facts: log.facts, endOffset: log.endOffset, epochs: log.epochs, bytes: bytes,
                    appendedMs: log.appendedMs))
        }
        return recovered
    }

    /// Makes the memtable ready for the background.
    mutating func finish() {
        // What the keys had before is on the disk, so their number is known only after the flush.
        keys.valueChange = nil
        logs.summarize(&memtable)
        keys.sort()
    }
}
