package import NodeCore
package import Wire

extension StorageEngine {
    /// See `NodeStore`.
    package func register(_ key: Key) throws(StoreError) -> RegisterState {
        if let state = memtableState(key) { return state }
        if let state = cache.state(key) { return state }
        guard let state = try flushedState(key) else { return .empty }
        cache.insert(key, state)
        return state
    }

    private func flushedState(_ key: Key) throws(StoreError) -> RegisterState? {
        if let state = flushedMemtables.state(key) { return state }
        guard flushedKeys.mayContain(key), case .register(let state) = try data(.register(key)) else { return nil }
        return state
    }

    /// Speeds up the reads and writes of the keys with these tokens that follow at once.
    package func prefetch(_ tokens: [UInt64]) {
        keyLane.prefetch(tokens)
        cache.prefetch(tokens)
    }

    /// Keys of users with a value here, expired ones until they are dropped; nil until the replayed
    /// keys are flushed. It is an estimate while many keys are written.
    var valueCount: UInt64? {
        var count = flushedKeys.tally.values
        for memtable in keyLane.frozen + [keyLane.active] where memtable.generation > flushedKeys.generation {
            guard let change = memtable.valueChange else { return nil }
            count += change
        }
        return UInt64(max(0, count))
    }

    /// A key's state in the newest memtable that has it.
    func memtableState(_ key: Key) -> RegisterState? { keyLane.state(key) }

    /// Whether a key's state is known without the disk.
    func isInMemory(_ key: Key) -> Bool {
        keyLane.contains(key) || cache.contains(key) || flushedMemtables.contains(key) || !flushedKeys.mayContain(key)
    }

    /// The result of a read of the disk: that of the present load, or else a read that blocks this thread.
    private func data(_ read: DiskRead) throws(StoreError) -> DiskData {
        if let result = loaded(read) { return try result.get() }
        loader.blockingReads += 1
        return try reader.read(read)
    }

    /// See `NodeStore`.
    package func registers(_ query: RegisterQuery) throws(StoreError) -> RegisterPage {
        if query.pin != nil {
            guard let read = pinnedRead(query), case .page(let page) = try data(read) else {
                throw .io("the pinned keys were released")
            }
            return page
        }
        var builder = PageBuilder(query)
        var rest = query
        let mayEndEarly = query.readMsMax != nil || loaded(.rows(query, skip: nil)) != nil
        while case .rows(let found) = try data(.rows(rest, skip: nil)) {
            try merge(found, of: rest.walk, into: &builder)
            guard found.hasMore, !builder.page.hasMore, let last = found.rows.last else { break }
            if mayEndEarly, !builder.page.items.isEmpty {
                builder.page.hasMore = true
                break
            }
            rest.walk = query.walk.resumed(after: last.key)
        }
        return builder.page
    }

    private func merge(_ found: Rows, of walk: RegisterQuery.Walk, into builder: inout PageBuilder) throws(StoreError) {
        switch walk {
        case .keys: keyLane.active.sort()
        case .tokens:
            keyLane.active.fileTokens()
            for index in keyLane.frozen.indices { keyLane.frozen[index].fileTokens() }
        }
        try builder.add(found, of: walk, under: keyMemtables)
    }

    /// From the newest on.
    var keyMemtables: [Memtable] { [keyLane.active] + keyLane.frozen.reversed() }

    /// See `NodeStore`.
    package func batches(
        _ partition: PartitionID, from: Offset, limit: Offset, bytesMax: Int
    ) throws(StoreError) -> [RecordBatch] {
        guard let log = logs.logs[partition] else { return [] }
        let from = max(from, log.facts.firstOffset)
        guard from < min(limit, log.endOffset) else { return [] }
        var batches = log.compacted.applied(
            to: try storedBatches(partition, log, from: from, limit: limit, bytesMax: bytesMax))
        // A reader thread that sees a flushed gap before this thread does leaves it out, if it reaches into `recent`.
        if batches.isEmpty, let gap = log.compacted.gap(holding: from) { batches = [gap] }
        if batches.first?.isGap == true { batches[0] = batches[0].clipped(from: from) }
        return batches
    }

