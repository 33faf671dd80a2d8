import DequeModule
import Wire

/// The primary takes publishes and acknowledges them.
extension PartitionReplicas {
    /// Appends a batch; it is acknowledged when every set that may be in force has it on disk.
    mutating func produce(_ request: Produce, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext) {
        guard let partition = partitions[request.partition], partition.isPrimary, partition.log != nil else {
            return waitForConfiguration(request.partition, channel, id, .produce(request), &context)
        }
        guard isSound(request.batch, channel, id, &context) else { return }
        let publish = PublishPacer.Publish(produce: request, channel: channel, request: id, arrivedMs: context.nowMs)
        append(publish, to: partition, admission: nil, &context)
    }

    /// Appends or refuses the publishes whose wait for storage is over.
    mutating func resumePublishes(_ context: inout NodeContext) {
        while let (publish, admission) = pacer.next(context.store, nowMs: context.nowMs) {
            wake(.one(publish.produce.partition))
            append(publish, to: partitions[publish.produce.partition], admission: admission, &context)
        }
        pacer.logAlarm(&context)
    }

    /// `admission` is nil for a new publish. One that has waited passes all checks again: the primary may have changed, or a
    /// copy of its batch may have been appended.
    mutating func append(
        _ publish: PublishPacer.Publish, to partition: Partition?, admission: PublishPacer.Admission?,
        notBeforeMs: UInt64 = 0, _ context: inout NodeContext
    ) {
        let (request, channel, id) = (publish.produce, publish.channel, publish.request)
        guard let partition, let primary = partition.primary, let end = partition.log?.end else {
            return context.refuse(
                channel, id, .notPrimary,
                "\(context.identity.name) is no longer primary of partition \(label(request.partition))")
        }
        guard primary.isReady else {
            return context.refuse(
                channel, id, .notReady,
                "the new primary of partition \(label(partition.id)) waits for its followers to confirm what it inherited"
            )
        }
        guard !primary.isHandingOver else {
            return context.refuse(
                channel, id, .notReady,
                "\(context.identity.name) is giving partition \(label(partition.id)) to another node")
        }
        var wait = WaitingProduce(
            base: end, end: end + Offset(request.batch.count), channel: channel, request: id,
            untilMs: publish.arrivedMs + context.limits.operationTimeoutMs)
        switch context.store.producers(of: partition.id).verdict(on: request.batch) {
        case .duplicate(let base, _) where base < partition.log?.facts.firstOffset ?? 0:
            // It may have been another leadership's and never kept: below the first offset nothing is known any more.
            return context.refuse(
                channel, id, .outcomeUnknown,
                "retention has deleted offset \(base) of partition \(label(partition.id)): it is unknown whether this batch of producer \(request.batch.producerID) was written there"
            )
        case .duplicate(let base, let end):
            context.counters[.publishDuplicates] += 1
            (wait.base, wait.end) = (base, end)
            return acknowledge(wait, primary, &context)
        // Its predecessor may be waiting. The pacer queues this one after it, and the sequence is checked then.
        case .outOfOrder where admission == nil && pacer.hasWaiting(for: partition.id): break
        case .outOfOrder(let expected) where !Mutation.sequenceGapsTaken.isOn:
            context.counters[.publishSequenceGaps] += 1
            return context.refuse(
                channel, id, .sequenceGap,
                "producer \(request.batch.producerID) sent sequence \(request.batch.sequence), expected \(expected) in partition \(label(partition.id)): start again with a new producer id"
            )
        default: break
        }
        if let refusal = writeRefusal(partition, primary, context) {
            if refusal.code == .noQuorum { context.counters[.noQuorum] += 1 }
            return context.reply(channel, id, .error(refusal))
        }
        guard primary.produces.count < limits.producesWaitingMax else {
            return context.refuseAsOverloaded(
                channel, id, "partition \(label(partition.id)) has \(primary.produces.count) publishes waiting")
        }
        switch admission ?? pacer.admit(publish, context.store, nowMs: context.nowMs) {
        case .start: break
        case .wait: return
        case .refuse(let cause):
            context.counters[.overloaded] += 1
            return context.refuse(
                channel, id, .overloaded,
                "\(context.identity.name) did not append the batch: \(cause.text); try again after a pause")
        }
        var batch = request.batch
        batch.baseOffset = end
        batch.epoch = primary.epoch
        batch.appendedMs = max(
            partition.log?.appendedMs ?? 0, request.batch.appendTime(nowMs: context.wallMs), notBeforeMs)
        context.counters[.batchesAppended] += 1
        context.counters[.recordsAppended] += UInt64(batch.count)
        partition.log?.append(batch)
        let sequence = context.store.apply(.append(partition.id, [batch]))
        primary.produces.append(wait)
        for index in primary.followers.indices { ship(partition, primary, index, fresh: batch, &context) }
        holdLog(partition.id, end: batch.endOffset, until: sequence, &context)
    }

