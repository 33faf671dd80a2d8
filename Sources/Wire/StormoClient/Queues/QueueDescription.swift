import QueueCore
package import Wire

/// A queue's definition, without its backlog.
package struct QueueDescription: Hashable, Sendable {
    package let name: String
    /// New at each creation.
    package let id: UInt64
    package let configuration: QueueConfiguration
    /// The incarnation of the topic that the queue reads, if known.
    package let topicID: TopicID?
    /// Times of day, in milliseconds since 1970; 0 unless the queue owns its topic.
    package let createdMs: UInt64
    /// When the settings last changed, likewise.
    package let modifiedMs: UInt64
    /// Grows with each purge of a queue that owns its topic. With `id`, it names the queue's deduplication keys.
    package let purges: UInt64

    init(_ name: String, _ definition: QueueDefinition) {
        (self.name, id, topicID) = (name, definition.id, definition.topicID)
        configuration = QueueConfiguration(definition)
        let ownership = definition.ownership
        (createdMs, modifiedMs, purges) = (ownership.createdMs, ownership.modifiedMs, ownership.purges)
    }
}

extension StormoClient {
    /// Reads only a queue's definition. A publish that follows reaches this queue's topic, and no earlier one of its name.
    package func queueDescription(_ name: String) async throws(QueueError) -> QueueDescription? {
        try QueueLimits.check(name: name)
        guard let definition = try await QueueDirectory(client: self).definition(of: name)?.value else { return nil }
        router.topicDirectory.forget(definition.topic, unless: definition.topicID)
        return QueueDescription(name, definition)
    }

    /// Creates a queue that owns a topic with these settings, or returns the existing queue, whatever its settings are.
    package func ensureQueue(
        _ name: String, _ configuration: QueueConfiguration, owning topic: TopicConfiguration
    ) async throws(QueueError) -> (queue: QueueDescription, isNew: Bool) {
        var owning = configuration
        owning.ownsTopic = true
        let (definition, isNew) = try await QueueDirectory(client: self).create(
            name, owning, topic: topic, from: .earliest
        ) { _ in }
        return (QueueDescription(name, definition), isNew)
    }

    /// Returns the retention of a queue's topic.
    package func retentionMs(ofQueue name: String) async throws(QueueError) -> UInt64 {
        guard let queue = try await queueDescription(name) else { throw .unknownQueue(name) }
        guard let topic = try await OwnedTopic(client: self, name: queue.configuration.topic).register(),
            topic.id == queue.topicID
        else { throw .topicDeleted(queue: name, topic: queue.configuration.topic) }
        return topic.configuration.retentionMs
    }

    /// Changes the retention of the topic that a queue owns.
    package func setRetention(ofQueue name: String, ms: UInt64) async throws(QueueError) {
        let queue = try await OpenQueue(name, client: self)
        guard queue.definition.policy.ownsTopic else { throw .invalid(.topic, "queue '\(name)' does not own it") }
        try await OwnedTopic(client: self, name: queue.topic.name).update(queue.topic.id) {
            $0.configuration.retentionMs = ms
        }
    }

    /// Counts the delayed records that wait for a topic, up to 100,000. The result may be a second old.
    package func scheduledCount(ofTopic topic: String) async throws(QueueError) -> UInt64 {
        try await router.scheduledCounts.count(of: topic, client: self)
    }
}
