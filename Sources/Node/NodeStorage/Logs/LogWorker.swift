import Glibc
import Synchronization
import Wire

/// What the background has finished.
enum FlushEvent: Sendable {
    /// A memtable of keys is in the runs.
    case flushedKeys(generation: UInt64)
    /// A memtable is in SQLite and in the files of its logs.
    case flushed(generation: UInt64, indexedBytes: [PartitionID: UInt64])
    /// The database or the files of logs have changed, and reads find the same in them: after a checkpoint, or after space was
    /// reclaimed.
    case reorganized
}

/// The thread that flushes logs and facts, and prepares segments of the journal.
final class LogWorker: Sendable {
    private struct Flush: Sendable {
        let memtable: LogMemtable
        let use: UInt64
    }

    private struct Mailbox {
        var flushes: [Flush] = []
        var prepares: [JournalSlot] = []
        // How often in a row a segment could not be prepared. Memtables go first then: they need less room, and each
        // of them frees segments.
        var prepareFailures = 0
        // Something was written that is not in the database file yet.
        var needsCheckpoint = false
        // The loop has not taken up the last event. Until then its view keeps a checkpoint from being complete, and the
        // write-ahead log from beginning again.
        var viewIsBehind = false
        var needsShrink = false
        var writtenGeneration: UInt64 = 1
        // The active memtable as far as the journal has it, while a full disk holds up the one before.
        var preview: (memtable: LogMemtable, sequence: UInt64)?
        var previewedSequence: UInt64 = 0
        var closing = false
        var events: [FlushEvent] = []
    }

    private enum Work: Sendable {
        case prepare(JournalSlot)
        case flush(Flush)
        case checkpoint
        case shrink
        case preview
    }

    private let mailbox = Monitor(Mailbox())
    private let eventsWaiting = Atomic<Bool>(false)
    let rests: BackgroundRests
    private let configuration: StorageConfiguration
    private let disk: any JournalDisk
    private let health: StorageHealth
    private let counters: StorageCounters
    private let notice: DurableNotice
    private let damage: DatabaseDamage
    private let reserve: DiskReserve

    /// A worker for the journal's `disk`.
    init(_ context: StorageContext, disk: any JournalDisk) {
        (configuration, health, counters) = (context.configuration, context.health, context.counters)
        (notice, damage, reserve) = (context.notice, context.damage, context.reserve)
        rests = BackgroundRests(context.configuration)
        self.disk = disk
    }

    /// Asks for a memtable to be written; then SQLite has everything up to `use`.
    func flush(_ memtable: LogMemtable, use: UInt64) {
        mailbox.change { $0.flushes.append(Flush(memtable: memtable, use: use)) }
    }

    /// Asks for a segment. It goes before all other work: the journal may wait for it.
    func prepare(_ slot: JournalSlot) { mailbox.change { $0.prepares.append(slot) } }

    /// Asks for the database and its write-ahead log to be made as small as possible.
    func shrink() { mailbox.change { $0.needsShrink = true } }

    /// Shows a memtable whose entries are durable but which cannot be handed on, so that its deletions make room for the one
    /// before.
    func preview(_ memtable: LogMemtable, through sequence: UInt64) {
        mailbox.change { $0.preview = (memtable, sequence) }
    }

    /// The last entry of a preview that was carried out, as far as that was possible.
    var previewedSequence: UInt64 { mailbox.withLock { $0.previewedSequence } }

    /// The loop has taken up all events: its view is of what is written, and it has released written memtables.
    func viewMoved() { mailbox.change { $0.viewIsBehind = !$0.events.isEmpty } }

    /// What was finished since the last call.
    func takeEvents() -> [FlushEvent] {
        guard eventsWaiting.exchange(false, ordering: .acquiringAndReleasing) else { return [] }
        return mailbox.withLock { mailbox in
            defer { mailbox.events = [] }
            return mailbox.events
        }
    }

    /// Ends the thread soon. What it leaves is in the journal.
    func close() { mailbox.change { $0.closing = true } }

