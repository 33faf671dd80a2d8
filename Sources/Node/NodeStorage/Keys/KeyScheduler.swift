import NodeCore
import Wire

/// The thread that flushes keys, merges runs, counts keys and converts old ones, each in bounded steps.
///
/// A flush goes first, unless merges are far behind. Then each flush is followed by a share of their debt, the next one is late, and
/// `FlushPace` slows the writers to the rate that flushes and merges reach together.
struct KeyScheduler {
    /// When work that has failed is tried again.
    private struct Retry {
        var failures = 0
        var atMs: UInt64 = 0

        var isDue: Bool { StorageCounters.nowMs() >= atMs }

        mutating func fail(_ configuration: StorageConfiguration) {
            let pauseMs = min(configuration.retryPauseMsMin << min(failures, 16), configuration.retryPauseMsMax)
            self = Retry(failures: failures + 1, atMs: StorageCounters.nowMs() + UInt64(pauseMs))
        }
    }

    /// Room for a commit of the catalog.
    private static let commitBytes = 32 << 10
    private static let countMsMax: UInt64 = 50
    /// How often the thread looks whether readers have left a snapshot, and whether the disk has changed, in milliseconds.
    private static let pollMs = (garbage: 10, idle: 1_000)

    private let store: RunStore
    private let worker: KeyWorker
    private let journal: JournalWorker
    private let context: StorageContext
    private var policy: MergePolicy
    private var due: [Merge] = []
    /// Bytes that merges must read before the next flush.
    private var owedBytes = 0
    private var retries = (flush: Retry(), merge: Retry(), free: Retry(), count: Retry(), conversion: Retry())
    /// The last memtable whose deletions were written ahead of it.
    private var deletedAheadOf: UInt64 = 0
    private var conversionMissingBytes = 0

    private var configuration: StorageConfiguration { context.configuration }
    private var debtBytes: Int { due.reduce(0) { $0 + $1.inputBytes } }
    /// Up to this debt, merges only use the time that flushes leave.
    private var debtBytesAllowed: Int { 2 * configuration.memtableBytesMax }

    init(_ store: RunStore, worker: KeyWorker, journal: JournalWorker, context: StorageContext) {
        (self.store, self.worker, self.journal, self.context) = (store, worker, journal, context)
        // A range must be able to merge within the reserve.
        let fitting = context.reserve.bytes == 0 ? .max : max(context.reserve.bytes / 4, 16 << 10)
        policy = MergePolicy(rangeBytesMin: min(context.configuration.rangeBytes, fitting))
    }

    /// Returns when the storage closes. What it leaves is in the journal.
    mutating func run() {
        while let (version, hasWorked) = step() {
            if hasWorked {
                context.notice.news()
                continue
            }
            let nowMs = StorageCounters.nowMs()
            let pollMs = store.space.hasGarbage ? Self.pollMs.garbage : Self.pollMs.idle
            let waitMs = [retries.flush, retries.merge, retries.count, retries.conversion].filter { $0.atMs >= nowMs }
                .reduce(pollMs) { min($0, Int($1.atMs - nowMs) + 1) }
            _ = worker.mailbox.wait(atMostMs: waitMs) { $0.orders.version == version ? nil : () }
        }
        store.close()
    }

    /// Does the most urgent piece of work. Returns the version of the orders that it saw, or nil when the storage closes.
    private mutating func step() -> (Int, Bool)? {
        _ = worker.mailbox.withLock { exchange(&$0.orders.discarded, with: []) }
        let orders = worker.mailbox.withLock { $0.orders }
        guard !orders.isClosing else { return nil }
        guard !configuration.isOffline else { return (orders.version, false) }
        worker.rests.beginWork()
        freeGarbage()
        plan(orders)
        let isBehind =
            owedBytes > 0 || store.snapshot.trees.ranges.contains { $0.runs.count >= MergePolicy.runsPerRangeMax }
        let hasWorked =
            deleteAhead(orders) || isBehind && merge() || flush(orders) || merge() || checkValues() || count()
            || convert()
        return (orders.version, hasWorked)
    }

