import Wire

/// The follower's side of the log: it takes what the primary ships, cuts what differs, and acknowledges the durable end
/// of what matched.
extension PartitionReplicas {
    mutating func receive(_ append: Append, from node: NodeID, _ context: inout NodeContext) {
        let id = append.partition
        guard isWellFormed(append) else {
            context.counters[.batchesRefused] += 1
            return context.note(
                .error,
                "\(context.name(of: node)) shipped batches of partition \(label(id)) that do not follow on each other from offset \(append.previousEnd): it is at fault"
            )
        }
        guard !context.isAwaitingMarks else { return }
        let partition = touch(id)
        // The first append of an epoch shows where the new primary's log ends.
        if append.epoch > partition.log?.facts.epoch ?? .max,
            refuseIfBelowCommitted(append.previousEnd, append, partition, &context)
        {
            return
        }
        restartIfPassed(partition, by: append, &context)
        let isNew = partition.log == nil
        if isNew {
            partition.log = ReplicaLog(
                facts: LogFacts(logID: logID(of: id, context), epoch: 0, highWatermark: 0, firstOffset: 0))
        }
        guard let epoch = partition.log?.facts.epoch else { return }
        guard append.epoch >= epoch || Mutation.lowerEpochTaken.isOn else {
            // A primary that does not know yet that its leadership is over. A new log is of epoch 0, which none is below.
            return answer(append, to: node, partition, matched: false, end: partition.log?.end ?? 0, &context)
        }
        if partition.isPrimary, append.epoch > epoch {
            stepDown(id, because: "\(context.name(of: node)) is primary now", &context)
        }
        guard let follower = partition.follower else { return }
        follower.isReplica = true
        if mayReplaceDamagedLog(partition, byThatOf: node, context) { dropDamagedLog(partition, &context) }
        if context.nowMs >= follower.leaderHeardMs + context.limits.operationTimeoutMs { follower.copiedIn = nil }
        follower.hear(from: node, nowMs: context.nowMs)
        let isIdle =
            append.batches.isEmpty && append.previousEnd == append.highWatermark
            && append.previousEnd == partition.log?.end
        follower.idleSinceMs = isIdle ? follower.idleSinceMs ?? context.nowMs : nil

        if append.epoch > epoch || isNew {
            // Durable before anything is answered under it.
            partition.log?.facts.epoch = append.epoch
            follower.suspectsElection = false
            if !Mutation.watermarkConfirmsLog.isOn { partition.epochStart = append.previousEnd }
            if !Mutation.epochNotDurable.isOn || isNew { saveFacts(of: partition, context) }
            if Mutation.truncatesByWatermark.isOn, let log = partition.log, log.facts.highWatermark < log.end {
                let offset = log.facts.highWatermark
                if readsToCut(partition, at: offset, context).allSatisfy(context.store.isInMemory) {
                    cut(partition, at: offset, for: append, &context)
                }
            }
        }
        // All that has happened so far can happen twice, as it does when the network repeats an append.
        guard trim(partition, to: append.firstOffset, for: append, from: node, &context) else { return }
        if Mutation.followerTrims.isOn, let log = partition.log {
            guard trim(partition, to: log.facts.highWatermark, for: append, from: node, &context) else { return }
        }
        if let damaged = append.batches.first(where: { !$0.isIntact }) {
            context.counters[.batchesRefused] += 1
            return context.note(
                .error,
                "\(context.name(of: node)) shipped a damaged batch of partition \(label(id)) at offset \(damaged.baseOffset)"
            )
        }
        guard context.store.accepts(append), context.store.logBacklogBytes < context.limits.followerBacklogBytesMax
        else {
            return
        }
        take(append.producers, partition, context)
        match(append, from: node, partition, &context)
    }

    /// A leadership's first word to a replica stands at the end that its log had at the election or behind it, and what retention
    /// has deleted was acknowledged before: an end below this log's first offset is that of an unclean election, and nothing
    /// of this log is worth anything any more.
    private mutating func restartIfPassed(_ partition: Partition, by append: Append, _ context: inout NodeContext) {
        guard let facts = partition.log?.facts, append.epoch > facts.epoch, append.previousEnd < facts.firstOffset
        else {
            return
        }
        if partition.isPrimary { stepDown(partition.id, because: "another epoch has begun", &context) }
        dropLog(
            partition.id,
            because:
                "epoch \(append.epoch) begins at offset \(append.previousEnd), below its first one, \(facts.firstOffset)",
            livesOn: true, &context)
    }

