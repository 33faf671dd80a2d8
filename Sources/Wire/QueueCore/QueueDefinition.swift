package import Wire

/// A queue's identity and settings.
package struct QueueDefinition: Hashable, Sendable {
    /// Drawn at random when the queue is created.
    package var id: UInt64
    package var topic: String
    /// The incarnation of the topic; nil in a backup that was made after the topic was deleted.
    package var topicID: TopicID?
    /// The topic to which dead letters go.
    package var deadLetterTopic: String
    /// The default time to settle a message, in milliseconds.
    package var ackWaitMs: UInt64
    package var policy: QueuePolicy
    /// The queue's first offset in each partition that the topic had when the queue was created.
    package var starts: [Offset]
    /// Stored only if `policy.ownsTopic`.
    package var ownership = QueueOwnership()
    /// Not stored: the partitions of the topic that unclean elections have cut.
    package var cuts: [UInt32: LogCuts] = [:]

    package init(
        id: UInt64, topic: String, topicID: TopicID?, deadLetterTopic: String, ackWaitMs: UInt64, policy: QueuePolicy,
        starts: [Offset]
    ) {
        self.id = id
        self.topic = topic
        self.topicID = topicID
        self.deadLetterTopic = deadLetterTopic
        self.ackWaitMs = ackWaitMs
        self.policy = policy
        self.starts = starts
    }

    /// Returns the state of a partition whose register was never written. An added partition is read from its beginning.
    package func initialState(of partition: UInt32) -> QueueState {
        QueueState(next: Int(partition) < starts.count ? starts[Int(partition)] : 0)
    }

    // MARK: Stored form

    /// Whether the stored form is beyond version 1, the only one that release 0.2.0 reads. Version 2 adds the longest run and the
    /// pause, and version 3 the ownership.
    package var isExtended: Bool { policy.runMsMax != nil || policy.isPaused || policy.ownsTopic }

    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(policy.ownsTopic ? 3 : isExtended ? 2 : 1))
        writer.integer(id)
        writer.text(topic)
        writer.optional(topicID) { $0.integer($1.rawValue) }
        writer.text(deadLetterTopic)
        writer.varint(ackWaitMs)
        writer.integer(policy.attemptsMax)
        writer.list(policy.backoffMs) { $0.varint($1) }
        writer.bool(policy.isOrdered)
        writer.list(starts) { $0.varint($1) }
        if isExtended {
            writer.optional(policy.runMsMax) { $0.varint($1) }
            writer.bool(policy.isPaused)
        }
        if policy.ownsTopic { ownership.encode(into: &writer) }
        return writer.bytes
    }

    /// Reads the stored form; throws for another version and for damaged bytes.
    package init(_ bytes: [UInt8]) throws(WireError) {
        let version = min(max(bytes.first ?? 1, 1), 3)
        self = try ByteReader.read(bytes, version: version, of: "a queue's definition") { reader throws(WireError) in
            var definition = try Self.read(&reader)
            guard version >= 2 else { return definition }
            definition.policy.runMsMax = try reader.bool("longest run") ? try reader.varint("longest run") : nil
            definition.policy.isPaused = try reader.bool("paused")
            guard version == 3 else { return definition }
            (definition.policy.ownsTopic, definition.ownership) = (true, try QueueOwnership(from: &reader))
            return definition
        }
    }

    private static func read(_ reader: inout ByteReader) throws(WireError) -> QueueDefinition {
        let id: UInt64 = try reader.integer("id")
        let topic = try reader.text("topic")
        let topicID = try reader.optional("topic id") { reader throws(WireError) in
            TopicID(try reader.integer("topic id"))
        }
        let deadLetterTopic = try reader.text("dead-letter topic")
        let ackWaitMs = try reader.varint("ack wait")
        let attemptsMax: UInt16 = try reader.integer("attempts")
        let backoffMs = try reader.list("backoff", max: WireLimits.listItemsMax) { reader throws(WireError) in
            try reader.varint("backoff")
        }
        let policy = QueuePolicy(attemptsMax: attemptsMax, backoffMs: backoffMs, isOrdered: try reader.bool("ordered"))
        let starts = try reader.list("starts", max: WireLimits.partitionsMax) { reader throws(WireError) in
            try reader.varint("start")
        }
        return QueueDefinition(
            id: id, topic: topic, topicID: topicID, deadLetterTopic: deadLetterTopic, ackWaitMs: ackWaitMs,
            policy: policy, starts: starts)
    }
}
