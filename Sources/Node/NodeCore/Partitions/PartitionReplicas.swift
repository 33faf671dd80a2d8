import DequeModule
import Wire

/// Partitions: what this node has of them, and who does what when time passes or peers come and go.
///
/// Only the extensions in this folder use the fields; `TidyTests` checks it. A part such as `elections` hides its own fields from
/// all files but one.
struct PartitionReplicas {
    let limits: CoreLimits.Partitions
    private(set) var partitions = PartitionTable()
    private var visits = PartitionVisits()
    var turns: PartitionTurns
    var heartbeats = HeartbeatPace()
    /// Set when the node is about to stop.
    private(set) var isLeaving = false
    var topicReviews = TopicReviews()
    var catchUp: CatchUpThrottle
    var compactor: LogCompactor
    var pacer: PublishPacer
    var repairs = BatchRepairs()
    private var producerAgeing: ProducerAgeing
    var elections = OperatorElections()
    /// What operators will hear of.
    var news = PartitionNews()

    /// The partitions that the store has found on disk.
    init(_ context: NodeContext) {
        limits = context.limits.partitions
        turns = PartitionTurns(turnsMax: limits.turnsMax)
        catchUp = CatchUpThrottle(bytesPerSecond: limits.catchUpBytesPerSecond)
        compactor = LogCompactor(bytesPerSecond: limits.compactionBytesPerSecond)
        pacer = PublishPacer(limits: context.limits)
        producerAgeing = ProducerAgeing(context)
        for recovered in context.store.recoveredLogs() {
            let partition = Partition(id: recovered.partition)
            partition.log = ReplicaLog(recovered)
            partition.uncompactedEnd = partition.log?.end
            partition.savedHighWatermark.offset = recovered.facts.highWatermark
            partitions.insert(partition)
        }
    }

    /// The partition's entry, made when there is none.
    mutating func touch(_ id: PartitionID) -> Partition {
        if let partition = partitions[id] { return partition }
        let partition = Partition(id: id)
        partitions.insert(partition)
        wake(.one(id))
        return partition
    }

    /// Forgets a partition of which this node is no replica and serves nothing: clients may ask for any number of
    /// partitions that are another node's, or nobody's.
    mutating func forgetIfForeign(_ id: PartitionID) {
        guard let partition = partitions[id], partition.log == nil, partition.waiting.isEmpty,
            case .follower(let follower) = partition.role, !follower.isLoading, !follower.awaitsTurn,
            follower.isReplica != true
        else { return }
        partitions.remove(id)
        turns.release(id)
    }

    /// The identity of this node's copy of a partition, also of one that it does not have yet.
    func logID(of id: PartitionID, _ context: NodeContext) -> LogID {
        partitions[id]?.log?.facts.logID
            ?? LogMember.first(
                context.identity.id, of: id,
                losses: Mutation.lostLogKeepsID.isOn ? 0 : LogLosses.decode(context.store.fact(.logsLost))
            ).logID
    }

    /// Gives up this node's copy: its topic was deleted, or other nodes have the partition now. A copy that is made later
    /// must not pass for this one: where the partition lives on, its next identity is remembered.
    mutating func dropLog(_ id: PartitionID, because reason: String, livesOn: Bool, _ context: inout NodeContext) {
        guard let partition = partitions[id], let log = partition.log else { return }
        report(.info, "\(context.identity.name) deletes its replica of", id, ": \(reason)", context)
        context.counters[.logsDropped] += 1
        partition.generation += 1
        partition.repair = nil
        partition.follower?.leader = nil
        partition.follower?.copiedIn = nil
        guard livesOn else {
            partition.lastChange = context.store.apply(.remove(id))
            partition.log = nil
            return forgetIfForeign(id)
        }
        let logID = Mutation.lostLogKeepsID.isOn ? log.facts.logID : context.random.next()
        let facts = LogFacts(logID: logID, epoch: log.facts.epoch, highWatermark: 0, firstOffset: 0)
        partition.log = ReplicaLog(facts: facts)
        partition.primary?.durableEnd = 0
        partition.lastChange = context.store.apply(.renew(id, facts))
    }

    /// After a rollback, gives every log a new id, so that no in-sync set counts it until it has caught up. The records stay: they
    /// may be the last copy, and a primary needs to ship only the rest.
    mutating func leaveInSyncSets(_ context: inout NodeContext) {
        wake(.all)
        for partition in partitions.all {
            stepDown(partition.id, because: "its data directory was rolled back", &context)
            guard var facts = partition.log?.facts else { continue }
            if !Mutation.rolledBackLogKeepsID.isOn { facts.logID = context.random.next() }
            partition.log?.facts = facts
            partition.generation += 1
            partition.lastChange = context.store.apply(.log(partition.id, facts))
        }
    }

