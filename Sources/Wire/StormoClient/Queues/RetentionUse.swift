import Wire

/// Measures how near a record is to its deletion, as a share of its topic's limits. A limit that is not set gives 0.
struct RetentionUse {
    private var topic: TopicConfiguration

    /// The default retention deletes no waiting message, unless the queue owns the topic.
    init(_ topic: TopicConfiguration, isOwned: Bool) {
        self.topic = topic
        if topic.keepsUnfinished, !isOwned { self.topic.retentionMs = 0 }
    }

    var isLimited: Bool { topic.cleanup == .delete && (topic.retentionMs > 0 || topic.retentionBytes > 0) }

    func byAge(ms ageMs: UInt64) -> Double { topic.retentionMs > 0 ? Double(ageMs) / Double(topic.retentionMs) : 0 }

    /// Takes the records of a log to be of equal size.
    func bySize(from offset: Offset, in log: LogExtent) -> Double {
        guard topic.retentionBytes > 0, log.records > 0 else { return 0 }
        let share = Double(log.highWatermark - min(log.highWatermark, offset)) / Double(log.records)
        return share * Double(log.bytes) / Double(topic.retentionBytes)
    }
}
