import StormoClient
import Wire

/// Plans the transactions of one send to a FIFO queue. A transaction checks that the deduplication keys are absent, writes them and a key
/// of each group, and publishes. The group's key keeps later sends behind a pending one. A refusal reveals the duplicates, which the
/// next transaction leaves out.
struct FIFOSend {
    private struct Entry {
        let message: OutgoingMessage
        let place: UInt8
        /// Holds the id of the first message with this deduplication id.
        let key: Key
        /// Holds the ids of the group's messages in its latest send, so that a retry finds their sequence numbers.
        let groupKey: Key
    }

    private let topic: String
    private let entries: [Entry]
    private var outcomes: [Key: SQSOutput.Members] = [:]

    init(_ messages: [OutgoingMessage], to queue: QueueDescription) {
        topic = queue.configuration.topic
        // A purge or a deletion changes the prefix, and leaves the earlier keys to expire. Ids contain no space.
        let prefix = "\(Hex.fixed(queue.id))/\(queue.purges)/"
        let isPerGroup = QueueSettings(queue.configuration).deduplicatesPerGroup
        entries = messages.enumerated().compactMap { place, message in
            message.order.map { order in
                Entry(
                    message: message, place: UInt8(place),
                    key: SystemKeys.deduplication.key(
                        "\(prefix)\(isPerGroup ? order.group : "") \(order.deduplicationID)"),
                    groupKey: SystemKeys.deduplication.key(prefix + order.group))
            }
        }
    }

    /// The first entry of each deduplication key that has no outcome yet.
    private var pending: [Entry] {
        var seen = Set(outcomes.keys)
        return entries.filter { seen.insert($0.key).inserted }
    }

    private var pendingGroups: [Key] {
        var seen = Set<Key>()
        return pending.map(\.groupKey).filter { seen.insert($0).inserted }
    }

    /// Nil when every message has its result.
    var nextTransaction: Transaction? {
        let (pending, ttlMs) = (pending, SQSLimits.deduplicationMs)
        guard !pending.isEmpty else { return nil }
        // The first key chooses the coordinator, so the sends of one group take turns there.
        var transaction = Transaction(reads: pendingGroups)
        transaction.writes = transaction.reads.map { group in
            .put(group, pending.filter { $0.groupKey == group }.flatMap(\.message.id.utf8), ttlMs: ttlMs)
        }
        transaction.mayUseDeduplicationKeys = true
        for entry in pending {
            var record = entry.message.record
            record.add(.place, Array(String(entry.place).utf8))
            transaction.checks.append(.absent(entry.key))
            transaction.reads.append(entry.key)
            transaction.writes.append(.put(entry.key, [entry.place] + entry.message.id.utf8, ttlMs: ttlMs))
            transaction.records.append(Transaction.Publish(topic, record, versionOf: entry.groupKey))
        }
        return transaction
    }

    /// Records the result of ``nextTransaction``, which decides at least one message.
    mutating func apply(_ result: TransactionResult) throws(SQSError) {
        let (groups, decided) = (pendingGroups, outcomes.count)
        let versions = Dictionary(uniqueKeysWithValues: zip(groups, result.writes.map(\.version)))
        for (entry, earlier) in zip(pending, result.reads.dropFirst(groups.count)) {
            if let earlier, let place = earlier.value.first {
                let id = earlier.value.dropFirst()
                let latest = result.reads.prefix(groups.count).compactMap(\.self).first { $0.value.contains(id) }
                outcomes[entry.key] = Self.outcome(
                    String(decoding: id, as: UTF8.self), (latest ?? earlier).version, place)
            } else if let version = versions[entry.groupKey] {
                outcomes[entry.key] = Self.outcome(entry.message.id, version, entry.place)
            }
        }
        guard outcomes.count > decided else { throw SQSError(.internalFailure, "a deduplication key cannot be read") }
    }

    /// The id and the sequence number of each message.
    var results: [SQSOutput.Members] { entries.compactMap { outcomes[$0.key] } }

    private static func outcome(_ id: String, _ version: Ballot, _ place: UInt8) -> SQSOutput.Members {
        [("MessageId", .text(id)), ("SequenceNumber", .text(MessageNumbers.sequenceNumber(version, place: place)))]
    }
}
