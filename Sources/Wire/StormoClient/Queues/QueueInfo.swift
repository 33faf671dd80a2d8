/// A work queue's settings and backlog.
public struct QueueInfo: Hashable, Sendable {
    /// The backlog in one partition.
    public struct Partition: Hashable, Sendable {
        public var index: UInt32
        /// Messages that wait for a worker, including those behind an earlier message of their key. Nil when the partition's
        /// primary did not answer. In a compacted topic this is an upper bound.
        public var ready: UInt64?
        /// Messages that are with a worker, or on their way to the dead-letter topic.
        public var inFlight: UInt64
        /// Messages that wait for the end of a nack's delay.
        public var delayed: UInt64
        /// Messages that went to the dead-letter topic since the queue was created.
        public var dead: UInt64
        /// Records that retention removed before they were settled, since the queue was created.
        public var lost: UInt64
        /// How long ago the oldest ready message was published, in milliseconds; nil when none is ready, or `ready` is nil.
        public var oldestReadyAgeMs: UInt64?
        /// Whether the partition has so many unsettled messages that it hands out no new record until some are settled.
        public var isStalled: Bool
        /// Records that the queue has left behind since its start: acknowledged, dead, lost or skipped.
        public var settled: UInt64 = 0
        /// How much of the topic's retention, by age or by size, the oldest waiting message has used: at 1 it is deleted. It is 0
        /// if retention threatens no waiting message, and nil if that is unknown.
        package var retentionUsed: Double? = 0
        /// The age of the oldest message that is ready, in flight or delayed, in milliseconds: 0 without one, and nil if it is unknown.
        package var oldestUnsettledAgeMs: UInt64? = 0

        public init(
            index: UInt32, ready: UInt64?, inFlight: UInt64, delayed: UInt64, dead: UInt64, lost: UInt64,
            oldestReadyAgeMs: UInt64?, isStalled: Bool = false
        ) {
            self.index = index
            self.ready = ready
            self.inFlight = inFlight
            self.delayed = delayed
            self.dead = dead
            self.lost = lost
            self.oldestReadyAgeMs = oldestReadyAgeMs
            self.isStalled = isStalled
        }
    }

    public var name: String
    public var configuration: QueueConfiguration
    /// Whether the queue's topic was deleted. Such a queue has no partitions and delivers nothing.
    public var isTopicDeleted: Bool
    public var partitions: [Partition]
    /// A paused queue takes records and settlements, and delivers nothing.
    public var isPaused = false
    /// Dead letters that were redriven or discarded.
    public var deadClosed: UInt64 = 0
    /// Whether messages were counted as lost within the last day, or will be by the next receive.
    package var hasRecentLoss = false
    /// Whether messages have waited for a while although no worker is known.
    package var isUnattended = false
    /// The most open letters that the dead-letter topic can have; nil if that is unknown.
    var deadOpenMax: UInt64?

    public init(name: String, configuration: QueueConfiguration, isTopicDeleted: Bool, partitions: [Partition]) {
        self.name = name
        self.configuration = configuration
        self.isTopicDeleted = isTopicDeleted
        self.partitions = partitions
    }

    /// Ready messages in all partitions; nil when that is unknown for one of them.
    public var ready: UInt64? { partitions.contains { $0.ready == nil } ? nil : sum { $0.ready ?? 0 } }
    /// Messages in flight in all partitions.
    public var inFlight: UInt64 { sum(\.inFlight) }
    /// Delayed messages in all partitions.
    public var delayed: UInt64 { sum(\.delayed) }
    /// Dead letters of all partitions.
    public var dead: UInt64 { sum(\.dead) }
    /// Dead letters that were not redriven, discarded or removed by retention. It is an upper bound if their topic is shared.
    public var deadOpen: UInt64 { min(dead - min(dead, deadClosed), deadOpenMax ?? .max) }
    /// Settled records in all partitions.
    public var settled: UInt64 { sum(\.settled) }
    /// Records lost to retention in all partitions.
    public var lost: UInt64 { sum(\.lost) }
    /// The highest `Partition.retentionUsed` among the partitions that answered; nil if it is 0 there and another did not.
    package var retentionUsed: Double? {
        let highest = partitions.compactMap(\.retentionUsed).max() ?? 0
        return highest == 0 && partitions.contains { $0.retentionUsed == nil } ? nil : highest
    }
    /// The age of the oldest ready message in the partitions that answered, in milliseconds.
    public var oldestReadyAgeMs: UInt64? { partitions.compactMap(\.oldestReadyAgeMs).max() }
    /// See `Partition.oldestUnsettledAgeMs`; nil if it is unknown for one of them.
    package var oldestUnsettledAgeMs: UInt64? {
        let agesMs = partitions.compactMap(\.oldestUnsettledAgeMs)
        return agesMs.count == partitions.count ? agesMs.max() ?? 0 : nil
    }

    private func sum(_ count: (Partition) -> UInt64) -> UInt64 { partitions.reduce(0) { $0 + count($1) } }
}
