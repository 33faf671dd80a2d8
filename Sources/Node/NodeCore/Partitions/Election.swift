import DequeModule
import Wire

/// Who is primary, and how that changes. After PacificA (Lin et al. 2008): the configuration is kept in a register, the
/// log in the replicas.
extension PartitionReplicas {
    /// Keeps a request until the configuration is known, and reads it.
    mutating func waitForConfiguration(
        _ id: PartitionID, _ channel: ChannelID, _ request: RequestID, _ message: Message, toCommit: Bool = false,
        _ context: inout NodeContext
    ) {
        let partition = touch(id)
        guard partition.waiting.count < limits.loadingWaitingMax else {
            return context.refuseAsOverloaded(
                channel, request, "\(limits.loadingWaitingMax) requests wait for partition \(label(id)) already")
        }
        partition.waiting.append((channel, request, message, toCommit))
        load(id, &context)
    }

    /// Reads the configuration, unless that is on its way.
    mutating func load(_ id: PartitionID, _ context: inout NodeContext) { load(id, .requested, &context) }

    mutating func load(_ id: PartitionID, _ priority: PartitionTurns.Priority, _ context: inout NodeContext) {
        guard let partition = partitions[id], case .follower(let follower) = partition.role, !follower.isLoading,
            follower.comparison == nil
        else { return }
        follower.awaitsTurn = !acquireTurn(for: partition, priority, context)
        guard !follower.awaitsTurn else { return }
        follower.doubtsSinceMs = nil
        follower.isLoading = true
        follower.nextLoadMs = context.nowMs + context.limits.operationTimeoutMs / 4
        context.readConfiguration(of: id, for: .partition(id, .load))
    }

    /// Another node says that the configuration is another one now.
    mutating func receive(_ reconfigured: Reconfigured, _ context: inout NodeContext) {
        let id = reconfigured.partition
        let partition = touch(id)
        if let primary = partition.primary {
            primary.nextReviewMs = 0
            context.readConfiguration(of: id, for: .partition(id, .refresh))
        } else {
            load(id, &context)
        }
    }

    /// A register operation of a partition is over.
    mutating func partitionStepDone(
        _ id: PartitionID, _ step: PartitionStep, _ result: OperationResult, _ context: inout NodeContext
    ) {
        guard let partition = partitions[id] else { return }
        switch step {
        case .load:
            if Mutation.timedOutChangeSettledByRead.isOn, let primary = partition.primary,
                case .read(let accepted?) = result, accepted.cell.version == primary.version
            {
                primary.proposed = []
            }
            loaded(partition, result, &context)
        case .elect(let configuration): elected(partition, configuration, result, &context)
        case .changeSet(let configuration): setChanged(partition, configuration, result, &context)
        case .learn: topicLearned(partition, result, context)
        case .refresh: refreshed(partition, result, &context)
        case .confirm(let epoch, let startedMs):
            finishLeadershipCheck(partition, epoch: epoch, startedMs: startedMs, result, &context)
        case .nominate(let node): nominated(partition, node, result, &context)
        case .readQueue(let queue): freeSettledRecords(of: partition, queue: queue, result, &context)
        case .horizon: recordHorizon(of: partition, result, &context)
        case .discard: load(id, &context)
        }
    }

