import DequeModule
import NodeCore
import Wire

/// A log as the node's loop sees it: the newest batches in memory, where the older ones can be found, and its facts.
struct LogState {
    /// A batch that is not in its partition's files yet.
    struct Recent {
        var batch: RecordBatch
        /// The memtable that holds it.
        let generation: UInt64
    }

    /// The log's facts.
    var facts: LogFacts
    /// The offset behind its last batch.
    var endOffset: Offset
    /// Where its epochs begin.
    var epochs: [EpochStart] = []
    /// When its last batch was appended by the primary, in milliseconds since 1970.
    var appendedMs: UInt64 = 0
    /// The last batches of each producer.
    var producers = ProducerTable()
    /// Bytes of its batches in files, as of the last memtable that was written.
    var indexedBytes: UInt64 = 0
    /// What is in memory, in order.
    var recent: Deque<Recent> = []
    /// Batches that are not in the partition's files yet as compaction has left them. Its gaps also hide batches of `recent`.
    var compacted = CompactedBatches()
    /// The memtable in which it came to be; 0 when SQLite had it at start. Until that one is written, what SQLite says
    /// is of an earlier log of the same partition.
    var generation: UInt64
    /// The offsets of the batches in its files that were found damaged and are not repaired.
    var damaged = RangeSet<Offset>()

    /// Offsets below this are to be looked for in files.
    var recentStart: Offset { recent.first?.batch.baseOffset ?? endOffset }

    /// As SQLite keeps it.
    var summary: LogSummary {
        LogSummary(
            facts: facts, endOffset: endOffset, epochs: epochs, indexedBytes: indexedBytes, appendedMs: appendedMs,
            producers: producers)
    }

    /// Marks of the batches in memory that begin below `limit`, in order.
    func recentMarks(below limit: Offset) -> some BidirectionalCollection<BatchMark> {
        var low = 0
        var high = recent.count
        while low < high {
            let middle = (low + high) / 2
            if recent[middle].batch.baseOffset < limit { low = middle + 1 } else { high = middle }
        }
        return recent[0..<low].lazy.map { BatchMark($0.batch) }
    }

    /// Bytes of the batches in memory that begin at `from` or behind it, and below `limit`.
    func recentBytes(from: Offset, limit: Offset) -> UInt64 {
        recent.reduce(0) {
            let base = $1.batch.baseOffset
            guard base >= from, base < limit else { return $0 }
            guard let gap = compacted.gap(holding: base) else { return $0 + UInt64($1.batch.encodedCount) }
            return gap.baseOffset == base ? $0 + UInt64(gap.encodedCount) : $0
        }
    }

    /// Consecutive batches that wait to replace those in the files, from the one that begins at `from` on: the first one, and then
    /// those that begin below `limit` as far as `bytes` goes.
    func replacements(from: Offset, limit: Offset, bytes: Int) -> [RecordBatch] {
        var found: [RecordBatch] = []
        var (next, left) = (from, bytes)
        while next < limit, let batch = compacted[next], found.isEmpty || batch.encodedCount <= left {
            found.append(batch)
            (next, left) = (batch.endOffset, left - batch.encodedCount)
        }
        return found
    }

    /// By how much the batches in files will have changed in bytes when they are written as compaction has left them: those
    /// that begin at `from` or behind it, and below `limit`.
    func compactedDifference(
        _ index: LogIndexReader, _ partition: PartitionID, from: Offset, limit: Offset
    ) throws(SQLiteError) -> Int64 {
        try index.growth(by: compactedInFiles(from: from, limit: limit), of: partition)
    }

    /// What compaction has left of batches that are still whole in the files, that begin at `from` or after it and below `limit`, in
    /// order.
    func compactedInFiles(from: Offset, limit: Offset) -> [RecordBatch] {
        compacted.batches.filter {
            $0.baseOffset >= from && $0.baseOffset < min(limit, recentStart) && $0.endOffset > facts.firstOffset
        }.sorted { $0.baseOffset < $1.baseOffset }.map { $0.clipped(below: min(limit, recentStart)) }
    }

