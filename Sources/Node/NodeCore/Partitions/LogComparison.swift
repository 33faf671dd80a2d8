import Wire

/// A candidate's search for the most complete log of the in-sync set.
///
/// Every member should hold all committed records, so any choice is safe. A member whose disk has lost writes unnoticed
/// holds fewer, and choosing the most complete log keeps that member from truncating the others.
struct LogComparison {
    /// The configuration that the election changes, and the version of its register.
    let configuration: PartitionConfiguration
    let version: Ballot
    let round: UInt64
    /// When the candidate decides without the members that have not responded.
    let deadlineMs: UInt64
    /// When the query is sent again.
    var nextQueryMs: UInt64 = 0
    /// The members that have not responded.
    var awaited: [LogMember]
    /// The most complete log so far, ordered as in Raft. The candidate wins a tie.
    var best: (node: NodeID, lastEpoch: LogEpoch, end: Offset)

    /// Counts a member's response.
    mutating func record(_ state: LogState, from node: NodeID) {
        guard state.round == round, let index = awaited.firstIndex(where: { $0.node == node }) else { return }
        let member = awaited.remove(at: index)
        guard state.canLead, state.logID == member.logID, (state.lastEpoch, state.end) > (best.lastEpoch, best.end)
        else { return }
        best = (node, state.lastEpoch, state.end)
    }
}

extension PartitionReplicas {
    /// Asks for the next epoch. A replica that no primary has confirmed since the node's start compares logs first.
    mutating func standForElection(
        _ partition: Partition, _ follower: Follower, _ configuration: PartitionConfiguration, version: Ballot,
        _ context: inout NodeContext
    ) {
        let reachable = configuration.inSync.filter { member in
            member.node != context.identity.id && context.reaches(context.identity.id, member.node)
                && (context.peers.isConnected(member.node) || context.peers.state(of: member.node) == .alive)
        }
        guard !partition.isLogConfirmed, configuration.epoch > 0, !reachable.isEmpty,
            follower.refusedEpoch != configuration.epoch, !Mutation.electsWithoutComparing.isOn
        else { return elect(partition, configuration, version: version, &context) }
        follower.comparison = LogComparison(
            configuration: configuration, version: version, round: context.random.next(),
            deadlineMs: context.nowMs + context.limits.operationTimeoutMs / 2, awaited: reachable,
            best: (context.identity.id, partition.log?.lastEpoch ?? 0, partition.log?.end ?? 0))
        continueComparison(partition, follower, &context)
    }

    /// By how much an election raises the epoch: by 1, unless it follows a restart and a member of the in-sync set has not been
    /// heard since. That member may be the only one to know of epochs which a rollback has erased from the others. It would
    /// take a reused epoch for the same records, and it checks a later one against what it has committed.
    func epochStep(for partition: Partition, _ configuration: PartitionConfiguration, _ context: inout NodeContext)
        -> LogEpoch
    {
        let hasUnheardMember = configuration.inSync.contains { !context.peers.wasConnected($0.node) }
        guard !partition.isLogConfirmed, configuration.epoch > 0, hasUnheardMember else { return 1 }
        return 1_000 + LogEpoch(context.random.next() % 1_000)
    }

    /// Reports the end of this node's log to a candidate.
    func receive(_ query: LogQuery, from node: NodeID, _ context: inout NodeContext) {
        let partition = partitions[query.partition]
        let state = LogState(
            partition: query.partition, round: query.round, logID: logID(of: query.partition, context),
            lastEpoch: partition?.log?.lastEpoch ?? 0, end: partition?.log?.end ?? 0,
            canLead: !isLeaving && context.store.acceptsDeletions && partition?.isDamaged != true)
        context.send(.logState(state), to: node)
    }

    /// Counts the response of a member of the in-sync set.
    mutating func receive(_ state: LogState, from node: NodeID, _ context: inout NodeContext) {
        guard let partition = partitions[state.partition], let follower = partition.follower else { return }
        follower.comparison?.record(state, from: node)
        continueComparison(partition, follower, &context)
    }

    /// Repeats the query until all members have responded or the time is over; then elects or nominates the best one.
    mutating func continueComparison(_ partition: Partition, _ follower: Follower, _ context: inout NodeContext) {
        guard let comparison = follower.comparison else { return }
        guard comparison.awaited.isEmpty || context.nowMs >= comparison.deadlineMs else {
            guard context.nowMs >= comparison.nextQueryMs else { return }
            follower.comparison?.nextQueryMs =
                context.nowMs + (hasManyPartitions ? limits.appendResendMs / 2 : limits.appendHeartbeatMs)
            let query = LogQuery(partition: partition.id, round: comparison.round)
            for member in comparison.awaited { context.send(.logQuery(query), to: member.node) }
            return
        }
        follower.comparison = nil
        let (configuration, best) = (comparison.configuration, comparison.best.node)
        guard mayLead(partition, follower, configuration, context) else { return load(partition.id, &context) }
        guard best != context.identity.id else {
            return elect(partition, configuration, version: comparison.version, &context)
        }
        let name = context.name(of: best)
        report(.info, "\(context.identity.name) nominates \(name) for", partition.id, ": its log is longer", context)
        nominate(partition, best, configuration, version: comparison.version, &context)
        refuseWaiting(partition, .notPrimary, "the primary of partition \(label(partition.id)) is \(name)", &context)
    }
}

extension ReplicaLog {
    /// The epoch of the last batch; 0 without batches.
    fileprivate var lastEpoch: LogEpoch { epochs.last?.epoch ?? 0 }
}