    private mutating func loaded(_ partition: Partition, _ result: OperationResult, _ context: inout NodeContext) {
        guard case .follower(let follower) = partition.role, follower.isLoading else { return }
        follower.isLoading = false
        let id = partition.id
        guard case .read(let accepted) = result else {
            if follower.leader.map(context.cannotLead) == true { follower.suspectsElection = true }
            follower.keepsTurnUntilMs = context.nowMs + limits.appendHeartbeatMs
            if case .failed(let code, let detail) = result { refuseWaiting(partition, code, detail, &context) }
            return
        }
        let suspectedElection = exchange(&follower.suspectsElection, with: false)
        guard let cell = accepted?.cell, let configuration = PartitionConfiguration(in: cell) else {
            follower.isReplica = nil
            refuseWaiting(partition, .unknownTopic, "there is no partition \(label(id))", &context)
            // A copy is only given up on the word that the partition was deleted: a register that is not there may be
            // one that was lost.
            if case .tombstone? = accepted?.cell.content {
                dropLog(id, because: "its topic was deleted", livesOn: false, &context)
            }
            return
        }
        let isReplica = configuration.replicas.contains(context.identity.id)
        follower.isReplica = isReplica
        partition.topic = configuration.topic
        reviewRefusal(partition, follower, configuration, context)
        if partition.log != nil, !isReplica {
            refuseWaiting(partition, .notPrimary, elsewhere(id, configuration, context), &context)
            // What was given up before has its new identity already.
            guard partition.log?.isBlank == false, !Mutation.copyElsewhereKept.isOn else { return }
            return dropLog(id, because: "other nodes have the partition now", livesOn: true, &context)
        }
        follower.takeover.recordReview(context)
        guard mayLead(partition, follower, configuration, context) else {
            // The named primary may be resting as a follower of the former one, which has returned or is this node.
            let hasFormerReturned =
                suspectedElection
                && follower.leader.map { $0 != configuration.primary && !context.cannotLead($0) } == true
            if hasFormerReturned || follower.nominee == configuration.primary {
                context.announceConfiguration(of: id, to: [configuration.primary])
            }
            follower.leader = configuration.primary
            follower.suspectsElection = context.cannotLead(configuration.primary)
            // Clients that ask show that the partition is needed. Without them, the replicas watch over it themselves.
            if !partition.waiting.isEmpty { callForPrimary(id, configuration, &context) }
            refuseWaiting(partition, .notPrimary, elsewhere(id, configuration, context), &context)
            return nominateAnother(partition, configuration, version: cell.version, &context)
        }
        guard !context.isAwaitingMarks else {
            follower.nextLoadMs = 0
            follower.suspectsElection = true
            return refuseWaiting(partition, .notReady, "\(context.identity.name) has just started", &context)
        }
        standForElection(partition, follower, configuration, version: cell.version, &context)
    }

    private func elsewhere(_ id: PartitionID, _ configuration: PartitionConfiguration, _ context: NodeContext) -> String
    {
        "the primary of partition \(label(id)) is \(context.name(of: configuration.primary))"
    }

    // MARK: Whose turn it is

    /// Whether this node should be primary: it is named, or the named one is dead and it is this one's turn among the
    /// living members of the in-sync set, or the named one lacks committed records or is stranded. Never without the log that the set knows:
    /// that would be an unclean election.
    func mayLead(
        _ partition: Partition, _ follower: Follower, _ configuration: PartitionConfiguration, _ context: NodeContext
    )
        -> Bool
    {
        guard configuration.inSync.contains(ownMember(partition, configuration, context)) else { return false }
        guard !context.missesAcknowledgements(under: configuration) else { return false }
        guard !isLeaving, !context.isWithdrawn || successors(of: configuration, context).isEmpty else { return false }
        if configuration.primary == context.identity.id || follower.refusedEpoch == configuration.epoch {
            return context.store.acceptsDeletions
        }
        guard context.cannotLead(configuration.primary) else {
            follower.leaderlessSinceMs = nil
            return mayReplaceStrandedPrimary(of: partition.id, follower, configuration, context)
        }
        let since = follower.leaderlessSinceMs ?? context.nowMs
        follower.leaderlessSinceMs = since
        // Each has its turn after the ones before it: they may be alive and not have the log that the set knows.
        let candidates = successors(of: configuration, context)
        guard let turn = candidates.firstIndex(of: context.identity.id) else { return false }
        return context.nowMs >= since + UInt64(turn) * limits.electionTurnMs
    }

    /// This node as a member of the set. Before the first epoch nobody wrote anything: the log that the topic's creator
    /// named is empty in any case, also where the node lost its logs before and would begin with another.
    func ownMember(_ partition: Partition, _ configuration: PartitionConfiguration, _ context: NodeContext) -> LogMember
    {
        let isNew = configuration.epoch == 0 && partition.log == nil
        return isNew
            ? LogMember.first(context.identity.id, of: partition.id)
            : LogMember(node: context.identity.id, logID: logID(of: partition.id, context))
    }

    /// The next in the order behind a node, around its end.
    private func successor(of node: NodeID, in configuration: PartitionConfiguration, _ context: NodeContext) -> NodeID?
    {
        let candidates = successors(of: configuration, context)
        let order = configuration.order
        guard let place = order.firstIndex(of: node) else { return candidates.first }
        return (order[place...] + order[..<place]).first { candidates.contains($0) }
    }

    /// Has the configuration read by who should lead: the primary it names, when that one has not begun yet, or the members
    /// that can take over from a dead one.
    mutating func callForPrimary(
        _ id: PartitionID, _ configuration: PartitionConfiguration, _ context: inout NodeContext
    ) {
        let isDead = context.cannotLead(configuration.primary)
        if isDead || context.isStranded(configuration.primary, in: id, configuration) {
            context.announceConfiguration(of: id, to: successors(of: configuration, context))
        }
        if !isDead, configuration.epoch == 0 { context.announceConfiguration(of: id, to: [configuration.primary]) }
    }

