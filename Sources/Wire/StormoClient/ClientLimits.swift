/// Bounds of the client that are no settings, each with its reason.
enum ClientLimits {
    /// How often operations in flight are looked over for their deadlines, in milliseconds: one pass over all of them
    /// instead of a timer for each. Deadlines are kept to this precision.
    static let sweepMs: Int64 = 20
    /// How long a node is given to answer a read before another is asked too, in milliseconds: a fifth of the whole
    /// time, so that a hung node costs a caller that much once, and the next callers nothing until it has spoken again;
    /// but not less than a slow disk may need.
    static func attemptMs(_ timeoutMs: UInt64) -> UInt64 { max(250, timeoutMs / 5) }
    /// How much longer a write that is in flight at its deadline may wait, in milliseconds: the coordinator's own
    /// deadline is the same length, and its answer says more than `outcomeUnknown`.
    static let answerGraceMs: Int64 = 200
    /// How much longer than an operation may take a write is left alone whose node went away, in milliseconds: a node that has only
    /// closed the connection may still be at work on it.
    static let lostWriteMarginMs: Int64 = 500
    /// How much longer than other operations a transaction is awaited, in milliseconds. Under contention a healthy node uses all of its
    /// own timeout.
    static let transactionMarginMs: UInt64 = 1_000
    /// Pauses before a transaction is decided again because its keys have changed, in milliseconds.
    static let conflictPauseMs: ClosedRange<UInt64> = 4...500
    /// The pause before a key is read again whose value left the outcome of a lost write open, in milliseconds.
    static let lostWriteRereadMs: Int64 = 100
    /// How long a node with writes in flight may say nothing before it is pinged, and then before others are asked about it, in
    /// milliseconds. Gossip needs twice this time for a suspicion.
    static let silenceMs: UInt64 = 100
    /// A node that has sent a frame within this time is not blamed for a timeout.
    static let respondingMs: Int64 = 500
    /// How often they are asked from then on, in milliseconds.
    static let suspicionPollMs: UInt64 = 35
    /// The pause before a lost conditional write is repeated, in milliseconds. Other clients with lost writes of the key must read it
    /// before it changes twice.
    static let lostChangePauseMs: Int64 = 80
    /// How often a lost overwrite is repeated while conditional changes of others come between.
    static let lostWriteRepeatsMax = 8
    /// Pause between rounds over all nodes that could answer, in milliseconds; it doubles in between.
    static let roundPauseMs: ClosedRange<UInt64> = 20...400
    /// Pauses of an operation that waits for its partition to have a primary, in milliseconds: much shorter than a
    /// failover takes, since all that a caller sleeps beyond its end is added to it. They cost little: see
    /// `topicNewsMs`.
    static let primaryPauseMs: ClosedRange<UInt64> = 20...40
    /// How long what a node has said about a topic is not asked for again, in milliseconds, though it led nowhere: however
    /// many partitions of a topic wait for their primaries, a client asks for all of them this often.
    static let topicNewsMs: Int64 = 20
    /// How soon a node is given what there is to add to traces, in milliseconds: people ask for a trace right after its request.
    static let spansMs: Int64 = 50
    /// How long a caller who makes a topic waits for the primaries of its partitions at most, in milliseconds: several
    /// elections.
    static let primariesWaitMs: Int64 = 1_000
    /// How long a starting client waits for its other seeds after the first has answered, in milliseconds, to compare their
    /// clusters. Only a seed that neither answers nor refuses costs this time.
    static let seedsWaitMs: UInt64 = 500
    /// How long a first connection to a primary is awaited before another node forwards, in milliseconds.
    static let directConnectionWaitMs: Int64 = 500
    /// The greatest age of the partition count by which records with a key are routed, in milliseconds. A publisher refreshes
    /// it in the background at half this age, and adding partitions takes this long.
    static let partitionCountAgeMaxMs: Int64 = 1_000
    /// Bytes of large values in flight to one node: twice what a node starts at a time, so that it always has the next ones.
    static let largeBytesInFlightMax = 8 << 20
    /// Values up to this size do not count as large, as on a node.
    static let smallValueBytesMax = 2 << 10
    /// Operations that wait for a node to become reachable, or for room in its connection; more are refused as `overloaded`.
    static let waitingMax = 65_536
    /// Raw bytes of records in one batch: large enough for LZ4 to reach its ratio, small enough to pass in a few
    /// milliseconds. A single larger record makes a batch of its own.
    static let batchBytesMax = 1 << 20
    /// Records in one batch.
    static let batchRecordsMax = 16_384
    /// Raw bytes of records that wait to be published; more are refused as `overloaded`.
    static let publishBytesMax = 64 << 20
    /// Topics whose description is remembered; beyond it, all are asked for again.
    static let topicsMax = 10_000
    /// Partitions for which a publisher keeps numbers; beyond it, it starts again in all of them.
    static let numberedPartitionsMax = 100_000
    /// Partitions whose epoch is remembered: more than a cluster holds.
    static let epochsMax = 200_000
    /// How many times the bytes that a fetch asks for its records may take once unpacked (one batch may always): more than
    /// what text and JSON shrink by, so that little is fetched twice, and far less than LZ4 can reach.
    static let unpackedPerPacked = 8
    /// How long a consumer's fetch waits for records, in milliseconds.
    static let pollMs: UInt32 = 1_000
    /// How long a watch's request waits for something to report, in milliseconds: a node that hangs is noticed that much
    /// later.
    static let watchMs: UInt32 = 2_000
    /// Keys whose last version a watch remembers, so that nothing is reported twice or backwards when another node goes on.
    static let watchedVersionsMax = 16_384
    /// How long the reported `node.grace` is relied on, in ms. A change needs a restart of every node, which takes longer.
    static let graceAgeMsMax: UInt64 = 2_000
    /// How often a consumer looks for partitions that it may take, and for a topic that does not exist yet, in
    /// milliseconds.
    static let claimMs: UInt64 = 1_000
    /// Pauses of a consumer whose handler failed or whose cluster is away, in milliseconds.
    static let consumerPauseMs: ClosedRange<UInt64> = 100...5_000
    /// How much longer than its end a lease of another member is respected, in milliseconds: two clocks may be that far
    /// apart.
    static let leaseMarginMs: UInt64 = 500
    /// Partitions whose primaries are asked at once how far a group is behind: more would only wait in their queues.
    static let lagQuestionsMax = 64
    /// Tries of setting or deleting a group's positions while its members commit.
    static let seekAttemptsMax = 16

    /// Bytes of whole batches that one question for them asks for: as many as a frame takes with the last one on top.
    static let batchFetchBytes = 4 << 20
}
