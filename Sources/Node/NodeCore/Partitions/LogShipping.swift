import Wire

/// The primary ships its log to the followers.
extension PartitionReplicas {
    /// Sends a follower what it lacks, as far as its window allows. `fresh` is the batch just appended, which spares the
    /// store when it is what comes next.
    mutating func ship(
        _ partition: Partition, _ primary: Primary, _ index: Int, fresh: RecordBatch? = nil,
        _ context: inout NodeContext
    ) {
        guard let end = partition.log?.end, context.peers.isConnected(primary.followers[index].node) else { return }
        let follower = primary.followers[index]
        if follower.isProbing {
            guard context.nowMs >= heartbeatDueMs(follower, primary) || follower.lastSentMs == 0
            else {
                return
            }
            return send([], to: index, partition, primary, &context)
        }
        if let fresh, fresh.baseOffset == follower.next, follower.inFlightBytes < limits.appendWindowBytes {
            return send([fresh], to: index, partition, primary, &context)
        }
        // Retention may have passed where it stands, up to the end: then there is nothing to send but where the log begins.
        if let first = partition.log?.facts.firstOffset, follower.next < first {
            primary.followers[index].next = first
        }
        // Who is not in the set holds nobody up.
        let isThrottled =
            !primary.configuration.inSync.contains(LogMember(node: follower.node, logID: follower.logID))
            && !trailsClosely(follower, primary, context)
        while primary.followers[index].next < end,
            primary.followers[index].inFlightBytes < limits.appendWindowBytes
        {
            let allowance =
                isThrottled
                ? catchUp.allowance(
                    of: follower.node, for: partition.id, nowMs: context.nowMs, patienceMs: limits.appendResendMs)
                : .max
            guard let allowance else {
                context.counters[.catchUpsThrottled] += 1
                return beat(index, partition, primary, &context)
            }
            let (from, bytesMax) = (primary.followers[index].next, min(allowance, limits.appendBytesMax))
            let read = StoreRead.batches(partition.id, from: from, limit: end, bytesMax: bytesMax)
            guard context.isLoaded(read, orPark: .job(.shipping(partition.id, to: follower.node))) else {
                return beat(index, partition, primary, &context)
            }
            do throws(StoreError) {
                let batches = try context.store.batches(partition.id, from: from, limit: end, bytesMax: bytesMax)
                guard !batches.isEmpty else { return }
                if isThrottled {
                    catchUp.recordSent(batches, of: partition.id, to: follower.node, nowMs: context.nowMs)
                }
                send(batches, to: index, partition, primary, &context)
            } catch {
                if !noticeLogDamage(partition, error, &context) {
                    context.note(
                        .error,
                        "\(context.identity.name) cannot read partition \(label(partition.id)) to ship it: \(error)")
                }
                // It is the one to take over.
                beat(index, partition, primary, &context)
                return
            }
        }
    }

    /// Ships the batches that were loaded for a node, if it still follows this one.
    mutating func resumeShipping(_ id: PartitionID, to node: NodeID, _ context: inout NodeContext) {
        guard let partition = partitions[id], let primary = partition.primary,
            let index = primary.followers.firstIndex(where: { $0.node == node })
        else { return }
        ship(partition, primary, index, &context)
    }

    /// A follower that is not sent the next batch now must not pass for dead.
    private mutating func beat(_ index: Int, _ partition: Partition, _ primary: Primary, _ context: inout NodeContext) {
        guard context.nowMs >= heartbeatDueMs(primary.followers[index], primary) else { return }
        send([], to: index, partition, primary, &context)
    }

    private mutating func send(
        _ batches: [RecordBatch], to index: Int, _ partition: Partition, _ primary: Primary,
        _ context: inout NodeContext
    ) {
        guard let log = partition.log else { return }
        let first = log.facts.firstOffset
        let previousEnd = max(first, batches.first?.baseOffset ?? primary.followers[index].next)
        let append = Append(
            partition: partition.id, epoch: primary.epoch, previousEnd: previousEnd,
            previousEpoch: log.epoch(endingAt: previousEnd) ?? 0, highWatermark: primary.highWatermark,
            firstOffset: first,
            producers: needsProducers(log, batches, previousEnd, primary.followers[index])
                ? context.store.producers(of: partition.id).last(below: previousEnd) : [],
            batches: batches)
        context.send(.append(append), to: primary.followers[index].node)
        primary.followers[index].recordSent(append, nowMs: context.nowMs)
    }

    /// Whether a follower begins at the first offset, and so needs the producers of the batches that retention has deleted.
    /// Also when there are no batches: a follower may delete, as the primary did, what it never had.
    private func needsProducers(
        _ log: ReplicaLog, _ batches: [RecordBatch], _ previousEnd: Offset, _ follower: FollowerProgress
    ) -> Bool {
        let first = log.facts.firstOffset
        return previousEnd == first && first > 0 && (!batches.isEmpty || follower.acknowledged < first)
    }