    /// Living members of the in-sync set, in the order in which they should take over.
    func successors(of configuration: PartitionConfiguration, _ context: NodeContext) -> [NodeID] {
        configuration.order.filter { node in
            node != configuration.primary && configuration.inSync.contains { $0.node == node }
                && (node == context.identity.id || context.peers.state(of: node) == .alive)
                && !context.peers.isWithdrawn(node)
        }
    }

    // MARK: Taking the leadership

    /// Asks for the next epoch.
    mutating func elect(
        _ partition: Partition, _ present: PartitionConfiguration, version: Ballot, _ context: inout NodeContext
    ) {
        var configuration = present
        configuration.primary = context.identity.id
        configuration.epoch =
            max(present.epoch, partition.log?.facts.epoch ?? 0) + epochStep(for: partition, present, &context)
        if Mutation.restartKeepsEpoch.isOn, present.primary == context.identity.id, present.epoch > 0 {
            return lead(partition, present, version: version, &context)
        }
        partition.role = .candidate(partition.follower ?? Follower())
        context.write(
            configuration, of: partition.id, over: version, for: .partition(partition.id, .elect(configuration)))
    }

    private mutating func elected(
        _ partition: Partition, _ configuration: PartitionConfiguration, _ result: OperationResult,
        _ context: inout NodeContext
    ) {
        guard case .candidate(let follower) = partition.role else { return }
        partition.role = .follower(follower)
        switch result {
        case .written(let answer):
            guard answer.applied, let version = answer.version else { return load(partition.id, &context) }
            lead(partition, configuration, version: version, &context)
        case .failed(let code, let detail):
            if Mutation.unknownElectionWon.isOn, code == .outcomeUnknown {
                return lead(partition, configuration, version: .zero, &context)
            }
            // Also an unknown outcome: an election is only won by an answer. The configuration is read again.
            follower.suspectsElection = true
            refuseWaiting(partition, code == .outcomeUnknown ? .notReady : code, detail, &context)
        default: break
        }
    }

    /// Begins a leadership.
    private mutating func lead(
        _ partition: Partition, _ configuration: PartitionConfiguration, version: Ballot, _ context: inout NodeContext
    ) {
        let id = partition.id
        // Without a log it is the one that the in-sync set names: `mayLead` has seen to that.
        let named = configuration.inSync.first { $0.node == context.identity.id }?.logID ?? logID(of: id, context)
        var log =
            partition.log
            ?? ReplicaLog(facts: LogFacts(logID: named, epoch: 0, highWatermark: 0, firstOffset: 0))
        // A damaged log may have been given up while the election was under way: the one that came after it has nothing.
        guard log.facts.logID == named || Mutation.leadsWithAnotherLog.isOn else { return load(id, &context) }
        // A higher epoch heard of meanwhile ends this leadership before it begins.
        guard log.facts.epoch < configuration.epoch || Mutation.restartKeepsEpoch.isOn else {
            return load(id, &context)
        }
        if Mutation.electedDropsTail.isOn, log.facts.highWatermark < log.end {
            log.truncate(to: max(log.facts.highWatermark, log.facts.firstOffset), bytes: 0)
            _ = context.store.apply(.truncate(id, from: log.end))
        }
        log.facts.epoch = configuration.epoch
        let sequence = context.store.apply(.log(id, log.facts))
        context.counters[.electionsWon] += 1
        let primary = Primary(
            configuration: configuration, version: version,
            // Who is taken for dead, as mostly the previous primary, leaves the in-sync set at once: to wait until its silence
            // shows again would only add to the time without publishes.
            followers: configuration.replicas.filter { $0 != context.identity.id }.map {
                FollowerProgress(
                    node: $0, next: log.end,
                    lastAnsweredMs: context.reaches(context.identity.id, $0) ? context.nowMs : 0)
            },
            electionEnd: log.end, durableEnd: log.facts.firstOffset,
            highWatermark: min(log.facts.highWatermark, log.end),
            beganMs: context.nowMs)
        if Mutation.electedServesEnd.isOn { primary.highWatermark = log.end }
        partition.log = log
        partition.isLogConfirmed = true
        partition.role = .primary(primary)
        // What stands in the log may still be on its way to the disk: it counts when the disk has it.
        partition.generation += 1
        holdLog(id, end: log.end, until: sequence, &context)
        for index in primary.followers.indices { ship(partition, primary, index, &context) }
        advanceHighWatermark(partition, &context)
        partition.signalEnd(&context)
        let waiting = partition.waiting
        partition.waiting = []
        for entry in waiting { retry(entry.message, toCommit: entry.toCommit, entry.channel, entry.request, &context) }
    }

