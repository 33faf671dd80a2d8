import Wire

/// The partitions that have a `LogRepair`, in the order in which those began.
struct BatchRepairs {
    fileprivate var ids: [PartitionID] = []

    var isIdle: Bool { ids.isEmpty }
}

/// The repair of damaged batches, one by one, from any replica that can read them. Logs that have the same epoch at an offset have
/// the same batch there, so a copy needs neither the primary nor an agreement.
///
/// When no copy can be used, the replica asks the others to verify their logs, and replaces its whole log by that of a verified
/// primary (`mayReplaceDamagedLog`). Without one it keeps what it has.
extension PartitionReplicas {
    /// Offsets in damaged batches, in all logs.
    var damagedRecords: UInt64 { repairs.ids.reduce(0) { $0 + (partitions[$1]?.repair?.damagedCount ?? 0) } }

    /// The first log with records from a partition on.
    func storedLog(from first: PartitionID) -> StoredLog? {
        for partition in partitions.all(from: first) {
            guard let log = partition.log, log.facts.firstOffset < log.end else { continue }
            return StoredLog(id: partition.id, offsets: log.facts.firstOffset..<log.end)
        }
        return nil
    }

    /// Remembers damaged batches, which the next tick asks the other replicas for.
    mutating func recordDamage(
        _ id: PartitionID, _ offsets: Range<Offset>, _ detail: String, _ context: inout NodeContext
    ) {
        guard let partition = partitions[id], let log = partition.log else { return }
        let offsets = offsets.clamped(to: log.facts.firstOffset..<log.end)
        guard !offsets.isEmpty else { return }
        let repair = beginRepair(of: partition, context)
        guard repair.firstIntactPart(of: offsets) != nil else { return }
        if !repair.hasDamage {
            context.counters[.logsDamagedTotal] += 1
            context.note(
                .error,
                "\(context.identity.name)'s replica of partition \(label(id)) is damaged, and is repaired from the other replicas: \(detail)"
            )
        }
        repair.addDamage(offsets, nowMs: context.nowMs)
    }

    private mutating func beginRepair(of partition: Partition, _ context: NodeContext) -> LogRepair {
        if let repair = partition.repair { return repair }
        let repair = LogRepair(limits: context.limits.scrub)
        partition.repair = repair
        if !repairs.ids.contains(partition.id) { repairs.ids.append(partition.id) }
        return repair
    }

    // MARK: Time

    mutating func tickRepairs(_ context: inout NodeContext) {
        guard !repairs.isIdle else { return }
        for id in repairs.ids {
            guard let partition = partitions[id], let repair = partition.repair else { continue }
            if repair.isOver(nowMs: context.nowMs) { partition.repair = nil }
            queryCopies(partition, repair, &context)
            resignIfStalled(partition, repair, &context)
        }
        repairs.ids = repairs.ids.filter { partitions[$0]?.repair != nil }
        // One slice in a tick, however many logs wait.
        if let id = repairs.ids.first(where: { partitions[$0]?.repair?.uninspected?.isEmpty == false }) {
            inspectLog(id, &context)
        }
    }

    /// A follower does not know the other replicas, and a former one may have the last good copy, so every node is asked.
    private func queryCopies(_ partition: Partition, _ repair: LogRepair, _ context: inout NodeContext) {
        guard context.hasRoomForBackgroundLogWrites, let range = repair.takeDueQuery(nowMs: context.nowMs) else {
            return
        }
        let query = BatchQuery(
            partition: partition.id, offset: range.lowerBound, end: range.upperBound,
            wantsVerification: repair.isStalled(nowMs: context.nowMs))
        for node in context.peers.others { context.send(.batchQuery(query), to: node) }
    }

    /// Only a follower can replace its log. A damaged batch that is not committed stops all publishes, so any successor is better.
    private mutating func resignIfStalled(_ partition: Partition, _ repair: LogRepair, _ context: inout NodeContext) {
        guard let primary = partition.primary, repair.isStalled(nowMs: context.nowMs) else { return }
        let ready = readySuccessors(of: primary, context)
        let stopsPublishes = repair.damagedEnd > primary.highWatermark
        guard let successor = ready.first(where: repair.verifiedPeers.contains) ?? (stopsPublishes ? ready.first : nil)
        else { return }
        resign(partition, to: successor, because: "its replica is damaged", &context)
        wake(.one(partition.id))
    }

    /// Reads the next slice of a log's inspection.
    mutating func inspectLog(_ id: PartitionID, _ context: inout NodeContext) {
        guard let repair = partitions[id]?.repair, let rest = repair.uninspected, !rest.isEmpty else { return }
        guard let batches = readBatches(id, rest, orPark: .job(.inspection(id)), &context) else { return }
        switch batches {
        case .success(let batches):
            repair.notePurges(in: batches)
            repair.recordInspected(through: batches.last?.endOffset ?? rest.upperBound)
        case .failure(.corruptBatches(_, let offsets)) where offsets.lowerBound <= rest.lowerBound:
            repair.recordInspected(through: offsets.upperBound)
        case .failure: break
        }
    }

