import DequeModule
import Wire

/// What a register operation of a partition was for.
enum PartitionStep: Hashable {
    /// To read the configuration.
    case load
    /// To become primary under a configuration.
    case elect(PartitionConfiguration)
    /// To learn the topic's name, as follower.
    case learn
    /// To read the configuration, as primary: another node has changed it.
    case refresh
    /// To learn whether this node is still primary.
    case confirm(LogEpoch, startedMs: UInt64)
    /// To change the sets, as primary.
    case changeSet(PartitionConfiguration)
    /// To name another replica as the one that should be primary.
    case nominate(NodeID)
    /// To take the configuration of a deleted topic's partition away.
    case discard
    /// To read the state of the queue with this id, which owns the topic.
    case readQueue(UInt64)
    /// To learn how far the horizon has moved, or may move.
    case horizon
}

/// One partition as this node has it: its replica of the log, and what it is to the partition at the moment. A class: the
/// node holds the only reference, and its queues are changed in place.
final class Partition {
    /// What this node is to the partition, with what belongs to that alone.
    enum Role {
        /// It follows the primary, or looks for one.
        case follower(Follower)
        /// It has asked to be primary.
        case candidate(Follower)
        /// It leads, under a configuration whose change was answered to this run.
        case primary(Primary)
    }

    let id: PartitionID
    var role: Role = .follower(Follower())
    /// This node's replica, when it has one.
    var log: ReplicaLog?
    /// Raised when the log is cut, so that reports about what was cut are not taken for reports about what replaced it.
    var generation: UInt64 = 0
    /// How often damaged batches were replaced by copies that another replica may have compacted further.
    var compactedRepairs: UInt64 = 0
    /// The last change of the log.
    var lastChange = JournalSequence.start
    /// Whether the whole log is to be replaced, because a batch is damaged and the other replicas cannot repair single ones.
    var isDamaged = false
    /// The log's damaged batches, or its verification for another replica; nil without either.
    var repair: LogRepair?
    /// Whether the log was found complete since the node's start: by a primary's append, or by winning an election.
    var isLogConfirmed = false
    /// Where the first append of the latest epoch stood. A new primary's high watermark may lie below records that its predecessor
    /// has acknowledged, but the end of its log does not.
    var epochStart: Offset = 0
    /// `PartitionConfiguration.uncleanEpoch` as last read.
    var uncleanEpoch: LogEpoch = 0
    /// `PartitionConfiguration.horizonMs` as last read by a follower.
    var horizonMs: UInt64 = 0
    /// The high watermark that the periodic save has stored last, and when the next save is due.
    var savedHighWatermark: (offset: Offset, nextMs: UInt64) = (0, 0)
    /// The topic's name, once a configuration of this partition was read.
    var topic: String?
    /// Whether the topic is compacted by key, as far as known.
    var isCompacted = false
    /// Whether a restore has ended so recently that deletion markers stay, however old they are.
    var keepsMarkers = false
    /// What of the log is compact already.
    var clean = CleanPart()
    /// The end of the log that the node found at its start, until a pass has covered it. `clean` is not stored, so only a pass finds
    /// the superseded records and deletion markers below it.
    var uncompactedEnd: Offset?
    /// When it may be compacted again after an attempt that failed.
    var nextCompactionMs: UInt64 = 0
    /// When this node may hand over the leadership again.
    var nextResignMs: UInt64 = 0
    /// Requests that wait for the configuration.
    var waiting: Deque<(channel: ChannelID, request: RequestID, message: Message, toCommit: Bool)> = []

    init(id: PartitionID) { self.id = id }

    /// The state of a primary; nil for others.
    var primary: Primary? { if case .primary(let primary) = role { primary } else { nil } }

    /// The state of a follower or candidate; nil for a primary.
    var follower: Follower? {
        switch role {
        case .follower(let follower), .candidate(let follower): follower
        case .primary: nil
        }
    }

    var isPrimary: Bool { primary != nil }

    /// Retention has passed everything below an offset: so many bytes of batches. A damaged batch may have gone with it; if
    /// not, the next read shows.
    func trimmed(to first: Offset, bytes: UInt64) {
        log?.trim(to: first, bytes: bytes)
        isDamaged = false
        repair?.forgetDamage(in: 0..<first)
    }

    /// How much there is of the log; nil unless this node serves it as primary, in `epoch` or a later one.
    func extent(since epoch: LogEpoch) -> LogExtent? {
        guard let primary, primary.isReady, primary.epoch >= epoch, let log else { return nil }
        return LogExtent(
            firstOffset: log.facts.firstOffset, highWatermark: max(log.facts.firstOffset, primary.highWatermark),
            bytes: log.bytes)
    }
}