    /// The body of the thread. `journal` hears of segments that are ready or free.
    ///
    /// Each memtable is followed by a checkpoint, also when others wait: so the write-ahead log is never larger than
    /// what one of them takes.
    func run(_ writer: consuming LogWriter, journal: JournalWorker) {
        // Given up only after the loop has released it: taking apart so many small values would stall it.
        var written: LogMemtable?
        measure(writer)
        writer.restBetweenPieces {
            // A commit or a checkpoint can take seconds, for which the journal must not wait.
            self.prepareUrgentSlot(journal)
            self.rest(journal)
        }
        // What the first flush needs is read again, so that damage is found which has come meanwhile.
        writer.releaseMemory()
        let reclaimer = SpaceReclaimer(
            reserve: reserve, moveView: { () throws(FlushFailure) in try self.moveView() },
            isNeededElsewhere: { self.mailbox.withLock { $0.closing || !$0.flushes.isEmpty || Self.hasUrgentSlot($0) } }
        )
        while let work = next() {
            rests.beginWork()
            switch work {
            case .prepare(let slot): prepare(slot, journal)
            case .flush(let flush):
                guard write(flush, &writer, reclaimer, journal) else { continue }
                written = flush.memtable
            case .checkpoint:
                if let memtable = written {
                    removeCompacted(memtable, writer)
                    written = nil
                }
                let done = persist(nil, &writer, reclaimer, journal) { writer throws(FlushFailure) in
                    try writer.checkpoint()
                }
                guard done else { continue }
                shrink(writer, reclaimer, tightly: false)
            case .shrink: shrink(writer, reclaimer, tightly: true)
            case .preview: makeRoom(for: nil, &writer, reclaimer)
            }
        }
        writer.close()
    }

    private func shrink(_ writer: borrowing LogWriter, _ reclaimer: SpaceReclaimer, tightly: Bool) {
        do throws(FlushFailure) {
            try moveView()
            try reclaimer.shrink(writer, tightly: tightly)
        } catch {
            // Free pages only take room. A step that was committed must not stay in the write-ahead log for ever.
            try? writer.truncateLog()
        }
        reserve.refill()
        measure(writer)
        report(.reorganized)
    }

    private func moveView() throws(FlushFailure) {
        report(.reorganized)
        guard mailbox.wait({ $0.closing ? false : $0.viewIsBehind ? nil : true }) else { throw .closing }
    }

    private static func hasUrgentSlot(_ mailbox: Mailbox) -> Bool {
        !mailbox.prepares.isEmpty && mailbox.prepareFailures == 0
    }

    private func measure(_ writer: borrowing LogWriter) {
        if let size = try? writer.databaseSize() {
            counters.sqliteBytes.store(UInt64(size.bytes), ordering: .relaxed)
            counters.sqliteFreeBytes.store(UInt64(size.freeBytes), ordering: .relaxed)
        }
    }

    private func next() -> Work? {
        mailbox.wait { mailbox -> Work?? in
            if mailbox.closing { return .some(nil) }
            let makesRoom = !mailbox.flushes.isEmpty || mailbox.needsCheckpoint || mailbox.needsShrink
            if Self.hasUrgentSlot(mailbox) || !mailbox.prepares.isEmpty && !makesRoom {
                return .prepare(mailbox.prepares.removeFirst())
            }
            if mailbox.viewIsBehind { return nil }
            if mailbox.needsCheckpoint {
                mailbox.needsCheckpoint = false
                return .checkpoint
            }
            if !mailbox.flushes.isEmpty { return .flush(mailbox.flushes.removeFirst()) }
            if mailbox.preview?.sequence ?? 0 > mailbox.previewedSequence { return .preview }
            if mailbox.needsShrink {
                mailbox.needsShrink = false
                return .shrink
            }
            return nil
        }
    }

    private func report(_ event: FlushEvent) {
        mailbox.withLock { mailbox in
            if case .flushed = event { mailbox.needsCheckpoint = true }
            mailbox.viewIsBehind = true
            mailbox.events.append(event)
        }
        eventsWaiting.store(true, ordering: .releasing)
        notice.news()
    }

