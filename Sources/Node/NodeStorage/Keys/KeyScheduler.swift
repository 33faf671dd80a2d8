import NodeCore
import Wire

/// The thread that flushes keys, merges and repairs runs, and counts keys, each in bounded steps.
///
/// A flush goes first, unless merges are far behind. Then each flush is followed by a share of their debt, the next one is late, and
/// `FlushPace` slows the writers to the rate that flushes and merges reach together.
///
/// Work that fails gets a setback and is passed over until its retry, so that it holds up no other.
struct KeyScheduler {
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
    private var setbacks: Setbacks
    private var repairs: RunRepairs
    private var compactor: Compactor
    private var census: ValueCensus?
    /// Why flushes must wait: a range has its most runs, and not even the newer ones can be merged.
    private var flushObstacle: StoreError?
    /// The last memtable whose deletions were written ahead of it.
    private var deletedAheadOf: UInt64 = 0

    private var configuration: StorageConfiguration { context.configuration }
    private var nowMs: UInt64 { StorageCounters.nowMs() }
    private var debtBytes: Int { due.reduce(0) { $0 + $1.inputBytes } }
    /// Up to this debt, merges only use the time that flushes leave.
    private var debtBytesAllowed: Int { 2 * configuration.memtableBytesMax }

    init(_ store: RunStore, worker: KeyWorker, journal: JournalWorker, context: StorageContext) {
        (self.store, self.worker, self.journal, self.context) = (store, worker, journal, context)
        // A range must be able to merge within the reserve.
        let fitting = context.reserve.bytes == 0 ? .max : max(context.reserve.bytes / 4, 16 << 10)
        policy = MergePolicy(rangeBytesMin: min(context.configuration.rangeBytes, fitting))
        (setbacks, compactor) = (Setbacks(context.configuration), Compactor(context.configuration))
        repairs = RunRepairs(context)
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
            let waitMs = min(pollMs, setbacks.nextRetryMs(after: nowMs).map { Int($0 - nowMs) + 1 } ?? .max)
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
            deleteAhead(orders) || isBehind && merge() || flush(orders) || repair(orders) || takeCensus() || merge()
            || checkValues() || count()
        return (orders.version, hasWorked)
    }

    /// Decides which merges are due, and publishes the statistics.
    private mutating func plan(_ orders: KeyWorker.Orders) {
        let snapshot = store.snapshot
        (policy.isIdle, policy.isFull) = (orders.isIdle, context.health.isFull)
        let isOrdered = orders.compactsAfter.map { $0 <= snapshot.generation } ?? false
        repairs.update(from: snapshot)
        if isOrdered { beginCompaction() }
        findObstacles(in: snapshot.trees)
        let rangesLeft = planCompaction(of: snapshot.trees)
        due = policy.due(in: snapshot.trees)
        clearObsoleteSetbacks(in: snapshot.trees)
        let crowded = due.filter {
            snapshot.trees[$0.kind].ranges[$0.ranges.upperBound - 1].runs.count >= MergePolicy.runsPerRangeMax
        }
        flushObstacle =
            crowded.compactMap { if case .mergeNewer = $0.work { setbacks.all[$0.work]?.error } else { nil } }.first
        due = due.filter { setbacks.allows($0.work, nowMs: nowMs) }
        if due.isEmpty { owedBytes = 0 }
        worker.mailbox.withLock { mailbox in
            if isOrdered, mailbox.orders.compactsAfter == orders.compactsAfter { mailbox.orders.compactsAfter = nil }
            mailbox.results.compactionRangesLeft = policy.compaction == nil ? 0 : max(1, rangesLeft)
            (mailbox.results.diskBytes, mailbox.results.debtBytes) = (store.space.diskBytes, debtBytes)
            (mailbox.results.faults, mailbox.results.lost) = (setbacks.faults, (repairs.lostKeys, snapshot.generation))
            mailbox.results.unfreedBytes = store.space.diskBytes - store.space.liveBytes
        }
        let isAwaited = policy.isFull || policy.compaction != nil
        worker.rests.setUrgency(isAwaited ? 1 : Double(debtBytes) / Double(debtBytesAllowed))
    }

