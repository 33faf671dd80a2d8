import QueueCore
import Wire

/// The settings of a work queue. `alterQueue` changes all but `topic`, `isOrdered` and `ownsTopic`.
public struct QueueConfiguration: Hashable, Sendable {
    /// The `attemptsMax` under which only a reject makes a dead letter. It needs `ownsTopic`.
    public static let unlimitedAttempts = 0

    /// The topic whose records the queue hands out.
    public var topic: String
    /// How long a worker has to settle a message before it is delivered again, in milliseconds.
    public var ackWaitMs: UInt64
    /// How often a message is delivered before it becomes a dead letter.
    public var attemptsMax: Int
    /// The delay after the first, second and each further nack, in milliseconds. The last one repeats; an empty list means no delay.
    public var backoffMs: [UInt64]
    /// Whether the records of one key are handed out one at a time, in order. Records without a key are never held back.
    public var isOrdered: Bool
    /// The topic for dead letters, created on first use. Nil stands for `defaultDeadLetterTopic(of:)`, and is never returned.
    public var deadLetterTopic: String?
    /// How long one attempt may take with all its extensions, in milliseconds; nil for no limit.
    public var runMsMax: UInt64?
    /// Whether the topic is created and deleted with the queue, takes no other queue, and keeps only unsettled messages.
    public var ownsTopic = false
    /// Texts that a queue which owns its topic keeps for its clients.
    package var attributes: [String: String] = [:]
    package var tags: [String: String] = [:]

    public init(
        topic: String, ackWaitMs: UInt64 = 30_000, attemptsMax: Int = 5, backoffMs: [UInt64] = [1_000, 10_000, 60_000],
        isOrdered: Bool = false, deadLetterTopic: String? = nil
    ) {
        self.topic = topic
        self.ackWaitMs = ackWaitMs
        self.attemptsMax = attemptsMax
        self.backoffMs = backoffMs
        self.isOrdered = isOrdered
        self.deadLetterTopic = deadLetterTopic
    }

    /// The dead-letter topic of a queue that names none: `NAME.dead`.
    public static func defaultDeadLetterTopic(of queue: String) -> String { "\(queue).dead" }
}

extension QueueConfiguration {
    init(_ definition: QueueDefinition) {
        self.init(
            topic: definition.topic, ackWaitMs: definition.ackWaitMs, attemptsMax: Int(definition.policy.attemptsMax),
            backoffMs: definition.policy.backoffMs, isOrdered: definition.policy.isOrdered,
            deadLetterTopic: definition.deadLetterTopic)
        runMsMax = definition.policy.runMsMax
        (ownsTopic, attributes, tags) = (
            definition.policy.ownsTopic, definition.ownership.attributes, definition.ownership.tags
        )
        if definition.policy.attemptsMax == QueuePolicy.unlimitedAttempts { attemptsMax = Self.unlimitedAttempts }
    }

    /// The policy of validated settings.
    var policy: QueuePolicy {
        var policy = QueuePolicy(attemptsMax: UInt16(attemptsMax), backoffMs: backoffMs, isOrdered: isOrdered)
        (policy.runMsMax, policy.ownsTopic) = (runMsMax, ownsTopic)
        if attemptsMax == Self.unlimitedAttempts { policy.attemptsMax = QueuePolicy.unlimitedAttempts }
        return policy
    }

    /// Returns the settings with the dead-letter topic filled in, or throws for the first one that is out of range.
    func validated(for queue: String) throws(QueueError) -> QueueConfiguration {
        var complete = self
        let deadLetters = deadLetterTopic ?? Self.defaultDeadLetterTopic(of: queue)
        complete.deadLetterTopic = deadLetters
        try QueueLimits.check(.topic, topic.utf8.count, in: 1...WireLimits.nameBytesMax, "bytes")
        try QueueLimits.check(.deadLetterTopic, deadLetters.utf8.count, in: 1...WireLimits.nameBytesMax, "bytes")
        guard deadLetters != topic else {
            throw .invalid(.deadLetterTopic, "expected another topic than the queue's own, found '\(topic)'")
        }
        try QueueLimits.check(ackWaitMs: ackWaitMs, ownsTopic: ownsTopic)
        if attemptsMax != Self.unlimitedAttempts || !ownsTopic {
            try QueueLimits.check(.attempts, attemptsMax, in: QueueLimits.attempts, "attempts")
        }
        let labels = (Array(attributes) + Array(tags)).map { $0.utf8.count + $1.utf8.count }
        try QueueLimits.check(
            .limit, labels.count, in: 0...(ownsTopic ? QueueOwnership.labelsMax : 0), "attributes and tags")
        try QueueLimits.check(
            .limit, labels.reduce(0, +), in: 0...QueueOwnership.labelBytesMax, "bytes of attributes and tags")
        try QueueLimits.check(.backoff, backoffMs.count, in: 0...QueueLimits.backoffStepsMax, "steps")
        for delayMs in backoffMs { try QueueLimits.check(.backoff, delayMs, in: QueueLimits.delayMs, "ms") }
        if let runMsMax { try QueueLimits.check(.longestRun, runMsMax, in: QueueLimits.runMs, "ms") }
        return complete
    }
}

extension TopicConfiguration {
    /// The settings of a topic that a queue creates for its messages or its dead letters. An owning queue's work has no age limit.
    static func ofQueue(ownsTopic: Bool) -> TopicConfiguration {
        ownsTopic ? TopicConfiguration(retentionMs: 0) : TopicConfiguration()
    }
}