    private func prepare(_ slot: JournalSlot, _ journal: JournalWorker) {
        let prepared: JournalSlot
        do throws(DiskError) {
            prepared = try prepareWhatFits(slot, journal)
        } catch {
            let failures = mailbox.withLock { mailbox in
                mailbox.prepares.insert(slot, at: 0)
                mailbox.prepareFailures += 1
                return mailbox.prepareFailures
            }
            journal.preparationFailed()
            fail(.segment, .disk(error))
            let doublings = min(failures - 1, 16)
            let pauseMs = min(configuration.retryPauseMsMin << doublings, configuration.retryPauseMsMax)
            _ = mailbox.wait(atMostMs: pauseMs) { $0.closing || !$0.flushes.isEmpty ? () : nil }
            return
        }
        let failures = mailbox.withLock { mailbox in
            defer { mailbox.prepareFailures = 0 }
            return mailbox.prepareFailures
        }
        if failures > 0 {
            health.report(.segment, nil)
            notice.news()
        }
        journal.prepared(prepared)
    }

    // Where space is scarce a short segment will do, and the reserve is there for it.
    private func prepareWhatFits(_ slot: JournalSlot, _ journal: JournalWorker) throws(DiskError) -> JournalSlot {
        var bytes = slot.bytes
        let short = min(bytes, Journal.shortBytes(segmentBytes: configuration.journalSegmentBytes))
        if let freeBytes = reserve.freeBytes, freeBytes < 4 * bytes + reserve.bytes { bytes = short }
        do throws(DiskError) { try disk.prepare(slot.number, bytes: bytes) { journal.awaitsSegment } } catch {
            guard error.isFull, reserve.bytes > 0 else { throw error }
            bytes = min(short, Journal.shortBytes(segmentBytes: reserve.bytes * 2))
            try reserve.lend { () throws(DiskError) in try disk.prepare(slot.number, bytes: bytes) }
        }
        return JournalSlot(number: slot.number, bytes: bytes)
    }

    private func fail(_ part: StorageHealth.Part, _ failure: FlushFailure) {
        if case .sqlite(let error) = failure { damage.note(error.storeError) }
        counters.flushFailures.add(1)
        health.report(part, StorageHealth.Fault(failure))
        // News, so that the node hears of it at once.
        notice.news()
    }

    private func write(
        _ flush: Flush, _ writer: inout LogWriter, _ reclaimer: SpaceReclaimer, _ journal: JournalWorker
    ) -> Bool {
        let began = StorageCounters.now()
        var indexedBytes: [PartitionID: UInt64] = [:]
        rests.setUrgency(0)
        let done = persist(flush.memtable, &writer, reclaimer, journal) { writer throws(FlushFailure) in
            // An attempt that cannot succeed would take the space that deletions need.
            if let freeBytes = reserve.freeBytes, freeBytes < writer.bytesNeeded(for: flush.memtable) {
                throw .disk(DiskError(operation: "flush", path: configuration.directory, code: ENOSPC))
            }
            indexedBytes = try writer.write(flush.memtable, use: flush.use) { () throws(FlushFailure) in
                try between(journal)
                rest(journal)
            }
        }
        guard done else { return false }
        mailbox.withLock { mailbox in
            mailbox.writtenGeneration = flush.memtable.generation
            if mailbox.preview?.memtable.generation ?? 0 <= flush.memtable.generation { mailbox.preview = nil }
        }
        do throws(FlushFailure) {
            try writer.removeFiles(after: flush.memtable, compacted: false)
        } catch {
            // They only take room; the next change of the log tries again.
            counters.flushFailures.add(1)
        }
        counters.flushes.add(flush.memtable.isEmpty ? 0 : 1)
        counters.flushedBatchBytes.add(
            flush.memtable.logs.values.reduce(0) { $0 + $1.batches.reduce(0) { $0 + UInt64($1.encodedCount) } })
        counters.flushNs.add(StorageCounters.now() - began)
        // The loop must hear first, and seal a memtable that has waited for this one. Otherwise that memtable could fill the
        // freed segments too, and its seal would wait for ever behind a block that has no segment.
        report(.flushed(generation: flush.memtable.generation, indexedBytes: indexedBytes))
        journal.freed(upTo: flush.use, by: .logs)
        return true
    }

