package import Logging
package import StormoClient
import Synchronization
package import Wire
import WireTransport

/// Delivers the records of a topic to outside receivers, at least once and in the order of each partition.
///
/// Each receiver has its own consumer group, so one that hangs delays no other, and nothing is lost while it or this process is
/// down. A new receiver begins with the records to come.
package struct TopicRelay: Sendable {
    /// A day of attempts that fail before they reach the receiver, at the consumer's pauses of up to five seconds.
    private static let attemptsMax = 17_000
    private static let turnCheckMs = 100

    private let client: StormoClient
    private let topic: String
    private let deadLetterTopic: String
    private let logger: Logger

    package init(client: StormoClient, topic: String, deadLetterTopic: String, logger: Logger) {
        self.client = client
        self.topic = topic
        self.deadLetterTopic = deadLetterTopic
        self.logger = logger
    }

    /// A stable name for the receiver at `address` that does not reveal the address.
    package static func receiverID(of address: String) -> String {
        Hex.text(Digests.sha256(Array(address.utf8)).prefix(6))
    }

    /// Calls `deliver` with each record until it succeeds or the record becomes a dead letter. Runs until cancelled.
    /// - Parameter receiver: names the receiver in logs and dead letters, so it must hold no secret.
    package func run(group: String, receiver: String, deliver: @escaping @Sendable (Record) async throws -> Void)
        async throws
    {
        let consumer = GroupConsumer(
            client: client, topic: topic, group: group, start: .latest,
            deadLetters: DeadLetterPolicy(topic: deadLetterTopic, attemptsMax: Self.attemptsMax),
            // Each record is committed by itself, so that a successor repeats at most one.
            partMax: 1, isStaticMember: true, logger: logger)
        let pace = Mutex(DeliveryPace())
        try await consumer.run { records in
            for found in records {
                while !pace.withLock({ $0.takeTurn(nowMs: SystemClock.monotonicMs) }) {
                    try await Task.sleep(for: .milliseconds(Self.turnCheckMs))
                }
                do {
                    try await deliver(found.record)
                    pace.withLock { $0.recordSuccess() }
                } catch let failure as DeliveryFailure {
                    let reason = "the delivery to \(receiver) failed: \(failure)"
                    let attempts = pace.withLock {
                        $0.recordFailure(
                            partition: found.position.partition, offset: found.position.offset, retry: failure.retry,
                            nowMs: SystemClock.monotonicMs)
                    }
                    guard let attempts else { throw DeliveryFailure(reason) }
                    try await publishDeadLetter(found, group: group, attempts: attempts, reason: reason)
                }
            }
        }
    }

    /// Deletes the groups of removed receivers, which would keep the topic's records for ever. Another process may have other
    /// receivers, so a group goes only once it has been idle for the default retention. Runs until cancelled.
    package func deleteGroups(withPrefix prefix: String, except kept: [String]) async throws {
        try await every(ms: 3_600_000) {
            try await attempt(orLog: "the groups of removed receivers could not be deleted", logger) {
                () throws(ClientError) in
                let deleted = try await client.deleteGroups(idleForMs: TopicConfiguration.defaultRetentionMs) {
                    $0.hasPrefix(prefix) && !kept.contains($0)
                }
                for group in deleted {
                    logger.notice("deleted group \(group.debugDescription), whose receiver was removed")
                }
            }
        }
    }

    private func publishDeadLetter(_ found: PositionedRecord, group: String, attempts: Int, reason: String) async throws
    {
        let letter = DeadLetter(
            topic: topic, position: found.position, group: group, attempts: attempts, reason: reason)
        try await client.publish(deadLetter: letter.record(of: found.record), to: deadLetterTopic)
        logger.error("\(reason); the record went to \(deadLetterTopic)")
    }
}