    /// Batches in memory from the one that holds `from` on, that begin below `limit`, as far as `bytes` goes; the first
    /// is taken in any case when `first` says so.
    func recentBatches(from: Offset, limit: Offset, bytes: Int, first: Bool, into batches: inout [RecordBatch]) {
        var low = 0
        var high = recent.count
        while low < high {
            let middle = (low + high) / 2
            if recent[middle].batch.endOffset <= from { low = middle + 1 } else { high = middle }
        }
        var left = bytes
        for index in low..<recent.count {
            let batch = recent[index].batch
            guard batch.baseOffset < limit, batch.encodedCount <= left || (first && index == low) else { return }
            batches.append(batch)
            left -= batch.encodedCount
        }
    }
}

/// All logs of a node.
struct LogTable {
    /// The logs by partition.
    private(set) var logs: [PartitionID: LogState] = [:]
    /// Bytes of batches in memory.
    private(set) var recentBytes = 0

    /// No logs.
    init() {}

    /// Bytes of all batches, in memory and in files; those that were cut off count until the background has them out.
    var bytes: Int { logs.values.reduce(recentBytes) { $0 + Int($1.indexedBytes) } }

    /// Takes a log that SQLite has.
    mutating func restore(_ partition: PartitionID, _ summary: LogSummary) {
        logs[partition] = LogState(
            facts: summary.facts, endOffset: summary.endOffset, epochs: summary.epochs,
            appendedMs: summary.appendedMs, producers: summary.producers, indexedBytes: summary.indexedBytes,
            generation: 0)
    }

    /// Makes a log's files outlive its renewal.
    mutating func markDamaged(_ offsets: Range<Offset>, of partition: PartitionID) {
        logs[partition]?.damaged.insert(contentsOf: offsets)
    }

    /// What speaks against an entry; nil when it can be applied.
    func objection(to entry: JournalEntry) -> String? {
        guard case .append(let partition, let batches) = entry else { return nil }
        guard let log = logs[partition] else { return "batches for partition \(partition), which has no log" }
        var end = log.endOffset
        for batch in batches {
            guard batch.baseOffset >= end else {
                return "a batch at \(batch.baseOffset) for partition \(partition), whose log ends at \(end)"
            }
            end = batch.endOffset
        }
        return nil
    }

    /// Applies an entry of a log, here and in the memtable. Entries of other kinds do nothing.
    mutating func apply(_ entry: JournalEntry, to memtable: inout LogMemtable) {
        switch entry {
        case .register, .forget, .fact: break
        case .append(let partition, let batches): append(batches, to: partition, &memtable)
        case .compact(let partition, let batches):
            guard logs[partition] != nil else { return }
            for batch in batches { logs[partition]?.compact(batch, in: memtable.generation, recentBytes: &recentBytes) }
            memtable.logs[partition, default: LogDelta()].compact(batches)
            memtable.hasDeletions = true
            memtable.addLogBytes(
                LogTable.deltaBytes + batches.reduce(0) { $0 + $1.encodedCount + LogTable.batchBytes })
        case .truncate(let partition, let from):
            guard logs[partition] != nil else { return }
            logs[partition]?.truncate(from: from, dropped: &recentBytes)
            memtable.logs[partition, default: LogDelta()].truncate(from: from)
            memtable.addLogBytes(LogTable.deltaBytes)
        case .log(let partition, let facts):
            if facts.firstOffset > logs[partition]?.facts.firstOffset ?? .max { memtable.hasDeletions = true }
            set(facts, of: partition, generation: memtable.generation)
            if memtable.logs[partition] == nil { memtable.logs[partition] = LogDelta() }
            memtable.addLogBytes(LogTable.deltaBytes)
        case .producers(let partition, let positions):
            guard logs[partition] != nil else { return }
            for position in positions { logs[partition]?.producers.add(position) }
            if memtable.logs[partition] == nil { memtable.logs[partition] = LogDelta() }
            memtable.addLogBytes(LogTable.deltaBytes + positions.count * ProducerPosition.encodedBytes)
        case .remove(let partition):
            guard let log = logs.removeValue(forKey: partition) else { return }
            for recent in log.recent { recentBytes -= recent.batch.encodedCount }
            memtable.logs[partition, default: LogDelta()].remove()
            memtable.hasDeletions = true
            memtable.addLogBytes(LogTable.deltaBytes)
        case .renew(let partition, let facts):
            if let log = logs[partition], !log.damaged.isEmpty, let epoch = log.epochs.last?.epoch {
                memtable.logs[partition, default: LogDelta()].damagedEnd = LogEnd(offset: log.endOffset, epoch: epoch)
            }
            apply(.remove(partition), to: &memtable)
            apply(.log(partition, facts), to: &memtable)
        }
    }

