package import NodeCore
package import Wire

/// What a node keeps on disk, and the core's `NodeStore`. Confined to the thread that opened it: the node's event loop.
///
/// A change goes to the memtable, where reads find it, and to the journal's buffer. After applying entries the shell
/// calls `commit()`, at the end of each tick of the loop and after each notice of `onDurable`. Full memtables go to
/// SQLite in the background; then their part of the journal is used again. The shell also calls `maintain(nowMs:)` several
/// times a second, which reclaims the space of what was deleted.
package final class StorageEngine: NodeStore {
    let configuration: StorageConfiguration
    private let lock: DirectoryLock
    private let health: StorageHealth
    private let databaseDamage: DatabaseDamage
    let counters: StorageCounters
    let journal: JournalWorker
    private let journalThread: StorageThread
    private let background: FlushWorker
    private let backgroundThread: StorageThread
    private let notice: DurableNotice
    private let reserve: DiskReserve

    // What is newest first: the active memtable, those that wait for SQLite from the last to the first, SQLite.
    var active: Memtable
    var frozen: [Memtable] = []
    var reader: StorageReader
    let loader: DiskLoader
    var cache: LRUCache
    var logs: LogTable
    let storedKeys: StoredKeys
    var assumedValues = AssumedValues()
    // The highest ballot of this run's memtables before the active one.
    private var highestFrozenBallot = Ballot.zero
    private var facts: [NodeFact: [UInt8]]
    private let recovered: [RecoveredLog]
    // The last memtable that `reader` sees.
    private(set) var writtenGeneration: UInt64 = 0

    // What waits for the journal: first jobs in order, then the newest entries.
    private var outgoing: [JournalJob] = []
    private var outgoingBytes = 0
    private var pending = JournalBuffer()
    private var sequence: UInt64 = 0
    // Bytes that the active memtable has in the journal.
    private var journalledBytes = 0
    // The same of all memtables since the start.
    private var appliedBytes: UInt64 = 0
    // `appliedBytes` when the disk last had room or a memtable was handed on.
    private var relievedBytes: UInt64 = 0
    private var pace = FlushPace()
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

    init(_ parts: StorageParts) throws(StorageOpenError) {
        configuration = parts.configuration
        lock = parts.lock
        let health = StorageHealth()
        let counters = StorageCounters()
        let notice = DurableNotice(parts.onDurable)
        storedKeys = StoredKeys(
            databaseIsEmpty: parts.reader.keys == 0 && parts.reader.values != nil,
            bytesMax: parts.configuration.keyFilterBytesMax)
        let background = FlushWorker(
            configuration: parts.configuration, disk: parts.disk, health: health, counters: counters, notice: notice,
            damage: parts.damage, reserve: parts.reserve, storedKeys: storedKeys)
        let journal = JournalWorker(
            configuration: parts.configuration, health: health, counters: counters, notice: notice,
            want: { background.prepare($0) })
        databaseDamage = parts.damage
        self.health = health
        self.notice = notice
        reserve = parts.reserve
        space = SpacePolicy(parts.configuration, floorBytes: parts.reserve.bytes)
        self.counters = counters
        self.background = background
        self.journal = journal
        reader = parts.reader
        loader = try DiskLoader(parts.configuration, damage: parts.damage, notice: notice)
        cache = LRUCache(itemsMax: parts.configuration.cacheItemsMax, bytesMax: parts.configuration.cacheBytesMax)
        logs = parts.logs
        facts = parts.facts
        recovered = parts.recovered
        active = Memtable(generation: parts.replayed.generation + 1)
        share = .random(in: parts.configuration.memtableShares)

        let writer = parts.writer
        let found = parts.journal
        backgroundThread = try StorageThread(name: "stormo-flush", isInBackground: true) {
            background.run(writer, journal: journal)
        }
        do throws(StorageOpenError) {
            journalThread = try StorageThread(name: "stormo-journal") { journal.run(found) }
        } catch {
            background.close()
            backgroundThread.join()
            throw error
        }
        if parts.replayed.isEmpty {
            writtenGeneration = parts.replayed.generation
        } else {
            frozen.append(parts.replayed)
            replayedUse = found.lastUse
        }
    }

    deinit { try? close() }

    /// See `NodeStore`.
    package func fact(_ fact: NodeFact) -> [UInt8]? { facts[fact] }

    /// See `NodeStore`.
    package func recoveredLogs() -> [RecoveredLog] { recovered }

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
        journalledBytes += pending.count - before
        appliedBytes += UInt64(pending.count - before)
        switch entry {
        case .register(let key, let state): set(key, state)
        case .forget(let key): set(key, .empty)
        case .fact(let fact, let value):
            active.update(fact, value)
            facts[fact] = value
        case .append, .compact, .truncate, .log, .producers, .remove, .renew: logs.apply(entry, to: &active)
        }
        freezeIfFull()
        if journalledBytes >= nextMeasuredBytes { measureSpace() }
        return JournalSequence(sequence)
    }

    private func set(_ key: Key, _ state: RegisterState) {
        let hadValue = active.update(key, state)
        // A promise alone has no value either, but precedes one.
        if !state.hasValue, state.accepted != nil || state == .empty { active.hasDeletions = true }
        if !key.isSystem, let change = active.valueChange {
            active.valueChange = change + (state.hasValue ? 1 : 0) - (hadValue ?? hadValueOrIsAssumedTo(key) ? 1 : 0)
        }
        cache.update(key, state)
    }

    /// Hands what was applied to the journal, in one write and one sync, unless the journal is at work: then it goes
    /// with the next call after the notice. Also takes over what the background has finished.
    package func commit() {
        collect()
        guard !isClosed, pending.records > 0 || !outgoing.isEmpty, journal.isIdle else { return }
        queuePending()
        let jobs = outgoing
        outgoing = []
        outgoingBytes = 0
        if var spare = journal.submit(jobs) {
            spare.removeAll()
            pending = spare
        }
    }

    /// Hands the active memtable to the background though it is not full, so that SQLite gets it soon. For tests, and
    /// before the directory is copied.
    package func flush() {
        guard !active.isEmpty else { return commit() }
        freeze()
        commit()
    }

    /// Measures the free space, and flushes and shrinks what is due. `nowMs` is by a monotonic clock.
    package func maintain(nowMs: UInt64) {
        guard !isClosed else { return }
        collect()
        measureSpace()
        checkAssumedValues(background)
        if active.hasDeletions { expectSeal() }
        if background.owesRebuild { space.oweShrink() }
        let due = space.due(
            nowMs: nowMs, hasDeletions: active.hasDeletions, isFull: health.isFull, isFlushing: !frozen.isEmpty,
            journalBytes: counters.journalBytes.value)
        if due.flush, mayFreeze {
            // Without a spare segment every commit would wait until one is prepared, which takes seconds on a slow disk.
            if journal.isReadyForSeal || health.isFull {
                freeze()
            } else if outgoing.isEmpty {
                outgoing.append(.expectSeal)
            }
        }
        if due.shrink {
            if outgoing.isEmpty { outgoing.append(.shrink) }
            background.shrink()
        }
        if mayFreeze || !active.hasDeletions || !health.isFull {
            preview.settle(journalledBytes: journalledBytes)
        } else if due.shrink, preview.isIdle {
            var memtable = active
            logs.summarize(&memtable)
            preview.take(memtable, sequence: sequence, journalledBytes: journalledBytes)
        }
        preview.advance(durable: notice.durable, background: background)
        commit()
    }

    private func expectSeal() {
        guard !expectsSeal else { return }
        expectsSeal = true
        outgoing.append(.expectSeal)
    }

    private var mayFreeze: Bool { frozen.count < configuration.memtablesWaitingMax }

    // Overwrites fill the journal without growing the memtable, and a full disk has no room for more segments.
    private var hasFilledJournalShare: Bool { appliedBytes - relievedBytes > UInt64(reserve.bytes / 8) }

    private func measureSpace() {
        nextMeasuredBytes = journalledBytes + max(space.floorBytes / 16, 16 << 10)
        guard let freeBytes = reserve.freeBytes else { return }
        if !health.isFull { relievedBytes = appliedBytes }
        if space.isTooLarge(flushBytes: active.flushBytes, freeBytes: freeBytes) || hasFilledJournalShare {
            if mayFreeze { freeze() } else { background.hurry(nextFullness: 1) }
        }
        let wasLow = space.isLow
        space.measured(
            freeBytes: freeBytes, reusableBytes: Int(counters.sqliteFreeBytes.value),
            flushBytes: frozen.reduce(active.flushBytes) { $0 + $1.flushBytes })
        guard space.isLow != wasLow else { return }
        let reason = "the disk is full: too little is free in \(configuration.directory) for new data"
        health.report(.space, space.isLow ? StorageHealth.Fault(reason: reason, isFull: true) : nil)
    }

    /// Takes over what the background and the journal have finished. `commit` does it too; this one hands nothing to
    /// the journal.
    package func collect() {
        if let use = replayedUse.take(), let replayed = frozen.first { background.flush(replayed, use: use) }
        for event in loader.admit(background.takeEvents()) {
            switch event {
            case .flushed(let generation, let indexedBytes):
                written(generation, indexedBytes)
                freezeIfFull()
            case .reorganized:
                // The write-ahead log can then start again, and deleted files give up their space.
                reader.refresh()
                reader.closeFiles()
            }
            background.viewMoved()
        }
        for sealed in journal.takeSealed() {
            guard let memtable = frozen.first(where: { $0.generation == sealed.generation }) else { continue }
            background.flush(memtable, use: sealed.use)
        }
    }

    /// See `NodeStore`. What the active memtable holds above its size counts too: it waits for those before it.
    package var backlogBytes: Int { unsyncedBytes + max(0, active.bytes - configuration.memtableBytesMax) }

    private var unsyncedBytes: Int { pending.count + outgoingBytes + journal.inFlightBytes }

    /// See `NodeStore`.
    package var writePressure: WritePressure {
        WritePressure(
            appliedBytes: appliedBytes, unsyncedBytes: unsyncedBytes,
            flushBytesPerSecond: pace.bytesPerSecond(nowMs: StorageCounters.nowMs()),
            excessBytes: max(
                0, active.bytes - configuration.memtableBytesMax, journalledBytes - configuration.journalSegmentBytes))
    }

    /// See `NodeStore`.
    package func exceedsStoredBallots(_ ballot: Ballot, of key: Key) -> Bool {
        ballot > active.state(key)?.highestBallot ?? highestFrozenBallot
    }

    /// False only when the database has no row for the key. Reads nothing.
    func mayBeInDatabase(_ key: Key) -> Bool { storedKeys.mayContain(key) }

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

    /// What of the database was found damaged while it was read or written, and where: not the state of one key that is
    /// repaired by writing it again, but a page, whose keys nobody knows. Stays until the directory is opened with
    /// `salvage`; nil while nothing was found.
    package var damage: String? { databaseDamage.found }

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
        background.close()
        backgroundThread.join()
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

    private func freezeIfFull() {
        let fullness = max(
            Double(active.bytes) / Double(configuration.memtableBytesMax),
            Double(journalledBytes) / Double(configuration.journalSegmentBytes))
        let isLarge = max(active.bytes, journalledBytes) >= configuration.lateFlushBytesMin
        if isLarge, fullness >= share / 2 { expectSeal() }
        if !frozen.isEmpty {
            if isLarge, fullness >= share * 0.75, !pace.isBehind {
                pace.fallBehind(bytes: journalledBytes, nowMs: StorageCounters.nowMs())
            }
            if pace.isBehind || fullness >= share / 2 {
                background.hurry(nextFullness: pace.isBehind ? 1 : fullness / share)
            }
        }
        guard fullness >= share else { return }
        guard mayFreeze else {
            memtableWaits += 1
            return
        }
        if isLarge { pace.beginFlush(bytes: journalledBytes, nowMs: StorageCounters.nowMs()) }
        freeze()
    }

    private func freeze() {
        queuePending()
        outgoing.append(.seal(generation: active.generation))
        logs.summarize(&active)
        active.sort()
        frozen.append(active)
        highestFrozenBallot = max(highestFrozenBallot, active.highestBallot)
        assumedValues = AssumedValues()
        space.froze(withDeletions: active.hasDeletions)
        preview.settle(journalledBytes: 0)
        expectsSeal = false
        nextMeasuredBytes = 0
        active = Memtable(generation: active.generation + 1)
        journalledBytes = 0
        relievedBytes = appliedBytes
        share = .random(in: configuration.memtableShares)
    }

    private func written(_ generation: UInt64, _ indexedBytes: [PartitionID: UInt64]) {
        reader.refresh()
        writtenGeneration = generation
        pace.endFlush(nowMs: StorageCounters.nowMs())
        if let index = frozen.firstIndex(where: { $0.generation == generation }) {
            let memtable = frozen.remove(at: index)
            logs.flushed(memtable, indexedBytes: indexedBytes)
            if !memtable.logs.isEmpty { reader.closeFiles() }
        }
    }
}