    private mutating func retry(
        _ message: Message, toCommit: Bool, _ channel: ChannelID, _ request: RequestID, _ context: inout NodeContext
    ) {
        switch message {
        case .produce(let produce): self.produce(produce, for: channel, request, &context)
        case .publishTagged(let tagged): publish(tagged, for: channel, request, &context)
        case .fetch(let fetch): self.fetch(fetch, for: channel, request, &context)
        case .offsetRequest(let ask): findOffset(ask, toCommit: toCommit, for: channel, request, &context)
        default: break
        }
    }

    // MARK: Leaving it

    /// Ends a leadership: another epoch is in force.
    mutating func stepDown(_ id: PartitionID, because reason: String, _ context: inout NodeContext) {
        guard let partition = partitions[id], let primary = partition.primary else { return }
        report(.info, "\(context.identity.name) is no longer primary of", id, ": \(reason)", context)
        partition.role = .follower(Follower(nextLoadMs: context.nowMs + context.limits.operationTimeoutMs / 4))
        partition.follower?.takeover = Takeover(notBeforeMs: context.nowMs + limits.resignPauseMs)
        wake(.one(id))
        for produce in primary.produces {
            context.refuse(
                produce.channel, produce.request, .outcomeUnknown,
                "the primary of partition \(label(id)) changed: the batch may or may not be kept")
        }
        refuseUnconfirmedReads(partition, primary, dueByMs: .max, &context)
        for fetch in primary.fetches {
            context.refuse(fetch.channel, fetch.request, .notPrimary, "the primary of partition \(label(id)) changed")
        }
    }

    /// Gives the leadership to a successor.
    mutating func resign(
        _ partition: Partition, to successor: NodeID, because reason: String, _ context: inout NodeContext
    ) {
        guard let primary = partition.primary, !primary.isChanging, primary.proposed.isEmpty,
            context.nowMs >= partition.nextResignMs
        else { return }
        partition.nextResignMs = context.nowMs + limits.resignPauseMs
        context.counters[.resignations] += 1
        // First of all it serves nobody any more: the successor may begin at any moment.
        stepDown(partition.id, because: reason, &context)
        nominate(partition, successor, primary.configuration, version: primary.version, &context)
    }

    /// This node is named and cannot lead: it has lost the log that the set knows, or takes no writes. Another one may: the
    /// one behind this in the order, since the first of it may be where the leadership has just come from, for the same reason.
    private mutating func nominateAnother(
        _ partition: Partition, _ configuration: PartitionConfiguration, version: Ballot, _ context: inout NodeContext
    ) {
        guard configuration.primary == context.identity.id, context.nowMs >= partition.nextResignMs,
            !context.isWithdrawn,
            let successor = successor(of: context.identity.id, in: configuration, context)
        else { return }
        partition.nextResignMs = context.nowMs + limits.resignPauseMs
        nominate(partition, successor, configuration, version: version, &context)
    }

    mutating func nominate(
        _ partition: Partition, _ successor: NodeID, _ present: PartitionConfiguration, version: Ballot,
        _ context: inout NodeContext
    ) {
        var configuration = present
        configuration.primary = successor
        partition.follower?.hear(from: successor, nowMs: context.nowMs)
        partition.follower?.nominee = successor
        partition.follower?.keepsTurnUntilMs = context.nowMs + limits.appendHeartbeatMs
        context.write(
            configuration, of: partition.id, over: version, for: .partition(partition.id, .nominate(successor)))
    }

    private mutating func nominated(
        _ partition: Partition, _ successor: NodeID, _ result: OperationResult, _ context: inout NodeContext
    ) {
        guard case .written(let answer) = result, answer.applied else { return }
        context.announceConfiguration(of: partition.id, to: [successor])
    }

    mutating func refuseWaiting(
        _ partition: Partition, _ code: ErrorCode, _ detail: String, _ context: inout NodeContext
    ) {
        let waiting = partition.waiting
        partition.waiting = []
        for entry in waiting { context.refuse(entry.channel, entry.request, code, detail) }
        forgetIfForeign(partition.id)
    }
}