    /// Decides which merges are due, and publishes the statistics.
    private mutating func plan(_ orders: KeyWorker.Orders) {
        let snapshot = store.snapshot
        (policy.isIdle, policy.isFull) = (orders.isIdle, context.health.isFull)
        policy.keepsMarkers = snapshot.legacy != nil
        let isOrdered = orders.compactsAfter.map { $0 <= snapshot.generation } ?? false
        if isOrdered || policy.compaction == nil && store.space.needsCompaction {
            policy.compaction = .init(beforeFile: store.progress.nextFile, movesAll: !store.space.hasHoles)
        }
        let rangesLeft = policy.compaction.map { snapshot.trees.ranges.count(where: $0.includes) } ?? 0
        if rangesLeft == 0, !store.space.hasGarbage { policy.compaction = nil }
        due = policy.due(in: snapshot.trees)
        if due.isEmpty { owedBytes = 0 }
        let percent = snapshot.legacy.map { Int(100 * (store.progress.convertedRow ?? 0) / ($0.lastRow + 1)) }
        worker.mailbox.withLock { mailbox in
            if isOrdered, mailbox.orders.compactsAfter == orders.compactsAfter { mailbox.orders.compactsAfter = nil }
            mailbox.results.compactionRangesLeft = policy.compaction == nil ? 0 : max(1, rangesLeft)
            (mailbox.results.diskBytes, mailbox.results.debtBytes) = (store.space.diskBytes, debtBytes)
            mailbox.results.unfreedBytes = store.space.diskBytes - store.space.liveBytes
            (mailbox.results.conversionPercent, mailbox.results.conversionMissingBytes) = (
                percent, conversionMissingBytes
            )
        }
        let isAwaited = policy.isFull || policy.compaction != nil
        worker.rests.setUrgency(isAwaited ? 1 : Double(debtBytes) / Double(debtBytesAllowed))
    }

    private mutating func freeGarbage() {
        guard store.space.hasGarbage, retries.free.isDue else { return }
        do throws(StoreError) {
            // A hole can take as long as a write, so steps are short until garbage piles up. Then they outpace the flushes.
            let isUrgent = policy.isFull || store.space.diskBytes > store.space.liveBytes / 4 * 5
            try store.freeGarbage(bytesMax: configuration.memtableBytesMax * 2 / (isUrgent ? 1 : 16))
            retries.free = Retry()
        } catch {
            context.counters.mergeFailures.add(1)
            retries.free.fail(configuration)
        }
        context.reserve.refill()
    }

    // MARK: Flushes

    private mutating func flush(_ orders: KeyWorker.Orders) -> Bool {
        guard let flush = orders.flushes.first, retries.flush.isDue else { return false }
        let beganNs = StorageCounters.now()
        var memtable = flush.memtable
        // A value that the journal has deleted since needs no room.
        if let later = orders.preview?.memtable, later.generation > memtable.generation {
            for entry in later.entries where !entry.state.hasValue && memtable.contains(entry.key) {
                memtable.update(entry.key, entry.state)
            }
        }
        do throws(StoreError) {
            // A large flush leaves half of the reserve to the merges that carry out deletions.
            let sparedBytes = memtable.flushBytes > context.reserve.bytes / 4 ? context.reserve.bytes / 2 : 0
            try write(memtable, generation: memtable.generation, sparing: sparedBytes) { $0.journalUse = flush.use }
        } catch {
            context.counters.flushFailures.add(1)
            context.health.report(.keys, StorageHealth.Fault(reason: error.description, isFull: error.isFull))
            retries.flush.fail(configuration)
            // A compaction that waits for this flush has failed with it.
            if orders.compactsAfter != nil {
                context.counters.mergeFailures.add(1)
                worker.mailbox.withLock { $0.orders.compactsAfter = nil }
            }
            return true
        }
        worker.mailbox.withLock { mailbox in
            mailbox.orders.flushes.removeFirst()
            if mailbox.orders.preview?.memtable.generation ?? 0 <= flush.memtable.generation {
                mailbox.orders.preview = nil
            }
        }
        retries.flush = Retry()
        owedBytes = (debtBytes - debtBytesAllowed) / 3
        context.health.report(.keys, nil)
        context.counters.flushes.add(memtable.isEmpty ? 0 : 1)
        context.counters.flushedRegisters.add(UInt64(memtable.entries.count))
        context.counters.flushNs.add(StorageCounters.now() - beganNs)
        journal.freed(upTo: flush.use, by: .keys)
        return true
    }