    /// Replaces a log's producers. The next flush stores them, and a table that has halved brings that flush forward.
    mutating func setProducers(_ table: ProducerTable, of partition: PartitionID, in memtable: inout LogMemtable) {
        guard let count = logs[partition]?.producers.count else { return }
        logs[partition]?.producers = table
        if 2 * table.count < count { memtable.hasDeletions = true }
        if memtable.logs[partition] == nil { memtable.logs[partition] = LogDelta() }
    }

    /// Completes a memtable that is about to be handed on: the state of each log that it touches.
    func summarize(_ memtable: inout LogMemtable) {
        for partition in memtable.logs.keys { memtable.logs[partition]?.summary = logs[partition]?.summary }
    }

    /// A memtable was written: its batches are in files now.
    mutating func flushed(_ memtable: LogMemtable, indexedBytes: [PartitionID: UInt64]) {
        for partition in memtable.logs.keys {
            guard var log = logs.removeValue(forKey: partition) else { continue }
            while let first = log.recent.first, first.generation <= memtable.generation {
                recentBytes -= first.batch.encodedCount
                log.recent.removeFirst()
            }
            log.compacted.removeFlushed(through: memtable.generation)
            if let bytes = indexedBytes[partition], log.generation <= memtable.generation { log.indexedBytes = bytes }
            logs[partition] = log
        }
    }

    private mutating func append(_ batches: [RecordBatch], to partition: PartitionID, _ memtable: inout LogMemtable) {
        guard !batches.isEmpty else { return }
        var added = 0
        for batch in batches {
            logs[partition]?.append(batch, generation: memtable.generation)
            added += batch.encodedCount
        }
        recentBytes += added
        memtable.logs[partition, default: LogDelta()].batches.append(contentsOf: batches)
        memtable.addLogBytes(added + batches.count * LogTable.batchBytes)
    }

    private mutating func set(_ facts: LogFacts, of partition: PartitionID, generation: UInt64) {
        guard logs[partition] != nil else {
            logs[partition] = LogState(facts: facts, endOffset: facts.firstOffset, generation: generation)
            return
        }
        logs[partition]?.set(facts)
    }

    // What a batch takes in memory beside its bytes, and what a change of a log does.
    private static let batchBytes = 128
    private static let deltaBytes = 64
}

extension LogState {
    fileprivate mutating func append(_ batch: RecordBatch, generation: UInt64) {
        if epochs.last?.epoch != batch.epoch { epochs.append(EpochStart(epoch: batch.epoch, start: batch.baseOffset)) }
        endOffset = batch.endOffset
        appendedMs = max(appendedMs, batch.appendedMs)
        producers.append(batch)
        recent.append(Recent(batch: batch, generation: generation))
    }

    // One that is in memory alone goes to the files as it is then; of any other, what comes from the files, or will come
    // from there once a memtable that waits is written, is what it was before.
    fileprivate mutating func compact(_ batch: RecordBatch, in generation: UInt64, recentBytes: inout Int) {
        guard batch.endOffset <= endOffset else { return }
        if !damaged.isEmpty { damaged.remove(contentsOf: batch.baseOffset..<batch.endOffset) }
        if batch.baseOffset >= recentStart, !batch.isGap {
            let index = recent.lazy.map(\.batch).index(of: batch)
            guard let index else { return }
            recentBytes += batch.encodedCount - recent[index].batch.encodedCount
            recent[index].batch = batch
            if recent[index].generation == generation { return }
        }
        compacted.insert(batch, generation: generation)
    }

    fileprivate mutating func truncate(from: Offset, dropped: inout Int) {
        while let last = recent.last, last.batch.endOffset > from {
            dropped -= last.batch.encodedCount
            recent.removeLast()
        }
        compacted.truncate(from: from)
        while let last = epochs.last, last.start >= from { epochs.removeLast() }
        endOffset = min(endOffset, from)
        // Earlier batches of producers that are emptied come as an entry of their own.
        producers.truncate(to: from)
    }

    fileprivate mutating func set(_ facts: LogFacts) {
        self.facts = facts
        endOffset = max(endOffset, facts.firstOffset)
        if endOffset == facts.firstOffset {
            epochs = []
        } else {
            while epochs.count >= 2, epochs[1].start <= facts.firstOffset { epochs.removeFirst() }
        }
    }
}
