import Wire

/// The primary serves records, up to the high watermark.
extension PartitionReplicas {
    /// Serves records, or waits for some.
    mutating func fetch(_ fetch: Fetch, for channel: ChannelID, _ request: RequestID, _ context: inout NodeContext) {
        guard let (partition, primary) = servable(fetch.partition, channel, request, .fetch(fetch), &context) else {
            return
        }
        context.counters[.fetches] += 1
        serve(
            WaitingFetch(
                fetch: fetch, channel: channel, request: request, untilMs: context.nowMs + UInt64(fetch.waitMs)),
            partition, primary, &context)
    }

    /// Serves a fetch whose batches were loaded, if this node still leads the partition.
    mutating func resume(_ waiting: WaitingFetch, _ context: inout NodeContext) {
        guard
            let (partition, primary) = servable(
                waiting.fetch.partition, waiting.channel, waiting.request, .fetch(waiting.fetch), &context)
        else { return }
        serve(waiting, partition, primary, &context)
    }

    /// Says where something is. Nodes ask only `toCommit` a transaction, which must not happen if its records would be refused.
    mutating func findOffset(
        _ ask: OffsetRequest, toCommit: Bool = false, for channel: ChannelID, _ request: RequestID,
        _ context: inout NodeContext
    ) {
        guard
            let (partition, primary) = servable(
                ask.partition, channel, request, .offsetRequest(ask), toCommit: toCommit, &context),
            let first = partition.log?.facts.firstOffset
        else { return }
        if toCommit, !TransactionMutation.commitIgnoresHealth.isOn,
            let refusal = writeRefusal(partition, primary, context)
        {
            return context.reply(channel, request, .error(refusal))
        }
        guard
            toCommit || ask.query == .earliest
                || mayReportEnd(to: .offset(ask, channel, request), partition, primary, &context)
        else { return }
        let end = max(first, primary.highWatermark)
        let search: LogSearch =
            switch ask.query {
            case .earliest: .holding(first)
            case .latest: .holding(end)
            case .offset(let wanted): .holding(min(max(first, wanted), end))
            case .last(let count): .holding(max(first, end - min(end, count)))
            case .time(let ms): .appended(ms)
            }
        do throws(StoreError) {
            var mark: BatchMark?
            var forgottenMs: UInt64?
            if ask.query == LostPublish.forgottenQuery {
                forgottenMs = partition.log?.forgottenMs(
                    of: context.store.producers(of: partition.id), idleSinceMs: context.producersIdleSinceMs)
            } else if search != .holding(end) {
                guard context.isLoaded(.find(search, partition.id, limit: end), orPark: .offset(ask, channel, request))
                else { return }
                mark = try context.store.find(search, in: partition.id, limit: end)
            }
            let offset = if case .holding(let offset) = search { offset } else { mark?.base ?? end }
            context.reply(
                channel, request,
                .offsetAnswer(
                    OffsetAnswer(
                        epoch: primary.epoch, offset: max(first, offset), highWatermark: end, firstOffset: first,
                        appendedMs: forgottenMs ?? mark?.appendedMs ?? 0)))
        } catch {
            reportFailure(to: "look into", partition.id, error, &context)
            context.refuse(channel, request, .internalError, "\(context.identity.name): \(error)")
        }
    }

    /// The partition, when this node is its primary and may serve it; else the request waits or is refused.
    mutating func servable(
        _ id: PartitionID, _ channel: ChannelID, _ request: RequestID, _ message: Message, toCommit: Bool = false,
        _ context: inout NodeContext
    ) -> (Partition, Primary)? {
        guard let partition = partitions[id], let primary = partition.primary else {
            waitForConfiguration(id, channel, request, message, toCommit: toCommit, &context)
            return nil
        }
        guard primary.isReady || Mutation.electedServesOldWatermark.isOn else {
            context.refuse(
                channel, request, .notReady,
                "the new primary of partition \(label(partition.id)) waits for its followers to confirm what it inherited"
            )
            return nil
        }
        return (partition, primary)
    }

    mutating func serve(
        _ waiting: WaitingFetch, _ partition: Partition, _ primary: Primary, _ context: inout NodeContext
    ) {
        guard let first = partition.log?.facts.firstOffset else { return }
        let offset = waiting.fetch.offset
        let isBeforeFirst = offset < first
        guard
            isBeforeFirst || offset < primary.highWatermark
                || mayReportEnd(to: .fetch(waiting), partition, primary, &context)
        else { return }
        if offset == .max || isBeforeFirst || offset < primary.highWatermark || context.nowMs >= waiting.untilMs {
            var batches: [RecordBatch] = []
            if !isBeforeFirst, offset < primary.highWatermark {
                let bytesMax = min(Int(waiting.fetch.bytesMax), limits.fetchBytesMax)
                let read = StoreRead.batches(
                    partition.id, from: offset, limit: primary.highWatermark, bytesMax: bytesMax)
                guard context.isLoaded(read, orPark: .fetch(waiting)) else { return }
                do throws(StoreError) {
                    batches = try context.store.batches(
                        partition.id, from: offset, limit: primary.highWatermark, bytesMax: bytesMax)
                } catch {
                    if noticeLogDamage(partition, error, &context) {
                        return context.refuse(
                            waiting.channel, waiting.request, .notReady,
                            "\(context.identity.name)'s replica is damaged there, and is being repaired")
                    }
                    context.note(
                        .error, "\(context.identity.name) cannot read partition \(label(partition.id)): \(error)")
                    return context.refuse(
                        waiting.channel, waiting.request, .internalError, "\(context.identity.name): \(error)")
                }
            }
            context.reply(
                waiting.channel, waiting.request,
                .fetched(
                    Fetched(
                        epoch: primary.epoch, highWatermark: primary.highWatermark, firstOffset: first,
                        batches: batches)))
        } else if primary.fetches.count < limits.fetchesWaitingMax {
            primary.fetches.append(waiting)
        } else {
            context.refuseAsOverloaded(
                waiting.channel, waiting.request,
                "\(limits.fetchesWaitingMax) fetches wait for partition \(label(partition.id)) already")
        }
    }

    /// Answers fetches whose wait is over.
    mutating func expireFetches(_ partition: Partition, _ primary: Primary, _ context: inout NodeContext) {
        let now = context.nowMs
        guard primary.fetches.contains(where: { $0.untilMs <= now }) else { return }
        let due = primary.fetches.filter { $0.untilMs <= now }
        primary.fetches.removeAll { $0.untilMs <= now }
        for waiting in due { serve(waiting, partition, primary, &context) }
    }
}