    /// Whether a batch is what it says; refuses it if not. What is stored is never opened again on its way to consumers,
    /// so this is where a lie must end.
    private mutating func isSound(
        _ batch: RecordBatch, _ channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) -> Bool {
        let problem: String
        if !batch.isIntact {
            problem = "the batch's checksum is not that of its bytes: it was damaged on the way or badly made"
        } else {
            do throws(WireError) {
                try batch.validate()
                return true
            } catch { problem = "the batch does not hold what it says: \(error)" }
        }
        context.counters[.batchesRefused] += 1
        context.refuse(channel, id, .corruptBatch, problem)
        return false
    }

    /// Answers a publish whose records are in the log already, once they are committed.
    mutating func acknowledge(_ wait: WaitingProduce, _ primary: Primary, _ context: inout NodeContext) {
        if wait.end <= primary.highWatermark || Mutation.duplicateAnsweredEarly.isOn {
            return context.reply(wait.channel, wait.request, .produced(Produced(baseOffset: wait.base)))
        }
        guard primary.produces.count < limits.producesWaitingMax else {
            return context.refuseAsOverloaded(
                wait.channel, wait.request, "\(primary.produces.count) publishes wait already")
        }
        let place = primary.produces.lastIndex { $0.end <= wait.end }.map { $0 + 1 } ?? primary.produces.startIndex
        primary.produces.insert(wait, at: place)
    }

    /// Moves the high watermark to what every set that may be in force has on disk, and answers who waited for it.
    mutating func advanceHighWatermark(_ partition: Partition, _ context: inout NodeContext) {
        guard let primary = partition.primary else { return }
        var committed = primary.committed(own: context.identity.id)
        for node in primary.awaited {
            committed = min(committed, primary.followers.first { $0.node == node }?.acknowledged ?? .max)
        }
        guard committed > primary.highWatermark else { return }
        primary.highWatermark = committed
        partition.log?.facts.highWatermark = committed
        while let first = primary.produces.first, first.end <= committed {
            primary.produces.removeFirst()
            context.reply(first.channel, first.request, .produced(Produced(baseOffset: first.base)))
        }
        partition.signalEnd(&context)
        guard primary.isReady, !primary.fetches.isEmpty else { return }
        let waiting = primary.fetches
        primary.fetches = []
        for entry in waiting { serve(entry, partition, primary, &context) }
    }

    /// Publishes that waited too long: their outcome is not known.
    mutating func expireProduces(_ primary: Primary, _ context: inout NodeContext) {
        // A duplicate may wait behind later records with an earlier end of its time.
        while let index = primary.produces.firstIndex(where: { $0.untilMs <= context.nowMs }) {
            let late = primary.produces.remove(at: index)
            context.counters[.outcomesUnknown] += 1
            context.refuse(
                late.channel, late.request, .outcomeUnknown,
                "the in-sync replicas did not acknowledge within \(context.limits.operationTimeoutMs) ms: the batch may or may not be kept"
            )
        }
    }
}