    /// An operator's compaction retries every merge at once. It cannot merge a damaged range, and the counter tells the operator so.
    private mutating func beginCompaction() {
        compactor.beginForOperator(nextFile: store.progress.nextFile)
        setbacks.clear { if case .merge = $0 { true } else { false } }
        context.counters.mergeFailures.add(UInt64(repairs.targets.count))
    }

    /// Returns the ranges that the present round has yet to merge, without those that have an obstacle.
    private mutating func planCompaction(of trees: RunTrees) -> Int {
        func rangesLeft() -> Int {
            guard let round = compactor.round else { return 0 }
            return trees.identifiedRanges.count { round.includes($0.range) && policy.obstacles[$0.id] == nil }
        }
        while rangesLeft() == 0, !store.space.hasGarbage {
            let reserve = context.reserve
            compactor.beginNextRound(
                in: store, isFull: policy.isFull, roomBytes: reserve.roomBytes - reserve.bytes / 2, nowMs: nowMs)
            if compactor.round == nil { break }
        }
        policy.compaction = compactor.round
        return rangesLeft()
    }

    // MARK: Setbacks

    private mutating func findObstacles(in trees: RunTrees) {
        policy.obstacles = [:]
        guard !setbacks.all.isEmpty || !repairs.targets.isEmpty else { return }
        for (id, range) in trees.identifiedRanges where !range.runs.isEmpty {
            if let damaged = range.runs.lastIndex(where: repairs.isDamaged) {
                policy.obstacles[id] = .setAside(runs: damaged + 1)
                setbacks.clear { $0 == .merge(id) || $0 == .count(id) }
            } else if let setback = setbacks.all[.merge(id)] {
                let runs = max(1, range.runs.count { $0.extent.file < setback.nextFile })
                policy.obstacles[id] =
                    nowMs < setback.retryAtMs ? .setAside(runs: runs) : setback.error.isFull ? nil : .retry
            }
        }
    }

    private mutating func clearObsoleteSetbacks(in trees: RunTrees) {
        guard !setbacks.all.isEmpty else { return }
        let dueWork = Set(due.map(\.work))
        let uncounted = Set(trees.identifiedRanges.filter { !$0.range.isCounted }.map(\.id))
        setbacks.clear { [policy, repairs] work in
            switch work {
            case .merge(let id), .mergeNewer(let id): policy.obstacles[id] == nil && !dueWork.contains(.merge(id))
            case .count(let id): !uncounted.contains(id)
            case .repair(let run): !repairs.targets.contains { $0.run == run }
            case .deletions: !policy.isFull
            case .flush, .free, .census: false
            }
        }
    }

    /// Records one failed attempt. The runs are as they were, so the node goes on serving.
    private mutating func setBack(_ failed: [KeyWork], after error: StoreError) {
        if failed == [.flush] { context.counters.flushFailures.add(1) } else { context.counters.mergeFailures.add(1) }
        var logged: KeyWork?
        for work in failed where setbacks.record(error, of: work, nextFile: store.progress.nextFile, nowMs: nowMs) {
            logged = work
        }
        if let logged { context.log.add("cannot \(logged.action), and will retry: \(error)") }
    }

    private mutating func freeGarbage() {
        let retried = setbacks.all.keys.compactMap { work -> String? in
            if case .free(let path) = work, setbacks.allows(work, nowMs: nowMs) { path } else { nil }
        }
        guard store.space.hasGarbage || !retried.isEmpty else { return }
        do throws(DiskError) {
            // A hole can take as long as a write, so steps are short until garbage piles up. Then they outpace the flushes.
            let isUrgent = policy.isFull || store.space.diskBytes > store.space.liveBytes / 4 * 5
            try store.freeGarbage(bytesMax: configuration.memtableBytesMax * 2 / (isUrgent ? 1 : 16))
            for path in retried {
                try store.freeDeferredGarbage(at: path)
                setbacks.clear(.free(path: path))
            }
        } catch { setBack([.free(path: error.path)], after: error.storeError) }
        context.reserve.refill()
    }