    /// Reads a slice from the start of a range, up to the first batch that is known to be damaged unless it begins with one.
    /// Records the damage that it finds. Returns nil when the step was parked.
    private mutating func readBatches(
        _ id: PartitionID, _ offsets: Range<Offset>, orPark step: ParkedStep, _ context: inout NodeContext
    ) -> Result<[RecordBatch], StoreError>? {
        let (from, bytesMax) = (offsets.lowerBound, context.limits.scrub.sliceBytes)
        let intact = partitions[id]?.repair?.firstIntactPart(of: offsets)
        let limit = intact.flatMap { $0.lowerBound == from ? $0.upperBound : $0.lowerBound } ?? offsets.upperBound
        guard context.isLoaded(.batches(id, from: from, limit: limit, bytesMax: bytesMax), orPark: step) else {
            return nil
        }
        do throws(StoreError) {
            return .success(try context.store.batches(id, from: from, limit: limit, bytesMax: bytesMax))
        } catch {
            context.counters[.storeErrors] += 1
            if case .corruptBatches(let detail, let damaged) = error { recordDamage(id, damaged, detail, &context) }
            return .failure(error)
        }
    }

    // MARK: Messages

    /// Sends another replica the first intact batches of a range. After a failed read it sends nothing: the query is repeated, and
    /// the damage is known by then.
    mutating func receive(_ query: BatchQuery, from node: NodeID, _ context: inout NodeContext) {
        guard query.offset < query.end, let partition = partitions[query.partition], let log = partition.log else {
            return
        }
        if query.wantsVerification {
            beginRepair(of: partition, context).requestInspection(of: log, nowMs: context.nowMs)
        }
        let held = (query.offset..<query.end).clamped(to: log.facts.firstOffset..<log.end)
        var batches: [RecordBatch] = []
        if !held.isEmpty, let intact = partition.repair.map({ $0.firstIntactPart(of: held) }) ?? held {
            let step = ParkedStep.message(.batchQuery(query), from: node)
            guard case .success(let found)? = readBatches(partition.id, intact, orPark: step, &context) else { return }
            batches = found
        }
        let copies = BatchCopies(
            partition: partition.id, offset: query.offset, isVerified: partition.repair?.isVerified == true,
            batches: batches)
        context.send(.batchCopies(copies), to: node)
    }

    /// Stores the copies that can stand in for damaged batches.
    mutating func receive(_ copies: BatchCopies, from node: NodeID, _ context: inout NodeContext) {
        guard let partition = partitions[copies.partition], let log = partition.log, let repair = partition.repair,
            context.store.readOnlyReason == nil
        else { return }
        let run = Self.firstUsableRun(of: copies.batches, log, repair)
        guard let first = run.first, let last = run.last else {
            if copies.isVerified, repair.isDamaged(copies.offset) { repair.recordVerified(node) }
            return
        }
        let offsets = first.baseOffset..<last.endOffset
        let size = StoreRead.bytes(partition.id, from: offsets.lowerBound, limit: offsets.upperBound)
        guard context.isLoaded(size, orPark: .message(.batchCopies(copies), from: node)),
            let storedBytes = try? context.store.bytes(
                of: partition.id, from: offsets.lowerBound, limit: offsets.upperBound)
        else { return }
        let savedBytes = Int(storedBytes) - run.reduce(0) { $0 + $1.encodedCount }
        if partition.isCompacted || savedBytes != 0 || run.contains(where: \.isSparse) {
            guard repair.isInspected else { return repair.requestInspection(of: log, nowMs: context.nowMs) }
            guard run.allSatisfy(repair.keepsDeletions) else {
                var safe = copies
                safe.batches = run.filter(repair.keepsDeletions)
                return receive(safe, from: node, &context)
            }
            // The copies may have superseded records, which the next pass has to look for. They may also have records whose markers
            // are purged in batches that this log has yet to receive.
            partition.clean = CleanPart()
            partition.follower?.copiedIn = nil
            partition.compactedRepairs += 1
        }
        compactor.abandonPass(over: partition.id)
        _ = context.store.apply(.compact(partition.id, run))
        partition.log?.shrink(by: savedBytes)
        context.counters[.batchesRepaired] += UInt64(run.count)
        repair.recordRepair(of: offsets, nowMs: context.nowMs)
        guard !repair.hasDamage else { return }
        partition.isDamaged = false
        context.note(.info, "\(context.identity.name) has repaired its replica of partition \(label(partition.id))")
    }

    /// The first consecutive copies of damaged batches that belong to the same history as the log.
    private static func firstUsableRun(of copies: [RecordBatch], _ log: ReplicaLog, _ repair: LogRepair)
        -> [RecordBatch]
    {
        var run: [RecordBatch] = []
        for whole in copies where whole.isIntact {
            let copy = repair.damagedPart(of: whole)
            let offset = max(copy.baseOffset, log.facts.firstOffset)
            guard offset < copy.endOffset, copy.endOffset <= log.end, repair.isDamaged(offset),
                log.epoch(at: offset) == copy.epoch, run.last?.endOffset ?? copy.baseOffset == copy.baseOffset
            else { continue }
            run.append(copy)
        }
        return run
    }
}
