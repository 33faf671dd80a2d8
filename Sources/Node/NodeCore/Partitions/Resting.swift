import Wire

/// Which ticks have to visit the partitions. While all partitions rest, one round of visits is made now and then.
struct PartitionVisits {
    /// Visits that are left of the present round; nil when a round has to begin.
    private var left: Int?
    private var nextRoundMs: UInt64 = .max

    /// When a tick has to visit partitions next.
    var dueMs: UInt64 { left == 0 ? nextRoundMs : 0 }

    /// Something may have changed: every partition is to be visited again.
    mutating func restart() { (left, nextRoundMs) = (nil, .max) }

    /// Returns whether this tick visits partitions, of which there are `count`.
    mutating func beginTick(count: Int, nowMs: UInt64) -> Bool {
        guard nowMs >= dueMs else { return false }
        if left == 0 { restart() }
        left = min(left ?? count, count)
        return true
    }

    /// Records a visit of a partition that needs no other one before `restsUntilMs`, which is nil unless it rests.
    mutating func record(restsUntilMs: UInt64?) {
        guard let restsUntilMs else { return restart() }
        left = left.map { max(0, $0 - 1) }
        nextRoundMs = min(nextRoundMs, restsUntilMs)
    }
}

/// A partition without publishes rests, so that idle topics cost almost nothing. Resting only delays the detection of failures that
/// the membership does not see, until the next publish or heartbeat. No acknowledgement depends on it.
///
/// Nothing on the wire announces it. The primary stops its heartbeats after `restAfterMs` of equal ones, and the follower expects
/// that after half of that time.
extension PartitionReplicas {
    /// Whether a primary may suspend its heartbeats to a follower. One of an older version would take the silence for a failure.
    func mayRest(_ follower: FollowerProgress, of partition: Partition, _ primary: Primary, _ context: NodeContext)
        -> Bool
    {
        guard let log = partition.log, follower.acknowledged == log.end, primary.highWatermark == log.end,
            follower.announced.highWatermark == log.end, follower.announced.firstOffset == log.facts.firstOffset,
            context.nowMs - follower.announced.sinceMs >= limits.restAfterMs, !follower.isProbing
        else { return false }
        return context.peers.isAvailable(follower.node) && !context.peers.isOlder(follower.node)
            && primary.configuration.inSync.contains(LogMember(node: follower.node, logID: follower.logID))
    }

    /// Whether the silence of a follower's primary is expected.
    func expectsSilence(_ follower: Follower, _ context: NodeContext) -> Bool {
        guard let leader = follower.leader, let sinceMs = follower.idleSinceMs else { return false }
        return follower.leaderHeardMs - sinceMs >= limits.restAfterMs / 2 && context.peers.isAvailable(leader)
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
            guard primary.isResting, !partition.isDamaged, !isLeaving else { return nil }
            return primary.fetches.reduce(min(nextMs, primary.nextReviewMs)) { min($0, $1.untilMs) }
        case .follower(let follower):
            let isReplica = follower.isReplica ?? (partition.log != nil)
            guard !follower.isLoading, follower.comparison == nil else { return nil }
            return !isReplica || expectsSilence(follower, context) ? nextMs : nil
        case .candidate: return nil
        }
    }

    /// The next multiple of a period. Resting partitions do their periodic work at these times, so that it shares frames and wake-ups.
    static func nextMultiple(of periodMs: UInt64, afterMs: UInt64) -> UInt64 {
        afterMs - afterMs % max(periodMs, 1) + periodMs
    }
}

extension NodeInput {
    /// Whether all partitions have to be visited afterwards. Operations on keys must not cause that: reviews of topics make some all
    /// the time.
    var mayEndRests: Bool {
        switch self {
        case .tick, .durable, .loaded, .channelClosed: false
        case .answer(_, _, let message): message.type == .marks
        case .request(_, _, _, .readRequest), .request(_, _, _, .writeRequest), .request(_, _, _, .scanRequest),
            .request(_, _, _, .ringRequest):
            false
        case .request(_, _, _, let message): !message.isOfEpoch
        case .peerUp, .peerIsOlder, .peerDown, .member, .seeds, .forgotten, .leaving: true
        }
    }
}

extension InternalMessage {
    /// See `NodeInput.mayEndRests`.
    var mayEndRests: Bool {
        switch self {
        case .result(_, .partition(_, .learn), _): false
        case .result(_, .partition, _), .result(_, .election, _), .message, .callForPrimary, .elect: true
        default: false
        }
    }
}

extension Primary {
    var isResting: Bool {
        followers.allSatisfy(\.isResting) && produces.isEmpty && !isChanging && proposed.isEmpty && !isHandingOver
            && configuration.target.isEmpty
    }
}
