import QueueCore
package import Wire

/// Saves and restores work queues. A backup holds their registers as ordinary keys.
package enum QueueBackup {
    /// The prefix of all registers of queues.
    package static let keyPrefix = QueueKey.prefix

    /// Returns the value to save for a key under `keyPrefix`, given the ids of the saved topics. A queue whose topic was deleted is
    /// marked, so that a restore does not attach it to a later topic of the same name.
    package static func saved(_ value: VersionedValue, of key: Key, topics: Set<TopicID>) -> VersionedValue {
        if case .letters = QueueKey(key), var letters = try? ClosedLetters(value.value),
            letters.topicID.map(topics.contains) == false
        {
            letters.attach(to: nil)
            return VersionedValue(value: letters.encoded, version: value.version)
        }
        guard case .definition = QueueKey(key), var definition = try? QueueDefinition(value.value),
            let topicID = definition.topicID, !topics.contains(topicID)
        else { return value }
        definition.topicID = nil
        return VersionedValue(value: definition.encoded, version: value.version)
    }

    /// Attaches the restored queues to the restored topics, which have new ids, and moves positions beyond the end of a log back to
    /// it. Call it after all topics and keys are restored. It can be repeated.
    /// - Parameter firstOffsets: for each topic, the first saved offset of each partition. Retention had deleted what came before.
    package static func attachRestoredQueues(
        in client: StormoClient, firstOffsets: [String: [Offset]]
    ) async throws(QueueError) {
        try await QueueDirectory(client: client).attachRestoredQueues(firstOffsets: firstOffsets)
    }
}
