import Wire

/// The bounds within which a `manage` grant creates and changes topics.
package struct ManagedTopicLimits: Sendable, Hashable {
    /// The partitions of all topics that one account manages. ``PartitionQuota`` enforces it.
    package var partitionsMax = 256
    /// The longest retention, in milliseconds.
    package var retentionMsMax: UInt64 = 30 * 86_400_000

    /// How long a gateway that dies while it changes a topic blocks the account's other changes, in milliseconds.
    static let leaseMs: UInt64 = 15_000
    /// How long a request waits for the account's lock, in milliseconds. A proxy must not give up first.
    static let lockWaitMs: UInt64 = 8_000

    /// Describes ``isBrief(_:)``.
    static let briefTopic = "a topic with at most 8 partitions and an hour of retention"

    static func isBrief(_ topic: TopicConfiguration) -> Bool { topic.partitions <= 8 && keptMs(topic) <= 3_600_000 }

    /// Throws 403 for a setting that grows beyond its bound. A value that an administrator has set higher may stay or fall.
    func check(
        _ wanted: TopicConfiguration, replacing present: TopicConfiguration?, replicasMax: UInt16
    ) throws(Problem) {
        if Self.keptMs(wanted) > max(retentionMsMax, present.map(Self.keptMs) ?? 0) {
            throw .forbidden(
                "gateway.manage-retention-max permits a retention_ms of 1 to \(retentionMsMax), and no compaction")
        }
        if wanted.replicationFactor > max(replicasMax, present?.replicationFactor ?? 0) {
            throw .forbidden("a grant permits a replication_factor of at most \(replicasMax)")
        }
    }

    private static func keptMs(_ topic: TopicConfiguration) -> UInt64 {
        topic.cleanup == .delete && topic.retentionMs > 0 ? topic.retentionMs : .max
    }
}

extension Identity {
    /// These grants can create a queue that owns the topic, which may then hold more than a brief one.
    func mayCreateBriefTopic(_ name: String) -> Bool { may(.write, .topic, name) && may(.manage, .queue, name) }
}
