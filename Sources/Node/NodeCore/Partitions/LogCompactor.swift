import Wire

/// Compaction by key, of one partition at a time: one table of keys is in memory.
struct LogCompactor {
    /// The pass under way.
    fileprivate var pass: CompactionPass?
    /// The bytes that it may read, so that live traffic keeps its latency.
    fileprivate var budget: TokenBucket
    /// When the node looks for the next partition.
    fileprivate var nextLookMs: UInt64 = 0

    init(bytesPerSecond: Int) { budget = TokenBucket(perSecond: bytesPerSecond) }

    var isIdle: Bool { pass == nil }

    mutating func abandonPass(over id: PartitionID) { if pass?.partition == id { pass = nil } }
}

/// Why a pass ended early. Nothing is taken from what cannot be read.
private enum CompactionError: Error, CustomStringConvertible {
    /// The store could not give batches.
    case store(StoreError)
    /// The records of the batch at an offset cannot be read.
    case batch(Offset, WireError)

    var description: String {
        switch self {
        case .store(let error): "\(error)"
        case .batch(let offset, let error): "the batch at offset \(offset): \(error)"
        }
    }
}

/// Every replica compacts its own copy, and only below the high watermark that it knows: what stands there is on every
/// replica that may ever be primary, so nothing has to be agreed. Offsets, epochs and records without a key stay. An
/// emptied batch keeps its ends and its producer until it joins a gap.
///
/// A deletion marker, a record with a key and no value, takes the older records of its key away like any other. It goes
/// itself when it is old enough and every replica of the partition has it on disk, and only at the primary, which knows
/// that: a copy that has an older record and never hears of the marker would bring the record back. For the same reason a
/// follower that finds a marker gone from what it still lacks begins its copy again; see `mayLackMarkers`.
extension PartitionReplicas {
    mutating func tickCompaction(_ context: inout NodeContext) {
        compactor.budget.refill(nowMs: Int64(context.nowMs))
        guard !context.areLogsPinned || Mutation.pinnedLogCompacted.isOn else { return }
        // Clients' writes go first.
        guard context.hasRoomForBackgroundLogWrites else { return }
        if compactor.pass == nil { beginPass(context) }
        guard compactor.budget.hasTokens, let pass = compactor.pass else { return }
        guard let partition = partitions[pass.partition], partition.isCompacted, let log = partition.log,
            partition.repair == nil, partition.generation == pass.generation, log.facts.logID == pass.logID
        else {
            compactor.pass = nil
            return
        }
        let limit = pass.end ?? pass.horizon
        let read = StoreRead.batches(
            pass.partition, from: pass.next, limit: limit, bytesMax: limits.compactionSliceBytes)
        guard pass.next >= limit || context.isLoaded(read, orPark: .job(.compaction)) else { return }
        do throws(CompactionError) {
            if let end = pass.end {
                try thinOut(partition, log, pass, end, &context)
            } else {
                try collectKeys(partition, log, pass, context)
            }
        } catch {
            compactor.pass = nil
            partition.nextCompactionMs = context.nowMs + limits.compactionRetryPauseMs
            context.counters[.compactionsFailed] += 1
            if case .store(.corruptBatches(let detail, let offsets)) = error {
                recordDamage(pass.partition, offsets, detail, &context)
            }
            context.note(
                .error,
                "\(context.identity.name) cannot compact partition \(label(pass.partition)), which stays as it is: \(error)"
            )
        }
    }

    // MARK: Which partition

    /// Looks for the partition that has most to gain.
    private mutating func beginPass(_ context: NodeContext) {
        guard context.nowMs >= compactor.nextLookMs else { return }
        compactor.nextLookMs = context.nowMs + limits.compactionLookMs
        var best: (partition: Partition, dirty: UInt64)?
        for partition in partitions.all where partition.isCompacted {
            guard let dirty = dirtyBytes(partition, context), best.map({ $0.dirty < dirty }) ?? true else { continue }
            best = (partition, dirty)
        }
        guard let partition = best?.partition, let log = partition.log, let horizon = horizon(partition) else { return }
        compactor.pass = CompactionPass(
            partition.id, logID: log.facts.logID, generation: partition.generation, horizon: horizon,
            from: max(log.facts.firstOffset, cleanPart(partition, log).end))
    }

