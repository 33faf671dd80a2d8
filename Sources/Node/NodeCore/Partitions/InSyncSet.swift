import Wire

/// The primary says who belongs to the in-sync set, and moves the replicas to where they should be. Every change is a
/// compare-and-set of the configuration's register.
extension PartitionReplicas {
    /// Takes out of the in-sync set who does not answer, and in who has caught up.
    mutating func reviewInSyncSet(_ partition: Partition, _ primary: Primary, _ context: inout NodeContext) {
        let now = context.nowMs
        guard !primary.isChanging, now >= primary.nextChangeMs, let end = partition.log?.end else { return }
        var configuration = primary.configuration
        // Nothing is acknowledged on a damaged copy alone.
        let fewest = max(primary.inSyncMinimum, partition.isDamaged ? 2 : 1)
        for member in primary.configuration.inSync where member.node != context.identity.id {
            guard let follower = primary.followers.first(where: { $0.node == member.node }) else { continue }
            let isSilent = isSilent(follower, for: inSyncTimeoutMs(of: follower, primary, context), context)
            let isOther = follower.logID != member.logID && follower.logID != 0
            let isSlow =
                context.peers.isWithdrawn(follower.node) || holdsUp(follower, primary, fewest: fewest, context)
                || isSpared(follower.node, by: primary, context)
            if isSilent || isOther || isSlow, configuration.inSync.count > fewest {
                configuration.inSync.removeAll { $0 == member }
            }
        }
        for follower in primary.followers where follower.logID != 0 && !follower.isProbing {
            let member = LogMember(node: follower.node, logID: follower.logID)
            guard !configuration.inSync.contains(member), !isSpared(follower.node, by: primary, context),
                !context.peers.isWithdrawn(follower.node) || configuration.inSync.count < fewest,
                // The longer timeout of an idle partition must not bring back a follower that a publish has just removed.
                !isSilent(follower, for: limits.inSyncTimeoutMs, context),
                // It has reached the high watermark only because it holds that back.
                !holdsUp(follower, primary, fewest: fewest, context),
                now < follower.lastAnsweredMs + inSyncTimeoutMs(of: follower, primary, context),
                follower.acknowledged >= primary.highWatermark || Mutation.joinsBelowWatermark.isOn,
                follower.acknowledged >= primary.electionEnd || Mutation.joinsBelowElectionEnd.isOn,
                follower.acknowledged + UInt64(limits.producesWaitingMax) >= end
            else { continue }
            configuration.inSync.removeAll { $0.node == follower.node }
            configuration.inSync.append(member)
        }
        move(&configuration, primary, context)
        configuration.minInSync = configuration.inSyncMinimum(under: primary.topicSettings)
        configuration.horizonMs = max(configuration.horizonMs, primary.wantedHorizonMs)
        // A set whose change was never answered may be in force: a later change settles it.
        guard configuration != primary.configuration || !primary.proposed.isEmpty else {
            return restOnPreferred(partition, primary, &context)
        }
        // Without a quorum the change would fail at once, time and again.
        if context.hasLostQuorum(of: PartitionConfiguration.key(partition.id)) { return }
        guard acquireTurn(for: partition, primary.isReady ? .background : .requested, context) else { return }
        propose(partition, primary, configuration, &context)
    }

    /// Whether a follower that answers has lacked records for twice its timeout which enough other members have.
    private func holdsUp(_ follower: FollowerProgress, _ primary: Primary, fewest: Int, _ context: NodeContext) -> Bool
    {
        guard let owed = follower.owed,
            context.nowMs >= owed.sinceMs + 2 * inSyncTimeoutMs(of: follower, primary, context)
        else { return false }
        return 1 + primary.configuration.inSync.count { primary.acknowledged(by: $0) >= owed.end } >= fewest
    }