    private mutating func match(
        _ shipped: Append, from node: NodeID, _ partition: Partition, _ context: inout NodeContext
    ) {
        guard let append = partition.log?.aligned(shipped), let found = partition.log?.match(append) else { return }
        guard case .agrees(let truncateTo, let from) = found else {
            if case .differs(let tryAt) = found {
                answer(append, to: node, partition, matched: false, end: tryAt, &context)
            }
            return
        }
        if let truncateTo {
            let search = StoreRead.find(.holding(truncateTo), partition.id, limit: partition.log?.end ?? 0)
            guard !refuseIfBelowCommitted(truncateTo, append, partition, &context),
                context.areLoaded(
                    [search] + readsToCut(partition, at: truncateTo, context),
                    orPark: .message(.append(shipped), from: node))
            else { return }
            // Only an unclean election cuts a gap, and the records that it stands for are then the newest again.
            do throws(StoreError) {
                if try mark(across: truncateTo, in: partition, &context)?.isGap == true {
                    return copyAgain(partition, for: append, from: node, because: "its compacted part is cut", &context)
                }
            } catch { return }
            cut(partition, at: truncateTo, for: append, &context)
        }
        let fresh = append.batches[from...]
        if let first = fresh.first {
            guard let end = partition.log?.end, first.baseOffset == end else {
                // A gap: something between was lost. The primary tries from here.
                return answer(append, to: node, partition, matched: false, end: partition.log?.end ?? 0, &context)
            }
            if mayLackMarkers(partition, fresh, epoch: append.epoch) {
                let reason = "it may lack deletions that were compacted away"
                return copyAgain(partition, for: append, from: node, because: reason, &context)
            }
            if first.baseOffset == partition.log?.facts.firstOffset { partition.follower?.copiedIn = append.epoch }
            for batch in fresh { partition.log?.append(batch) }
            partition.repair?.notePurges(in: fresh)
            context.counters[.batchesReplicated] += UInt64(fresh.count)
            partition.lastChange = context.store.apply(.append(partition.id, Array(fresh)))
        }
        let matchedEnd = append.batches.last?.endOffset ?? append.previousEnd
        if matchedEnd >= max(append.highWatermark, partition.epochStart) { partition.isLogConfirmed = true }
        if let log = partition.log, matchedEnd >= log.facts.highWatermark { partition.follower?.refusedEpoch = nil }
        if let known = partition.log?.facts.highWatermark {
            partition.log?.facts.highWatermark = max(known, min(append.highWatermark, matchedEnd))
        }
        let end = Mutation.acknowledgesEnd.isOn ? partition.log?.end ?? matchedEnd : matchedEnd
        answer(append, to: node, partition, matched: true, end: end, &context)
    }

    private mutating func copyAgain(
        _ partition: Partition, for append: Append, from node: NodeID, because reason: String,
        _ context: inout NodeContext
    ) {
        dropLog(partition.id, because: "\(reason); it is copied again from the primary", livesOn: true, &context)
        partition.follower?.leader = node
        context.counters[.replicasRecopied] += 1
        answer(append, to: node, partition, matched: false, end: 0, &context)
    }

    /// Whether the batches stand one behind the other, and no number is so large that one more would not fit.
    private func isWellFormed(_ append: Append) -> Bool {
        guard append.epoch < .max, append.firstOffset <= append.previousEnd else { return false }
        var end = append.previousEnd
        for batch in append.batches {
            guard batch.baseOffset == end, end <= .max - Offset(batch.count), batch.epoch <= append.epoch else {
                return false
            }
            end = batch.endOffset
        }
        return true
    }

