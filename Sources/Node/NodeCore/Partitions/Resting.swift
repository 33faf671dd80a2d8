import Wire

/// A partition without publishes rests, so that idle topics cost almost nothing. Resting only delays the detection of failures that
/// the membership does not see, until the next publish or heartbeat. No acknowledgement depends on it.
///
/// Nothing on the wire announces it. The primary stops its heartbeats after `restAfterMs` of equal ones, or after the first one
/// if it has many partitions. A follower therefore expects it after the first one.
extension PartitionReplicas {
    /// Whether a primary may suspend its heartbeats to a follower.
    func mayRest(_ follower: FollowerProgress, of partition: Partition, _ primary: Primary, _ context: NodeContext)
        -> Bool
    {
        guard let log = partition.log, follower.acknowledged == log.end, primary.highWatermark == log.end,
            follower.announced.highWatermark == log.end, follower.announced.firstOffset == log.facts.firstOffset,
            !follower.isProbing,
            context.nowMs - follower.announced.sinceMs >= limits.restAfterMs || restsAtOnce(context)
        else { return false }
        return context.peers.isAvailable(follower.node)
            && primary.configuration.inSync.contains(LogMember(node: follower.node, logID: follower.logID))
                != isSpared(follower.node, by: primary, context)
    }

    /// A read-only primary needs the repeated heartbeats to find a successor that has room.
    private func restsAtOnce(_ context: NodeContext) -> Bool {
        hasManyPartitions && context.store.readOnlyReason == nil
    }

    /// Whether the silence of a follower's primary is expected.
    func expectsSilence(_ follower: Follower, _ context: NodeContext) -> Bool {
        guard let leader = follower.leader, follower.idleSinceMs != nil, !follower.suspectsElection else {
            return false
        }
        return context.peers.isAvailable(leader) && !needsLinkReview(follower, context)
            && context.nowMs < follower.leaderHeardMs + 2 * limits.restHeartbeatMs + context.limits.operationTimeoutMs
    }

    /// Until when a partition needs no visit; nil unless it rests.
    func restsUntilMs(_ partition: Partition, _ context: NodeContext) -> UInt64? {
        var nextMs = Self.nextMultiple(of: min(limits.restVisitMs, limits.followerReviewMs), afterMs: context.nowMs)
        if let facts = partition.log?.facts, facts.highWatermark != partition.savedHighWatermark.offset {
            nextMs = min(nextMs, partition.savedHighWatermark.nextMs)
        }
        switch partition.role {
        case .primary(let primary):
            guard primary.isResting(context), !partition.isDamaged, !isLeaving, !context.isWithdrawn else { return nil }
            return min(nextMs, primary.nextReviewMs)
        case .follower(let follower):
            let isReplica = follower.isReplica ?? (partition.log != nil)
            guard !follower.isLoading, follower.comparison == nil else { return nil }
            if !isReplica || follower.awaitsTurn || expectsSilence(follower, context) { return nextMs }
            guard hasManyPartitions, !needsTurn(partition, context) else { return nil }
            return min(nextMs, loadDueMs(follower, context))
        case .candidate: return nil
        }
    }

    /// The next multiple of a period. Resting partitions do their periodic work at these times, so that it shares frames and wake-ups.
    static func nextMultiple(of periodMs: UInt64, afterMs: UInt64) -> UInt64 {
        afterMs - afterMs % max(periodMs, 1) + periodMs
    }
}

/// The partitions whose rest an input may end, and which therefore have to be visited.
enum Disturbed {
    case none
    case one(PartitionID)
    case all
}

extension NodeInput {
    /// Operations on keys must disturb no partition: reviews of topics make some all the time.
    var disturbed: Disturbed {
        switch self {
        case .tick, .clockHistory, .roundTrip, .durable, .loaded, .channelClosed, .requests, .answer, .answers: .none
        case .request(_, _, _, let message): message.disturbed
        case .peerUp, .peerDown, .peerStopped, .member, .seeds, .forgotten, .unreached, .leaving: .all
        }
    }
}

extension InternalMessage {
    var disturbed: Disturbed {
        switch self {
        case .result(_, .partition(_, .learn), _): .none
        case .result(_, .partition(let id, _), _), .damagedBatches(let id, _, _): .one(id)
        case .message(let message), .request(_, let message): message.disturbed
        case .result(_, .election, _), .elect: .all
        default: .none
        }
    }
}

extension Message {
    fileprivate var disturbed: Disturbed {
        switch self {
        case .produce(let produce): .one(produce.partition)
        case .publishTagged(let tagged): .one(tagged.partition)
        case .offsetRequest(let ask): .one(ask.partition)
        case .fetch(let fetch): .one(fetch.partition)
        case .logState(let state): .one(state.partition)
        case .append(let append): .one(append.partition)
        case .appended(let appended): .one(appended.partition)
        case .reconfigured(let reconfigured): .one(reconfigured.partition)
        default: .none
        }
    }
}

extension Primary {
    /// A disconnected replica outside the in-sync set needs nothing until it connects, which wakes all partitions.
    func isResting(_ context: NodeContext) -> Bool {
        let areFollowersIdle = followers.allSatisfy { follower in
            follower.isResting
                || !context.peers.isConnected(follower.node)
                    && !configuration.inSync.contains { $0.node == follower.node }
        }
        return areFollowersIdle && produces.isEmpty && !isChanging && proposed.isEmpty && !isHandingOver
            && configuration.target.isEmpty && check.isIdle && isStoredMinimumCurrent
    }
}