    /// Notifies the partition when its log is durable up to `end`.
    mutating func holdLog(_ id: PartitionID, end: Offset, until sequence: JournalSequence, _ context: inout NodeContext)
    {
        guard let partition = partitions[id] else { return }
        partition.lastChange = sequence
        if sequence <= context.gate.durable {
            return logDurable(id, generation: partition.generation, end: end, &context)
        }
        context.gate.hold(.log(id, generation: partition.generation, end: end), until: sequence)
    }

    /// The disk has this node's log up to `end`.
    mutating func logDurable(_ id: PartitionID, generation: UInt64, end: Offset, _ context: inout NodeContext) {
        guard let partition = partitions[id], partition.generation == generation, let primary = partition.primary
        else { return }
        primary.durableEnd = max(primary.durableEnd, end)
        advanceHighWatermark(partition, &context)
    }

    /// Completes the description of topics with what only a primary knows, and answers with it.
    mutating func describe(
        _ topics: [TopicInfo], for channel: ChannelID, _ request: RequestID, _ context: inout NodeContext
    ) {
        var topics = topics
        for topic in topics.indices {
            for place in topics[topic].partitions.indices {
                let described = topics[topic].partitions[place]
                let id = PartitionID(topic: topics[topic].id, index: described.index)
                topics[topic].partitions[place].extent = partitions[id]?.extent(since: described.epoch)
            }
        }
        context.reply(channel, request, .topics(Topics(topics: topics)))
    }

    // MARK: Time, peers and channels

    mutating func tick(_ context: inout NodeContext) {
        catchUp.refill(nowMs: context.nowMs)
        resumePublishes(&context)
        visitPartitions(&context)
        while let (level, text) = news.next(nowMs: context.nowMs) { context.note(level, text) }
        tickCompaction(&context)
        tickRepairs(&context)
        producerAgeing.tick(partitions, &context)
    }

    /// Ends the rests of these partitions, so that the next ticks visit them.
    mutating func wake(_ disturbed: Disturbed) { visits.wake(disturbed) }

    /// From now on the node hands its leaderships over, and takes no new ones.
    mutating func beginLeaving() { isLeaving = true }

    private mutating func visitPartitions(_ context: inout NodeContext) {
        // A slice at a time when there are many, so that a tick stays short; each has its turn within the time of a
        // heartbeat.
        let countMax = max(limits.tickPartitionsMin, partitionCount / limits.tickTurns + 1)
        for id in visits.takeRested(of: partitions.all.lazy.map(\.id), nowMs: context.nowMs) {
            guard let partition = partitions[id] else { continue }
            turns.enqueue(id, hasManyPartitions && isPublishing(partition, context) ? .publishing : .background)
        }
        for id in visits.takeAwake(countMax: countMax, nowMs: context.nowMs) { visit(id, &context) }
        for _ in 0..<countMax {
            guard !context.isAwaitingMarks || !hasManyPartitions, let id = turns.grantNext() else { break }
            visit(id, &context)
        }
        heartbeats.adapt(toAwake: hasManyPartitions ? visits.awakeCount : 0, turnsMax: limits.turnsMax)
    }

    private mutating func visit(_ id: PartitionID, _ context: inout NodeContext) {
        guard let partition = partitions[id] else { return turns.release(id) }
        saveHighWatermark(of: partition, &context)
        switch partition.role {
        case .primary: tickPrimary(partition, &context)
        case .follower(let follower) where follower.comparison != nil:
            continueComparison(partition, follower, &context)
        case .follower(let follower) where !follower.isLoading:
            tickFollower(partition, follower, &context)
            reviewTopic(of: partition, follower, &context)
        case .follower, .candidate: break
        }
        guard partitions[id] != nil else { return }
        let endMs = restsUntilMs(partition, context)
        if endMs != nil || !needsTurn(partition, context) { turns.release(id) }
        visits.record(id, restsUntilMs: endMs)
        if endMs != nil, let fetchEndMs = partition.primary?.fetches.lazy.map(\.untilMs).min() {
            visits.wake(id, atMs: fetchEndMs)
        }
    }