    /// Writes the deletions of memtables that wait on a full disk, so that merges can make room for them. The memtables are durable
    /// in the journal, and hide these rows until they are flushed.
    private mutating func deleteAhead(_ orders: KeyWorker.Orders) -> Bool {
        let snapshot = store.snapshot
        var waiting = orders.flushes.map(\.memtable).filter {
            policy.isFull && retries.flush.failures > 0 && $0.generation > deletedAheadOf
        }
        deletedAheadOf = waiting.last?.generation ?? deletedAheadOf
        let preview = orders.preview.flatMap { $0.sequence > worker.results.previewedSequence ? $0 : nil }
        if let preview { waiting.append(preview.memtable) }
        var deletions = Memtable(generation: 0)
        for entry in waiting.filter({ $0.generation > snapshot.generation }).flatMap(\.entries)
        where !entry.state.hasValue && (try? snapshot.stateInRuns(entry.key, omitsValue: true))?.hasValue == true {
            deletions.update(entry.key, entry.state)
        }
        deletions.sort()
        let isWritten = !deletions.isEmpty && (try? write(deletions)) != nil
        if let preview { worker.mailbox.withLock { $0.results.previewedSequence = preview.sequence } }
        return isWritten
    }

    private func write(
        _ memtable: Memtable, generation: UInt64? = nil, sparing sparedBytes: Int = 0,
        _ advance: (inout RunCatalog.Progress) -> Void = { _ in }
    ) throws(StoreError) {
        let runs = min(2 * memtable.entries.count, store.snapshot.trees.ranges.count)
        let needed = memtable.registerBytes + runs * Extent.alignment + sparedBytes
        let bytes = try edit(needing: needed, generation: generation) { edit, writer throws(StoreError) in
            try MemtableFlush.write(memtable, to: &edit, &writer)
            advance(&edit.progress)
        }
        context.counters.flushedKeyBytes.add(UInt64(bytes))
    }

    /// Makes an edit, with the reserve if necessary. One that cannot fit is not begun, because it would take the room of deletions.
    private func edit(
        needing bytes: Int, generation: UInt64? = nil,
        _ body: (inout TreeEdit, inout RunWriter) throws(StoreError) -> Void
    ) throws(StoreError) -> Int {
        guard bytes <= context.reserve.roomBytes else {
            throw .full("too little is free in \(configuration.directory) to write keys")
        }
        let ownFlushes = generation == nil ? 0 : 1
        let rest = { [worker, journal] () throws(StoreError) in
            var isClosing = false
            worker.rests.rest { pauseMs in
                isClosing =
                    worker.mailbox.wait(atMostMs: pauseMs) { mailbox in
                        let isAwaited =
                            pauseMs == 0 || mailbox.orders.flushes.count > ownFlushes || journal.awaitsSegment
                        return mailbox.orders.isClosing ? true : isAwaited ? false : nil
                    } == true
            }
            if isClosing { throw StoreError.io("the storage is closing") }
        }
        let isScarce = context.reserve.freeBytes ?? .max < 2 * bytes + Self.commitBytes
        return try context.reserve.lend(if: isScarce) { () throws(StoreError) in
            try store.edit(generation: generation, rest: rest, body)
        }
    }

    // MARK: Work between flushes