    // MARK: Flushes

    private mutating func flush(_ orders: KeyWorker.Orders) -> Bool {
        guard let flush = orders.flushes.first, setbacks.allows(.flush, nowMs: nowMs) else { return false }
        let beganNs = StorageCounters.now()
        var memtable = flush.memtable
        // A value that the journal has deleted since needs no room.
        if let later = orders.preview?.memtable, later.generation > memtable.generation {
            for entry in later.entries where !entry.state.hasValue && memtable.contains(entry.key) {
                memtable.update(entry.key, entry.state)
            }
        }
        do throws(StoreError) {
            if let flushObstacle { throw flushObstacle }
            // A large flush leaves half of the reserve to the merges that carry out deletions.
            let sparedBytes = memtable.flushBytes > context.reserve.bytes / 4 ? context.reserve.bytes / 2 : 0
            try write(memtable, generation: memtable.generation, sparing: sparedBytes) { $0.journalUse = flush.use }
        } catch {
            context.health.report(.keys, StorageHealth.Fault(reason: error.description, isFull: error.isFull))
            setBack([.flush], after: error)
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
        setbacks.clear(.flush)
        repairs.recordFlush(of: memtable)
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
    ///
    /// A finished preview admits more deletions, whose journal takes the room that merges need. After a failure the preview therefore
    /// stays open until merges have freed what they can.
    private mutating func deleteAhead(_ orders: KeyWorker.Orders) -> Bool {
        let expectsRoom = store.space.hasGarbage || !due.isEmpty
        if expectsRoom, setbacks.all[.deletions] != nil { return false }
        let snapshot = store.snapshot
        var waiting = orders.flushes.map(\.memtable).filter {
            policy.isFull && setbacks.all[.flush] != nil && $0.generation > deletedAheadOf
        }
        let lastGeneration = waiting.last?.generation ?? deletedAheadOf
        let preview = orders.preview.flatMap { $0.sequence > worker.results.previewedSequence ? $0 : nil }
        if let preview { waiting.append(preview.memtable) }
        var deletions = Memtable(generation: 0)
        for entry in waiting.filter({ $0.generation > snapshot.generation }).flatMap(\.entries)
        where !entry.state.hasValue && (try? snapshot.state(entry.key, omitsValue: true))?.hasValue == true {
            deletions.update(entry.key, entry.state)
        }
        deletions.sort()
        var isWritten = false
        do throws(StoreError) {
            if !deletions.isEmpty {
                try write(deletions)
                setbacks.clear(.deletions)
                isWritten = true
            }
        } catch {
            setBack([.deletions], after: error)
            if expectsRoom { return false }
        }
        deletedAheadOf = lastGeneration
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
        guard !due.isEmpty else { return false }
        let (beganNs, roomBytes) = (StorageCounters.now(), context.reserve.roomBytes)
        var chosen: [Merge] = []
        var (inputBytes, outputBytes) = (0, 0)
        for merge in due where inputBytes < policy.rangeBytesMin && outputBytes + merge.outputBytes <= roomBytes {
            chosen.append(merge)
            (inputBytes, outputBytes) = (inputBytes + merge.inputBytes, outputBytes + merge.outputBytes)
        }
        guard !chosen.isEmpty else {
            guard !store.space.hasGarbage else { return false }
            setBack(due.map(\.work), after: .full("too little is free in \(configuration.directory) to merge keys"))
            return true
        }
        // A merge that frees space must not fail for the values that it could move along.
        let round = policy.compaction.flatMap { outputBytes + $0.valueBytes <= roomBytes ? $0 : nil }
        let sparseFiles = store.space.sparseFiles.union(round?.files ?? [])
        var underWay: KeyWork?
        let bytes: Int
        do throws(StoreError) {
            bytes = try edit(needing: outputBytes + (round?.valueBytes ?? 0)) { edit, writer throws(StoreError) in
                // From the last range on, so that a split renumbers none that is still to come.
                for merge in chosen.sorted(by: { $0.ranges.lowerBound > $1.ranges.lowerBound }) {
                    underWay = merge.work
                    let rangeBytes = policy.rangeBytes(of: edit.trees[merge.kind])
                    try edit.merge(merge, rangeBytes: rangeBytes, sparseFiles: sparseFiles, &writer)
                }
                underWay = nil
            }
        } catch {
            setBack(underWay.map { [$0] } ?? chosen.map(\.work), after: error)
            return true
        }
        for merge in chosen { setbacks.clear(merge.work) }
        owedBytes -= inputBytes
        context.counters.merges.add(UInt64(chosen.count))
        context.counters.mergedBytes.add(UInt64(bytes))
        context.counters.mergeNs.add(StorageCounters.now() - beganNs)
        return true
    }

    private mutating func repair(_ orders: KeyWorker.Orders) -> Bool {
        let target = repairs.targets.first {
            repairs.hasWork(for: $0, nowMs: nowMs) && setbacks.allows(.repair($0.run), nowMs: nowMs)
        }
        guard let target, context.damage.found == nil else { return false }
        let snapshot = store.snapshot
        do throws(StoreError) {
            guard let repair = try repairs.advance(target, in: snapshot, vitalKeys: orders.vitalKeys, nowMs: nowMs)
            else { return true }
            _ = try edit(needing: snapshot.trees[target.kind].ranges[target.range].runBytes) {
                edit, writer throws(StoreError) in
                try edit.rewrite(range: target.range, of: target.kind, by: repair, &writer)
            }
            context.counters.rangesRepaired.add(1)
            context.log.add("has repaired the damaged keys of \(snapshot.files.path(target.run.file)): check its disk")
        } catch { setBack([.repair(target.run)], after: error) }
        return true
    }

    private mutating func takeCensus() -> Bool {
        let begun = census.take()
        guard repairs.targets.isEmpty, setbacks.allows(.census, nowMs: nowMs),
            var next = begun ?? ValueCensus(store.snapshot, space: store.space)
        else { return false }
        do throws(StoreError) {
            if let bytes = try next.advance() {
                _ = try edit(needing: 0) { edit, _ in edit.unclaimedBytes = bytes }
                setbacks.clear(.census)
            } else {
                census = next
            }
        } catch { setBack([.census], after: error) }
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
        guard policy.isFull || policy.isIdle else { return false }
        let uncounted = store.snapshot.trees.keys.ranges.enumerated()
            .filter { !$1.isCounted && !$1.runs.contains(where: repairs.isDamaged) }
            .map { (range: $0, work: KeyWork.count(RangeID(kind: .keys, lower: $1.lower))) }
            .filter { setbacks.allows($0.work, nowMs: nowMs) }
        guard !uncounted.isEmpty else { return false }
        let endMs = nowMs + Self.countMsMax
        var underWay: KeyWork?
        do throws(StoreError) {
            _ = try edit(needing: 0) { edit, _ throws(StoreError) in
                for (range, work) in uncounted {
                    underWay = work
                    try edit.count(range: range)
                    if nowMs >= endMs { break }
                }
                underWay = nil
            }
        } catch { setBack(underWay.map { [$0] } ?? uncounted.map(\.work), after: error) }
        return true
    }
}

extension RunTrees {
    fileprivate var identifiedRanges: [(id: RangeID, range: KeyRange)] {
        TreeKind.allCases.flatMap { kind in self[kind].ranges.map { (RangeID(kind: kind, lower: $0.lower), $0) } }
    }
}