    /// A replica without a living primary looks at the configuration: it may be its turn.
    private mutating func tickFollower(_ partition: Partition, _ follower: Follower, _ context: inout NodeContext) {
        if follower.awaitsTurn { return load(partition.id, .background, &context) }
        guard context.ring != nil, !context.isAwaitingMarks, follower.isReplica ?? (partition.log != nil),
            !expectsSilence(follower, context)
        else {
            follower.doubtsSinceMs = nil
            return
        }
        follower.doubtsSinceMs = follower.doubtsSinceMs ?? context.nowMs
        guard context.nowMs >= loadDueMs(follower, context), context.hasRoomForBackgroundWork else { return }
        load(partition.id, .background, &context)
    }

    /// When a follower that does not expect silence reads the configuration. Among many partitions, a living primary that is silent
    /// most likely waits for its turn.
    func loadDueMs(_ follower: Follower, _ context: NodeContext) -> UInt64 {
        guard let leader = follower.leader, leader != context.identity.id, !context.cannotLead(leader),
            !needsLinkReview(follower, context), !follower.suspectsElection
        else {
            return follower.nextLoadMs
        }
        let patientUntilMs = hasManyPartitions ? (follower.doubtsSinceMs ?? context.nowMs) + limits.restVisitMs : 0
        return max(follower.nextLoadMs, follower.leaderHeardMs + context.limits.operationTimeoutMs, patientUntilMs)
    }

    mutating func peerCameUp(_ node: NodeID, _ context: inout NodeContext) {
        heartbeats.recordConnection(of: node)
        for partition in partitions.all {
            guard let primary = partition.primary, let index = primary.followers.firstIndex(where: { $0.node == node })
            else { continue }
            // The follower may have restarted from an older image, without records that it had acknowledged.
            primary.followers[index].acknowledged = 0
            primary.followers[index].askedMs = nil
            primary.followers[index].restartProbing(at: partition.log?.end ?? 0, nowMs: context.nowMs)
            if !hasManyPartitions { ship(partition, primary, index, &context) }
        }
    }

    mutating func peerWentDown(_ node: NodeID) {
        catchUp.forget(node)
        // The node may return without its leaderships. If it has kept them, it sends an append on the new connection.
        for partition in partitions.all where partition.follower?.leader == node {
            partition.follower?.idleSinceMs = nil
        }
    }

    /// Ends the wait for the followers on a node that has stopped. They leave their in-sync sets as after any other silence: by a
    /// change of the configuration, before which nothing is acknowledged without them.
    func expireFollowers(on node: NodeID, _ context: NodeContext) {
        guard !context.peers.isConnected(node) else { return }
        for partition in partitions.all {
            guard let primary = partition.primary, let index = primary.followers.firstIndex(where: { $0.node == node })
            else { continue }
            primary.followers[index].wake(nowMs: context.nowMs)
            primary.followers[index].lastAnsweredMs = 0
        }
    }

    /// Answers for a closed connection need not be made.
    mutating func forgetWaiters(of channel: ChannelID) {
        pacer.dropPublishes(of: channel)
        for partition in partitions.all {
            partition.waiting.removeAll { $0.channel == channel }
            partition.primary?.fetches.removeAll { $0.channel == channel }
        }
    }

    // MARK: What the node sees

    /// When the next tick is due, by the monotonic clock; 0 while a log is compacted or repaired, or publishes are paced.
    var nextTickMs: UInt64 {
        compactor.isIdle && repairs.isIdle && pacer.isIdle && producerAgeing.isIdle && turns.waitingCount == 0
            ? visits.dueMs : 0
    }

    var hasPacedPublishes: Bool { !pacer.isIdle }

    var partitionCount: Int { partitions.all.count }

    /// Whether this node leads partitions that another one could lead.
    var leadsWithOthers: Bool { partitions.all.contains { $0.primary?.configuration.inSync.count ?? 0 > 1 } }

    /// What this node is to its partitions.
    func gauges(_ context: NodeContext) -> [NodeStatistics.Item] {
        var (led, underReplicated, inConflict, damaged): (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
        var held = 0
        for partition in partitions.all {
            if partition.isDamaged { damaged += 1 }
            switch partition.role {
            case .primary(let primary):
                led += 1
                if primary.holdsOldRecords { held += 1 }
                if isUnderReplicated(primary, context) { underReplicated += 1 }
            case .follower(let follower), .candidate(let follower): if follower.refusedEpoch != nil { inConflict += 1 }
            }
        }
        return [
            Statistic.partitionsLed.item(led),
            Statistic.partitionsHeldBack.item(held),
            Statistic.partitionsUnderReplicated.item(underReplicated),
            Statistic.partitionsWaiting.item(turns.waitingCount),
            Statistic.logsInConflict.item(inConflict),
            Statistic.recordsDamaged.item(damagedRecords),
            Statistic.logsDamaged.item(damaged),
        ] + pacer.gauges + producerAgeing.statistics
    }
}
