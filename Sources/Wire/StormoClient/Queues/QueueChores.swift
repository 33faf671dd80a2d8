import Logging
import QueueCore
import Wire

/// Writes a partition's dead letters, copies and shelves.
struct QueueChores {
    private let partition: QueuePartition
    private var cache: QueueRecords

    /// Returns the commands that record the chore in the partition's state, and the start of the log as far as it is known.
    static func perform(
        _ chore: QueueChore, in partition: QueuePartition, cached: QueueRecords
    ) async throws(ClientError) -> (commands: [QueueCommand], firstOffset: Offset) {
        var chores = QueueChores(partition: partition, cache: cached)
        var commands: [QueueCommand] = []
        switch chore {
        case .publish(let letters):
            for start in stride(from: 0, to: letters.count, by: QueueLimits.requestsAtOnceMax) {
                commands += try await chores.publish(letters[start...].prefix(QueueLimits.requestsAtOnceMax))
            }
        case .copy(var copies):
            try await chores.store(&copies)
            commands = [.markCopied(copies)]
        case .shelve(let shelving):
            try await partition.store([(.shelf(id: shelving.id), shelving.shelf.encoded)])
            commands = [.shelve(shelving)]
        case .explain(let names, let reason): try await partition.store(names.map { ($0, Array(reason.utf8)) })
        }
        return (commands, chores.cache.firstOffset)
    }

    private mutating func store(_ copies: inout [QueueCopy]) async throws(ClientError) {
        var values: [(QueueAttachment, [UInt8])] = []
        for (index, copy) in copies.enumerated() {
            for offset in copy.offsets {
                guard
                    let record = try await partition.record(
                        at: offset, copyExpiryMs: copy.previousExpiryMs, cache: &cache)
                else {
                    copies[index].isIncomplete = true
                    continue
                }
                // A queue may read another's dead letters, and the largest of those fit into a value only without their origin.
                let fitting = record.encodedCount > WireLimits.recordBytesMax ? DeadLetter.original(of: record) : record
                values.append((.copy(offset: offset, expiryMs: copy.expiryMs), QueueCopy.encode(fitting)))
                if values.count == QueueLimits.requestsAtOnceMax {
                    try await partition.store(exchange(&values, with: []))
                }
            }
        }
        try await partition.store(values)
    }

    private mutating func publish(_ letters: ArraySlice<QueueLetter>) async throws(ClientError) -> [QueueCommand] {
        var found: [(delivery: QueueDelivery, record: Record)] = []
        var gone: [UInt64: [QueueDelivery]] = [:]
        for letter in letters {
            let original = try await partition.record(
                at: letter.delivery.offset, copyExpiryMs: letter.copyExpiryMs, cache: &cache)
            if let original {
                found.append((letter.delivery, record(of: letter, original)))
            } else {
                gone[letter.copyExpiryMs, default: []].append(letter.delivery)
            }
        }
        let (partition, topic) = (partition, partition.definition.deadLetterTopic)
        if !found.isEmpty {
            // A topic without its owner's mark would keep that queue from being created again.
            let definition = partition.definition
            let settings =
                definition.ownership.handsOverLetters
                ? nil : TopicConfiguration.ofQueue(ownsTopic: definition.policy.ownsTopic)
            _ = try await partition.client.router.topicDirectory.askedNow(
                topic, creating: settings?.replicated(asIn: partition.client.cluster))
        }
        _ = try await pipelined(found, inFlightMax: found.count) { letter throws(ClientError) in
            // Every client derives the same number, so a letter that is published again is stored once.
            let receipt = QueueReceipt(
                queueID: partition.definition.id, partition: partition.index, delivery: letter.delivery)
            let producerID = XXH64.hash(Array(receipt.description.utf8))
            if let error = await partition.client.publishOnce(topic, [letter.record], producerID: producerID).error {
                throw error
            }
        }
        let losses = gone.map { QueueCommand.settle(.recordGone(copyExpiryMs: $0.key), $0.value) }
        return losses + [QueueCommand.settle(.letterPublished, found.map(\.delivery))]
    }

    private func record(of letter: QueueLetter, _ original: Record) -> Record {
        let position = RecordPosition(partition: partition.index, offset: letter.delivery.offset)
        let origin = DeadLetter(
            topic: partition.definition.topic, position: position, group: partition.name, attempts: letter.attempts,
            reason: letter.reason)
        return DeadLetter.adding(partition.definition.topicID, to: origin.record(of: original))
    }
}