/// What a follower knows of its primary. A class for the same reason as `Partition`.
final class Follower {
    /// Whether the configuration names this node among the replicas; nil before it was read. A replica watches over its
    /// primary whether anything was ever written or not. The log of a node that is none is only the identity of the next
    /// one.
    var isReplica: Bool?
    /// The primary, as far as known.
    var leader: NodeID? {
        didSet {
            guard leader != oldValue else { return }
            idleSinceMs = nil
            takeover.requireReview()
        }
    }
    var takeover = Takeover()
    /// Since when its appends have said that this log is complete and committed; nil when the last one did not.
    var idleSinceMs: UInt64?
    /// When something was last heard from it.
    var leaderHeardMs: UInt64 = 0
    /// Since when it is known to be dead; nil while it is not.
    var leaderlessSinceMs: UInt64?
    /// Whether the configuration is being read.
    var isLoading = false
    /// Whether an election may have been stored that no append has shown: its own was cut short, or the primary was dead at the last
    /// read. That primary may return unaware of it, so only a read or a higher epoch ends the suspicion.
    var suspectsElection = false
    /// The successor that this node has named, until any primary's append arrives.
    var nominee: NodeID?
    /// Whether it will be read in the partition's next turn.
    var awaitsTurn = false
    /// A turn lasts until this time after a failed read, and after a nomination unless the successor is heard earlier.
    var keepsTurnUntilMs: UInt64 = 0
    /// Since when a living primary has been unexpectedly silent without a read of the configuration.
    var doubtsSinceMs: UInt64?
    /// When it may be read again.
    var nextLoadMs: UInt64 = 0
    /// The comparison of logs that precedes an election, while it runs.
    var comparison: LogComparison?
    /// The epoch whose appends are refused, because its primary lacks committed records.
    var refusedEpoch: LogEpoch?
    /// The epoch in which this replica was begun, with nothing before it; nil when that was not in this run.
    var copiedIn: LogEpoch?
    /// When it looks at the topic again; nil before the first time.
    var nextReviewMs: UInt64?

    /// It looks for the primary from `nextLoadMs` on.
    init(nextLoadMs: UInt64 = 0) { self.nextLoadMs = nextLoadMs }

    /// A primary has sent something.
    func hear(from node: NodeID, nowMs: UInt64) {
        leader = node
        leaderHeardMs = nowMs
        leaderlessSinceMs = nil
        doubtsSinceMs = nil
        nominee = nil
        keepsTurnUntilMs = 0
    }
}

/// A publish that waits for the in-sync set.
struct WaitingProduce {
    var base: Offset
    var end: Offset
    let channel: ChannelID
    let request: RequestID
    /// When its client hears that the outcome is not known.
    let untilMs: UInt64
}

/// A fetch that waits for records.
struct WaitingFetch {
    let fetch: Fetch
    let channel: ChannelID
    let request: RequestID
    let untilMs: UInt64
}

/// What a primary keeps during one epoch. A class for the same reason as `Partition`.
final class Primary {
    /// The configuration in force as far as known, and its register's version.
    var configuration: PartitionConfiguration
    var version: Ballot
    /// Sets proposed and not known to have failed: they may be in force.
    var proposed: [[LogMember]] = []
    /// Whether a change of the set is on its way.
    var isChanging = false
    /// Whether no more publishes are taken, since another node takes over as soon as those under way are answered.
    var isHandingOver = false
    /// The trailing followers that the high watermark waits for, in the in-sync set or not.
    var awaited: [NodeID] = []
    /// When the epoch began.
    let beganMs: UInt64
    /// When a replica was taken out of the configuration last in this epoch; 0 for never.
    var lastDepartureMs: UInt64 = 0
    /// When the next change may be tried, after one that failed.
    var nextChangeMs: UInt64 = 0
    /// When it looks at the topic again: whether it still exists, and how its records are kept.
    var nextReviewMs: UInt64 = 0
    /// The topic's settings at the last review; nil before the first one of this epoch.
    var topicSettings: TopicConfiguration?
    /// What the last review of the topic wants deleted, until that is done.
    var retention: Retention?
    /// The horizon that the voters have allowed, and that the next change of the configuration stores.
    var wantedHorizonMs: UInt64 = 0
    /// The log's first batch, as retention last found it.
    var oldestBatch: BatchMark?
    /// Whether a reader keeps the default retention from deleting old records.
    var holdsOldRecords = false
    /// Where the unsettled messages of the owning queue began at the previous review.
    var settled: (queue: UInt64, end: Offset)?
    /// The end of what is durable of the own log.
    var durableEnd: Offset
    /// The other replicas.
    var followers: [FollowerProgress]
    /// The end of the log when the epoch began. Until it is committed in this epoch nothing is served.
    let electionEnd: Offset
    var highWatermark: Offset
    var produces: Deque<WaitingProduce> = []
    /// For the tag of a transaction's batch, an offset before which the log does not have it.
    var searchedTo: [UInt64: Offset] = [:]
    var fetches: [WaitingFetch] = []
    var check: LeadershipCheck

    init(
        configuration: PartitionConfiguration, version: Ballot, followers: [FollowerProgress], electionEnd: Offset,
        durableEnd: Offset, highWatermark: Offset, beganMs: UInt64
    ) {
        self.beganMs = beganMs
        check = LeadershipCheck(electedMs: beganMs)
        self.configuration = configuration
        self.version = version
        self.followers = followers
        self.electionEnd = electionEnd
        self.durableEnd = durableEnd
        self.highWatermark = highWatermark
    }

    var epoch: LogEpoch { configuration.epoch }

    /// How many in-sync replicas a publish needs. A new number applies before the register has it.
    var inSyncMinimum: Int { configuration.inSyncMinimum(under: topicSettings) }

    var isStoredMinimumCurrent: Bool { configuration.minInSync == inSyncMinimum }

    /// Whether what was inherited is committed.
    var isReady: Bool { highWatermark >= electionEnd }

    /// The end that `member` has acknowledged; 0 under another log than the member's.
    func acknowledged(by member: LogMember) -> Offset {
        guard let follower = followers.first(where: { $0.node == member.node }), follower.logID == member.logID else {
            return 0
        }
        return follower.acknowledged
    }

    /// What is on disk on every member of every set that may be in force.
    func committed(own: NodeID) -> Offset {
        var lowest = durableEnd
        for set in [configuration.inSync] + proposed {
            for member in set where member.node != own { lowest = min(lowest, acknowledged(by: member)) }
        }
        return lowest
    }
}
