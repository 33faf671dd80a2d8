import Logging
import QueueCore
import Wire

/// Publishes dead letters, and only then settles their messages. After a failure the messages stay dying, and a receive in any
/// client takes them over when `QueuePolicy.letterLeaseMs` has passed.
extension QueueEngine {
    func startPublishing(_ letters: [QueueLetter], of partition: UInt32) -> Task<Void, Never> {
        Task {
            do throws(QueueError) {
                for start in stride(from: 0, to: letters.count, by: QueueLimits.requestsAtOnceMax) {
                    try await publish(letters[start...].prefix(QueueLimits.requestsAtOnceMax), of: partition)
                }
            } catch {
                guard closure == nil else { return }
                client.router.engine.logger.warning(
                    "dead letters of queue '\(name)' wait for topic '\(definition.deadLetterTopic)': \(error)")
            }
        }
    }

    private func publish(_ letters: ArraySlice<QueueLetter>, of partition: UInt32) async throws(QueueError) {
        var found: [(receipt: QueueReceipt, record: Record)] = []
        var gone: [QueueReceipt] = []
        for letter in letters {
            let receipt = QueueReceipt(queueID: definition.id, partition: partition, delivery: letter.delivery)
            if let original = try await record(at: letter.delivery.offset, in: lanes[Int(partition)]) {
                found.append((receipt, record(of: letter, partition, original)))
            } else {
                gone.append(receipt)
            }
        }
        try await conclude(gone, as: .recordGone)
        let (client, topic) = (client, definition.deadLetterTopic)
        _ = try await inCluster { () throws(ClientError) in
            try await client.router.topicDirectory.askedNow(topic, creating: TopicConfiguration())
        }
        _ = try await found.mapConcurrently { letter throws(QueueError) in
            // Every client derives the same number, so a letter that is published again is stored once.
            let producerID = XXH64.hash(Array(letter.receipt.description.utf8))
            let outcome = await client.publishOnce(topic, [letter.record], producerID: producerID)
            if let error = outcome.error { throw .cluster(error) }
        }
        try await conclude(found.map(\.receipt), as: .letterPublished)
    }

    private func conclude(_ receipts: [QueueReceipt], as verdict: QueueVerdict) async throws(QueueError) {
        if !receipts.isEmpty { _ = try await settle(receipts, as: verdict) }
    }

    /// Returns nil when retention or compaction has removed the record.
    private func record(at offset: Offset, in lane: QueueLane) async throws(QueueError) -> Record? {
        if lane.records.records(from: offset) == nil {
            do throws(ClientError) { try await load(lane, from: offset, waitMs: 0) } catch { throw .cluster(error) }
        }
        if let cached = lane.records.records(from: offset) {
            return cached.items.first.flatMap { $0.offset == offset ? $0.record : nil }
        }
        guard offset < lane.records.firstOffset else {
            throw .cluster(.refused(.notReady, "partition \(lane.index) does not serve offset \(offset) yet"))
        }
        return nil
    }

    /// A record near the size limit loses the reason, and then the other headers of a dead letter, but none of its content.
    private func record(of letter: QueueLetter, _ partition: UInt32, _ original: Record) -> Record {
        let position = RecordPosition(partition: partition, offset: letter.delivery.offset)
        for reason in [letter.reason, ""] {
            let record = DeadLetter(
                topic: definition.topic, position: position, group: name, attempts: letter.attempts, reason: reason
            ).record(of: original)
            if record.encodedCount <= WireLimits.recordBytesMax { return record }
        }
        client.router.engine.logger.warning(
            "the dead letter of queue '\(name)' for offset \(position.offset) of partition \(partition) has no room for its origin"
        )
        return original
    }
}