    private func storedBatches(
        _ partition: PartitionID, _ log: LogState, from: Offset, limit: Offset, bytesMax: Int
    ) throws(StoreError) -> [RecordBatch] {
        var batches: [RecordBatch] = []
        var left = bytesMax
        do throws(StoreError) {
            if let query = filedBatches(partition, from: from, limit: limit, bytesMax: bytesMax),
                case .batches(let found, let isAll) = try data(.batches(query))
            {
                batches = found
                guard isAll else { return batches }
                for batch in batches { left -= batch.encodedCount }
            }
        } catch {
            guard case .corruptBatches(_, let offsets) = error else { throw error }
            // The files have the damaged batches until their repair is flushed.
            let repaired = log.replacements(
                from: offsets.lowerBound, limit: min(limit, offsets.upperBound), bytes: left)
            guard repaired.isEmpty else { return repaired }
            logs.markDamaged(offsets, of: partition)
            throw error
        }
        log.recentBatches(from: from, limit: limit, bytes: left, first: batches.isEmpty, into: &batches)
        return batches
    }

    /// See `NodeStore`.
    package func find(_ search: LogSearch, in partition: PartitionID, limit: Offset) throws(StoreError) -> BatchMark? {
        guard let log = logs.logs[partition], let mark = try findStored(search, in: partition, log, limit: limit) else {
            return nil
        }
        return log.compacted.gap(holding: mark.base).map { BatchMark($0) } ?? mark
    }

    private func findStored(_ search: LogSearch, in partition: PartitionID, _ log: LogState, limit: Offset)
        throws(StoreError) -> BatchMark?
    {
        if let read = filedSearch(search, in: partition, limit: limit), case .find(let found?) = try data(read) {
            return found
        }
        let recent = log.recentMarks(below: limit)
        switch search {
        case .holding(let offset): return recent.first { $0.end > max(log.facts.firstOffset, offset) }
        case .appended(let ms): return recent.first { $0.appendedMs >= ms }
        case .bytesBefore(let wanted):
            var before = try bytes(filedBytes(before: search, in: partition))
            for (mark, entry) in zip(recent, log.recent) {
                if before >= wanted { return mark }
                before += UInt64(entry.batch.encodedCount)
            }
            return nil
        case .lastOf(let producer): return recent.last { $0.producerID == producer }
        }
    }

    /// See `NodeStore`.
    package func bytes(of partition: PartitionID, from: Offset, limit: Offset) throws(StoreError) -> UInt64 {
        let recent = logs.logs[partition]?.recentBytes(from: from, limit: limit) ?? 0
        return try recent + bytes(filedBytes(of: partition, from: from, limit: limit))
    }

    private func bytes(_ read: DiskRead?) throws(StoreError) -> UInt64 {
        if let read, case .bytes(let bytes) = try data(read) { bytes } else { 0 }
    }

    // MARK: The part of a read that lies in the files of a log; nil when there is none

    func filedBatches(_ partition: PartitionID, from: Offset, limit: Offset, bytesMax: Int) -> DiskRead.BatchQuery? {
        guard let log = logWithFiles(partition) else { return nil }
        let (from, limit) = (max(from, log.facts.firstOffset), min(limit, log.recentStart))
        guard from < limit else { return nil }
        return DiskRead.BatchQuery(
            partition: partition, from: from, limit: limit, end: log.recentStart, bytesMax: bytesMax)
    }

    func filedSearch(_ search: LogSearch, in partition: PartitionID, limit: Offset) -> DiskRead? {
        guard let log = logWithFiles(partition), log.facts.firstOffset < log.recentStart else { return nil }
        switch search {
        case .holding(let offset) where offset >= log.recentStart: return nil
        case .lastOf(let producer) where log.recentMarks(below: limit).contains { $0.producerID == producer }:
            return nil
        default: return .find(search, partition, from: log.facts.firstOffset, limit: min(limit, log.recentStart))
        }
    }

    /// The size of the files, from which a search by bytes goes on in memory.
    func filedBytes(before search: LogSearch, in partition: PartitionID) -> DiskRead? {
        guard case .bytesBefore = search, let log = logWithFiles(partition) else { return nil }
        return .bytes(partition, from: log.facts.firstOffset, limit: log.recentStart, compacted: [])
    }

    func filedBytes(of partition: PartitionID, from: Offset, limit: Offset) -> DiskRead? {
        guard let log = logWithFiles(partition), from < log.recentStart else { return nil }
        return .bytes(
            partition, from: from, limit: min(limit, log.recentStart),
            compacted: log.compactedInFiles(from: from, limit: limit))
    }

    // Until the memtable that made the log is written, the files hold nothing of it.
    private func logWithFiles(_ partition: PartitionID) -> LogState? {
        logs.logs[partition].flatMap { $0.generation <= logLane.writtenGeneration ? $0 : nil }
    }
}