    private mutating func propose(
        _ partition: Partition, _ primary: Primary, _ configuration: PartitionConfiguration,
        _ context: inout NodeContext
    ) {
        primary.isChanging = true
        // The leadership stays here until the change is over, and publishes are taken again.
        primary.isHandingOver = isLeaving
        // It may be in force from now on, answered or not.
        if !primary.proposed.contains(configuration.inSync), !Mutation.growthCountsLate.isOn {
            primary.proposed.append(configuration.inSync)
        }
        if Mutation.shrinkCountsEarly.isOn { primary.configuration.inSync = configuration.inSync }
        if configuration.horizonMs == primary.configuration.horizonMs
            || configuration.inSync != primary.configuration.inSync
        {
            context.counters[.inSyncChanges] += 1
        }
        context.write(
            configuration, of: partition.id, over: primary.version,
            for: .partition(partition.id, .changeSet(configuration)))
    }

    /// A change of the sets is over.
    mutating func setChanged(
        _ partition: Partition, _ configuration: PartitionConfiguration, _ result: OperationResult,
        _ context: inout NodeContext
    ) {
        guard let primary = partition.primary, primary.epoch == configuration.epoch else { return }
        primary.isChanging = false
        guard case .written(let answer) = result else {
            if Mutation.timedOutChangeDone.isOn {
                settle(partition, primary, configuration, version: primary.version, &context)
            }
            if Mutation.timedOutChangeSettledByRead.isOn {
                context.readConfiguration(of: partition.id, for: .partition(partition.id, .load))
            }
            // Not at every tick: without a majority each attempt fails at once.
            primary.nextChangeMs = context.nowMs + limits.inSyncTimeoutMs
            return
        }
        if answer.applied, let version = answer.version {
            describeChange(partition.id, from: primary.configuration, to: configuration, context)
            settle(partition, primary, configuration, version: version, &context)
        } else if let cell = answer.current, let present = PartitionConfiguration(in: cell) {
            guard present.epoch == primary.epoch, present.primary == context.identity.id else {
                return stepDown(partition.id, to: present, &context)
            }
            // One of the changes that were not answered has been made; the others compared with an older version and
            // cannot be any more. Or somebody else has said where the replicas should be.
            settle(partition, primary, present, version: cell.version, &context)
        } else {
            stepDown(partition.id, because: "its configuration is gone", &context)
        }
    }

    /// The configuration was read: another node has said where the replicas should be, or has taken the leadership.
    mutating func refreshed(_ partition: Partition, _ result: OperationResult, _ context: inout NodeContext) {
        guard let primary = partition.primary, case .read(let accepted?) = result,
            let present = PartitionConfiguration(in: accepted.cell)
        else { return }
        guard present.epoch == primary.epoch, present.primary == context.identity.id else {
            if present.epoch >= primary.epoch { stepDown(partition.id, to: present, &context) }
            return
        }
        // A version that is known to have changed settles what compared with the previous one.
        guard !primary.isChanging, accepted.cell.version > primary.version else { return }
        settle(partition, primary, present, version: accepted.cell.version, &context)
    }

    private mutating func stepDown(_ id: PartitionID, to present: PartitionConfiguration, _ context: inout NodeContext)
    {
        stepDown(id, because: "\(context.name(of: present.primary)) is primary now", &context)
    }

    private mutating func settle(
        _ partition: Partition, _ primary: Primary, _ configuration: PartitionConfiguration, version: Ballot,
        _ context: inout NodeContext
    ) {
        let hasNewHorizon = configuration.horizonMs > primary.configuration.horizonMs
        primary.configuration = configuration
        primary.version = version
        primary.proposed = []
        for node in configuration.replicas where node != context.identity.id {
            guard !primary.followers.contains(where: { $0.node == node }), let end = partition.log?.end else {
                continue
            }
            primary.followers.append(FollowerProgress(node: node, next: end, lastAnsweredMs: context.nowMs))
            ship(partition, primary, primary.followers.count - 1, &context)
        }
        let gone = primary.followers.filter { !configuration.replicas.contains($0.node) }
        if !gone.isEmpty { primary.lastDepartureMs = context.nowMs }
        primary.followers.removeAll { !configuration.replicas.contains($0.node) }
        context.announceConfiguration(of: partition.id, to: gone.map(\.node))
        advanceHighWatermark(partition, &context)
        if hasNewHorizon { applyRetention(partition.id, &context) }
    }