    // The loop's view is of what is written: it reads nothing of what compaction has left.
    private func removeCompacted(_ memtable: LogMemtable, _ writer: borrowing LogWriter) {
        do throws(FlushFailure) {
            try writer.removeFiles(after: memtable, compacted: true)
        } catch {
            // They only take room; the next change of the log tries again.
            counters.flushFailures.add(1)
        }
    }

    // While a memtable is written, the journal may ask for a segment, and the storage may close.
    private func between(_ journal: JournalWorker) throws(FlushFailure) {
        if mailbox.withLock({ $0.closing }) { throw .closing }
        prepareUrgentSlot(journal)
    }

    private func prepareUrgentSlot(_ journal: JournalWorker) {
        let slot = mailbox.withLock { Self.hasUrgentSlot($0) ? $0.prepares.removeFirst() : nil }
        if let slot { prepare(slot, journal) }
    }

    // Leaves the disk and the processor to those that clients wait for: there are tens of seconds until the next memtable is full,
    // and one takes a second of work. While the journal has no segment, all writes wait for this thread.
    private func rest(_ journal: JournalWorker) {
        guard !journal.awaitsSegment else { return }
        rests.rest { pauseMs in
            guard pauseMs > 0 else { return }
            _ = mailbox.wait(atMostMs: pauseMs) { $0.closing || !$0.prepares.isEmpty || !$0.flushes.isEmpty ? () : nil }
        }
    }

    // Tries until it works; false when the storage closes before. `memtable` is the one that `body` writes.
    private func persist(
        _ memtable: LogMemtable?, _ writer: inout LogWriter, _ reclaimer: SpaceReclaimer,
        _ journal: JournalWorker, _ body: (inout LogWriter) throws(FlushFailure) -> Void
    ) -> Bool {
        var pauseMs = configuration.retryPauseMsMin
        var lacksRoom = false
        while true {
            do throws(FlushFailure) {
                try reserve.lend(if: lacksRoom) { () throws(FlushFailure) in
                    if lacksRoom { makeRoom(for: memtable, &writer, reclaimer) }
                    try body(&writer)
                }
                health.report(.logs, nil)
                return true
            } catch {
                if case .closing = error { return false }
                defer { lacksRoom = error.isFull }
                // The node stays writable if making room is enough.
                if error.isFull, !lacksRoom { continue }
                fail(.logs, error)
            }
            if lacksRoom {
                try? reclaimer.deleteRecords(of: waiting(memtable), &writer)
                if memtable != nil { try? writer.truncateLog() }
                // Deletions need the journal.
                let slot = mailbox.withLock { $0.prepares.isEmpty ? nil : $0.prepares.removeFirst() }
                if let slot { prepare(slot, journal) }
                reserve.refill()
            }
            let isClosing = mailbox.wait(atMostMs: pauseMs) { [lacksRoom] in
                $0.closing ? true : lacksRoom && Self.hasUrgentSlot($0) ? false : nil
            }
            if isClosing == true { return false }
            pauseMs = min(pauseMs * 2, configuration.retryPauseMsMax)
        }
    }

    // Failures are ignored: the attempt that follows reports what is wrong.
    private func makeRoom(for memtable: LogMemtable?, _ writer: inout LogWriter, _ reclaimer: SpaceReclaimer) {
        let sequence = mailbox.withLock { $0.preview?.sequence ?? 0 }
        defer { mailbox.withLock { $0.previewedSequence = max($0.previewedSequence, sequence) } }
        try? reclaimer.deleteRecords(of: waiting(memtable), &writer)
    }

    // The memtables that are durable in the journal and not written, in order and without a gap.
    private func waiting(_ memtable: LogMemtable?) -> [LogMemtable] {
        let (flushes, preview, written) = mailbox.withLock { ($0.flushes, $0.preview?.memtable, $0.writtenGeneration) }
        let memtables = (memtable.map { [$0] } ?? []) + flushes.map(\.memtable)
        guard let preview, preview.generation == (memtables.last?.generation ?? written) + 1 else {
            return memtables
        }
        return memtables + [preview]
    }
}
