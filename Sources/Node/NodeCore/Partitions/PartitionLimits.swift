extension CoreLimits {
    /// Bounds of partitions of topics.
    package struct Partitions: Sendable {
        /// A follower that has not acknowledged for this time, in milliseconds, leaves the in-sync set.
        package var inSyncTimeoutMs: UInt64 = 300
        /// The same among many partitions, for a connected follower for which no publish waits.
        var idleInSyncTimeoutMs: UInt64 { 10 * inSyncTimeoutMs }
        /// Partitions that may have a turn at a time (`PartitionTurns`): enough to fill frames and syncs, and few enough that a slow
        /// host serves them well within an operation's timeout.
        package var turnsMax = 256
        /// For this time after its last record, in milliseconds, a partition gets its turn before the others.
        var recentPublishMs: UInt64 { 5_000 }
        /// How often a primary sends its high watermark to idle followers, in milliseconds.
        package var appendHeartbeatMs: UInt64 = 100
        /// A follower that has had everything for this time, in milliseconds, rests: the membership watches over it in place of the
        /// heartbeats.
        package var restAfterMs: UInt64 = 1_000
        /// How often a resting follower still gets a heartbeat, in milliseconds.
        package var restHeartbeatMs: UInt64 = 30_000
        /// How often partitions are visited while all of them rest, in milliseconds.
        package var restVisitMs: UInt64 = 10_000
        /// An append unanswered for this time, in milliseconds, is sent again from the acknowledged end.
        package var appendResendMs: UInt64 = 1_000
        /// Bytes of batches that one append carries at most, beside its first batch.
        package var appendBytesMax = 1 << 20
        /// Bytes of batches of one partition that may be sent to a follower without its answer.
        package var appendWindowBytes = 8 << 20
        /// How much longer each further member of the in-sync set waits before it takes over from a dead primary, in
        /// milliseconds: the ones before it may be unable to.
        package var electionTurnMs: UInt64 = 300
        /// How long a node keeps a leadership, in milliseconds, before it gives it to the replica that is meant to have it: one that
        /// comes and goes must not take it along each time.
        package var preferredPrimaryMs: UInt64 = 30_000
        /// A leadership that was given away is not given away again for this time, in milliseconds.
        package var resignPauseMs: UInt64 = 5_000
        /// How often primaries look whether their topic still exists and how its records are kept, in milliseconds: so late
        /// retention may be, and the end of a topic whose deletion was cut short.
        package var topicReviewMs: UInt64 = 10_000
        /// How long a producer that appends nothing is remembered, in milliseconds.
        package var producerAgeMaxMs: UInt64 = 7 * 86_400_000
        /// Bytes of batches that a node ships in a second to replicas outside the in-sync set, so that live traffic keeps its
        /// latency.
        package var catchUpBytesPerSecond = 64 << 20
        /// How often followers look whether their topic is compacted, in milliseconds.
        package var followerReviewMs: UInt64 = 60_000
        /// Bytes of batches that compaction by key reads in a second, so that live traffic keeps its latency.
        package var compactionBytesPerSecond = 16 << 20
        /// Bytes of batches, and of their records when unpacked, that compaction works on in one tick, or one batch: nobody
        /// must wait for it.
        package var compactionSliceBytes = 256 << 10
        /// Memory for the keys of one pass, in bytes; what has more keys takes several passes.
        package var compactionKeyBytesMax = 64 << 20
        /// Bytes of a partition that must have come since its last pass before there is another one. A smaller partition has one pass
        /// after a start. `.max` turns compaction off.
        package var compactionBytesMin: UInt64 = 1 << 20
        /// How much that must be of what was left by the last pass, in per cent: so much of a topic may be superseded.
        package var compactionDirtyPercent = 50
        /// How often a node looks for the next partition that is worth compacting, in milliseconds.
        package var compactionLookMs: UInt64 = 1_000
        /// How long compaction leaves a partition alone that it could not read, in milliseconds.
        package var compactionRetryPauseMs: UInt64 = 60_000
        /// How long a batch that compaction has emptied keeps its header, in milliseconds. A new replica learns the producers from
        /// the headers, so it is at least `producerAgeMaxMs`.
        package var emptiedBatchAgeMs: UInt64 = 7 * 86_400_000
        /// How long a record that deletes its key stays in a compacted topic, in milliseconds, so that readers see it.
        package var deletionMarkerAgeMs: UInt64 = 86_400_000
        /// How often a replica stores a high watermark that has moved, in milliseconds. After a restart it protects the
        /// records below the stored one from truncation.
        package var highWatermarkSaveMs: UInt64 = 1_000
        /// Partitions that a tick visits at least, if so many are awake.
        package var tickPartitionsMin = 1_024
        /// Ticks within which all partitions had their turn: ten of 10 ms are the time of a heartbeat.
        package var tickTurns = 10
        /// Publishes of one partition that may wait for their acknowledgement.
        package var producesWaitingMax = 4_096
        /// Fetches of one partition that may wait for records.
        package var fetchesWaitingMax = 4_096
        /// Requests that may wait while a partition's configuration is being read.
        package var loadingWaitingMax = 1_024
        /// Bytes that one fetch may ask for.
        package var fetchBytesMax = 8 << 20

        /// The defaults of the configuration reference.
        package init() {}
    }
}