    /// Carries out the most urgent merges that fit. Small ones share a file and a commit.
    private mutating func merge() -> Bool {
        guard !due.isEmpty, retries.merge.isDue else { return false }
        let (beganNs, roomBytes) = (StorageCounters.now(), context.reserve.roomBytes)
        var chosen: [Merge] = []
        var (inputBytes, outputBytes) = (0, 0)
        for merge in due where inputBytes < policy.rangeBytesMin && outputBytes + merge.outputBytes <= roomBytes {
            chosen.append(merge)
            (inputBytes, outputBytes) = (inputBytes + merge.inputBytes, outputBytes + merge.outputBytes)
        }
        guard !chosen.isEmpty else { return store.space.hasGarbage ? false : failMerge() }
        let sparseFiles = store.space.sparseFiles
        let bytes = try? edit(needing: outputBytes) { edit, writer throws(StoreError) in
            // From the last range on, so that a split renumbers none that is still to come.
            for merge in chosen.sorted(by: { $0.ranges.lowerBound > $1.ranges.lowerBound }) {
                let rangeBytes = policy.rangeBytes(of: edit.trees[merge.kind])
                try edit.merge(merge, rangeBytes: rangeBytes, sparseFiles: sparseFiles, &writer)
            }
        }
        guard let bytes else { return failMerge() }
        retries.merge = Retry()
        owedBytes -= inputBytes
        context.counters.merges.add(UInt64(chosen.count))
        context.counters.mergedBytes.add(UInt64(bytes))
        context.counters.mergeNs.add(StorageCounters.now() - beganNs)
        return true
    }

    /// The runs are as they were, so the node goes on serving and flushing. Returns true.
    private mutating func failMerge() -> Bool {
        context.counters.mergeFailures.add(1)
        retries.merge.fail(configuration)
        policy.compaction = nil
        return true
    }

    private func checkValues() -> Bool {
        guard var check = worker.mailbox.withLock({ $0.orders.valuesToCheck.take() }) else { return false }
        let (snapshot, endMs) = (store.snapshot, StorageCounters.nowMs() + Self.countMsMax)
        while StorageCounters.nowMs() < endMs, let key = check.keys.popLast() {
            // A key that cannot be read stays as assumed.
            if (try? snapshot.state(key, omitsValue: true)?.hasValue ?? false) == false { check.withoutValue += 1 }
        }
        worker.mailbox.withLock { [check] mailbox in
            guard !check.keys.isEmpty else {
                mailbox.results.checkedValues = check
                return
            }
            mailbox.orders.valuesToCheck = mailbox.orders.valuesToCheck ?? check
        }
        return true
    }

    private mutating func count() -> Bool {
        let ranges = store.snapshot.trees.keys.ranges
        let uncounted = ranges.indices.filter { !ranges[$0].isCounted }
        guard policy.isFull || policy.isIdle && !policy.keepsMarkers, !uncounted.isEmpty, retries.count.isDue else {
            return false
        }
        let endMs = StorageCounters.nowMs() + Self.countMsMax
        let bytes = try? edit(needing: 0) { edit, _ throws(StoreError) in
            for range in uncounted {
                try edit.count(range: range)
                if StorageCounters.nowMs() >= endMs { break }
            }
        }
        if bytes == nil { retries.count.fail(configuration) } else { retries.count = Retry() }
        return true
    }

    /// Flushes a batch of unconverted keys, if the disk has room for all that follow at the size of these.
    private mutating func convert() -> Bool {
        let snapshot = store.snapshot
        guard let legacy = snapshot.legacy, let row = store.progress.convertedRow, retries.conversion.isDue else {
            return false
        }
        do throws(StoreError) {
            // While it waits for room, a small sample is enough to see whether keys were deleted.
            let bytesMax = configuration.memtableBytesMax / (conversionMissingBytes > 0 ? 64 : 2)
            let batch = try legacy.batch(afterRow: row, bytesMax: bytesMax, missingFrom: snapshot)
            let batches = batch.lastRow.map { Double(legacy.lastRow - row) / Double($0 - row) } ?? 1
            let batchBytes = batch.memtable.registerBytes
            // The estimate decides, but it changes with every batch. An operator is told the bound, which is enough to finish.
            let boundBytes = max(batchBytes, legacy.bytes - store.space.diskBytes)
            let estimatedBytes = min(boundBytes, Int(Double(batchBytes) * batches))
            let spareBytes = (context.reserve.freeBytes ?? .max) - 2 * context.reserve.bytes
            let hasRoom = estimatedBytes - context.reserve.bytes / 4 <= max(0, spareBytes)
            conversionMissingBytes = hasRoom ? 0 : boundBytes - spareBytes
            if hasRoom {
                try write(batch.memtable) { $0.convertedRow = batch.lastRow }
                retries.conversion = Retry()
                return true
            }
        } catch { context.counters.mergeFailures.add(1) }
        retries.conversion.fail(configuration)
        return true
    }
}
