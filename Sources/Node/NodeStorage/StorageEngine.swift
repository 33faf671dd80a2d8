package import NodeCore
package import Wire

/// What a node keeps on disk, and the core's `NodeStore`. Confined to the thread that opened it: the node's event loop.
///
/// A change goes to its lane's memtable, where reads find it, and to the journal's buffer. After applying entries the shell
/// calls `commit()`, at the end of each tick of the loop and after each notice of `onDurable`. Full memtables are flushed
/// in the background, keys to sorted runs and logs to their files; then their part of the journal is used again. The shell also calls `maintain(nowMs:)` several
/// times a second, which reclaims the space of what was deleted.
package final class StorageEngine: NodeStore {
    let configuration: StorageConfiguration
    private let lock: DirectoryLock
    private let health: StorageHealth
    private let databaseDamage: DatabaseDamage
    let counters: StorageCounters
    let journal: JournalWorker
    private let journalThread: StorageThread
    let keyWorker: KeyWorker
    private let logWorker: LogWorker
    private var flushThreads: [StorageThread] = []
    private let publishedKeys: PublishedKeys
    private let notice: DurableNotice
    private let reserve: DiskReserve
    private let log: StorageLog

    // What is newest first: a lane's active memtable, its frozen ones from the last to the first, the disk.
    var keyLane: FlushLane<Memtable>
    var logLane: FlushLane<LogMemtable>
    /// As of the last `collect`. It holds every memtable that has left `keyLane`.
    private(set) var flushedKeys: KeySnapshot
    var pins: [UInt64: PinnedKeys] = [:]
    var reader: StorageReader
    let loader: DiskLoader
    var cache: LRUCache
    var flushedMemtables = FlushedMemtables()
    var logs: LogTable
    var assumedValues = AssumedValues()
    // The highest ballot of this run's memtables before the active one.
    private var highestFrozenBallot = Ballot.zero
    private var facts: [NodeFact: [UInt8]]
    private let recovered: [RecoveredLog]

    // What waits for the journal: first jobs in order, then the newest entries.
    private var outgoing: [JournalJob] = []
    private var outgoingBytes = 0
    private var pending = JournalBuffer()
    private var sequence: UInt64 = 0
    // `appliedBytes` when the disk last had room or a memtable was handed on.
    private var relievedBytes: UInt64 = 0
    // How full the active memtable and its journal segment may become.
    private var share = 1.0
    /// Entries that came when the active memtable was full and could not be handed on.
    private(set) var memtableWaits: UInt64 = 0
    private var isClosed = false
    private var space: SpacePolicy
    // `journalledBytes` at which free space is measured next.
    private var nextMeasuredBytes = 0
    // The last use in the replayed memtable. Its flush waits for the first commit, so that the rest of the start finds room.
    private var replayedUse: UInt64?
    private var preview = DeletionPreview()
    private var expectsSeal = false
    private var owesCompaction = false
    private var activity = KeyActivity()
    /// While set, `commit` starts no sync for the entries alone.
    package var holdsEntries = false

    init(_ parts: StorageParts) throws(StorageOpenError) {
        let context = parts.context
        (configuration, health, counters) = (context.configuration, context.health, context.counters)
        (databaseDamage, notice, reserve, log) = (context.damage, context.notice, context.reserve, context.log)
        (lock, reader, logs, facts, recovered) = (parts.lock, parts.reader, parts.logs, parts.facts, parts.recovered)
        (publishedKeys, flushedKeys) = (parts.runs.published, parts.runs.snapshot)
        let (keyWorker, logWorker) = (KeyWorker(configuration), LogWorker(context, disk: parts.disk))
        let journal = JournalWorker(
            configuration: configuration, health: health, counters: counters, notice: notice,
            want: { logWorker.prepare($0) })
        (self.keyWorker, self.logWorker, self.journal) = (keyWorker, logWorker, journal)
        space = SpacePolicy(configuration, floorBytes: reserve.bytes)
        loader = try DiskLoader(context, keys: publishedKeys)
        cache = LRUCache(itemsMax: configuration.cacheItemsMax, bytesMax: configuration.cacheBytesMax)
        keyLane = FlushLane(replayed: parts.replayed?.keys, configuration: configuration, rests: keyWorker.rests)
        logLane = FlushLane(replayed: parts.replayed?.logs, configuration: configuration, rests: logWorker.rests)
        replayedUse = parts.replayed == nil ? nil : parts.journal.lastUse
        share = .random(in: configuration.memtableShares)

        keyWorker.order { $0.vitalKeys = VitalKeys.all(ring: parts.facts[.ring]) }
        let (runs, writer, found) = (parts.runs, parts.writer, parts.journal)
        journalThread = try StorageThread(name: "stormo-journal") { journal.run(found) }
        // From here on `deinit` ends the threads that have started.
        flushThreads.append(
            try StorageThread(name: "stormo-flush", isInBackground: true) { logWorker.run(writer, journal: journal) })
        flushThreads.append(
            try StorageThread(name: "stormo-keys", isInBackground: true) {
                var scheduler = KeyScheduler(runs, worker: keyWorker, journal: journal, context: context)
                scheduler.run()
            })
    }

    deinit { try? close() }

    /// See `NodeStore`.
    package func fact(_ fact: NodeFact) -> [UInt8]? { facts[fact] }

    /// See `NodeStore`.
    package func recoveredLogs() -> [RecoveredLog] { recovered }

    /// See `NodeStore`.
    package func producers(of partition: PartitionID) -> ProducerTable {
        logs.logs[partition]?.producers ?? ProducerTable()
    }

    /// See `NodeStore`.
    package func setProducers(_ table: ProducerTable, of partition: PartitionID) {
        logs.setProducers(table, of: partition, in: &logLane.active)
    }

    /// The last entry that was applied.
    package var latest: JournalSequence { JournalSequence(sequence) }

    /// See `NodeStore`. Takes effect at once, is durable once `onDurable` has said so.
    ///
    /// Batches must go to a log that exists, at or behind its end; a truncation must be at the edge of a batch.
    package func apply(_ entry: JournalEntry) -> JournalSequence {
        let objection = logs.objection(to: entry)
        // To go on would lose records that were there, or leave some that nobody ever sees.
        precondition(objection == nil, "the node's core applied \(objection ?? "")")
        sequence += 1
        let before = pending.count
        pending.append(entry)
        switch entry {
        case .register(let key, let state): set(key, state)
        case .forget(let key): set(key, .empty)
        case .fact(let fact, let value):
            logLane.active.update(fact, value)
            facts[fact] = value
            if fact == .ring { keyWorker.order { $0.vitalKeys = VitalKeys.all(ring: value) } }
        case .append, .compact, .truncate, .log, .producers, .remove, .renew: logs.apply(entry, to: &logLane.active)
        }
        switch entry.lane {
        case .keys: keyLane.account(journalBytes: pending.count - before, share: share)
        case .logs: logLane.account(journalBytes: pending.count - before, share: share)
        }
        freezeIfFull()
        if journalledBytes >= nextMeasuredBytes { measureSpace() }
        return JournalSequence(sequence)
    }

    private func set(_ key: Key, _ state: RegisterState) {
        let hadValue = keyLane.active.update(key, state)
        // A promise alone has no value either, but precedes one.
        if !state.hasValue, state.accepted != nil || state == .empty { keyLane.active.hasDeletions = true }
        if !key.isSystem {
            let change = (state.hasValue ? 1 : 0) - (hadValue ?? hadValueOrIsAssumedTo(key) ? 1 : 0)
            if change != 0 { keyLane.active.valueChange? += change }
        }
        cache.update(key, state)
    }

    /// Hands what was applied to the journal, in one write and one sync, unless the journal is at work: then it goes
    /// with the next call after the notice. Also takes over what the background has finished.
    package func commit() {
        collect()
        guard !isClosed, pending.records > 0 && !holdsEntries || !outgoing.isEmpty, journal.isIdle else { return }
        queuePending()
        let jobs = outgoing
        outgoing = []
        outgoingBytes = 0
        if var spare = journal.submit(jobs) {
            spare.removeAll()
            pending = spare
        }
    }

    /// Whether entries wait although the journal is idle.
    package var awaitsCommit: Bool { pending.records > 0 && journal.isIdle }

    /// See `NodeStore`.
    package var lastSyncUs: UInt64 { counters.lastJournalSyncNs.value / 1_000 }

    /// Hands the active memtables to the background though they are not full. For tests, and before the directory is copied.
    package func flush() {
        if !keyLane.active.isEmpty || !logLane.active.isEmpty { freeze(Lane.allCases) }
        commit()
    }

    /// Flushes the keys and merges every range in the background, which frees the space of all that were deleted or overwritten.
    /// It has ended when the statistic `storage_compaction_ranges_left` is 0.
    package func compact() {
        owesCompaction = true
        keyWorker.order { $0.compactsAfter = keyLane.active.generation }
    }

    /// Whether a memtable waits for its flush.
    var isFlushing: Bool { !keyLane.frozen.isEmpty || !logLane.frozen.isEmpty }

    /// Measures the free space, and flushes and shrinks what is due. `nowMs` is by a monotonic clock.
    package func maintain(nowMs: UInt64) {
        guard !isClosed else { return }
        collect()
        measureSpace()
        trimFlushedMemtables()
        if let isIdle = activity.measure(appliedBytes: keyLane.appliedBytes, lookups: loader.lookupCount, nowMs: nowMs)
        {
            keyWorker.order { $0.isIdle = isIdle }
        }
        if !activity.isReading { checkAssumedValues(keyWorker) }
        let hasDeletions = keyLane.active.hasDeletions || logLane.active.hasDeletions
        // A lane that missed a seal pins a segment, whose space a flush frees too.
        let freesSpace = hasDeletions || keyLane.missedSeals + logLane.missedSeals > 0
        if hasDeletions { expectSeal() }
        let due = space.due(
            nowMs: nowMs, hasDeletions: freesSpace, isFull: health.isFull, isFlushing: isFlushing,
            journalBytes: counters.journalBytes.value)
        if due.flush || owesCompaction || repairAwaitsFlush, mayFreeze {
            // Without a spare segment every commit would wait until one is prepared, which takes seconds on a slow disk.
            if journal.isReadyForSeal || health.isFull {
                freeze(Lane.allCases)
            } else if outgoing.isEmpty {
                outgoing.append(.expectSeal)
            }
        } else if mayFreeze || !hasDeletions || !health.isFull {
            preview.settle(journalledBytes: journalledBytes)
        } else if due.shrink, preview.isIdle {
            var memtable = logLane.active
            logs.summarize(&memtable)
            preview.take(keyLane.active, memtable, sequence: sequence, journalledBytes: journalledBytes)
        }
        if due.shrink {
            if outgoing.isEmpty { outgoing.append(.shrink) }
            logWorker.shrink()
        }
        preview.advance(durable: notice.durable, keyWorker, logWorker)
        commit()
    }

    private func expectSeal() {
        guard !expectsSeal else { return }
        expectsSeal = true
        outgoing.append(.expectSeal)
    }

    private var mayFreeze: Bool { keyLane.mayFreeze && logLane.mayFreeze }

    private var journalledBytes: Int { keyLane.journalledBytes + logLane.journalledBytes }

    private var appliedBytes: UInt64 { keyLane.appliedBytes + logLane.appliedBytes }

    // Overwrites fill the journal without growing the memtable, and a full disk has no room for more segments.
    private var hasFilledJournalShare: Bool { appliedBytes - relievedBytes > UInt64(reserve.bytes / 8) }

    private func measureSpace() {
        nextMeasuredBytes = journalledBytes + max(space.floorBytes / 16, 16 << 10)
        guard let freeBytes = reserve.freeBytes else { return }
        if !health.isFull { relievedBytes = appliedBytes }
        let activeBytes = keyLane.active.flushBytes + logLane.active.flushBytes
        if space.isTooLarge(flushBytes: activeBytes, freeBytes: freeBytes) || hasFilledJournalShare {
            if mayFreeze { freeze(Lane.allCases) }
            keyLane.hurry()
            logLane.hurry()
        }
        let wasLow = space.isLow
        space.measured(
            freeBytes: freeBytes, reusableBytes: Int(counters.sqliteFreeBytes.value),
            flushBytes: keyLane.flushBytes + logLane.flushBytes + max(0, flushedKeys.mergeBytesMax - reserve.bytes))
        guard space.isLow != wasLow else { return }
        let reason = "the disk is full: too little is free in \(configuration.directory) for new data"
        health.report(.space, space.isLow ? StorageHealth.Fault(reason: reason, isFull: true) : nil)
    }

    /// Takes over what the background and the journal have finished. `commit` does it too; this one hands nothing to
    /// the journal.
    package func collect() {
        if let use = replayedUse.take() { beginFlush(SealedGenerations(generations: [.keys: 1, .logs: 1], use: use)) }
        var events = logWorker.takeEvents()
        let newest = publishedKeys.current
        if newest.generation > flushedKeys.generation { events.append(.flushedKeys(generation: newest.generation)) }
        flushedKeys = newest
        for event in loader.admit(events) { handle(event) }
        for sealed in journal.takeSealed() { beginFlush(sealed) }
    }

    private func handle(_ event: FlushEvent) {
        switch event {
        case .flushedKeys(let generation):
            flushedMemtables.append(keyLane.removeWritten(through: generation), nowMs: StorageCounters.nowMs())
            trimFlushedMemtables()
        case .flushed(let generation, let indexedBytes):
            for memtable in logLane.removeWritten(through: generation) {
                logs.flushed(memtable, indexedBytes: indexedBytes)
            }
            fallthrough
        case .reorganized:
            // The write-ahead log can then start again, and deleted files give up their space.
            reader.refresh()
            reader.closeFiles()
            logWorker.viewMoved()
        }
        freezeIfFull()
    }

    private func beginFlush(_ sealed: SealedGenerations) {
        if let memtable = keyLane.frozen(sealed.generations[.keys]) {
            keyWorker.order { $0.flushes.append(KeyWorker.Flush(memtable: memtable, use: sealed.use)) }
        }
        if let memtable = logLane.frozen(sealed.generations[.logs]) { logWorker.flush(memtable, use: sealed.use) }
    }

    /// See `NodeStore`. What the active memtable holds above its size counts too: it waits for those before it.
    package var backlogBytes: Int { unsyncedBytes + keyLane.excessBytes }

    /// See `NodeStore`.
    package var logBacklogBytes: Int { unsyncedBytes + logLane.excessBytes }

    private var unsyncedBytes: Int { pending.count + outgoingBytes + journal.inFlightBytes }

    /// See `NodeStore`.
    package var writePressure: WritePressure { keyLane.pressure(unsyncedBytes: unsyncedBytes) }

    /// See `NodeStore`.
    package var logPressure: WritePressure { logLane.pressure(unsyncedBytes: unsyncedBytes) }

    /// See `NodeStore`.
    package func exceedsStoredBallots(_ ballot: Ballot, of key: Key) -> Bool {
        ballot > keyLane.highestActiveBallot(of: key) ?? highestFrozenBallot
    }

    /// See `NodeStore`.
    package var spareBytes: Int { space.spareBytes }

    /// See `NodeStore`.
    package var readOnlyReason: String? { health.reason }

    /// See `NodeStore`.
    package var acceptsDeletions: Bool {
        guard readOnlyReason != nil else { return true }
        return health.allowsDeletions(awaitsSegment: journal.awaitsSegment)
            && preview.waitingBytes(journalledBytes: journalledBytes) <= reserve.bytes / 8
    }

    /// See `NodeStore`. While a flush is held up, the rest of the journal is left to deletions.
    package var acceptsCoordination: Bool {
        readOnlyReason == nil || acceptsDeletions && (mayFreeze || !hasFilledJournalShare)
    }

    /// Damage that the storage cannot repair in place: in a database, in both trees of runs, or in any run while it is offline. It
    /// stays until the directory is opened with `salvage`; nil while none was found.
    package var damage: String? {
        databaseDamage.found ?? (configuration.isOffline ? flushedKeys.files.damagedRuns.all.values.min() : nil)
    }

    /// Returns the lines that background work has left for the log, each once. See `StorageLog`.
    package func takeWarnings() -> [String] { log.take() }

    /// Makes all that was applied durable and ends the storage's threads. Throws when the disk refused it; what was
    /// reported durable is so all the same. The storage must not be used afterwards.
    package func close() throws(StoreError) {
        guard !isClosed else { return }
        loader.close()
        // The last entries may need the segments of a memtable that was not handed on yet.
        collect()
        isClosed = true
        queuePending()
        if !outgoing.isEmpty { _ = journal.submit(outgoing) }
        outgoing = []
        journal.close()
        journalThread.join()
        logWorker.close()
        keyWorker.order { $0.isClosing = true }
        for thread in flushThreads { thread.join() }
        reader.close()
        lock.release()
        if let lost = journal.lost { throw .io("the last entries could not be written to the journal: \(lost)") }
    }

    private func queuePending() {
        guard pending.records > 0 else { return }
        outgoing.append(.block(pending, through: sequence))
        outgoingBytes += pending.count
        pending = JournalBuffer()
    }

    /// Each seal takes a segment of the journal, so the lanes freeze together while both keep up. A lane freezes alone only when the
    /// other one's flush would hold it up, and not on a full disk, which has no room for the segments that this pins.
    private func freezeIfFull() {
        let fullness = keyLane.fullness + logLane.fullness
        if fullness >= share / 2, !expectsSeal, keyLane.isLarge || logLane.isLarge { expectSeal() }
        guard fullness >= share || keyLane.missedSeals + logLane.missedSeals >= 2 else { return }
        if mayFreeze {
            freeze(Lane.allCases, isFull: true)
        } else if keyLane.needsOwnSeal(share: share), logLane.mayMissSeal, !health.isFull {
            logLane.missSeal()
            freeze([.keys], isFull: true)
        } else if logLane.needsOwnSeal(share: share), keyLane.mayMissSeal, !health.isFull {
            keyLane.missSeal()
            freeze([.logs], isFull: true)
        } else {
            memtableWaits += 1
        }
    }

    private func freeze(_ lanes: [Lane], isFull: Bool = false) {
        space.froze(withDeletions: keyLane.active.hasDeletions || logLane.active.hasDeletions || owesCompaction)
        var generations: [Lane: UInt64] = [:]
        if lanes.contains(.keys) {
            keyLane.active.sort()
            highestFrozenBallot = max(highestFrozenBallot, keyLane.active.highestBallot)
            (assumedValues, owesCompaction) = (AssumedValues(), false)
            generations[.keys] = keyLane.freeze(isFull: isFull)
            trimFlushedMemtables()
            if isFull, let previous = keyLane.frozen.last { keyLane.active.reserveCapacity(like: previous) }
        }
        if lanes.contains(.logs) {
            logs.summarize(&logLane.active)
            generations[.logs] = logLane.freeze(isFull: isFull)
        }
        queuePending()
        outgoing.append(.seal(generations: generations))
        preview.settle(journalledBytes: journalledBytes)
        expectsSeal = false
        nextMeasuredBytes = 0
        relievedBytes = appliedBytes
        share = .random(in: configuration.memtableShares)
    }
}