    /// Takes over what retention has left: what the primary has not any more was acknowledged long ago. Returns false when the
    /// append waits for the disk.
    private mutating func trim(
        _ partition: Partition, to first: Offset, for append: Append, from node: NodeID, _ context: inout NodeContext
    ) -> Bool {
        guard let log = partition.log, first > log.facts.firstOffset else { return true }
        let (id, step) = (partition.id, ParkedStep.message(.append(append), from: node))
        let search = StoreRead.find(.holding(first), id, limit: log.end)
        func size(below limit: Offset) -> StoreRead { .bytes(id, from: log.facts.firstOffset, limit: limit) }
        guard context.areLoaded([search, size(below: first)], orPark: step) else { return false }
        // The primary's first offset is where one of its batches begins or its log ends: a batch across it is another
        // one's and was never committed, and what stands behind it neither. Nothing is cut after a failed read.
        // A gap is the exception, because this replica may have joined batches that the primary has not.
        let held = try? mark(across: first, in: partition, &context)
        let cutAt = held?.isGap == false ? held?.base : nil
        if let cutAt {
            let reads = [search, size(below: first), size(below: cutAt)] + readsToCut(partition, at: cutAt, context)
            guard context.areLoaded(reads, orPark: step) else { return false }
        }
        let dropped = bytes(of: id, from: log.facts.firstOffset, limit: cutAt ?? first, &context)
        if let cutAt { cut(partition, at: cutAt, for: append, &context) }
        partition.trimmed(to: first, bytes: dropped)
        saveFacts(of: partition, context)
        return true
    }

    /// What `cut` reads.
    private func readsToCut(_ partition: Partition, at offset: Offset, _ context: NodeContext) -> [StoreRead] {
        guard let log = partition.log else { return [] }
        let bytes = StoreRead.bytes(partition.id, from: offset, limit: log.end)
        let doubtful = context.store.producers(of: partition.id).emptied(byCutAt: offset)
        return [bytes] + doubtful.map { .find(.lastOf($0), partition.id, limit: offset) }
    }

    /// Cuts what this log has and the primary's has not.
    private mutating func cut(
        _ partition: Partition, at offset: Offset, for append: Append, _ context: inout NodeContext
    ) {
        let id = partition.id
        guard let end = partition.log?.end, let known = partition.log?.facts.highWatermark else { return }
        context.counters[.logTruncations] += 1
        context.note(
            .warning,
            "\(context.identity.name) cuts partition \(label(id)) from offset \(offset) to \(end): epoch \(append.epoch) has other records there"
        )
        let cut = bytes(of: id, from: offset, limit: end, &context)
        let doubtful = context.store.producers(of: id).emptied(byCutAt: offset)
        partition.log?.truncate(to: offset, bytes: cut)
        partition.generation += 1
        partition.repair?.forgetDamage(in: offset..<Offset.max)
        if offset < partition.clean.end { partition.clean = CleanPart() }
        var earlier: [ProducerPosition] = []
        for producer in doubtful {
            do throws(StoreError) {
                if let position = try context.store.find(.lastOf(producer), in: id, limit: offset)?.position {
                    earlier.append(position)
                }
            } catch {
                reportFailure(to: "look for batches of producer \(producer) in", id, error, &context)
            }
        }
        // Below the high watermark only after an unclean election; never on disk above what will stand there then.
        if let log = partition.log, log.facts.highWatermark < known { saveFacts(of: partition, context) }
        partition.lastChange = context.store.apply(.truncate(id, from: offset))
        take(earlier, partition, context)
    }

    /// Takes in positions of producers that no batch of the log reports.
    private mutating func take(_ positions: [ProducerPosition], _ partition: Partition, _ context: NodeContext) {
        guard !positions.isEmpty else { return }
        partition.lastChange = context.store.apply(.producers(partition.id, positions))
    }

    /// Bytes of batches; 0 when they cannot be read, so that a count is wrong and not a log.
    mutating func bytes(of id: PartitionID, from: Offset, limit: Offset, _ context: inout NodeContext) -> UInt64 {
        do throws(StoreError) { return try context.store.bytes(of: id, from: from, limit: limit) } catch {
            reportFailure(to: "count the bytes of", id, error, &context)
            return 0
        }
    }

    private func saveFacts(of partition: Partition, _ context: NodeContext) {
        if let facts = partition.log?.facts { partition.lastChange = context.store.apply(.log(partition.id, facts)) }
    }

    private mutating func answer(
        _ append: Append, to node: NodeID, _ partition: Partition, matched: Bool, end: Offset,
        _ context: inout NodeContext
    ) {
        guard let facts = partition.log?.facts else { return }
        let appended = Appended(
            partition: append.partition, epoch: facts.epoch, logID: facts.logID, matched: matched, end: end)
        let sequence = Mutation.appendedBeforeDurable.isOn ? context.gate.durable : partition.lastChange
        context.send(.appended(appended), to: node, after: sequence)
    }
}