    /// A follower has answered.
    mutating func receive(_ appended: Appended, from node: NodeID, _ context: inout NodeContext) {
        guard let partition = partitions[appended.partition], let primary = partition.primary,
            let end = partition.log?.end
        else { return }
        if appended.epoch > primary.epoch {
            return stepDown(partition.id, because: "\(context.name(of: node)) knows a later primary", &context)
        }
        guard appended.epoch == primary.epoch || Mutation.answerEpochUnchecked.isOn,
            let index = primary.followers.firstIndex(where: { $0.node == node })
        else { return }
        var follower = primary.followers[index]
        if follower.logID != appended.logID {
            // Another log: what the previous one held says nothing about this one.
            follower.logID = appended.logID
            follower.acknowledged = 0
        }
        (follower.lastAnsweredMs, follower.askedMs) = (context.nowMs, nil)
        if hasManyPartitions { heartbeats.recordAnswer(of: node, nowMs: context.nowMs) }
        if appended.matched {
            follower.take(acknowledged: min(appended.end, end))
            catchUp.recordAcknowledged(
                partition.id, end: follower.acknowledged, by: node, nowMs: context.nowMs,
                bytesMax: limits.appendBytesMax)
        } else {
            let wanted = min(appended.end, follower.next > 0 ? follower.next - 1 : 0, end)
            let read = StoreRead.find(.holding(wanted), partition.id, limit: end)
            guard context.isLoaded(read, orPark: .message(.appended(appended), from: node)) else { return }
            let start = start(ofBatchAt: wanted, in: partition, &context) ?? partition.log?.facts.firstOffset ?? 0
            follower.isProbing = true
            // A late answer may ask for what was acknowledged since: that stays.
            follower.next = max(follower.acknowledged, start)
            follower.inFlightBytes = 0
            follower.lastSentMs = 0
        }
        follower.isResting = mayRest(follower, of: partition, primary, context)
        primary.followers[index] = follower
        ship(partition, primary, index, &context)
        advanceHighWatermark(partition, &context)
    }

    /// The nearest offset at or below one at which no batch is cut in two: what a follower acknowledges is made of batches,
    /// and so the high watermark is. Nil when the log cannot be read.
    func start(ofBatchAt offset: Offset, in partition: Partition, _ context: inout NodeContext) -> Offset? {
        do throws(StoreError) { return try mark(across: offset, in: partition, &context)?.base ?? offset } catch {
            return nil
        }
    }

    /// The batch that begins before an offset and ends after it. A failed read is reported.
    func mark(across offset: Offset, in partition: Partition, _ context: inout NodeContext) throws(StoreError)
        -> BatchMark?
    {
        guard let log = partition.log, offset < log.end else { return nil }
        do throws(StoreError) {
            return try context.store.find(.holding(offset), in: partition.id, limit: log.end).flatMap {
                $0.base < offset ? $0 : nil
            }
        } catch {
            reportFailure(to: "look into", partition.id, error, &context)
            throw error
        }
    }

    // MARK: Time

    mutating func tickPrimary(_ partition: Partition, _ context: inout NodeContext) {
        guard let primary = partition.primary else { return }
        // Naming a successor would need the disk. The followers elect one, because they know of the withdrawal.
        if context.isWithdrawn, !readySuccessors(of: primary, context).isEmpty {
            return stepDown(partition.id, because: "its disk is slow", &context)
        }
        if context.missesAcknowledgements(under: primary.configuration) {
            return stepDown(partition.id, because: "no other node can connect to it", &context)
        }
        expireFetches(partition, primary, &context)
        tickLeadershipCheck(partition, primary, &context)
        expireProduces(primary, &context)
        for index in primary.followers.indices { tickFollower(partition, primary, index, &context) }
        awaitNeededFollowers(partition, primary, &context)
        reviewInSyncSet(partition, primary, &context)
        // Full followers answer at the start of a leadership only; those that still answer after it have room.
        let awaitsFollowers =
            context.store.acceptsOnlyDeletions && context.nowMs < primary.beganMs + 2 * limits.inSyncTimeoutMs
        let isReadOnly = context.store.readOnlyReason != nil && !awaitsFollowers
        if isReadOnly || isLeaving || partition.isDamaged,
            let successor = readySuccessors(of: primary, context).first
        {
            if isReadOnly {
                resign(partition, to: successor, because: "its disk takes no writes", &context)
            }
            if isLeaving {
                handOver(
                    partition, primary, to: successor, because: "\(context.identity.name) is shutting down", &context)
            }
            // What cannot be read cannot be shipped, so that publishes under way may wait for nothing.
            if partition.isDamaged { resign(partition, to: successor, because: "its replica is damaged", &context) }
        }
        guard partition.isPrimary else { return }
        reviewTopic(of: partition, primary, &context)
    }

    private mutating func tickFollower(
        _ partition: Partition, _ primary: Primary, _ index: Int, _ context: inout NodeContext
    ) {
        let now = context.nowMs
        primary.followers[index].measureLag(behind: primary.durableEnd, nowMs: now)
        if primary.followers[index].isResting {
            let dueMs = Self.nextMultiple(of: limits.restHeartbeatMs, afterMs: primary.followers[index].lastSentMs)
            if now < dueMs, mayRest(primary.followers[index], of: partition, primary, context) { return }
            let node = primary.followers[index].node
            primary.followers[index].wake(
                nowMs: context.peers.isConnected(node) ? now : heartbeats.recordDisconnection(of: node, nowMs: now))
        }
        let follower = primary.followers[index]
        if follower.acknowledged < follower.next, now >= follower.lastAnsweredMs + limits.appendResendMs,
            now >= follower.lastSentMs + limits.appendResendMs
        {
            primary.followers[index].restartProbing(at: partition.log?.end ?? 0, nowMs: now)
            ship(partition, primary, index, &context)
        } else if follower.next < partition.log?.end ?? 0 || follower.isProbing {
            ship(partition, primary, index, &context)
        } else if context.peers.isConnected(follower.node) {
            beat(index, partition, primary, &context)
        }
    }
}