    /// Bytes that came since the last pass, when they are worth another one; nil when not.
    private func dirtyBytes(_ partition: Partition, _ context: NodeContext) -> UInt64? {
        guard let log = partition.log, partition.repair == nil, context.nowMs >= partition.nextCompactionMs,
            let horizon = horizon(partition), horizon > log.facts.firstOffset
        else { return nil }
        let clean = cleanPart(partition, log)
        let dirty = log.bytes - min(log.bytes, clean.bytes)
        if horizon > clean.end, dirty >= limits.compactionBytesMin,
            dirty >= clean.bytes / 100 * UInt64(limits.compactionDirtyPercent)
        {
            return dirty
        }
        // The stored high watermark may lag, so the pass waits until it can cover all that was found at the start.
        if let end = partition.uncompactedEnd, horizon >= min(end, log.end), log.bytes < limits.compactionBytesMin,
            limits.compactionBytesMin != .max
        {
            return dirty
        }
        if let unjoinedMs = clean.unjoinedMs, context.wallMs >= clean.madeMs + limits.emptiedBatchAgeMs / 4,
            unjoinedMs < joinedBeforeMs(in: partition, context)
        {
            return dirty
        }
        // A pass reads the whole log: not one for every marker.
        guard let marker = clean.marker, isDue(marker, in: partition, context),
            isEverywhere(marker.offset, partition, context),
            context.wallMs >= clean.madeMs + limits.deletionMarkerAgeMs / 4
        else { return nil }
        return dirty
    }

    /// What is known to be compact of this copy.
    private func cleanPart(_ partition: Partition, _ log: ReplicaLog) -> CleanPart {
        let clean = partition.clean
        return clean.logID == log.facts.logID && clean.end <= log.end ? clean : CleanPart()
    }

    /// The end of what may be compacted.
    private func horizon(_ partition: Partition) -> Offset? {
        guard let log = partition.log else { return nil }
        if Mutation.compactsAboveWatermark.isOn { return log.end }
        guard case .primary(let primary) = partition.role else { return min(log.facts.highWatermark, log.end) }
        return primary.isReady ? min(primary.highWatermark, log.end) : nil
    }

    // MARK: The pass

    /// One slice of the first way: the keys of what came since the last pass.
    private mutating func collectKeys(
        _ partition: Partition, _ log: ReplicaLog, _ pass: CompactionPass, _ context: NodeContext
    ) throws(CompactionError) {
        var isOver = true
        for batch in try slice(of: pass, below: pass.horizon, context) {
            isOver = batch.endOffset > pass.horizon || pass.keyBytes >= limits.compactionKeyBytesMax
            if isOver { break }
            pass.collect(try outlines(of: batch))
            pass.next = batch.endOffset
        }
        if isOver || pass.next >= pass.horizon {
            pass.end = pass.next
            pass.next = log.facts.firstOffset
        }
    }

    /// One slice of the second way: records that have a newer one of their key go.
    private mutating func thinOut(
        _ partition: Partition, _ log: ReplicaLog, _ pass: CompactionPass, _ end: Offset, _ context: inout NodeContext
    ) throws(CompactionError) {
        var changed: [RecordBatch] = []
        var saved = 0
        let beforeMs = joinedBeforeMs(in: partition, context)
        var isOver = true
        for batch in try slice(of: pass, below: end, context) {
            isOver = batch.endOffset > end
            if isOver { break }
            let compacted = try thinned(batch, partition, pass, &context)
            if let compacted {
                saved += batch.encodedCount - compacted.encodedCount
                changed.append(compacted)
            }
            // The stored gap may begin before the log does.
            let isClipped = batch.isGap && batch.baseOffset > 0 && batch.baseOffset == log.facts.firstOffset
            if !isClipped, let gap = pass.join(compacted ?? batch, appendedBeforeMs: beforeMs) {
                while changed.last.map(gap.covers) == true { changed.removeLast() }
                saved += RecordBatch.headerBytes
                changed.append(gap)
            }
            pass.next = batch.endOffset
        }
        if !changed.isEmpty {
            _ = context.store.apply(.compact(partition.id, changed))
            partition.log?.shrink(by: saved)
            context.counters[.bytesCompacted] += UInt64(max(0, saved))
        }
        if isOver || pass.next >= end { finish(pass, partition, log, end, &context) }
    }

    /// The append time before which emptied batches become gaps. The batches of a recent restore are older than their producer.
    private func joinedBeforeMs(in partition: Partition, _ context: NodeContext) -> UInt64 {
        guard !partition.keepsMarkers else { return 0 }
        return min(
            horizonMs(of: partition, context),
            context.clockHistory.cutoffMs(ageMs: limits.emptiedBatchAgeMs, atMs: context.wallMs))
    }

    /// Whether only the horizon keeps emptied batches from becoming gaps.
    func awaitsHorizonToJoinGaps(_ partition: Partition, _ context: NodeContext) -> Bool {
        guard let unjoinedMs = partition.clean.unjoinedMs, unjoinedMs >= horizonMs(of: partition, context) else {
            return false
        }
        return unjoinedMs < context.clockHistory.cutoffMs(ageMs: limits.emptiedBatchAgeMs, atMs: context.wallMs)
    }

