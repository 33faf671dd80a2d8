import Wire

/// A transaction's batch may be sent by any node, at any time after its commit. The log itself tells whether it is there already:
/// `ProducerTable` would forget it.
extension PartitionReplicas {
    /// Searches of one primary that keep their progress across reads from the disk.
    private static var searchesMax: Int { 4_096 }

    /// Appends the batch in the step whose search reaches the log's end, and responds once it is committed.
    mutating func publish(
        _ tagged: PublishTagged, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard let (partition, primary) = servable(tagged.partition, channel, id, .publishTagged(tagged), &context),
            let first = partition.log?.facts.firstOffset, let end = partition.log?.end
        else { return }
        if let attemptMs = tagged.attemptMs, attemptMs < primary.configuration.horizonMs,
            !VoteMutation.publishIgnoresHorizon.isOn
        {
            return context.reply(channel, id, .produced(Produced(baseOffset: first)))
        }
        guard
            let start = primary.searchedTo[tagged.batch.sequence]
                ?? searchStart(of: tagged, in: partition, channel, id, &context)
        else { return }
        var next = max(first, start)
        if TransactionMutation.publishTrustsProducerTable.isOn { next = max(next, end - min(end, 2)) }
        while next < end {
            let read = StoreRead.batches(partition.id, from: next, limit: end, bytesMax: limits.fetchBytesMax)
            guard context.isLoaded(read, orPark: .tagged(tagged, channel, id)) else {
                if primary.searchedTo.count >= Self.searchesMax { primary.searchedTo = [:] }
                primary.searchedTo[tagged.batch.sequence] = next
                return
            }
            do throws(StoreError) {
                let batches = try context.store.batches(
                    partition.id, from: next, limit: end, bytesMax: limits.fetchBytesMax)
                if let found = batches.first(where: tagged.matches) {
                    let wait = WaitingProduce(
                        base: found.baseOffset,
                        end: TransactionMutation.foundBatchAnsweredEarly.isOn ? 0 : found.endOffset,
                        channel: channel, request: id, untilMs: context.nowMs + context.limits.operationTimeoutMs)
                    return acknowledge(wait, primary, &context)
                }
                guard let last = batches.last else { throw .io("the log has no batch at offset \(next)") }
                next = last.endOffset
            } catch {
                _ = noticeLogDamage(partition, error, &context)
                return context.refuse(
                    channel, id, .notReady, "\(context.identity.name) cannot search its log: \(error)")
            }
        }
        // Waiting in the pacer would separate the append from the search, so the sender repeats both.
        guard context.store.logBacklogBytes < context.limits.backlogBytesMax else {
            return context.refuseAsOverloaded(channel, id, "\(context.identity.name)'s journal is behind")
        }
        let produce = Produce(partition: tagged.partition, batch: tagged.batch)
        let publish = PublishPacer.Publish(produce: produce, channel: channel, request: id, arrivedMs: context.nowMs)
        append(publish, to: partition, admission: .start, notBeforeMs: tagged.attemptMs ?? 0, &context)
    }

    /// An offset before which the log cannot have the batch; nil after parking or refusing the request.
    private mutating func searchStart(
        of tagged: PublishTagged, in partition: Partition, _ channel: ChannelID, _ id: RequestID,
        _ context: inout NodeContext
    ) -> Offset? {
        let end = partition.log?.end ?? 0
        // Only an unclean election moves the end below an earlier high watermark.
        guard let attemptMs = tagged.attemptMs else { return tagged.from <= end ? tagged.from : 0 }
        guard
            context.isLoaded(
                .find(.appended(attemptMs), partition.id, limit: end), orPark: .tagged(tagged, channel, id))
        else { return nil }
        do throws(StoreError) {
            return try context.store.find(.appended(attemptMs), in: partition.id, limit: end)?.base ?? end
        } catch {
            context.refuse(channel, id, .notReady, "\(context.identity.name) cannot search its log: \(error)")
            return nil
        }
    }
}
