import QueueCore
package import Wire

/// One queue of a backup, to be restored into a running cluster under its own name or another one.
package struct SavedQueue: Sendable {
    /// What the cluster has under the queue's new name.
    package enum Presence: Sendable {
        case absent
        /// The result of an earlier restore of this queue from the same backup.
        case restored
        case other
    }

    /// The queue's name in the cluster.
    package let target: String
    /// These bits of a restored queue's id are the mark of its backup, by which a repeated restore knows it. The others are random.
    private static let markMask: UInt64 = 0xFFFF_FFFF << 32

    /// The saved definition with the id that this restore gives it.
    private var definition: QueueDefinition
    private var states: [UInt32: QueueState] = [:]
    private var attachments: [UInt32: [(QueueAttachment, [UInt8])]] = [:]
    private var closedLetters: [UInt8]?
    private var drops: [UInt8]?

    package var topic: String { definition.topic }
    /// Whether the restored queue deletes the settled records of its topic.
    package var ownsTopic: Bool { definition.policy.ownsTopic }
    /// Where the restored queue sends its dead letters.
    package var deadLetterTopic: String { definition.deadLetterTopic }
    /// Nil when the topic was deleted before the backup.
    package var topicID: TopicID? { definition.topicID }

    /// Returns the name of the queue to which a register or an attachment belongs; nil for any other key.
    package static func name(of key: Key) -> String? {
        switch QueueKey(key) {
        case .definition(let queue), .state(let queue, _, _), .letters(let queue, _), .loss(let queue, _),
            .drops(let queue, _):
            queue
        case nil: QueueAttachment.Address(key)?.queue
        }
    }

    /// Reads a queue from its saved registers; nil when they have no definition. `backupMs` is the time at which the backup began.
    package init?(_ name: String, as target: String, registers: [Key: [UInt8]], backupMs: UInt64) throws(QueueError) {
        try QueueLimits.check(name: target)
        guard let bytes = registers[QueueKey.definition(queue: name).key] else { return nil }
        self.target = target
        do throws(WireError) {
            definition = try QueueDefinition(bytes)
            closedLetters = registers[QueueKey.letters(queue: name, id: definition.id).key]
            // Under another name the queue has none of its dead letters, so its earlier outcomes are unknown.
            if target == name { drops = registers[QueueKey.drops(queue: name, id: definition.id).key] }
            for (key, bytes) in registers {
                if let address = QueueAttachment.Address(key), address.queue == name, address.id == definition.id {
                    attachments[address.partition, default: []].append((address.attachment, bytes))
                }
                guard case .state(name, definition.id, let partition) = QueueKey(key) else { continue }
                states[partition] = try QueueState(bytes)
            }
        } catch { throw .cluster(QueueDirectory.unreadable(name, error)) }
        let mark = XXH64.hash(Array("\(backupMs) \(target)".utf8), seed: definition.id)
        definition.id = mark & Self.markMask | .random(in: 0...(~Self.markMask))
        if definition.deadLetterTopic == QueueConfiguration.defaultDeadLetterTopic(of: name) {
            definition.deadLetterTopic = QueueConfiguration.defaultDeadLetterTopic(of: target)
        }
        _ = try QueueConfiguration(definition).validated(for: target)
    }

    /// Looks the new name up. `topic` is the id of the topic that the queue is to read; nil when that topic is yet to be created.
    package func presence(in client: StormoClient, on topic: TopicID?) async throws(QueueError) -> Presence {
        guard let found = try await QueueDirectory(client: client).definition(of: target)?.value else { return .absent }
        return (found.id ^ definition.id) & Self.markMask == 0 && topic != nil && found.topicID == topic
            ? .restored : .other
    }

    /// Returns the queue with a random id. A queue that replaces another must not accept its receipts or share its registers.
    package func withNewID() -> SavedQueue {
        var queue = self
        queue.definition.id = .random(in: .min ... .max)
        return queue
    }

    /// Keeps the closed letters closed in the restored copy of their topic.
    package mutating func attachLetters(to restored: RestoredLetters) {
        closedLetters = restored.move(closedLetters) ?? closedLetters
    }

    /// Writes the states and then the definition, so the queue appears at once and whole. It can be repeated.
    /// - Parameter saved: the offsets that the backup has of each partition of the topic.
    package func restore(
        in client: StormoClient, on topic: TopicID, saved: [Range<Offset>], replacing: Bool
    ) async throws(QueueError) {
        let directory = QueueDirectory(client: client)
        let existing = try await directory.definition(of: target)
        if let existing {
            if existing.value.id == definition.id, existing.value.topicID == topic { return }
            guard replacing else { throw .conflict(queue: target, existing: QueueConfiguration(existing.value)) }
        }
        _ = try await Array(saved.indices).mapConcurrently { index throws(QueueError) in
            let partition = UInt32(index)
            var state = states[partition] ?? definition.initialState(of: partition)
            // The epochs of the saved topic mean nothing in another.
            if topic != definition.topicID { state.adopt(LogCuts()) }
            state.truncate(to: saved[index].upperBound)
            state.loseRecords(before: saved[index].lowerBound)
            let stored = QueuePartition(client: client, name: target, definition: definition, index: partition)
            return try await inCluster { () throws(ClientError) in
                try await stored.store(attachments[partition] ?? [])
                return try await client.put(stored.key, state.encoded)
            }
        }
        var attached = definition
        attached.topicID = topic
        try await OwnedTopic(client: client, name: definition.topic).markRestored(for: target, attached)
        let condition: Condition = existing.map { .version($0.version) } ?? .absent
        let answer = try await inCluster { () throws(ClientError) in
            if let closedLetters {
                try await client.put(QueueKey.letters(queue: target, id: definition.id).key, closedLetters)
            }
            if let drops { try await client.put(QueueKey.drops(queue: target, id: definition.id).key, drops) }
            return try await client.compareAndSet(
                QueueKey.definition(queue: target).key, attached.encoded, if: condition)
        }
        guard answer.applied else { throw .cluster(.overloaded("another client is changing queue '\(target)'")) }
        await directory.deleteOrphanedStates(of: target)
    }
}