    private mutating func describeChange(
        _ id: PartitionID, from old: PartitionConfiguration, to new: PartitionConfiguration,
        _ context: NodeContext
    ) {
        for member in old.inSync where !new.inSync.contains(member) {
            report(.warning, "\(context.name(of: member.node)) left the in-sync set of", id, "", context)
        }
        for member in new.inSync where !old.inSync.contains(member) {
            report(.info, "\(context.name(of: member.node)) joined the in-sync set of", id, "", context)
        }
        if new.minInSync != old.minInSync {
            report(.info, "min_in_sync changed from \(old.minInSync) to \(new.minInSync) for", id, "", context)
        }
    }

    // MARK: Moving replicas

    /// One step towards where the replicas should be: first those that come, then, when they are in the set, away with
    /// those that go.
    private func move(_ configuration: inout PartitionConfiguration, _ primary: Primary, _ context: NodeContext) {
        guard !configuration.target.isEmpty else { return }
        let target = configuration.target
        let missing = target.filter { !configuration.replicas.contains($0) }
        if !missing.isEmpty {
            configuration.replicas += missing
            return
        }
        let isComplete = target.allSatisfy { node in configuration.inSync.contains { $0.node == node } }
        guard isComplete || Mutation.movesBeforeInSync.isOn, configuration.inSync == primary.configuration.inSync,
            target.contains(context.identity.id),
            // The same change must set the minimum for the new number of replicas.
            primary.topicSettings != nil
        else { return }
        configuration.replicas = target
        configuration.inSync.removeAll { !target.contains($0.node) }
        configuration.target = []
    }

    /// When nothing is in motion, the leadership goes to whom it is meant for.
    private mutating func restOnPreferred(_ partition: Partition, _ primary: Primary, _ context: inout NodeContext) {
        guard let preferred = preferredPrimary(of: primary.configuration, context), preferred != context.identity.id,
            primary.isReady,
            primary.configuration.inSync.contains(where: { $0.node == preferred }),
            // Who has to go does not wait.
            !primary.configuration.wanted.contains(context.identity.id) || context.peers.isTrailing(context.identity.id)
                || context.nowMs >= primary.beganMs + limits.preferredPrimaryMs,
            context.nowMs >= partition.nextResignMs, readySuccessors(of: primary, context).contains(preferred),
            mayHandOver(to: preferred, partition.id, primary.configuration, context)
        else {
            primary.isHandingOver = isLeaving
            return
        }
        handOver(
            partition, primary, to: preferred,
            because: "\(context.name(of: preferred)) is the preferred primary and is in sync", &context)
    }

    /// The members of the in-sync set that can take over the leadership, in the order in which they should: whoever cannot write
    /// does not answer, and whoever has lost its log answers for another one.
    func readySuccessors(of primary: Primary, _ context: NodeContext) -> [NodeID] {
        successors(of: primary.configuration, context).filter { node in
            primary.followers.contains {
                $0.node == node && !$0.isSilent(for: limits.inSyncTimeoutMs, nowMs: context.nowMs)
                    && primary.configuration.inSync.contains(LogMember(node: node, logID: $0.logID))
            }
        }
    }

    /// Gives the leadership away without leaving a publish in doubt: those that come now wait at their clients, and those that
    /// are under way are answered first.
    mutating func handOver(
        _ partition: Partition, _ primary: Primary, to node: NodeID, because reason: String,
        _ context: inout NodeContext
    ) {
        primary.isHandingOver = true
        guard primary.produces.isEmpty else { return }
        resign(partition, to: node, because: reason, &context)
    }
}
