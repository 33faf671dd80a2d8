/// How a topic is kept.
public struct TopicConfiguration: Hashable, Sendable {
    /// The age from which the default retention deletes finished records, in milliseconds.
    package static let defaultRetentionMs: UInt64 = 7 * 86_400_000
    /// How a chosen retention of that length is stored, because every release has stored the default as its length.
    private static let chosenWeekMs = defaultRetentionMs + 1

    /// 1 to 1,024. They may grow later.
    public var partitions: UInt32
    /// Copies of each partition as configured; in force is the lower of this and the number of nodes.
    public var replicationFactor: UInt16
    /// How few in-sync replicas still take publishes; 0 for a majority of the replicas.
    public var minInSync: UInt16
    /// `retentionMs` as it is sent and stored.
    package var storedRetentionMs: UInt64
    /// Bytes of a partition above which its oldest records may go; 0 for no bound. Not for compacted topics.
    public var retentionBytes: UInt64
    public var cleanup: Cleanup

    /// Without `retentionMs`, a record goes once it is seven days old and every queue and consumer group has finished it.
    public init(
        partitions: UInt32 = 8, replicationFactor: UInt16 = 3, minInSync: UInt16 = 0, retentionMs: UInt64? = nil,
        retentionBytes: UInt64 = 0, cleanup: Cleanup = .delete
    ) {
        (self.partitions, self.replicationFactor, self.minInSync) = (partitions, replicationFactor, minInSync)
        (storedRetentionMs, self.retentionBytes, self.cleanup) = (Self.defaultRetentionMs, retentionBytes, cleanup)
        if let retentionMs { self.retentionMs = retentionMs }
    }

    /// The age at which records may go, in milliseconds; 0 keeps them. Setting it makes it a hard limit. Not for compacted topics.
    public var retentionMs: UInt64 {
        get { storedRetentionMs == Self.chosenWeekMs ? Self.defaultRetentionMs : storedRetentionMs }
        set { storedRetentionMs = newValue == Self.defaultRetentionMs ? Self.chosenWeekMs : newValue }
    }

    /// Whether the topic has the default retention, which waits for its queues and consumer groups.
    public var keepsUnfinished: Bool { cleanup == .delete && storedRetentionMs == Self.defaultRetentionMs }

    /// Whether neither retention nor compaction removes a record.
    package var keepsEverything: Bool { cleanup == .delete && retentionMs == 0 && retentionBytes == 0 }
}