    /// A batch without what may go; nil when all of it stays.
    private mutating func thinned(
        _ batch: RecordBatch, _ partition: Partition, _ pass: CompactionPass, _ context: inout NodeContext
    ) throws(CompactionError) -> RecordBatch? {
        var gone: Set<Offset> = []
        var markers: UInt64 = 0
        for outline in try outlines(of: batch) {
            if pass.isSuperseded(outline) {
                gone.insert(outline.offset)
            } else if outline.isMarker {
                let marker = CleanPart.Marker(offset: outline.offset, appendedMs: batch.appendedMs)
                if isDue(marker, in: partition, context), isEverywhere(marker.offset, partition, context) {
                    gone.insert(outline.offset)
                    markers += 1
                } else if pass.marker == nil {
                    pass.marker = marker
                }
            }
        }
        guard !gone.isEmpty else { return nil }
        context.counters[.recordsCompacted] += UInt64(gone.count)
        context.counters[.deletionMarkersPurged] += markers
        do throws(WireError) {
            return try batch.compacted(keeping: { !gone.contains($0.offset) }, purging: markers > 0)
        } catch { throw .batch(batch.baseOffset, error) }
    }

    private mutating func finish(
        _ pass: CompactionPass, _ partition: Partition, _ log: ReplicaLog, _ end: Offset, _ context: inout NodeContext
    ) {
        // When the pass resumes, no slice is left and it comes straight here.
        pass.next = end
        guard context.isLoaded(.bytes(partition.id, from: end, limit: log.end), orPark: .job(.compaction)) else {
            return
        }
        compactor.pass = nil
        context.counters[.compactionPasses] += 1
        let beyond = bytes(of: partition.id, from: end, limit: log.end, &context)
        let all = partition.log?.bytes ?? 0
        // A pass that ran out of memory for keys is continued by another, but only as long as they advance.
        if let uncompacted = partition.uncompactedEnd,
            end >= min(uncompacted, log.end) || end <= cleanPart(partition, log).end
        {
            partition.uncompactedEnd = nil
        }
        partition.clean = CleanPart(
            logID: pass.logID, end: end, bytes: all - min(all, beyond), marker: pass.marker, madeMs: context.wallMs,
            unjoinedMs: pass.unjoinedMs)
    }

    /// The batches that one tick works on: what is packed well is much work.
    private mutating func slice(
        of pass: CompactionPass, below limit: Offset, _ context: NodeContext
    ) throws(CompactionError) -> ArraySlice<RecordBatch> {
        guard pass.next < limit else { return [] }
        do throws(StoreError) {
            let found = try context.store.batches(
                pass.partition, from: pass.next, limit: limit, bytesMax: limits.compactionSliceBytes)
            var count = 0
            var unpacked = 0
            for batch in found {
                unpacked += Int(batch.rawCount)
                guard count == 0 || unpacked <= limits.compactionSliceBytes else { break }
                compactor.budget.spend(Double(batch.encodedCount))
                count += 1
            }
            return found.prefix(count)
        } catch { throw .store(error) }
    }

    private func outlines(of batch: RecordBatch) throws(CompactionError) -> [RecordBatch.Outline] {
        do throws(WireError) { return try batch.outlines() } catch { throw .batch(batch.baseOffset, error) }
    }

    // MARK: Deletion markers

    /// Whether readers have had the time to see a marker.
    private func isDue(_ marker: CleanPart.Marker, in partition: Partition, _ context: NodeContext) -> Bool {
        !partition.keepsMarkers && context.wallMs >= marker.appendedMs + limits.deletionMarkerAgeMs
    }

    /// Whether this node is the primary and every replica has reported in this epoch that it holds an offset.
    private func isEverywhere(_ offset: Offset, _ partition: Partition, _ context: NodeContext) -> Bool {
        guard let primary = partition.primary, primary.isReady else { return false }
        // Who is no replica any more may become one again with what it had: it has to notice that it was left out.
        return primary.followers.allSatisfy { $0.acknowledged > offset }
            && context.nowMs >= primary.lastDepartureMs + 2 * context.limits.operationTimeoutMs
    }

    /// Whether this copy may hold records that a marker has deleted which is gone from batches that come now: it was begun
    /// under another primary, or before a restart, or has not heard of the primary for a while. One that was begun under this
    /// primary in this epoch, and has been its follower since, may not: the primary lets no marker go that one of its
    /// followers has not.
    func mayLackMarkers(_ partition: Partition, _ fresh: ArraySlice<RecordBatch>, epoch: LogEpoch) -> Bool {
        guard let log = partition.log, log.end > log.facts.firstOffset, partition.follower?.copiedIn != epoch else {
            return false
        }
        return fresh.contains(where: \.isPurged)
    }
}
